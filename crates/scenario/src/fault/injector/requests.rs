//! Faults that wait for a request, and those that act on it.
//!
//! Such a fault leaves nothing in the run until it is due: no event, and no number of an overlay. So a run with another one
//! can continue from any earlier snapshot.

use super::{Armed, Injector, WRITE_CUE, caused_by, known, note};
use crate::fault::compile::{Action, Compiled, compile};
use crate::fault::outcome::Step;
use crate::fault::{PlannedFault, When};
use crate::requests::{Exchange, Log, Rejection};
use crate::sim::PlannedFaultInternals as _;
use tumult_base::{ProcessId, VecSet};
use tumult_kernel::world::World;

/// Maximum number of further connections that one `disconnect` breaks, since a client may retry without a pause.
const REPEATS_MAX: usize = 100;

/// A fault that has occurred at a request.
#[derive(Clone, Copy)]
pub(crate) struct Hit<'a> {
    pub(crate) fault: &'a PlannedFault,
    pub(crate) sender: ProcessId,
    /// Whether the sender was listening on a port before the fault, or was shutting down for an upgrade.
    pub(crate) was_serving: bool,
}

/// A fault that waits.
#[derive(Debug)]
pub(super) struct Watch {
    pub(super) fault: usize,
    /// The position of the first write after it was armed.
    since: u64,
    /// The requests that have matched.
    counted: VecSet<usize>,
    /// Number of the requests that have made it due.
    hits: usize,
}

impl Watch {
    /// Counts one of `all` requests if it matches, and returns whether the fault is due.
    fn count(&mut self, compiled: &Compiled, index: usize, all: &[Exchange]) -> bool {
        let (When::On(condition), Some((to, pattern))) = (&compiled.when, &compiled.request) else { return false };
        let is = |wanted: Option<ProcessId>, process: u32| wanted.is_none_or(|it| it.index() == process as usize);
        let exchange = &all[index];
        pattern.position(exchange) >= Some(self.since)
            && is(condition.by, exchange.sender)
            && is(*to, exchange.receiver)
            && pattern.matches(exchange, all)
            && self.counted.insert(index)
            && self.counted.len() as u64 >= condition.nth
    }

    /// Counts the requests so far for the fault that has taken the place of its own.
    pub(super) fn recount(&mut self, compiled: &Compiled, all: &[Exchange]) {
        self.counted = VecSet::new();
        let is_due = (0..all.len()).any(|index| self.count(compiled, index, all));
        assert!(!is_due, "a snapshot lies before the request of the fault");
    }
}

impl Injector {
    /// Lets the fault with this index wait for its request.
    pub(super) fn watch(&mut self, world: &mut World, fault: usize) {
        let since = self.read_requests(world).writes;
        self.watches.push(Watch { fault, since, counted: VecSet::new(), hits: 0 });
        world.net.tcp.common.tap.get_or_insert_default().cue = Some(WRITE_CUE);
    }

    /// Brings the log up to date, and makes the faults due that have waited for its new messages.
    pub(crate) fn read_requests(&mut self, world: &mut World) -> &mut Log {
        let Some(tap) = &mut world.net.tcp.common.tap else { return &mut self.log };
        self.watches
            .retain(|it| self.outcomes[it.fault].skipped.is_none() && self.outcomes[it.fault].healed_at.is_none());
        tap.cue.take_if(|_| self.watches.is_empty());
        for tapped in std::mem::take(&mut tap.unread) {
            for index in self.log.add(tapped) {
                let mut watches = std::mem::take(&mut self.watches);
                watches.retain_mut(|it| {
                    !it.count(&self.faults[it.fault].compiled, index, &self.log.exchanges) || self.hit(world, it, index)
                });
                self.watches = watches;
            }
        }
        &mut self.log
    }

    /// Lets a fault hit the request with this `index`. Returns whether it waits for further ones.
    fn hit(&mut self, world: &mut World, watch: &mut Watch, index: usize) -> bool {
        let (armed, outcome) = (&mut self.faults[watch.fault], &self.outcomes[watch.fault]);
        let Exchange { sender, connection, .. } = self.log.exchanges[index];
        let disconnects = matches!(armed.compiled.action, Some(Action::Disconnect(it)) if it.0 == sender);
        if armed.request.is_none() {
            armed.request = Some(index);
            let cue = super::INJECTOR_CUE | watch.fault as u32;
            match armed.compiled.request.as_ref().and_then(|(_, pattern)| pattern.delay) {
                Some(delay) => world.cue_at(world.now() + delay, cue),
                None => world.cue_now(cue),
            }
        } else if disconnects && outcome.is_active() {
            caused_by(world, armed.event, |world| {
                world.net.streams(&mut world.core, |tcp, core| tcp.disconnect(core, connection))
            });
        }
        watch.hits += 1;
        matches!(armed.compiled.action, Some(Action::Disconnect(_)))
            && outcome.fault.lasts.is_some()
            && watch.hits <= REPEATS_MAX
    }

