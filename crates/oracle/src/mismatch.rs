//! [`Mismatch`]: an item that a run lacks, has in excess, or has with other values than a reference.

use std::collections::{BTreeMap, BTreeSet};

use crate::noise::{Count, Group, Row, View};
use crate::observation::{EXPIRES, Place, Source};
use crate::value::Value;

/// Number of excess items among which a missing one looks for the most similar.
const CANDIDATES: usize = 64;

/// It has at least one of the two rows.
#[derive(Clone, Debug)]
pub(crate) struct Mismatch {
    pub(crate) group: Group,
    pub(crate) expected: Option<Row>,
    pub(crate) actual: Option<Row>,
}

impl Mismatch {
    /// Returns the fields that only the expected row has, and those that only the actual one has.
    pub(crate) fn fields(&self) -> [Row; 2] {
        let [expected, actual] = [&self.expected, &self.actual].map(|row| row.as_deref().unwrap_or_default());
        [surplus(expected, actual), surplus(actual, expected)]
    }

    /// Returns each path with its expected and its actual value, if the rows differ only in numbers.
    pub(crate) fn numbers(&self) -> Option<Vec<(String, f64, f64)>> {
        let [lacks, adds] = self.fields();
        let pair = |((path, expected), (other, actual)): (&(String, Value), &(String, Value))| {
            (path == other).then_some((path.clone(), expected.number()?, actual.number()?))
        };
        (lacks.len() == adds.len() && !adds.is_empty()).then(|| lacks.iter().zip(&adds).map(pair).collect())?
    }

    /// Returns the paths of its fields, if they differ only by further copies of their elements or words.
    pub(crate) fn repeated_paths(&self) -> Option<BTreeSet<String>> {
        let (expected, actual) = (words(self.expected.as_ref()?), words(self.actual.as_ref()?));
        let copies = surplus(&actual, &expected);
        let is_repetition = surplus(&expected, &actual).is_empty()
            && copies.iter().all(|copy| expected.binary_search(copy).is_ok())
            && copies.iter().any(|(_, value)| !value.is_anonymous());
        is_repetition.then(|| copies.into_iter().map(|(path, _)| path).collect())
    }

    /// Returns whether it only follows the gaps in serial numbers, as the field for the next ID does.
    fn follows_serials(&self, run: &View, reference: &View) -> bool {
        let follows = |(_, expected, actual): &(String, f64, f64)| {
            reference.serials.iter().filter_map(|(field, theirs)| Some((field, theirs.last()?))).any(
                |(field, theirs)| {
                    let (ahead, ours) = (*expected as i128 - theirs, run.serials.get(field).and_then(BTreeSet::last));
                    (0..=1).contains(&ahead) && ours.is_some_and(|ours| *actual as i128 - ours == ahead)
                },
            )
        };
        let is_whole = |(_, expected, actual): &(String, f64, f64)| expected.fract() == 0.0 && actual.fract() == 0.0;
        self.numbers().is_some_and(|numbers| numbers.iter().all(|pair| is_whole(pair) && follows(pair)))
    }

    /// Returns whether its rows may only refer to serial numbers that have other gaps in the two runs.
    pub(crate) fn is_renumbered(&self, run: &View, reference: &View) -> bool {
        let is_id = |(_, expected, actual): &(String, f64, f64)| {
            let mut pairs =
                reference.serials.iter().filter_map(|(field, theirs)| Some((run.serials.get(field)?, theirs)));
            pairs.any(|(ours, theirs)| {
                let has = |all: &BTreeSet<i128>, id: f64| id.fract() == 0.0 && all.contains(&(id as i128));
                ours.len() == theirs.len() && ours != theirs && has(ours, *actual) && has(theirs, *expected)
            })
        };
        self.numbers().is_some_and(|numbers| numbers.iter().all(is_id))
    }

    /// Returns whether its rows differ only by the descriptions of parents at `changed` places.
    fn follows_parents(&self, run: &View, changed: &BTreeSet<Place>) -> bool {
        let is_link = |(path, _): &(String, Value)| {
            run.links.get(&(self.group.0.clone(), path.clone())).is_some_and(|parent| changed.contains(parent))
        };
        self.expected.is_some() && self.actual.is_some() && self.fields().iter().flatten().all(is_link)
    }
}

/// Returns the fields that a row has more often than the `other`. Both are sorted.
fn surplus(row: &[(String, Value)], other: &[(String, Value)]) -> Row {
    let mut other = other.iter().peekable();
    let is_surplus = |field: &&(String, Value)| {
        while other.next_if(|theirs| theirs < field).is_some() {}
        other.next_if_eq(field).is_none()
    };
    row.iter().filter(is_surplus).cloned().collect()
}

