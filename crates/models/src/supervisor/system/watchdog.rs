//! The watchdog: finds failed and silent kernels, and has them restarted.

use std::rc::Rc;
use std::time::Duration;

use tumult_sim::net::Mailbox;
use tumult_sim::net::rpc::Client;
use tumult_sim::task::spawn;
use tumult_sim::time::{now, sleep, timeout};
use tumult_sim::{cpu, mem};

use super::control::{ANSWER, Control};
use super::healer::{order, perform};
use super::messages::{BUS, Event, HealerRequest, Message, Order, SERVICE, Subject};
use super::record::{Playbook, Safeguard};
use super::{Kernel, KernelState, Member, Status, Topic};

/// Shares of the CPU time and of the memory from which a machine is under pressure.
const CPU: f64 = 0.8;
const MEMORY: f64 = 0.85;

/// Checks all kernels once.
pub(super) async fn check(control: &Rc<Control>) {
    ask_for_health().await;
    for (name, used, limit) in [("cpu", cpu::utilization(), CPU), ("memory", mem::utilization(), MEMORY)] {
        if used > limit && control.policy.playbooks {
            let subject = Subject::Named(name.to_owned());
            control.handle(Safeguard::ResourcePressureMonitor, subject, Playbook::ResourcePressure);
        }
    }
    for (kernel, safeguard) in control.read(|status| faulty(control, status)) {
        if control.repaired.borrow_mut().insert(kernel) {
            let repair = repair(Rc::clone(control), kernel, safeguard);
            if control.policy.parallel_restarts {
                spawn(repair);
            } else {
                repair.await;
            }
        }
    }
}

/// Asks all kernels for a heartbeat.
async fn ask_for_health() {
    let request = Message::Publish(Topic::Health, Event::HealthRequest);
    if let Ok(mailbox) = Mailbox::bind(0).await {
        // Best effort: the next check asks again.
        let _ = mailbox.send((Kernel::MessageBus.name(), BUS), &request);
    }
}

/// Returns the kernels that need a restart, with the safeguard that has found them.
fn faulty(control: &Control, status: &Status) -> Vec<(Kernel, Safeguard)> {
    let (policy, now) = (&control.policy, now());
    let can_hear = !policy.watches_bus || status.state(Kernel::MessageBus) == KernelState::Running;
    let fault = |kernel: Kernel| {
        let known = status.kernels[&kernel];
        match known.state {
            KernelState::Failed if policy.watches_failed => Some((kernel, Safeguard::KernelWatchdog)),
            KernelState::Running if can_hear && now > known.heard_at + policy.silent_after => {
                Some((kernel, Safeguard::HeartbeatWatchdog))
            }
            _ => None,
        }
    };
    Kernel::ALL.into_iter().filter_map(fault).collect()
}

/// Restarts a kernel, unless it has no restarts left and no emergency protocol exists.
async fn repair(control: Rc<Control>, kernel: Kernel, safeguard: Safeguard) {
    let policy = control.policy;
    let is_exhausted = control.read(|status| status.kernels[&kernel].restarts) >= policy.max_restarts;
    if !is_exhausted || policy.emergency {
        let subject = Subject::Kernel(kernel);
        if policy.playbooks {
            let playbook = control.restart_playbook(kernel, is_exhausted);
            Rc::clone(&control).respond(safeguard, subject, playbook).await;
        } else {
            control.fire(safeguard, &subject, None);
            control.set(kernel, KernelState::Restarting);
            sleep(policy.restart_pause).await;
            let started = order(kernel, Order::Start, policy.start_takes + ANSWER).await;
            control.set(kernel, if started { KernelState::Running } else { KernelState::Failed });
        }
    }
    control.repaired.borrow_mut().remove(&kernel);
}

impl Control {
    /// Returns a running kernel that can repair the subject.
    fn healer(&self, subject: &Subject) -> Option<Kernel> {
        let can_help = |healer: &Kernel| {
            *subject != Subject::Kernel(*healer) && self.read(|s| s.state(*healer)) == KernelState::Running
        };
        Kernel::HEALERS.into_iter().find(can_help)
    }

    /// Returns the playbook that restarts a kernel.
    fn restart_playbook(&self, kernel: Kernel, is_exhausted: bool) -> Playbook {
        let has_healer = self.healer(&Subject::Kernel(kernel)).is_some();
        if self.policy.emergency && (is_exhausted || !has_healer) {
            Playbook::EmergencyCriticalKernelRecovery
        } else if kernel.is_healer() {
            Playbook::HealerMutualRestart
        } else {
            Playbook::CriticalKernelRestart
        }
    }

    /// Records that a safeguard has fired, runs its playbook, and has a coding task created.
    pub(super) async fn respond(self: Rc<Self>, safeguard: Safeguard, subject: Subject, playbook: Playbook) {
        let entry = self.fire(safeguard, &subject, Some(playbook));
        let title = format!("{}: {subject}", safeguard.name());
        spawn(Rc::clone(&self).create_task(entry, title));
        if let Subject::Kernel(kernel) = subject {
            self.set(kernel, KernelState::Restarting);
        }
        let by = timeout(playbook.limit(), self.execute(playbook, &subject)).await.ok();
        if let Subject::Kernel(kernel) = subject {
            self.set(kernel, if by.is_some() { KernelState::Running } else { KernelState::Failed });
        }
        self.seen.record.update(|record| record.ran(entry, by, now()));
    }

    /// Runs a playbook until it succeeds, and returns the member that has run it.
    async fn execute(&self, playbook: Playbook, subject: &Subject) -> Member {
        let takes = self.policy.restart_pause + self.policy.start_takes + 3 * ANSWER;
        loop {
            let runner = self.runner(playbook, subject);
            let succeeds = match runner {
                Some(Member::Kernel(healer)) => {
                    ask(healer, &HealerRequest::Run(playbook, subject.clone()), takes).await == Some(1)
                }
                // A verified read replaces a damaged snapshot.
                Some(Member::ControlPlane) if playbook == Playbook::SnapshotRepair => {
                    self.snapshots.load(&subject.to_string(), true).await.is_ok()
                }
                Some(Member::ControlPlane) => perform(playbook, subject, &self.policy).await.unwrap_or(false),
                None => false,
            };
            if let Some(runner) = runner.filter(|_| succeeds) {
                return runner;
            }
            sleep(self.policy.restart_pause).await;
        }
    }

    /// Returns the member that runs a playbook now, if one can.
    fn runner(&self, playbook: Playbook, subject: &Subject) -> Option<Member> {
        let own = matches!(playbook, Playbook::EmergencyCriticalKernelRecovery | Playbook::SnapshotRepair);
        match self.healer(subject) {
            Some(healer) if !own => Some(Member::Kernel(healer)),
            _ => (own || self.policy.emergency).then_some(Member::ControlPlane),
        }
    }

    /// Has a coding task created, as soon as the coding agent runs.
    async fn create_task(self: Rc<Self>, entry: usize, title: String) {
        loop {
            if let Some(task) = ask(Kernel::CodingAgent, &HealerRequest::Task(title.clone()), ANSWER).await {
                self.seen.record.update(|record| record.tasked(entry, task));
                return;
            }
            sleep(self.policy.heartbeat_every).await;
        }
    }
}

/// Sends a request to a kernel that repairs others.
async fn ask(healer: Kernel, request: &HealerRequest, within: Duration) -> Option<u64> {
    let client = Client::<HealerRequest, u64>::connect((healer.name(), SERVICE)).await.ok()?;
    client.call(request, within).await.ok()
}
