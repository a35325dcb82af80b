//! [`Noise`]: the parts of an observation that also differ between fault-free runs. A [`View`] is what remains.

use std::collections::{BTreeMap, BTreeSet};

use crate::observation::{Item, Observation, Place, Question, Source};
use crate::value::{Value, are_equal_steps, is_blank, steady_day};

/// Returns whether a character stands between the segments of a name or a path.
const fn is_separator(c: char) -> bool {
    matches!(c, ' ' | ':' | '/' | '.')
}

/// The paths and the values of an item, in their order.
pub type Row = Vec<(String, Value)>;

/// The items that are compared with each other.
pub(crate) type Group = (Place, Option<Question>);

/// The number of equal items.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Count {
    pub(crate) sure: usize,
    pub(crate) doubtful: usize,
}

/// An observation without its noise.
#[derive(Clone, Debug, Default)]
pub(crate) struct View {
    pub(crate) groups: BTreeMap<Group, BTreeMap<Row, Count>>,
    /// The rows of the keys that may be a cache.
    pub(crate) cached: BTreeSet<(Place, Row)>,
    pub(crate) answered: BTreeSet<Question>,
    pub(crate) unread: BTreeSet<u32>,
    /// The numbers in each serial field.
    pub(crate) serials: BTreeMap<Field, BTreeSet<i128>>,
    /// The fields in which the description of a row stands for its ID, each with the place of that row.
    pub(crate) links: BTreeMap<Field, Place>,
}

pub(crate) type Field = (Place, String);

/// The ways in which a field varies, from the least to the most.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Variation {
    /// Its values depend on the order of the writes, and on the attempts that have failed.
    Serial,
    /// Its values are times that move with the date of the run.
    Time,
    /// Its values depend on chance, or on the time in another way.
    Values,
    /// So does its presence.
    Presence,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Noise {
    /// The segments of names and paths that all runs have. Any other one is a value.
    vocabulary: BTreeSet<String>,
    /// The places whose number of items varies.
    ignored: BTreeSet<Place>,
    /// The only keys that are compared, once they are known.
    pub(crate) keys: Option<BTreeSet<Place>>,
    fields: BTreeMap<Place, BTreeMap<String, Variation>>,
    /// The foreign keys that are followed, each with the paths of the parent that writes change.
    links: BTreeMap<Field, (Field, BTreeSet<String>)>,
}

/// The values of each field, each with the question that it answers.
type Values<'a> = BTreeMap<Field, Vec<(Option<Question>, &'a str)>>;

/// Returns the number of occurrences of each value of a field.
fn counted<'a>(values: Option<&Vec<(Option<Question>, &'a str)>>) -> BTreeMap<&'a str, usize> {
    let mut counts = BTreeMap::new();
    for (_, value) in values.into_iter().flatten() {
        *counts.entry(*value).or_default() += 1;
    }
    counts
}

/// Returns the items of two runs, without the replies to questions that only one has answered.
fn comparable([one, other]: [&Observation; 2]) -> [impl Iterator<Item = &Item>; 2] {
    [(one, other), (other, one)].map(|(own, other)| {
        own.items.iter().filter(|item| item.question.is_none_or(|question| other.answered.contains(&question)))
    })
}

impl Noise {
    /// Learns the vocabulary from runs that have all done the same kinds of work.
    pub(crate) fn new(runs: &[&Observation]) -> Self {
        fn segments(run: &Observation) -> BTreeSet<&str> {
            let paths = run.items.iter().flat_map(|item| item.fields.iter().map(|(path, _)| path));
            let texts = run.items.iter().map(|item| &item.place.name).chain(paths);
            texts.flat_map(|text| text.split(is_separator)).collect()
        }
        let common = runs.iter().map(|run| segments(run)).reduce(|common, own| &common & &own);
        Self { vocabulary: common.into_iter().flatten().map(Into::into).collect(), ..Self::default() }
    }

