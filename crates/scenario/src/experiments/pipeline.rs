//! Drives a simulation through the six phases and records the samples.
//!
//! ESTIMATE is declared. BASELINE, DURING and POST run one after the other and sample the same probes. VERIFY covers
//! all three. ANALYSIS is computed at the end.

use std::time::Duration;

use super::action::{ACTION_LIMIT, StartedAction};
use super::conclude::{conclude, hypothesis_violated};
use super::experiment::Declared;
use super::experiment::{Experiment, Role};
use super::{Facts, logging, obligations};
use crate::fault::{Fault, Outcome};
use crate::sim::{Sim, SimInternals as _, TriggerStart};
use tumult_base::Time;
use tumult_journal::{ActionRecord, Epoch, Journal, JournalInternals as _, Phase, ProbeMode, Status};
use tumult_kernel::trace::Kind;
use tumult_runtime::runtime::Cause;

/// The longest experiment: 100 years.
const LENGTH_MAX: Duration = Duration::from_hours(100 * 365 * 24);
/// Maximum number of samples of one probe. All of them are kept until the end of the run.
const SAMPLES_MAX: u128 = 100_000_000;

/// The phase boundaries.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct PhaseTimes {
    pub(super) during: Time,
    /// The end of DURING, when the rollback begins.
    pub(super) rollback: Time,
    pub(super) end: Time,
}

/// A running experiment and its journal so far.
struct Pipeline<'x, 'a> {
    x: &'x mut Experiment<'a>,
    journal: Journal,
    facts: Facts,
    times: PhaseTimes,
    epoch: Epoch,
    /// The failed actions, with the reasons.
    failed: Vec<String>,
}

/// Runs an experiment to its end and hands its journal to the simulation.
///
/// # Panics
/// Panics if the run fails for a reason other than a violated invariant, as [`Sim::run`] does.
#[track_caller]
pub fn run(experiment: &mut Experiment<'_>) {
    run_with_epilogue(experiment, |_| ());
}

/// Does the same as [`run`], and calls `epilogue` at the end of POST. It can let further time pass, in which no samples
/// are taken, before the invariants are checked for the last time.
#[track_caller]
pub fn run_with_epilogue(experiment: &mut Experiment<'_>, epilogue: impl FnOnce(&mut Sim)) {
    if !experiment.has_phases() {
        return;
    }
    if let Some(message) = flaw(experiment) {
        experiment.fail_at(Time::ZERO, Cause::Setup { message });
    }
    experiment.collect_violations();
    // The startup must know the triggers that wait for requests, and a recovery has its own.
    if experiment.triggers().iter().chain(&experiment.declared_triggers().faults).any(Fault::waits_for_request) {
        experiment.declared_triggers_mut().faults = experiment.triggers().to_vec();
    }
    let epoch = Epoch::from_nanos(experiment.config().epoch_ns);
    let mut journal = Journal::begin(experiment.declared.title.clone(), experiment.seed(), epoch.at(Time::ZERO));
    let declared = &experiment.declared;
    (journal.target, journal.tags) = (declared.target.clone(), declared.tags.clone());
    (journal.estimate, journal.regulatory) = (declared.estimate.clone(), declared.regulatory.clone());
    journal.hypotheses = declared.hypotheses.iter().map(super::Hypothesis::record).collect();
    let span = experiment.outside_any_process(|| logging::experiment(experiment));
    let (facts, times) = (Facts::default(), PhaseTimes::default());
    let mut pipeline = Pipeline { x: experiment, journal, facts, times, epoch, failed: vec![] };
    pipeline.run_phases(epilogue);
    let Pipeline { journal, facts, times, failed, .. } = pipeline;
    let journal = conclude(experiment, journal, facts, times, epoch);
    obligations::record_recovery(experiment, &journal, times.rollback);
    obligations::record(experiment, &journal, facts.failed_before_fault, failed);
    experiment.set_journal(journal);
    experiment.outside_any_process(|| drop(span));
    experiment.end();
}

/// Returns why the phases cannot run.
fn flaw(x: &Experiment<'_>) -> Option<String> {
    if x.declared_triggers().start == TriggerStart::Past {
        let why = "a scenario that calls `run` has no phases, and so no probes, hypotheses, actions or later triggers";
        return Some(format!("{why}; remove these, or the call"));
    }
    length_flaw(&x.declared).or_else(|| x.liveness_flaw_in_phases())
}

