//! `Operator`: performs the faults whose next step depends on the system, as a platform does: a `deploy`, a `failover`,
//! and a `busy` connection.
//!
//! Each is an async function that the run's cues poll, outside any process. Its fault is active until it returns.
//!
//! *Must never* decide a verdict. An operation that cannot go on ends, and leaves the system to the usual checks.

mod busy;
mod deploy;
mod failover;

use std::cell::{Cell, RefCell};
use std::future::poll_fn;
use std::ops::Range;
use std::rc::{Rc, Weak};
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::fault::{OldPrimary, Rollout};
use crate::process::{ProcessFunction as _, program};
use crate::sim::{Clients, ExtraProcesses, RunHooks};
pub use failover::Standby;
use tumult_base::{Effect, ProcessId, Time, VecMap, VecSet};
use tumult_kernel::trace::Kind;
use tumult_runtime::runtime::{BoxFuture, with};

/// The grace period of a machine that declares none, as in Docker.
pub const GRACE: Duration = Duration::from_secs(10);
/// The interval at which a wait looks at its condition.
const POLL: Duration = Duration::from_millis(100);

/// The name of the process that runs an instruction.
const INSTRUCTOR: &str = "tumult-operator";

/// Talks to a server in its own protocol. It runs as an unmodified program.
pub type Instruction = Arc<dyn Fn() -> Result<(), String> + Send + Sync>;

/// The work of one fault.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Operation {
    Deploy(Vec<ProcessId>, Rollout),
    Failover(ProcessId, OldPrimary),
    KeepBusy(ProcessId, u16),
}

/// The declarations of a test about the platform that runs its machines.
#[derive(Default)]
pub(crate) struct Platform {
    pub(crate) graces: VecMap<ProcessId, Duration>,
    /// The processes that are no models.
    pub(crate) programs: VecSet<ProcessId>,
    /// The arguments and the variables of each executable, which may name its servers.
    pub(crate) settings: VecMap<ProcessId, Vec<String>>,
    /// The standby of each primary.
    pub(crate) standbys: VecMap<ProcessId, Standby>,
    /// Whether a deploy stops all machines before it starts any.
    pub(crate) recreates: bool,
    /// The flows that must work before a deploy goes on.
    pub(crate) clients: Option<Weak<dyn Clients>>,
    pub(crate) extras: ExtraProcesses,
    pub(crate) record: Record,
}

impl Platform {
    /// Returns the time that a machine has for its shutdown. The random faults may have `declared` one for all.
    pub(crate) fn grace_of(&self, machine: ProcessId, declared: Option<Duration>) -> Duration {
        self.graces.get(&machine).copied().or(declared).unwrap_or(GRACE)
    }
}

/// The course of the operations of a run.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Record {
    /// Each step with its time, in words.
    pub steps: Vec<(Time, String)>,
    /// The first start of each new release, until it was ready.
    pub starts: VecMap<u32, Range<Time>>,
    /// The machines that run their old release again.
    pub rolled_back: VecSet<u32>,
    /// The old primaries that are gone for good.
    pub retired: VecSet<u32>,
    /// Whether a failover has promoted a standby that may lack acknowledged writes.
    pub may_lose_writes: bool,
}

/// Performs one operation.
pub(crate) struct Operator {
    hooks: Weak<RunHooks>,
    /// The cue that polls it.
    cue: Cell<u32>,
}

impl Operator {
    /// Begins the operation of the fault with this index.
    pub(crate) fn start(hooks: &Weak<RunHooks>, fault: usize, operation: Operation) {
        let operator = Rc::new(Self { hooks: Weak::clone(hooks), cue: Cell::new(0) });
        let (own, work) = (Rc::clone(&operator), RefCell::new(None::<BoxFuture>));
        work.replace(Some(Box::pin(async move {
            let calm_since = match operation {
                Operation::Deploy(machines, rollout) => own.deploy(&machines, rollout).await,
                Operation::Failover(primary, fate) => own.fail_over(primary, fate).await,
                Operation::KeepBusy(server, port) => own.keep_busy(server, port).await,
            };
            with(|world| own.hooks().injector.borrow_mut().end_operation(world, fault, calm_since));
        })));
        let poll = move || {
            work.borrow_mut().take_if(|work| work.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_ready());
        };
        operator.cue.set(operator.hooks().on_cue(poll));
        with(|world| world.cue_now(operator.cue.get()));
    }

    fn hooks(&self) -> Rc<RunHooks> {
        self.hooks.upgrade().expect("the hooks own the operation")
    }

    fn platform<R>(&self, access: impl FnOnce(&mut Platform) -> R) -> R {
        access(&mut self.hooks().platform.borrow_mut())
    }

    async fn pause(&self, duration: Duration) {
        let end = now() + duration;
        with(|world| world.cue_at(end, self.cue.get()));
        poll_fn(|_| if now() < end { Poll::Pending } else { Poll::Ready(()) }).await;
    }

    async fn until(&self, mut condition: impl FnMut() -> bool) {
        while !condition() {
            self.pause(POLL).await;
        }
    }

    /// Records a step that concerns a machine. The `words` follow its name.
    fn note(&self, machine: ProcessId, words: &str) {
        with(|world| {
            let (now, word) = (world.now(), world.core.pair(machine.0, 0));
            world.core.trace.note(now, Kind::Note, word, 0, words.as_bytes());
        });
        self.platform(|platform| platform.record.steps.push((now(), format!("{} {words}", name(machine)))));
    }

    async fn instruct(&self, instruction: &Instruction) -> Result<(), String> {
        let (instruction, result) = (Arc::clone(instruction), Rc::new(RefCell::new(None)));
        let shared = Rc::clone(&result);
        // An `Err` of the program itself would fail the run.
        let instructor = program(move || instruction().err()).shares_statics();
        let factory = instructor.into_factory(move |error| _ = shared.replace(Some(error)));
        self.platform(|platform| platform.extras.clone()).start(INSTRUCTOR, factory);
        self.until(|| result.borrow().is_some()).await;
        result.take().flatten().map_or(Ok(()), Err)
    }

    /// Asks machines to exit, and waits until they have, or until their grace periods have ended them.
    async fn stop(&self, machines: &[ProcessId]) {
        for &machine in machines.iter().filter(|machine| is_alive(**machine)) {
            let grace = self.platform(|platform| platform.grace_of(machine, None));
            self.hooks().expect_end(machine);
            with(|world| world.apply(&Effect::Shutdown(machine, grace)));
        }
        self.until(|| !machines.iter().copied().any(is_alive)).await;
        // The supervisor tells incarnations apart by their times.
        self.pause(POLL).await;
    }
}

fn now() -> Time {
    with(|world| world.now())
}

fn name(process: ProcessId) -> String {
    with(|world| world.processes.get(process).name.to_string())
}

fn is_alive(process: ProcessId) -> bool {
    with(|world| world.processes.get(process).is_alive())
}
