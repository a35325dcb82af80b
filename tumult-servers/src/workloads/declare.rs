//! Validates a workload, and adds its history, its checker and its processes to a simulation.

use tumult_sim::check::models::{Keyed, Register};
use tumult_sim::check::workloads::{Bank, SetFull, TotalQueue};
use tumult_sim::fault::Profile;
use tumult_sim::{Process, Sim};

use super::driver::declare_processes;
use super::names::one_of;
use super::scripts::{AppendScript, BankScript, QueueScript, RegisterScript, SetScript};
use super::target::{Connector, Service};
use super::{Guarantee, InvalidWorkload, Kind, Protocol, Target, Workload, services};

/// The processes that [`Workload::declare`] has added to a simulation.
#[derive(Clone, Debug)]
pub struct Clients {
    pub(super) names: Vec<String>,
    pub(super) processes: Vec<Process>,
}

impl Clients {
    /// Returns the clients' names, followed by the name of the setup process.
    pub fn names(&self) -> &[String] {
        &self.names
    }

    /// Returns the processes, in the order of their [names](Self::names).
    pub fn processes(&self) -> &[Process] {
        &self.processes
    }

    /// Returns `profile` with these processes [spared](Profile::spare), so that its crashes and pauses hit the servers.
    pub fn spared_in(&self, profile: Profile) -> Profile {
        self.names.iter().fold(profile, Profile::spare)
    }
}

impl Workload {
    /// Adds the clients and the checker to a simulation. Declare the `target`'s processes first.
    ///
    /// # Panics
    /// Panics if [`try_declare`](Self::try_declare) would return an error.
    #[track_caller]
    pub fn declare(&self, sim: &mut Sim, target: impl Into<Target>) -> Clients {
        match self.try_declare(sim, target) {
            Ok(clients) => clients,
            Err(error) => panic!("{error}"),
        }
    }

    /// Like [`declare`](Self::declare), but returns an error instead of panicking, for settings that come from a file.
    ///
    /// # Errors
    /// Returns an error if the target has no client for this kind, if a setting is invalid or applies to another kind or
    /// protocol, or if the name is taken. The simulation is then unchanged.
    #[track_caller]
    pub fn try_declare(&self, sim: &mut Sim, target: impl Into<Target>) -> Result<Clients, InvalidWorkload> {
        let target = target.into();
        let taken: Vec<String> = sim.processes().into_iter().map(|it| sim.name(it)).collect();
        let connector = self.checked_connector(&target, &taken)?;
        // A stale last read would look like a loss.
        let last = self.clone().serializable_reads(false).connector(&target).expect("the workload is valid");
        Ok(match (connector, last) {
            (Connector::Register(connect), Connector::Register(last)) => {
                let history = sim.history(self.name);
                sim.linearizable(&history, Keyed(Register { initial: 0 }));
                declare_processes(sim, self, &target, [connect, last], history, RegisterScript::new(self, &target))
            }
            (Connector::Set(connect), Connector::Set(last)) => {
                let history = sim.history(self.name);
                sim.satisfies(&history, SetFull::new().stale_reads(false));
                declare_processes(sim, self, &target, [connect, last], history, SetScript::new(self))
            }
            (Connector::Append(connect), Connector::Append(last)) => {
                let history = sim.history(self.name);
                let Guarantee::Isolation(isolation) = self.guarantee else { unreachable!("the guarantee was checked") };
                sim.provides(&history, isolation);
                declare_processes(sim, self, &target, [connect, last], history, AppendScript::new(self))
            }
            (Connector::Bank(connect), Connector::Bank(last)) => {
                let (history, script) = (sim.history(self.name), BankScript::new(self));
                sim.satisfies(&history, Bank::new(script.total()));
                declare_processes(sim, self, &target, [connect, last], history, script)
            }
            (Connector::Queue(connect), Connector::Queue(last)) => {
                let history = sim.history(self.name);
                sim.satisfies(&history, TotalQueue::new());
                declare_processes(sim, self, &target, [connect, last], history, QueueScript::default())
            }
            _ => unreachable!("both connectors have the kind of the workload"),
        })
    }

    /// Checks the settings before any simulation exists, and returns the names of the processes that the workload would add.
    ///
    /// # Errors
    /// Returns the errors of [`try_declare`](Self::try_declare), for a simulation whose processes have the names `taken`.
    pub fn check(&self, target: &Target, taken: &[String]) -> Result<Vec<String>, InvalidWorkload> {
        self.checked_connector(target, taken).map(|_| self.process_names())
    }

