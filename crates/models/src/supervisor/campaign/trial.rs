//! One run of a scenario: an experiment of six phases.

use std::collections::BTreeSet;
use std::time::Duration;

use tumult_sim::check::transactions::ListHistory;
use tumult_sim::history::{History, ListAppend};
use tumult_sim::journal::{Journal, Unit};
use tumult_sim::{Experiment, Observed, failure_modes};

use super::super::{IncidentRecord, Mode, Policy, Status, Supervisor, System};
use super::collector::{Collected, Collector, INTERVAL};
use super::faults::{self, SECOND};
use super::load::{Load, users};
use super::traffic::Traffic;
use super::{Scenario, chains, histories, operators};
use crate::draws::Draws;

/// Duration of BASELINE and of POST. The watchdog needs up to two of its intervals to repair the system.
const BASELINE: Duration = Duration::from_secs(40);
/// Number of samples before the baseline, in which the system boots.
const BOOT: u32 = 5;
/// The same for the `legacy` system, whose watchdog restarts live kernels until it gives up on them.
const LEGACY_BOOT: u32 = 300;
/// The time within which each kernel must have sent a heartbeat.
const HEARD: Duration = Duration::from_secs(12);
/// The limits of FIT01.
const P99: Duration = Duration::from_secs(5);
const ERRORS: f64 = 0.05;
/// The part of the CPU time, the memory and the disk operations that the siege must reach.
const SIEGE: [f64; 3] = [95.0, 90.0, 10_000.0];

/// The settings of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Settings {
    /// The version of the system.
    pub mode: Mode,
    /// The interval of the watchdog.
    pub check_every: Duration,
    /// The maximum time for which the siege loads the disk. Each second takes as much time to simulate as the other
    /// faults of a scenario together.
    pub disk_load: Duration,
}

impl Settings {
    /// Returns the default settings for this version.
    pub fn new(mode: Mode) -> Self {
        Self { mode, check_every: mode.policy().check_every, disk_load: Duration::MAX }
    }
}

/// The results of a run.
#[derive(Clone, Debug)]
pub struct Trial {
    /// The scenario.
    pub scenario: Scenario,
    /// The journal.
    pub journal: Journal,
    /// The incident record.
    pub record: IncidentRecord,
    /// The number of restarts that the control plane counts at the end.
    pub restarts: u32,
    /// The snapshots.
    pub collected: Collected,
    /// The requests of all clients.
    pub traffic: Traffic,
    /// The names of the anomalies in the history of the transactions.
    pub anomalies: BTreeSet<&'static str>,
    /// The violated requirements, other than the recovery time.
    pub flaws: Vec<String>,
}

/// Runs a scenario once.
pub fn run(scenario: Scenario, seed: u64, settings: Settings) -> Trial {
    let policy = Policy { check_every: settings.check_every, ..settings.mode.policy() };
    run_with(scenario, seed, settings, policy)
}

/// Runs a scenario once, with these protections.
pub(super) fn run_with(scenario: Scenario, seed: u64, settings: Settings, policy: Policy) -> Trial {
    let title = format!("{} {}, {}", scenario.id(), scenario.title(), settings.mode);
    let (journal, end) = failure_modes::journal(seed, &title, |x| declare(x, scenario, settings, policy));
    let End { record, restarts, collected, traffic, mut flaws, transactions } = end;
    let anomalies = match transactions.filter(|_| journal.verify.violated.iter().any(|v| v.invariant == "transactions"))
    {
        Some(history) => histories::anomalies(&history),
        None => BTreeSet::new(),
    };
    flaws.extend(journal.verify.violated.iter().map(|v| {
        let what = v.message.lines().next().unwrap_or_default();
        format!("{}: {what}", v.invariant)
    }));
    // The record of the `legacy` system violates INV_213.
    let incomplete = record.incidents().iter().filter(|incident| policy.playbooks && !incident.is_complete());
    flaws.extend(incomplete.map(|incident| {
        let (safeguard, subject) = (incident.safeguard().name(), incident.subject());
        format!("the record of `{safeguard}` for {subject} lacks the playbook run or the coding task")
    }));
    Trial { scenario, journal, record, restarts, collected, traffic, anomalies, flaws }
}

/// The observed states at the end of a run.
struct End {
    record: IncidentRecord,
    restarts: u32,
    collected: Collected,
    traffic: Traffic,
    flaws: Vec<String>,
    transactions: Option<ListHistory>,
}

