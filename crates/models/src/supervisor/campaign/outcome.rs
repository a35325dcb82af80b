//! The verdict on a scenario.

use std::time::Duration;

use tumult_sim::Time;

use super::super::Mode;
use super::{Measured, Scenario, Trial};

/// The result of a scenario in one mode.
#[derive(Clone, Debug, PartialEq)]
pub struct Outcome {
    /// The scenario.
    pub scenario: Scenario,
    /// The version of the system.
    pub mode: Mode,
    /// The recovery time, or `None` if the system has not recovered.
    pub recovery: Option<Duration>,
    /// The estimated recovery time.
    pub estimated: Option<Duration>,
    /// The violated requirements, other than the recovery time.
    pub flaws: Vec<String>,
}

impl Outcome {
    /// Returns the result of a run.
    pub fn of(trial: &Trial, mode: Mode) -> Self {
        let seconds = |s: Option<f64>| s.map(Duration::from_secs_f64);
        let post = trial.journal.post.as_ref().filter(|post| post.fully_recovered);
        Self {
            scenario: trial.scenario,
            mode,
            recovery: seconds(post.and_then(|post| post.recovery_duration_s)),
            estimated: seconds(trial.journal.estimate.as_ref().and_then(|estimate| estimate.expected_recovery_s)),
            flaws: trial.flaws.clone(),
        }
    }

    /// Returns the results of the measured scenarios. Their recovery time is their length, as in the real run.
    pub fn measured(measured: &Measured) -> Vec<Self> {
        let of = |(scenario, _, length): &(Scenario, Time, Duration)| Self {
            scenario: *scenario,
            mode: Mode::Legacy,
            recovery: Some(*length),
            estimated: None,
            flaws: vec![],
        };
        measured.lengths.iter().map(of).collect()
    }

    /// Returns the difference between the limit and the recovery time, in seconds.
    pub fn margin_s(&self) -> Option<f64> {
        self.recovery.map(|recovery| self.scenario.limit().as_secs_f64() - recovery.as_secs_f64())
    }

    /// Returns whether the system has recovered in time and violates no requirement.
    pub fn is_passed(&self) -> bool {
        self.failure_reason().is_none()
    }

    /// Returns all reasons why the scenario fails.
    pub fn failure_reason(&self) -> Option<String> {
        let limit = self.scenario.limit();
        let recovery = match self.recovery {
            None => Some("the system has not recovered".to_owned()),
            Some(recovery) if recovery > limit => {
                Some(format!("recovery took {:.1} s: the limit is {} s", recovery.as_secs_f64(), limit.as_secs()))
            }
            Some(_) => None,
        };
        let reasons: Vec<String> = recovery.into_iter().chain(self.flaws.iter().cloned()).collect();
        (!reasons.is_empty()).then(|| reasons.join("; "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn outcome(recovery: Option<u64>, flaws: &[&str]) -> Outcome {
        let (scenario, recovery) = (Scenario::Fit01, recovery.map(Duration::from_secs));
        let flaws = flaws.iter().map(|flaw| (*flaw).to_owned()).collect();
        Outcome { scenario, mode: Mode::Fixed, recovery, estimated: None, flaws }
    }

    #[test]
    fn scenario_passes_only_if_it_recovers_in_time_without_a_flaw() {
        assert_eq!((outcome(Some(60), &[]).failure_reason(), outcome(Some(60), &[]).margin_s()), (None, Some(0.0)));
        assert_eq!(outcome(Some(61), &[]).failure_reason().unwrap(), "recovery took 61.0 s: the limit is 60 s");
        assert_eq!(outcome(None, &["a"]).failure_reason().unwrap(), "the system has not recovered; a");
        assert_eq!(outcome(Some(1), &["a", "b"]).failure_reason().unwrap(), "a; b");
    }
}