/// Returns why the experiment cannot run, if it is too long for virtual time or for the memory of its samples.
fn length_flaw(declared: &Declared) -> Option<String> {
    let slowest = declared.probes.iter().map(|s| s.probe.interval()).max().unwrap_or_default();
    let phases = [slowest.saturating_mul(declared.warmup), declared.baseline, declared.during, declared.post_length];
    let length = phases.into_iter().fold(Duration::ZERO, Duration::saturating_add);
    if length > LENGTH_MAX {
        return Some(format!(
            "failed to run an experiment of {length:?}: it can last at most 100 years; shorten its phases or its warm-up"
        ));
    }
    let probe = declared.probes.iter().map(|s| &s.probe).min_by_key(|probe| probe.interval())?;
    let (name, interval) = (probe.name(), probe.interval());
    (length.as_nanos() / interval.as_nanos() > SAMPLES_MAX).then(|| {
        format!(
            "failed to sample the probe `{name}` every {interval:?} for {length:?}: a probe can have at most \
             {SAMPLES_MAX} samples; choose a longer interval or shorter phases"
        )
    })
}

impl Pipeline<'_, '_> {
    /// Runs BASELINE, DURING and POST.
    fn run_phases(&mut self, epilogue: impl FnOnce(&mut Sim)) {
        self.x.start();
        if self.x.reference_schedule().is_some() {
            let (begin, triggers) = (self.warm_at() + self.x.declared.baseline, self.x.triggers().to_vec());
            let during = begin..begin + self.x.declared.during;
            self.x.follow_schedule(during, &triggers, epilogue);
        }
        self.in_phase(Phase::Baseline, Self::baseline);
        if !self.facts.failed_before_fault && !self.x.has_failed() {
            self.in_phase(Phase::During, Self::during);
            if !self.x.has_failed() {
                self.in_phase(Phase::Post, |pipeline| pipeline.post(epilogue));
            }
        }
        for (hypothesis, record) in self.x.declared.hypotheses.iter_mut().zip(&mut self.journal.hypotheses) {
            hypothesis.end_continuous(record);
        }
        if self.journal.rollback_results.is_empty() {
            self.roll_back();
            self.times.end = self.times.end.max(self.x.now());
        }
        // A failed run makes no further progress.
        self.facts.stopped_early = self.x.has_failed();
    }

    /// Returns the end of the warm-up.
    fn warm_at(&self) -> Time {
        let declared = &self.x.declared;
        let slowest = declared.probes.iter().map(|s| s.probe.interval()).max().unwrap_or_default();
        self.x.ready_at() + slowest * declared.warmup
    }

    fn in_phase(&mut self, phase: Phase, go: impl FnOnce(&mut Self)) {
        self.x.start();
        let from = self.x.now();
        self.x.note(Kind::Phase, phase as u64);
        self.x.boundary();
        self.x.phases.begin(phase, from);
        let span = self.x.outside_any_process(|| logging::phase(phase));
        go(self);
        self.x.outside_any_process(|| drop(span));
        if self.x.has_failed() {
            self.times.end = self.x.now();
            self.times.rollback = self.times.rollback.min(self.times.end);
        }
        self.journal.record_phase(phase, self.epoch.at(from), self.epoch.at(self.times.end));
    }

    fn baseline(&mut self) {
        let warm = self.warm_at();
        let end = warm + self.x.declared.baseline;
        self.sample_until(end);
        self.check_hypotheses(ProbeMode::Before);
        let end = self.wait_for_readings(end);
        let rules = self.x.declared.rules;
        let of_warm_up = |s: &super::experiment::Sampled| s.series.iter().take_while(|(at, _)| *at <= warm).count();
        let baseline = rules.all(self.x.declared.probes.iter().map(|s| (&s.probe, &s.series, of_warm_up(s))));
        let aborts = rules.aborts(&baseline);
        self.x.outside_any_process(|| logging::anomaly(&baseline, aborts));
        let untrue = self.journal.hypotheses.iter().any(|h| h.held(ProbeMode::Before) == Some(false));
        self.facts.failed_before_fault = aborts || untrue;
        self.journal.baseline = Some(baseline);
        self.times = PhaseTimes { during: end, rollback: end, end };
    }

