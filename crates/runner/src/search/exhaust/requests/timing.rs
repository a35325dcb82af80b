//! [`Timings`]: learns from fault-free runs when the effects of a pass appear and vanish.
//!
//! One run sends a single pass, and takes samples of the system for four minutes. If these differ, a run without the pass
//! shows the changes that happen anyway. A third run confirms each lifetime.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::periodic::{self, Intervals};
use super::references::{References, run_plainly, unrecorded};
use super::shape::main_message;
use crate::search::exhaust::plain;
use crate::search::runner::Runner;
use tumult_base::{VecMap, fixed_words};
use tumult_oracle::{self as oracle, Look, Operation, Pass, Schedule, Source};
use tumult_scenario::audit::{Answer, Audit, Flow, Reading};
use tumult_scenario::data::{Data, Row};
use tumult_scenario::fault::{FaultKind, Plan, PlannedFault};
use tumult_scenario::sim::{PlannedFaultInternals as _, RunOutcome, SimConfig};
use tumult_scenario::timing::{Expiry, Read, Sample, Timing};

/// The times of the samples after the pass, in seconds. Most lie just below a common lifetime.
const TIMES: [u64; 13] = [2, 4, 6, 9, 14, 19, 28, 40, 56, 85, 115, 170, 250];
/// The index of the last sample for whose changes a run waits, the first beyond two minutes.
const LAST_AWAITED: usize = 11;

/// The results of one search.
#[derive(Debug, Default)]
pub(in crate::search) struct Timings(References<Learned>);

#[derive(Clone, Debug, Default)]
struct Learned {
    timing: Timing,
    /// The places whose data vanishes, each with a time that it is known to outlast.
    vanishing: Vec<(oracle::Place, Duration)>,
    intervals: Intervals,
}

impl Learned {
    /// Notes data that vanishes. Without a `lifetime` on which a run can rely, it may be gone at once.
    fn add_vanishing(&mut self, source: Source, name: &str, lifetime: Option<Duration>) {
        self.vanishing.push((oracle::Place { source, name: name.into() }, lifetime.unwrap_or_default()));
    }
}

/// A part of a system that can change.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Place {
    Reply(Read),
    Collection(u32, String),
    /// The calls with one sender, receiver and beginning.
    Call(u32, u32, String),
}

/// The indices of the samples in which each place differs from the previous sample.
type Changes = BTreeMap<Place, BTreeSet<usize>>;

impl Timings {
    /// Returns the timing for the cases of a search.
    pub(in crate::search) fn of_undisturbed(
        &self,
        runner: &Runner<'_>,
        config: &SimConfig,
        run: &RunOutcome,
    ) -> Option<Box<Timing>> {
        fitted(self.learned(runner, config, run)?.timing, run)
    }

    /// Returns the periodic writes of a system.
    pub(super) fn intervals(&self, runner: &Runner<'_>, config: &SimConfig, run: &RunOutcome) -> Option<Intervals> {
        Some(self.learned(runner, config, run)?.intervals)
    }

    /// Returns the places whose data can be gone before the first look of an audit.
    pub(super) fn fleeting(&self, runner: &Runner<'_>, config: &SimConfig, run: &RunOutcome) -> Vec<oracle::Place> {
        let all = self.learned(runner, config, run).into_iter().flat_map(|learned| learned.vanishing);
        all.filter(|(_, lifetime)| *lifetime <= length_of(run)).map(|(place, _)| place).collect()
    }

    /// Returns the settings with which a disturbed run must be repeated, because it had another timing than it needs. A token
    /// has none, so the timing must follow from the rest of the settings.
    pub(in crate::search) fn correct(
        &self,
        runner: &Runner<'_>,
        config: &SimConfig,
        run: &RunOutcome,
    ) -> Option<SimConfig> {
        run.plan.iter().any(PlannedFault::is_searched).then_some(())?;
        let timing = fitted(self.learned(runner, config, run)?.timing, run);
        (timing != config.search.timing).then(|| {
            let mut config = config.clone();
            config.search.timing = timing;
            config
        })
    }

    fn learned(&self, runner: &Runner<'_>, config: &SimConfig, run: &RunOutcome) -> Option<Learned> {
        let flows = &run.listing.observations.flows;
        config.search.audit.filter(|_| !flows.is_empty())?;
        let mut config = SimConfig { plan: Some(Plan::new()), choices: plain(), ..unrecorded(config) };
        let search = &mut config.search;
        (search.audit, search.timing, search.request_at) = (Some(Audit::Brief), None, None);
        (search.skips_random_faults, search.lists_requests, search.only_flow) = (true, true, None);
        Some(self.0.get(config.clone(), || Survey { runner, config: &config, flows }.learn().unwrap_or_default()))
    }
}

