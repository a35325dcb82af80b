//! The servers that run beside a test or a program. tumult-simulator checks their keys.

use std::path::PathBuf;

use clap::Args;
use serde::Serialize;
use serde_json::{Map, Value};
use tumult_base::judge::{Extent, Obligation, judge};
use tumult_runner::search::Status;

use crate::record::Record;

/// The options, and the stored settings that only a manifest can have.
#[derive(Clone, Debug, Default, PartialEq, Args, Serialize)]
pub(super) struct Servers {
    /// Start a real server in the simulation, on localhost: postgres, mariadb, redis, etcd or nats, or its URL with a user, a
    /// password, a port and a database; can be repeated.
    #[arg(long = "server", id = "server", value_name = "KIND|URL")]
    pub(super) options: Vec<String>,
    /// A fault of a server, such as 'at 20ms kill postgres for 1s'; can be repeated.
    #[arg(long = "server-fault", id = "server_fault", value_name = "FAULT")]
    pub(super) faults: Vec<String>,
    #[arg(skip)]
    #[serde(rename = "servers")]
    pub(super) stored: Vec<Map<String, Value>>,
    #[arg(skip)]
    pub(super) machines: Vec<Map<String, Value>>,
    /// The file with these two lists. Their paths begin in its folder.
    #[arg(skip)]
    pub(super) manifest: Option<PathBuf>,
}

impl Servers {
    pub(super) fn is_empty(&self) -> bool {
        self.options.is_empty() && self.faults.is_empty() && self.stored.is_empty() && self.machines.is_empty()
    }
}

/// Gives the first test a warning if all have passed, but none has connected to a server.
pub(super) fn warn_if_unused(records: &mut [Record], is_strict: bool) {
    let is_idle = |it: &Record| {
        !it.is_failed() && it.obligations.iter().all(|it| it.counts(Obligation::Contacts).next().is_none())
    };
    if records.iter().all(is_idle)
        && let [first, ..] = records
        && let Some(ledger) = &mut first.obligations
    {
        let why = || "no test connected to a server; check the variable or the address that they use".into();
        ledger.miss(Obligation::Check, "--server", &why);
        let judgement = judge(ledger, Extent::Sample, is_strict);
        first.summary.status = if judgement.passes { Status::Passed } else { Status::Failed };
        first.judgement = Some(judgement);
    }
}