    fn during(&mut self) {
        let (triggers, checks) = (self.x.triggers().to_vec(), self.x.checks_if_clients_finished());
        self.x.arm_triggers(&triggers);
        // The other phases are the measure for this one, so a search of crash points leaves them without faults.
        self.x.inner().world.borrow_mut().disks.begin_crash_points();
        let (from, length) = (self.times.during, self.x.declared.during.max(self.x.time_for_outages()));
        (self.times.rollback, self.times.end) = (from + length, from + length);
        let due = |action: &super::action::Declared| from + action.at.min(length);
        let mut stops: Vec<Time> = self.x.declared.actions.iter().map(due).collect();
        stops.extend([from + length / 2, self.times.rollback]);
        stops.sort_unstable();
        stops.dedup();
        let mut started: Vec<StartedAction> = vec![];
        for stop in stops {
            if !self.sample_until(stop) {
                break;
            }
            self.check_hypotheses(ProbeMode::Continuous);
            for n in 0..self.x.declared.actions.len() {
                if due(&self.x.declared.actions[n]) == stop {
                    let action = self.x.declared.actions[n].action.clone();
                    let name = self.x.declared.actions[n].name.clone();
                    let action = StartedAction::new(self.x, &name, &format!("action {name}"), &action);
                    self.x.survives_panic(action.process);
                    started.push(action);
                }
            }
        }
        while self.x.is_operating() && self.sample_until(self.x.now() + Duration::from_secs(1)) {
            (self.times.rollback, self.times.end) = (self.x.now(), self.x.now());
            self.check_hypotheses(ProbeMode::Continuous);
        }
        self.x.inner().world.borrow_mut().disks.end_crash_points(self.times.rollback);
        obligations::record_load(self.x, checks);
        for action in started {
            let record = action.record(self.x, self.epoch);
            self.record_action_failure("action", &record);
            self.journal.method_results.push(record);
        }
    }

    fn post(&mut self, epilogue: impl FnOnce(&mut Sim)) {
        self.times.end = self.times.rollback + self.x.declared.post_length;
        if let Some(record) = self.recover() {
            self.facts.action_failed |= record.error.is_some();
            self.x.outside_any_process(|| logging::action_failed("recovery", &record));
            self.journal.method_results.push(record);
        }
        self.roll_back();
        self.x.heal_faults();
        // A process that is still shutting down cannot recover yet, so its time to recover counts from its restart.
        while self.x.is_lifting_faults() && self.sample_until(self.x.now() + Duration::from_millis(100)) {
            (self.times.rollback, self.times.end) = (self.x.now(), self.x.now() + self.x.declared.post_length);
        }
        // The pauses between the attempts of a new release are tumult's own, so its recovery counts from their end.
        while self.x.is_interrupted() && self.sample_until(self.x.now() + Duration::from_secs(1)) {
            self.times.end = self.x.now() + self.x.declared.post_length;
        }
        self.times.end = self.times.end.max(self.x.now());
        self.sample_until(self.times.end);
        self.check_hypotheses(ProbeMode::After);
        self.wait_for_readings(self.times.end);
        self.judge_recovery(Time::MAX);
        epilogue(self.x);
        self.x.conclude_flows();
        if self.x.requires_health {
            self.x.await_clients();
        }
        self.x.settle();
        self.x.decide_deadlines();
        self.times.end = self.times.end.max(self.x.now());
    }

    /// Prolongs a phase by whole intervals of samples until no check is open. Returns the new `end`.
    fn wait_for_readings(&mut self, mut end: Time) -> Time {
        let interval = self.x.declared.probes.iter().map(|s| s.probe.interval()).min();
        while !self.x.has_failed() && self.x.declared.hypotheses.iter().any(|hypothesis| !hypothesis.open.is_empty()) {
            end += interval.unwrap_or(self.x.declared.baseline);
            self.sample_until(end);
            self.check_hypotheses(ProbeMode::Continuous);
        }
        end
    }

    /// Advances the time to `until` and samples each probe at its interval. Returns `false` if the run has failed, or if
    /// its search needs no more of the phases.
    fn sample_until(&mut self, until: Time) -> bool {
        let ready_at = self.x.ready_at();
        loop {
            if self.x.phases.current() >= Some(Phase::During) {
                self.x.wake_clients();
                if self.x.can_end_early() {
                    (self.times.rollback, self.times.end) = (self.times.rollback.min(self.x.now()), self.x.now());
                    return false;
                }
            }
            let due = |s: &super::experiment::Sampled| {
                let last = s.series.last_at().unwrap_or(ready_at);
                last + s.probe.interval()
            };
            let next = self.x.declared.probes.iter().map(due).min().filter(|at| *at <= until);
            self.judge_recovery(next.unwrap_or(until));
            if !self.x.advance_to(next.unwrap_or(until)) {
                return false;
            }
            let Some(now) = next else { return true };
            for n in 0..self.x.declared.probes.len() {
                if due(&self.x.declared.probes[n]) == now {
                    let value = self.x.outside_any_process(|| (self.x.declared.probes[n].source)());
                    self.x.declared.probes[n].series.push(now, value);
                    self.log_breach(n, now);
                }
            }
            if now < until {
                self.check_hypotheses(ProbeMode::Continuous);
            }
        }
    }

