//! Replays the pinned runs of a test before any seed is tried.
//!
//! A pinned run that fails ends the search and is reported like any other failure. A pinned run that passes is
//! mentioned and stays pinned: a token cannot tell whether the defect was fixed or the code now merely takes another
//! path.

use std::sync::Arc;
use std::time::Instant;

use super::builder::Search;
use super::found::Found;
use super::regressions::Regressions;
use super::runner::Runner;
use super::token::Token;
use tumult_base::{Error, OrPanic as _};

impl Search {
    /// Adds pinned runs, which the search replays first.
    pub(super) fn with_pinned(mut self, pinned: Regressions) -> Self {
        self.pinned = pinned.with_locations().collect();
        self
    }

    /// Replays the pinned runs and returns the result of the first one that fails. They use the same isolation as the
    /// other runs of the search. Each one that passes adds to the `notes`.
    #[track_caller]
    pub(super) fn replay_pinned(&self, runner: &Runner<'_>, notes: &mut Vec<String>) -> Option<Found> {
        self.pinned.iter().find_map(|(place, token)| {
            let one = self.of_pinned(place, token).or_panic();
            let runner = Runner {
                test: runner.test,
                config: one.config.clone(),
                strategy: one.strategy,
                jobs: 1,
                deadline: None,
                stops_at_failure: true,
                isolator: Arc::clone(&runner.isolator),
            };
            let mut found = one.run_all(&runner, Instant::now());
            notes.append(&mut found.notes);
            // Its plan is an old one, so it says nothing about the faults that the test declares today.
            self.state.ledger().add(std::mem::take(&mut found.ledger).only_final_misses());
            found.failure().is_some().then_some(found)
        })
    }

    fn of_pinned(&self, place: &str, token: &Token) -> Result<Self, Error> {
        let alone = Self { pinned: vec![], ..self.clone() };
        let mut one = alone.replayed(token.clone())?;
        one.pinned_at = Some(place.to_owned());
        // The report must be about the run that the file has.
        one.was_explained = true;
        Ok(one)
    }
}
