//! Records what became of the probes, the hypotheses, the actions and the phases of an experiment.

use super::{Experiment, Role};
use crate::sim::SimInternals as _;
use tumult_base::Time;
use tumult_base::judge::{Ledger, Obligation};
use tumult_journal::{HypothesisCheck, HypothesisRecord, Journal, ProbeMode};
use tumult_runtime::runtime::{Cause, intern_str};

impl Role {
    /// Returns whether the system must work. Without its guard, it may also get stuck or break a hypothesis.
    pub(super) const fn requires_health(self) -> bool {
        matches!(self, Self::Plain | Self::Prevent)
    }
}

/// Records the results of an experiment that has ended, or `was_aborted` after its baseline.
pub(super) fn record(x: &mut Experiment<'_>, journal: &Journal, was_aborted: bool, failed_actions: Vec<String>) {
    let (requires_health, now) = (x.role.requires_health(), x.now());
    x.record_clients();
    x.inner().with_ledger(|ledger| {
        record_probes(ledger, x, journal);
        if x.role == Role::Plain && !was_aborted {
            record_claims(ledger, x, journal);
        }
        ledger.record(Obligation::Baseline, "", !was_aborted, &|| {
            "each experiment was aborted before its faults; the journal shows what is wrong with the baseline".into()
        });
    });
    for hypothesis in &journal.hypotheses {
        let title = &hypothesis.title;
        x.inner().with_ledger(|ledger| {
            let why = || format!("the hypothesis `{title}` was never checked");
            ledger.record(Obligation::Check, title, !hypothesis.checks.is_empty(), &why);
        });
        let modes = [ProbeMode::Before, ProbeMode::Continuous, ProbeMode::After];
        for mode in modes.iter().filter(|mode| requires_health || **mode == ProbeMode::Before) {
            if let Some(check) = hypothesis.checks.iter().find(|check| check.mode == *mode && !check.held) {
                let at = Time::from_nanos(check.epoch_ns.abs_diff(x.config().epoch_ns));
                x.breach(Obligation::Hypothesis, at, violation(hypothesis, check));
            }
        }
    }
    for message in failed_actions.into_iter().filter(|_| requires_health) {
        x.breach(Obligation::Action, now, Cause::Error { message });
    }
}

/// Records whether DURING had a workload, or changed a checked state. `before` is the result of `checks_without_load` at its
/// start. A failure mode shows this by its violation.
pub(super) fn record_load(x: &Experiment<'_>, before: Option<u64>) {
    if x.role == Role::Plain && !x.triggers().is_empty() && x.declared.actions.is_empty() {
        let why =
            || "the faults hit an idle system: all clients had finished in BASELINE; let them run longer".to_owned();
        let was_busy = before.is_none() || before != x.checks_without_load();
        x.inner().with_ledger(|ledger| ledger.record(Obligation::Progress, "load", was_busy, &why));
    }
}

fn record_probes(ledger: &mut Ledger, x: &Experiment<'_>, journal: &Journal) {
    for sampled in &x.declared.probes {
        let (name, has_value) = (sampled.probe.name(), sampled.series.iter().any(|(_, value)| value.is_some()));
        ledger.record(Obligation::Check, name, has_value, &|| format!("the probe `{name}` never had a value"));
    }
    if let Some((target, post)) = x.declared.recovery_target_s.zip(journal.post.as_ref())
        && x.role.requires_health()
    {
        let took = post.recovery_duration_s;
        ledger.record(Obligation::RecoveryTime, "", took.is_some_and(|took| took <= target), &|| {
            let result = took.map_or_else(|| "did not recover within POST".to_owned(), |took| format!("took {took} s"));
            format!("no seed recovered within the target of {target} s; one {result}")
        });
    }
}

/// Records whether anything supports the claims of an experiment. The estimate of a failure mode may describe its failure instead.
fn record_claims(ledger: &mut Ledger, x: &Experiment<'_>, journal: &Journal) {
    for (name, is_idle) in x.states_without_invariant().into_iter().filter(|_| !journal.hypotheses.is_empty()) {
        ledger.record(Obligation::Check, name, !is_idle, &|| {
            format!("no seed updated `{name}`, so a hypothesis about it shows nothing; update it after a success too")
        });
    }
    if x.declared.recovery.is_some() {
        ledger.miss(Obligation::Check, "x.recover", &|| "only a failure mode runs `x.recover`; use `x.action`".into());
    }
    let Some((estimate, post)) = journal.estimate.as_ref().zip(journal.post.as_ref()) else { return };
    if estimate.expected_recovery_s.is_some() && x.declared.recovery_target_s.is_none() {
        for probe in &post.probes {
            let why =
                || format!("the estimate expects a recovery, but the probe `{}` recovered in no seed", probe.probe);
            ledger.record(Obligation::RecoveryTime, &probe.probe, probe.recovered, &why);
        }
    }
    if estimate.expected_data_loss == Some(false) && post.data_loss_detected.is_none() {
        ledger.miss(Obligation::Check, "data loss", &|| {
            "the estimate expects no loss of data, but nothing checks that; add `verify`, or an invariant with the tag `data`".into()
        });
    }
}

fn violation(hypothesis: &HypothesisRecord, check: &HypothesisCheck) -> Cause {
    let id = match check.mode {
        ProbeMode::Before => "hypothesis (before the faults)",
        ProbeMode::Continuous => "hypothesis (during the faults)",
        ProbeMode::After => "hypothesis (after the faults)",
    };
    let reading = check.value.map(|value| value.to_string()).or_else(|| check.text.clone());
    let what = format!("it is {}, expected {}", reading.as_deref().unwrap_or("unknown"), hypothesis.tolerance);
    Cause::Violation { id, title: intern_str(&hypothesis.title), what, site: String::new() }
}
