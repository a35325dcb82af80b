//! [`Verdict`]: the result of a plain `#[test]` or a program, which tumult-simulator classifies and the command reads.

use serde::{Deserialize, Serialize};
use tumult_base::judge::Obligation;
use tumult_runtime::runtime::executables::STRESS_CALLS;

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

/// Classifies the failure of a request search, whose first run has passed. The failing run `is_disturbed` if it has a
/// fault of the search, and `is_broken` if the simulator has failed.
pub(super) const fn classify_request_search(is_disturbed: bool, is_broken: bool, hangs: bool) -> Finding {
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

#[cfg(test)]
mod tests {
    use super::*;

    /// Counts seeds by the first letters of their endings.
    fn tally(letters: &str) -> Tally {
        let [passed, failed, overran, unsupported, broken, long, slow, stuck] =
            ['p', 'f', 'o', 'u', 'b', 'l', 's', 'h'].map(|letter| letters.matches(letter).count() as u64);
        Tally { passed, failed, overran, unsupported, broken, long, slow, stuck, calls: 0 }
    }

    #[test]
    fn findings_are_revised_and_become_obligations() {
        use Finding::{Differs, Flaky, Passed, Slow, Together, Unsupported};
        assert_eq!([Flaky.examined(false, false), Slow.examined(true, true)], [Passed, Slow]);
        assert_eq!([false, true].map(|needs_one| Together.examined(true, needs_one)), [Together, Flaky]);
        assert_eq!([Differs, Together].map(|it| it.beside_good_seed(tally("f"))), [Flaky, Together]);
        assert_eq!(Unsupported.beside_good_seed(tally("u")), Unsupported);
        let missed = [Passed, Unsupported, Slow, Flaky, Finding::Inconclusive].map(|it| it.missed(&[Slow]));
        assert_eq!(missed, [None, None, Some(Obligation::Run), Some(Obligation::Run), Some(Obligation::RealTime)]);
        assert_eq!(tally("pffooobbbbul").failures(), 9);
        let is_stress_test = |calls| Tally { calls, ..Tally::default() }.is_stress_test();
        assert_eq!([STRESS_CALLS - 1, STRESS_CALLS].map(is_stress_test), [false, true]);
    }

    #[test]
    fn only_a_disturbed_run_makes_a_test_fragile() {
        let findings =
            [(true, false), (false, false), (true, true)].map(|it| classify_request_search(it.0, it.1, false));
        assert_eq!(findings, [Finding::Fragile, Finding::Flaky, Finding::Broken]);
        assert_eq!(classify_request_search(true, false, true), Finding::Hang);
    }
}
