//! [`Noise`]: the parts of an observation that also differ between fault-free runs. A [`View`] is what remains.

use std::collections::{BTreeMap, BTreeSet};

use crate::observation::{Observation, Place, Question, Source};

/// Stands for a value of which only the presence is compared.
pub const VARYING: &str = "…";
/// The characters between the segments of a name or a path.
const SEPARATORS: [char; 4] = [' ', ':', '/', '.'];

/// The paths and the values of an item, in their order.
pub type Row = Vec<(String, String)>;

/// The items that are compared with each other.
pub(crate) type Group = (Place, Option<Question>);

/// The number of equal items.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Count {
    pub(crate) sure: usize,
    pub(crate) doubtful: usize,
}

/// An observation without its noise.
#[derive(Clone, Debug, Default)]
pub(crate) struct View {
    pub(crate) groups: BTreeMap<Group, BTreeMap<Row, Count>>,
    pub(crate) answered: BTreeSet<Question>,
    pub(crate) unread: BTreeSet<u32>,
    /// The highest number in each serial field.
    pub(crate) latest: BTreeMap<Field, i128>,
}

pub(crate) type Field = (Place, String);

/// The ways in which a field varies, from the least to the most.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Variation {
    /// Its values depend on the order of the writes, and on the attempts that have failed.
    Serial,
    /// Its values depend on chance or on the time.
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
}

/// The values of each field, each with the question that it answers.
type Values<'a> = BTreeMap<Field, Vec<(Option<Question>, &'a str)>>;

/// Returns whether a value says that there is none.
pub(crate) fn is_blank(value: &str) -> bool {
    ["", "null", "NULL"].contains(&value)
}

impl Noise {
    /// Learns the vocabulary from runs that have all done the same kinds of work.
    pub(crate) fn new(runs: &[&Observation]) -> Self {
        fn segments(run: &Observation) -> BTreeSet<&str> {
            let paths = run.items.iter().flat_map(|item| item.fields.iter().map(|(path, _)| path));
            let texts = run.items.iter().map(|item| &item.place.name).chain(paths);
            texts.flat_map(|text| text.split(SEPARATORS)).collect()
        }
        let common = runs.iter().map(|run| segments(run)).reduce(|common, own| &common & &own);
        Self { vocabulary: common.into_iter().flatten().map(Into::into).collect(), ..Self::default() }
    }

    /// Learns from two runs of the same schedule.
    pub(crate) fn learn(&mut self, runs: [&Observation; 2]) {
        let [ours, theirs] = runs.map(|run| self.sizes(run));
        let places = ours.keys().chain(theirs.keys()).filter(|place| ours.get(place) != theirs.get(place));
        self.ignored.extend(places.cloned());
        let [ours, theirs] = runs.map(|run| self.values(run));
        for field in ours.keys().chain(theirs.keys()).filter(|field| ours.get(field) != theirs.get(field)) {
            let [our_presence, their_presence] = [&ours, &theirs].map(|all| {
                let values = all.get(field).into_iter().flatten();
                (values.clone().count(), values.filter(|(_, value)| is_blank(value)).count())
            });
            self.add(
                field.clone(),
                if our_presence == their_presence { Variation::Values } else { Variation::Presence },
            );
        }
    }

    /// Learns the serial fields. Each of some `passes` has added a value that `others` with other data have added too.
    pub(crate) fn learn_serials(
        &mut self,
        idle: &Observation,
        (run, passes): (&Observation, usize),
        others: &Observation,
    ) {
        let [idle, ours, theirs] = [idle, run, others].map(|run| self.values(run));
        for field in ours.keys() {
            let [idle, ours, theirs] = [&idle, &ours, &theirs].map(|all| {
                let mut counts = BTreeMap::<&str, usize>::new();
                for (_, value) in all.get(field).into_iter().flatten() {
                    *counts.entry(value).or_default() += 1;
                }
                counts
            });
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

    fn sizes(&self, run: &Observation) -> BTreeMap<Place, usize> {
        let mut sizes = BTreeMap::new();
        for item in &run.items {
            *sizes.entry(self.place(&item.place)).or_default() += 1;
        }
        sizes
    }

    fn values<'a>(&self, run: &'a Observation) -> Values<'a> {
        let mut all = Values::new();
        for item in &run.items {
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
        let mut view = View { answered: run.answered.clone(), unread: run.unread.clone(), ..View::default() };
        for (item, place) in run.items.iter().map(|item| (item, self.place(&item.place))) {
            let (variations, serials, mut row) = (self.fields.get(&place), run.serials.get(&item.place), Row::new());
            for (path, value) in item.fields.iter().map(|(path, value)| (self.path(&place, path), value)) {
                let is_serial = serials.is_some_and(|paths| paths.contains(&path));
                let variation =
                    if is_serial { Some(&Variation::Serial) } else { variations.and_then(|all| all.get(&path)) };
                if let (Some(Variation::Serial), Ok(number)) = (variation, value.parse()) {
                    let latest = view.latest.entry((place.clone(), path.clone())).or_insert(number);
                    *latest = number.max(*latest);
                }
                match variation {
                    Some(Variation::Presence) => {}
                    Some(_) if !is_blank(value) => row.push((path, VARYING.into())),
                    _ => row.push((path, value.clone())),
                }
            }
            let is_cached =
                matches!(place.source, Source::Key(_)) && self.keys.as_ref().is_some_and(|keys| !keys.contains(&place));
            if !is_cached && !self.ignored.contains(&place) {
                row.sort_unstable();
                let count = view.groups.entry((place, item.question)).or_default().entry(row).or_default();
                *(if item.is_doubtful { &mut count.doubtful } else { &mut count.sure }) += 1;
            }
        }
        view
    }

    /// Returns a place without the values in its name. Tables and calls have none.
    fn place(&self, place: &Place) -> Place {
        match place.source {
            Source::Table(_) | Source::Call => place.clone(),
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
        for piece in name.split_inclusive(SEPARATORS) {
            let segment = piece.strip_suffix(SEPARATORS).unwrap_or(piece);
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
