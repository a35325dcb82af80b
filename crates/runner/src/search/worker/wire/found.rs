//! Serializable form of the result of a search.

use std::path::PathBuf;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::search::CrashStates;
use crate::search::found::{Failed, Found, PassedRun};
use crate::sections::Report;
use tumult_base::Seed;
use tumult_base::judge::Ledger;
use tumult_runtime::runtime::{Failure, intern_str};
use tumult_scenario::invariant::Coverage;

/// A [`Found`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(in crate::search) struct FoundWire {
    passed: Vec<PassedRunWire>,
    ledger: Ledger,
    coverage: Coverage,
    runs: u64,
    continued_runs: u64,
    notes: Vec<String>,
    virtual_time: Duration,
    wall: Duration,
    failed: Option<FailedWire>,
    tolerated: Option<u32>,
    crash_states: Option<CrashStates>,
}

/// A [`PassedRun`].
#[derive(Clone, Debug, Serialize, Deserialize)]
struct PassedRunWire {
    seed: Seed,
    met: bool,
    violated: Vec<String>,
    trigger: Option<u64>,
    newly_violated: bool,
    score: Option<f64>,
}

/// A [`Failed`].
#[derive(Clone, Debug, Serialize, Deserialize)]
struct FailedWire {
    case: u64,
    seed: Seed,
    failure: Failure,
    token: String,
    report: Report,
    text: String,
    page: Option<PathBuf>,
}

impl FoundWire {
    pub(in crate::search) fn of(found: &Found) -> Self {
        let passed = |run: &PassedRun| PassedRunWire {
            seed: run.seed,
            met: run.met,
            violated: run.violated.iter().map(|id| (*id).to_owned()).collect(),
            trigger: run.trigger,
            newly_violated: run.newly_violated,
            score: run.score,
        };
        let failed = |failed: &Failed| FailedWire {
            case: failed.case,
            seed: failed.seed,
            failure: failed.failure.clone(),
            token: failed.token.clone(),
            report: failed.report.clone(),
            text: failed.text.clone(),
            page: failed.page.clone(),
        };
        Self {
            passed: found.passed.iter().map(passed).collect(),
            ledger: found.ledger.clone(),
            coverage: found.coverage.clone(),
            runs: found.runs,
            continued_runs: found.continued_runs,
            notes: found.notes.clone(),
            virtual_time: found.virtual_time,
            wall: found.wall,
            failed: found.failed.as_deref().map(failed),
            tolerated: found.tolerated,
            crash_states: found.crash_states,
        }
    }

    pub(in crate::search) fn into_found(self) -> Found {
        let passed = |wire: PassedRunWire| PassedRun {
            is_new: false,
            seed: wire.seed,
            met: wire.met,
            violated: wire.violated.iter().map(|id| intern_str(id)).collect(),
            trigger: wire.trigger,
            newly_violated: wire.newly_violated,
            score: wire.score,
            config: None,
        };
        let failed = |wire: FailedWire| {
            let FailedWire { case, seed, failure, token, report, text, page } = wire;
            Box::new(Failed { case, seed, config: None, evidence: None, failure, token, report, text, page })
        };
        Found {
            has_declared_faults: false,
            passed: self.passed.into_iter().map(passed).collect(),
            pinned: vec![],
            ledger: self.ledger,
            coverage: self.coverage,
            runs: self.runs,
            continued_runs: self.continued_runs,
            virtual_time: self.virtual_time,
            wall: self.wall,
            failed: self.failed.map(failed),
            evidence: None,
            tolerated: self.tolerated,
            crash_states: self.crash_states,
            notes: self.notes,
            test_failures: vec![],
            findings: None,
            isolated: None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tumult_base::Time;
    use tumult_runtime::runtime::{Cause, Failure};

    #[test]
    fn search_result_round_trips() {
        let seed = Seed(u64::MAX);
        let (violated, score) = (vec!["INV_001"], Some(0.1));
        let passed = PassedRun { seed, met: true, violated, newly_violated: true, score, ..PassedRun::default() };
        let failure = Failure { cause: Cause::Error { message: "full".into() }, at: Time::ZERO, process: None };
        let (token, report, text) = ("tm1:x".into(), Report::default(), "FOUND".into());
        let failed = Failed { case: 3, seed, config: None, evidence: None, failure, token, report, text, page: None };
        let found = Found {
            passed: vec![passed],
            runs: 4,
            virtual_time: Duration::MAX,
            failed: Some(Box::new(failed)),
            tolerated: Some(2),
            ..Found::nothing()
        };
        let bytes = postcard::to_vec(&FoundWire::of(&found)).unwrap();
        let back = postcard::from_bytes::<FoundWire>(&bytes).unwrap().into_found();
        assert_eq!(format!("{back:?}"), format!("{found:?}"));
    }
}
