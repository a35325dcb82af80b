//! Looks at data that expires while an audit waits, and puts what it has seen in the place of what is gone at the end.
//!
//! The looks continue for the whole wait, so the late effect of a recovering system counts as present. A reference also looks
//! between its passes, and so sees all of its data.

use std::collections::{BTreeMap, BTreeSet};
use std::thread::sleep;
use std::time::{Duration, Instant};

use tumult_base::{ProcessId, VecMap};
use tumult_scenario::audit::{Answer, Reading};
use tumult_scenario::sim::SimInternals as _;
use tumult_scenario::timing::{Expiry, Sample, Timing};
use tumult_sim::data::{Row, Scope};
use tumult_sim::{Observed, Sim, Time, time};

use super::reads::{Replies, read_now};
use super::{POLL, PassState, process_of};
use crate::experiment_file::definition::Client;
use crate::experiment_file::results::Results;

/// The reads of a client whose data expires.
#[derive(Debug, Default)]
pub(super) struct WatchedReads {
    /// By the index of their step.
    expiries: VecMap<usize, Expiry>,
    next_look: Time,
    /// By the step and the pass.
    sightings: BTreeMap<(usize, u64), Sighting>,
    /// Whether the client must send all its reads for a sample.
    is_sample_due: bool,
    sample: Replies,
}

#[derive(Debug, Default)]
struct Sighting {
    /// The last reply that had the data.
    present: Option<Reading>,
    /// Whether a reply has lacked it before it could have expired.
    was_missed: bool,
}

impl WatchedReads {
    /// Replaces the last `replies` about expired data by earlier ones. Data that may have expired unseen is no evidence.
    pub(super) fn restore(&self, replies: &mut Replies) {
        replies.retain(|(step, pass), reading| {
            if !self.expiries.get(step).is_some_and(|expiry| expiry.is_gone(reading)) {
                return true;
            }
            let Some(sighting) = pass.and_then(|pass| self.sightings.get(&(*step, pass))) else { return false };
            sighting.present.iter().for_each(|present| reading.clone_from(present));
            sighting.present.is_some() || sighting.was_missed
        });
    }

    /// Removes the `replies` about data that expires, for a round that comes too late for it.
    pub(super) fn omit(&self, replies: &mut Replies) {
        replies.retain(|(step, _), _| !self.expiries.contains_key(step));
    }
}

/// Tells the client with this number which of its reads it must watch.
pub(super) fn begin(results: &Observed<Results>, process: u32, timing: Option<&Timing>) {
    let Some(timing) = timing else { return };
    let own = timing.reads.iter().filter(|((client, _), _)| *client == process);
    let expiries = own.map(|((_, step), expiry)| (*step, expiry.clone())).collect();
    results.update(|results| results.audit.watched.expiries = expiries);
}

/// Sends the reads of a client that are due for a sample, or for data that expires.
pub(super) fn look(client: &'static Client, results: &Observed<Results>) {
    let passes = || results.read(|results| results.audit.passes.values().cloned().collect::<Vec<PassState>>());
    if results.read(|results| results.audit.watched.is_sample_due) {
        let sample = read_now(client, results, &mut passes(), None);
        results.update(|Results { audit, .. }| (audit.watched.sample, audit.watched.is_sample_due) = (sample, false));
    }
    let due = results.read(|Results { audit, .. }| {
        let WatchedReads { expiries, next_look, .. } = &audit.watched;
        let interval = expiries.values().map(|expiry| expiry.interval).min().filter(|_| time::now() >= *next_look)?;
        Some((expiries.keys().copied().collect::<Vec<usize>>(), time::now() + interval))
    });
    let Some((steps, next_look)) = due else { return };
    results.update(|results| results.audit.watched.next_look = next_look);
    for mut state in passes() {
        // Nothing was written in a pass without requests, so its absence is no expiry.
        let (number, begun) = (state.pass.number, state.pass.sent.first().map(|sent| sent.start));
        for ((step, _), reading) in read_now(client, results, std::slice::from_mut(&mut state), Some(&steps)) {
            results.update(|Results { audit, .. }| {
                let (expiry, sighting) =
                    (&audit.watched.expiries[&step], audit.watched.sightings.entry((step, number)).or_default());
                if expiry.is_gone(&reading) {
                    sighting.was_missed |= begun.is_none_or(|begun| time::now() < begun + expiry.lifetime);
                } else if reading.answer == Answer::Expected {
                    sighting.present = Some(reading);
                }
            });
        }
    }
}

