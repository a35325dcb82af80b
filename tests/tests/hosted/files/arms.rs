//! Runs a case as an unmodified program in the simulation and on the real system, and compares the two logs.

use std::fmt::Debug;
use std::io;
use std::path::{Path, PathBuf};

use tumult_sim::trace::TraceHash;

use crate::threads::alone;

/// The log of a case.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Log(Vec<String>);

impl Log {
    /// Appends a value.
    pub(crate) fn note(&mut self, value: impl Debug) {
        self.0.push(format!("{value:?}"));
    }

    /// Appends the result of an operation: its value, or the kind and number of the error.
    pub(crate) fn seen<T: Debug>(&mut self, result: io::Result<T>) {
        match result {
            Ok(value) => self.note(value),
            Err(e) => self.0.push(format!("{:?} {:?}", e.kind(), e.raw_os_error())),
        }
    }
}

/// A case, which receives an empty directory.
pub(crate) type Case = fn(&Path, &mut Log);

fn run(case: Case, directory: &Path) -> Log {
    let mut log = Log::default();
    case(directory, &mut log);
    // The path of the directory differs between the arms.
    let name = directory.to_str().unwrap().to_owned();
    Log(log.0.into_iter().map(|line| line.replace(&name, "DIR")).collect())
}

/// Runs a case on the real system, in an executable, and twice as an unmodified program, with equal traces.
pub(crate) fn both(case: Case) {
    assert_eq!(once_on_each(case), simulated(case).1, "the same seed gives the same trace");
}

/// Runs a case once on each arm, and returns the trace hash of the unmodified program.
pub(crate) fn once_on_each(case: Case) -> TraceHash {
    let in_a_new_directory = || run(case, &tempfile::tempdir().unwrap().path().canonicalize().unwrap());
    let real = crate::executable::agrees(in_a_new_directory, in_a_new_directory);
    assert!(!real.0.is_empty(), "the log of the case is empty");
    let (log, hash) = simulated(case);
    assert_eq!(log, real, "the simulation differs from the real system");
    hash
}

fn simulated(case: Case) -> (Log, TraceHash) {
    alone(1, move || {
        let directory = PathBuf::from("/tmp/case");
        std::fs::create_dir(&directory).unwrap();
        run(case, &directory)
    })
}

/// Declares a test for each case.
macro_rules! cases {
    ($($case:ident),* $(,)?) => {
        mod match_the_real_system {
            $(#[test] fn $case() { $crate::files::arms::both(super::$case); })*
        }
    };
}
pub(crate) use cases;

/// Returns the result of a libc call, or its `errno`.
pub(crate) fn os(result: isize) -> io::Result<isize> {
    if result < 0 { Err(io::Error::last_os_error()) } else { Ok(result) }
}

/// Converts a path to a C string.
pub(crate) fn c(path: &Path) -> std::ffi::CString {
    std::ffi::CString::new(path.to_str().unwrap()).unwrap()
}
