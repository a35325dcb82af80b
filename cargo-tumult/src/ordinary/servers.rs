//! The servers that run beside a test or a program. tumult-simulator checks their keys.

use std::path::PathBuf;

use clap::Args;
use serde::Serialize;
use serde_json::{Map, Value};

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
