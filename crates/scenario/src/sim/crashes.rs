//! The crashes of servers, and the faults that can explain them.

use std::time::Duration;

use super::Sim;
use crate::fault::{Category, FaultKind, Outcome};
use tumult_base::judge::{Ledger, Obligation};
use tumult_base::{ProcessId, Time};
use tumult_kernel::process::Exit;

/// The time that a server may take to react to a fault that has ended. After a longer fault, it may take as long as that lasted.
const REACTION: Duration = Duration::from_secs(1);

/// The exit status of a Rust program that has panicked.
const PANICKED: i32 = 101;

/// The end of a server, or of one of its children, by a signal, a panic or an exit with an error.
#[derive(Debug)]
pub(super) struct ServerCrash {
    pub(super) server: String,
    pub(super) at: Time,
    /// The crash in words: `db ended by SIGSEGV`.
    pub(super) what: String,
    /// The start of the server's incarnation.
    since: Time,
    /// Whether the server has chosen to exit.
    is_exit: bool,
}

impl ServerCrash {
    /// Returns the last fault that can explain the crash.
    pub(super) fn excuse<'a>(&self, faults: &'a [Outcome]) -> Option<&'a Outcome> {
        faults.iter().rfind(|outcome| {
            // A fault without processes hits all of them.
            let targets = outcome.fault.what.processes();
            // The effect of an active fault may not have been noticed yet.
            let start = outcome.injected_at.filter(|_| outcome.is_met() || outcome.is_active());
            (targets.is_empty() || targets.contains(&&self.server))
                && start.is_some_and(|start| self.can_follow(outcome.fault.what.kind(), start, outcome.healed_at))
        })
    }

    /// Returns whether a correct server may end like this after a fault with these times.
    fn can_follow(&self, kind: FaultKind, start: Time, end: Option<Time>) -> bool {
        let is_soon = end.is_none_or(|end| self.at <= end + REACTION.max(end.saturating_since(start)));
        start <= self.at
            && match kind.category() {
                // A server may find damaged data at any later time.
                Category::Data => true,
                Category::Resources => is_soon,
                // The next incarnation must recover.
                Category::Termination => is_soon && self.since < start,
                // A server may give up when it loses a lease or its peers, but must not crash.
                Category::Network | Category::State => is_soon && self.is_exit,
            }
    }
}

impl Sim {
    pub(super) fn record_crashes(&self, ledger: &mut Ledger, faults: &[Outcome]) {
        for crash @ ServerCrash { what, .. } in &self.crashes_of_servers() {
            match crash.excuse(faults).map(|outcome| outcome.fault.what.kind()) {
                Some(kind) => ledger.meet(Obligation::ExcusedCrashes, &format!("{what} after `{kind}`"), 1),
                None => ledger.miss(Obligation::Server, what, &|| unexplained(what)),
            }
        }
        let executables = self.run.executables.borrow();
        // A test harness catches the panics that its tests expect.
        for panic in executables.caught_panics().filter(|_| executables.tests.is_empty()) {
            let text = format!("{} {}, and continued", panic.who, panic.what);
            ledger.miss(Obligation::Task, &text, &|| text.clone());
        }
    }

    pub(super) fn crashes_of_servers(&self) -> Vec<ServerCrash> {
        let (executables, world) = (self.run.executables.borrow(), self.run.world.borrow());
        let is_server = |process: ProcessId| !world.processes.get(process).is_client;
        // The commands that test for readiness fail until the start-up has ended.
        let known = executables.fatal_crashes().filter(|it| is_server(it.process) && it.at > self.ready_at());
        let mut all: Vec<ServerCrash> = known
            .map(|it| {
                let (server, what) = (self.name(it.process), format!("{} {}", it.who, it.what));
                ServerCrash { server, at: it.at, what, since: it.since, is_exit: it.is_exit }
            })
            .collect();
        for incarnation in world.processes.ended_incarnations() {
            let (at, how, is_exit) = match incarnation.end {
                _ if !is_server(incarnation.process) => continue,
                Some((at, Exit::Exited(code))) => (at, format!("exit({code})"), code != PANICKED),
                Some((at, Exit::Aborted)) => (at, "a signal".to_owned(), false),
                _ => continue,
            };
            let (server, since) = (self.name(incarnation.process), incarnation.from);
            if !all.iter().any(|known| known.server == server && known.since == since) {
                all.push(ServerCrash { what: format!("{server} ended by {how}"), server, at, since, is_exit });
            }
        }
        all
    }
}

/// Describes a crash without an excuse.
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
            (DiskBitRot, 12, 99, [true, true]),
            (DiskBitRot, 1, 9, [false, false]),
            (DiskFull, 1, 14, [true, true]),
            (DiskFull, 1, 15, [false, false]),
            (Shutdown, 1, 11, [true, true]),
            (Upgrade, 12, 12, [false, false]),
            (PowerLoss, 12, 13, [false, false]),
            (Partition, 1, 11, [true, false]),
            (Pause, 1, 15, [false, false]),
        ] {
            let is_excused = |is_exit: bool| {
                let (server, what) = (String::new(), String::new());
                let crash = ServerCrash { server, what, at: second(at), since: second(since), is_exit };
                crash.can_follow(kind, second(10), Some(second(12)))
            };
            assert_eq!([true, false].map(is_excused), expected, "{kind} and an end at {at} s");
        }
    }
}
