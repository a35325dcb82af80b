//! Reads the data that a start has left, so that a search can compare an interrupted start with an undisturbed one.

use serde::{Deserialize, Serialize};

use crate::data::{Dumps, Scope};
use crate::sim::Sim;
use tumult_base::Time;
use tumult_base::judge::Obligation;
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

impl Sim {
    /// Reads the data after a start that `was_interrupted`. A run that only serves as its reference ends then.
    pub(super) fn read_remains(&mut self, kind: StartKind, was_interrupted: bool) {
        let is_reference = self.config.search.ends_after == Some(kind);
        // A race has references of its own.
        let is_wanted = is_reference || was_interrupted && self.config.search.staging.is_none();
        if !is_wanted || self.has_failed() || self.startup.remains.as_ref().is_some_and(|it| it.kind == kind) {
            return;
        }
        // A second start can leave backups and records in files, for which the references have no counterpart.
        let servers: Vec<u32> = self.extras.readers.servers().collect();
        let dumps = self.read_data(|server| servers.contains(&server), Scope::WithSchema);
        if dumps.is_empty() {
            self.run.with_ledger(|ledger| ledger.meet(Obligation::Omissions, "the data after an interrupted start", 1));
        }
        self.startup.remains = (!dumps.is_empty()).then(|| DataAfterStart { kind, at: self.now(), dumps });
        if is_reference {
            self.run.fail(Cause::Undecided { what: "the run has ended with its start".into() }, None);
        }
    }
}
