//! [`Footprint`]: the tables, keys and paths that a piece of work may read and write. It only chooses and orders the races.

use std::collections::BTreeSet;

use super::super::shape::{ends_session, has_synced, only_prepares};
use tumult_base::fixed_words;
use tumult_base::message::{Operation, Verb};
use tumult_scenario::requests::{Exchange, Listing};

/// The number of a server, and a name on it; `None` if it can be any.
type Name = (u32, Option<String>);

#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Footprint {
    /// These include the written names, and all other words of statements.
    touched: BTreeSet<Name>,
    pub(super) written: BTreeSet<Name>,
    /// Whether it writes with SQL.
    pub(super) changes_tables: bool,
}

impl Footprint {
    /// Returns the footprint of some `calls` of a run.
    pub(super) fn of(calls: &[usize], listing: &Listing) -> Self {
        let mut footprint = Self::default();
        for call in calls.iter().map(|call| &listing.exchanges[*call]).filter(|call| touches_data(call)) {
            for operation in call.operations() {
                footprint.add(call, operation);
            }
            // A stored function writes without naming its tables.
            let has_target = footprint.written.iter().any(|(server, _)| *server == call.receiver);
            if call.operations().next().is_none() || !has_target && has_synced(call, listing) {
                footprint.written.insert((call.receiver, None));
            }
        }
        footprint.touched.extend(footprint.written.iter().cloned());
        footprint
    }

    fn add(&mut self, call: &Exchange, Operation { parts, verb, targets, .. }: &Operation) {
        let on_server = |name: String| (call.receiver, Some(name));
        if matches!(verb, Verb::Statement | Verb::Begin(_)) {
            let words = parts[0].split(|c: char| !c.is_alphanumeric() && c != '_');
            self.touched.extend(words.map(str::to_lowercase).map(on_server));
            self.written.extend(targets.iter().cloned().map(on_server));
            self.changes_tables |= !targets.is_empty();
        } else if call.is_http || *verb == Verb::Procedure {
            // Any two endpoints of another service can share data.
            self.touched.insert((call.receiver, None));
            self.written.extend((!targets.is_empty()).then_some((call.receiver, None)));
        } else {
            let family = |key: &String| on_server(fixed_words(key).collect());
            self.touched.extend(parts.iter().skip(1).map(family));
            self.written.extend(targets.iter().map(family));
            self.changes_tables |= !targets.is_empty() && call.access.as_ref().is_some_and(|file| file.is_of_database);
        }
    }

    pub(super) fn extend(&mut self, other: &Self) {
        self.touched.extend(other.touched.iter().cloned());
        self.written.extend(other.written.iter().cloned());
        self.changes_tables |= other.changes_tables;
    }

    /// Returns whether one writes something that the other touches.
    pub(super) fn conflicts_with(&self, other: &Self) -> bool {
        self.written.iter().any(|name| other.touches(name)) || other.written.iter().any(|name| self.touches(name))
    }

    fn touches(&self, name @ (server, within): &Name) -> bool {
        let first = self.touched.range((*server, None)..).next().filter(|(own, _)| own == server);
        first.is_some_and(|(_, own)| own.is_none() || within.is_none() || self.touched.contains(name))
    }
}

/// The chance that a race has an outcome of its own, from the best to the worst. Even the worst is tried, because a footprint
/// shows neither stored functions nor the memory of a service.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Chance {
    /// The held call writes something that an earlier one has touched, and that the rival writes too.
    Overwrite,
    /// The held call or an earlier one conflicts with the rival.
    Conflict,
    Slight,
}

/// The footprint of each call of one piece of work, with the index of that call.
pub(super) struct Calls(Vec<(usize, Footprint)>);

impl Calls {
    pub(super) fn of(calls: &[usize], listing: &Listing) -> Self {
        Self(calls.iter().map(|call| (*call, Footprint::of(&[*call], listing))).collect())
    }

    /// Returns the chance of a hold at a call.
    pub(super) fn chance(&self, call: usize, rival: &Footprint) -> Chance {
        let so_far = &self.0[..self.0.partition_point(|(index, _)| *index <= call)];
        let Some(((_, own), earlier)) = so_far.split_last() else { return Chance::Slight };
        if own.written.intersection(&rival.written).any(|name| earlier.iter().any(|(_, other)| other.touches(name))) {
            Chance::Overwrite
        } else if so_far.iter().any(|(_, footprint)| footprint.conflicts_with(rival)) {
            Chance::Conflict
        } else {
            Chance::Slight
        }
    }
}

/// Returns whether the moment of a call can matter, unlike that of a login, a ping or a mere `BEGIN`.
pub(super) fn touches_data(call: &Exchange) -> bool {
    let is_idle = |operation: &Operation| {
        operation.targets.is_empty()
            && matches!(operation.verb, Verb::Begin(_) | Verb::Isolate(_) | Verb::IsolateSession(_) | Verb::Ping)
    };
    let only_controls = call.operations().next().is_some() && call.operations().all(is_idle);
    !(only_controls || only_prepares(call) || ends_session(call))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn footprint(read: &str, written: &str) -> Footprint {
        let names = |tables: &str| BTreeSet::from_iter(tables.split_whitespace().map(|name| (0, Some(name.into()))));
        Footprint { touched: &names(read) | &names(written), written: names(written), changes_tables: true }
    }

    #[test]
    fn write_after_a_read_of_the_same_table_has_the_best_chance() {
        use Chance::{Conflict, Overwrite, Slight};
        let withdrawal = [("users", ""), ("accounts", ""), ("", "accounts"), ("", "log")];
        let calls = Calls(withdrawal.into_iter().map(|(read, written)| footprint(read, written)).enumerate().collect());
        let chances = |rival| [0, 1, 2, 3].map(|call| calls.chance(call, &rival));
        assert_eq!(chances(footprint("", "accounts log")), [Slight, Conflict, Overwrite, Conflict]);
        assert_eq!(chances(footprint("log", "")), [Slight, Slight, Slight, Conflict]);
    }
}
