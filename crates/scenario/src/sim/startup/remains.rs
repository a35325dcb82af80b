//! Reads the data that a start has left, so that a search can compare an interrupted start with an undisturbed one.

use serde::{Deserialize, Serialize};

use crate::data::{Dumps, Scope};
use crate::fault::{PlannedFault, What, When};
use crate::sim::{RunOutcome, START_UP_CYCLE, Sim};
use tumult_base::judge::Obligation;
use tumult_base::{Time, VecSet};
use tumult_runtime::runtime::Cause;

/// The starts after which the data can be read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum StartKind {
    /// The startup. The data is read before the clients begin.
    Startup,
    /// The start of a new release. The data is read at the end of the run.
    Upgrade,
}

/// The data after a start.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct DataAfterStart {
    /// The kind of that start.
    pub kind: StartKind,
    /// The time at which the data was read.
    pub at: Time,
    /// The data.
    pub dumps: Dumps,
}

impl DataAfterStart {
    /// Returns the files that hold data, each with its machine.
    pub fn files(&self) -> VecSet<(u32, String)> {
        let readable = self.dumps.iter().filter_map(|(machine, dump)| Some((*machine, dump.as_ref().ok()?)));
        readable.flat_map(|(machine, data)| data.files.iter().map(move |file| (machine, file.clone()))).collect()
    }

    /// Removes the data of all files but the `usual` ones. The others are backups and leftovers, which do no harm.
    pub fn retain_files(&mut self, usual: &VecSet<(u32, String)>) {
        for (machine, file) in self.files().difference(usual) {
            let (Some(Ok(data)), prefix) = (self.dumps.get_mut(machine), format!("{file}:")) else { continue };
            data.rows.retain(|row| !row.collection.starts_with(&prefix));
            data.schema.retain(|line| !line.starts_with(&prefix));
        }
    }

    /// Returns a fault for each machine with such files, which repeats its start just before it is ready in a `run`.
    pub fn second_starts(&self, run: &RunOutcome) -> Vec<PlannedFault> {
        let files = self.files();
        let starts =
            run.listing.starts.iter().filter(|(process, _)| files.iter().any(|(machine, _)| machine == process));
        let cycle = |(process, ready): &(u32, Time)| PlannedFault {
            id: START_UP_CYCLE.into(),
            when: When::At(Time::from_nanos(ready.as_nanos().saturating_sub(1))),
            what: What::PowerCycle(run.process_names[*process as usize].clone(), vec![]),
            lasts: None,
        };
        starts.map(cycle).collect()
    }
}

impl Sim {
    /// Reads the data after a start that `was_interrupted`. A run that only serves as its reference ends then.
    pub(super) fn read_remains(&mut self, kind: StartKind, was_interrupted: bool) {
        let is_reference = self.config.search.ends_after == Some(kind);
        // A race has references of its own.
        let is_wanted = is_reference || was_interrupted && self.config.search.staging.is_none();
        if !is_wanted || self.has_failed() || self.startup.remains.as_ref().is_some_and(|it| it.kind == kind) {
            return;
        }
        let dumps = self.read_data(|_| true, Scope::WithSchema);
        if dumps.is_empty() {
            self.run.with_ledger(|ledger| ledger.meet(Obligation::Omissions, "the data after an interrupted start", 1));
        }
        self.startup.remains = (!dumps.is_empty()).then(|| DataAfterStart { kind, at: self.now(), dumps });
        if is_reference {
            self.run.fail(Cause::Undecided { what: "the run has ended with its start".into() }, None);
        }
    }
}