    /// Runs at most `until` this time, as long as requirements such as `recovers` are open.
    fn judge_recovery(&mut self, until: Time) {
        if self.x.requires_health && self.x.phases.current() >= Some(Phase::During) {
            self.x.judge_recovery_until(until);
        }
    }

    /// Logs the latest sample of probe `n` if it is outside the thresholds, in DURING and once a fault is active.
    fn log_breach(&self, n: usize, now: Time) {
        if self.x.phases.current() != Some(Phase::During) {
            return;
        }
        let sampled = &self.x.declared.probes[n];
        let Some(baseline) = self.journal.baseline.as_ref().and_then(|b| b.probes.get(n)) else { return };
        let value = sampled.series.last_value();
        if sampled.probe.within(&baseline.bounds, value) {
            return;
        }
        let outcomes = self.x.fault_outcomes();
        let active = |o: &Outcome| o.injected_at.is_some_and(|at| at <= now);
        if outcomes.is_empty() || outcomes.iter().any(active) {
            self.x.outside_any_process(|| logging::breach(sampled.probe.name(), value, &baseline.bounds, now));
        }
    }

    /// Opens a check of the hypotheses of `mode`, and records all checks whose readings are known. Continuous checks are
    /// opened only in DURING.
    fn check_hypotheses(&mut self, mode: ProbeMode) {
        let is_due = mode != ProbeMode::Continuous || self.x.phases.current() == Some(Phase::During);
        let now = self.x.now();
        for n in 0..self.x.declared.hypotheses.len() {
            if is_due && self.x.declared.hypotheses[n].is_checked_in(mode) {
                self.x.declared.hypotheses[n].open.push_back((mode, now));
            }
            while let Some((mode, at, reading)) = self.x.outside_any_process(|| self.x.declared.hypotheses[n].read()) {
                let hypothesis = &mut self.x.declared.hypotheses[n];
                hypothesis.open.pop_front();
                hypothesis.enter(&mut self.journal.hypotheses[n], mode, reading, at, self.epoch);
            }
        }
    }

    /// Runs the recovery action, if this is the recover test and the action is enabled.
    fn recover(&mut self) -> Option<ActionRecord> {
        let Role::Recover { act } = self.x.role else { return None };
        self.x.note_recovery(self.times.rollback);
        let action = self.x.declared.recovery.as_ref()?.action.clone();
        if !act {
            return None;
        }
        let started = StartedAction::new(self.x, "recovery", "recovery", &action);
        Some(self.run_to_end(started))
    }

    /// Runs the declared rollback actions one after the other, if the policy applies. Otherwise records them as
    /// skipped.
    fn roll_back(&mut self) {
        let deviated = !self.x.violations().is_empty() || hypothesis_violated(&self.journal);
        let applies = self.x.declared.rollback.applies(if deviated { Status::Deviated } else { Status::Completed });
        for n in 0..self.x.declared.rollback_actions.len() {
            let declared = &self.x.declared.rollback_actions[n];
            let record = if applies && !self.x.has_failed() {
                let (name, action) = (declared.name.clone(), declared.action.clone());
                let started = StartedAction::new(self.x, &name, &format!("rollback {name}"), &action);
                self.x.survives_panic(started.process);
                self.run_to_end(started)
            } else {
                declared.skipped(self.x.now(), self.epoch)
            };
            self.record_action_failure("rollback", &record);
            self.journal.rollback_results.push(record);
        }
    }

    /// Advances the time until an action has ended or has reached its time limit.
    fn run_to_end(&mut self, started: StartedAction) -> ActionRecord {
        // The steps begin small, so that a short action does not prolong the faults.
        let mut step = Duration::from_millis(1);
        let end = self.x.now() + ACTION_LIMIT;
        while !started.is_over(self.x) && self.x.now() < end {
            let until = (self.x.now() + step).min(end);
            if !self.sample_until(until) {
                break;
            }
            step *= 2;
        }
        started.record(self.x, self.epoch)
    }

    /// Marks the experiment as failed if an action failed, and logs the failure.
    fn record_action_failure(&mut self, what: &str, record: &ActionRecord) {
        let Some(error) = &record.error else { return };
        self.x.outside_any_process(|| logging::action_failed(what, record));
        self.facts.action_failed = true;
        self.failed.push(format!("the {what} `{}` failed: {error}", record.name));
    }
}
