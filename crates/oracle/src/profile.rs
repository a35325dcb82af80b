//! [`Profile`]: what a few short references show about a system, namely its noise and the effects of each write.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use crate::mismatch::{Mismatch, mismatches};
use crate::noise::{Noise, View};
use crate::observation::{Observation, Place, Source};
use crate::{Look, Operation, Pass, Schedule, Value};

/// Number of passes from which a recurring value is no coincidence.
const SAMPLE: usize = 3;
/// Maximum number of the stages of a flow from which the noise is learned. Each repeats all steps before it.
const STAGES_MAX: usize = 6;

/// Makes several [references](crate::References), which do not depend on each other, and returns them in their order.
type Batch<'a> = &'a dyn Fn(&[Schedule]) -> Vec<Option<Arc<Observation>>>;

/// The flow of a client.
#[derive(Clone, Debug)]
pub struct Workload {
    /// The number of the client.
    pub client: u32,
    /// For each step, whether it is meant to change data.
    pub writes: Vec<bool>,
    /// The time between two passes.
    pub interval: Duration,
}

/// The behaviour of a system without faults.
#[derive(Debug)]
pub struct Profile {
    pub(crate) noise: Noise,
    /// The places that each write changes.
    pub(crate) effects: BTreeMap<Operation, BTreeMap<Place, Effect>>,
    /// The receivers of the unreadable calls that each write causes.
    pub(crate) unreadable: BTreeSet<(Operation, u32)>,
    /// The servers that no run can read. A reference that lacks another one is useless.
    pub(crate) unread: BTreeSet<u32>,
}

/// The change of one place by one write.
#[derive(Debug, Default)]
pub(crate) struct Effect {
    pub(crate) adds: bool,
    pub(crate) removes: bool,
    /// The paths of the fields that it adds, changes or removes.
    pub(crate) paths: BTreeSet<String>,
    /// The fields that it overwrites, with their earlier values.
    pub(crate) overwrites: BTreeSet<(String, Value)>,
    /// The paths of the fields that it fills or changes in an existing item.
    pub(crate) updates: BTreeSet<String>,
    /// The numbers that it moves, each with whether it grows. A time in a new item has moved from the date of the run.
    pub(crate) counters: BTreeMap<String, bool>,
}

impl Effect {
    fn add(&mut self, change: &Mismatch) {
        let [new, old] = change.fields();
        self.paths.extend(new.iter().chain(&old).map(|(path, _)| path.clone()));
        self.adds |= change.actual.is_none();
        self.removes |= change.expected.is_none();
        if change.actual.is_none() {
            let moved = |(path, value): &(String, Value)| match value {
                Value::Day(day) if *day != 0 => Some((path.clone(), *day > 0)),
                _ => None,
            };
            self.counters.extend(new.iter().filter_map(moved));
        } else if change.expected.is_some() {
            self.updates.extend(new.iter().map(|(path, _)| path.clone()));
            let new: BTreeMap<&String, f64> =
                new.iter().filter_map(|(path, new)| Some((path, new.number()?))).collect();
            let growth = |(path, old): &(String, Value)| Some((path.clone(), *new.get(path)? > old.number()?));
            self.counters.extend(old.iter().filter_map(growth));
            self.overwrites.extend(old);
        }
    }
}

/// Returns the schedule in which each client sends passes with these numbers of `steps`, beginning with the number `first`.
fn schedule(workloads: &[Workload], first: u64, steps: impl Fn(&Workload) -> Vec<usize>) -> Schedule {
    let passes = workloads.iter().flat_map(|workload @ &Workload { client, interval, .. }| {
        (0..).zip(steps(workload)).map(move |(n, acknowledged)| {
            let number = first + u64::from(n);
            Pass { client, number, at: interval * n, acknowledged, look: Look::Read, ..Pass::default() }
        })
    });
    Schedule { passes: passes.collect(), is_varied: false }
}

impl Workload {
    fn whole(&self) -> Vec<usize> {
        vec![self.writes.len()]
    }

