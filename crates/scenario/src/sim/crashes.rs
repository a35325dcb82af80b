//! Records the crashes and the panics that a run has survived, and finds the faults that can explain them.

use std::time::Duration;

use super::Sim;
use super::audit::calm_since;
use super::startup::early_crashes::can_follow_refusal;
use crate::fault::{Category, FaultKind, Outcome};
use tumult_base::judge::{Ledger, Obligation};
use tumult_base::{ProcessId, Time};
use tumult_kernel::process::{Exit, RestartPolicy, StartLimit};
use tumult_runtime::runtime::incidents::{Death, Manner, may_be_detached};

/// The time that a server may take to react to a fault that has ended. After a longer fault, it may take as long as that lasted.
const REACTION: Duration = Duration::from_secs(1);

/// Returns whether a correct server may end like this after a fault with these times.
fn can_follow(death: &Death, kind: FaultKind, start: Time, end: Option<Time>) -> bool {
    let is_soon = end.is_none_or(|end| death.at <= end + REACTION.max(end.saturating_since(start)));
    start <= death.at
        && match kind.category() {
            // A server may find damaged data at any later time.
            Category::Data => true,
            Category::Resources => is_soon,
            // The next incarnation must recover.
            Category::Termination => is_soon && death.since < start && death.manner != Manner::Trap,
            // A server may give up when it loses a lease or its peers, but must not crash.
            Category::Network | Category::State => is_soon && death.manner == Manner::Exit,
        }
}

impl Sim {
    /// Returns the kind of the last fault that can explain a crash.
    pub(super) fn excuse(&self, death: &Death, faults: &[Outcome]) -> Option<FaultKind> {
        let name = self.name(death.process);
        // Such a server may leave it to its next start to reconnect, whichever machine a fault has hit.
        let may_give_up = death.manner != Manner::Trap && !death.is_of_child && self.restart_policy(death).is_some();
        let explains = |outcome: &&Outcome| {
            // A fault without processes hits all of them.
            let targets = outcome.fault.what.processes();
            // The effect of an active fault may not have been noticed yet.
            let start = outcome.injected_at.filter(|_| outcome.is_met() || outcome.is_active());
            let is_hit = targets.is_empty() || targets.contains(&&name);
            start.is_some_and(|start| {
                may_give_up && start <= death.at
                    || is_hit && can_follow(death, outcome.fault.what.kind(), start, outcome.healed_at)
            })
        };
        faults.iter().rfind(explains).map(|outcome| outcome.fault.what.kind())
    }

    /// Returns whether a search lists the end of a server: no fault has stopped it, damaged its data or taken its resources.
    /// The ends that a deploy asks for are no deaths.
    fn is_needless(&self, death: &Death, faults: &[Outcome]) -> bool {
        let name = self.name(death.process);
        let can_end_it = |outcome: &Outcome| {
            outcome.injected_at.is_some_and(|at| at <= death.at)
                && outcome.fault.what.processes().contains(&&name)
                && !matches!(outcome.fault.what.kind().category(), Category::Network | Category::State)
                && outcome.fault.what.kind() != FaultKind::Deploy
        };
        self.config.search.audit.is_some() && !death.is_of_child && !faults.iter().any(can_end_it)
    }

    /// Describes a crash without an excuse.
    fn describe_crash(&self, death: &Death, faults: &[Outcome]) -> String {
        self.failed_start(death, faults).unwrap_or_else(|| unexplained(&death.what))
    }

