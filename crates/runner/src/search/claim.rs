//! Runs a test that has two names once: the name that starts first runs it, and the other one waits for its result.
//!
//! `cargo test` runs both names in one process. nextest starts a process for each, so these share a locked file.

use std::fs::{self, File};
use std::io::{self, Seek as _, Write as _};
use std::sync::{Mutex, MutexGuard, PoisonError};

use serde::{Deserialize, Serialize};

use super::environment::Environment;
use super::{Status, Subject, artifacts, worker};
use tumult_base::VecMap;

/// One of the two names of a test.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Name {
    First,
    Second,
}

/// The last execution of a test.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Execution {
    attempt: Option<String>,
    name: Name,
    status: Status,
}

/// The locked place of that record.
#[derive(Debug)]
enum Store {
    Memory(MutexGuard<'static, Option<Execution>>),
    File(File),
}

/// The right to run a test. The test counts as failed until [`pass`](Self::pass) is called, so a crash is a failure too.
#[derive(Debug)]
pub(crate) struct Claim(Store, Execution);

/// The name that runs a test.
#[derive(Debug)]
pub(crate) enum Owner {
    This(Claim),
    /// The other name has run it, with this result.
    Other(Status),
}

impl Claim {
    /// Waits while the test runs under its other name.
    pub(crate) fn request(subject: &Subject, name: Name) -> Owner {
        // The parent of a worker holds the lock.
        let attempt = attempt_of_nextest().filter(|_| !worker::is_worker());
        // Without the file, both names run the test.
        let file = attempt.as_ref().and_then(|_| Store::in_file(subject).ok());
        let mut store = file.unwrap_or_else(|| Store::in_memory(subject));
        if let Some(other) = store.read().filter(|it| it.attempt == attempt && it.name != name) {
            return Owner::Other(other.status);
        }
        let execution = Execution { attempt, name, status: Status::Failed };
        store.write(execution.clone());
        Owner::This(Self(store, execution))
    }

    /// Records that the test has passed.
    pub(crate) fn pass(mut self) {
        self.0.write(Execution { status: Status::Passed, ..self.1 });
    }
}

/// Identifies the run of nextest, and the retry or repetition within it.
fn attempt_of_nextest() -> Option<String> {
    let [run, retry, round] =
        ["NEXTEST_RUN_ID", "NEXTEST_ATTEMPT", "NEXTEST_STRESS_CURRENT"].map(|it| std::env::var(it).ok());
    Some([run?, retry.unwrap_or_default(), round.unwrap_or_default()].join(" "))
}

impl Store {
    fn in_memory(subject: &Subject) -> Self {
        static ALL: Mutex<VecMap<String, &Mutex<Option<Execution>>>> = Mutex::new(VecMap::new());
        let mut all = ALL.lock().unwrap_or_else(PoisonError::into_inner);
        let own = all.get(&subject.id).copied().unwrap_or_else(|| Box::leak(Box::default()));
        all.insert(subject.id.clone(), own);
        drop(all);
        Self::Memory(own.lock().unwrap_or_else(PoisonError::into_inner))
    }

    fn in_file(subject: &Subject) -> io::Result<Self> {
        let folder = artifacts::folder(subject, Environment::of_process().ok().and_then(|it| it.out).as_deref());
        fs::create_dir_all(&folder)?;
        let path = folder.join(format!("nextest-{}.lock", subject.own_crate()));
        let file = File::options().read(true).write(true).create(true).truncate(false).open(path)?;
        file.lock()?;
        Ok(Self::File(file))
    }

    fn read(&self) -> Option<Execution> {
        match self {
            Self::Memory(last) => (**last).clone(),
            Self::File(file) => serde_json::from_str(&io::read_to_string(file).ok()?).ok(),
        }
    }

    fn write(&mut self, execution: Execution) {
        match self {
            Self::Memory(last) => **last = Some(execution),
            // After an error, the other name finds no record, and runs the test itself.
            Self::File(file) => {
                if file.set_len(0).and_then(|()| file.rewind()).is_ok() {
                    _ = file.write_all(&serde_json::to_vec(&execution).expect("an execution is serializable"));
                }
            }
        }
    }
}
