//! The keys of an experiment file. The comments become the descriptions of the published schema.

mod clients;
mod machines;

use std::collections::BTreeMap;
use std::num::{NonZeroU32, NonZeroU64};
use std::time::Duration;

use serde::Deserialize;
use tumult_scenario::sim::PlannedFaultInternals as _;
use tumult_sim::fault::FaultKind;
use tumult_sim::journal::Outcome;

use super::check::parse_fault;
use super::compose::Compose;
use super::consistency::Consistency;
use super::deploy::Deploy;
use super::failure_mode::FailureMode;
use super::invariants::DataInvariant;
use super::login::Login;
use super::random_faults::RandomFaults;
use super::servers::Server;
use super::settings::{Disks, Link, Realism};
use super::surprises::Allowed;
use super::test::{self, Test};
use super::values::{Date, Named, Names, Span};
pub(super) use clients::{Client, Request};
pub(super) use machines::{Machine, Ready};

/// An experiment for `cargo tumult run FILE`, in TOML or TOON.
#[derive(Debug, Deserialize, PartialEq)]
#[serde(deny_unknown_fields, expecting = "the keys of an experiment, such as `title`")]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "Experiment"))]
pub(super) struct Definition {
    /// The title. It identifies the experiment, and the seeds are derived from it.
    #[serde(deserialize_with = "super::values::title")]
    pub(super) title: String,
    /// The name of the system under test.
    pub(super) target: Option<String>,
    /// The number of seeds. Default: 10.
    pub(super) seeds: Option<NonZeroU64>,
    /// Tags for queries, such as `team`.
    #[serde(default)]
    pub(super) tags: BTreeMap<String, String>,
    /// The regulatory requirements for which the runs are evidence.
    #[serde(default)]
    pub(super) regulatory: Vec<Requirement>,
    #[serde(default)]
    pub(super) phases: Phases,
    pub(super) estimate: Option<Estimate>,
    pub(super) failure_mode: Option<FailureMode>,
    /// The date that all clocks show at the start, such as `2027-03-01`. Default: `2026-01-01`.
    #[cfg_attr(test, schemars(with = "Option<String>"))]
    pub(super) start_date: Option<Named<Date>>,
    /// The disk model for all machines. Default: `ext4`.
    pub(super) disk: Option<Disk>,
    /// The behaviour of the network and the disks when no fault is active. Default: `typical`.
    pub(super) realism: Option<Realism>,
    /// Settings for all disks.
    #[serde(default)]
    pub(super) disks: Disks,
    /// Settings for network links. A later entry overrides an earlier one.
    #[serde(default)]
    pub(super) links: Vec<Link>,
    /// Server presets in the system under test. They start before the machines.
    #[serde(default)]
    pub(super) servers: Vec<Server>,
    /// A Compose file, whose services become machines. An entry of `machines` or `servers` with the name of a service
    /// overrides it.
    pub(super) compose: Option<Compose>,
    /// The machines of the system under test.
    #[serde(default)]
    pub(super) machines: Vec<Machine>,
    #[serde(default)]
    pub(super) deploy: Deploy,
    /// Machines that neither random faults nor searches stop, such as a stand-in for a third party.
    #[serde(default)]
    pub(super) spare: Names,
    pub(super) test: Option<Test>,
    /// Built-in workloads, whose histories are checked.
    #[serde(default)]
    pub(super) consistency: Vec<Consistency>,
    /// Runs a crash-point search instead of seeds, with this many crash states per point. With phases, only DURING is
    /// searched.
    pub(super) crash_states: Option<NonZeroU32>,
    /// Whether the crash-point search also cuts the power during startup. Default: yes.
    pub(super) crash_first_start: Option<bool>,
    /// The machine of the plain test whose servers these are, under `test` or `exec`.
    #[serde(skip)]
    pub(super) outer_test: Option<&'static str>,
    /// The values of the variables in its requests.
    #[serde(skip)]
    pub(super) variables: Vec<String>,
    /// The search strategy, as for `--search`. `auto` divides its time among all searches, and is the default without checks.
    pub(super) search: Option<Search>,
    /// Restricts `auto`, `requests` or `races` to these machines, to `startup`, to `deploy`, or to the requests with these words.
    #[serde(default)]
    pub(super) focus: Names,
    /// If set to 2, a request search adds a second fault during each recovery. Default: 1.
    pub(super) max_faults: Option<u32>,
    /// The clients that put load on the system.
    #[serde(default)]
    pub(super) workload: Vec<Client>,
    /// The clients that observe the system.
    #[serde(default)]
    pub(super) probes: Vec<Client>,
    /// The fault plan in text form, such as `at 5s kill db for 2s`. Times are relative to the start of DURING.
    #[serde(default)]
    pub(super) faults: Vec<String>,
    /// Additional random faults, which differ from seed to seed.
    pub(super) random_faults: Option<RandomFaults>,
    /// The problems that the experiment expects, such as `crashes`, `skipped_faults` or `unused-faults: pause db`.
    #[serde(default)]
    #[cfg_attr(test, schemars(with = "Vec<String>"))]
    pub(super) allow: Vec<Named<Allowed>>,
    /// Claims about the replies that clients receive.
    #[serde(default)]
    pub(super) hypotheses: Vec<Hypothesis>,
    /// Claims about the system's data.
    #[serde(default)]
    pub(super) invariants: Vec<DataInvariant>,
}

