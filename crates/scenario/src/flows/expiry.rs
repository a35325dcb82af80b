//! Looks at data that expires while an audit waits, and puts what it has seen in the place of what is gone at the end.
//!
//! The looks continue for the whole wait, so the late effect of a recovering system counts as present. A reference also looks
//! between its passes, and so sees all of its data.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use super::{Client, POLL, PassOf, Record, Replies, Sender, read, update};
use crate::audit::{Answer, Reading};
use crate::data::{Row, Scope};
use crate::invariant::Observed;
use crate::sim::{Sim, SimInternals as _};
use crate::timing::{Expiry, Sample, Timing};
use tumult_base::{ProcessId, Time, VecMap};
use tumult_runtime::time;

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

/// Tells a client which of its reads it must watch.
pub(super) fn begin(client: &Observed<impl Client>, timing: Option<&Timing>) {
    let Some(timing) = timing else { return };
    update(client, |record| {
        let own = timing.reads.iter().filter(|((client, _), _)| *client == record.process.0);
        record.watched.expiries = own.map(|((_, step), expiry)| (*step, expiry.clone())).collect();
    });
}

/// Sends the reads of a client that are due for a sample, or for data that expires.
pub(super) fn look<S: Sender>(sender: &S) {
    let client = sender.client();
    let passes = || read(client, |record| record.passes.values().cloned().collect::<Vec<PassOf<S>>>());
    if read(client, |record| record.watched.is_sample_due) {
        let sample = sender.read(&mut passes(), true, None);
        update(client, |Record { watched, .. }| (watched.sample, watched.is_sample_due) = (sample, false));
    }
    let due = read(client, |record| {
        let WatchedReads { expiries, next_look, .. } = &record.watched;
        let interval = expiries.values().map(|expiry| expiry.interval).min().filter(|_| time::now() >= *next_look)?;
        Some((expiries.keys().copied().collect::<Vec<usize>>(), time::now() + interval))
    });
    let Some((steps, next_look)) = due else { return };
    update(client, |record| record.watched.next_look = next_look);
    for mut pass in passes() {
        // Nothing was written in a pass without requests, so its absence is no expiry.
        let (number, begun) = (pass.as_ref().number, pass.as_ref().sent.first().map(|sent| sent.start));
        for ((step, _), reading) in sender.read(std::slice::from_mut(&mut pass), true, Some(&steps)) {
            update(client, |Record { watched, .. }| {
                let (expiry, sighting) =
                    (&watched.expiries[&step], watched.sightings.entry((step, number)).or_default());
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
pub(super) fn sleep_until(sender: &impl Sender, end: Instant) {
    if read(sender.client(), |record| !record.watched.expiries.is_empty()) {
        look(sender);
        while Instant::now() + POLL < end {
            sender.sleep(POLL);
            look(sender);
        }
    }
    sender.sleep(end.saturating_duration_since(Instant::now()));
}

/// Takes a sample at each of some `times` after now.
pub(super) fn take_samples<C: Client>(sim: &mut Sim, clients: &[&Observed<C>], times: &[Duration]) {
    let (start, is_due) = (sim.now(), |record: &Record<C::Pass>| record.watched.is_sample_due);
    for time in times {
        if !sim.advance_in_audit(sim.now().max(start + *time)) {
            return;
        }
        let (begun, dumps, mut replies) = (sim.now(), sim.read_data(|_| true, Scope::Rows), VecMap::new());
        for client in clients {
            let process = read(client, |record| record.process);
            update(client, |record| record.watched.is_sample_due = record.is_idle);
            while read(client, is_due) && sim.is_running(process) && sim.advance_in_audit(sim.now() + POLL) {}
            let own = read(client, |record| record.watched.sample.clone()).into_iter();
            replies.extend(own.map(|((step, pass), reading)| ((process.0, step), (reading, pass.is_some()))));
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
    pub(super) fn look<C: Client>(&mut self, sim: &mut Sim, clients: &[&Observed<C>], has_just_ended: bool) {
        let first =
            |record: &Record<C::Pass>| record.passes.values().find_map(|pass| Some(pass.as_ref().sent.first()?.start));
        for server in &mut self.0 {
            let Some(begun) = clients.iter().filter_map(|client| read(client, first)).min() else { return };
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