    /// Describes a crash as a failed start, if a fault has ended the previous incarnation and this one was still starting.
    pub(super) fn failed_start(&self, death: &Death, faults: &[Outcome]) -> Option<String> {
        // Restarts have no conditions of readiness, so the first startup shows how long a start takes.
        if death.is_of_child || death.at - death.since > self.ready_at().since_start() + REACTION {
            return None;
        }
        let (name, world) = (self.name(death.process), self.run.world.borrow());
        let previous = world
            .processes
            .ended_incarnations()
            .iter()
            .rfind(|it| it.process == death.process && it.from < death.since)?;
        let hits = faults.iter().filter(|it| {
            it.fault.what.processes().contains(&&name)
                && it.injected_at.is_some_and(|at| (previous.from..=death.since).contains(&at))
        });
        let ends_server = |kind: FaultKind| {
            matches!(kind.category(), Category::Termination)
                && !matches!(kind, FaultKind::KillChild | FaultKind::SignalChild)
        };
        let last = hits.filter(|it| ends_server(it.fault.what.kind())).max_by_key(|it| it.injected_at)?;
        Some(format!(
            "{name} cannot start after the {}: {}",
            last.fault.what.kind().verb().replace('-', " "),
            death.what
        ))
    }

    pub(super) fn record_incidents(&self, ledger: &mut Ledger, faults: &[Outcome]) {
        let executables = self.run.executables.borrow();
        let incidents = &executables.incidents;
        self.record_panics(ledger);
        self.record_crash_loops(ledger, faults);
        // A plain test judges its own children and scripts, which often must fail.
        let is_plain_test = !executables.harness.tests.is_empty();
        let of_clients = incidents
            .deaths
            .iter()
            .filter(|it| it.is_of_child && !self.is_server(it.process) && !is_plain_test)
            .cloned();
        let quiet_exits = self.quiet_exits(faults);
        for ref death @ Death { ref what, .. } in of_clients.chain(self.crashes_of_servers()).chain(quiet_exits) {
            match self.excuse(death, faults) {
                Some(kind) if self.is_needless(death, faults) => {
                    ledger.miss(Obligation::Server, what, &|| {
                        format!("{what} after `{kind}`, a fault that it could survive")
                    });
                }
                Some(kind) => ledger.meet(Obligation::ExcusedCrashes, &format!("{what} after `{kind}`"), 1),
                None if death.is_of_child && incidents.requesters.contains(&death.process) => {
                    ledger.meet(Obligation::ExcusedCrashes, what, 1);
                }
                None => ledger.miss(Obligation::Server, what, &|| self.describe_crash(death, faults)),
            }
        }
        for death in self.deaths_of_servers().iter().filter(|death| self.has_lost_startup_race(death)) {
            ledger.meet(Obligation::ExcusedCrashes, &format!("{} after a refused connection", death.what), 1);
        }
        if is_plain_test {
            return;
        }
        for (process, line) in &incidents.exceptions {
            record_line(ledger, Obligation::Task, &format!("{} printed `{line}`, and continued", self.name(*process)));
        }
        // Healthy servers print tracebacks while their peers start, and when a fault breaks a connection.
        let calm = self.ready_at()..faults.iter().filter_map(|it| it.injected_at).min().unwrap_or(Time::MAX);
        let is_unexpected = |(of, at): &&(ProcessId, Time)| {
            calm.contains(at) && self.is_server(*of) && !self.hooks.has_outlasted_race(&self.run, *of, *at)
        };
        for (server, at) in incidents.tracebacks.iter().filter(is_unexpected) {
            let name = self.name(*server);
            ledger.miss(Obligation::Task, &name, &|| format!("{name} printed a traceback at {at}, before any fault"));
        }
        if let Some(line) = &incidents.empty_suite
            && executables.tested.process.is_some()
        {
            record_line(ledger, Obligation::Filter, &format!("a test runner found no test: it printed `{line}`"));
        }
        // In a pipe, in a condition or after `!`, such an error does not fail a script.
        for line in &incidents.script_errors {
            record_line(ledger, Obligation::Command, &format!("a script has continued after `{line}`"));
        }
    }

    /// Records the servers whose restart policy has not brought them back after the last fault.
    fn record_crash_loops(&self, ledger: &mut Ledger, faults: &[Outcome]) {
        let world = self.run.world.borrow();
        for (id, server) in world.processes.iter().filter(|(_, it)| it.restart_policy.is_some()) {
            if server.has_exceeded_start_limit {
                record_start_limit(ledger, &server.name, server.restart_policy.and_then(|it| it.limit));
            }
            if let Some((_, why)) = self.crash_loop(id, faults) {
                ledger.miss(Obligation::Server, &server.name, &|| why.clone());
            }
        }
    }

