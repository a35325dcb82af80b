//! [`TestServers`]: the servers of `test` and `exec`, which come from an experiment file or have its keys.

use std::collections::BTreeMap;
use std::num::NonZeroU16;
use std::path::Path;
use std::time::Duration;

use serde_json::{Map, Value, json};
use tumult_runner::command::Servers;
use tumult_scenario::sim::SimInternals as _;
use tumult_sim::Sim;

use super::definition::{Definition, Machine};
use super::login::Login;
use super::problem::Problem;
use super::secrets::Secrets;
use super::server_url::{ClientParts, ServerUrl};
use super::servers::{Server, ServerKind};
use super::{check, images, launch, load, real_files, system, unphased};
use crate::retries;

/// The latency and the jitter between a test and its servers, roughly those of a container on the same machine.
const LATENCY: Duration = Duration::from_micros(50);
/// The keys of `--server-set`. A URL sets the login.
const SETTABLE: [&str; 5] = ["migrations", "migrate", "sql", "locale", "executable"];

/// The keys of a server.
type Table = Map<String, Value>;

/// The checked servers and machines.
#[derive(Debug)]
pub(crate) struct TestServers {
    definition: &'static Definition,
    /// The place of their settings, for errors.
    origin: &'static str,
    is_deployment: bool,
    /// The variables that lead to them.
    pub(crate) variables: BTreeMap<String, String>,
    pub(crate) secrets: Secrets,
}

impl TestServers {
    /// Checks the settings, and finds their real files. A fault can also name the `tested` machine.
    pub(crate) fn new(wanted: &Servers, tested: &'static str) -> Result<Self, String> {
        if let Some(file) = &wanted.deployment {
            return Self::of_deployment(file, wanted, tested);
        }
        if let ([fault, ..], [], [], []) = (&*wanted.faults, &*wanted.options, &*wanted.stored, &*wanted.machines) {
            return Err(format!("the server fault `{fault}` has no server; add one with `--server`"));
        }
        let origin = wanted
            .manifest
            .as_ref()
            .map_or_else(|| "`--server`, `--server-set` or `--server-fault`".into(), |it| it.display().to_string());
        let (tables, url_parts) = tables(wanted)?;
        let keys = json!({
            "title": "servers",
            "servers": tables,
            "machines": wanted.machines,
            "faults": wanted.faults,
        });
        let invalid = |problem: Problem| format!("{origin}: {problem}");
        let mut definition: Definition = serde_path_to_error::deserialize(keys)
            .map_err(|error| invalid(Problem::at(error.path().to_string(), error.inner().to_string())))?;
        definition.outer_test = Some(tested);
        definition.number_machines();
        let folder = wanted.manifest.as_deref().and_then(Path::parent).unwrap_or(Path::new("."));
        images::complete(&mut definition, folder).map_err(invalid)?;
        for (server, for_clients) in definition.servers.iter_mut().zip(&url_parts) {
            server.port = NonZeroU16::new(local_port(server));
            if server.migrate.is_some() && for_clients.affects_migrations() {
                let over_tcp = ClientParts { has_numeric_host: true, ..for_clients.clone() };
                server.migrate_env = server.login().variables(server.kind.port(), &over_tcp);
            }
        }
        let variables = variables(&definition, &url_parts);
        // The variables name the loopback, where an image has only its own ports.
        for machine in definition.machines.iter_mut().filter(|machine| machine.image.is_none()) {
            machine.env = variables.clone().into_iter().chain(std::mem::take(&mut machine.env)).collect();
        }
        if let Some(name) = definition.machine_names().find(|name| ["test", "program"].contains(name)) {
            return Err(format!("{origin}: `{name}` is the name of the machine under test; rename the server"));
        }
        check::check_keys(&definition)
            .and_then(|()| real_files::resolve(&mut definition, folder, folder))
            .map_err(invalid)?;
        Ok(Self::of(definition, origin, variables))
    }

    /// Reads an experiment file, whose clients and searches the test replaces.
    fn of_deployment(file: &Path, wanted: &Servers, tested: &'static str) -> Result<Self, String> {
        if !wanted.options.is_empty() || !wanted.settings.is_empty() {
            let file = file.display();
            return Err(format!(
                "the servers come from {file}; change them there, and remove `--server` and `--server-set`"
            ));
        }
        let (shown, _, mut definition) = load(file, |it: &mut Definition| {
            (it.workload, it.probes, it.hypotheses, it.consistency, it.test) = Default::default();
            (it.crash_states, it.crash_first_start, it.outer_test) = (None, None, Some(tested));
            launch::apply_search(it);
        })?;
        for fault in &wanted.faults {
            check::fault("", fault, &definition)
                .map_err(|problem| format!("invalid server fault `{fault}`: {problem}"))?;
            definition.faults.push(fault.clone());
        }
        let variables = variables(&definition, &[]);
        Ok(Self { is_deployment: true, ..Self::of(definition, shown.to_owned(), variables) })
    }

