//! TCP: each connection has two state machines, which decide what to send, when to be called, and which tasks to wake.
//!
//! | file | content |
//! |---|---|
//! | `mod.rs` | the table of connections; how they begin and end; the end of processes and machines |
//! | `calls.rs`, `readiness.rs` | the calls of a program on a stream; readiness for `poll`, and watchers |
//! | `listeners.rs` | listening and accepting |
//! | `send.rs` | sending: windows, retransmission, congestion control, timers |
//! | `receive.rs` | the handling of received segments |
//! | `sizes.rs` | the growth of buffers, and the sizes that programs set |
//! | `tap.rs`, `accesses.rs` | copies of the written data; faults of one connection; the uses of files, for races |
//! | `nagle.rs` | Nagle's algorithm, which is optional |
//! | `end.rs`, `buffer.rs`, `segment.rs` | one end of a connection; the bytes of one direction; segments in flight |
//! | `ports.rs`, `config.rs` | port allocation; buffer sizes and timeouts |
//!
//! It may deliver a stream late and in other pieces than it was written. It may end a connection: at the request of the
//! peer, after a timeout, or because the machine of the peer has forgotten it.
//!
//! It must never lose, duplicate, reorder or change a byte of a live stream by itself, run without a bound, or make random draws:
//! loss, latency and segmentation are decided by the links.
//!
//! A connection holds both of its ends, so a segment refers to it by its slot. Each segment travels as one packet, and
//! each packet has its own fate. Lost segments are retransmitted by the simulated machine, as by a real one. The
//! protocol follows RFC 9293, with RFC 6298 (timeouts), RFC 5681 and 6582 (congestion control: slow start, fast
//! retransmit, `NewReno`) and RFC 1122 (delayed acknowledgements, keepalive). It omits the wrapping of sequence
//! numbers and urgent data.

mod accesses;
mod buffer;
mod calls;
mod config;
mod end;
mod listeners;
mod nagle;
mod ports;
mod readiness;
mod receive;
mod segment;
mod send;
mod sizes;
mod tap;
#[cfg(test)]
mod tests;

use std::io;

pub use accesses::{Access, AccessKind};
pub use config::TcpConfig;
pub use end::{Keepalive, StreamOptions};
pub use listeners::ListenerId;
pub use ports::Reservation;
pub use readiness::{Progress, Readiness};
pub(super) use segment::{ACK, FIN, Outgoing, PROBE, RST, SYN, Segment};
pub use sizes::Sizes;
pub use tap::{Tap, Tapped, Write};

use super::LocalAddress;
use super::slab::{Id, Slab};
use crate::core::Core;
use crate::task::Waiters;
use config::ARP_TIMEOUT;
use end::{End, State};
use listeners::Listener;
use ports::Ports;
use tumult_base::{ProcessId, prefetch};

/// The address of one end: its process, the address there, and the port.
pub(crate) type Address = (ProcessId, LocalAddress, u16);

/// The id of one end of a connection.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize)]
pub struct StreamId {
    /// The slot of the connection and the side in one number, as timers and the trace use it.
    pub(super) end: u32,
    generation: u32,
}

impl StreamId {
    /// Returns the ids of both ends of a connection.
    fn both(connection: Id) -> [Self; 2] {
        [0, 1].map(|side| Self { end: connection.slot << 1 | side, generation: connection.generation })
    }

    const fn connection(self) -> Id {
        Id { slot: self.end >> 1, generation: self.generation }
    }

    /// Returns 0 for the end that connected, and 1 for the end that accepted.
    const fn side(self) -> usize {
        self.end as usize & 1
    }

    /// Returns the other end of the connection.
    pub const fn peer(self) -> Self {
        Self { end: self.end ^ 1, ..self }
    }
}

/// All TCP connections and listeners of a run.
#[derive(Debug, Default)]
pub struct Tcp {
    connections: Slab<[End; 2]>,
    /// The state that belongs to no single connection.
    pub common: Common,
}

/// The state that belongs to no single connection.
#[derive(Debug, Default)]
pub struct Common {
    /// The configuration of all machines.
    pub config: TcpConfig,
    /// The realism of the run.
    pub realism: crate::Realism,
    /// Whether the next segment with several bytes arrives in two pieces, whatever the configuration says.
    pub splits_next: bool,
    /// The tap, if a fault or a search needs the requests of the run.
    pub tap: Option<Box<Tap>>,
    /// The ports of all machines.
    pub ports: Ports,
    listeners: Slab<Listener>,
    /// The segments of the current call. The network sends them when the call has ended.
    pub(super) outgoing: Vec<Outgoing>,
}

/// One end of a connection during a call, with everything that it acts on.
pub struct Side<'a> {
    id: StreamId,
    end: &'a mut End,
    peer: &'a mut End,
    common: &'a mut Common,
    core: &'a mut Core,
}