    /// Counts and describes the starts of a server after the last fault, if there are several and all have failed.
    pub(super) fn crash_loop(&self, id: ProcessId, faults: &[Outcome]) -> Option<(usize, String)> {
        let (world, calm) = (self.run.world.borrow(), calm_since(faults)?);
        let (server, mut deaths) = (world.processes.get(id), self.crashes_of_servers());
        deaths.retain(|it| it.process == id && !it.is_of_child && it.since >= calm);
        let longest = deaths.iter().map(|it| it.at - it.since).max()?;
        let (starts, has_failed) = (deaths.len(), !server.is_alive() || world.now() - server.since <= longest);
        (starts > 1 && has_failed)
            .then(|| (starts, format!("{} at each of {starts} starts after the last fault", deaths[0].what)))
    }

    /// Records the panics of executables that may have gone unnoticed.
    fn record_panics(&self, ledger: &mut Ledger) {
        let executables = self.run.executables.borrow();
        let (tests, panics) = (&executables.harness.tests, &executables.incidents.panics);
        // The tests of a group have been judged alone.
        if tests.len() > 1 {
            return;
        }
        let (detached, caught): (Vec<_>, Vec<_>) = panics.iter().partition(|(_, stack)| {
            stack.as_ref().is_none_or(|stack| may_be_detached(&tumult_interpose::outside(|| stack.symbols())))
        });
        // A test with `#[should_panic]` passes on the panics of its threads.
        for (text, _) in detached.into_iter().filter(|_| tests.is_empty() || caught.is_empty()) {
            ledger.miss(Obligation::Task, text, &|| format!("a thread or a task of {text}, and the program continued"));
        }
    }

    fn restart_policy(&self, death: &Death) -> Option<RestartPolicy> {
        self.run.world.borrow().processes.get(death.process).restart_policy
    }

    fn is_server(&self, process: ProcessId) -> bool {
        !self.run.world.borrow().processes.get(process).is_client && !self.is_twin(process)
    }

    /// Returns the deaths of servers, without those of startup races.
    pub(super) fn crashes_of_servers(&self) -> Vec<Death> {
        let mut all = self.deaths_of_servers();
        all.retain(|death| !self.has_lost_startup_race(death));
        all
    }

    /// Returns whether a server has ended because it had started too early, and a restart has helped.
    fn has_lost_startup_race(&self, death: &Death) -> bool {
        can_follow_refusal(death) && self.hooks.has_outlasted_race(&self.run, death.process, death.at)
    }

    /// Returns the ends of servers, and of their children, by a signal, a panic or an exit with an error.
    fn deaths_of_servers(&self) -> Vec<Death> {
        let mut all = self.run.executables.borrow().incidents.deaths.clone();
        // The commands that test for readiness fail until the start-up has ended.
        all.retain(|death| death.at > self.ready_at());
        for end in self.ends(&|exit| match exit {
            Exit::Exited(code) => Some((format!("exit({code})"), Manner::of_exit(code))),
            Exit::Aborted => Some(("a signal".to_owned(), Manner::Abort)),
            _ => None,
        }) {
            if !all.iter().any(|known| !known.is_of_child && (known.process, known.since) == (end.process, end.since)) {
                all.push(end);
            }
        }
        all.retain(|death| !self.hooks.supervisor.borrow().has_handled(death));
        let supervised = self.run.executables.borrow().incidents.supervised;
        all.retain(|death| self.is_server(death.process) && (death.is_of_child || supervised != Some(death.process)));
        all
    }