    /// Gives a fault whose request has come the overlays and the event that others get when they are armed.
    pub(super) fn plan_late(&mut self, world: &mut World, n: usize) {
        self.last_hit = self.sender_of(n).map(|sender| (n, self.is_serving(world, sender)));
        let (armed, fault) = (&mut self.faults[n], &self.outcomes[n].fault);
        armed.compiled = compile((n, fault), &known(world), &mut self.next_overlay).expect("it has compiled before");
        armed.event = world.core.trace.next_event();
        note(world, n, Step::Planned, &fault.to_string());
    }

    /// Returns the indexes of a fault that has hit a request, and of that request: the last fault of a search, or else the last one.
    pub(crate) fn disturbance(&self) -> Option<(usize, usize)> {
        let searched = self.outcomes.iter().rposition(|it| it.fault.is_searched());
        let fault = searched.or_else(|| self.faults.iter().rposition(|it| it.request.is_some()))?;
        Some((fault, self.faults[fault].request?))
    }

    /// Returns the fault that has hit a request since the last call.
    pub(crate) fn take_hit(&mut self) -> Option<Hit<'_>> {
        let (n, was_serving) = self.last_hit.take().filter(|(n, _)| self.outcomes[*n].skipped.is_none())?;
        Some(Hit { fault: &self.outcomes[n].fault, sender: self.sender_of(n)?, was_serving })
    }

    fn is_serving(&self, world: &World, process: ProcessId) -> bool {
        let replaces = |armed: &Armed| matches!(armed.compiled.action, Some(Action::Install(it, _)) if it == process);
        world.net.tcp.common.ports.listening(process).next().is_some()
            || self.faults.iter().zip(&self.outcomes).any(|(armed, outcome)| outcome.is_active() && replaces(armed))
    }

    fn sender_of(&self, n: usize) -> Option<ProcessId> {
        Some(ProcessId(self.log.exchanges[self.faults[n].request?].sender))
    }

    /// Returns the faults that would have been due before the write at `position`, and that no later request matches.
    pub(crate) fn due_only_before(&self, position: u64) -> impl Iterator<Item = &PlannedFault> {
        let waiting =
            self.faults.iter().enumerate().filter(|(_, it)| it.compiled.request.is_some() && it.request.is_none());
        waiting.filter_map(move |(fault, armed)| {
            let (all, mut watch) = (&self.log.exchanges, Watch { fault, since: 0, counted: VecSet::new(), hits: 0 });
            let is_due = (0..all.len()).filter(|index| watch.count(&armed.compiled, *index, all)).count() > 0;
            (is_due && all[*watch.counted.last()?].position < position).then_some(&self.outcomes[fault].fault)
        })
    }

    /// Resets the connection of the request of fault `n`, or returns why that is impossible.
    pub(super) fn disconnect(&self, world: &mut World, n: usize, sender: ProcessId) -> Result<String, &'static str> {
        let client = self.log.exchanges[self.request_of(n, sender)?].connection;
        let was_open = world.net.streams(&mut world.core, |tcp, core| tcp.disconnect(core, client));
        was_open.then(String::new).ok_or("the connection is closed already")
    }

    /// Rejects the request of fault `n`. Returns the error that it gets, or why it gets none.
    pub(super) fn reject(&self, world: &mut World, n: usize, sender: ProcessId) -> Result<String, &'static str> {
        let index = self.request_of(n, sender)?;
        let exchange = &self.log.exchanges[index];
        let rejection = Rejection::of(exchange, &self.log.exchanges)?;
        let is_in_time = rejection.apply(world, exchange);
        is_in_time.then(|| format!(" ({})", rejection.name())).ok_or("the request has arrived already")
    }

    /// Holds back the reply to the request of fault `n`.
    pub(super) fn withhold(&self, world: &mut World, n: usize, sender: ProcessId) -> Result<String, &'static str> {
        let client = self.log.exchanges[self.request_of(n, sender)?].connection;
        if self.loses_withheld_request && self.outcomes[n].fault.is_searched() {
            world.net.streams(&mut world.core, |tcp, core| tcp.abandon(core, client));
        } else {
            world.net.tcp.common.tap.get_or_insert_default().withhold(client);
        }
        Ok(String::new())
    }

    /// Delivers that reply, if fault `n` has held one back.
    pub(super) fn release_reply(&self, world: &mut World, n: usize) {
        if let (Some(Action::Withhold(_)), Some(index)) = (&self.faults[n].compiled.action, self.faults[n].request) {
            world
                .net
                .tcp
                .common
                .tap
                .get_or_insert_default()
                .release(&mut world.core, self.log.exchanges[index].connection);
        }
    }

    fn request_of(&self, n: usize, sender: ProcessId) -> Result<usize, &'static str> {
        let index = self.faults[n].request.ok_or("it needs the condition `on request` or `on reply`")?;
        let is_own = self.log.exchanges[index].sender as usize == sender.index();
        is_own.then_some(index).ok_or("another process has sent the request; name the sender, also after `by`")
    }
}