/// The values of `search`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(super) enum Search {
    Auto,
    Requests,
    Races,
    Seeds,
    Rates,
    Guided,
    Portfolio,
}

impl Search {
    /// Returns whether it derives its own faults from one run. The others only vary the seeds and the faults of the file.
    pub(super) const fn is_directed(self) -> bool {
        matches!(self, Self::Auto | Self::Requests | Self::Races)
    }
}

impl Definition {
    /// Returns the clients of the workload and the probes, each with its key.
    pub(super) fn clients(&self) -> impl Iterator<Item = (String, &Client)> {
        keyed("workload", &self.workload).chain(keyed("probes", &self.probes))
    }

    /// Gives each entry of `machines` its key, before services are added among them.
    pub(super) fn number_machines(&mut self) {
        keyed("machines", &mut self.machines).for_each(|(key, machine)| machine.key = key);
    }

    pub(super) fn machine_names(&self) -> impl Iterator<Item = &str> {
        let of_servers = self.servers.iter().flat_map(Server::machine_names);
        of_servers.chain(self.machines.iter().flat_map(|machine| &machine.name.0)).map(String::as_str)
    }

    /// Returns the names by which a client can reach a machine.
    pub(super) fn host_names(&self) -> impl Iterator<Item = &str> {
        let services = || self.machines.iter().filter_map(|machine| machine.service.as_ref());
        let local = services().any(|service| service.ports.iter().any(|port| port.published.is_some()));
        let aliases =
            services().flat_map(|service| service.aliases.iter().chain(&service.containers)).map(String::as_str);
        self.machine_names().chain(aliases).chain(["localhost", "127.0.0.1"].into_iter().filter(move |_| local))
    }

    /// Returns the name of each preset, and of each machine that is a database, with the way into it.
    pub(super) fn logins(&self) -> impl Iterator<Item = (&str, Login)> {
        let of_machines = self.machines.iter().filter_map(|machine| machine.login.as_ref());
        let of_presets = self.servers.iter().map(|server| (&*server.name, server.login()));
        of_presets.chain(of_machines.map(|login| (&*login.host, login.clone())))
    }

    /// Returns the names that faults and links can use.
    pub(super) fn process_names(&self) -> impl Iterator<Item = &str> {
        self.machine_names().chain(self.clients().map(|(_, client)| &*client.name)).chain(self.tested())
    }

