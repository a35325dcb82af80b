//! [`Stage`]: lets the requests of clients take turns, and begins the race of a run.

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::rc::{Rc, Weak};
use std::time::Duration;

use super::director::Director;
use super::{Hold, Record, Staging, Turn};
use crate::requests::{Exchange, Log};
use crate::sim::{ExtraProcesses, RunHooks};
use tumult_base::ProcessId;
use tumult_runtime::runtime::{current, with};

/// A request waits at most this long for an earlier one, which may be a long poll.
const WAIT_MAX: Duration = Duration::from_millis(250);

/// The state of a run that belongs to a race.
pub(crate) struct Stage {
    /// A run that continues from a snapshot brings its own.
    pub(crate) staging: RefCell<Staging>,
    pub(crate) record: RefCell<Record>,
    pub(super) extras: ExtraProcesses,
    hooks: Weak<RunHooks>,
    cue: u32,
    /// Number of the exchanges that it has seen.
    seen: Cell<usize>,
    /// The request that has had the last turn, and those that wait for theirs.
    current: Cell<Option<usize>>,
    waiting: RefCell<VecDeque<usize>>,
    /// Whether the director is at work, so that no request gets a turn.
    is_racing: Cell<bool>,
    /// Whether the director is writing a request on the route of a client, although it needs no turn.
    pub(super) is_sending: Cell<bool>,
}

impl Stage {
    /// Creates the stage of the current run, before its first connection.
    pub(crate) fn new(staging: Staging, hooks: &Rc<RunHooks>, extras: ExtraProcesses) -> Rc<Self> {
        let entrances = staging.entrances.clone();
        let stage = Rc::new_cyclic(|this: &Weak<Self>| {
            let this = this.clone();
            Self {
                staging: staging.into(),
                record: RefCell::default(),
                extras,
                hooks: Rc::downgrade(hooks),
                cue: hooks.on_cue(move || this.upgrade().iter().for_each(Self::update)),
                seen: Cell::new(0),
                current: Cell::new(None),
                waiting: RefCell::default(),
                is_racing: Cell::new(false),
                is_sending: Cell::new(false),
            }
        });
        with(|world| world.net.tcp.common.tap.get_or_insert_default().cue_of_races = Some(stage.cue));
        stage.with_log(|log| log.kept = entrances);
        stage
    }

    /// Notes the `call` for which the fault of a race has waited, and says why the fault must be skipped.
    pub(crate) fn admit_fault(&self, call: Option<usize>) -> Result<(), String> {
        self.record.borrow_mut().call = Some(call.ok_or("it needs the condition `on request` or `on reply`")?);
        self.staging.borrow().script.as_ref().map(drop).map_err(String::clone)
    }

    /// Returns whether the director has begun a race, and will end the run.
    pub(crate) fn is_observing(&self) -> bool {
        self.is_racing.get() && self.staging.borrow().script.as_ref().is_ok_and(|script| script.is_observed)
    }

    pub(super) fn with_log<R>(&self, read: impl FnOnce(&mut Log) -> R) -> R {
        let hooks = self.hooks.upgrade().expect("the hooks own the stage");
        let mut injector = hooks.injector.borrow_mut();
        let log = injector.read_requests(&mut current().world.borrow_mut());
        read(log)
    }

    /// Begins or ends a hold of the exchange with this `index`.
    pub(super) fn set_hold(&self, (index, hold): (usize, Hold), is_on: bool) {
        let (client, server, access) = self.with_log(|Log { exchanges, .. }| {
            let Exchange { connection, receiver, access, .. } = &exchanges[index];
            (*connection, *receiver, access.as_ref().map(|access| access.number))
        });
        with(|world| {
            let tap = world.net.tcp.common.tap.get_or_insert_default();
            if access.is_some() {
                return tap.accesses.hold(&mut world.core, access.filter(|_| is_on));
            }
            let end = match hold {
                Hold::Commit => return world.disks.hold_syncs(&mut world.core, is_on.then_some(ProcessId(server))),
                Hold::Request => client.peer(),
                Hold::Reply => client,
            };
            if is_on { tap.withhold(end) } else { tap.release(&mut world.core, end) }
        });
    }

    /// Lets the workload continue.
    pub(super) fn end_race(self: &Rc<Self>) {
        self.is_racing.set(false);
        self.update();
    }

    /// Handles the new exchanges before they arrive, and gives the next request its turn.
    pub(super) fn update(self: &Rc<Self>) {
        let exchanges = self.with_log(|log| log.exchanges.len());
        for index in self.seen.replace(exchanges)..exchanges {
            let route = self.with_log(|log| log.exchanges[index].route());
            if self.staging.borrow().entrances.contains(&route) && !self.is_sending.get() {
                self.set_hold((index, Hold::Request), true);
                self.waiting.borrow_mut().push_back(index);
                with(|world| world.cue_at(world.now() + WAIT_MAX, self.cue));
            } else {
                self.begin_race_at(index);
            }
        }
        while let Some(index) = self.next_turn() {
            self.current.set(Some(index));
            self.record.borrow_mut().turns.insert(index, Turn { at: with(|world| world.now()), exchanges });
            self.set_hold((index, Hold::Request), false);
            self.begin_race_at(index);
        }
    }

    fn next_turn(&self) -> Option<usize> {
        let next = *self.waiting.borrow().front().filter(|_| !self.is_racing.get())?;
        let is_due = self.with_log(|Log { exchanges, .. }| {
            self.current.get().is_none_or(|current| exchanges[current].reply.is_some())
                || with(|world| world.now()) >= exchanges[next].sent + WAIT_MAX
        });
        is_due.then(|| self.waiting.borrow_mut().pop_front())?
    }

    fn begin_race_at(self: &Rc<Self>, index: usize) {
        let script = self.staging.borrow().script.as_ref().ok().filter(|script| script.hold().0 == index).cloned();
        if let Some(script) = script {
            self.is_racing.set(true);
            Director::start(self, script);
        }
    }
}