    /// Learns from two runs of the same schedule.
    pub(crate) fn learn(&mut self, runs: [&Observation; 2]) {
        let [ours, theirs] = comparable(runs).map(|items| self.sizes(items));
        let places = ours.keys().chain(theirs.keys()).filter(|place| ours.get(place) != theirs.get(place));
        self.ignored.extend(places.cloned());
        self.learn_values(runs);
    }

    /// Learns from two runs whose numbers of items say nothing, because their work can differ.
    pub(crate) fn learn_values(&mut self, runs: [&Observation; 2]) {
        for (field, variation, _) in self.differing_fields(runs) {
            self.add(field, variation);
        }
    }

    /// Does the same only for the fields that both have equally often, and whose values look random.
    pub(crate) fn learn_random_values(&mut self, runs: [&Observation; 2]) {
        for (field, variation, is_random) in self.differing_fields(runs) {
            if variation == Variation::Time || variation == Variation::Values && is_random {
                self.add(field, variation);
            }
        }
    }

    /// Returns each field that differs between two runs, the way in which it does, and whether its values look random.
    fn differing_fields(&self, runs: [&Observation; 2]) -> Vec<(Field, Variation, bool)> {
        let ([ours, theirs], mut differing) = (comparable(runs).map(|items| self.values(items)), vec![]);
        for field in ours.keys().chain(theirs.keys()).filter(|field| ours.get(field) != theirs.get(field)) {
            let [our_presence, their_presence] = [&ours, &theirs].map(|all| {
                let values = all.get(field).into_iter().flatten();
                (values.clone().count(), values.filter(|(_, value)| is_blank(value)).count())
            });
            let [our_days, their_days] = [(&ours, runs[0]), (&theirs, runs[1])].map(|(all, run)| {
                let values = all.get(field).into_iter().flatten().filter(|(_, value)| !is_blank(value));
                let mut days: Vec<i64> = values.map(|(_, value)| steady_day(value, run.date)).collect::<Option<_>>()?;
                days.sort_unstable();
                Some(days)
            });
            let variation = match (our_presence == their_presence, our_days.is_some() && our_days == their_days) {
                (true, true) => Variation::Time,
                (true, false) => Variation::Values,
                (false, _) => Variation::Presence,
            };
            // Random values of two seeds do not recur in each other, unlike the states of work that has come less far.
            let [own, other] = [&ours, &theirs].map(|all| counted(all.get(field)));
            let is_random = own.iter().all(|(value, count)| other.get(value).is_none_or(|theirs| theirs == count));
            differing.push((field.clone(), variation, is_random));
        }
        differing
    }

