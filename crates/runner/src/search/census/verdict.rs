//! [`Verdict`]: the judgement of an ordinary test, and the results of the seeds from which it follows.

use serde::{Deserialize, Serialize};

use tumult_runtime::runtime::executables::STRESS_CALLS;

/// The judgement of an ordinary test, in its result file.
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
    /// The run that was pinned or asked for fails.
    Repeated,
    /// The simulator itself has failed in a seed.
    Broken,
    /// No seed passes, and neither does the native run, if there was one.
    Failing,
    /// All seeds fail, but the native run passes.
    Differs,
    /// Seeds fail only if threads stall. It counts as failed only on request.
    Slow,
    /// The simulation cannot run the test. It counts as failed only on request.
    Unsupported,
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
    /// The number of passing seeds that fail with slow threads.
    #[serde(default)]
    pub slow: u64,
    /// The most system calls in one seed.
    #[serde(default)]
    pub calls: u64,
}

impl Tally {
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
            Self { failed: 0, overran: 0, unsupported: 0, slow: 1.., .. } => Some(Finding::Slow),
            Self { failed: 0, overran: 0, unsupported: 0, .. } => Some(Finding::Passed),
            _ => None,
        }
    }
}
