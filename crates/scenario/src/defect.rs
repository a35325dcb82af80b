//! [`Defect`]: the facts by which a finding of the built-in checks is recognized. Known findings store them.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

/// The ways in which a built-in check can fail. Each belongs to one check.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Sign {
    /// A machine stays down.
    Down,
    /// A request keeps failing.
    Outage,
    /// It works again only after a long time.
    SlowRecovery,
    /// A write that the system repeats by itself has stopped.
    Stalled,
    /// A read of acknowledged data gets an error.
    Unreadable,
    /// It lacks that data.
    NotShown,
    /// A row, a change or a call is missing.
    Missing,
    /// A value is as if only one side of a race had run.
    LostUpdate,
    /// A read does not match its pattern.
    Mismatch,
    /// A read or a row has another value.
    OtherValue,
    /// After a race, a cache does not fit the tables.
    StaleCache,
    /// A side of a race has an error.
    NewError,
    /// A request has inherited the transaction of another one.
    OpenTransaction,
    /// No reference decides a difference.
    Undecided,
    /// A failed write has a part of its effects.
    HalfDone,
    /// Some data shows such a part, of an unknown write.
    PartShown,
    /// An interrupted start has left other data.
    HalfStarted,
    /// A read shows a write twice.
    ShownTwice,
    /// A row, a change or a call occurs too often.
    Repeated,
    /// Both sides of a race take effect, although only one should.
    DoubleSuccess,
    /// A race has added a row.
    ExtraRow,
    /// The retry of a test has repeated a write.
    RepeatedRetry,
    /// A machine exits without answering a request that it has accepted.
    Dropped,
    /// It does not exit within its grace period.
    Killed,
}

/// One harm at one place. A fact is missing if it does not apply, or if an earlier release has not stored it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Defect {
    /// The way in which it shows.
    pub sign: Sign,
    /// The machine that is down, or that serves the operation.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub machine: Option<String>,
    /// The request whose effect is harmed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub operation: Option<String>,
    /// The read, the table, the statement or the call that shows it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub data: Option<String>,
    /// The number of lost items that the requests during the faults cannot explain.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub size: Option<u64>,
    /// The columns or the keys of JSON that differ, if the rest of their item is as usual.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub fields: Option<BTreeSet<String>>,
}

impl Defect {
    /// Creates one without further facts.
    pub const fn new(sign: Sign) -> Self {
        Self { sign, machine: None, operation: None, data: None, size: None, fields: None }
    }

    /// Returns whether the `other` one has all of its facts, whatever its extent.
    pub fn covers(&self, other: &Self) -> bool {
        let facts = [(&self.machine, &other.machine), (&self.operation, &other.operation), (&self.data, &other.data)];
        self.sign == other.sign && facts.iter().all(|(ours, theirs)| ours.is_none() || ours == theirs)
    }

    /// Returns whether the `other` one has harmed further fields, or has lost many more items. The size of one bug also varies
    /// with the moment of its fault.
    pub fn is_much_smaller_than(&self, other: &Self) -> bool {
        self.size.zip(other.size).is_some_and(|(ours, theirs)| theirs > ours.saturating_add(1).saturating_mul(2))
            || self
                .fields
                .as_ref()
                .is_some_and(|ours| other.fields.as_ref().is_none_or(|theirs| !theirs.is_subset(ours)))
    }

    /// Takes in the extent of an `other` run of the same defect.
    pub fn grow_to(&mut self, other: &Self) {
        self.size = self.size.max(other.size);
        self.fields = self.fields.as_ref().zip(other.fields.as_ref()).map(|(ours, theirs)| ours | theirs);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn defect_of_some_fields_is_smaller_than_one_of_further_fields_or_of_the_whole_item() {
        let of = |names: &[&str]| {
            let fields = (!names.is_empty()).then(|| names.iter().map(|name| (*name).to_owned()).collect());
            Defect { fields, ..Defect::new(Sign::NotShown) }
        };
        let (mut known, others) = (of(&["nick"]), [of(&["nick"]), of(&["email"]), of(&[])]);
        for expected in [[false, true, true], [false, false, true], [false, false, false]] {
            assert_eq!(others.each_ref().map(|other| known.is_much_smaller_than(other)), expected);
            others.iter().find(|other| known.is_much_smaller_than(other)).inspect(|other| known.grow_to(other));
        }
    }
}
