//! Workloads that are drawn from a `proptest` strategy and shrink with it.

use serde::{Deserialize, Serialize};

/// The result of drawing one workload.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DrawnWorkload {
    /// Number of operations after shrinking.
    pub operations: usize,
    /// Number of operations before shrinking.
    pub(crate) drawn: usize,
    /// Whether the last shrinking step was possible.
    pub stepped: bool,
}

#[cfg(feature = "proptest")]
mod drawn {
    use std::fmt::Debug;

    use proptest::collection::{SizeRange, vec};
    use proptest::strategy::{Strategy, ValueTree as _};
    use proptest::test_runner::{Config, RngAlgorithm, TestRng, TestRunner};

    use super::DrawnWorkload;
    use crate::sim::Sim;
    use tumult_base::{Key, Step, Stream};

    impl Sim {
        /// Draws the operations of this run from the seed, by a `proptest` strategy such as
        /// `proptest::collection::vec(operation(), 1..50)`. If the run fails, the operations are shrunk as the strategy
        /// defines, and the report says how many remain.
        ///
        /// The result depends only on the seed and on the number of workloads drawn before.
        ///
        /// # Panics
        /// Panics if the strategy produces no value.
        #[track_caller]
        pub fn workload<T: Debug>(&mut self, strategy: impl Strategy<Value = Vec<T>>) -> Vec<T> {
            let number = self.workloads.len();
            let key = Key::root(self.config.seed).child("workload").numbered(number as u64);
            let mut bytes = [0; 32];
            let mut stream: Stream = key.stream();
            stream.fill(&mut bytes);
            let config = Config { failure_persistence: None, ..Config::default() };
            let mut runner = TestRunner::new_with_rng(config, TestRng::from_seed(RngAlgorithm::ChaCha, &bytes));
            let mut tree = match strategy.new_tree(&mut runner) {
                Ok(tree) => tree,
                Err(why) => panic!("failed to draw a workload: {why}; loosen the strategy's filters"),
            };
            let drawn = tree.current().len();
            let mut stepped = true;
            for step in self.config.choices.workloads.get(number).into_iter().flatten() {
                stepped = match step {
                    Step::Simplify => tree.simplify(),
                    Step::Complicate => tree.complicate(),
                };
            }
            let operations = tree.current();
            self.workloads.push(DrawnWorkload { operations: operations.len(), drawn, stepped });
            operations
        }

        /// Draws `length` operations like [`workload`](Self::workload), and deals them to a drawn number of clients,
        /// from one to `most`. So both the length and the concurrency of the workload vary from seed to seed.
        ///
        /// ```
        /// use tumult_sim::Sim;
        ///
        /// let draw = |seed: u64| Sim::new(seed).concurrent_workload(3, 10, 0..9_u8);
        /// for clients in 1..=3 {
        ///     assert!((0..30).any(|seed| draw(seed).len() == clients));
        /// }
        /// assert!((0..30).all(|seed| draw(seed).len() <= 3 && draw(seed).concat().len() == 10));
        /// ```
        ///
        /// # Panics
        /// Panics if `most` is 0, or if the strategy produces no value.
        #[track_caller]
        pub fn concurrent_workload<T: Debug>(
            &mut self,
            most: usize,
            length: impl Into<SizeRange>,
            operation: impl Strategy<Value = T>,
        ) -> Vec<Vec<T>> {
            assert!(most > 0, "failed to draw a workload for at most 0 clients: allow at least one");
            let key = Key::root(self.config.seed).child("clients").numbered(self.workloads.len() as u64);
            let count = 1 + key.stream().below(most as u64) as usize;
            let mut clients: Vec<Vec<T>> = (0..count).map(|_| vec![]).collect();
            // Each operation has its own client, so that removing one does not move the others.
            for (client, operation) in self.workload(vec((0..count, operation), length)) {
                clients[client].push(operation);
            }
            clients
        }
    }
}
