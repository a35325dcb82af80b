//! The state of the servers at the end of a failing run: which ones do not answer, where they wait, and what they have printed.
//!
//! A server is a machine that runs an executable and is no client. All other processes count as its clients.

use std::time::Duration;

use super::Sim;
use tumult_base::{ProcessId, Time, VecMap};
use tumult_kernel::net::{TcpFlags, TcpFlagsInternals as _};
use tumult_kernel::trace::{Kind, Recording};
use tumult_runtime::runtime::{Cause, Failure, FailureInternals as _, MAIN_THREAD, describe_waits};
use tumult_runtime::task::threads_of;

/// A server counts as stuck if it has left its clients without an answer for this long.
const SILENCE: Duration = Duration::from_millis(100);

/// The parts STUCK and OUTPUT of a report.
#[derive(Debug, Default)]
pub(super) struct ServerStates {
    pub(super) stuck: Vec<String>,
    pub(super) output: Vec<String>,
}

impl Sim {
    /// Describes the servers, if the run finds source lines. The failure of a hang lists all threads itself.
    pub(super) fn server_states(&self, failure: &Failure) -> ServerStates {
        let mut states = ServerStates::default();
        let mut servers = self.run.executables.borrow().processes.launched.clone();
        servers.retain(|process| !self.run.world.borrow().processes.get(*process).is_client);
        if servers.is_empty() || failure.is_hang() || !self.run.world.borrow().core.trace.locates() {
            return states;
        }
        let silent = silent_since(self.run.world.borrow().core.trace.recorded(), &servers);
        let first_fault = self.hooks.injector.borrow().outcomes().iter().filter_map(|fault| fault.injected_at).min();
        for server in servers {
            let (name, now) = (self.name(server), self.now());
            let (is_alive, started, exceeded_limit) = {
                let world = self.run.world.borrow();
                let process = world.processes.get(server);
                let limit = process.restart_policy.and_then(|policy| policy.limit);
                (process.is_alive(), process.since, limit.filter(|_| process.has_exceeded_start_limit))
            };
            let output = |since| self.run.executables.borrow().describe_relevant_output(server, &name, since);
            let silence = silent.get(&server.0).filter(|since| is_alive && **since + SILENCE <= now);
            if matches!(failure.cause, Cause::NotReady { .. }) && failure.process.as_ref() == Some(&name) {
                // The failure has the output.
                if is_alive {
                    states.stuck.push(format!("{name} is not ready; its state at {now}:"));
                    states.stuck.extend(self.describe_threads(server));
                }
            } else if let Some(limit) = exceeded_limit.filter(|_| !is_alive) {
                states.stuck.push(format!("{name} stays down after {limit}, its `restart_limit`"));
                states.output.extend(output(started));
            } else if let Some(since) = silence {
                states.stuck.push(format!("{name} has answered no client since {since}; its state at {now}:"));
                states.stuck.extend(output(started).iter().map(|line| format!("  {}", line.trim_start())));
                states.stuck.extend(self.describe_threads(server));
            } else {
                states.output.extend(output(first_fault.unwrap_or_else(|| self.ready_at())));
            }
        }
        states
    }

    /// Describes the waits of a server. The first thread of a child process is named by its command line.
    fn describe_threads(&self, server: ProcessId) -> Vec<String> {
        let children = self.run.programs.borrow().as_ref().map_or_else(Vec::new, |all| all.children(server));
        let mut rows = threads_of(&self.run, server);
        for thread in rows.iter_mut().filter_map(|row| row.thread.as_mut()) {
            let is_main_of =
                |pid| thread.name.starts_with(MAIN_THREAD) && thread.name.ends_with(&format!(" child {pid}"));
            if let Some((pid, command)) = children.iter().find(|(pid, _)| is_main_of(*pid)) {
                thread.name = format!("child {pid} `{command}`");
            }
        }
        describe_waits(&rows)
    }
}

/// Returns the servers that some client has tried last, and whose current incarnation has since answered no client. The
/// value is the time of the first request that it has received or refused without an answer.
fn silent_since(recording: &Recording, servers: &[ProcessId]) -> VecMap<u32, Time> {
    let is_server = |process: u32| servers.contains(&ProcessId(process));
    let (mut since, mut last_tried): (VecMap<u32, Option<Time>>, VecMap<u32, u32>) = (VecMap::new(), VecMap::new());
    for (n, event) in recording.iter().enumerate() {
        let (from, to) = (event.a_high(), event.a_low());
        let attempt = match event.kind {
            Kind::Process if event.b == 0 => {
                since.insert(from, None);
                None
            }
            Kind::Send if is_server(from) && !is_server(to) => {
                let segment = n.checked_sub(1).and_then(|n| recording.get(n)).filter(|it| it.kind == Kind::Segment);
                let flags = TcpFlags::of(segment.map_or(0, |segment| (segment.b >> 32) as u8));
                // The last message of a client often needs no other answer than the end of the connection.
                if !event.bytes.is_empty() || flags.fin {
                    since.insert(from, None);
                }
                flags.rst.then_some((to, from))
            }
            Kind::Deliver if is_server(to) && !is_server(from) => {
                let sent = recording.cause(n).and_then(|sent| recording.get(sent));
                sent.is_some_and(|sent| !sent.bytes.is_empty()).then_some((from, to))
            }
            _ => None,
        };
        if let Some((client, server)) = attempt {
            since.get_or_insert(server, None).get_or_insert(event.at);
            last_tried.insert(client, server);
        }
    }
    let mut silent = VecMap::new();
    for (_, server) in last_tried.entries() {
        if let Some(Some(since)) = since.get(server) {
            silent.insert(*server, *since);
        }
    }
    silent
}
