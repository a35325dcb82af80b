//! [`Columns`]: names the harm in the data of a race. A column is evidence if it is as after too few or too many sides.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::{Case, HELD, OWN, Order, Outcome, RIVAL, Side};
use crate::mismatch::Mismatch;
use crate::noise::{Group, Row, View};
use crate::observation::{KEY, Source};
use crate::value::{Value, are_equal_steps};
use crate::{Difference, Harm};

/// A path in a group of items; `None` for the column that has one value for each item.
type Column = (Group, Option<String>);
/// The number of occurrences of each value.
type Values = BTreeMap<Value, usize>;

/// A view with its columns.
struct Table {
    view: View,
    columns: BTreeMap<Column, Values>,
}

impl Table {
    fn of(case: &Case<'_>, outcome: &Outcome) -> Self {
        let (view, mut columns) = (case.noise.view(&outcome.state), BTreeMap::<Column, Values>::new());
        for (group, rows) in view.groups.iter().filter(|((_, question), _)| *question != Some(OWN)) {
            for (row, count) in rows {
                let fields = row.iter().map(|(path, value)| (Some(path.clone()), value.clone()));
                for (path, value) in fields.chain([(None, Value::Varying)]) {
                    *columns.entry((group.clone(), path)).or_default().entry(value).or_default() += count.sure;
                }
            }
        }
        Self { view, columns }
    }

    fn values(&self, column: &Column) -> &Values {
        self.columns.get(column).unwrap_or(const { &Values::new() })
    }

    /// Returns the values that it has more often than the `other`.
    fn surplus<'a>(&'a self, other: &'a Self, column: &'a Column) -> impl Iterator<Item = &'a Value> {
        let is_surplus = |(value, count): &(&Value, &usize)| Some(*count) > other.values(column).get(*value);
        self.values(column).iter().filter(is_surplus).map(|(value, _)| value)
    }

    fn sum(&self, column: &Column) -> f64 {
        self.values(column).iter().filter_map(|(value, count)| Some(value.number()? * *count as f64)).sum()
    }
}

pub(super) struct Columns<'a> {
    case: &'a Case<'a>,
    race: Table,
    serial: [Table; 2],
    allowed: Vec<Table>,
}

impl<'a> Columns<'a> {
    pub(super) fn of(case: &'a Case<'a>, allowed: &[Arc<Outcome>]) -> Self {
        let table = |outcome: &Arc<Outcome>| Table::of(case, outcome);
        let (serial, allowed) = (case.serial.each_ref().map(table), allowed.iter().map(table).collect());
        Self { case, race: Table::of(case, case.race.outcome), serial, allowed }
    }

    /// Returns one difference for each harmed place. An update can be lost only if both sides have `succeeded`.
    pub(super) fn harms(&self, have_succeeded: bool) -> Result<Vec<Difference>, String> {
        let (race, unusual) = (self.case.race, self.unlike_all(&self.serial.each_ref()));
        let mut all: Vec<Difference> = unusual.iter().filter_map(|column| self.extra_row(column)).collect();
        if have_succeeded && race.sides[RIVAL] != Side::Background {
            let alone =
                race.for_each_side(|side| Order::Serial(vec![side]))?.map(|outcome| Table::of(self.case, &outcome));
            all.extend(self.losses(&alone));
            if all.is_empty()
                && !race.has(Side::Read)
                && self.case.is_idle_second(HELD)?
                && self.case.is_idle_second(RIVAL)?
            {
                all.extend(self.second_effect(&unusual, &alone)?);
            }
        }
        // A later reply mostly follows from the stored data.
        if all.iter().any(|difference| difference.question.is_none()) {
            all.retain(|difference| difference.question.is_none());
        }
        // A value from a request says more than one that the service has derived, such as the address of a client.
        let is_given = |(_, value): &(String, Value)| value.text().is_some_and(race.is_given);
        all.sort_by_key(|difference| !difference.expected.iter().flatten().any(is_given));
        let mut places = BTreeSet::new();
        all.retain(|difference| places.insert(difference.place.clone()));
        Ok(all)
    }