/// Lets the client of a reference wait for its next pass.
pub(super) fn sleep_until(client: &'static Client, results: &Observed<Results>, end: Instant) {
    if results.read(|results| !results.audit.watched.expiries.is_empty()) {
        look(client, results);
        while Instant::now() + POLL < end {
            sleep(POLL);
            look(client, results);
        }
    }
    sleep(end.saturating_duration_since(Instant::now()));
}

/// Takes a sample at each of some `times` after now.
pub(super) fn take_samples(sim: &mut Sim, clients: &[&Observed<Results>], times: &[Duration]) {
    let (start, is_due) = (sim.now(), |results: &Results| results.audit.watched.is_sample_due);
    for time in times {
        if !sim.advance_in_audit(sim.now().max(start + *time)) {
            return;
        }
        let (begun, dumps, mut replies) = (sim.now(), sim.read_servers(Scope::Rows), VecMap::new());
        for results in clients {
            let client = process_of(sim, results);
            results.update(|Results { audit, .. }| audit.watched.is_sample_due = audit.is_idle);
            while results.read(is_due) && sim.is_running(client) && sim.advance_in_audit(sim.now() + POLL) {}
            let own = results.read(|results| results.audit.watched.sample.clone()).into_iter();
            replies.extend(own.map(|((step, pass), reading)| ((client.0, step), (reading, pass.is_some()))));
        }
        let sample = Sample { period: begun..sim.now(), dumps, replies };
        sim.audit_state().samples.push(sample);
    }
}

/// The keys of servers that expire.
#[derive(Debug)]
pub(super) struct WatchedKeys(Vec<Server>);

#[derive(Debug)]
struct Server {
    number: u32,
    lifetime: Duration,
    next_look: Time,
    /// The rows that each of its keys had when it was last seen.
    keys: BTreeMap<String, Vec<Row>>,
}

impl WatchedKeys {
    pub(super) fn new(sim: &Sim) -> Self {
        let lifetimes = sim.search_options().timing.iter().flat_map(|timing| timing.keys.iter());
        Self(
            lifetimes
                .map(|(&number, &lifetime)| Server { number, lifetime, next_look: Time::ZERO, keys: BTreeMap::new() })
                .collect(),
        )
    }

    /// Reads the servers whose time has come, or all if the workload `has_just_ended`.
    pub(super) fn look(&mut self, sim: &mut Sim, clients: &[&Observed<Results>], has_just_ended: bool) {
        let first = |Results { audit, .. }: &Results| {
            audit.passes.values().find_map(|state| Some(state.pass.sent.first()?.start))
        };
        for server in &mut self.0 {
            let Some(begun) = clients.iter().filter_map(|results| results.read(first)).min() else { return };
            if !has_just_ended && sim.now() < server.next_look {
                continue;
            }
            server.next_look = sim.now() + server.lifetime / 2;
            let Some(Ok(data)) = sim.read_server(ProcessId(server.number), Scope::Rows) else { continue };
            // A key that is gone so early was deleted.
            if sim.now() < begun + server.lifetime {
                server.keys.clear();
            }
            let expiring: BTreeSet<String> = data.expiring.into_iter().collect();
            data.rows.iter().for_each(|row| _ = server.keys.remove(&row.collection));
            for row in data.rows.into_iter().filter(|row| expiring.contains(&row.collection)) {
                server.keys.entry(row.collection.clone()).or_default().push(row);
            }
        }
    }

    /// Adds the expired keys to the last state of the run.
    pub(super) fn restore(self, sim: &mut Sim) {
        let Some(state) = &mut sim.audit_state().last_state else { return };
        for Server { number, mut keys, .. } in self.0 {
            let Some(Ok(data)) = state.dumps.get_mut(&number) else { continue };
            data.rows.iter().for_each(|row| _ = keys.remove(&row.collection));
            data.rows.extend(keys.into_values().flatten());
        }
    }
}
