//! [`Servers`]: the servers that run beside a test or a program.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

/// The options and the stored settings that describe the servers. tumult-simulator checks their keys.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Servers {
    /// The values of `--server`.
    pub options: Vec<String>,
    /// The values of `--server-set`.
    #[serde(default)]
    pub settings: Vec<String>,
    /// The values of `--server-fault`, and the stored faults.
    pub faults: Vec<String>,
    /// The experiment file that takes the place of all other servers and machines.
    pub deployment: Option<PathBuf>,
    /// The stored tables of server presets.
    #[serde(rename = "servers")]
    pub stored: Vec<Map<String, Value>>,
    /// The stored tables of other machines.
    pub machines: Vec<Map<String, Value>>,
    /// The file with these two lists. Their paths begin in its directory.
    pub manifest: Option<PathBuf>,
}

impl Servers {
    /// Returns whether no option and no setting asks for a server or its fault.
    pub fn is_empty(&self) -> bool {
        let has_no_options = self.options.is_empty() && self.settings.is_empty() && self.faults.is_empty();
        has_no_options && self.stored.is_empty() && !self.has_machines()
    }

    /// Returns whether anything but presets may run beside the test.
    pub const fn has_machines(&self) -> bool {
        !self.machines.is_empty() || self.deployment.is_some()
    }

    /// Returns whether a table has set `servers` or `machines`, even to an empty list, or a deployment takes their place.
    pub const fn has_stored_lists(&self) -> bool {
        self.manifest.is_some() || self.deployment.is_some()
    }
}