    /// Returns the columns whose values none of these references has.
    fn unlike_all(&self, others: &[&Table]) -> Vec<Column> {
        let all: BTreeSet<&Column> = self.race.columns.keys().chain(others[0].columns.keys()).collect();
        let is_seen = |((place, _), _): &Column| {
            let server = place.source.server();
            server.is_none_or(|server| {
                others.iter().chain([&&self.race]).all(|table| !table.view.unread.contains(&server))
            })
        };
        let differs = |column: &Column| others.iter().all(|other| other.values(column) != self.race.values(column));
        all.into_iter().filter(|column| is_seen(column) && differs(column)).cloned().collect()
    }

    fn difference(&self, column @ (group, path): &Column, usual: &Table, harm: Harm) -> Difference {
        let [expected, actual] = [(usual, &self.race), (&self.race, usual)].map(|(one, other)| match path {
            Some(path) => Some(one.surplus(other, column).map(|value| (path.clone(), value.clone())).collect()),
            None => (one.view.size(group) > other.view.size(group))
                .then(|| extra_rows(one, other, group).next().cloned())?,
        });
        let mismatch = Mismatch { group: group.clone(), expected, actual };
        let changed = extra_rows(&self.race, usual, group).zip(extra_rows(usual, &self.race, group)).next();
        let identity = changed
            .filter(|_| path.is_some())
            .map_or_default(|(ours, theirs)| self.race.view.identity(group, ours, theirs));
        Difference { identity, ..Difference::of(&mismatch, [&self.race.view, &usual.view], harm, true) }
    }

    fn extra_row(&self, column @ (group, path): &Column) -> Option<Difference> {
        let mut references = self.serial.iter().chain(&self.allowed);
        // Background work may just be behind, as when it has to retry a job.
        let is_duplicate = |row: &Row| self.race.view.count(group, row).sure > 1;
        let is_extra = matches!((group.0.source, path), (Source::Table(_) | Source::Queue(_), None))
            && references.all(|other| self.race.view.size(group) > other.view.size(group))
            && (!self.case.race.has(Side::Background)
                || extra_rows(&self.race, &self.serial[0], group).any(is_duplicate))
            && !self.has_new_kind_of_row(group);
        is_extra.then(|| self.difference(column, &self.serial[0], Harm::Duplicated))
    }

    /// Finds a table or a queue that has fewer rows than in each serial order.
    pub(super) fn missing_row(&self) -> Option<Difference> {
        let is_short = |(group, path): &Column| {
            matches!((group.0.source, path), (Source::Table(_) | Source::Queue(_), None))
                && self.serial.iter().all(|other| self.race.view.size(group) < other.view.size(group))
        };
        let column = self.unlike_all(&self.serial.each_ref()).into_iter().find(is_short)?;
        Some(self.difference(&column, &self.serial[0], Harm::Lost))
    }

    /// Returns whether a group has gained a row of a kind that no serial order writes, such as the log of a conflict.
    fn has_new_kind_of_row(&self, group: &Group) -> bool {
        let words = |value: &Value| -> BTreeSet<String> {
            let text = value.to_string();
            let all = text.split(|c: char| !c.is_alphanumeric());
            all.filter(|word| !word.is_empty() && !word.contains(char::is_numeric)).map(Into::into).collect()
        };
        let has_new_word = |(column, values): (&Column, &Values)| {
            let usual: BTreeSet<String> =
                self.serial.iter().flat_map(|other| other.values(column).keys()).flat_map(words).collect();
            // In a column whose rows share no word, such as one of tokens, a new word is no new kind.
            let (rows, mut seen) = (self.serial[0].values(column), BTreeSet::new());
            let is_free = rows.len() > 1
                && rows
                    .iter()
                    .all(|(value, count)| *count == 1 && words(value).into_iter().all(|word| seen.insert(word)));
            column.0 == *group && !is_free && values.keys().any(|value| !words(value).is_subset(&usual))
        };
        let size = self.serial.iter().map(|other| other.view.size(group)).max().unwrap_or_default();
        self.race.view.size(group) > size && (size == 0 || self.race.columns.iter().any(has_new_word))
    }

