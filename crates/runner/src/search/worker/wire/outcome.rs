//! Serializable form of run outcomes, followed by the recording.

use std::io;

use serde::{Deserialize, Serialize};

use super::violation::ViolationWire;
use crate::search::worker::link;
use tumult_base::judge::Ledger;
use tumult_base::{Fired, Seed, Time};
use tumult_journal::Journal;
use tumult_kernel::disk::{CrashPoint, CrashPoints};
use tumult_kernel::trace::{Feature, TraceHash};
use tumult_runtime::runtime::executables::ExecutablesOutcome;
use tumult_runtime::runtime::{Edge, Failure};
use tumult_scenario::fault::{Outcome, Plan};
use tumult_scenario::invariant::SiteCounts;
use tumult_scenario::requests::Listing;
use tumult_scenario::sim::{DrawnWorkload, FaultLimits, HistoryFile, Roles, RunOutcome, Surprise};

/// A [`RunOutcome`] without its recording.
#[derive(Debug, Serialize, Deserialize)]
struct OutcomeWire {
    seed: Seed,
    failure: Option<Failure>,
    trace: TraceHash,
    ended_at: Time,
    process_names: Vec<String>,
    violations: Vec<ViolationWire>,
    plan: Plan,
    faults: Vec<Outcome>,
    is_triggered: bool,
    limits: FaultLimits,
    fired: Vec<Fired>,
    features: Vec<Feature>,
    edges: Vec<Edge>,
    workloads: Vec<DrawnWorkload>,
    histories: Vec<HistoryFile>,
    /// As JSON: its types leave out empty fields, which a binary form does not support.
    journal: Option<String>,
    recovery_from: Option<Time>,
    sites: SiteCounts,
    roles: Roles,
    crash_points: Option<CrashPoints>,
    start_up_points: Vec<CrashPoint>,
    listing: Listing,
    budget: Option<String>,
    executables: ExecutablesOutcome,
    ledger: Ledger,
    surprises: Vec<Surprise>,
}

/// Writes an outcome.
pub(in crate::search::worker) fn write(to: &mut impl io::Write, outcome: RunOutcome) -> io::Result<()> {
    let RunOutcome { seed, failure, trace, ended_at, process_names, violations, faults, journal, .. } = outcome;
    let RunOutcome { recovery_from, sites, recording, plan, fired, features, workloads, histories, roles, .. } =
        outcome;
    let RunOutcome { crash_points, start_up_points, budget, executables, edges, ledger, surprises, .. } = outcome;

    let violations = violations.iter().map(ViolationWire::from).collect();
    // Indented like the file of a journal, so that the compiler generates one serializer for both.
    let journal = journal.map(|journal| serde_json::to_string_pretty(&*journal)).transpose()?;
    #[rustfmt::skip]
    let wire = OutcomeWire {
        seed, failure, trace, ended_at, process_names, violations, plan, faults, fired, features, edges, workloads,
        histories, journal, recovery_from, sites, roles, crash_points, start_up_points, budget, executables, ledger,
        surprises, is_triggered: outcome.is_triggered, limits: outcome.limits, listing: outcome.listing,
    };
    link::send(to, &wire)?;
    let recording = recording.map(|recording| postcard::to_vec(&recording).expect("the value is serializable"));
    link::write(to, &recording.unwrap_or_default())
}

/// Reads an outcome. Returns `None` at the end of the input.
pub(in crate::search::worker) fn read(mut from: &[u8]) -> io::Result<Option<RunOutcome>> {
    let Some(wire) = link::receive::<OutcomeWire>(&mut from)? else { return Ok(None) };
    let mut bytes = vec![];
    if !link::read(&mut from, &mut bytes)? {
        return Err(io::ErrorKind::UnexpectedEof.into());
    }
    let recording = if bytes.is_empty() { None } else { Some(link::parse(&bytes)?) };
    Ok(Some(RunOutcome {
        seed: wire.seed,
        failure: wire.failure,
        trace: wire.trace,
        ended_at: wire.ended_at,
        process_names: wire.process_names,
        violations: wire.violations.into_iter().map(Into::into).collect(),
        plan: wire.plan,
        faults: wire.faults,
        is_triggered: wire.is_triggered,
        limits: wire.limits,
        ledger: wire.ledger,
        surprises: wire.surprises,
        fired: wire.fired,
        features: wire.features,
        edges: wire.edges,
        workloads: wire.workloads,
        histories: wire.histories,
        journal: wire
            .journal
            .map(|text| Journal::from_json(&text).map(Box::new))
            .transpose()
            .map_err(io::Error::other)?,
        recovery_from: wire.recovery_from,
        sites: wire.sites,
        roles: wire.roles,
        crash_points: wire.crash_points,
        start_up_points: wire.start_up_points,
        listing: wire.listing,
        budget: wire.budget,
        executables: wire.executables,
        killed_by: None,
        recording,
    }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use tumult_scenario::sim::{RunServices, Sim, SimConfig, run_once};

    #[test]
    fn run_outcome_round_trips() {
        let test = |sim: &mut Sim| {
            let a = sim.client("a", || async { tumult_runtime::time::sleep(std::time::Duration::from_secs(2)).await });
            sim.fault(tumult_scenario::fault::Fault::pause(a).lasting(std::time::Duration::from_secs(1)));
            sim.run();
            panic!("in the end");
        };
        for record in [false, true] {
            let config = SimConfig { record, ..SimConfig::default() };
            let outcome = run_once(config, RunServices::default(), &test).unwrap();
            let shown = format!("{outcome:?}");
            let recording = outcome.recording.clone();
            assert_eq!(recording.is_some(), record);
            let mut bytes = vec![];
            write(&mut bytes, outcome).unwrap();
            let mut back = read(&bytes).unwrap().unwrap();
            assert_eq!(back.recording, recording);
            // The source location of a task is read back as text, so `Debug` output would differ.
            back.recording = recording;
            assert_eq!(format!("{back:?}"), shown);
            assert!(read(&bytes[..bytes.len() - 1]).is_err(), "cut off");
        }
        assert!(read(&[]).unwrap().is_none());
    }
}
