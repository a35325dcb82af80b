//! The incident file of a scenario.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;
use tumult_sim::journal::Journal;

use super::super::{Incident, IncidentRecord, Mode};
use super::{Measured, Outcome, Trial};

/// The content of an incident file. Times are seconds since the start of the run.
#[derive(Clone, Debug, Serialize)]
pub struct IncidentFile {
    scenario: &'static str,
    mode: &'static str,
    faults_injected_at: BTreeMap<String, f64>,
    detected_at: Option<f64>,
    recovered_at: Option<f64>,
    safeguards_triggered: BTreeSet<&'static str>,
    playbooks_executed: BTreeSet<&'static str>,
    coding_tasks_created: BTreeSet<u64>,
    /// The result of each checked history and invariant.
    consistency: BTreeMap<String, String>,
    recovery_time_seconds: Option<f64>,
    failure_reason: Option<String>,
    incidents: Vec<Incident>,
}

impl IncidentFile {
    /// Returns the incident file of a run.
    pub fn of(trial: &Trial, mode: Mode) -> Self {
        let recovered = trial.journal.post.as_ref().and_then(|post| post.recovery_epoch_ns);
        let recovered = recovered.map(|ns| since_start(&trial.journal, ns));
        Self::new(&Outcome::of(trial, mode), &trial.journal, &trial.record, (0.0, f64::INFINITY), recovered)
    }

    /// Returns the incident files of the measured scenarios.
    pub fn measured(measured: &Measured) -> Vec<Self> {
        let Measured { lengths, journal, record, .. } = measured;
        let file = |(outcome, (_, begun, length)): (Outcome, &(_, tumult_sim::Time, std::time::Duration))| {
            let window = (begun.as_secs_f64(), (*begun + *length).as_secs_f64());
            Self::new(&outcome, journal, record, window, Some(window.1))
        };
        Outcome::measured(measured).into_iter().zip(lengths).map(file).collect()
    }

    fn new(
        outcome: &Outcome,
        journal: &Journal,
        record: &IncidentRecord,
        window: (f64, f64),
        recovered_at: Option<f64>,
    ) -> Self {
        let is_inside = |at: f64| window.0 <= at && at <= window.1;
        let injected = |fault: &tumult_sim::journal::FaultRecord| {
            Some((fault.fault.clone(), since_start(journal, fault.injected_epoch_ns?)))
        };
        let injected = journal.faults.iter().filter_map(injected).filter(|(_, at)| is_inside(*at));
        let faults_injected_at: BTreeMap<String, f64> = injected.collect();
        let first = faults_injected_at.values().copied().fold(f64::INFINITY, f64::min);
        let incidents: Vec<Incident> =
            record.incidents().iter().filter(|incident| is_inside(incident.fired_at_s())).cloned().collect();
        let executed = incidents.iter().filter(|incident| incident.run().is_some());
        let checked = |id: &String| {
            let violated = journal.verify.violated.iter().find(|violated| violated.invariant == *id);
            (id.clone(), violated.map_or_else(|| "consistent".to_owned(), |violated| violated.message.clone()))
        };
        Self {
            scenario: outcome.scenario.id(),
            mode: outcome.mode.name(),
            detected_at: incidents.iter().map(Incident::fired_at_s).find(|at| *at >= first),
            recovered_at,
            safeguards_triggered: incidents.iter().map(|incident| incident.safeguard().name()).collect(),
            playbooks_executed: executed.filter_map(|incident| Some(incident.playbook()?.name())).collect(),
            coding_tasks_created: incidents.iter().filter_map(Incident::coding_task).collect(),
            consistency: journal.verify.invariants.iter().map(checked).collect(),
            recovery_time_seconds: outcome.recovery.map(|recovery| recovery.as_secs_f64()),
            failure_reason: outcome.failure_reason(),
            faults_injected_at,
            incidents,
        }
    }

    /// Returns the ID of the scenario.
    pub fn scenario(&self) -> &'static str {
        self.scenario
    }
}

fn since_start(journal: &Journal, ns: i64) -> f64 {
    (ns - journal.started_at_ns) as f64 / 1e9
}
