//! [`Baseline`]: the only reference of work that can be repeated whole, but not without some of its operations.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::mismatch::{Mismatch, mismatches};
use crate::noise::{Noise, View};
use crate::observation::{Observation, Place, Source};
use crate::profile::effects_between;
use crate::{Difference, Harm, History, Operation, Profile, Rigour, judge};

/// Stands for all of the work.
const WORK: Operation = Operation { client: 0, step: 0 };

/// The effects of some work without faults, and their noise.
#[derive(Debug)]
pub struct Baseline {
    profile: Profile,
    before: Observation,
    usual: Arc<Observation>,
}

/// The operations of one kind that a run has left out, or that have failed in it.
#[derive(Clone, Copy, Debug)]
pub struct Shortfall {
    /// Their number.
    pub missing: usize,
    /// The number of such operations without faults.
    pub usual: usize,
}

impl Baseline {
    /// Learns from the states `before` and after the work. The `repeated` runs have done the same work in other circumstances.
    /// The `similar` ones may have done more or less of it.
    pub fn new(before: Observation, usual: Observation, repeated: &[&Observation], similar: &[&Observation]) -> Self {
        let mut noise = Noise::new(&[&[&usual], repeated, similar].concat());
        for other in repeated {
            noise.learn([&usual, other]);
        }
        for other in similar {
            noise.learn_values([&usual, other]);
        }
        let effects = [(WORK, effects_between(&noise.view(&before), &noise.view(&usual)))].into();
        let profile = Profile { noise, effects, unreadable: BTreeSet::new(), unread: usual.unread.clone() };
        Self { profile, before, usual: usual.into() }
    }

    /// Prepares it for [`judge`](Self::judge) and [`count`](Self::count). A `varied` run has had another seed.
    #[must_use]
    pub fn of_workload(mut self, varied: &Observation) -> Self {
        self.profile.ignore_caches(&self.usual);
        self.profile.follow_links([&self.usual, varied]);
        self
    }

    /// Returns the places that the work changes.
    pub fn places(&self) -> impl Iterator<Item = &Place> {
        self.profile.effects[&WORK].keys()
    }

    /// Returns whether a place has items before the work.
    pub fn has_items(&self, place: &Place) -> bool {
        self.before.items.iter().any(|item| item.place == *place)
    }

    /// Returns whether the field at a `path` has this `text` in some item after the work.
    pub fn has_value(&self, place: &Place, path: &str, text: &str) -> bool {
        let field = (path.into(), text.into());
        self.usual.items.iter().any(|item| item.place == *place && item.fields.contains(&field))
    }

    /// Returns each item by which a run differs from a `reference`, or else from the state after the work.
    pub fn differences(&self, run: &Observation, reference: Option<&Observation>) -> Vec<Difference> {
        let [ours, theirs] = [run, reference.unwrap_or(&self.usual)].map(|state| self.profile.noise.view(state));
        let mut all = mismatches(&ours, &theirs, &[]);
        all.retain(|mismatch| !mismatch.is_renumbered(&ours, &theirs));
        let difference = |mismatch: &Mismatch| {
            let harm = match (&mismatch.expected, &mismatch.actual) {
                (_, None) => Harm::Lost,
                (None, _) => Harm::Duplicated,
                _ => Harm::Wrong,
            };
            Difference::of(mismatch, [&ours, &theirs], harm, true)
        };
        all.iter().map(difference).collect()
    }

    /// Keeps the fields that a repetition of the work, from one of these `states` to the other, moves by the same amount. They
    /// are counters, even if the amount is random.
    pub fn keep_counters(&mut self, states: [&Observation; 2]) {
        self.profile.noise.keep_counters([[&self.before, &self.usual], states]);
    }

    /// Judges a run in which all of the work was acknowledged. With `repetitions`, some of it was sent again.
    pub fn judge(&self, run: &Observation, has_repetitions: bool) -> Vec<Difference> {
        let history = History { has_repetitions, ..History::default() };
        let usual = |_: &_| Some(Arc::clone(&self.usual));
        judge(run, &history, &self.profile, &usual, Rigour::Suspect).differences
    }

    /// Judges a run that lacks some of the work, by the numbers of its items. There is a shortfall for each kind of operation.
    ///
    /// A place counts only if each kind that falls short can have added the same number of items each time.
    pub fn count(&self, run: &Observation, shortfalls: &[Shortfall]) -> Vec<Difference> {
        let [before, usual, ours] = [&self.before, &self.usual, run].map(|state| self.profile.noise.view(state));
        let (mut differences, mut progress) = (vec![], vec![]);
        for place in
            self.places().filter(|place| place.source.server().is_none_or(|server| !run.unread.contains(&server)))
        {
            let group = (place.clone(), None);
            let (initial, all) = (before.size(&group), usual.size(&group));
            let growth = all.saturating_sub(initial);
            let short = shortfalls.iter().filter(|kind| kind.missing > 0);
            let absent: Option<usize> =
                short.map(|kind| (growth % kind.usual == 0).then(|| growth / kind.usual * kind.missing)).sum();
            let Some(due) = absent.filter(|_| growth > 0).map(|absent| all.saturating_sub(absent)) else { continue };
            let found = possible_size(&ours, place);
            let lack = |harm: Harm, count: usize| {
                let mismatch = Mismatch { group: group.clone(), expected: Some(vec![]), actual: None };
                Difference { operation: Some(WORK), count, ..Difference::of(&mismatch, [&ours, &usual], harm, true) }
            };
            differences.extend((found < due).then(|| lack(Harm::Lost, due - found)));
            progress.push((found.saturating_sub(initial) as f64 / growth as f64, lack(Harm::Partial, 1)));
        }
        // One kind of operation fills its tables at the same pace. Around a call, a pending row is the usual design.
        if differences.is_empty() && shortfalls.len() == 1 && self.places().all(|place| place.source != Source::Call) {
            progress.retain(|(_, difference)| difference.place.source.is_table());
            let most = progress.iter().map(|(share, _)| *share).fold(0.0, f64::max).min(1.0);
            differences.extend(progress.into_iter().filter(|(share, _)| *share < most).map(|(_, lack)| lack));
        }
        differences
    }
}

