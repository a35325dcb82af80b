//! The table `consistency`: ready workloads. A file with nothing else runs as a test, without phases.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Deserializer};
use tumult_servers::Servers;
use tumult_servers::workloads::{Guarantee, Kind, Protocol, SqlIsolation, Target, Workload};
use tumult_sim::Sim;

use super::check::{is_among, is_positive, require};
use super::definition::{Definition, keyed};
use super::problem::Problem;
#[cfg(test)]
use super::values::names_of;
use super::values::{Named, Names, Span};

/// A built-in workload, and the guarantee that its history must satisfy.
#[derive(Debug, Deserialize, PartialEq)]
#[serde(deny_unknown_fields, expecting = "a table with `workload` and `of`")]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(super) struct Consistency {
    /// The kind of workload.
    #[cfg_attr(test, schemars(with = "String", extend("enum" = names_of(Kind::all()))))]
    workload: Named<Kind>,
    /// The name of an entry in `servers`. With `protocol`, `http` or `commands`, addresses such as `db:5432` work too.
    of: Names,
    /// The protocol that these machines speak.
    #[cfg_attr(test, schemars(with = "Option<String>", extend("enum" = names_of(Protocol::all()))))]
    protocol: Option<Named<Protocol>>,
    /// For any other service: the HTTP request for each operation, such as `read = "GET /get/{key}"`.
    http: Option<BTreeMap<String, String>>,
    /// Like `http`, but with a shell command for each operation. Its output is the reply.
    pub(super) commands: Option<BTreeMap<String, String>>,
    /// The real programs that `commands` invokes.
    #[serde(skip)]
    pub(super) executables: Vec<String>,
    /// The guarantee to check. The default depends on the workload.
    #[cfg_attr(test, schemars(with = "Option<String>", extend("enum" = names_of(Guarantee::all()))))]
    claims: Option<Named<Guarantee>>,
    /// The name of the history, and the prefix of the client names. Default: the kind of workload.
    #[cfg_attr(test, schemars(with = "Option<String>"))]
    name: Option<StaticName>,
    /// The number of clients. Default: 3.
    clients: Option<u8>,
    /// The duration of the workload. Default: 5 s. In a file with phases, the clients run until the end of POST
    /// instead.
    duration: Option<Span>,
    /// The mean time between a client's operations. Default: 50 ms.
    pause: Option<Span>,
    /// The timeout for each reply. Default: 2 s.
    timeout: Option<Span>,
    /// The extra time allowed to reach `min_writes`, and the time limit for the final reads. Default: 60 s.
    recovery: Option<Span>,
    /// The delay before the final reads. Default: none.
    settle: Option<Span>,
    /// The number of writes that must succeed, not counting failed comparisons. Default: 10.
    min_writes: Option<u64>,
    /// The number of registers, lists or accounts. Default: 3.
    keys: Option<u16>,
    /// Postgres and Mariadb: the isolation level that transactions request. Default: `serializable`.
    #[cfg_attr(test, schemars(with = "Option<String>", extend("enum" = names_of(SqlIsolation::all()))))]
    isolation: Option<Named<SqlIsolation>>,
    /// etcd: whether reads use the `serializable` option.
    #[serde(default)]
    serializable_reads: bool,
    /// Redis: the number of replicas that must acknowledge a write.
    wait_for_replicas: Option<usize>,
    /// NATS: the number of stream replicas.
    stream_replicas: Option<usize>,
}

/// A name that is leaked once, when the file is read, because workloads need static ones.
#[derive(Debug, PartialEq)]
struct StaticName(&'static str);

impl<'de> Deserialize<'de> for StaticName {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer).map(|name| Self(name.leak()))
    }
}

impl Consistency {
    /// Returns the time for which the clients work in a file without phases.
    pub(super) fn own_duration(&self) -> Duration {
        self.duration.map_or(Duration::from_secs(5), |it| it.0)
    }

    fn check(&self, key: &str, definition: &Definition) -> Result<(), Problem> {
        is_positive(self.own_duration(), format!("{key}.duration"))?;
        let reason = "this file has phases, and the clients work through all of them; set `phases` instead";
        require(self.duration.is_none() || !definition.has_phases(), format!("{key}.duration"), reason)?;
        let ways = [self.protocol.is_some(), self.http.is_some(), self.commands.is_some()];
        let ways = ways.into_iter().filter(|is_set| *is_set).count();
        require(ways <= 1, key, "expected at most one of `protocol`, `http` and `commands`")?;
        let key = format!("{key}.of");
        let has_workloads = self.server(definition).is_none_or(|n| definition.servers[n].protocol().is_some());
        require(has_workloads, &key, "S3 has no built-in workloads; name the address of the service that uses it")?;
        if ways == 0 {
            let reason = "expected the name of one entry of `servers`; addresses need `protocol`, `http` or `commands`";
            require(self.of.0.len() == 1 && !self.of.0[0].contains(':'), &key, reason)?;
            return is_among(&self.of.0[0], definition.servers.iter().map(|it| &*it.name), "entry of `servers`", &key);
        }
        if self.server(definition).is_some() {
            return Ok(());
        }
        self.of.0.iter().try_for_each(|address| {
            let (host, port) = address.split_once(':').unwrap_or((address, ""));
            is_among(host, definition.machine_names(), "machine", &key)?;
            require(port.parse::<u16>().is_ok(), &key, format!("`{address}` has no port; write it as in `{host}:8000`"))
        })
    }

