//! Runs a test that has two names once under nextest, which starts a process for each name.
//!
//! The name that starts first runs the test and has its result. The two processes share a locked file.

use std::fs::{self, File};
use std::io::{self, Seek as _, Write as _};

use serde::{Deserialize, Serialize};

use super::environment::Environment;
use super::{Subject, artifacts, worker};

/// One of the two names of a test.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Name {
    First,
    Second,
}

/// The last execution of a test.
#[derive(Debug, Serialize, Deserialize)]
struct Execution {
    attempt: String,
    name: Name,
}

/// The right to run a test.
#[derive(Debug)]
pub(crate) struct Claim {
    /// A retry under one name must not write its results while the other name writes its own.
    _lock: Option<File>,
}

impl Claim {
    /// Returns `None` if the test has run under its other name, after waiting for the end of that run.
    pub(crate) fn request(subject: &Subject, name: Name) -> Option<Self> {
        // The parent of a worker holds the lock.
        let attempt = attempt_of_nextest().filter(|_| !worker::is_worker());
        // Without the file, both names run the test.
        let Some((attempt, mut file)) = attempt.and_then(|attempt| Some((attempt, locked_file(subject).ok()?))) else {
            return Some(Self { _lock: None });
        };
        let last = io::read_to_string(&file).ok().and_then(|text| serde_json::from_str::<Execution>(&text).ok());
        if last.is_some_and(|last| last.attempt == attempt && last.name != name) {
            return None;
        }
        // After an error, the other name finds no record, and runs the test itself.
        if file.set_len(0).and_then(|()| file.rewind()).is_ok() {
            _ = file
                .write_all(&serde_json::to_vec(&Execution { attempt, name }).expect("an execution is serializable"));
        }
        Some(Self { _lock: Some(file) })
    }
}

/// Identifies the run of nextest, and the retry or repetition within it.
fn attempt_of_nextest() -> Option<String> {
    let [run, retry, round] =
        ["NEXTEST_RUN_ID", "NEXTEST_ATTEMPT", "NEXTEST_STRESS_CURRENT"].map(|name| std::env::var(name).ok());
    Some([run?, retry.unwrap_or_default(), round.unwrap_or_default()].join(" "))
}

fn locked_file(subject: &Subject) -> io::Result<File> {
    let folder = artifacts::folder(subject, Environment::of_process().ok().and_then(|env| env.out).as_deref());
    fs::create_dir_all(&folder)?;
    let path = folder.join(format!("nextest-{}.lock", subject.own_crate()));
    let file = File::options().read(true).write(true).create(true).truncate(false).open(path)?;
    file.lock()?;
    Ok(file)
}
