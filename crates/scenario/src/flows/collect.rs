//! The end of a run with flows, outside their processes: it waits for them to recover, and hands them to the search.

use std::time::Duration;

use super::expiry::{self, WatchedKeys};
use super::pace::Pace;
use super::{Client, Due, POLL, Record, read, update};
use crate::audit::Flow;
use crate::invariant::Observed;
use crate::sim::{PlannedFaultInternals as _, Sim, SimInternals as _};
use tumult_base::Time;
use tumult_oracle::{Look, Round};

/// The limits that the rest of a test puts on the questions.
#[derive(Clone, Copy, Debug)]
pub struct Sight {
    /// Whether the flows are the only clients. No reference repeats the writes of others.
    pub is_alone: bool,
    /// Whether failed writes may be repeated, which invariants do not expect.
    pub may_retry: bool,
}

/// Lets the workload continue until all flows work, for at most `patience`.
pub fn await_recovery<C: Client>(sim: &mut Sim, clients: &[&Observed<C>], patience: Duration) {
    let is_disturbed = sim.fault_outcomes().iter().any(|outcome| outcome.fault.is_searched());
    let is_questioned = is_disturbed && sim.audit().is_some();
    for client in clients {
        update(client, |record| {
            (record.is_recovering, record.is_questioned) = (true, is_questioned && !record.steps.is_empty());
        });
    }
    let start = sim.now();
    let is_recovering = |record: &Record<C::Pass>, now: Time| {
        let is_pending = !record.is_set_up() || record.waiting.values().any(|begun| *begun <= start);
        (is_pending || record.failure().is_some()) && now < start + patience + record.interval
    };
    while clients.iter().any(|client| read(client, |record| is_recovering(record, sim.now())))
        && sim.advance_in_audit(sim.now() + POLL)
    {
        sim.audit_state().clients.iter().for_each(|all| all.wake_after_failure(start));
    }
}

/// Questions the clients, and hands their flows to the search.
pub fn collect<C: Client>(sim: &mut Sim, clients: &[&Observed<C>], sight: Sight) {
    let Some(audit) = sim.audit() else { return };
    if clients.iter().any(|client| read(client, |record| record.is_questioned)) {
        let delay = sim.search_options().timing.as_ref().map_or(Duration::ZERO, |timing| timing.delay);
        // Data that expires or that a timer writes must differ between a reference and its variation.
        let is_varied = sim.reference_schedule().is_some_and(|schedule| schedule.is_varied);
        question(sim, clients, sight, delay + audit.settling() * (1 + u32::from(is_varied)));
    }
    for client in clients {
        let process = read(client, |record| record.process);
        // The search must see that a client ends by itself, unlike a server.
        let is_ending = |record: &Record<C::Pass>| record.is_set_up() && !record.is_questioned;
        while read(client, is_ending) && sim.is_running(process) && sim.advance_in_audit(sim.now() + POLL) {}
        sim.audit_state().flows.push(client.read(|client| {
            let record = client.record();
            Flow {
                client: process.0,
                steps: record.steps.clone(),
                passes: record.passes.values().map(|pass| pass.as_ref().clone()).chain(client.failed_setup()).collect(),
                interval: record.interval,
                is_hurried: record.pace == Pace::Hurried,
                replies: record.replies.clone(),
                has_repetitions: record.has_repetitions,
                is_function: C::IS_FUNCTION,
            }
        }));
    }
}

/// Reads the servers once the system has had time for `settling`, and lets the clients ask their rounds of questions.
fn question<C: Client>(sim: &mut Sim, clients: &[&Observed<C>], sight: Sight, settling: Duration) {
    let wait = |sim: &mut Sim, meanwhile: &mut dyn FnMut(&mut Sim)| {
        let is_busy = |sim: &Sim, client: &C| {
            !client.record().is_idle && client.failed_setup().is_none() && sim.is_running(client.record().process)
        };
        while clients.iter().any(|client| client.read(|client| is_busy(sim, client)))
            && sim.advance_in_audit(sim.now() + POLL)
        {
            meanwhile(sim);
        }
    };
    let ask = |sim: &mut Sim, round: Round| {
        for client in clients {
            update(client, |record| {
                let reads_shared_data = sight.is_alone && !record.is_probe && !record.rests();
                (record.due, record.is_idle) = (Some(Due { round, reads_shared_data }), false);
            });
        }
        wait(sim, &mut |_| ());
    };
    let settle = |sim: &mut Sim, meanwhile: &mut dyn FnMut(&mut Sim)| {
        let end = sim.now() + settling;
        while sim.now() < end && sim.advance_in_audit(end.min(sim.now() + Duration::from_secs(1))) {
            meanwhile(sim);
        }
    };
    let (mut keys, samples) = (WatchedKeys::new(sim), sim.search_options().samples.clone());
    let is_reference = sim.reference_schedule().is_some();
    for client in clients {
        expiry::begin(client, sim.search_options().timing.as_deref());
    }
    // Until then, a disturbed run must not depend on its timing, which depends on the time of its first look.
    wait(sim, &mut |sim| {
        if is_reference {
            keys.look(sim, clients, false);
        }
    });
    if !samples.is_empty() {
        return expiry::take_samples(sim, clients, &samples);
    }
    sim.audit_state().settled_from = Some(sim.now());
    keys.look(sim, clients, true);
    settle(sim, &mut |sim| keys.look(sim, clients, false));
    if sight.is_alone {
        sim.keep_last_state();
        keys.restore(sim);
    }
    ask(sim, Round::Read);
    let has_retry = |record: &Record<C::Pass>| record.passes.values().any(|pass| pass.as_ref().look == Look::Retry);
    if sight.may_retry && clients.iter().any(|client| read(client, has_retry)) {
        ask(sim, Round::Retry);
        settle(sim, &mut |_| ());
        ask(sim, Round::Reread);
    }
}
