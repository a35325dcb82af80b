//! Connects TCP with the network: segments travel as packets, and timers are events.

use std::time::Duration;

use super::packet::Content;
use super::passage::slot;
use super::tcp::{ACK, FIN, Outgoing, PROBE, RST, SYN, StreamId, Tcp};
use super::{Net, Packet};
use crate::base::{Counter, ProcessId, Time, scale_draw};
use crate::kernel::core::Core;
use crate::kernel::time::Pending;
use crate::trace::Kind;

/// The draw slot for the position at which a segment is split, in the counter below the message's number.
const SPLIT_AT: u64 = 6;
/// The delay between the two pieces of a split segment.
const SPLIT_BY: Duration = Duration::from_micros(50);

impl Net {
    /// Calls TCP, and then processes the timers, wakes and segments that it has queued.
    #[inline]
    pub(crate) fn streams<R>(&mut self, core: &mut Core, call: impl FnOnce(&mut Tcp, Time) -> R) -> R {
        let result = call(&mut self.tcp, core.now);
        self.flush(core);
        result
    }

    #[inline]
    fn flush(&mut self, core: &mut Core) {
        if let Some(end) = self.tcp.read_at.take() {
            core.trace.took(end);
        }
        if !self.tcp.is_calm() {
            self.flush_all(core);
        }
    }

    fn flush_all(&mut self, core: &mut Core) {
        for &(at, key) in &self.tcp.timers {
            core.trace.due(key);
            core.queue.push(at, Pending::Stream(key));
        }
        self.tcp.timers.clear();
        // There is rarely more than one, and that case needs no iterator.
        match self.tcp.wakes.pop() {
            Some(only) if self.tcp.wakes.is_empty() => core.wake(only),
            Some(last) => self.tcp.wakes.drain(..).chain([last]).for_each(|waiter| core.wake(waiter)),
            None => {}
        }
        if !self.tcp.garbage.is_empty() {
            core.discard(std::mem::take(&mut self.tcp.garbage));
        }
        // This iterates by index because `send_segment` borrows all of `self`. It queues nothing new.
        for n in 0..self.tcp.outgoing.len() {
            let outgoing = self.tcp.outgoing[n];
            self.send_segment(core, &outgoing);
        }
        self.tcp.outgoing.clear();
    }

    fn send_segment(&mut self, core: &mut Core, o: &Outgoing) {
        let content = Content::Segment(self.tcp.segments.put(o.segment));
        self.offer(core, |packets| {
            let (slot, p) = packets.put(o.from, o.to, &[]);
            p.content = content;
            (slot, p)
        });
    }

    /// Reads as [`Tcp::read`] does, without waiting. Returns `None` if the fast path does not apply.
    #[inline]
    pub(crate) fn read_predicted(&mut self, core: &mut Core, id: StreamId, buffer: &mut [u8]) -> Option<usize> {
        let n = self.tcp.read_predicted(id, buffer)?;
        if n > 0 {
            core.trace.took(id.end());
        }
        Some(n)
    }

    /// Writes as [`Tcp::write`] does, without waiting. Returns `None` if the fast path does not apply.
    #[inline]
    pub(crate) fn write_predicted(&mut self, core: &mut Core, id: StreamId, data: &[u8]) -> Option<usize> {
        let outgoing = self.streams(core, |tcp, now| tcp.write_predicted(id, data, now))?;
        self.send_segment(core, &outgoing);
        Some(data.len())
    }

    /// Handles a timer of a stream.
    pub(crate) fn stream_timer(&mut self, core: &mut Core, key: u32) {
        core.follow(core.trace.timer_cause(key));
        self.streams(core, |tcp, now| tcp.timer(key, now));
    }

    /// Resets all connections of a process. Returns `false` if it has none.
    pub(crate) fn reset_streams(&mut self, core: &mut Core, process: ProcessId) -> bool {
        self.streams(core, |tcp, _| tcp.reset_all(process)) > 0
    }

