//! [`Project`]: a Compose file after `docker compose config`, which resolves its variables, includes, overrides and profiles,
//! and gives each key its long form.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use serde::Deserialize;
use serde_json::Value;

use crate::experiment_file::values::TextOrList;

/// The ways to start Compose. None of them needs a daemon for `config`.
const COMMANDS: [&[&str]; 3] = [&["docker", "compose"], &["docker-compose"], &["podman", "compose"]];
/// The names with which Compose finds a file and its override by itself.
const USUAL_STEMS: [&str; 2] = ["compose", "docker-compose"];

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
    pub(super) depends_on: BTreeMap<String, Dependency>,
    pub(super) healthcheck: Health,
    pub(super) restart: Option<String>,
    pub(super) stop_signal: Option<String>,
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
    pub(super) tmpfs: Others,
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

#[derive(Debug, Deserialize)]
pub(super) struct RestartPolicy {
    pub(super) condition: Option<String>,
    pub(super) max_attempts: Option<u32>,
    pub(super) delay: Option<String>,
    pub(super) window: Option<String>,
}

impl Project {
    /// Asks the first Compose that is installed.
    pub(super) fn resolve(files: &TextOrList, profiles: &[String], folder: &Path) -> Result<Self, String> {
        let paths: Vec<PathBuf> = match files {
            TextOrList::Text(file) => [folder.join(file)].into_iter().chain(override_of(&folder.join(file))).collect(),
            TextOrList::List(files) if files.is_empty() => return Err("the list is empty; add a file".into()),
            TextOrList::List(files) => files.iter().map(|file| folder.join(file)).collect(),
        };
        if let Some(missing) = paths.iter().find(|path| !path.is_file()) {
            return Err(format!("there is no file `{}`; correct the path", missing.display()));
        }
        for words in COMMANDS {
            let compose = || {
                let mut command = Command::new(words[0]);
                command.args(&words[1..]).stdin(Stdio::null());
                command
            };
            let mut config = compose();
            config.args(paths.iter().flat_map(|path| ["--file".as_ref(), path.as_os_str()]));
            config.args(profiles.iter().map(|profile| format!("--profile={profile}")));
            let Ok(output) = config.args(["config", "--format", "json"]).output() else { continue };
            if output.status.success() {
                return Self::parse(&String::from_utf8_lossy(&output.stdout));
            }
            // Docker and Podman can lack their part for Compose.
            if compose().arg("version").output().is_ok_and(|output| output.status.success()) {
                let said = String::from_utf8_lossy(&output.stderr);
                let (name, last) = (words.join(" "), said.trim().lines().last().unwrap_or_default());
                return Err(format!(
                    "`{name} config --format json` fails: {last}; correct the file, or update Compose"
                ));
            }
        }
        Err("Compose is not installed; install `docker compose` or `docker-compose`, version 2 or later".into())
    }

    pub(super) fn parse(json: &str) -> Result<Self, String> {
        // Compose escapes each dollar sign, so that it can read its own output.
        let json = json.replace("$$", "$");
        serde_path_to_error::deserialize(&mut serde_json::Deserializer::from_str(&json)).map_err(|error| {
            format!("Compose has resolved `{}` to an unexpected value: {}; correct it", error.path(), error.inner())
        })
    }
}

/// Returns the file that `docker compose` adds to this one when it gets no `--file`.
fn override_of(path: &Path) -> Option<PathBuf> {
    path.file_stem().filter(|stem| USUAL_STEMS.iter().any(|usual| stem == usual))?;
    ["override.yml", "override.yaml"].map(|end| path.with_extension(end)).into_iter().find(|path| path.is_file())
}