    /// Returns the machine of the plain test, if there is one.
    pub(super) fn tested(&self) -> Option<&'static str> {
        self.outer_test.or(self.test.as_ref().map(|_| test::NAME))
    }

    /// Returns each request with its key.
    pub(super) fn requests_mut(&mut self) -> Vec<(String, &mut Request)> {
        let mut all = vec![];
        for (key, client) in keyed("workload", &mut self.workload).chain(keyed("probes", &mut self.probes)) {
            all.extend(keyed(&format!("{key}.setup"), &mut client.setup));
            all.extend(client.request.keys(&key).into_iter().zip(&mut client.request.0));
            let named = [("verify", client.verify.as_mut()), ("effects", client.effects.as_mut())];
            all.extend(named.into_iter().filter_map(|(name, request)| Some((format!("{key}.{name}"), request?))));
        }
        all.extend(keyed("invariants", &mut self.invariants).map(|(key, it)| (format!("{key}.query"), &mut it.query)));
        all
    }

    /// Returns whether anything but hypotheses judges a run.
    pub(super) fn checks_data(&self) -> bool {
        !self.consistency.is_empty()
            || !self.invariants.is_empty()
            || self.tested().is_some()
            || self.clients().any(|(_, client)| client.writes() || client.judges_replies())
    }

    /// Returns the search of the file, if it derives its own faults.
    pub(super) fn directed_search(&self) -> Option<Search> {
        self.search.filter(|search| search.is_directed())
    }

    /// Returns whether the file declares any check.
    pub(super) fn has_checks(&self) -> bool {
        self.checks_data() || !self.hypotheses.is_empty()
    }

    /// Returns whether it has the search `auto`, or is only about races or interrupted starts. All bring their own checks.
    pub(super) fn has_built_in_checks(&self) -> bool {
        let mut faults = self.faults.iter().filter_map(|line| parse_fault(line).ok());
        self.directed_search().is_some_and(|search| search != Search::Requests || self.clients().next().is_none())
            || self.random_faults.is_none()
                && !self.faults.is_empty()
                && faults.all(|fault| fault.what.kind() == FaultKind::Race || fault.is_of_startup())
    }

    /// Returns whether the file is an experiment. With `consistency` or `test`, and no key that needs phases, it runs as a test.
    pub(super) fn has_phases(&self) -> bool {
        let has_labels = self.target.is_some() || !self.tags.is_empty() || !self.regulatory.is_empty();
        self.consistency.is_empty() && self.test.is_none()
            || self.phases != Phases::default()
            || self.clients().next().is_some()
            || self.estimate.is_some()
            || self.failure_mode.is_some()
            || self.random_faults.as_ref().is_some_and(|it| it.long_outage.is_some())
            || has_labels
    }

    /// Returns whether anything needs the time before DURING. The built-in checks compare with runs of their own.
    pub(super) fn needs_baseline(&self) -> bool {
        self.has_checks() || self.phases.warmup.or(self.phases.baseline).is_some()
    }

    /// Returns the time within which faults begin: DURING, or else the longest ready workload.
    pub(super) fn time_for_faults(&self) -> Duration {
        let longest = self.consistency.iter().map(Consistency::own_duration).max();
        longest.filter(|_| !self.has_phases()).unwrap_or(self.phases.during.0)
    }
}

/// Returns the items of the list at `key`, each with its own key.
pub(super) fn keyed<I: IntoIterator>(key: &str, items: I) -> impl Iterator<Item = (String, I::Item)> + use<I> {
    let key = key.to_owned();
    items.into_iter().enumerate().map(move |(n, item)| (format!("{key}[{n}]"), item))
}

/// The rules that decide which unsynced changes can survive a power loss.
#[derive(Clone, Copy, Debug, Deserialize, PartialEq, Eq)]
#[serde(rename_all = "snake_case")]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(super) enum Disk {
    /// Linux's ext4 with its default options: syncing a file also makes its name durable.
    Ext4,
    /// Only synced data is durable, and a file name only once its directory has been synced.
    Posix,
}

/// A regulatory requirement.
#[derive(Debug, Deserialize, PartialEq)]
#[serde(deny_unknown_fields, expecting = "a table with `framework` and `requirement`")]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(super) struct Requirement {
    /// The framework, such as `DORA`.
    pub(super) framework: String,
    /// The requirement, such as `Art. 25`.
    pub(super) requirement: String,
}