    /// Finds the columns that are as if one side had run `alone`, although no serial order leaves them so.
    fn losses(&self, alone: &[Table; 2]) -> Vec<Difference> {
        let (case, mut all) = (self.case, vec![]);
        // If the tables are those of one serial order, everything that is derived from them must fit that order.
        let fits = |first: &usize| {
            case.has_tables() && case.is_alike([&case.race.outcome.state, &case.serial[*first].state], Source::is_table)
        };
        let fitting: Vec<&Table> = [HELD, RIVAL].into_iter().filter(fits).map(|first| &self.serial[first]).collect();
        let usual = if fitting.is_empty() { self.serial.iter().collect() } else { fitting };
        for column in self.unlike_all(&usual) {
            let ours = self.race.values(&column);
            let is_mixed = self.serial.iter().any(|other| other.values(&column) == ours);
            let [held_reads, rival_reads] = case.race.sides.map(|side| side == Side::Read);
            let harm = match column.0.0.source {
                Source::Table(_) if !is_mixed => Harm::Lost,
                Source::Key(_) if !self.is_data_of_key(&column, usual[0]) => continue,
                // A slow reader can fill almost any cache with an old value, and most applications accept that.
                Source::Key(_) | Source::Reply(_) if held_reads && !case.race.is_copy => continue,
                Source::Key(_) | Source::Reply(_) if held_reads != rival_reads || is_mixed => Harm::Wrong,
                Source::Key(_) | Source::Reply(_) => Harm::Lost,
                _ => continue,
            };
            if alone.iter().any(|side| side.values(&column) == ours) {
                // If the race has also sent the usual value, the two sides have merely made up values, and one of them stays.
                let was_sent = |value: &Value| value.text().is_some_and(|text| (case.race.has_sent)(&column.0.0, text));
                let is_made_up =
                    may_be_made_up(&column, usual[0], alone) && usual[0].surplus(&self.race, &column).all(was_sent);
                if harm == Harm::Wrong || !is_made_up {
                    all.push(self.difference(&column, usual[0], harm));
                }
            }
        }
        all
    }

    /// Returns whether the column of a key is neither a counter, nor differs only because a cache has dropped something.
    fn is_data_of_key(&self, column @ (group, path): &Column, usual: &Table) -> bool {
        let [ours, theirs] = [&self.race, usual].map(|table| table.view.size(group));
        let has_fewer = ours < theirs && self.race.surplus(usual, column).next().is_none();
        let mut names = self.race.values(&(group.clone(), Some(KEY.into()))).keys();
        path.as_ref().is_some_and(|path| path != KEY)
            && !(ours == 0 || has_fewer && self.case.has_tables())
            && !names.any(|name| self.case.race.is_counter(name))
    }

    /// Finds a column that both sides have changed, although in a serial order the second changes nothing.
    fn second_effect(&self, unusual: &[Column], alone: &[Table; 2]) -> Result<Option<Difference>, String> {
        for column @ (group, _) in unusual {
            let is_stored = group.0.source.is_table() || group.0.source.is_key() && !self.case.has_tables();
            if is_stored
                && !self.has_new_kind_of_row(group)
                && (!may_be_made_up(column, &self.race, alone) || self.takes_equal_steps(column, &alone[HELD])?)
            {
                return Ok(Some(self.difference(column, &self.serial[0], Harm::Duplicated)));
            }
        }
        Ok(None)
    }

    /// Returns whether the race has moved a number twice as far as one side `alone`.
    fn takes_equal_steps(&self, column: &Column, alone: &Table) -> Result<bool, String> {
        let before = Table::of(self.case, &*(self.case.race.references)(Order::Serial(vec![]))?);
        let [before, once, twice] = [&before, alone, &self.race].map(|table| table.sum(column));
        Ok(are_equal_steps(once - before, twice - once))
    }
}

/// Returns whether the second side may have made up its value in the state after `both`, such as a random code. Each side
/// `alone` then writes the same first one, as it does with a counter.
fn may_be_made_up(column: &Column, both: &Table, alone: &[Table; 2]) -> bool {
    let count = |table: &Table| table.values(column).values().sum::<usize>();
    alone[HELD].values(column) == alone[RIVAL].values(column) && count(both) == count(&alone[HELD])
}

/// Returns the rows that `one` table has more often than the `other`, the most frequent first.
fn extra_rows<'a>(one: &'a Table, other: &'a Table, group: &'a Group) -> impl Iterator<Item = &'a Row> {
    let rows = one.view.groups.get(group).into_iter().flat_map(BTreeMap::keys);
    let mut extra: Vec<&Row> = rows.filter(|row| one.view.excess(&other.view, group, row) > 0).collect();
    extra.sort_by_key(|row| std::cmp::Reverse(one.view.count(group, row).sure));
    extra.into_iter()
}
