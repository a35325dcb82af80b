//! Listeners: the connections that a machine has accepted, and their way to the program.

use std::collections::VecDeque;
use std::io;

use super::config::SYN_ACK_RETRIES;
use super::end::{End, State};
use super::{RST, Reservation, Side, Sizes, StreamId, Tcp};
use crate::Realism;
use crate::core::Core;
use crate::net::Scope;
use crate::net::slab::Id;
use crate::task::{Waiter, Waiters};
use tumult_base::{ProcessId, Time};

/// The id of a listener.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ListenerId(Id);

#[derive(Debug)]
pub(super) struct Listener {
    pub(super) process: ProcessId,
    backlog: usize,
    /// Whether it has `SO_REUSEADDR`, which its connections inherit.
    reuse: bool,
    sizes: Sizes,
    /// The seconds for which a connection without data is not accepted (`TCP_DEFER_ACCEPT`).
    defers_s: u32,
    /// The ends that wait to be accepted by the program.
    queue: VecDeque<StreamId>,
    readers: Waiters,
}

impl Tcp {
    /// Starts to listen at a port, which the socket may have reserved. Port 0 selects a free one.
    pub fn listen(
        &mut self,
        process: ProcessId,
        at: (u16, Scope),
        backlog: usize,
        (reuse, own): (bool, Option<Reservation>),
        now: Time,
    ) -> io::Result<(ListenerId, u16)> {
        let port = self.common.ports.select(process, at, (reuse, own), now)?;
        let (sizes, defers_s, queue, readers) = Default::default();
        let listener = Listener { process, backlog, reuse, sizes, defers_s, queue, readers };
        let id = self.common.listeners.insert_lowest(listener);
        self.common.ports.listen(process, (port, at.1), own, id.slot);
        Ok((ListenerId(id), port))
    }

    /// Sets `SO_REUSEADDR`, the sizes of buffers and `TCP_DEFER_ACCEPT` for the next connections of a listener.
    pub fn set_listener_options(&mut self, id: ListenerId, reuse: bool, sizes: Sizes, defers_s: u32) {
        if let Some(listener) = self.common.listeners.get_mut(id.0) {
            (listener.reuse, listener.sizes, listener.defers_s) = (reuse, sizes, defers_s);
        }
    }

    /// Returns whether a connection is waiting to be accepted.
    pub fn has_waiting(&self, id: ListenerId) -> bool {
        self.common.listeners.get(id.0).is_some_and(|listener| !listener.queue.is_empty())
    }

    /// Accepts the next connection. If there is none, `waiter` is registered and `None` is returned.
    pub fn accept(
        &mut self,
        core: &mut Core,
        id: ListenerId,
        waiter: impl FnOnce() -> Waiter,
    ) -> io::Result<Option<StreamId>> {
        let next = self.common.listeners.get_mut(id.0).ok_or(io::ErrorKind::NotConnected)?.queue.pop_front();
        match next {
            Some(end) => _ = self.visit(core, end, |side| (side.end.owned, side.end.listener) = (true, None)),
            None => self.watch_listener(core, id, waiter),
        }
        Ok(next)
    }

    /// Registers `waiter` to be woken when the next connection can be accepted, or when the listener is closed.
    pub fn watch_listener(&mut self, core: &mut Core, id: ListenerId, waiter: impl FnOnce() -> Waiter) {
        if let Some(listener) = self.common.listeners.get_mut(id.0) {
            core.register(&mut listener.readers, waiter());
        }
    }

    /// Wakes the waiters of a listener that another task is about to close.
    pub fn wake_listener(&mut self, core: &mut Core, id: ListenerId) {
        if let Some(listener) = self.common.listeners.get_mut(id.0) {
            core.wake_all(&mut listener.readers);
        }
    }

    /// Closes a listener and resets the connections that were not accepted.
    pub fn close_listener(&mut self, core: &mut Core, id: ListenerId) {
        if self.common.listeners.get(id.0).is_some() {
            self.shut_listener(core, id.0.slot, false);
        }
    }

    pub(super) fn shut_listener(&mut self, core: &mut Core, slot: u32, silently: bool) {
        let listener = self.common.listeners.remove(slot);
        core.discard(listener.readers.take());
        self.common.ports.unlisten(listener.process, slot);
        let half = self.connections.find(|[_, end]| end.state == State::Accepting && end.listener == Some(slot));
        let half = half.into_iter().map(|connection| StreamId::both(connection)[1]);
        for id in std::mem::take(&mut listener.queue).into_iter().chain(half) {
            self.visit(core, id, |side| {
                if !silently {
                    side.send_control(RST);
                }
                side.finish(if silently { State::Absent } else { State::Closed }, None);
                // Connections that ended while they waited were kept for the program.
                side.end.listener = None;
            });
        }
    }
}

impl Side<'_> {
    /// Handles a SYN for a connection that has no accepting end yet. It is refused if no listener has the port.
    pub(super) fn handle_syn(&mut self, edge: u64) {
        let at = self.end.address();
        let Some(slot) = self.common.ports.listener(at, self.peer.address().2) else {
            if let Some(hint) = self.common.ports.loopback_hint(at) {
                self.core.trace.hint(self.core.now, self.peer.process(), hint);
            }
            return self.send_control(RST);
        };
        let listener = &self.common.listeners[slot];
        if listener.queue.len() > listener.backlog {
            // As on Linux, one connection more than the backlog may wait, and those in the handshake do not count. The
            // queue is full: the SYN is dropped, and the peer will retransmit it.
            return;
        }
        *self.end = End::new(at, State::Accepting, self.end.send_buffer, &self.common.config)
            .with_realism(self.common.realism, listener.sizes);
        (self.end.listener, self.end.edge, self.end.reuse) = (Some(slot), edge, listener.reuse);
        self.common.ports.take(at.0, self.end.claim());
        self.send_syn(false);
        self.arm();
    }

    /// Returns whether the handshake waits for data. As on Linux, the wait ends with a retransmission of the SYN-ACK.
    pub(super) fn defers_accept(&self) -> bool {
        let defers_s = self.end.listener.map_or(0, |slot| self.common.listeners[slot].defers_s);
        self.common.realism == Realism::Typical
            && self.end.retries < SYN_ACK_RETRIES
            && 1 << self.end.retries <= defers_s
    }

    /// Completes the handshake: the connection waits to be accepted by the program.
    #[cold]
    pub(super) fn queue_for_accept(&mut self) {
        self.end.complete_handshake(self.core.now, &self.common.config);
        let Some(slot) = self.end.listener else { return };
        let listener = &mut self.common.listeners[slot];
        listener.queue.push_back(self.id);
        self.core.wake_all(&mut listener.readers);
    }
}