/// Returns the time from the first pass of a run to the first look of its audit.
fn length_of(run: &RunOutcome) -> Duration {
    let observed = &run.listing.observations;
    let starts = observed.flows.iter().filter_map(|flow| Some(flow.passes.first()?.sent.first()?.start));
    let end = observed.settled_from.unwrap_or(run.ended_at);
    end.saturating_since(starts.min().unwrap_or(end)) + Audit::Brief.settling()
}

/// Removes the lifetimes on which a run cannot rely. Returns `None` if an audit then needs no timing.
fn fitted(mut timing: Timing, run: &RunOutcome) -> Option<Box<Timing>> {
    // A key does not tell its age, so none may have expired by the first look.
    timing.keys.retain(|_, lifetime| *lifetime > length_of(run));
    if run.plan.iter().any(|fault| matches!(fault.what.kind(), FaultKind::Clock | FaultKind::Drift)) {
        timing = Timing { delay: timing.delay, ..Timing::default() };
    }
    (timing != Timing::default()).then(|| timing.into())
}

const fn time(sample: usize) -> Duration {
    Duration::from_secs(TIMES[sample])
}

fn times() -> Vec<Duration> {
    (0..TIMES.len()).map(time).collect()
}

struct Survey<'a> {
    runner: &'a Runner<'a>,
    config: &'a SimConfig,
    flows: &'a [Flow],
}

impl Survey<'_> {
    /// Makes a run in which each client sends one pass `at` a time, or none. Returns `None` if it fails.
    fn run(&self, at: Option<Duration>, samples: Vec<Duration>) -> Option<RunOutcome> {
        let pass = |flow: &Flow| {
            let acknowledged = at.map_or(0, |_| flow.steps.len());
            Pass {
                client: flow.client,
                number: 1,
                at: at.unwrap_or_default(),
                acknowledged,
                look: Look::Read,
                ..Pass::default()
            }
        };
        let (mut config, count) = (self.config.clone(), samples.len());
        config.search.schedule =
            Some(Schedule { passes: self.flows.iter().map(pass).collect(), ..Schedule::default() }.into());
        config.search.samples = samples;
        Some(run_plainly(self.runner, &config)).filter(|run| run.listing.observations.samples.len() == count)
    }

    fn learn(&self) -> Option<Learned> {
        let busy = self.run(Some(Duration::ZERO), times())?;
        let samples = &busy.listing.observations.samples;
        let intervals = periodic::intervals(&busy, &(samples.first()?.period.end..samples.last()?.period.start));
        Some(Learned { intervals, ..self.learn_changes(&busy).unwrap_or_default() })
    }

    /// Learns from the samples of the run with one pass.
    fn learn_changes(&self, busy: &RunOutcome) -> Option<Learned> {
        let (mut changes, samples) = (changes_of(busy), &busy.listing.observations.samples);
        // Such a place shows a clock, or records the reads.
        changes.retain(|_, indices| indices.len() < TIMES.len() - 1);
        if changes.is_empty() {
            return None;
        }
        let idle = self.run(None, times())?;
        let (usual, mut learned, mut effects) = (changes_of(&idle), Learned::default(), BTreeSet::new());
        let (mut keys, mut deletions) = (VecMap::<u32, Vec<(String, usize)>>::new(), Vec::new());
        changes.retain(|place, _| !usual.contains_key(place));
        for (place, mut indices) in changes {
            let (first, last) = (*indices.first()?, *indices.last()?);
            match place {
                Place::Reply(read) => {
                    if let Some((gone, is_own)) = expired(read, samples, &idle.listing.observations.samples) {
                        indices.pop_last();
                        // A reply that counts down changes in each sample.
                        if last > 2 && indices.len() == last - 1 {
                            indices.clear();
                        }
                        let shown = time(last - 1).saturating_sub(time(indices.last().copied().unwrap_or(0)));
                        let interval = (shown / 2).max(Duration::from_secs(1));
                        let expiry = Expiry { lifetime: time(last - 1), interval, gone: gone.clone() };
                        let is_watched = is_own
                            && self.outlasts(last, |sample| {
                                sample.replies.get(&read).is_some_and(|(reading, _)| !expiry.is_gone(reading))
                            });
                        let source = Source::Reply(Operation { client: read.0, step: read.1 });
                        learned.add_vanishing(source, "", is_watched.then_some(expiry.lifetime));
                        learned.timing.reads.extend(is_watched.then_some((read, expiry)));
                    }
                }
                Place::Collection(server, name) if samples.iter().any(|sample| expires(sample, server, &name)) => {
                    let is_there = |index: usize| expires(&samples[index], server, &name);
                    // A read that fills a cache again is no job. A job that writes such a key shows in its queue.
                    if let Some(end) = (first..=last).find(|index| is_there(index - 1) && !is_there(*index)) {
                        keys.get_or_default(server).push((name, end));
                    }
                    indices.clear();
                }
                Place::Collection(server, name) => {
                    let [old, new] = [last - 1, last].map(|index| rows(&samples[index], server, &name));
                    let is_table = data_of(&samples[last], server).is_some_and(|data| !data.may_be_cache);
                    if is_table && new.len() < old.len() {
                        deletions.extend(indices.pop_last().map(|index| (index, server, name)));
                    }
                }
                Place::Call(..) => {}
            }
            effects.append(&mut indices);
        }
        for (server, keys) in keys {
            let (name, end) = keys.iter().min_by_key(|(_, end)| *end)?;
            let lifetime = self.outlasts(*end, |sample| expires(sample, server, name)).then(|| time(end - 1));
            for (name, _) in &keys {
                learned.add_vanishing(Source::Key(server), name, lifetime);
                learned.add_vanishing(Source::Queue(server), name, lifetime);
            }
            learned.timing.keys.extend(lifetime.map(|lifetime| (server, lifetime)));
        }
        // A row that leaves its table without another effect has expired. Its removal is a job too.
        for (index, server, table) in &deletions {
            if learned.timing.reads.is_empty() && !effects.contains(index) {
                learned.add_vanishing(Source::Table(*server), table, None);
            }
        }
        let last_job = effects
            .into_iter()
            .chain(deletions.iter().map(|(index, ..)| *index))
            .filter(|index| *index <= LAST_AWAITED)
            .max();
        learned.timing.delay = last_job.map_or(Duration::ZERO, time);
        Some(learned)
    }

    /// Confirms that data which was gone in the sample `end` lasts until the previous one. It may have lived so long only
    /// because it was read, or because a periodic job removes it, so this run reads it once and writes it later.
    fn outlasts(&self, end: usize, is_there: impl Fn(&Sample) -> bool) -> bool {
        let run = self.run(Some(time(end).saturating_sub(time(end - 1))), vec![time(end - 1)]);
        run.is_some_and(|run| run.listing.observations.samples.iter().all(is_there))
    }
}