    /// Returns the exits with 0 of executables that are meant to keep serving a port, unless they are harmless.
    fn quiet_exits(&self, faults: &[Outcome]) -> Vec<Death> {
        let launched = &self.run.executables.borrow().processes.launched;
        if launched.is_empty() {
            return vec![];
        }
        let mut all = self.ends(&|exit| (exit == Exit::Finished).then(|| ("exit(0)".to_owned(), Manner::Exit)));
        all.retain(|it| !self.hooks.supervisor.borrow().has_handled(it));
        all.retain(|it| {
            launched.contains(&it.process) && self.startup.listeners.contains(&it.process) && self.is_server(it.process)
        });
        // A server that recycles itself also exits without a fault, and not only just after one.
        let is_reaction = |exit: &Death| {
            let is_just_before = |outcome: &Outcome| {
                let follows = |start: Time| (start..=start + REACTION).contains(&exit.at);
                outcome.fault.what.processes().contains(&&self.name(exit.process))
                    && outcome.injected_at.is_some_and(follows)
            };
            let mut own = all.iter().filter(|other| other.process == exit.process);
            faults.iter().any(is_just_before) && own.all(|other| other.at == exit.at)
        };
        let matters = |exit: &&Death| match self.excuse(exit, faults) {
            Some(_) => self.is_needless(exit, faults) && is_reaction(exit),
            None => self.restart_policy(exit).is_none_or(|policy| !policy.follows_success),
        };
        all.iter().filter(matters).cloned().collect()
    }

    /// Returns the ends of those incarnations for which `describe` has a result.
    fn ends(&self, describe: &dyn Fn(Exit) -> Option<(String, Manner)>) -> Vec<Death> {
        let world = self.run.world.borrow();
        let ends = world.processes.ended_incarnations().iter().filter_map(|span| {
            let (at, exit) = span.end?;
            let (how, manner) = describe(exit)?;
            let what = format!("{} ended by {how}", self.name(span.process));
            Some(Death { process: span.process, is_of_child: false, at, since: span.from, what, manner })
        });
        ends.collect()
    }
}

/// Records a server that has started more often than its `limit` allows, or without one that of systemd.
fn record_start_limit(ledger: &mut Ledger, name: &str, limit: Option<StartLimit>) {
    if let Some(limit) = limit {
        ledger.miss(Obligation::Server, name, &|| format!("{name} stayed down after {limit}, its `restart_limit`"));
    } else {
        let text = format!("a `restart_limit` for {name} (systemd would give up after {})", StartLimit::SYSTEMD);
        ledger.meet(Obligation::Omissions, &text, 1);
    }
}

/// Records a problem that quotes a line of output. Lines that differ only in their numbers are one problem.
fn record_line(ledger: &mut Ledger, obligation: Obligation, text: &str) {
    ledger.miss(obligation, &text.replace(|c: char| c.is_ascii_digit(), ""), &|| text.to_owned());
}

pub(super) fn unexplained(what: &str) -> String {
    format!("{what}, although no fault can explain that")
}

#[cfg(test)]
mod tests {
    use super::*;
    use FaultKind::{DiskBitRot, DiskFull, Partition, Pause, PowerLoss, Shutdown, Upgrade};

    #[test]
    fn only_a_fitting_fault_at_a_fitting_time_excuses_a_crash() {
        let second = |n: u64| Time::ZERO + Duration::from_secs(n);
        // Each fault lasts from 10 s to 12 s.
        for (kind, since, at, expected) in [
            (DiskBitRot, 12, 99, [true; 3]),
            (DiskBitRot, 1, 9, [false; 3]),
            (DiskFull, 1, 14, [true; 3]),
            (DiskFull, 1, 15, [false; 3]),
            (Shutdown, 1, 11, [true, true, false]),
            (Upgrade, 12, 12, [false; 3]),
            (PowerLoss, 12, 13, [false; 3]),
            (Partition, 1, 11, [true, false, false]),
            (Pause, 1, 15, [false; 3]),
        ] {
            let is_excused = |manner: Manner| {
                let (process, what) = (ProcessId(0), String::new());
                let death = Death { process, is_of_child: false, what, at: second(at), since: second(since), manner };
                can_follow(&death, kind, second(10), Some(second(12)))
            };
            assert_eq!(
                [Manner::Exit, Manner::Abort, Manner::Trap].map(is_excused),
                expected,
                "{kind} and an end at {at} s"
            );
        }
    }
}