    /// Invariants need a static definition, and this process has only one.
    fn of(mut definition: Definition, origin: String, variables: BTreeMap<String, String>) -> Self {
        let secrets = Secrets::of(&mut definition);
        Self {
            definition: Box::leak(Box::new(definition)),
            origin: origin.leak(),
            is_deployment: false,
            variables,
            secrets,
        }
    }

    /// Adds them to a simulation, before the test.
    pub(crate) fn declare(&self, sim: &mut Sim) {
        system::declare(sim, self.definition, self.origin);
        serve_test(sim, self.definition);
        // The crash of a stored machine only warns.
        if self.is_deployment {
            super::surprises::forbid_early_crashes(sim, self.definition);
        } else {
            sim.links().constant_latency(LATENCY).jitter(LATENCY);
        }
    }

    /// Completes the declarations, after the test.
    pub(crate) fn declare_checks_and_faults(&self, sim: &mut Sim) {
        unphased::declare_checks_and_faults(sim, self.definition, self.origin, vec![]);
    }

    /// Makes the last checks of a deployment, after the test has ended.
    pub(crate) fn finish(&self, sim: &mut Sim) {
        unphased::finish(sim, self.definition, self.origin);
    }
}

/// The presets and the other databases among the machines of a test.
#[derive(Clone, Copy)]
pub(crate) struct Presets(&'static Definition);

impl Presets {
    /// Returns whether a machine belongs to one of them.
    pub(crate) fn is_server(self, machine: &str) -> bool {
        self.0.servers.iter().flat_map(Server::machine_names).any(|name| name == machine)
            || self.0.logins().any(|(_, login)| login.host == machine)
    }
}

/// Lets a test reach the declared machines on its loopback, and lets a search read the data of the presets.
pub(super) fn serve_test(sim: &mut Sim, definition: &'static Definition) {
    for server in &definition.servers {
        system::publish(sim, local_port(server), (sim.process_named(&server.machine_names()[0]), server.kind.port()));
    }
    for machine in &definition.machines {
        if let Some(port) = machine.ready.as_ref().and_then(|ready| ready.port) {
            system::publish(sim, port, (sim.process_named(&machine.name.0[0]), port));
        }
        if let Some(login) = &machine.login {
            system::publish(sim, local_port_of(machine, login), (sim.process_named(&login.host), login.port));
        }
    }
    let presets = Presets(definition);
    sim.inspect_with(Box::new(move |sim, inspection, connections| {
        retries::inspect(sim, presets, inspection, &connections)
    }));
}

/// Returns the variables that lead to the databases and the presets, whose URLs may have these parts. The first one with a variable sets it.
pub(super) fn variables(definition: &Definition, url_parts: &[ClientParts]) -> BTreeMap<String, String> {
    let of_server = |(n, server): (usize, &Server)| {
        server.login().variables(local_port(server), &url_parts.get(n).cloned().unwrap_or_default())
    };
    let of_machine = |machine: &Machine| {
        machine.login.as_ref().map(|login| login.variables(local_port_of(machine, login), &ClientParts::default()))
    };
    let of_machines = definition.machines.iter().rev().filter_map(of_machine).flatten();
    let of_presets = definition.servers.iter().enumerate().rev().flat_map(of_server);
    of_machines.chain(of_presets).map(|(name, value)| (name.into(), value)).collect()
}

/// Returns the port of the loopback at which a test finds the database of a machine.
fn local_port_of(machine: &Machine, login: &Login) -> u16 {
    let mut ports = machine.service.iter().flat_map(|service| &service.ports).filter(|port| port.target == login.port);
    ports.find_map(|port| port.published).unwrap_or(login.port)
}

fn local_port(server: &Server) -> u16 {
    server.port.map_or(server.kind.port(), u16::from)
}

/// Returns the keys and the URL parts of each server. An option changes the stored server of its kind, or adds one.
fn tables(wanted: &Servers) -> Result<(Vec<Table>, Vec<ClientParts>), String> {
    let mut all = wanted.stored.clone();
    let mut url_parts = vec![ClientParts::default(); all.len()];
    for option in &wanted.options {
        let url = ServerUrl::parse(option)?;
        let index = wanted.stored.iter().position(|stored| url.matches(stored)).unwrap_or(all.len());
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
        table.entry("name").or_insert(if earlier == 0 { json!(kind) } else { json!(format!("{kind}{}", earlier + 1)) });
        kinds.push(kind);
    }
    wanted.settings.iter().try_for_each(|setting| set(&mut all, setting))?;
    Ok((all, url_parts))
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
