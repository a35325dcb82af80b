//! [`Difference`]: the rows that a server has lost and gained between two dumps.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

use tumult_base::{fixed_words, shortened};
use tumult_sim::data::Row;

use super::generated::Masked;

/// Maximum number of characters of a row in a finding.
const SHOWN: usize = 80;

/// An update loses one row and gains another.
#[derive(Debug, Default)]
pub(super) struct Difference<'a> {
    before: &'a [Row],
    lost: Vec<&'a Row>,
    gained: Vec<&'a Row>,
}

impl<'a> Difference<'a> {
    pub(super) fn between(before: &'a [Row], after: &'a [Row]) -> Self {
        let (mut balances, mut difference) = (BTreeMap::<&Row, isize>::new(), Self { before, ..Self::default() });
        for (row, sign) in before.iter().map(|row| (row, -1)).chain(after.iter().map(|row| (row, 1))) {
            *balances.entry(row).or_default() += sign;
        }
        for (row, balance) in balances {
            let side = if balance < 0 { &mut difference.lost } else { &mut difference.gained };
            side.extend(std::iter::repeat_n(row, balance.unsigned_abs()));
        }
        difference
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.lost.is_empty() && self.gained.is_empty()
    }

    /// Omits the rows in which only values have changed that were generated within a `period`.
    pub(super) fn without_generated(mut self, period: Duration) -> Self {
        // Rows that were inserted again have other serial numbers, and so do the references to them.
        let [old, new] = [&self.lost, &self.gained].map(|side| {
            side.iter()
                .filter(|row| !row.serials.is_empty())
                .map(|row| (&row.collection, &row.serials))
                .collect::<BTreeSet<_>>()
        });
        let keeps_numbers = new.is_subset(&old);
        let masked = |row: &Row| masked(row, keeps_numbers);
        let mut lost = BTreeMap::<String, Vec<(Masked, &Row)>>::new();
        for (masked, row) in self.lost.iter().map(|row| (masked(row), *row)) {
            lost.entry(masked.text.clone()).or_default().push((masked, row));
        }
        // An ID that merely moves has not been generated.
        let is_old = |id: &str| self.before.iter().flat_map(Row::data).any(|value| value.contains(id));
        self.gained.retain(|row| {
            let own = masked(row);
            let Some(similar) = lost.get_mut(&own.text) else { return true };
            similar
                .extract_if(.., |(other, _)| own.is_like(other, period) && !own.ids_unlike(other).any(is_old))
                .next()
                .is_none()
        });
        Self { lost: lost.into_values().flatten().map(|(_, row)| row).collect(), ..self }
    }

    /// Keeps the tables and keys that `other` has too, apart from the IDs in their names.
    pub(super) fn retain_collections_of(&mut self, other: &Self) {
        let name = |row: &'a Row| fixed_words(&row.collection).collect::<Vec<_>>();
        let names: BTreeSet<_> = other.rows().map(name).collect();
        for side in [&mut self.lost, &mut self.gained] {
            side.retain(|row| names.contains(&name(row)));
        }
    }

    /// Returns whether both have a row in common.
    pub(super) fn overlaps(&self, other: &Self) -> bool {
        let own: BTreeSet<&Row> = self.rows().collect();
        other.rows().any(|row| own.contains(row))
    }

    /// Returns whether it adds the same data as `other` in some row.
    pub(super) fn adds_like(&self, other: &Self) -> bool {
        let own: BTreeSet<String> = self.gained.iter().map(|row| masked(row, true).text).collect();
        other.gained.iter().any(|row| own.contains(&masked(row, true).text))
    }

    /// Returns whether it changes the number of rows that a consumer could take.
    pub(super) fn changes_length(&self) -> bool {
        let [lost, gained] = [&self.lost, &self.gained].map(|side| side.iter().filter(|row| row.is_item).count());
        lost != gained
    }

    /// Returns the table or the key that a finding shows.
    pub(super) fn collection(&self) -> &'a str {
        self.rows().min().map_or("", |row| &row.collection)
    }

    fn rows(&self) -> impl Iterator<Item = &'a Row> {
        self.lost.iter().chain(&self.gained).copied()
    }
}

fn masked(row: &Row, has_references: bool) -> Masked {
    let references = if has_references { row.references.join(" ") } else { String::new() };
    Masked::new(&format!("{} {} {references}", row.collection, row.values.join(" ")))
}

/// Describes the change of one row, as in "changed `accounts` from (balance=90) to (balance=80)".
impl fmt::Display for Difference<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = self.collection();
        let [lost, gained] = [&self.lost, &self.gained].map(|side| side.iter().find(|row| row.collection == name));
        let [old, new] = [(lost, gained), (gained, lost)].map(|(own, other)| {
            let changed = own?.data().filter(|value| other.is_none_or(|other| other.data().all(|it| it != *value)));
            Some(shortened(&changed.map(String::as_str).collect::<Vec<_>>().join(", "), SHOWN))
        });
        match (old, new) {
            (Some(old), Some(new)) => write!(f, "changed `{name}` from ({old}) to ({new})"),
            (Some(old), None) => write!(f, "removed ({old}) from `{name}`"),
            (None, Some(new)) => write!(f, "added ({new}) to `{name}`"),
            (None, None) => f.write_str("changed nothing"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_are_counted_and_compared_without_their_order_and_times() {
        let marked = |text: &str, mark: fn(char) -> bool| {
            text.split(' ').filter(|it| it.starts_with(mark)).map(Into::into).collect()
        };
        let row = |text: &&str| Row {
            collection: "t".into(),
            values: marked(text, char::is_alphanumeric),
            serials: marked(text, |c| c == '#'),
            references: marked(text, |c| c == '@'),
            is_item: true,
        };
        let change = |before: &[&str], after: &[&str]| {
            let [before, after]: [Vec<Row>; 2] = [before, after].map(|texts| texts.iter().map(row).collect());
            Difference::between(&before, &after).without_generated(Duration::ZERO).to_string()
        };
        assert_eq!(change(&["a", "b 1767225600"], &["b 1767225601", "a"]), "changed nothing");
        assert_eq!(change(&["a"], &["a", "a"]), "added (a) to `t`");
        assert_eq!(change(&["a", "b"], &["a"]), "removed (b) from `t`");
        assert_eq!(change(&["ann n=1"], &["ann n=2"]), "changed `t` from (n=1) to (n=2)");
        let [one, two, fresh] = ["1a", "2b", "3c"].map(|part| part.repeat(8));
        assert_eq!(change(&[&one, &two], &[&fresh, &two]), "changed nothing");
        assert_ne!(change(&[&one, &two], &[&two, &two]), "changed nothing");
        assert_eq!(change(&["a #1", "b @1"], &["a #2", "b @2"]), "changed nothing");
        assert_eq!(change(&["a #1 @1"], &["a #1 @2"]), "changed `t` from (@1) to (@2)");
    }
}