fn data_of(sample: &Sample, server: u32) -> Option<&Data> {
    sample.dumps.get(&server)?.as_ref().ok()
}

fn expires(sample: &Sample, server: u32, key: &str) -> bool {
    data_of(sample, server).is_some_and(|data| data.expiring.iter().any(|name| name == key))
}

fn rows<'a>(sample: &'a Sample, server: u32, collection: &str) -> Vec<&'a Row> {
    let all = data_of(sample, server).into_iter().flat_map(|data| &data.rows);
    all.filter(|row| row.collection == collection).collect()
}

/// Returns the last reply to a read if it shows no data, and whether the read names its pass. Such a reply is a refusal, or
/// the same as in the `idle` run.
fn expired<'a>(read: Read, samples: &'a [Sample], idle: &[Sample]) -> Option<(&'a Reading, bool)> {
    let (last, is_own) = samples.last()?.replies.get(&read)?;
    let is_refusal = last.answer != Answer::Expected && !last.answer.is_error();
    let is_as_idle = idle.last()?.replies.get(&read).is_some_and(|(reading, _)| reading == last);
    (is_refusal || is_as_idle).then_some((last, *is_own))
}

fn changes_of(run: &RunOutcome) -> Changes {
    let (observed, mut changes) = (&run.listing.observations, Changes::new());
    for (index, (old, new)) in (1..).zip(observed.samples.iter().zip(observed.samples.iter().skip(1))) {
        let mut add = |place: Place| _ = changes.entry(place).or_default().insert(index);
        for (read, (reading, _)) in new.replies.iter() {
            // The description of a failure can have a time or an ID.
            let differs = |(earlier, _): &(Reading, bool)| {
                earlier.answer != reading.answer || reading.answer == Answer::Expected && earlier.text != reading.text
            };
            if old.replies.get(read).is_some_and(differs) {
                add(Place::Reply(*read));
            }
        }
        for server in old.dumps.keys().chain(new.dumps.keys()).copied().collect::<BTreeSet<u32>>() {
            let mut balances = BTreeMap::<&Row, isize>::new();
            for (sample, sign) in [(old, -1), (new, 1)] {
                for row in data_of(sample, server).into_iter().flat_map(|data| &data.rows) {
                    *balances.entry(row).or_default() += sign;
                }
            }
            let changed = balances.into_iter().filter(|(_, balance)| *balance != 0);
            changed.for_each(|(row, _)| add(Place::Collection(server, row.collection.clone())));
        }
        // The reads of a sample cause calls too.
        let calls = run.listing.exchanges.iter().filter(|call| (old.period.end..new.period.start).contains(&call.sent));
        for call in calls.filter(|call| call.is_http && !run.roles.clients.contains(&call.sender)) {
            let words = main_message(call).into_iter().flat_map(|message| fixed_words(&message.text).take(2));
            add(Place::Call(call.sender, call.receiver, words.collect::<Vec<_>>().join(" ")));
        }
    }
    changes
}
