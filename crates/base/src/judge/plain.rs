//! Classifies a plain `#[test]` or a program by its seeds and, if they do not suffice, by a run outside the simulation.

use serde::{Deserialize, Serialize};

use super::Obligation;

/// The system calls from which a plain test is a stress test. They take about half a second.
pub const STRESS_CALLS: u64 = 20_000;

/// The classification of a plain test, in its result file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Verdict {
    /// The class of the result.
    pub finding: Finding,
    /// The failure or the missing call, in one line; empty if the test passed.
    pub reason: String,
    /// The results of the seeds. Repeated runs, simulations and the files of earlier versions have none.
    pub seeds: Option<Tally>,
}

/// The classes of results, from the most to the least urgent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Finding {
    /// Some seeds fail or hang, and others do not.
    Flaky,
    /// Tests that pass alone fail in one process.
    Together,
    /// The test never ends after a fault at a request, or after its threads have stalled.
    Hang,
    /// A fault at a request does harm beyond an error.
    Fragile,
    /// The run that was pinned or asked for fails.
    Repeated,
    /// The simulator itself has failed in a seed.
    Broken,
    /// No seed passes, and neither does the native run, if there was one.
    Failing,
    /// All seeds fail, but the native run passes.
    Differs,
    /// A run exceeds a limit of real time: the test hangs, or is too slow for the simulation.
    Inconclusive,
    /// Seeds fail only if threads stall. It counts as failed only on request.
    Slow,
    /// The simulation cannot run the test. It counts as failed only on request.
    Unsupported,
    /// A request search has found nothing to disturb.
    Idle,
    /// All seeds pass.
    Passed,
}

/// The number of seeds with each `Ending`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "the variants of `Ending` describe the fields")]
pub struct Tally {
    pub passed: u64,
    pub failed: u64,
    pub overran: u64,
    pub unsupported: u64,
    pub broken: u64,
    #[serde(default)]
    pub long: u64,
    /// The number of passing seeds that fail with slow threads.
    #[serde(default)]
    pub slow: u64,
    /// The number of those that then hang for good.
    #[serde(default)]
    pub stuck: u64,
    /// The most system calls in one seed.
    #[serde(default)]
    pub calls: u64,
}

impl Tally {
    /// Returns the number of seeds that count as failed.
    pub const fn failures(self) -> u64 {
        self.failed + self.overran + self.broken
    }

    /// Returns whether the test has failed or hung in a seed.
    pub const fn has_bad_seed(self) -> bool {
        self.failed > 0 || self.overran > 0
    }

    /// Returns whether the test has done nothing wrong in a seed.
    pub const fn has_good_seed(self) -> bool {
        self.passed > 0 || self.unsupported > 0
    }

    /// Returns whether a seed has made the calls of a stress test.
    pub const fn is_stress_test(self) -> bool {
        self.calls >= STRESS_CALLS
    }

    /// Returns the finding, unless it depends on a native run.
    pub const fn finding(self) -> Option<Finding> {
        match self {
            _ if self.has_bad_seed() && self.has_good_seed() => Some(Finding::Flaky),
            Self { broken: 1.., .. } => Some(Finding::Broken),
            Self { failed: 0, overran: 0, stuck: 1.., .. } => Some(Finding::Hang),
            Self { failed: 0, overran: 0, unsupported: 0, long: 0, slow: 1.., .. } => Some(Finding::Slow),
            Self { failed: 0, overran: 0, unsupported: 0, long: 0, .. } => Some(Finding::Passed),
            _ => None,
        }
    }
}

/// The state of the run outside the simulation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Native {
    /// It has not been needed yet.
    Available,
    /// The user has ruled it out.
    Off,
    /// It has passed.
    Passed,
    /// It has failed, or has not ended in time.
    Failed,
}