impl Tcp {
    /// Calls `act` with an end, and then frees the connection if neither a program nor a peer needs it any more.
    /// Returns `None` if the connection no longer exists.
    #[inline]
    fn visit<R>(&mut self, core: &mut Core, id: StreamId, act: impl FnOnce(&mut Side<'_>) -> R) -> Option<R> {
        let [a, b] = self.connections.get_mut(id.connection())?;
        let (end, peer) = if id.side() == 0 { (a, b) } else { (b, a) };
        let result = act(&mut Side { id, end, peer, common: &mut self.common, core });
        if cfg!(debug_assertions) {
            end.assert_invariants();
        }
        if end.is_over() && peer.is_over() {
            self.forget(id);
        }
        Some(result)
    }

    /// Starts to load the connection of an end into the cache.
    pub(crate) fn prefetch(&self, end: u32) {
        prefetch(&self.connections[end >> 1]);
    }

    pub(super) fn readers(&self, end: u32) -> &Waiters {
        &self.connections[end >> 1][end as usize & 1].readers
    }

    #[cold]
    fn forget(&mut self, id: StreamId) {
        for end in self.connections.remove(id.connection().slot) {
            (end.buffer, end.ahead) = Default::default();
        }
    }

    /// Calls `act` with an end. Returns `None` if no program holds it.
    #[inline]
    pub(super) fn visit_owned<R>(
        &mut self,
        core: &mut Core,
        id: StreamId,
        act: impl FnOnce(&mut Side<'_>) -> R,
    ) -> Option<R> {
        self.visit(core, id, |side| if side.end.owned { Some(act(side)) } else { None })?
    }

    /// Calls `act` with both ends of each connection of which an end matches `which`. Returns whether there was any.
    fn visit_all(&mut self, core: &mut Core, which: impl Fn(&End) -> bool, act: impl Fn(&mut Side<'_>)) -> bool {
        let all = self.connections.find(|ends| ends.iter().any(&which));
        for id in all.iter().copied().flat_map(StreamId::both) {
            self.visit(core, id, &act);
        }
        !all.is_empty()
    }

    /// Returns the payload of a segment, or nothing if it has been received and released.
    #[inline]
    pub(super) fn bytes_of(&self, s: &Segment) -> &[u8] {
        let ends = self.connections.get(s.to.connection()).filter(|_| s.len > 0);
        ends.map_or(&[], |ends| ends[s.to.peer().side()].buffer.get(s.seq, s.end()))
    }

    /// Starts to connect. Port 0 selects an ephemeral local port. If no machine `exists` at the address, the connection
    /// fails when the search for it ends.
    pub fn connect(
        &mut self,
        core: &mut Core,
        mut from: Address,
        to: Address,
        exists: bool,
        sizes: Sizes,
    ) -> io::Result<StreamId> {
        let Common { config, ports, realism, tap, .. } = &mut self.common;
        if let Some(tap) = tap {
            tap.connected_at.insert(from.0, core.now);
        }
        let joins = |ends: &[End; 2]| {
            ends.iter().any(End::is_live) && [[from, to], [to, from]].contains(&ends.each_ref().map(End::address))
        };
        if from.2 == 0 {
            from.2 = ports.ephemeral(from.0, Some(to), core.now).ok_or(io::ErrorKind::AddrNotAvailable)?;
        } else if ports.waits(from.0, (from.2, to), core.now) || !self.connections.find(joins).is_empty() {
            return Err(io::ErrorKind::AddrNotAvailable.into());
        }
        let buffer = if from.0 == to.0 { config.loopback_buffer } else { config.send_buffer };
        let own = End::new(from, State::Connecting, buffer, config).with_realism(*realism, sizes);
        let ends = [own, End::new(to, State::Absent, buffer, config)];
        ports.take(from.0, ends[0].claim());
        let [id, _] = StreamId::both(self.connections.insert(ends));
        self.visit(core, id, |side| {
            side.end.owned = true;
            if exists {
                side.send_syn(false);
            } else {
                (side.end.has_no_peer_machine, side.end.rto_at) = (true, side.core.now + ARP_TIMEOUT);
            }
            side.arm();
        });
        Ok(id)
    }

    /// Handles the end of a process: its machine closes its connections, or forgets them after a power loss.
    pub(super) fn end_process(&mut self, core: &mut Core, process: ProcessId, power_loss: bool) {
        for id in self.common.listeners.find(|listener| listener.process == process) {
            self.shut_listener(core, id.slot, power_loss);
        }
        let is_own = |end: &End| end.process() == process;
        self.visit_all(core, is_own, |side| {
            if is_own(side.end) && power_loss {
                side.disown();
                side.finish(State::Absent, None);
            } else if is_own(side.end) && side.end.owned {
                side.close();
            }
        });
        self.common.ports.end_process(process, power_loss);
    }

    /// Resets all connections of a process, as a middlebox can: both ends get an error. Returns `false` if it has none.
    pub(super) fn reset_all(&mut self, core: &mut Core, process: ProcessId) -> bool {
        let concerned = |end: &End| end.process() == process && end.is_live();
        self.visit_all(core, concerned, |side| _ = side.reset())
    }

    /// Returns the number of connections.
    pub fn connections(&self) -> usize {
        self.connections.find(|_| true).len()
    }
}

impl Side<'_> {
    /// Ends this side of the connection. It sends and accepts nothing more, but received data can still be read.
    #[cold]
    fn finish(&mut self, state: State, error: Option<io::ErrorKind>) {
        let end = &mut *self.end;
        if matches!(end.state, State::Closed | State::Absent) {
            return;
        }
        let was = std::mem::replace(&mut end.state, state);
        end.disarm();
        end.error = end.error.or(error);
        if was == State::Accepting {
            end.listener = None;
        }
        // An end in TIME_WAIT holds its port for a fixed time, however long its peer stays open.
        if was != State::TimeWait {
            self.common.ports.release(end.process(), end.claim());
        }
        self.wake();
    }

    /// Resets the connection, and ends this side.
    fn abort(&mut self, error: Option<io::ErrorKind>) {
        self.send_control(RST);
        self.finish(State::Closed, error);
    }
}