    /// Returns the position of the entry of `servers` that `of` names.
    fn server(&self, definition: &Definition) -> Option<usize> {
        definition.servers.iter().position(|server| self.of.0 == [&*server.name])
    }

    fn workload(&self) -> Workload {
        let it =
            Workload::new(self.workload.0).duration(self.own_duration()).serializable_reads(self.serializable_reads);
        let it = self.claims.iter().fold(it, |it, guarantee| it.claims(guarantee.0));
        let it = self.name.iter().fold(it, |it, name| it.name(name.0));
        let it = self.clients.map(usize::from).into_iter().fold(it, Workload::clients);
        let it = self.pause.iter().fold(it, |it, mean| it.pause(mean.0));
        let it = self.timeout.iter().fold(it, |it, limit| it.timeout(limit.0));
        let it = self.recovery.iter().fold(it, |it, limit| it.recovery(limit.0));
        let it = self.settle.iter().fold(it, |it, wait| it.settle(wait.0));
        let it = self.min_writes.into_iter().fold(it, Workload::min_writes);
        let it = self.keys.map(u64::from).into_iter().fold(it, Workload::keys);
        let it = self.isolation.iter().fold(it, |it, level| it.isolation(level.0));
        let it = self.wait_for_replicas.into_iter().fold(it, Workload::wait_for_replicas);
        self.stream_replicas.into_iter().fold(it, Workload::stream_replicas)
    }

    /// Returns the target at these addresses, unless the workload uses the protocol of a ready server.
    fn own_target(&self, addresses: &[String]) -> Option<Target> {
        Some(match (self.protocol, &self.http, &self.commands) {
            (Some(protocol), ..) => Target::new(protocol.0, addresses),
            (_, Some(requests), _) => Target::http(addresses, requests),
            (.., Some(lines)) => self.executables.iter().fold(Target::commands(addresses, lines), Target::executable),
            _ => return None,
        })
    }

    fn target(&self, definition: &Definition, servers: &[Option<Servers>]) -> Target {
        let ready = self.server(definition).and_then(|n| servers[n].as_ref());
        let own = self.own_target(&ready.map_or_else(|| self.of.0.clone(), Servers::addresses));
        let target = own.or_else(|| ready.map(Target::from)).expect("`of` was checked");
        let host = self.of.0.first().and_then(|address| address.split(':').next());
        match definition.logins().find(|(name, login)| Some(*name) == host && login.is_needed_by_workloads()) {
            Some((_, login)) => target.login(login.user, login.password.unwrap_or_default(), login.database),
            None => target,
        }
    }

    /// Returns a target that accepts the same settings as [`Self::target`]. A ready server has no port before it is declared.
    fn target_for_checks(&self, definition: &Definition) -> Target {
        let Some(ready) = self.server(definition).map(|n| &definition.servers[n]) else {
            return self.own_target(&self.of.0).expect("`of` was checked");
        };
        let addresses: Vec<String> = ready.machine_names().iter().map(|name| format!("{name}:1")).collect();
        self.own_target(&addresses)
            .unwrap_or_else(|| Target::new(ready.protocol().expect("`of` was checked"), addresses))
    }
}

/// Returns the first problem of the workloads.
pub(super) fn check(definition: &Definition) -> Result<(), Problem> {
    let mut taken: Vec<String> = definition.process_names().map(str::to_owned).collect();
    for (key, it) in keyed("consistency", &definition.consistency) {
        it.check(&key, definition)?;
        let added = it.workload().check(&it.target_for_checks(definition), &taken);
        taken.extend(added.map_err(|error| Problem::at(key, error.to_string()))?);
    }
    Ok(())
}

/// Declares the workloads, and returns the names of their processes. The duration of the `phases` replaces their own.
pub(super) fn declare(
    sim: &mut Sim,
    definition: &Definition,
    servers: &[Option<Servers>],
    phases: Option<Duration>,
) -> Vec<String> {
    let declare = |it: &Consistency| {
        let workload = phases.into_iter().fold(it.workload(), Workload::duration);
        workload.declare(sim, it.target(definition, servers)).names().to_vec()
    };
    definition.consistency.iter().flat_map(declare).collect()
}
