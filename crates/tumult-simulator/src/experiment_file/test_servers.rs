//! [`TestServers`]: the servers of `test` and `exec`, which have the keys of an experiment file.

use std::num::NonZeroU16;
use std::path::{Path, PathBuf};
use std::time::Duration;

use percent_encoding::percent_decode_str;
use serde::Deserialize;
use serde_json::{Map, Value, json};
use tumult_sim::Sim;
use ureq::http::Uri;

use super::definition::Definition;
use super::problem::Problem;
use super::secrets::Secrets;
use super::servers::ServerKind;
use super::{check, real_files, system};

/// The latency and the jitter between a test and its servers, roughly those of a container on the same machine.
const LATENCY: Duration = Duration::from_micros(50);

/// The servers that cargo-tumult asks for.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Wanted {
    /// The values of `--server` and `--server-fault`.
    options: Vec<String>,
    faults: Vec<String>,
    /// The stored tables, and the manifest that has them.
    servers: Vec<Map<String, Value>>,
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
            .map_or_else(|| "`--server` or `--server-fault`".into(), |it| it.display().to_string());
        let keys = json!({
            "title": "servers",
            "servers": wanted.tables()?,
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
        for server in definition.servers.iter_mut().rev() {
            let port = server.port.map_or(server.kind.port(), u16::from);
            server.port = NonZeroU16::new(port);
            variables.extend(server.login().variables(port).into_iter().map(|(name, value)| (name.to_owned(), value)));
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
    /// Returns the keys of each server. An option changes the stored server of its kind, or adds one.
    fn tables(&self) -> Result<Vec<Map<String, Value>>, String> {
        let mut all = self.servers.clone();
        for option in &self.options {
            let keys = keys_of(option).ok_or_else(|| {
                let kinds = ServerKind::ALL.map(ServerKind::name).join(", ");
                format!("invalid `--server {option}`: expected one of {kinds}, or a URL such as postgres://app:secret@localhost:5433/shop")
            })?;
            match all[..self.servers.len()].iter_mut().find(|stored| stored.get("kind") == keys.get("kind")) {
                Some(stored) => stored.extend(keys),
                None => all.push(keys),
            }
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
        Ok(all)
    }
}

/// Returns the keys that a kind or a URL stands for.
fn keys_of(option: &str) -> Option<Map<String, Value>> {
    let url: Uri =
        if option.contains("://") { option.parse() } else { format!("{option}://localhost").parse() }.ok()?;
    let kind = match url.scheme_str()? {
        "postgresql" => ServerKind::Postgres,
        "mysql" => ServerKind::Mariadb,
        name => ServerKind::ALL.into_iter().find(|kind| kind.name() == name)?,
    };
    let credentials = url.authority()?.as_str().rsplit_once('@').unwrap_or_default().0;
    let (user, password) = credentials.split_once(':').unwrap_or((credentials, ""));
    let name =
        url.host().filter(|host| host.starts_with(char::is_alphabetic) && *host != "localhost").unwrap_or_default();
    let port = url.port_u16().map(|port| ("port".to_owned(), json!(port)));
    if kind == ServerKind::S3 {
        // Most tools write the bucket in the place of the host. The server accepts any credentials.
        let bucket = [name, url.path().trim_matches('/')].into_iter().find(|it| !it.is_empty());
        let buckets = bucket.map(|name| ("buckets".to_owned(), json!([name])));
        return Some([("kind".to_owned(), json!("s3"))].into_iter().chain(buckets).chain(port).collect());
    }
    // Each Redis has this user.
    let user = if (kind, user) == (ServerKind::Redis, "default") { "" } else { user };
    let database = url.path().trim_start_matches('/');
    let texts =
        [("kind", &*kind.name()), ("name", name), ("user", user), ("password", password), ("database", database)];
    let given = texts.into_iter().filter(|(_, text)| !text.is_empty());
    let given = given.map(|(key, text)| (key.to_owned(), json!(percent_decode_str(text).decode_utf8_lossy())));
    Some(given.chain(port).collect())
}

/// Returns the option that starts the usual server of a port. Many other programs use that of S3.
pub(crate) fn option_for(port: u16) -> Option<String> {
    let kind = ServerKind::ALL.into_iter().find(|kind| kind.port() == port && *kind != ServerKind::S3);
    kind.map(|kind| format!("--server {}", kind.name()))
}
