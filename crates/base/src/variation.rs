//! [`Variation`]: the ways in which the runs of an ordinary test differ, besides their schedules and their random bytes.
//!
//! A run records each one as a [`Fired`] hit with its value. So a token contains them, shrinking removes those that a failure
//! does not need, and a token without them repeats a run without them.

use crate::{Choices, Fired};

/// Among the hits of a run's choices, the site that leaves all hits but the variations to the seed.
const OTHERS: &str = "~others";

/// One way in which a run differs from the plainest one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Variation {
    /// The calendar time at the start is later by this many nanoseconds.
    StartTime(u64),
    /// Directories list their entries in the order that this number selects.
    DirectoryOrder(u64),
    /// Threads also switch at atomic operations, once their process has this many threads.
    Atomics(u64),
    /// Threads often stall, for at most this many milliseconds.
    SlowThreads(u64),
    /// The test whose name has this hash runs in the process.
    Test(u64),
    /// The harness runs this many tests at a time.
    TestThreads(u64),
    /// The process gets the variable of the real shell whose name has this hash.
    Variable(u64),
}

impl Variation {
    const KINDS: [fn(u64) -> Self; 7] = [
        Self::StartTime,
        Self::DirectoryOrder,
        Self::Atomics,
        Self::SlowThreads,
        Self::Test,
        Self::TestThreads,
        Self::Variable,
    ];

    /// Returns the name in tokens, and the value.
    const fn parts(self) -> (&'static str, u64) {
        match self {
            Self::StartTime(value) => ("~clock", value),
            Self::DirectoryOrder(value) => ("~directories", value),
            Self::Atomics(value) => ("~atomics", value),
            Self::SlowThreads(value) => ("~slow-threads", value),
            Self::Test(value) => ("~test", value),
            Self::TestThreads(value) => ("~test-threads", value),
            Self::Variable(value) => ("~variable", value),
        }
    }

    /// Returns the hit that records it.
    pub fn fired(self) -> Fired {
        let (site, hit) = self.parts();
        Fired { site: site.to_owned(), process: String::new(), hit }
    }

    /// Returns the variation that a hit records, if any.
    pub fn of(fired: &Fired) -> Option<Self> {
        Self::KINDS.into_iter().map(|kind| kind(fired.hit)).find(|it| it.parts().0 == fired.site)
    }

    /// Returns whether it changes the arguments or the variables of the program. The others apply once it is loaded.
    pub const fn changes_inputs(self) -> bool {
        matches!(self, Self::Test(_) | Self::TestThreads(_) | Self::Variable(_))
    }

    /// Describes the kind in a report.
    pub const fn words(self) -> &'static str {
        match self {
            Self::StartTime(_) => "the time of the start",
            Self::DirectoryOrder(_) => "the order of a directory",
            Self::Atomics(_) => "switches at atomic operations",
            Self::SlowThreads(_) => "slow threads",
            Self::Test(_) => "a test of the same binary",
            Self::TestThreads(_) => "tests that run in parallel",
            Self::Variable(_) => "a variable of the shell",
        }
    }
}

/// The parts of [`Choices`] that only tumult's own crates use.
#[doc(hidden)]
pub trait VariedChoices {
    /// Returns the choices of a run with these variations, whose seed makes all other decisions.
    fn varied(variations: &[Variation]) -> Self;

    /// Returns the variations of the run.
    fn variations(&self) -> Vec<Variation>;

    /// Returns the choices that also apply to a start-up whose random decisions are left to its seed.
    fn of_start_up(&self) -> Self;

    /// Returns the only hits that may fire; `None` if the seed decides.
    fn allowed_hits(&self) -> Option<&Vec<Fired>>;
}

impl VariedChoices for Choices {
    fn varied(variations: &[Variation]) -> Self {
        let others = Fired { site: OTHERS.to_owned(), process: String::new(), hit: 0 };
        let hits = variations.iter().map(|it| it.fired()).chain([others]);
        Self { buggify: (!variations.is_empty()).then(|| hits.collect()), ..Self::default() }
    }

    fn variations(&self) -> Vec<Variation> {
        self.buggify.iter().flatten().filter_map(Variation::of).collect()
    }

    fn of_start_up(&self) -> Self {
        let inputs: Vec<_> = self.variations().into_iter().filter(|it| it.changes_inputs()).collect();
        let (edges, branch) = (self.edges, self.branch);
        let (absent, workloads) = (self.absent.clone(), self.workloads.clone());
        Self { edges, absent, workloads, branch, ..Self::varied(&inputs) }
    }

    fn allowed_hits(&self) -> Option<&Vec<Fired>> {
        self.buggify.as_ref().filter(|hits| hits.iter().all(|hit| hit.site != OTHERS))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_variation_is_read_back_from_its_hit() {
        let all = Variation::KINDS.map(|kind| kind(7));
        let choices = Choices::varied(&all);
        assert_eq!((choices.variations(), choices.allowed_hits()), (all.to_vec(), None));
    }
}