fn possible_size(view: &View, place: &Place) -> usize {
    let rows = view.groups.get(&(place.clone(), None)).into_iter().flat_map(BTreeMap::values);
    rows.map(|count| count.sure + count.doubtful).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    const DAY: i64 = 86_400;

    /// Returns a state with rows such as `table a=1 #id=2`, where `#` marks a serial number or a reference to one.
    fn state(date: i64, rows: &[&str]) -> Observation {
        let mut state = Observation::new(date);
        state.add_foreign_key(0, &[("tags".into(), "post".into()), ("posts".into(), "id".into())]);
        for mut words in rows.iter().map(|row| row.split(' ')) {
            let (table, (serials, values)): (_, (Vec<&str>, _)) =
                (words.next().unwrap(), words.partition(|word| word.starts_with('#')));
            let columns = |all: Vec<&str>| all.iter().map(|column| column.replace('#', "")).collect::<Vec<_>>();
            state.add_row(Source::Table(0), table, &columns(values), &columns(serials));
        }
        state
    }

    fn harms(differences: Vec<Difference>) -> Vec<Harm> {
        differences.into_iter().filter(|difference| difference.is_reliable).map(|difference| difference.harm).collect()
    }

    #[test]
    fn generated_ids_are_matched_by_the_rows_that_they_name() {
        let blog = |[one, two]: [u32; 2], tags: [u32; 2]| {
            let posts = [format!("posts title=a #id={one}"), format!("posts title=b #id={two}")];
            let rows = [posts, tags.map(|post| format!("tags #post={post}"))].concat();
            state(0, &rows.iter().map(String::as_str).collect::<Vec<_>>())
        };
        let usual = blog([1, 2], [1, 2]);
        let baseline = Baseline::new(state(0, &[]), usual.clone(), &[&usual], &[]).of_workload(&usual);
        assert_eq!(baseline.judge(&blog([7, 3], [3, 7]), false), []);
        assert_eq!(harms(baseline.judge(&blog([7, 3], [3, 3]), false)), [Harm::Lost]);
    }

    #[test]
    fn extension_of_a_time_counts_at_any_date() {
        for date in [0, 946_684_800, 1_767_225_600, 4_000_000_000] {
            let plan = |date: i64, end: i64| state(date, &[&format!("plans until={}", date + end)]);
            let baseline =
                Baseline::new(plan(date, 0), plan(date, 30 * DAY), &[&plan(date + DAY + 61, 30 * DAY + 2)], &[]);
            let judged = [30 * DAY + 190, 60 * DAY, 4].map(|end| harms(baseline.judge(&plan(date, end), false)));
            assert_eq!(judged, [vec![], vec![Harm::Duplicated], vec![Harm::Lost]], "{date}");
        }
    }

    #[test]
    fn row_that_only_records_a_time_is_listed() {
        for (columns, expected) in
            [("#id=1", vec![]), ("#id=1 item=7", vec![Harm::Lost]), ("#a=1 #b=1", vec![Harm::Lost])]
        {
            let with_row = |date: i64| state(date, &[&format!("t {columns} at={date}")]);
            let baseline = Baseline::new(state(0, &[]), with_row(9 * DAY), &[&with_row(10 * DAY)], &[]);
            let differences = baseline.judge(&state(9 * DAY, &[]), false);
            assert_eq!((differences.len(), harms(differences)), (1, expected));
        }
    }

    #[test]
    fn row_without_lasting_values_is_missed() {
        let baseline = Baseline::new(state(0, &[]), state(0, &["t", "t"]), &[], &[]);
        assert_eq!(harms(baseline.judge(&state(0, &["t"]), false)), [Harm::Lost]);
    }

    #[test]
    fn missing_operations_explain_only_their_own_rows() {
        let rows = |orders: usize, lines: usize| state(0, &[vec!["orders"; orders], vec!["lines"; lines]].concat());
        let baseline = Baseline::new(rows(1, 0), rows(5, 8), &[], &[]);
        let count = |orders, lines| harms(baseline.count(&rows(orders, lines), &[Shortfall { missing: 1, usual: 4 }]));
        assert_eq!(
            [count(4, 6), count(5, 8), count(4, 5), count(5, 6)],
            [vec![], vec![], vec![Harm::Lost], vec![Harm::Partial]]
        );
    }

    #[test]
    fn counter_of_a_random_amount_is_no_noise() {
        let differences = |twice: &str| {
            let mut baseline =
                Baseline::new(state(0, &["t n=0"]), state(0, &["t n=17"]), &[], &[&state(DAY, &["t n=5"])]);
            baseline.keep_counters([&state(0, &["t n=17"]), &state(0, &[twice])]);
            baseline.differences(&state(0, &[twice]), None).len()
        };
        assert_eq!(["t n=34", "t n=90"].map(differences), [1, 0]);
    }
}
