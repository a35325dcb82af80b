//! A deploy: replaces one machine after the other, and goes on only while the service works.

use std::rc::Weak;
use std::time::Duration;

use super::{Operator, now};
use crate::audit::Audit;
use crate::fault::Rollout;
use tumult_base::{Effect, ProcessId, Time};
use tumult_kernel::process::{Exit, Release, State};
use tumult_runtime::runtime::with;

/// Each machine must have run for this long before the next one is replaced.
const STEADY: Duration = Duration::from_secs(2);
/// The time after which a deploy halts although no flow fails, as when a client has stopped.
const WAIT_MAX: Duration = Duration::from_mins(10);
/// A machine that has ended this often in one step gets this delay before each start, which takes much real time.
const CRASHES: usize = 3;
const BACKOFF: Duration = Duration::from_secs(5);

/// The time since which a halted deploy has changed nothing.
type Halt = Time;

impl Operator {
    /// Returns the time of its last change.
    pub(super) async fn deploy(&self, machines: &[ProcessId], rollout: Rollout) -> Time {
        let has_finished = |machine| with(|world| world.processes.get(machine).state == State::Ended(Exit::Finished));
        // A command that has finished is a migration, which no rollback undoes.
        let servers: Vec<ProcessId> = machines.iter().copied().filter(|machine| !has_finished(*machine)).collect();
        let reversed: Vec<ProcessId> = servers.iter().copied().rev().collect();
        let (forward, back) = ((machines, Some(Release::New)), (&reversed[..], Some(Release::Old)));
        let rounds = match rollout {
            Rollout::Unchanged => vec![(&servers[..], None)],
            Rollout::Forward => vec![forward],
            Rollout::AndBack => vec![forward, back],
            Rollout::AndAgain => vec![forward, back, forward],
        };
        for (order, release) in rounds {
            if let Err(halt) = self.replace(order, release, &servers).await {
                return halt;
            }
        }
        now()
    }

    async fn replace(&self, order: &[ProcessId], release: Option<Release>, servers: &[ProcessId]) -> Result<(), Halt> {
        let batch = if self.platform(|platform| platform.recreates) { order.len().max(1) } else { 1 };
        for machines in order.chunks(batch) {
            self.stop(machines).await;
            for &machine in machines {
                self.start_release(machine, release).await;
            }
            self.await_service(servers).await?;
        }
        Ok(())
    }

    /// Starts a machine, and waits until it is ready. The supervisor fails the run if it never is.
    async fn start_release(&self, machine: ProcessId, release: Option<Release>) {
        let words = match release {
            Some(Release::New) => "starts its new release",
            Some(Release::Old) => "returns to its old release",
            None => "starts again",
        };
        self.note(machine, words);
        with(|world| {
            let installed = &mut world.processes.get_mut(machine).release;
            *installed = release.or(*installed);
            world.apply(&Effect::Restart(machine));
        });
        self.platform(|platform| {
            platform.record.rolled_back.retain(|other| *other != machine.0);
            platform.record.rolled_back.extend((release == Some(Release::Old)).then_some(machine.0));
        });
        let begun = now();
        self.hooks().supervise(machine);
        self.until(|| !self.hooks().is_supervising()).await;
        if release == Some(Release::New) {
            self.platform(|platform| _ = platform.record.starts.get_or_insert(machine.0, begun..now()));
        }
    }

    /// Waits until all `servers` run steadily, and all flows work. Halts once that has taken long enough for a finding.
    async fn await_service(&self, servers: &[ProcessId]) -> Result<(), Halt> {
        let (since, clients) = (now(), self.platform(|platform| platform.clients.as_ref().and_then(Weak::upgrade)));
        let is_steady = |server: &ProcessId| {
            with(|world| {
                let cell = world.processes.get(*server);
                cell.is_alive() && cell.since + STEADY <= world.now()
            })
        };
        let are_steady = || now() >= since + STEADY && servers.iter().all(is_steady);
        let works = || are_steady() && clients.iter().all(|clients| clients.work_since(since, Duration::MAX));
        let is_hopeless = || {
            let limit = since + Audit::SLOW_RECOVERY;
            now() >= limit && !are_steady()
                || clients.iter().any(|clients| clients.have_failed_since(limit))
                || now() >= since + WAIT_MAX
        };
        self.until(|| {
            back_off(servers, since);
            works() || is_hopeless()
        })
        .await;
        if works() { Ok(()) } else { Err(since) }
    }
}

/// Slows down the restarts of the `servers` that keep ending `since` a time, as an orchestrator does.
fn back_off(servers: &[ProcessId], since: Time) {
    with(|world| {
        for &server in servers {
            let ended = world.processes.ended_incarnations().iter();
            if ended.filter(|ended| ended.process == server && ended.from >= since).count() >= CRASHES
                && let Some(policy) = &mut world.processes.get_mut(server).restart_policy
            {
                policy.delay = policy.delay.max(BACKOFF);
            }
        }
    });
}