    /// Delivers a segment.
    pub(super) fn deliver_segment(&mut self, core: &mut Core, slot: u32, segment: u32) {
        let p = self.packets.get_mut(slot);
        let (pair, number, cause) = (core.pair(p.from.0, p.to.0), p.number, p.cause);
        if p.bytes.is_empty()
            && let Some(more) = self.tcp.arrive_predicted(segment, core.now, |waiter| core.wake(waiter))
        {
            core.trace.arrived(self.tcp.segments.get(segment).end());
            core.trace.note_after(cause, core.now, (Kind::Deliver, pair, number), &[]);
            if more {
                core.queue.push(core.now + SPLIT_BY, Pending::Deliver(slot));
            } else {
                self.remove(slot);
            }
            return self.flush(core);
        }
        let mut s = *self.tcp.segments.get(segment);
        if s.len > 0 {
            core.trace.arrived(s.end());
        }
        let mut changed = std::mem::take(&mut p.bytes);
        let is_first = s.split > 0;
        if is_first {
            // The second piece is a packet of its own. It keeps the payload that a rule may have replaced.
            *self.tcp.segments.get_mut(segment) = s.rest();
            p.bytes = changed.split_off((s.split as usize).min(changed.len()));
            core.queue.push(core.now + SPLIT_BY, Pending::Deliver(slot));
            s = s.first();
        } else {
            self.remove(slot);
        }
        let is_known = self.tcp.arrive(s, (!changed.is_empty()).then_some(&changed), core.now);
        let event = if is_known || is_first {
            (Kind::Deliver, pair, number)
        } else {
            (Kind::Drop, pair, (super::Drop::NoListener as u64) << 56 | number)
        };
        core.trace.note_after(cause, core.now, event, &[]);
        self.flush(core);
    }

    /// Returns the payload of a packet.
    pub(crate) fn payload(&self, slot: u32) -> &[u8] {
        self.tcp.payload(self.packets.get(slot))
    }

    /// Returns the flags of a segment, or `None` for a datagram.
    pub(crate) fn flags(&self, slot: u32) -> Option<TcpFlags> {
        match self.packets.get(slot).content {
            Content::Segment(segment) => Some(TcpFlags::of(self.tcp.segments.get(segment).flags)),
            _ => None,
        }
    }
}

impl Tcp {
    /// Records in the trace that a segment is sent, and decides whether and where it is split. The decision uses the
    /// lower half of the draw for the loss, which needs only the upper half.
    #[inline]
    pub(super) fn sent(&mut self, core: &mut Core, segment: u32, p: &Packet, link: Counter, is_drawn: bool) {
        let split = self.config.split;
        let s = self.segments.get_mut(segment);
        let ports = u64::from(p.from_port) << 16 | u64::from(p.to_port);
        core.trace.note(core.now, Kind::Segment, ports, s.shown(), &[]);
        if is_drawn && s.len > 1 && split.possible() && split.hit(link.draw(p.number, slot::LOSS) << 32) {
            s.split = 1 + scale_draw(link.below(p.number).draw(0, SPLIT_AT), u64::from(s.len) - 1) as u32;
        }
    }

    /// Returns the payload of a packet. It is empty for a segment whose bytes have been received and released.
    #[inline(always)]
    pub(super) fn payload<'a>(&'a self, p: &'a Packet) -> &'a [u8] {
        match p.content {
            Content::Segment(segment) if p.bytes.is_empty() => self.bytes_of(self.segments.get(segment)),
            _ => &p.bytes,
        }
    }
}

/// The flags of a TCP segment, as rules and reports see them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "as in the header")]
pub struct TcpFlags {
    /// Opens a connection. With `ack`, it accepts one.
    pub syn: bool,
    /// Acknowledges received data. All segments do, except the first.
    pub ack: bool,
    /// Ends its direction of the stream.
    pub fin: bool,
    /// Resets the connection.
    pub rst: bool,
    /// Probes whether the peer still answers.
    pub probe: bool,
}

impl TcpFlags {
    pub(crate) const fn of(flags: u8) -> Self {
        Self {
            syn: flags & SYN != 0,
            ack: flags & ACK != 0,
            fin: flags & FIN != 0,
            rst: flags & RST != 0,
            probe: flags & PROBE != 0,
        }
    }
}