/// Returns a row with a field for each word of its texts.
fn words(row: &Row) -> Row {
    let mut all = Row::new();
    for (path, value) in row {
        match value.text() {
            Some(text) if value.number().is_none() => {
                let words = text.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty());
                all.extend(words.map(|word| (path.clone(), Value::Text(word.into()))));
            }
            _ => all.push((path.clone(), value.clone())),
        }
    }
    all.sort_unstable();
    all
}

/// Returns the numbers of the fields and of the paths of a row that the `other` lacks.
fn distance(row: &Row, other: &Row) -> [usize; 2] {
    let own = surplus(row, other);
    let is_absent = |(path, _): &&(String, Value)| other.binary_search_by_key(&path, |(path, _)| path).is_err();
    [own.len(), own.iter().filter(is_absent).count()]
}

impl View {
    pub(crate) fn count(&self, group: &Group, row: &Row) -> Count {
        self.groups.get(group).and_then(|rows| rows.get(row)).copied().unwrap_or_default()
    }

    /// Returns the number of items in a group.
    pub(crate) fn size(&self, group: &Group) -> usize {
        self.groups.get(group).into_iter().flat_map(BTreeMap::values).map(|count| count.sure).sum()
    }

    /// Returns by how many of a row it exceeds the `other` view for certain.
    pub(crate) fn excess(&self, other: &Self, group: &Group, row: &Row) -> usize {
        let theirs = other.count(group, row);
        self.count(group, row).sure.saturating_sub(theirs.sure + theirs.doubtful)
    }

    fn excess_rows<'a>(&'a self, other: &'a Self, group: &'a Group) -> impl Iterator<Item = &'a Row> {
        let rows = self.groups.get(group).into_iter().flat_map(BTreeMap::keys);
        rows.flat_map(|row| std::iter::repeat_n(row, self.excess(other, group, row)))
    }

    fn has_seen(&self, (place, question): &Group) -> bool {
        question.is_none_or(|question| self.answered.contains(&question))
            && place.source.server().is_none_or(|server| !self.unread.contains(&server))
    }
}

/// Finds the cached rows that are as usual, but never expire. A cache may drop or keep any key, but it cannot do that.
fn lost_expiries(run: &View, reference: &View) -> impl Iterator<Item = Mismatch> {
    reference.cached.iter().filter_map(|(place, row)| {
        let lasting = (place.clone(), row.iter().filter(|(path, _)| path != EXPIRES).cloned().collect());
        (run.cached.contains(&lasting) && !reference.cached.contains(&lasting)).then(|| Mismatch {
            group: (lasting.0, None),
            expected: Some(row.clone()),
            actual: Some(lasting.1),
        })
    })
}

/// Compares the groups that both runs have seen. An excess row is a changed one only if no `known` view has it.
pub(crate) fn mismatches(run: &View, reference: &View, known: &[&View]) -> Vec<Mismatch> {
    let groups: BTreeSet<&Group> = run.groups.keys().chain(reference.groups.keys()).collect();
    let mut all = vec![];
    for group in groups.into_iter().filter(|group| run.has_seen(group) && reference.has_seen(group)) {
        let is_reply = matches!(group.0.source, Source::Reply(_)) && group.0.name.is_empty();
        let is_alone = is_reply || run.size(group) == 1 && reference.size(group) == 1;
        let is_foreign = |row: &&Row| is_alone || known.iter().all(|view| view.count(group, row).sure == 0);
        let (mut foreign, others): (Vec<&Row>, Vec<&Row>) = run.excess_rows(reference, group).partition(is_foreign);
        let mismatch = |expected: Option<&Row>, actual: Option<&Row>| Mismatch {
            group: group.clone(),
            expected: expected.cloned(),
            actual: actual.cloned(),
        };
        let mut missing: Vec<&Row> = reference.excess_rows(run, group).collect();
        for actual in foreign.drain(..missing.len().min(foreign.len())) {
            let candidates = (0..missing.len()).rev().take(CANDIDATES);
            let nearest = candidates.min_by_key(|index| distance(missing[*index], actual));
            all.push(mismatch(nearest.map(|index| missing.swap_remove(index)), Some(actual)));
        }
        all.extend(missing.into_iter().map(|row| mismatch(Some(row), None)));
        all.extend(foreign.into_iter().chain(others).map(|row| mismatch(None, Some(row))));
    }
    all.extend(lost_expiries(run, reference));
    all.retain(|mismatch| !mismatch.follows_serials(run, reference));
    if !run.links.is_empty() {
        let parents: BTreeSet<Place> = run.links.values().cloned().collect();
        let own = all.iter().filter(|mismatch| !mismatch.follows_parents(run, &parents));
        let changed: BTreeSet<Place> = own.map(|mismatch| mismatch.group.0.clone()).collect();
        all.retain(|mismatch| !mismatch.follows_parents(run, &changed));
    }
    all
}
