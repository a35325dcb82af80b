//! [`Progress`]: the saved state from which an interrupted search continues.
//!
//! Besides that state, the file has the identity of the search: its test, its bounds, the trace of its first run, and the
//! contents of the test program and of the real files that it uses. Their times do not count, so a fresh checkout continues.
//! If the identity differs, the search starts from the beginning. A finished search removes the file.

use std::cell::OnceCell;
use std::collections::BTreeSet;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use serde::de::{DeserializeOwned, IgnoredAny};
use serde::{Deserialize, Serialize};

use crate::search::token::checksum;
use crate::secrets::masked_record;
use tumult_base::stable_hash;
use tumult_journal::atomic_file;
use tumult_journal::input::{self, Limit};
use tumult_runtime::runtime::executables::PROCESSOR;
use tumult_scenario::sim::RunOutcome;

/// Name of the file in the folder of the test's artifacts.
const FILE: &str = "exhaustive.progress";
/// Interval between two updates of the file.
const INTERVAL: Duration = Duration::from_secs(1);

/// The contents of the file.
#[derive(Debug, Serialize, Deserialize)]
struct Saved<T> {
    identity: String,
    state: T,
}

/// The progress of one search.
#[derive(Debug)]
pub(super) struct Progress {
    path: Option<PathBuf>,
    identity: String,
    /// The real files and directories of the search.
    inputs: Vec<PathBuf>,
    /// The hash of their contents. Most searches end before they need it.
    version: OnceCell<u64>,
    updated: Instant,
}

impl Progress {
    /// Creates the progress of a search. Without a folder, nothing is saved.
    pub(super) fn new(folder: Option<&Path>, identity: &str, first: &RunOutcome) -> Self {
        let used = first.executables.files.iter().chain(&first.executables.inputs).filter(|path| *path != PROCESSOR);
        let inputs = used.map(PathBuf::from).chain(std::env::current_exe()).collect();
        let (path, identity) = (folder.map(|folder| folder.join(FILE)), format!("{identity} {}", first.trace));
        Self { path, identity, inputs, version: OnceCell::new(), updated: Instant::now() }
    }

    /// Returns the identity of the search, with the version of its files.
    fn identity(&self) -> String {
        let version = self.version.get_or_init(|| {
            let artifacts = self.path.as_ref().and_then(|path| path.ancestors().nth(3)?.canonicalize().ok());
            let paths: BTreeSet<PathBuf> = self.inputs.iter().filter_map(|path| path.canonicalize().ok()).collect();
            paths.iter().map(|path| version(path, artifacts.as_deref())).fold(0, u64::wrapping_add)
        });
        format!("{} {version:x}", self.identity)
    }

    /// Returns the state that an interrupted search has saved.
    pub(super) fn load<T: DeserializeOwned>(&self) -> Option<T> {
        let path = self.path.as_ref()?;
        let read = input::read_optional(path, Limit::RESULT).transpose()?;
        let checked = read.and_then(|text| Ok(serde_json::from_str::<IgnoredAny>(&text).map(|_| text)?));
        let text = checked
            .inspect_err(|error| {
                let path = path.display();
                eprintln!(
                    "note: an interrupted search starts from the beginning, because `{path}` is unreadable: {error}"
                );
            })
            .ok()?;
        let saved = serde_json::from_str::<Saved<T>>(&text).ok().filter(|saved| saved.identity == self.identity());
        if saved.is_none() {
            eprintln!(
                "note: an interrupted search starts from the beginning, because the test program, its files or the bounds \
                 have changed since"
            );
        }
        saved.map(|saved| saved.state)
    }

    /// Keeps the last state of a round. Without one, nothing is left to continue.
    pub(super) fn end(&mut self, state: Option<impl Serialize>) {
        match state {
            Some(state) => self.save(state),
            // Usually there is no such file.
            None => drop(self.path.as_ref().map(fs::remove_file)),
        }
    }

    /// Saves the state after a case, at most once in each interval.
    pub(super) fn update(&mut self, state: impl Serialize) {
        if self.updated.elapsed() >= INTERVAL {
            self.save(state);
        }
    }

    fn save(&mut self, state: impl Serialize) {
        let Some(path) = &self.path else { return };
        self.updated = Instant::now();
        let json = serde_json::to_string(&Saved { identity: self.identity(), state }).expect("it is serializable");
        if let Err(error) = atomic_file::replace(path, masked_record(&json).as_bytes()) {
            eprintln!("note: {error}; an interrupted search will start from the beginning");
            self.path = None;
        }
    }
}

/// Returns a number that changes with the name or the contents of a file, or of any file below a directory, except for the
/// `artifacts` of tests.
fn version(path: &Path, artifacts: Option<&Path>) -> u64 {
    if Some(path) == artifacts || path.ends_with(".git") {
        return 0;
    }
    let entries = (!path.is_symlink()).then(|| fs::read_dir(path).ok()).flatten().into_iter().flatten().flatten();
    let below = entries.map(|entry| version(&entry.path(), artifacts)).fold(0, u64::wrapping_add);
    // Opening a named pipe would block.
    let contents = path.is_file().then(|| File::open(path).and_then(checksum).ok());
    stable_hash(format!("{:?} {below} {contents:?}", path.file_name()).as_bytes())
}