    /// Returns the lengths of passes that show the data after each write, which a later one may remove. A long flow gets
    /// an even sample of them; the confirmation of a difference learns the noise of the others.
    fn stages(&self) -> Vec<usize> {
        let later_writes: Vec<usize> = self.write_steps().skip(1).collect();
        let stride = later_writes.len().div_ceil(STAGES_MAX - 1).max(1);
        later_writes.into_iter().step_by(stride).chain(self.whole()).collect()
    }

    fn write_steps(&self) -> impl Iterator<Item = usize> {
        (0..self.writes.len()).filter(|step| self.writes[*step])
    }
}

/// Returns the references that end before and after each write, by its client and by the number of its steps.
fn prefixes(workloads: &[Workload], references: Batch<'_>) -> BTreeMap<(u32, usize), Arc<Observation>> {
    // A read can have effects too, which belong to no write.
    let ends = |(index, workload): (usize, &Workload)| {
        workload.write_steps().flat_map(|step| [(index, step), (index, step + 1)]).collect::<BTreeSet<_>>()
    };
    let (mut wanted, mut found): (Vec<_>, _) = (workloads.iter().enumerate().flat_map(ends).collect(), BTreeMap::new());
    // One client's pass can need the data of another. The earlier clients are the likelier writers.
    for are_all_busy in [false, true] {
        let prefix = |&(index, steps): &(usize, usize)| {
            let busy = if are_all_busy { workloads } else { &workloads[..index] };
            schedule(workloads, 1, |workload| match busy.iter().find(|other| other.client == workload.client) {
                _ if workload.client == workloads[index].client => vec![steps],
                other => other.map_or(vec![0], Workload::whole),
            })
        };
        let runs = references(&wanted.iter().map(prefix).collect::<Vec<_>>());
        let keys = wanted.iter().map(|&(index, steps)| (workloads[index].client, steps));
        found.extend(keys.zip(runs).filter_map(|(key, run)| Some((key, run?))));
        wanted.retain(|&(index, steps)| !found.contains_key(&(workloads[index].client, steps)));
    }
    found
}

impl Profile {
    /// Makes five references, and up to two more for each write. Each gives its background work the time for `settling`.
    /// Returns `None` if a fault-free run fails, or if only some can read a server.
    pub fn learn(workloads: &[Workload], settling: Duration, references: Batch<'_>) -> Option<Self> {
        // An unfinished pass can leave data with a fixed name, which stops the next one.
        let (lengths, usual) = [Workload::stages, Workload::whole].into_iter().find_map(|lengths| {
            let usual = schedule(workloads, 1, |workload| lengths(workload).repeat(SAMPLE));
            Some((lengths, references(&[usual]).pop()??))
        })?;
        let references = |schedules: &[Schedule]| {
            let is_readable = |run: &Arc<Observation>| run.unread == usual.unread;
            references(schedules).into_iter().map(|run| run.filter(is_readable)).collect::<Vec<_>>()
        };
        let sample =
            |first: usize, count: usize| schedule(workloads, first as u64, |workload| lengths(workload).repeat(count));
        // A flow may rely on its numbers beginning with 1.
        let used = workloads.iter().map(|workload| lengths(workload).len() * SAMPLE).max()?;
        // A job that runs only once, such as a backfill, misses the passes after a pause. A session may not outlast that.
        let mut paused = sample(1, SAMPLE);
        paused.passes.iter_mut().filter(|pass| pass.number > 1).for_each(|pass| pass.at += settling);
        let (varied, idle) = (Schedule { is_varied: true, ..sample(1, SAMPLE) }, schedule(workloads, 1, |_| vec![0]));
        let [varied, others, paused, idle] =
            references(&[varied, sample(used + 1, SAMPLE + 1), paused, idle]).try_into().ok()?;
        let (varied, idle) = varied.zip(idle)?;
        let mut noise = Noise::new(&[&*usual, &*varied].into_iter().chain(others.as_deref()).collect::<Vec<_>>());
        noise.learn([&usual, &varied]);
        if let Some(paused) = paused {
            noise.learn([&usual, &paused]);
        }
        if let Some(others) = others {
            noise.learn_serials(&idle, (&usual, SAMPLE), &others);
        }

        let (prefixes, mut effects, mut unreadable) =
            (prefixes(workloads, &references), BTreeMap::new(), BTreeSet::new());
        for workload @ &Workload { client, .. } in workloads {
            for step in workload.write_steps() {
                let (write, mut changes) = (Operation { client, step }, BTreeMap::new());
                if let Some((earlier, later)) = prefixes.get(&(client, step)).zip(prefixes.get(&(client, step + 1))) {
                    changes = effects_between(&noise.view(earlier), &noise.view(later));
                    let more = later.unreadable.iter().filter(|(to, count)| earlier.unreadable.get(to) < Some(count));
                    unreadable.extend(more.map(|(receiver, _)| (write, *receiver)));
                }
                effects.insert(write, changes);
            }
        }
        let mut profile = Self { noise, effects, unreadable, unread: usual.unread.clone() };
        profile.ignore_caches(&usual);
        profile.follow_links([&usual, &varied]);
        Some(profile)
    }

