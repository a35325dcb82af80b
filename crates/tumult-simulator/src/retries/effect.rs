//! [`Effect`]: the change that a retry makes beyond that of its first attempt. The oracle compares the dumps around both.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use tumult_base::{fixed_words, shortened};
use tumult_oracle::{Baseline, Difference, Observation, Source, Value};
use tumult_scenario::data::{Data, DataInternals as _, Row};

/// Maximum number of characters of a row in a finding.
const SHOWN: usize = 80;

/// The tables and keys that a first attempt has changed, without the IDs in their names.
pub(super) struct Written(BTreeSet<String>);

impl Written {
    /// Returns `None` if the attempt has changed nothing.
    pub(super) fn between(before: &Data, after: &Data) -> Option<Self> {
        let mut balances = BTreeMap::<&Row, isize>::new();
        for (row, sign) in before.rows.iter().map(|row| (row, -1)).chain(after.rows.iter().map(|row| (row, 1))) {
            *balances.entry(row).or_default() += sign;
        }
        let changed = balances.into_iter().filter(|(_, balance)| *balance != 0);
        Some(Self(changed.map(|(row, _)| family(row)).collect())).filter(|written| !written.0.is_empty())
    }

    /// Returns their rows in a dump of a run with this `date`. A retry can change the parent of a row, so references are values.
    pub(super) fn observe(&self, mut data: Data, date: i64) -> Observation {
        data.rows.retain(|row| self.0.contains(&family(row)));
        data.rows.iter_mut().for_each(|row| row.values.append(&mut row.references));
        let mut observation = Observation::new(date);
        data.add_to(&mut observation, 0);
        observation
    }
}

fn family(row: &Row) -> String {
    fixed_words(&row.collection).collect::<Vec<_>>().join(" ")
}

/// The differences between two states.
pub(super) struct Effect(Vec<Difference>);

impl Effect {
    /// Compares a state `after` something with the one `before` it, without the noise of a baseline.
    pub(super) fn of(baseline: &Baseline, before: &Observation, after: &Observation) -> Self {
        Self(baseline.differences(after, Some(before)))
    }

    /// Returns whether both add, change or remove the same thing.
    pub(super) fn overlaps(&self, other: &Self) -> bool {
        let are_alike = |ours: &Difference, theirs: &Difference| match (&ours.actual, &theirs.actual) {
            (Some(ours), Some(theirs)) => {
                ours == theirs || ours.iter().any(|field| !field.1.is_anonymous() && theirs.contains(field))
            }
            (ours, theirs) => ours == theirs,
        };
        self.0.iter().any(|ours| other.0.iter().any(|theirs| ours.place == theirs.place && are_alike(ours, theirs)))
    }

    /// Returns whether it adds the same row as the `other`.
    pub(super) fn adds_like(&self, other: &Self) -> bool {
        let mut added = self.0.iter().filter(|ours| ours.actual.is_some());
        added.any(|ours| other.0.iter().any(|theirs| (&ours.place, &ours.actual) == (&theirs.place, &theirs.actual)))
    }

    /// Returns whether it changes the number of rows that a consumer could take.
    pub(super) fn changes_length(&self) -> bool {
        let is_of_items = |difference: &&Difference| !matches!(difference.place.source, Source::Key(_));
        self.0.iter().filter(is_of_items).any(|Difference { sizes: [ours, theirs], .. }| ours != theirs)
    }

    /// Returns the table or the key that a finding shows.
    pub(super) fn collection(&self) -> &str {
        self.0.first().map_or("", |difference| &difference.place.name)
    }
}

/// Describes the change of one row, as in "changed `accounts` from (balance=90) to (balance=80)".
impl fmt::Display for Effect {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some(Difference { place, expected, actual, .. }) = self.0.first() else {
            return f.write_str("changed nothing");
        };
        let column = |(path, value): &(String, Value)| {
            let name = path.strip_prefix('.')?.trim_start_matches('.');
            Some(if name.is_empty() { value.to_string() } else { format!("{name}={value}") })
        };
        let [old, new] = [expected, actual]
            .map(|row| Some(shortened(&row.as_ref()?.iter().filter_map(column).collect::<Vec<_>>().join(", "), SHOWN)));
        let name = &place.name;
        match (old, new) {
            (Some(old), Some(new)) => write!(f, "changed `{name}` from ({old}) to ({new})"),
            (Some(old), None) => write!(f, "removed ({old}) from `{name}`"),
            (None, new) => write!(f, "added ({}) to `{name}`", new.unwrap_or_default()),
        }
    }
}
