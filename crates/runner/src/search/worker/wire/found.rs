//! Serializable form of the result of a search.

use std::path::PathBuf;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::failure::FailureWire;
use crate::search::found::{Failed, Found, Seen};
use tumult_base::Seed;
use tumult_scenario::invariant::{Coverage, intern};

/// A [`Found`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(in crate::search) struct FoundWire {
    seen: Vec<SeenWire>,
    coverage: Coverage,
    runs: u64,
    virtual_time: Duration,
    wall: Duration,
    failed: Option<FailedWire>,
    tolerated: Option<u32>,
}

/// A [`Seen`].
#[derive(Clone, Debug, Serialize, Deserialize)]
struct SeenWire {
    seed: Seed,
    met: bool,
    violated: Vec<String>,
    newly_violated: bool,
    score: Option<f64>,
}

/// A [`Failed`].
#[derive(Clone, Debug, Serialize, Deserialize)]
struct FailedWire {
    case: u64,
    seed: Seed,
    failure: FailureWire,
    token: String,
    report: String,
    page: Option<PathBuf>,
}

impl FoundWire {
    pub(in crate::search) fn of(found: &Found) -> Self {
        let seen = |seen: &Seen| SeenWire {
            seed: seen.seed,
            met: seen.met,
            violated: seen.violated.iter().map(|id| (*id).to_owned()).collect(),
            newly_violated: seen.newly_violated,
            score: seen.score,
        };
        let failed = |failed: &Failed| FailedWire {
            case: failed.case,
            seed: failed.seed,
            failure: FailureWire::from(&failed.failure),
            token: failed.token.clone(),
            report: failed.report.clone(),
            page: failed.page.clone(),
        };
        Self {
            seen: found.seen.iter().map(seen).collect(),
            coverage: found.coverage.clone(),
            runs: found.runs,
            virtual_time: found.virtual_time,
            wall: found.wall,
            failed: found.failed.as_deref().map(failed),
            tolerated: found.tolerated,
        }
    }

    pub(in crate::search) fn into_found(self) -> Found {
        let seen = |wire: SeenWire| Seen {
            seed: wire.seed,
            met: wire.met,
            violated: wire.violated.iter().map(|id| intern::text(id)).collect(),
            newly_violated: wire.newly_violated,
            score: wire.score,
            config: None,
        };
        let failed = |wire: FailedWire| {
            let FailedWire { case, seed, failure, token, report, page } = wire;
            Box::new(Failed { case, seed, config: None, failure: failure.into(), token, report, page })
        };
        Found {
            seen: self.seen.into_iter().map(seen).collect(),
            coverage: self.coverage,
            runs: self.runs,
            virtual_time: self.virtual_time,
            wall: self.wall,
            failed: self.failed.map(failed),
            tolerated: self.tolerated,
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
        let seen = Seen { seed, met: true, violated, newly_violated: true, score, config: None };
        let failure = Failure { cause: Cause::Error { message: "full".into() }, at: Time::ZERO, process: None };
        let (token, report) = ("tm1:x".into(), "FOUND".into());
        let failed = Failed { case: 3, seed, config: None, failure, token, report, page: None };
        let found = Found {
            seen: vec![seen],
            runs: 4,
            virtual_time: Duration::MAX,
            failed: Some(Box::new(failed)),
            tolerated: Some(2),
            ..Found::nothing()
        };
        let bytes = postcard::to_allocvec(&FoundWire::of(&found)).unwrap();
        let back = postcard::from_bytes::<FoundWire>(&bytes).unwrap().into_found();
        assert_eq!(format!("{back:?}"), format!("{found:?}"));
    }
}