/// Everything from which the finding follows.
#[derive(Clone, Copy, Debug)]
pub struct Observations {
    /// The results of the seeds; `None` if one run was repeated instead.
    pub seeds: Option<Tally>,
    /// Whether several tests have run in one process.
    pub is_group: bool,
    /// Whether limits of the simulation can explain each seed that has not passed.
    pub has_gap: bool,
    /// The run outside the simulation.
    pub native: Native,
}

/// The result of [`classify`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Decision {
    /// The caller must run the test outside the simulation, and ask again.
    NeedsNativeRun,
    /// The simulated runs show this finding, unless their examination [changes it](Finding::examined).
    BySeeds(Finding),
    /// The simulation could not run the test to its end.
    ByGap(Finding),
}

/// Classifies a test.
pub fn classify(Observations { seeds, is_group, has_gap, native }: Observations) -> Decision {
    use Decision::{ByGap, BySeeds, NeedsNativeRun};
    let Some(seeds) = seeds else { return BySeeds(Finding::Repeated) };
    // A hang is never "not supported".
    let gap = if seeds.overran > 0 || seeds.long > 0 { Finding::Inconclusive } else { Finding::Unsupported };
    match (seeds.finding(), native) {
        (Some(finding @ (Finding::Broken | Finding::Hang | Finding::Slow)), _) => BySeeds(finding),
        _ if is_group && (seeds.failed > 0 || !has_gap) => BySeeds(Finding::Together),
        // Seeds that have passed can still turn out not to be deterministic.
        (Some(_), _) if !is_group => BySeeds(Finding::Flaky),
        (_, Native::Available) => NeedsNativeRun,
        // The sum of several tests can exceed a limit that each of them keeps.
        (_, Native::Failed) if is_group => ByGap(Finding::Together),
        _ if is_group => ByGap(gap),
        (_, Native::Passed) if has_gap => ByGap(gap),
        (_, Native::Passed) => BySeeds(Finding::Differs),
        _ if seeds.has_bad_seed() => BySeeds(Finding::Failing),
        (_, Native::Off) => ByGap(gap),
        (_, Native::Failed) => ByGap(if seeds.passed > 0 { Finding::Flaky } else { Finding::Failing }),
    }
}

/// Classifies the failure of a request search, whose first run has passed. The failing run `is_disturbed` if it has a
/// fault of the search, and `is_broken` if the simulator has failed.
pub const fn classify_request_search(is_disturbed: bool, is_broken: bool, hangs: bool) -> Finding {
    match (is_disturbed, is_broken) {
        (false, _) => Finding::Flaky,
        (true, true) => Finding::Broken,
        (true, false) if hangs => Finding::Hang,
        (true, false) => Finding::Fragile,
    }
}

impl Finding {
    /// Returns the finding after the runs were checked and shrunk. A flaky test can pass its own seeds by luck, and fail only
    /// in a group whose failure `needs_one_test`.
    pub const fn examined(self, has_failure: bool, needs_one_test: bool) -> Self {
        match self {
            Self::Idle => self,
            _ if !has_failure => Self::Passed,
            Self::Together if needs_one_test => Self::Flaky,
            _ => self,
        }
    }

    /// Returns the finding of a shard with these `seeds`, if another shard has a good seed.
    pub fn beside_good_seed(self, seeds: Tally) -> Self {
        if seeds.has_bad_seed() && self != Self::Together { Self::Flaky } else { self }
    }

    /// Returns the obligation that a test with this finding has missed. `denied` are the findings that fail on request.
    pub fn missed(self, denied: &[Self]) -> Option<Obligation> {
        match self {
            Self::Passed | Self::Idle | Self::Slow | Self::Unsupported => {
                denied.contains(&self).then_some(Obligation::Run)
            }
            Self::Hang => Some(Obligation::Hang),
            Self::Inconclusive => Some(Obligation::RealTime),
            Self::Flaky
            | Self::Together
            | Self::Fragile
            | Self::Repeated
            | Self::Broken
            | Self::Failing
            | Self::Differs => Some(Obligation::Run),
        }
    }
}
