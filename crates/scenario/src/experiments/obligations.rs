//! Records what became of the probes, the hypotheses, the actions and the phases of an experiment.

use super::experiment::Sampled;
use super::method::Method;
use super::{Experiment, PhasesInternals as _, Role, statistics};
use crate::sim::SimInternals as _;
use tumult_base::Time;
use tumult_base::judge::{Ledger, Obligation};
use tumult_journal::{HypothesisCheck, HypothesisRecord, Journal, Phase, ProbeMode, Unit};
use tumult_runtime::runtime::{Cause, intern_str};

/// A counter with this many events in BASELINE should have one in POST.
const EVENTS_MIN: f64 = 8.0;
/// The bounds from fewer samples are mostly chance.
const SAMPLES_MIN: u64 = 5;

/// Records the results of an experiment that has ended, or `was_aborted` after its baseline.
pub(super) fn record(x: &mut Experiment<'_>, journal: &Journal, was_aborted: bool, failed_actions: Vec<String>) {
    let (requires_health, now) = (x.requires_health, x.now());
    x.record_clients();
    x.inner().with_ledger(|ledger| {
        record_probes(ledger, x);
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

/// Records whether DURING had a workload, or changed a checked state. `before` is the result of `checks_if_clients_finished` at its
/// start. A failure mode shows this by its violation.
pub(super) fn record_load(x: &Experiment<'_>, before: Option<u64>) {
    if x.role == Role::Plain && !x.triggers().is_empty() && x.declared.actions.is_empty() {
        let why =
            || "the faults hit an idle system: all clients had finished in BASELINE; let them run longer".to_owned();
        let was_busy = before.is_none() || before != x.checks_if_clients_finished();
        x.inner().with_ledger(|ledger| ledger.record(Obligation::Progress, "load", was_busy, &why));
    }
}

fn record_probes(ledger: &mut Ledger, x: &Experiment<'_>) {
    for sampled in &x.declared.probes {
        let (name, has_value) = (sampled.probe.name(), sampled.series.iter().any(|(_, value)| value.is_some()));
        ledger.record(Obligation::Check, name, has_value, &|| format!("the probe `{name}` never had a value"));
    }
    if x.declared.recovery_target_s.is_some() {
        let mut values = x.declared.probes.iter().flat_map(|it| it.series.iter()).filter_map(|(_, value)| value);
        ledger.record(Obligation::Check, "recovery_target", values.any(|value| value != 0.0), &|| {
            "`recovery_target` measures nothing; declare a probe that is not always 0".into()
        });
    }
}

/// Records whether each probe has recovered in time after the faults `ended`. An estimate only requires that it does so at all.
pub(super) fn record_recovery(x: &Experiment<'_>, journal: &Journal, ended: Time) {
    let Some((baseline, post)) = journal.baseline.as_ref().zip(journal.post.as_ref()) else { return };
    if x.role == Role::Plain {
        x.declared
            .probes
            .iter()
            .zip(&baseline.probes)
            .for_each(|(it, usual)| record_availability(x, it, usual.mean, ended));
    }
    let is_estimated =
        x.role == Role::Plain && journal.estimate.as_ref().is_some_and(|it| it.expected_recovery_s.is_some());
    let target = x.declared.recovery_target_s.filter(|_| x.requires_health);
    let obligation = if target.is_some() { Obligation::RecoveryTime } else { Obligation::EstimatedRecovery };
    let Some(target) = target.or(is_estimated.then_some(x.declared.post_length.as_secs_f64())) else { return };
    for ((Sampled { probe, series, .. }, usual), result) in
        x.declared.probes.iter().zip(&baseline.probes).zip(&post.probes)
    {
        // The journal asks for an unbroken series of good samples, which a healthy but noisy probe can miss.
        let is_late = |at: Time| at.saturating_since(ended).as_secs_f64() > target || Some(at) == series.last_at();
        let late: Option<Vec<f64>> = series.iter().filter(|(at, _)| is_late(*at)).map(|(_, value)| value).collect();
        let observed_s = late.as_ref().map_or(0, Vec::len) as f64 * probe.interval().as_secs_f64();
        let late = late.and_then(|values| statistics::mean(&values));
        // The bounds of a steady rate are narrower than one event, and those of a sparse one include 0.
        let rate = usual.mean.filter(|_| probe.unit() == Unit::PerSecond);
        // Each of the two means can be off by one event.
        let tolerance = observed_s.recip() + x.declared.baseline.as_secs_f64().recip();
        let is_near = rate.zip(late).is_some_and(|(usual, late)| late > 0.0 && (usual - late).abs() <= tolerance);
        let events = rate.map_or(0.0, |usual| usual * x.declared.baseline.as_secs_f64());
        let is_silent = series.iter().all(|(at, value)| at <= ended || value == Some(0.0));
        let has_stopped = events >= EVENTS_MIN && is_silent;
        let name = probe.name();
        if events > 0.0 && events < EVENTS_MIN {
            let why = || {
                format!(
                    "the counter `{name}` may have stopped, but has too few events in BASELINE to tell; lengthen that phase"
                )
            };
            x.inner()
                .with_ledger(|ledger| ledger.record(Obligation::Check, &format!("events of {name}"), !is_silent, &why));
        }
        let is_back =
            result.recovery_duration_s.is_some_and(|took| took <= target) || probe.within(&usual.bounds, late);
        let is_met = (is_back || is_near) && !has_stopped;
        let why = || {
            let has_few_samples = usual.samples - usual.failed_samples < SAMPLES_MIN && !has_stopped;
            let doubt = if has_few_samples { "; this may be chance, because BASELINE has too few samples" } else { "" };
            let [usual, late] =
                [usual.mean, late].map(|it| it.map_or_else(|| "unknown".into(), |it| format!("{it:.3}")));
            format!(
                "the probe `{name}` did not recover within {target} s: it was {usual} in BASELINE, and then {late}{doubt}"
            )
        };
        x.inner().with_ledger(|ledger| ledger.record(obligation, name, is_met, &why));
    }
}

/// Records whether a probe of availability is near its `usual` value in the second half of POST.
fn record_availability(x: &Experiment<'_>, Sampled { probe, series, .. }: &Sampled, usual: Option<f64>, ended: Time) {
    const SHARE_MIN: f64 = 0.75;
    let Some(usual) = usual.filter(|_| matches!(probe.method, Method::Availability { .. })) else { return };
    let late = series.iter().filter(|(at, _)| *at > ended + x.declared.post_length / 2);
    let late: Vec<f64> = late.filter_map(|(_, value)| value).collect();
    // A system that has only just recovered is back for the last quarter.
    let means = [&late[..], &late[late.len() / 2..]].into_iter().filter_map(statistics::mean);
    let Some(best) = means.reduce(f64::max) else { return };
    let name = format!("the availability of `{}`", probe.name());
    let why = || format!("{name} did not return: it was {usual:.2} in BASELINE, and {best:.2} at the end of POST");
    x.inner()
        .with_ledger(|ledger| ledger.record(Obligation::EstimatedRecovery, &name, best >= SHARE_MIN * usual, &why));
}

/// Records whether anything supports the claims of an experiment. The estimate of a failure mode may describe its failure instead.
fn record_claims(ledger: &mut Ledger, x: &Experiment<'_>, journal: &Journal) {
    let has_claims = !journal.hypotheses.is_empty() || x.declared.recovery_target_s.is_some();
    for (name, is_idle) in x.states_without_invariant().into_iter().filter(|_| has_claims) {
        ledger.record(Obligation::Check, &format!("state {name}"), !is_idle, &|| {
            format!("no seed updated `{name}`, so its readings show nothing; update it after a success too")
        });
    }
    let last_fault = x.fault_outcomes().iter().filter_map(|it| it.injected_at).max();
    let has_method = !x.triggers().is_empty() || !x.declared.actions.is_empty();
    if last_fault.is_some() && x.declared.recovery_target_s.is_some() && !has_method {
        ledger.record(Obligation::Check, "baseline", last_fault >= x.phases.start_of(Phase::During), &|| {
            "all faults precede DURING, so `recovery_target` compares with the damaged system; use `trigger`".into()
        });
    }
    if x.declared.recovery.is_some() {
        ledger.miss(Obligation::Check, "x.recover", &|| "only a failure mode runs `x.recover`; use `x.action`".into());
    }
    let Some((estimate, post)) = journal.estimate.as_ref().zip(journal.post.as_ref()) else { return };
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
