//! [`Mode`]: the facts about a failure mode that its searches and its result files need.

use serde::{Deserialize, Serialize};

use tumult_base::judge::{Event, Obligation};
use tumult_runtime::runtime::{Cause, Failure, FailureInternals as _};
use tumult_scenario::invariant::{InvariantInfo, Violation};
use tumult_scenario::sim::RunOutcome;

/// A failure mode, as a session knows it.
#[derive(Clone, Debug)]
pub(crate) struct Mode {
    pub(crate) id: &'static str,
    pub(crate) title: &'static str,
    pub(crate) state: State,
    pub(crate) symptoms: Symptoms,
}

/// The state of the bug of a failure mode.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum State {
    /// The bug has no fix.
    Open,
    /// The scenario switches the fix on and off.
    #[default]
    Guarded,
    /// The bug is gone.
    Fixed {
        /// Names the fix, for example by a version.
        label: String,
        /// The changes that bring the bug back.
        bug: BugSource,
    },
}

/// The changes that bring a fixed bug back.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BugSource {
    /// A git revision.
    pub revision: Option<String>,
    /// The path of a patch, relative to the file of the scenario.
    pub patch: Option<String>,
    /// Versions of dependencies, each as `NAME@VERSION`.
    pub versions: Vec<String>,
}

/// The failures by which a bug shows.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Symptoms {
    pub(crate) invariants: &'static [&'static InvariantInfo],
    /// Parts of the text of a failure.
    pub(crate) texts: &'static [&'static str],
}

/// Stands for the texts of symptoms among the violations of a run.
pub(crate) static SYMPTOM: InvariantInfo =
    InvariantInfo { id: "symptom", title: "", tags: &[], name: "", module: "", file: "", line: 0 };

impl Symptoms {
    /// Returns whether a failure is one of them.
    pub(crate) fn match_failure(self, failure: &Failure) -> bool {
        self.invariants.iter().any(|it| failure.invariant() == Some(it.id)) || self.has_text_of(failure)
    }

    fn has_text_of(self, failure: &Failure) -> bool {
        self.texts.iter().any(|text| failure.has_symptom(text))
    }

    pub(crate) fn match_violation(self, violation: &Violation) -> bool {
        self.match_failure(&violation.into())
    }

    /// Returns whether a passing run has shown the bug.
    pub(super) fn appear_in(self, outcome: &RunOutcome) -> bool {
        outcome.violations.iter().any(|it| it.invariant.id == SYMPTOM.id || self.match_violation(it))
    }

    /// Lets a run pass that a symptom has ended, and adds the symptom to its violations. Another violation still fails it.
    pub(super) fn accept(self, outcome: &mut RunOutcome) {
        let event = outcome.failure.as_ref().map(|it| Event::Reproduction { is_symptom: self.match_failure(it) });
        if event.is_some_and(|event| outcome.ledger.fails_run(event, "")) {
            return;
        }
        let ending = outcome.failure.take();
        if ending.is_some() {
            let mut others = outcome.violations.iter().filter(|it| !self.match_violation(it)).map(Failure::from);
            outcome.failure = others.find(|it| outcome.ledger.fails_run(Event::Violation, &it.to_string()));
            outcome.ledger.meet(Obligation::Symptoms, "", 1);
            if let Some(Failure { process: Some(name), cause: Cause::Panic { .. }, .. }) = &ending {
                outcome.ledger.meet(Obligation::Witnesses, name, 1);
            }
            for fault in outcome.faults.iter().filter(|it| it.is_met()) {
                outcome.ledger.meet(Obligation::Effects, &fault.fault.what.kind().to_string(), 1);
            }
            outcome.ledger.close_run(outcome.seed);
        }
        let mut failures = outcome.violations.iter().map(Failure::from).chain(ending);
        if let Some(failure) = failures.find(|it| self.has_text_of(it)) {
            outcome.violations.push(Violation { invariant: &SYMPTOM, what: failure.symptom(), at: failure.at });
        }
    }
}
