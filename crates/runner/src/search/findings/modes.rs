//! Finds the failure modes beside a test, as which its findings can be kept.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::OnceLock;

use crate::failure_modes::{FAILURE_MODES, FailureMode};
use crate::search::pins::listed_tests;
use crate::search::subject::Subject;

/// The failure modes beside a test.
#[derive(Debug, Default)]
pub struct Modes {
    /// Their IDs, each with whether it is open.
    pub is_open: BTreeMap<String, bool>,
    /// The error of an unreadable file that may declare another one.
    pub first_error: Option<String>,
}

/// The function that reads the failure modes in a directory, if this process runs an experiment file.
pub static MODES_OF_FILES: OnceLock<fn(&Path) -> Modes> = OnceLock::new();

/// Returns the failure modes in the directory of an experiment file, or in the executable of a Rust test.
pub(super) fn beside(subject: &Subject) -> Modes {
    if subject.is_standalone || FAILURE_MODES.is_empty() {
        return MODES_OF_FILES.get().map_or_default(|read| read(&subject.manifest_dir));
    }
    // The catalogue lacks the states, but only an open failure mode has no test `prevent`.
    let tests = listed_tests().unwrap_or_default();
    let has = |mode: &FailureMode, test| {
        tests.contains(&Subject::named(&mode.decl, &format!("{}::{test}", mode.module())).path)
    };
    let states = FAILURE_MODES.iter().map(|mode| (mode.id.to_owned(), has(mode, "repro") && !has(mode, "prevent")));
    Modes { is_open: states.collect(), first_error: None }
}

/// Returns the ID after the highest one beside a test.
pub(super) fn next_id(subject: &Subject) -> String {
    let last = beside(subject).is_open.keys().filter_map(|id| number(id)).max().unwrap_or(0);
    format!("FM_{:03}", last.saturating_add(1))
}

pub(super) fn number(id: &str) -> Option<u64> {
    id.strip_prefix("FM_")?.parse().ok()
}