    pub(crate) fn follow_links(&mut self, runs: [&Observation; 2]) {
        let Self { noise, effects, .. } = self;
        noise.follow_links(runs, |place| {
            let changes = effects.values().filter_map(|places| places.get(place));
            changes.flat_map(|effect| &effect.overwrites).map(|(path, _)| path.clone()).collect()
        });
    }

    /// Leaves out the keys that may be a cache, whose loss does no harm. A key is data if nothing else shows its write, and
    /// if the system has no tables.
    pub(crate) fn ignore_caches(&mut self, usual: &Observation) {
        let is_key = |place: &Place| place.source.is_key();
        let has_tables = usual.items.iter().any(|item| item.place.source.is_table());
        let only_keys = self.effects.values().filter(|places| !has_tables && places.keys().all(is_key));
        let data: BTreeSet<Place> = only_keys.flat_map(BTreeMap::keys).cloned().collect();
        for places in self.effects.values_mut() {
            places.retain(|place, _| !is_key(place) || data.contains(place));
        }
        self.noise.keys = Some(data);
    }

    /// Returns each write with the places at which it shows.
    pub fn evidence(&self) -> impl Iterator<Item = (Operation, Vec<&Place>)> {
        self.effects.iter().map(|(operation, places)| (*operation, places.keys().collect()))
    }

    /// Returns each write with each machine that it calls in a way that cannot be compared.
    pub fn unreadable_calls(&self) -> impl Iterator<Item = (Operation, u32)> {
        self.unreadable.iter().copied()
    }

    /// Returns the place of the evidence for a table or a key.
    pub fn place_of(&self, stored: &Place) -> Place {
        self.noise.place(stored)
    }

    /// Returns the paths in a place of which only the presence is compared, because they depend on chance or on the time.
    pub fn varying(&self, place: &Place) -> impl Iterator<Item = &str> {
        self.noise.varying(place)
    }

    /// Returns the writes that change a place, in their order.
    pub(crate) fn writers<'a>(&'a self, place: &'a Place) -> impl DoubleEndedIterator<Item = (Operation, &'a Effect)> {
        self.effects.iter().filter_map(|(operation, places)| Some((*operation, places.get(place)?)))
    }

    /// Returns whether a write shows at a place whose source is `wanted`.
    pub(crate) fn shows_at(&self, operation: Operation, wanted: impl Fn(Source) -> bool) -> bool {
        self.effects.get(&operation).is_some_and(|places| places.keys().any(|place| wanted(place.source)))
    }
}

/// Returns the changes from one run to another with one more write. A write also shows in a read that it makes possible.
pub(crate) fn effects_between(before: &View, after: &View) -> BTreeMap<Place, Effect> {
    let is_new = |(_, question): &&(Place, Option<_>)| question.is_some_and(|asked| !before.answered.contains(&asked));
    let replies = after.groups.iter().filter(|(group, _)| is_new(group)).flat_map(|(group, rows)| {
        rows.keys().map(|row| Mismatch { group: group.clone(), expected: Some(row.clone()), actual: None })
    });
    let mut effects = BTreeMap::<Place, Effect>::new();
    for change in mismatches(before, after, &[]).into_iter().chain(replies) {
        effects.entry(change.group.0.clone()).or_default().add(&change);
    }
    effects
}
