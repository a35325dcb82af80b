//! Records what became of the hypotheses, the actions and the phases of an experiment.

use super::{Experiment, Role};
use crate::sim::SimInternals as _;
use tumult_base::Time;
use tumult_base::judge::Obligation;
use tumult_journal::{Journal, ProbeMode};
use tumult_runtime::runtime::{Cause, intern_str};

impl Role {
    /// Returns whether the system must work. Without its guard, it may also get stuck or break a hypothesis.
    pub(super) const fn requires_health(self) -> bool {
        matches!(self, Self::Plain | Self::Prevent)
    }
}

/// Records the results of an experiment that has ended, or `was_aborted` after its baseline.
pub(super) fn record(x: &mut Experiment<'_>, journal: &Journal, was_aborted: bool, failed_action: Option<String>) {
    let (requires_health, now) = (x.role.requires_health(), x.now());
    x.record_clients();
    x.inner().with_ledger(|ledger| {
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
        let mut untrue = hypothesis.checks.iter().filter(|check| !check.held);
        let Some(check) = untrue.find(|check| requires_health || check.mode == ProbeMode::Before) else { continue };
        let id = match check.mode {
            ProbeMode::Before => "hypothesis (before the faults)",
            ProbeMode::Continuous => "hypothesis (during the faults)",
            ProbeMode::After => "hypothesis (after the faults)",
        };
        let reading = check.value.map(|value| value.to_string()).or_else(|| check.text.clone());
        let what = format!("it is {}, expected {}", reading.as_deref().unwrap_or("unknown"), hypothesis.tolerance);
        let at = Time::from_nanos(check.epoch_ns.abs_diff(x.config().epoch_ns));
        x.breach(
            Obligation::Hypothesis,
            at,
            Cause::Violation { id, title: intern_str(title), what, site: String::new() },
        );
    }
    if let Some(message) = failed_action.filter(|_| requires_health) {
        x.breach(Obligation::Action, now, Cause::Error { message });
    }
}