/// Declares the experiment. Returns a function that reads the observed states at its end.
fn declare(
    x: &mut Experiment<'_>,
    scenario: Scenario,
    settings: Settings,
    policy: Policy,
) -> impl FnOnce() -> End + use<> {
    let system = Supervisor::new(policy).limit(scenario.limit());
    let has_users = matches!(scenario, Scenario::Fit01 | Scenario::Fit02 | Scenario::Fit03 | Scenario::Wave);
    let system = if has_users { system.workers() } else { system }.install_in(x);
    let boot = if settings.mode == Mode::Legacy { LEGACY_BOOT } else { BOOT };
    x.target("kernel supervisor").tag("scenario", scenario.id()).tag("mode", settings.mode.name());
    x.warmup(boot).baseline(BASELINE).during(scenario.lasts());
    x.estimate(scenario.estimate()).recovery_target(scenario.limit());

    let seen = system.observers().clone();
    let running = seen.clone();
    x.probe("running kernels", Unit::Ratio, SECOND, move || Some(running.running())).availability().tolerance(0.0);
    if policy.reads_heartbeats {
        let heard = seen.clone();
        x.probe("heartbeats", Unit::Ratio, SECOND, move || Some(heard.heard(HEARD))).availability().tolerance(0.0);
    }
    let traffic = x.observe("traffic", Traffic::default());
    let answered = traffic.clone();
    x.probe("answered requests", Unit::Ratio, SECOND, move || Some(answered.read(Traffic::ratio).unwrap_or(1.0)))
        .availability()
        .tolerance(0.01);
    let flaws = x.observe("flaws", vec![]);
    let finished = x.observe("finished chains", 0);
    let collector = Collector::new(x, &system);
    let collected = collector.collected.clone();
    x.process("collector", move || collector.clone().run());

    let siege = settings.disk_load.min(scenario.lasts());
    let clients = Seen { traffic: &traffic, flaws: &flaws, finished: &finished };
    let transactions = faults_and_clients(x, scenario, &system, siege, &clients);
    move || {
        let (traffic, collected) = (traffic.get(), collected.get());
        let mut flaws = flaws.get();
        if matches!(scenario, Scenario::Jepsen02 | Scenario::Wave) && finished.get() != chains::count() {
            flaws.push(format!("{} of {} chains of work were read", finished.get(), chains::count()));
        }
        flaws.extend(requirements(scenario, &traffic, &collected, siege));
        let transactions = transactions.map(|history| history.read(|operations| operations.history().clone()));
        let restarts = seen.status.read(Status::restarts);
        End { record: seen.record.get(), restarts, collected, traffic, flaws, transactions }
    }
}

/// The observed states to which clients write.
struct Seen<'a> {
    traffic: &'a Observed<Traffic>,
    flaws: &'a Observed<Vec<String>>,
    finished: &'a Observed<u32>,
}

/// Adds the faults and the clients of a scenario. Returns the history of the transactions, if there are some.
fn faults_and_clients(
    x: &mut Experiment<'_>,
    scenario: Scenario,
    system: &System,
    siege: Duration,
    seen: &Seen<'_>,
) -> Option<History<ListAppend>> {
    let (traffic, draws) = (seen.traffic, &mut Draws::new(x.seed().0));
    match scenario {
        Scenario::Dirt01 => faults::kill_kernels(x, system),
        Scenario::Dirt02 => {
            operators::restore(x, traffic);
            faults::corrupt_snapshots(x, system);
        }
        Scenario::Dirt03 => faults::besiege(x, system, siege),
        Scenario::Fit01 => {
            users(x, Load::ENDPOINTS, traffic);
            faults::lose_workers(x, system);
        }
        Scenario::Fit02 => {
            let users = users(x, Load::STEADY, traffic);
            faults::lose_messages(x, users, draws);
        }
        Scenario::Fit03 => {
            users(x, Load::SURGE, traffic);
            faults::weaken(x, system);
        }
        Scenario::Jepsen01 => {
            histories::log_clients(x, traffic);
            faults::partition_writes(x, system);
            return Some(histories::transactions(x, false, traffic));
        }
        Scenario::Jepsen02 => {
            chains::work(x, seen.finished);
            faults::skew_clocks(x, system, draws);
        }
        Scenario::Jepsen03 => {
            operators::roll_back(x, traffic, seen.flaws);
            faults::corrupt_history(x, system);
        }
        Scenario::Jepsen04 => return Some(histories::transactions(x, true, traffic)),
        Scenario::Wave => {
            faults::kill_kernels(x, system);
            faults::corrupt_snapshots(x, system);
            operators::restore(x, traffic);
            faults::besiege(x, system, siege);
            users(x, Load::ENDPOINTS, traffic);
            faults::lose_workers(x, system);
            histories::log_clients(x, traffic);
            faults::partition_writes(x, system);
            chains::work(x, seen.finished);
            faults::skew_clocks(x, system, draws);
            return Some(histories::transactions(x, false, traffic));
        }
    }
    None
}

/// Returns the violated requirements of a scenario on its load. `siege` is the time for which the disk was under load.
fn requirements(scenario: Scenario, traffic: &Traffic, collected: &Collected, siege: Duration) -> Vec<String> {
    let mut flaws = vec![];
    let failed = traffic.failed();
    let errors = failed as f64 / (traffic.answered() + failed).max(1) as f64;
    match scenario {
        Scenario::Fit01 => {
            if traffic.p99() > P99 {
                flaws.push(format!("the p99 latency is {:?}: at most {P99:?} are allowed", traffic.p99()));
            }
            if errors > ERRORS {
                flaws.push(format!("{:.1} % of the requests failed: at most 5 % are allowed", errors * 100.0));
            }
        }
        Scenario::Fit02 if failed > 0 => flaws.push(format!("{failed} requests of users failed")),
        Scenario::Dirt03 | Scenario::Wave => {
            let reached = [
                ("% of the CPU", collected.peak(|m| m.cpu_percent)),
                ("% of the memory", collected.peak(|m| m.memory_percent)),
                ("disk operations per second", collected.peak(|m| m.disk_operations_per_second)),
            ];
            // A shorter load of the disk is shorter than an interval of the timeline.
            let targets = &SIEGE[..if siege < INTERVAL { 2 } else { 3 }];
            for ((what, reached), target) in reached.into_iter().zip(targets) {
                if reached < *target {
                    flaws.push(format!("the siege used {reached} {what}: {target} were required"));
                }
            }
        }
        _ => {}
    }
    flaws
}
