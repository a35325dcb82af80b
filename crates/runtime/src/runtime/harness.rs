//! [`Harness`]: all that the simulation knows about the threads of libtest.

use serde::{Deserialize, Serialize};

/// The tests of a process. The main thread of libtest starts one thread for each of them, in their order.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Harness {
    /// The names of the tests that run; none for a plain program.
    pub tests: Vec<String>,
    /// Whether a harness selects them. A doctest is a program of its own.
    pub is_present: bool,
}

impl Harness {
    /// The main thread and that of one test.
    const THREADS: u32 = 2;

    /// Returns whether a process with this number of threads has more than a single test needs.
    pub const fn has_further_threads(threads: u32) -> bool {
        threads > Self::THREADS
    }

    /// Returns whether a thread may run a test function. With several tests, their own threads take numbers in between.
    pub const fn may_run_test(&self, number: u32) -> bool {
        number < Self::THREADS || self.tests.len() > 1
    }

    /// Returns the test of the `nth` thread that the main one has started. Linux keeps only 15 bytes of the thread's `name`.
    pub fn test_of(&self, nth: usize, name: &str) -> Option<&String> {
        self.tests.get(nth).filter(|test| test.starts_with(name))
    }
}