    /// Keeps the fields that two `changes` move by the same amount. They are counters, even if the amount is random.
    pub(crate) fn keep_counters(&mut self, changes: [[&Observation; 2]; 2]) {
        let [first, second] = changes.map(|states| states.map(|state| self.values(&state.items)));
        let step = |[before, after]: &[Values<'_>; 2], field: &Field| {
            let sum = |all: &Values<'_>| {
                all.get(field).into_iter().flatten().flat_map(|(_, value)| value.parse::<f64>()).sum::<f64>()
            };
            sum(after) - sum(before)
        };
        for (place, path) in first[1].keys().filter(|field| are_equal_steps(step(&first, field), step(&second, field)))
        {
            let own = self.fields.entry(place.clone()).or_default();
            own.retain(|other, variation| other != path || *variation < Variation::Values);
        }
    }

    /// Matches the generated IDs of foreign keys from now on. A parent is known by its fields that no write has `changed`.
    /// A key is left out if two `runs` of one schedule choose other parents.
    pub(crate) fn follow_links(&mut self, runs: [&Observation; 2], changed: impl Fn(&Place) -> BTreeSet<String>) {
        let link = |(from, to): (&Field, &Field)| (from.clone(), (to.clone(), changed(&to.0)));
        self.links = runs[0].links.iter().map(link).collect();
        let [ours, theirs] = runs.map(|run| self.view(run));
        self.links.retain(|(place, _), _| {
            let group = (place.clone(), None);
            ours.groups.get(&group) == theirs.groups.get(&group)
        });
    }

    /// Learns the serial fields. Each of some `passes` has added a value that `others` with other data have added too.
    pub(crate) fn learn_serials(
        &mut self,
        idle: &Observation,
        (run, passes): (&Observation, usize),
        others: &Observation,
    ) {
        let [idle, ours, theirs] = [idle, run, others].map(|run| self.values(&run.items));
        for field in ours.keys() {
            let [idle, ours, theirs] = [&idle, &ours, &theirs].map(|all| counted(all.get(field)));
            let recurs =
                |(value, count): &(&&str, &usize)| theirs.get(*value) == Some(count) && idle.get(*value) != Some(count);
            if ours.iter().filter(recurs).count() >= passes {
                self.add(field.clone(), Variation::Serial);
            }
        }
    }

    fn add(&mut self, (place, path): Field, variation: Variation) {
        let known = self.fields.entry(place).or_default().entry(path).or_insert(variation);
        *known = variation.max(*known);
    }

    /// Returns the paths in a place whose values depend on chance or on the time.
    pub(crate) fn varying(&self, place: &Place) -> impl Iterator<Item = &str> {
        let all = self.fields.get(place).into_iter().flatten();
        all.filter(|(_, variation)| **variation > Variation::Serial).map(|(path, _)| &**path)
    }

    /// Returns whether a row only records a time, perhaps for one parent, as a heartbeat does.
    pub(crate) fn is_mark_of_time(&self, place: &Place, row: &Row) -> bool {
        let is_time = |path: &String| self.fields.get(place).and_then(|all| all.get(path)) == Some(&Variation::Time);
        let ids: Vec<&Value> = row.iter().filter(|(path, _)| !is_time(path)).map(|(_, value)| value).collect();
        let (own, parents): (Vec<&Value>, Vec<&Value>) = ids.iter().partition(|id| ***id == Value::Varying);
        ids.len() < row.len() && own.len() <= 1 && matches!(parents[..], [] | [Value::Parent(_)])
    }

    fn sizes<'a>(&self, items: impl Iterator<Item = &'a Item>) -> BTreeMap<Place, usize> {
        let mut sizes = BTreeMap::new();
        for item in items {
            *sizes.entry(self.place(&item.place)).or_default() += 1;
        }
        sizes
    }

    fn values<'a>(&self, items: impl IntoIterator<Item = &'a Item>) -> Values<'a> {
        let mut all = Values::new();
        for item in items {
            let place = self.place(&item.place);
            for (path, value) in &item.fields {
                all.entry((place.clone(), self.path(&place, path))).or_default().push((item.question, value));
            }
        }
        for values in all.values_mut() {
            values.sort_unstable();
        }
        all
    }

    pub(crate) fn view(&self, run: &Observation) -> View {
        let links = self.links.iter().map(|(from, ((parent, _), _))| (from.clone(), parent.clone())).collect();
        let mut view = View { answered: run.answered.clone(), unread: run.unread.clone(), links, ..View::default() };
        let parents = self.parents(run);
        for (item, place) in run.items.iter().map(|item| (item, self.place(&item.place))) {
            let mut row = Row::new();
            for (path, value, variation) in self.fields_of(run, item, &place) {
                if let (Some(Variation::Serial), Ok(number)) = (variation, value.parse()) {
                    view.serials.entry((place.clone(), path.clone())).or_default().insert(number);
                }
                let shown = match variation {
                    Some(Variation::Presence) => continue,
                    Some(Variation::Time) if !is_blank(value) => Value::of_time(value, run.date),
                    Some(_) if !is_blank(value) => {
                        let parent = parents.get(&(&place, &*path, value));
                        parent.cloned().unwrap_or(Value::Varying)
                    }
                    _ => Value::Text(value.into()),
                };
                row.push((path, shown));
            }
            let is_cached = place.source.is_key() && self.keys.as_ref().is_some_and(|keys| !keys.contains(&place));
            row.sort_unstable();
            if is_cached {
                view.cached.insert((place, row));
            } else if !self.ignored.contains(&place) {
                let count = view.groups.entry((place, item.question)).or_default().entry(row).or_default();
                *(if item.is_doubtful { &mut count.doubtful } else { &mut count.sure }) += 1;
            }
        }
        view
    }

    /// Returns the path, the value and the variation of each field of an item at this `place`.
    fn fields_of<'a>(
        &self,
        run: &Observation,
        item: &'a Item,
        place: &Place,
    ) -> impl Iterator<Item = (String, &'a str, Option<Variation>)> {
        let (variations, serials) = (self.fields.get(place), run.serials.get(&item.place));
        item.fields.iter().map(move |(path, value)| {
            let path = self.path(place, path);
            let is_serial = serials.is_some_and(|paths| paths.contains(&path));
            let variation = is_serial.then_some(&Variation::Serial).or_else(|| variations?.get(&path));
            (path, &**value, variation.copied())
        })
    }

    /// Describes the row to which each value of each followed foreign key refers.
    fn parents<'a>(&'a self, run: &'a Observation) -> BTreeMap<(&'a Place, &'a str, &'a str), Value> {
        let mut all = BTreeMap::new();
        for ((child, column), ((parent, key), changed)) in &self.links {
            for item in run.items.iter().filter(|item| item.place == *parent) {
                let Some((_, id)) = item.fields.iter().find(|(path, _)| path == key) else { continue };
                let fields = self.fields_of(run, item, parent);
                let lasting = fields.filter(|(path, _, variation)| variation.is_none() && !changed.contains(path));
                all.insert(
                    (child, &**column, &**id),
                    Value::Parent(lasting.map(|(_, value, _)| value.into()).collect()),
                );
            }
        }
        all
    }

    /// Returns a place without the values in its name. Only keys and lists have any.
    pub(crate) fn place(&self, place: &Place) -> Place {
        match place.source {
            Source::Schema | Source::Table(_) | Source::Call => place.clone(),
            source => Place { source, name: self.shape(&place.name) },
        }
    }

    /// Returns a path without its values. The name of a column is none, but a key in its JSON can be one.
    fn path(&self, place: &Place, path: &str) -> String {
        match (place.source, path.match_indices('.').nth(1)) {
            (Source::Table(_), Some((end, _))) => path[..end].to_owned() + &self.shape(&path[end..]),
            (Source::Table(_), None) => path.into(),
            _ => self.shape(path),
        }
    }

    /// Replaces each number in a name by `#`, and each other value by `*`. Adjacent values count as one, because a random
    /// token can contain separators.
    fn shape(&self, name: &str) -> String {
        let mut shape = String::new();
        for piece in name.split_inclusive(is_separator) {
            let segment = piece.strip_suffix(is_separator).unwrap_or(piece);
            let digits = segment.strip_prefix('-').unwrap_or(segment);
            let is_number = !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit());
            if segment.is_empty() || !is_number && self.vocabulary.contains(segment) {
                shape += piece;
                continue;
            }
            let before = shape.trim_end_matches([':', '/', '.']);
            let earlier = before.chars().next_back().filter(|last| matches!(last, '#' | '*'));
            if earlier.is_some() {
                shape.truncate(before.len() - 1);
            }
            shape.push(if is_number && earlier != Some('*') { '#' } else { '*' });
            shape += &piece[segment.len()..];
        }
        shape
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shape_keeps_only_the_words_that_all_runs_have() {
        let noise = Noise { vocabulary: ["job", "7", "at"].map(Into::into).into(), ..Noise::default() };
        let shapes = ["job:7", "job:x/y.9:at", "at 12:07:59.5", "at -3", "job qz"].map(|name| noise.shape(name));
        assert_eq!(shapes, ["job:#", "job:*:at", "at #", "at #", "job *"]);
    }
}
