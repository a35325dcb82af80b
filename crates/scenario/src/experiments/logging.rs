//! Reports the progress of an experiment through `tracing`, in one span for the experiment and one for each phase.
//! Times are virtual. Nothing here may change the run: no random numbers are drawn and no decisions are made.

use tracing::span::EnteredSpan;
use tracing::{error, info_span, warn};

use super::Experiment;
use tumult_base::Time;
use tumult_journal::{ActionRecord, BaselineRecord, Bounds, Phase};

/// Enters the span of an experiment. Dropping the guard leaves it.
pub(super) fn experiment(x: &Experiment<'_>) -> EnteredSpan {
    let title = x.declared.title.as_str();
    info_span!("resilience.experiment", title, seed = %x.seed(), target = x.declared.target.as_deref()).entered()
}

/// Enters the span of a phase.
pub(super) fn phase(phase: Phase) -> EnteredSpan {
    // The name of a span must be a constant.
    match phase {
        Phase::Estimate => info_span!("resilience.phase.estimate"),
        Phase::Baseline => info_span!("resilience.phase.baseline"),
        Phase::During => info_span!("resilience.phase.during"),
        Phase::Post => info_span!("resilience.phase.post"),
        Phase::Analysis => info_span!("resilience.phase.analysis"),
        Phase::Verify => info_span!("resilience.phase.verify"),
    }
    .entered()
}

/// Logs each probe whose baseline is anomalous.
pub(super) fn anomaly(baseline: &BaselineRecord, aborts: bool) {
    for probe in baseline.probes.iter().filter(|p| p.anomalous) {
        let why = probe.anomalies.join("; ");
        warn!(probe = probe.probe, why, aborts, "anomalous baseline");
    }
}

/// Logs a sample outside the thresholds of its probe.
pub(super) fn breach(probe: &str, value: Option<f64>, bounds: &Bounds, at: Time) {
    let Bounds { lower, upper } = *bounds;
    warn!(probe, value, lower, upper, at_s = at.as_secs_f64(), "threshold breached");
}

/// Logs a failed action; `what` is `action` or `rollback`.
pub(super) fn action_failed(what: &str, record: &ActionRecord) {
    if let Some(why) = &record.error {
        error!(name = record.name, why, "{what} failed");
    }
}
