//! [`Project`]: a Compose file after `docker compose config`, which resolves its variables, includes, overrides and profiles,
//! and gives each key its long form.

use std::collections::BTreeMap;
use std::path::PathBuf;

use serde::Deserialize;
use serde_json::Value;

/// The keys that a table has besides the known ones.
pub(super) type Others = BTreeMap<String, Value>;

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Project {
    pub(super) name: String,
    pub(super) services: BTreeMap<String, Declared>,
    pub(super) volumes: BTreeMap<String, Others>,
    pub(super) secrets: BTreeMap<String, Secret>,
    pub(super) configs: BTreeMap<String, Secret>,
}

/// A service.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Declared {
    pub(super) image: Option<String>,
    pub(super) command: Option<Vec<String>>,
    pub(super) entrypoint: Option<Vec<String>>,
    /// A variable without a value is one that the shell lacks.
    pub(super) environment: BTreeMap<String, Option<String>>,
    pub(super) user: Option<String>,
    pub(super) working_dir: Option<String>,
    pub(super) ports: Vec<DeclaredPort>,
    pub(super) volumes: Vec<Volume>,
    pub(super) tmpfs: Vec<String>,
    pub(super) secrets: Vec<Grant>,
    pub(super) configs: Vec<Grant>,
    pub(super) read_only: bool,
    pub(super) init: Option<bool>,
    pub(super) depends_on: BTreeMap<String, Dependency>,
    pub(super) healthcheck: Health,
    pub(super) restart: Option<String>,
    pub(super) stop_signal: Option<String>,
    pub(super) stop_grace_period: Option<String>,
    pub(super) networks: BTreeMap<String, Option<Attachment>>,
    pub(super) links: Vec<String>,
    pub(super) container_name: Option<String>,
    pub(super) hostname: Option<String>,
    pub(super) scale: Option<u8>,
    pub(super) deploy: Deployment,
    #[serde(flatten)]
    pub(super) others: Others,
}

#[derive(Debug, Deserialize)]
pub(super) struct DeclaredPort {
    pub(super) target: u16,
    /// A number, or a range as text.
    #[serde(default)]
    pub(super) published: Value,
    pub(super) protocol: Option<String>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Volume {
    #[serde(rename = "type")]
    pub(super) kind: String,
    pub(super) source: Option<String>,
    pub(super) target: String,
    pub(super) read_only: bool,
    #[serde(rename = "volume")]
    pub(super) options: VolumeOptions,
    pub(super) tmpfs: TmpfsOptions,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct TmpfsOptions {
    /// 0 stands for the default.
    pub(super) mode: u32,
    #[serde(flatten)]
    pub(super) others: Others,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct VolumeOptions {
    pub(super) nocopy: bool,
    pub(super) subpath: Option<String>,
}

/// A secret or a configuration, and its use by a service.
#[derive(Debug, Deserialize)]
pub(super) struct Secret {
    pub(super) file: Option<PathBuf>,
}

#[derive(Debug, Deserialize)]
pub(super) struct Grant {
    pub(super) source: String,
    pub(super) target: Option<String>,
}

#[derive(Debug, Deserialize)]
pub(super) struct Dependency {
    pub(super) condition: Condition,
    /// With `false`, Compose only warns if the condition fails.
    pub(super) required: Option<bool>,
}

#[derive(Clone, Copy, Debug, Deserialize, PartialEq, Eq)]
pub(super) enum Condition {
    #[serde(rename = "service_started")]
    Started,
    #[serde(rename = "service_healthy")]
    Healthy,
    #[serde(rename = "service_completed_successfully")]
    Completed,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Health {
    pub(super) test: Vec<String>,
    pub(super) interval: Option<String>,
    pub(super) timeout: Option<String>,
    pub(super) start_period: Option<String>,
    pub(super) retries: u32,
    pub(super) disable: bool,
}

/// The settings of a service in one network.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Attachment {
    pub(super) aliases: Vec<String>,
    pub(super) ipv4_address: Option<String>,
    pub(super) ipv6_address: Option<String>,
}

/// The parts of `deploy` that Compose uses. The others are for Swarm.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Deployment {
    pub(super) replicas: Option<u8>,
    pub(super) resources: Others,
    pub(super) restart_policy: Option<RestartPolicy>,
}

/// Its `delay` and `window` are for Swarm.
#[derive(Debug, Deserialize)]
pub(super) struct RestartPolicy {
    pub(super) condition: Option<String>,
    pub(super) max_attempts: Option<u32>,
}

impl Project {
    pub(super) fn parse(json: &str) -> Result<Self, String> {
        // Compose escapes each dollar sign, so that it can read its own output.
        let json = json.replace("$$", "$");
        serde_path_to_error::deserialize(&mut serde_json::Deserializer::from_str(&json)).map_err(|error| {
            format!("Compose has resolved `{}` to an unexpected value: {}; correct it", error.path(), error.inner())
        })
    }
}