/// The durations of the phases, in virtual time.
#[derive(Clone, Copy, Debug, Deserialize, PartialEq)]
#[serde(default, deny_unknown_fields, expecting = "a table with keys such as `baseline`")]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(super) struct Phases {
    /// The warm-up time before BASELINE, during which replies are not checked. Default: 5 s.
    warmup: Option<Span>,
    /// The duration of BASELINE, and of POST. Default: 10 s. If a file has no checks, and neither this key nor `warmup`,
    /// DURING begins after two passes of its slowest client.
    baseline: Option<Span>,
    /// The duration of DURING. Default: 30 s.
    pub(super) during: Span,
    /// The target recovery time, used for the score. Default: the estimated recovery time.
    pub(super) recovery_target: Option<Span>,
}

impl Default for Phases {
    fn default() -> Self {
        Self { warmup: None, baseline: None, during: Span(Duration::from_secs(30)), recovery_target: None }
    }
}

impl Phases {
    pub(super) fn warmup(&self) -> Duration {
        self.warmup.map_or(Duration::from_secs(5), |span| span.0)
    }

    pub(super) fn baseline(&self) -> Duration {
        self.baseline.map_or(Duration::from_secs(10), |span| span.0)
    }
}

/// The author's prediction. The keys have the same names as in the journal.
#[derive(Debug, Deserialize, PartialEq)]
#[serde(deny_unknown_fields, expecting = "a table with `expected_outcome`")]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(super) struct Estimate {
    /// The impact of the faults.
    #[cfg_attr(test, schemars(with = "String", extend("enum" = Outcome::ALL)))]
    pub(super) expected_outcome: Outcome,
    /// The time from the end of DURING until recovery, in seconds.
    #[cfg_attr(test, schemars(range(min = 0)))]
    pub(super) expected_recovery_s: Option<f64>,
    /// The magnitude of the degradation: 0 is none, 1 is complete.
    #[cfg_attr(test, schemars(range(min = 0, max = 1)))]
    pub(super) expected_degradation: Option<f64>,
    /// Whether data is lost.
    pub(super) expected_data_loss: Option<bool>,
    /// The author's confidence: 0 is a guess, 1 is certain.
    #[cfg_attr(test, schemars(range(min = 0, max = 1)))]
    pub(super) confidence: Option<f64>,
    /// The reason for the prediction.
    pub(super) rationale: Option<String>,
}

/// A claim about the replies that a client receives.
#[derive(Debug, Deserialize, PartialEq)]
#[serde(deny_unknown_fields, expecting = "a table with `title`, `of` and a limit")]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(super) struct Hypothesis {
    /// A description of the claim.
    pub(super) title: String,
    /// The name of a probe or a workload client.
    pub(super) of: String,
    #[serde(default)]
    pub(super) measure: Measure,
    /// The minimum allowed value.
    pub(super) min: Option<f64>,
    /// The maximum allowed value.
    pub(super) max: Option<f64>,
    /// The exact text that the value must equal.
    pub(super) equals: Option<String>,
    /// The time window: each check covers the requests that started within it. Default and minimum: the client's
    /// `every`.
    pub(super) over: Option<Span>,
    /// The times at which the hypothesis is checked. Default: all three.
    #[serde(default = "When::all")]
    pub(super) when: Vec<When>,
}

/// The metric that a hypothesis checks. Default: `availability`.
#[derive(Clone, Copy, Debug, Default, Deserialize, PartialEq, Eq)]
#[serde(rename_all = "snake_case")]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(super) enum Measure {
    /// The fraction of requests that succeeded, from 0 to 1.
    #[default]
    Availability,
    /// The maximum request latency, in milliseconds. A failed request violates the hypothesis.
    LatencyMs,
    /// The value in the latest reply. A failed request violates the hypothesis.
    Value,
}

/// The time of a check.
#[derive(Clone, Copy, Debug, Deserialize, PartialEq, Eq)]
#[serde(rename_all = "snake_case")]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(super) enum When {
    /// At the end of BASELINE.
    Before,
    /// At each sample of DURING.
    During,
    /// At the end of POST.
    After,
}

impl When {
    fn all() -> Vec<Self> {
        vec![Self::Before, Self::During, Self::After]
    }
}