    fn checked_connector(&self, target: &Target, taken: &[String]) -> Result<Connector, InvalidWorkload> {
        (self.check_values(target, taken))
            .and_then(|()| self.check_scopes(target))
            .and_then(|()| self.connector(target))
            .map_err(|reason| InvalidWorkload(format!("invalid workload `{}`: {reason}", self.name)))
    }

    /// Returns the clients' names, followed by the name of the setup process.
    pub(super) fn process_names(&self) -> Vec<String> {
        let clients = (1..=self.clients).map(|number| format!("{}-{number}", self.name));
        clients.chain([format!("{}-setup", self.name)]).collect()
    }

    fn check_values(&self, target: &Target, taken: &[String]) -> Result<(), String> {
        let Self { name, kind, guarantee, .. } = *self;
        if !tumult_presets::is_host_name(name) {
            return Err("the name is part of host names, so expected a letter and then letters, digits or `-`".into());
        }
        let names = self.process_names();
        if let Some(taken) = taken.iter().find(|it| names.contains(it)) {
            return Err(format!("another process is called `{taken}`: give the workload another `name`"));
        }
        if guarantee.kind() != kind {
            let expected = one_of(Guarantee::all().filter(|other| other.kind() == kind));
            return Err(format!("the workload `{kind}` cannot check `{guarantee}`: expected {expected}"));
        }
        for (setting, value, least) in [
            ("clients", Some(self.clients as u64), 1),
            ("min_writes", Some(self.min_writes), 1),
            ("keys", self.keys, if kind == Kind::Bank { 2 } else { 1 }),
            ("writes_per_key", self.writes_per_key, 1),
            ("wait_for_replicas", self.awaited_replicas.map(|count| count as u64), 1),
            ("stream_replicas", self.stream_replicas.map(|count| count as u64), 1),
        ] {
            if let Some(value) = value.filter(|value| *value < least) {
                return Err(format!("`{setting}` is {value}: expected at least {least}"));
            }
        }
        for (setting, duration) in [("timeout", self.timeout), ("recovery", self.recovery)] {
            if duration.is_zero() {
                return Err(format!("`{setting}` is 0 s: expected a positive duration"));
            }
        }
        let has_port = |address: &str| address.rsplit_once(':').is_some_and(|(_, port)| port.parse::<u16>().is_ok());
        match target.addresses.iter().find(|address| !has_port(address)) {
            Some(address) => Err(format!("the address `{address}` has no port: expected `host:port`")),
            None if target.addresses.is_empty() => Err("the target has no address: expected at least one".into()),
            None => Ok(()),
        }
    }

    /// Refuses the settings that the kind or the protocol would ignore.
    fn check_scopes(&self, target: &Target) -> Result<(), String> {
        use Kind::{Append, Bank, Register};
        let all: &[Kind] = &Kind::all().collect::<Vec<_>>();
        for (setting, is_set, kinds, protocols) in [
            ("keys", self.keys.is_some(), &[Register, Append, Bank][..], &[][..]),
            ("writes_per_key", self.writes_per_key.is_some(), &[Register, Append], &[]),
            ("isolation", self.isolation.is_some(), &[Append, Bank], &[Protocol::Postgres, Protocol::Mysql]),
            ("serializable_reads", self.has_serializable_reads, all, &[Protocol::Etcd]),
            ("wait_for_replicas", self.awaited_replicas.is_some(), all, &[Protocol::Redis]),
            ("stream_replicas", self.stream_replicas.is_some(), all, &[Protocol::Nats]),
        ] {
            if is_set && !kinds.contains(&self.kind) {
                return Err(format!("`{setting}` applies only to the workload {}: remove it", one_of(kinds)));
            }
            if is_set && !protocols.is_empty() && !target.protocol().is_some_and(|it| protocols.contains(&it)) {
                return Err(format!("`{setting}` applies only to the protocol {}: remove it", one_of(protocols)));
            }
        }
        Ok(())
    }

    fn connector(&self, target: &Target) -> Result<Connector, String> {
        let kind = self.kind;
        match &target.service {
            Service::Own(connector) if connector.kind() == kind => Ok(connector.clone()),
            Service::Own(connector) => {
                Err(format!("the target has a client for `{}`: use `Target::{kind}`", connector.kind()))
            }
            Service::Templates(templates) => templates.connector(kind),
            Service::Known(_) | Service::Sentinels(_) => services::connector(self, target),
        }
    }
}
