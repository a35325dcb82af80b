//! [`TestServers`]: the servers of `test` and `exec`, which have the keys of an experiment file.

use std::num::NonZeroU16;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde::Deserialize;
use serde_json::{Map, Value, json};
use tumult_sim::Sim;

use super::definition::Definition;
use super::login::Login;
use super::problem::Problem;
use super::secrets::Secrets;
use super::server_url::{ClientParts, ServerUrl};
use super::servers::{Server, ServerKind};
use super::{check, real_files, system};

/// The latency and the jitter between a test and its servers, roughly those of a container on the same machine.
const LATENCY: Duration = Duration::from_micros(50);
/// The keys of `--server-set`. A URL sets the login.
const SETTABLE: [&str; 5] = ["migrations", "migrate", "sql", "locale", "executable"];

/// The keys of a server.
type Table = Map<String, Value>;

/// The servers that cargo-tumult asks for.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Wanted {
    /// The values of `--server`, `--server-set` and `--server-fault`.
    options: Vec<String>,
    #[serde(default)]
    settings: Vec<String>,
    faults: Vec<String>,
    /// The stored tables, and the manifest that has them.
    servers: Vec<Table>,
    machines: Vec<Value>,
    manifest: Option<PathBuf>,
}

/// The checked servers and machines.
#[derive(Debug)]
pub(crate) struct TestServers {
    definition: Definition,
    /// The place of their settings, for errors.
    origin: String,
    /// The variables that lead to them.
    pub(crate) variables: Vec<(String, String)>,
    pub(crate) secrets: Secrets,
}

impl TestServers {
    /// Checks the settings, and finds their real files. A fault can also name the `tested` machine.
    pub(crate) fn new(wanted: &Wanted, tested: &'static str) -> Result<Self, String> {
        if let ([fault, ..], [], [], []) = (&*wanted.faults, &*wanted.options, &*wanted.servers, &*wanted.machines) {
            return Err(format!("the server fault `{fault}` has no server; add one with `--server`"));
        }
        let origin = wanted
            .manifest
            .as_ref()
            .map_or_else(|| "`--server`, `--server-set` or `--server-fault`".into(), |it| it.display().to_string());
        let (tables, url_parts) = wanted.tables()?;
        let keys = json!({
            "title": "servers",
            "servers": tables,
            "machines": wanted.machines,
            "faults": wanted.faults,
            "phases": { "during": "24h" },
        });
        let invalid = |problem: Problem| format!("{origin}: {problem}");
        let mut definition: Definition = serde_path_to_error::deserialize(keys)
            .map_err(|error| invalid(Problem::at(error.path().to_string(), error.inner().to_string())))?;
        definition.tested = Some(tested);
        let mut variables = std::collections::BTreeMap::new();
        // The first server that has a variable sets it.
        for (server, for_clients) in definition.servers.iter_mut().zip(&url_parts).rev() {
            let port = server.port.map_or(server.kind.port(), u16::from);
            server.port = NonZeroU16::new(port);
            if server.migrate.is_some() && for_clients.affects_migrations() {
                let over_tcp = ClientParts { has_numeric_host: true, ..for_clients.clone() };
                server.migrate_env = server.login().variables(server.kind.port(), &over_tcp);
            }
            let own = server.login().variables(port, for_clients);
            variables.extend(own.into_iter().map(|(name, value)| (name.to_owned(), value)));
        }
        for machine in &mut definition.machines {
            machine.env = variables.clone().into_iter().chain(std::mem::take(&mut machine.env)).collect();
        }
        if let Some(name) = definition.machine_names().find(|name| ["test", "program"].contains(name)) {
            return Err(format!("{origin}: `{name}` is the name of the machine under test; rename the server"));
        }
        let folder = wanted.manifest.as_deref().and_then(Path::parent).unwrap_or(Path::new("."));
        check::check_keys(&definition).and_then(|()| real_files::resolve(&mut definition, folder)).map_err(invalid)?;
        Ok(Self {
            secrets: Secrets::of(&mut definition),
            definition,
            origin,
            variables: variables.into_iter().collect(),
        })
    }

    /// Returns the way into a machine, if it is the first one of a preset.
    pub(crate) fn login(&self, machine: &str) -> Option<Login> {
        self.definition.servers.iter().map(Server::login).find(|login| login.host == machine)
    }

    /// Returns whether a machine belongs to a preset.
    pub(crate) fn is_server(&self, machine: &str) -> bool {
        self.definition.servers.iter().flat_map(Server::machine_names).any(|name| name == machine)
    }

    /// Adds them to a simulation, before the test.
    pub(crate) fn declare(&self, sim: &mut Sim) {
        system::declare(sim, &self.definition, &self.origin);
        for machine in &self.definition.machines {
            if let Some(port) = machine.ready.as_ref().and_then(|ready| ready.port) {
                system::publish(sim, port, (sim.process_named(&machine.name.0[0]), port));
            }
        }
        sim.links().constant_latency(LATENCY).jitter(LATENCY);
    }

    /// Adds their faults, after the test.
    pub(crate) fn declare_faults(&self, sim: &mut Sim) {
        for fault in system::planned_faults(sim, &self.definition) {
            sim.fault(fault);
        }
    }
}

impl Wanted {
    /// Returns the keys and the URL parts of each server. An option changes the stored server of its kind, or adds one.
    fn tables(&self) -> Result<(Vec<Table>, Vec<ClientParts>), String> {
        let mut all = self.servers.clone();
        let mut url_parts = vec![ClientParts::default(); all.len()];
        for option in &self.options {
            let url = ServerUrl::parse(option)?;
            let index = self.servers.iter().position(|stored| url.matches(stored)).unwrap_or(all.len());
            if index == all.len() {
                all.push(Table::new());
                url_parts.push(ClientParts::default());
            }
            url.set_keys(&mut all[index]);
            url_parts[index] = url.for_clients;
        }
        let mut kinds = vec![];
        for table in &mut all {
            let kind = table.get("kind").and_then(Value::as_str).unwrap_or_default().to_owned();
            let earlier = kinds.iter().filter(|it| **it == kind).count();
            table.entry("name").or_insert(if earlier == 0 {
                json!(kind)
            } else {
                json!(format!("{kind}{}", earlier + 1))
            });
            kinds.push(kind);
        }
        self.settings.iter().try_for_each(|setting| set(&mut all, setting))?;
        Ok((all, url_parts))
    }
}

/// Applies a value of `--server-set`.
fn set(servers: &mut [Table], setting: &str) -> Result<(), String> {
    let (target, value) = setting.split_once('=').unwrap_or((setting, ""));
    let invalid = |reason: String| format!("invalid `--server-set {target}`: {reason}");
    let Some((name, key)) = target.split_once('.').filter(|(_, key)| SETTABLE.contains(key) && !value.is_empty())
    else {
        let keys = SETTABLE.join(", ");
        return Err(invalid(format!(
            "expected NAME.KEY=VALUE, such as `postgres.locale=C.UTF-8`; the keys are {keys}"
        )));
    };
    let Some(server) = servers.iter_mut().find(|server| server["name"] == name) else {
        return Err(invalid(format!("there is no server `{name}`; correct the name, or add it with `--server`")));
    };
    server.insert(key.into(), json!(value));
    Ok(())
}

/// Returns the option that starts the usual server of a port. Many other programs use that of S3.
pub(crate) fn option_for(port: u16) -> Option<String> {
    let kind = ServerKind::ALL.into_iter().find(|kind| kind.port() == port && *kind != ServerKind::S3);
    kind.map(|kind| format!("--server {}", kind.name()))
}
