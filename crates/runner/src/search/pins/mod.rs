//! Replays the pinned runs of a test before any seed is tried.
//!
//! A pinned run that fails ends the search, and is reported like any other failure. If it passes with another trace, the bug may
//! be fixed, or the run may only miss it now. `nearby` then repeats its `situation` in the changed code.

mod file;
mod fingerprint;
mod nearby;
mod orphans;
mod situation;

use std::cell::LazyCell;
use std::ops::ControlFlow::{Break, Continue};
use std::path::PathBuf;
use std::time::Instant;

use super::announce::fail;
use super::builder::Search;
use super::environment::Environment;
use super::found::{Found, PassedRun};
use super::runner::Runner;
use super::subject::Subject;
use super::token::Token;
use crate::text::visible;
use nearby::{Caught, Nearby};
use tumult_base::judge::Obligation;
use tumult_scenario::sim::SimConfig;

pub use file::Regressions;
pub(super) use file::file_name;
pub use orphans::orphaned_pins;
pub(super) use orphans::{listed_tests, report_orphans_once};
pub(super) use situation::Situation;

/// Returns the folder with the pinned runs of a test.
pub(super) fn folder(subject: &Subject, env: &Environment) -> PathBuf {
    Regressions::folder(&subject.manifest_dir, &subject.package, env.regressions.as_deref())
}

/// The results of pins that do not fail their test.
#[derive(Debug, Default)]
pub(super) struct PassedPins {
    /// One run for each pin that still reaches its situation.
    pub(super) runs: Vec<PassedRun>,
    pub(super) notes: Vec<String>,
}

impl Search {
    /// Replays the pinned runs, with the same isolation as the other runs of the search.
    ///
    /// # Errors
    /// Returns the result of the first one that fails.
    #[track_caller]
    pub(super) fn replay_pinned(&self, runner: &Runner<'_>) -> Result<PassedPins, Box<Found>> {
        let mut passed = PassedPins::default();
        let without_pins = LazyCell::new(|| Self { pinned: vec![], ..self.clone() });
        // For a failure mode, `auto` begins with the pins, and continues with the cases like them.
        for (place, token) in self.pinned.iter().filter(|_| !self.bounds.is_auto() || self.bug.is_none()) {
            let token = Token { test: self.subject.id.clone(), ..token.clone() };
            let alone = Self { pinned_at: Some(place.clone()), ..Self::clone(&without_pins) };
            let replay = alone
                .replayed(token.clone())
                .unwrap_or_else(|error| fail(visible(&format!("error: {place}: {error}"))));
            let mut nearby = Nearby::new(runner, &token, &replay.config);
            // An exhaustive search tries all nearby runs itself, and no others are within its bounds.
            let caught =
                self.state.while_doing("replaying pinned runs", || nearby.search(!self.bounds.is_exhaustive()));
            self.state.ledger().add(std::mem::take(&mut nearby.ledger));
            // Models have the same runs on all architectures. Unmodified programs, whose runs are isolated, do not.
            let foreign = token.other_architecture().filter(|_| !nearby.has_same_trace && runner.isolator.is_on());
            let remark = foreign.as_ref().map_or_default(|why| format!(" ({why})"));
            let is_missed = caught.is_continue();
            match caught {
                Break(Caught::Failure(config)) => return Err(Box::new(replay.report_pinned(runner, *config, place))),
                Break(Caught::Symptom(run)) => passed.runs.push(run),
                Continue(()) if nearby.is_out_of_time() => {
                    passed.notes.push(format!("the time budget ended the search near {place}"));
                    passed.runs.extend(nearby.conclusion().map(|(run, _)| run));
                }
                Continue(()) => match nearby.conclusion() {
                    Ok((run, how)) => {
                        passed.runs.push(run);
                        passed.notes.push(format!("passed: {place}{remark} no longer fails and stays pinned; {how}"));
                    }
                    Err(why) => self.state.ledger().miss(Obligation::Pin, place, &|| format!("{place}{remark} {why}")),
                },
            }
            if let Some(why) = foreign.filter(|_| is_missed) {
                let text =
                    || format!("{place} finds nothing, but may miss its bug: {why}; pin the bug on this architecture");
                self.state.ledger().miss(Obligation::Pin, place, &text);
            }
        }
        Ok(passed)
    }

    /// Reports the failure of this replay, or of the nearby run with the settings `failing`.
    fn report_pinned(mut self, runner: &Runner<'_>, failing: SimConfig, place: &str) -> Found {
        // The report of the pinned run must be about that run, but a nearby one is shrunk.
        self.was_explained = failing == self.config;
        if !self.was_explained {
            self.warnings.push(match &self.other_architecture {
                Some(why) => format!("the pinned run passes, but this nearby run fails: {why}"),
                None => "the code has changed, and the pinned run passes, but this nearby run fails".to_owned(),
            });
            self.expected = None;
        }
        let runner = Runner { config: failing, strategy: self.strategy, jobs: 1, ..runner.without_deadline() };
        let mut found = self.seed(runner.config.seed).run_all(&runner, Instant::now());
        if found.failed.is_none() {
            let why =
                || format!("a run for {place} failed, but passed when it was repeated: the test is not deterministic");
            found.ledger.miss(Obligation::Run, "", &why);
        }
        found
    }
}
