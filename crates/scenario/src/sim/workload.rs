//! Workloads that are drawn from a `proptest` strategy and shrink with it.

use serde::{Deserialize, Serialize};

use tumult_base::{Seed, Step};

/// The result of drawing one workload.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DrawnWorkload {
    /// Number of operations after shrinking.
    pub operations: usize,
    /// Number of operations before shrinking.
    pub(crate) drawn: usize,
    /// Whether the last shrinking step was possible.
    pub stepped: bool,
    /// The text of the first operations.
    pub shown: Vec<String>,
    /// The seeds and the steps that come closest to [`wanted_workload`](super::SearchOptions::wanted_workload), the best first.
    pub similar: Vec<(Seed, Vec<Step>)>,
}

#[cfg(feature = "proptest")]
mod drawn {
    use std::cmp::Reverse;
    use std::fmt::Debug;

    use proptest::collection::{SizeRange, vec};
    use proptest::strategy::{Strategy, ValueTree};
    use proptest::test_runner::{Config, Reason, RngAlgorithm, TestRng, TestRunner};

    use super::DrawnWorkload;
    use crate::sim::{OperationPattern, Sim};
    use tumult_base::{Key, Seed, Step};

    /// Maximum number of operations that a report lists.
    const SHOWN_MAX: usize = 20;
    /// Number of operations that are drawn in search of pinned ones. None of them runs.
    const DRAWN_MAX: usize = 50_000;
    /// Number of workloads that this search returns.
    const SIMILAR_MAX: usize = 12;
    /// Maximum number of steps that shorten each of them.
    const STEPS_MAX: usize = 400;

    /// Draws the workload with this `number` of a seed.
    fn draw<S: Strategy>(strategy: &S, seed: Seed, number: usize) -> Result<S::Tree, Reason> {
        let mut bytes = [0; 32];
        Key::root(seed).child("workload").numbered(number as u64).stream().fill(&mut bytes);
        let config = Config { failure_persistence: None, ..Config::default() };
        strategy.new_tree(&mut TestRunner::new_with_rng(config, TestRng::from_seed(RngAlgorithm::ChaCha, &bytes)))
    }

    /// Returns whether the step was possible.
    fn take(step: Step, tree: &mut impl ValueTree) -> bool {
        match step {
            Step::Simplify => tree.simplify(),
            Step::Complicate => tree.complicate(),
        }
    }

    /// Finds workloads that contain the `wanted` operations, and shrinks the others away. Only the strategy makes them, so
    /// they keep its preconditions.
    fn similar<T: Debug>(
        strategy: &impl Strategy<Value = Vec<T>>,
        number: usize,
        wanted: &OperationPattern,
    ) -> Vec<(Seed, Vec<Step>)> {
        let score = |operations: Vec<T>| {
            let drawn = OperationPattern::of(operations.iter().map(|it| format!("{it:?}")));
            (wanted.best_match(&drawn), Reverse(operations.len()))
        };
        let (mut all, mut drawn) = (vec![], 0);
        while drawn < DRAWN_MAX {
            let seed = Seed(all.len() as u64);
            let Ok(tree) = draw(strategy, seed, number) else { break };
            let operations = tree.current();
            drawn += operations.len() + 1;
            all.push((score(operations), seed));
        }
        all.sort_by_key(|(score, ..)| Reverse(*score));
        let shrunk = all.into_iter().take(SIMILAR_MAX).filter_map(|(mut best, seed)| {
            let mut tree = draw(strategy, seed, number).ok()?;
            let (mut steps, mut kept, mut next) = (vec![], 0, Step::Simplify);
            while steps.len() < STEPS_MAX && take(next, &mut tree) {
                steps.push(next);
                let now = score(tree.current());
                next = if now >= best { Step::Simplify } else { Step::Complicate };
                if now > best {
                    (best, kept) = (now, steps.len());
                }
            }
            steps.truncate(kept);
            Some((seed, steps))
        });
        shrunk.collect()
    }

    impl Sim {
        /// Generates the operations of this run from the seed, using a `proptest` strategy such as
        /// `proptest::collection::vec(operation(), 1..50)`. If the run fails, the operations are shrunk as the strategy
        /// defines, and the report lists those that remain.
        ///
        /// The result depends only on the seed and on the number of workloads generated before.
        ///
        /// # Panics
        /// Panics if the strategy produces no value.
        #[track_caller]
        pub fn workload<T: Debug>(&mut self, strategy: impl Strategy<Value = Vec<T>>) -> Vec<T> {
            let number = self.workloads.len();
            let mut tree = match draw(&strategy, self.config.seed, number) {
                Ok(tree) => tree,
                Err(why) => panic!("failed to generate a workload: {why}; loosen the strategy's filters"),
            };
            let drawn = tree.current().len();
            let mut stepped = true;
            for step in self.config.choices.workloads.get(number).into_iter().flatten() {
                stepped = take(*step, &mut tree);
            }
            let operations = tree.current();
            // Each run formats them, because a recorded run must allocate the same memory as any other.
            let shown = operations.iter().take(SHOWN_MAX).map(|it| format!("{it:?}")).collect();
            let wanted = self.config.search.wanted_workload.as_ref().filter(|(of, _)| *of == number);
            let similar = wanted.map_or_default(|(_, wanted)| similar(&strategy, number, wanted));
            self.workloads.push(DrawnWorkload { operations: operations.len(), drawn, stepped, shown, similar });
            operations
        }

        /// Generates `length` operations like [`workload`](Self::workload), and distributes them among a random number
        /// of clients, from one to `most`. So both the length and the concurrency of the workload vary from seed to
        /// seed.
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
            assert!(most > 0, "failed to generate a workload for at most 0 clients: allow at least one");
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
