//! Connects TCP with the network: segments travel as packets, and timers are events.

use std::time::Duration;

use super::packet::Content;
use super::passage::{rare_draw, rare_slot, slot};
use super::tcp::{ACK, FIN, PROBE, RST, SYN, Side, StreamId, Tcp};
use super::{DropReason, Net, Packet, PacketView};
use crate::Realism;
use crate::core::Core;
use crate::time::Pending;
use crate::trace::Kind;
use tumult_base::{Counter, ProcessId, Time, scale_draw};

/// The delay between the two pieces of a split segment.
pub(super) const SPLIT_BY: Duration = Duration::from_micros(50);
/// The payload of an Ethernet frame.
const FRAME: u16 = 1448;

impl Net {
    /// Calls TCP, and then sends the segments that it has queued.
    #[inline]
    pub fn streams<R>(&mut self, core: &mut Core, call: impl FnOnce(&mut Tcp, &mut Core) -> R) -> R {
        let result = call(&mut self.tcp, core);
        self.flush(core);
        result
    }

    /// Makes a call on one stream. Returns `None` if the program no longer holds the stream.
    #[inline]
    pub fn stream<R>(&mut self, core: &mut Core, id: StreamId, call: impl FnOnce(&mut Side<'_>) -> R) -> Option<R> {
        let result = self.tcp.visit_owned(core, id, call);
        self.flush(core);
        result
    }

    #[inline]
    fn flush(&mut self, core: &mut Core) {
        if !self.tcp.common.outgoing.is_empty() {
            self.send_segments(core);
        }
    }

    #[inline(never)]
    fn send_segments(&mut self, core: &mut Core) {
        let is_answer = !self.loopback_queue.is_empty();
        // This iterates by index because `send_or_loop` borrows all of `self`. It queues nothing new.
        for n in 0..self.tcp.common.outgoing.len() {
            let o = self.tcp.common.outgoing[n];
            let (slot, packet) = self.packets.put(o.from, o.to, &[]);
            packet.content = Content::Segment(o.segment);
            self.send_or_loop(core, slot);
        }
        self.tcp.common.outgoing.clear();
        if !is_answer {
            self.deliver_looped(core);
        }
    }

    /// Handles a timer of a stream.
    pub(crate) fn stream_timer(&mut self, core: &mut Core, end: u32) {
        core.set_cause(core.trace.timer_cause(end));
        self.streams(core, |tcp, core| tcp.timer(core, end));
    }

    /// Resets all connections of a process. Returns `false` if it has none.
    pub(crate) fn reset_streams(&mut self, core: &mut Core, process: ProcessId) -> bool {
        self.streams(core, |tcp, core| tcp.reset_all(core, process))
    }

    /// Delivers a segment, or the first of its two pieces.
    #[inline(never)]
    pub(super) fn deliver_segment(&mut self, core: &mut Core, slot: u32) {
        let p = self.packets.get_mut(slot);
        let Content::Segment(mut s) = p.content else { unreachable!("the caller has found a segment") };
        if self.tcp.common.tap.as_mut().is_some_and(|tap| tap.keeps(s.to, slot)) {
            return;
        }
        if s.len > 0 {
            core.trace.record_stream_arrival(s.to.end);
        }
        let first = usize::from(s.split);
        if first > 0 {
            (p.content, s) = (Content::Segment(s.rest()), s.first());
            core.queue.push(core.now + SPLIT_BY, Pending::Deliver(slot));
        }
        let is_known = self.tcp.arrive(core, &s, &p.bytes);
        let (kind, why) =
            if is_known || first > 0 { (Kind::Deliver, 0) } else { (Kind::Drop, DropReason::NoListener as u64) };
        core.trace.note_after(p.cause, core.now, (kind, core.pair(p.from.0, p.to.0), why << 56 | p.number), &[]);
        if first > 0 {
            // The second piece keeps its part of a payload that a rule has replaced.
            p.bytes.drain(..first.min(p.bytes.len()));
        } else {
            self.packets.remove(slot);
        }
        self.flush(core);
    }

    /// Returns a packet as a rule sees it.
    pub fn view(&self, slot: u32, at: Time) -> PacketView<'_> {
        let p @ &Packet { from, from_port, to, to_port, .. } = self.packets.get(slot);
        let tcp = if let Content::Segment(s) = p.content { Some(TcpFlags::of(s.flags)) } else { None };
        PacketView { from, from_port, to, to_port, bytes: self.tcp.payload(p), tcp, at }
    }
}

impl Tcp {
    /// Records in the trace that a segment is sent, and decides whether and where it is split. The decision uses the
    /// lower half of the draw for the loss, which needs only the upper half.
    #[inline]
    pub(super) fn record_segment(&mut self, core: &mut Core, p: &mut Packet, link: Counter, may_split: bool) {
        let (Content::Segment(s), split) = (&mut p.content, self.common.config.split) else { return };
        let ports = u64::from(p.from_port) << 16 | u64::from(p.to_port);
        core.trace.note(core.now, Kind::Segment, ports, core.pair(s.flags.into(), s.len.into()), &[]);
        let is_drawn = || may_split && split.possible() && split.hit(link.draw(p.number, slot::LOSS) << 32);
        let is_chosen = s.len > 1 && std::mem::take(&mut self.common.splits_next);
        if is_chosen || s.len > 1 && is_drawn() {
            s.split = 1 + scale_draw(rare_draw(link, p.number, rare_slot::SPLIT_AT), u64::from(s.len) - 1) as u16;
            if !is_chosen && self.common.realism == Realism::Typical {
                s.split = if p.from == p.to { 0 } else { s.split.max(FRAME).min(s.len - 1) / FRAME * FRAME };
            }
        }
    }

    /// Returns the payload of a packet. It is empty for a segment whose bytes have been received and released.
    #[inline]
    pub(super) fn payload<'a>(&'a self, p: &'a Packet) -> &'a [u8] {
        match &p.content {
            Content::Segment(segment) if p.bytes.is_empty() => self.bytes_of(segment),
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
    /// Probes whether the peer still responds.
    pub probe: bool,
}

/// The parts of [`TcpFlags`] that only tumult's own crates use.
#[doc(hidden)]
pub trait TcpFlagsInternals {
    /// Returns the flags that the bits of a segment's header stand for.
    fn of(flags: u8) -> Self;
}

impl TcpFlagsInternals for TcpFlags {
    fn of(flags: u8) -> Self {
        Self {
            syn: flags & SYN != 0,
            ack: flags & ACK != 0,
            fin: flags & FIN != 0,
            rst: flags & RST != 0,
            probe: flags & PROBE != 0,
        }
    }
}
