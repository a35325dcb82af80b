//! The key `compose`: the services of a Compose file as machines.
//!
//! Compose itself resolves the file (`tool`) into a `project`. `services` and `storage` translate the keys of a service, and `keys` judges
//! the others. `connect` declares what lies between services, and `leniency` records where a run was kinder than Docker.
//!
//! *Must never* ignore a key silently if a container would notice it.

mod connect;
mod keys;
mod leniency;
mod project;
mod services;
mod storage;
#[cfg(test)]
mod tests;
mod tool;

use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};

use serde::de::value::MapAccessDeserializer;
use serde::de::{self, MapAccess, Visitor};
use serde::{Deserialize, Deserializer};
use tumult_images::{HealthCheck, Mount};

use super::check::{is_among, require};
use super::definition::{Definition, Machine};
use super::problem::Problem;
use super::values::{Names, TextOrList};
pub(super) use connect::connect;
pub(super) use leniency::record_leniency;
use project::{Condition, Project};

const KEY: &str = "compose";

/// The path of a Compose file, or a table.
#[derive(Debug, PartialEq)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(with = "PathOrTable"))]
pub(super) struct Compose {
    table: Table,
    /// The directory of its first file.
    pub(super) directory: PathBuf,
    /// The warnings of Compose itself.
    warnings: Vec<String>,
    /// The container names of the services that presets replace, each with the name of its service.
    replaced: Vec<(String, String)>,
}

#[cfg(test)]
#[derive(schemars::JsonSchema)]
#[schemars(untagged, inline)]
#[expect(dead_code, reason = "it only describes the schema")]
enum PathOrTable {
    Path(String),
    Table(Table),
}

/// Compose files, and the choice of their services.
#[derive(Debug, Deserialize, PartialEq)]
#[serde(deny_unknown_fields)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "Compose"))]
struct Table {
    /// The Compose file, relative to this file, or a list in which later files override earlier ones.
    file: TextOrList,
    /// The profiles to enable.
    #[serde(default)]
    profiles: Names,
    /// The services to leave out.
    #[serde(default)]
    without: Names,
}

impl<'de> Deserialize<'de> for Compose {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Either;
        impl<'de> Visitor<'de> for Either {
            type Value = Table;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("the path of a Compose file, or a table with `file`")
            }

            fn visit_str<E: de::Error>(self, path: &str) -> Result<Table, E> {
                Ok(Table { file: TextOrList::Text(path.into()), profiles: Names::default(), without: Names::default() })
            }

            fn visit_map<A: MapAccess<'de>>(self, keys: A) -> Result<Table, A::Error> {
                Table::deserialize(MapAccessDeserializer::new(keys))
            }
        }
        deserializer.deserialize_any(Either).map(|table| Self {
            table,
            directory: PathBuf::new(),
            warnings: vec![],
            replaced: vec![],
        })
    }
}

/// The settings of a service for which a machine has no key.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct Service {
    /// Its name in the Compose file.
    name: String,
    /// The services that must be ready before it starts, each with the condition for which Docker waits.
    after: BTreeMap<String, Condition>,
    /// A service that Compose starts only if this one becomes healthy.
    pub(super) health_awaited_by: Option<String>,
    /// The name that Compose gives to the container of each of its machines.
    pub(super) containers: Vec<String>,
    /// Its host names besides those of its machines.
    pub(super) aliases: Vec<String>,
    pub(super) ports: Vec<Port>,
    pub(super) mounts: Vec<Mount>,
    pub(super) health: HealthCheck,
    /// The keys without an effect, each with what happens instead.
    ignored: Vec<(String, String)>,
}

impl Service {
    pub(super) fn has_dependencies(&self) -> bool {
        !self.after.is_empty()
    }
}

/// A TCP port of a service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Port {
    pub(super) target: u16,
    /// The port of the loopback that leads to it, unless Docker would choose one.
    pub(super) published: Option<u16>,
}

/// Puts the services before the other machines. The paths of the Compose files begin in `folder`.
pub(super) fn add_services(definition: &mut Definition, folder: &Path) -> Result<(), Problem> {
    let Some(Compose { table, directory, warnings, .. }) = &mut definition.compose else { return Ok(()) };
    let resolved = tool::resolve(&table.file, &table.profiles.0, folder).map_err(|why| Problem::at(KEY, why))?;
    (*directory, *warnings) = (resolved.directory, resolved.warnings);
    add_project(definition, Project::parse(&resolved.json).map_err(|why| Problem::at(KEY, why))?)
}

fn add_project(definition: &mut Definition, mut project: Project) -> Result<(), Problem> {
    require(!project.services.is_empty(), KEY, "the file has no active service; enable one with `profiles`")?;
    for name in definition.compose.iter().flat_map(|compose| &compose.table.without.0) {
        is_among(name, project.services.keys().map(String::as_str), "active service", "compose.without")?;
        project.services.remove(name);
    }
    project.services.retain(|_, service| service.replicas() > 0);
    let is_replaced = |name: &String| definition.servers.iter().any(|preset| preset.name.eq_ignore_ascii_case(name));
    if let Some(compose) = &mut definition.compose {
        let containers =
            |name: &String| services::container_names(&project, name).into_iter().zip(std::iter::repeat(name.clone()));
        compose.replaced = project.services.keys().filter(|name| is_replaced(name)).flat_map(containers).collect();
    }
    project.services.retain(|name, _| !is_replaced(name));
    let mut machines = vec![];
    for name in project.services.keys() {
        let overrides = |entry: &Machine| entry.name.0.iter().any(|other| other.eq_ignore_ascii_case(name));
        let entry = definition.machines.iter().position(overrides).map(|index| definition.machines.remove(index));
        machines.push(services::machine(&project, name, entry)?);
    }
    for entry in definition.machines.iter().filter(|entry| entry.command.0.is_empty() && entry.image.is_none()) {
        is_among(
            &entry.name.0[0],
            project.services.keys().map(String::as_str),
            "service",
            &format!("{}.name", entry.key),
        )?;
    }
    check_ports(&machines)?;
    storage::check_sharing(&project, &mut machines)?;
    definition.machines.splice(..0, machines);
    Ok(())
}

/// Docker can publish a port at several addresses of the host, but the simulation has only one.
fn check_ports(machines: &[Machine]) -> Result<(), Problem> {
    let mut owners = BTreeMap::new();
    for service in machines.iter().filter_map(|machine| machine.service.as_ref()) {
        for port in service.ports.iter().filter_map(|port| port.published) {
            if let Some(other) = owners.insert(port, &service.name).filter(|other| **other != service.name) {
                return Err(refusal(&service.name, "ports", &format!("`{other}` publishes port {port} too")));
            }
        }
    }
    Ok(())
}

/// Returns the error for a key of a service that no machine can honour.
fn refusal(service: &str, key: &str, why: &str) -> Problem {
    let fix = "leave the service out with `without`, or reset the key in a second Compose file";
    Problem::at(format!("{KEY}.{service}.{key}"), format!("{why}; {fix}"))
}
