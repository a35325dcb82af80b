//! The control plane: boots the kernels, watches them, and answers safeguards and operators.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use tumult_sim::net::rpc::Server;
use tumult_sim::net::{Mailbox, TcpListener, TcpStream};
use tumult_sim::task::spawn;
use tumult_sim::time::{now, sleep};

use super::healer::order;
use super::messages::{Event, Fired, LIFELINE, Message, Order, READER, RECORD, Subject};
use super::record::{Playbook, Safeguard};
use super::reporter::Recent;
use super::snapshots::Snapshots;
use super::topic::Members;
use super::{Kernel, KernelState, Member, Observers, Policy, Status, SystemState, operator, watchdog};

/// The time that an order needs in addition to its work.
pub(super) const ANSWER: Duration = Duration::from_millis(500);

/// The state of the control plane.
pub(super) struct Control {
    pub(super) policy: Policy,
    pub(super) seen: Observers,
    pub(super) snapshots: Snapshots,
    members: Members,
    status: RefCell<Status>,
    /// The kernels that are being repaired.
    pub(super) repaired: RefCell<BTreeSet<Kernel>>,
    incidents: Recent,
}

/// Runs the control plane.
pub(super) async fn run(policy: Policy, seen: Observers) -> io::Result<()> {
    let control = Rc::new(Control {
        snapshots: Snapshots::take(seen.clone()).await?,
        members: Members::new()?,
        status: RefCell::default(),
        repaired: RefCell::default(),
        incidents: Recent::default(),
        policy,
        seen,
    });
    spawn(lifelines(Rc::clone(&control)));
    spawn(listen(Rc::clone(&control)));
    spawn(reports(Rc::clone(&control)));
    spawn(operator::serve(Rc::clone(&control)));
    control.change(|status| status.system = SystemState::Booting);
    for kernel in Kernel::ALL {
        control.set(kernel, KernelState::Starting);
        while !order(kernel, Order::Start, policy.start_takes + ANSWER).await {}
        control.set(kernel, KernelState::Running);
    }
    control.change(|status| status.system = SystemState::Running);
    spawn(scan(Rc::clone(&control)));
    loop {
        sleep(policy.check_every).await;
        watchdog::check(&control).await;
    }
}

impl Control {
    /// Changes the view of the system.
    pub(super) fn change(&self, change: impl FnOnce(&mut Status)) {
        let mut status = self.status.borrow_mut();
        change(&mut status);
        status.refresh();
        let copy = status.clone();
        drop(status);
        self.seen.status.update(|seen| *seen = copy);
    }

    /// Reads the view of the system.
    pub(super) fn read<T>(&self, read: impl FnOnce(&Status) -> T) -> T {
        read(&self.status.borrow())
    }

    /// Sets the state of a kernel.
    pub(super) fn set(&self, kernel: Kernel, state: KernelState) {
        let (at, bus_returns) = (now(), kernel == Kernel::MessageBus && self.policy.watches_bus);
        self.change(|status| {
            let known = status.kernels.entry(kernel).or_default();
            let restarted = known.state == KernelState::Restarting && state == KernelState::Running;
            known.restarts += u32::from(restarted);
            known.state = state;
            if state == KernelState::Running {
                known.heard_at = at;
                // Without the bus no heartbeat could arrive.
                status.kernels.values_mut().filter(|_| bus_returns).for_each(|kernel| kernel.heard_at = at);
            }
        });
    }

    /// Handles a safeguard that may fire repeatedly for one incident, in a task of its own.
    pub(super) fn handle(self: &Rc<Self>, safeguard: Safeguard, subject: Subject, playbook: Playbook) {
        if !self.incidents.is_new(safeguard, &subject.to_string()) {
            return;
        }
        if self.policy.playbooks {
            spawn(Rc::clone(self).respond(safeguard, subject, playbook));
        } else {
            self.fire(safeguard, &subject, None);
        }
    }

    /// Adds an entry to the incident record, and returns its position.
    pub(super) fn fire(&self, safeguard: Safeguard, subject: &Subject, playbook: Option<Playbook>) -> usize {
        let (subject, mut entry) = (subject.to_string(), 0);
        self.seen.safeguards.update(|s| s.fires(safeguard.name(), &subject));
        self.seen.record.update(|r| entry = r.fires(safeguard, &subject, playbook, now()));
        self.seen.safeguards.update(|s| s.records(safeguard.name(), &subject, playbook.map(Playbook::name)));
        entry
    }
}

/// Notices the end of processes: the machine of a process closes its connection.
async fn lifelines(control: Rc<Control>) -> io::Result<()> {
    let listener = TcpListener::bind(LIFELINE).await?;
    loop {
        let (stream, _) = listener.accept().await?;
        spawn(lifeline(Rc::clone(&control), stream));
    }
}

async fn lifeline(control: Rc<Control>, mut stream: TcpStream) {
    let mut number = [0];
    let Ok(1) = stream.read(&mut number).await else { return };
    let Some(kernel) = Kernel::ALL.get(number[0] as usize).copied() else { return };
    let _ = stream.read(&mut number).await;
    let state = control.read(|status| status.state(kernel));
    if !matches!(state, KernelState::Stopped | KernelState::Paused) {
        control.set(kernel, KernelState::Failed);
    }
}

/// Reads the topics of the message bus.
async fn listen(control: Rc<Control>) -> io::Result<()> {
    let mailbox = Mailbox::<Message>::bind(READER).await?;
    loop {
        let (message, from) = mailbox.recv().await?;
        let is_from_bus = control.members.at(from) == Some(Member::Kernel(Kernel::MessageBus));
        match message {
            Message::Deliver(Member::Kernel(kernel), Event::Heartbeat) if is_from_bus => {
                control.change(|status| status.kernels.entry(kernel).or_default().heard_at = now());
            }
            Message::Deliver(_, Event::AccessViolation(address, topic)) if is_from_bus => {
                let subject = match control.members.at((address, 0).into()) {
                    // The access list is wrong, not the sender.
                    Some(member) => Subject::Named(format!("{} on {}", member.name(), topic.name())),
                    None => Subject::Address(address),
                };
                control.handle(Safeguard::AclViolationMonitor, subject, Playbook::AclViolationFix);
            }
            _ => {}
        }
    }
}

/// Takes the reports of safeguards in kernels, and refuses those of other processes.
async fn reports(control: Rc<Control>) -> io::Result<()> {
    let server = Server::<Fired, bool>::bind(RECORD).await?;
    loop {
        let (Fired { safeguard, subject }, reply) = server.next().await?;
        let is_kernel = matches!(control.members.at(reply.from()), Some(Member::Kernel(_)));
        if is_kernel {
            let playbook = match safeguard {
                Safeguard::TriggerStormBreaker => Playbook::TriggerStormMitigation,
                _ => Playbook::SchedulerLoadShedding,
            };
            control.handle(safeguard, Subject::Named(subject), playbook);
        } else {
            control.seen.record.update(super::IncidentRecord::refuses);
        }
        reply.send(&is_kernel)?;
    }
}

/// Compares all snapshots with their digests, and replaces the damaged ones.
async fn scan(control: Rc<Control>) {
    loop {
        sleep(control.policy.scan_every).await;
        for name in control.snapshots.names() {
            if control.snapshots.load(&name, true).await.is_ok_and(|loaded| loaded.was_damaged) {
                control.handle(Safeguard::SnapshotHygieneManager, Subject::Named(name), Playbook::SnapshotRepair);
            }
        }
    }
}
