//! Identifies a search within its program, so that another process of the same program can reach it.
//!
//! A test may make several searches, and a later one may depend on the result of an earlier one. So a search is
//! identified by its test and its number there. Its worker receives the results of the earlier isolated searches and
//! continues as if it had found them itself. It repeats the earlier searches that were not isolated.

use std::io;
use std::sync::{Mutex, PoisonError};

use serde::{Deserialize, Serialize};

use super::wire::FoundWire;
use crate::search::Found;
use crate::search::subject::Subject;
use tumult_base::VecMap;

/// The result of each search of each test of this process; `None` for searches that a worker repeats.
static RESULTS: Mutex<VecMap<String, Vec<Option<FoundWire>>>> = Mutex::new(VecMap::new());

/// The position of a search in its program.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::search) struct SearchPosition {
    /// The test's name in the harness; `main` for a program without tests; `None` if it is unknown.
    pub(super) test: Option<String>,
    number: usize,
}

/// The first message to a worker: the search that it serves.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(in crate::search) struct Assignment {
    test: String,
    number: usize,
    before: Vec<Option<FoundWire>>,
}

/// The action of a worker that reaches a search.
#[derive(Debug)]
pub(in crate::search) enum WorkerAction {
    /// Serve runs: this is the requested search.
    Serve,
    /// Return this result: the search comes before the requested one.
    Skip(Box<Found>),
    /// Repeat the search: it comes before the requested one, and its result is unknown.
    Search,
}

impl SearchPosition {
    /// Returns the position of the next search in the test that this thread runs.
    pub(in crate::search) fn next(subject: &Subject, in_harness: bool) -> Self {
        // The harness names the thread of each test after the test.
        let thread = || std::thread::current().name().map(str::to_owned);
        let test = if in_harness && !subject.is_standalone { Some(subject.path.clone()) } else { thread() };
        let Some(test) = test else { return Self::unknown() };
        let mut results = RESULTS.lock().unwrap_or_else(PoisonError::into_inner);
        let searches = results.get_or_insert(test.clone(), vec![]);
        searches.push(None);
        Self { number: searches.len() - 1, test: Some(test) }
    }

    /// Returns the position for runs that belong to no search.
    pub(in crate::search) fn unknown() -> Self {
        Self { test: None, number: 0 }
    }

    /// Records the result of this search for workers of later ones.
    pub(in crate::search) fn record(&self, found: &Found) {
        let mut results = RESULTS.lock().unwrap_or_else(PoisonError::into_inner);
        let searches = self.test.clone().map(|test| results.get_or_insert(test, vec![]));
        if let Some(slot) = searches.and_then(|searches| searches.get_mut(self.number)) {
            *slot = Some(FoundWire::of(found));
        }
    }

    /// Returns the first message for a worker of this search.
    pub(super) fn assignment(&self) -> Option<Assignment> {
        let test = self.test.clone()?;
        let results = RESULTS.lock().unwrap_or_else(PoisonError::into_inner);
        let before = results.get(&test).map_or(&[][..], |all| &all[..self.number]).to_vec();
        Some(Assignment { test, number: self.number, before })
    }

    /// Returns the arguments with which a new process of this program reaches this search.
    pub(super) fn arguments(&self) -> Result<Vec<String>, String> {
        match self.test.as_deref() {
            Some("main") => Ok(std::env::args().skip(1).collect()),
            Some(test) => {
                Ok(["--exact", test, "--nocapture", "--include-ignored", "--test-threads=1"].map(str::to_owned).into())
            }
            None => Err("it runs on a thread that belongs to no test; run it in the test function itself".into()),
        }
    }
}

impl Assignment {
    /// Returns what the search at `position` must do in a worker with this assignment.
    ///
    /// # Errors
    /// Returns an error if the program took another path than in the parent process.
    pub(in crate::search) fn worker_action(&self, position: &SearchPosition) -> io::Result<WorkerAction> {
        let here = position.test.as_ref() == Some(&self.test);
        if here && position.number > self.number {
            return Err(io::Error::other("the program has continued after the search"));
        }
        if here && position.number == self.number {
            return Ok(WorkerAction::Serve);
        }
        let before = self.before.get(position.number).cloned().flatten().filter(|_| here);
        Ok(before.map_or(WorkerAction::Search, |wire| WorkerAction::Skip(Box::new(wire.into_found()))))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn worker_skips_earlier_searches_and_serves_its_own() {
        let subject = Subject::free("any");
        let [one, two, three] = [(); 3].map(|()| SearchPosition::next(&subject, false));
        assert_eq!(one.test.as_deref(), std::thread::current().name());
        assert_eq!((two.number, three.number), (one.number + 1, one.number + 2));
        one.record(&Found::nothing());
        let assignment = three.assignment().unwrap();
        assert!(matches!(assignment.worker_action(&one), Ok(WorkerAction::Skip(_))));
        assert!(matches!(assignment.worker_action(&two), Ok(WorkerAction::Search)));
        assert!(matches!(assignment.worker_action(&three), Ok(WorkerAction::Serve)));
        assert!(assignment.worker_action(&SearchPosition::next(&subject, false)).is_err());
        assert!(matches!(assignment.worker_action(&SearchPosition::unknown()), Ok(WorkerAction::Search)));
    }

    #[test]
    fn search_on_an_unnamed_thread_has_no_worker() {
        let position = std::thread::spawn(|| SearchPosition::next(&Subject::free("any"), false)).join().unwrap();
        assert!(position.assignment().is_none());
        assert!(position.arguments().unwrap_err().contains("in the test function itself"));
    }
}
