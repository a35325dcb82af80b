//! [`Changes`]: finds out whether the check of `tumult crash` looks at anything that the program has changed.

use std::collections::BTreeSet;
use std::path::Path;

use super::crash::PRINTED;
use tumult_base::judge::Obligation;
use tumult_base::{ProcessId, Time};
use tumult_runtime::runtime::Run;
use tumult_runtime::runtime::executables::PathUse;

/// The paths that the program has changed in one run.
#[derive(Debug, Default)]
pub(super) struct Changes {
    begun: Time,
    paths: BTreeSet<String>,
    has_output: bool,
}

impl Changes {
    pub(super) fn begin_program(&mut self, run: &Run) {
        self.begun = run.world.borrow().now();
        take_paths(run);
    }

    pub(super) fn end_program(&mut self, run: &Run, machine: ProcessId, output: &[u8]) {
        self.has_output = !output.is_empty();
        let mut world = run.world.borrow_mut();
        let disk = world.disks.get_mut(machine);
        for (path, how) in take_paths(run) {
            if how == PathUse::Edit || disk.metadata(&path).is_ok_and(|file| !file.is_dir && file.modified > self.begun)
            {
                self.paths.insert(path);
            }
        }
    }

    /// Records what the check has looked at. It `uses_output` if it mentions `$PRINTED`.
    pub(super) fn end_check(&self, run: &Run, uses_output: bool) {
        let shows_change = |(path, how): &(String, PathUse)| {
            let path = Path::new(path);
            path.ancestors().any(|it| self.paths.contains(&*it.to_string_lossy()))
                || *how == PathUse::Listing && self.paths.iter().any(|it| Path::new(it).parent() == Some(path))
        };
        let used = take_paths(run);
        if uses_output {
            let why = || "the check never opened $PRINTED, which is the name of a file and not its text".to_owned();
            let is_read = used.iter().any(|(path, _)| path == PRINTED);
            run.with_ledger(|ledger| ledger.record(Obligation::Check, PRINTED, is_read, &why));
            let why = || "the check uses $PRINTED, but the program printed nothing".to_owned();
            run.with_ledger(|ledger| ledger.record(Obligation::Check, "output", self.has_output, &why));
        }
        let is_overwritten = |path: &String| used.contains(&(path.clone(), PathUse::FirstOpen { truncates: true }));
        let is_relevant = used.iter().filter(|(path, _)| !is_overwritten(path)).any(shows_change);
        let why = || "in no state did the check look at a file that the program had changed".to_owned();
        run.with_ledger(|ledger| ledger.record(Obligation::Check, "--check", is_relevant, &why));
    }
}

/// Returns the paths that were used since the last call.
fn take_paths(run: &Run) -> BTreeSet<(String, PathUse)> {
    run.executables.borrow_mut().file_use.used_paths.replace(BTreeSet::new()).unwrap_or_default()
}
