//! Packets in flight, stored in a slab that reuses their buffers.

use std::net::SocketAddr;

use super::LocalAddress;
use super::tcp::Segment;
use crate::trace::NO_EVENT;
use crate::trace::{Header, Transport};
use tumult_base::ProcessId;

/// A packet in flight or in a socket's buffer.
#[derive(Clone, Debug)]
#[repr(C)]
pub struct Packet {
    // In this order, both are one word of the trace.
    pub(crate) to: ProcessId,
    pub(crate) from: ProcessId,
    pub(crate) from_port: u16,
    pub(crate) to_port: u16,
    /// The trace event that is the cause of its next event: first that it was sent, then that it arrived.
    pub cause: u32,
    /// The number of the packet on its link, counted from 0.
    pub(crate) number: u64,
    /// The payload.
    pub bytes: Vec<u8>,
    /// The addresses of the sender and of the receiver.
    pub at: [LocalAddress; 2],
    /// The memory that its socket is charged for it.
    pub(super) memory: u32,
    /// The next packet in the same list, if it is in one.
    next: u32,
    pub(super) content: Content,
    /// The fields of the IP header that the sender has chosen.
    pub marks: Marks,
}

/// The fields of an IP header that a receiver can read. The network ignores them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(align(2))]
pub struct Marks {
    /// The TTL, or the hop limit.
    pub hops: u8,
    /// The type of service, or the traffic class.
    pub class: u8,
}

impl Default for Marks {
    fn default() -> Self {
        Self { hops: 64, class: 0 }
    }
}

impl Packet {
    /// Returns the address of the sender.
    #[inline]
    pub fn sender(&self) -> SocketAddr {
        (self.at[0].ip(self.from), self.from_port).into()
    }

    /// Returns its header, for a recording.
    #[cold]
    pub(super) fn header(&self) -> Header {
        let transport = match self.content {
            // A refusal has no event for its send.
            Content::Datagram | Content::Refusal => Transport::Udp,
            Content::Segment(segment) => Transport::Tcp(segment.header()),
        };
        Header { ports: [self.from_port, self.to_port], transport }
    }

    /// Turns the packet into the "port unreachable" reply to itself. As on Linux, the reply has at most 576 bytes over
    /// IPv4 and 1,280 over IPv6, and contains the beginning of the refused packet after its own headers.
    pub(super) fn refuse(&mut self) {
        std::mem::swap(&mut self.from, &mut self.to);
        std::mem::swap(&mut self.from_port, &mut self.to_port);
        self.at.reverse();
        self.bytes.truncate(if self.at[0].is_v6() { 1280 - 2 * 48 } else { 576 - 2 * 28 });
        self.content = Content::Refusal;
    }

    /// Links its slot to the free ones, and returns the packet that followed it. A small buffer is kept for reuse.
    #[inline]
    fn release(&mut self, free: u32) -> u32 {
        if self.bytes.capacity() > KEEP_BYTES {
            self.bytes = vec![];
        }
        std::mem::replace(&mut self.next, free)
    }
}

/// The content of a packet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Content {
    Datagram,
    /// An ICMP "port unreachable" reply.
    Refusal,
    /// A TCP segment. Its payload is in the stream, unless a rule has replaced it.
    Segment(Segment),
}

/// A queue of packets, linked through their slots, so that a socket needs no buffer of its own.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PacketList {
    first: u32,
    last: u32,
}

/// Marks the end of a list.
const NONE: u32 = u32::MAX;

impl PacketList {
    /// Returns the first packet.
    pub(crate) fn first(self) -> Option<u32> {
        (self.first != NONE).then_some(self.first)
    }
}

impl Default for PacketList {
    fn default() -> Self {
        Self { first: NONE, last: NONE }
    }
}

/// The reason that a packet was not delivered.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[repr(u8)]
pub enum DropReason {
    /// The link lost the packet, according to its loss probability.
    Lost = 1,
    /// A fault cut the link.
    Cut = 2,
    /// The receiving socket's buffer was full.
    BufferFull = 3,
    /// No socket is bound to its destination port.
    NoListener = 4,
    /// The destination machine is off or does not exist.
    Unreachable = 5,
    /// A rule dropped it.
    Rule = 6,
    /// The link's transmit queue was full.
    QueueFull = 7,
    /// The packet was corrupted in transit, and the checksum detected that.
    Checksum = 8,
    /// The packet was longer than the network permits.
    TooLong = 9,
}

impl DropReason {
    /// Returns the reason as reports show it.
    pub const fn reason(self) -> &'static str {
        match self {
            Self::Lost => "lost by its link",
            Self::Cut => "link cut",
            Self::BufferFull => "buffer full",
            Self::NoListener => "no listener",
            Self::Unreachable => "machine off",
            Self::Rule => "dropped by a rule",
            Self::QueueFull => "queue full",
            Self::Checksum => "checksum wrong",
            Self::TooLong => "too long",
        }
    }
}

/// The parts of [`DropReason`] that only tumult's own crates use.
#[doc(hidden)]
pub trait DropReasonInternals: Sized {
    /// Returns the reason that the trace records as `word`.
    fn from_word(word: u64) -> Option<Self>;
}

impl DropReasonInternals for DropReason {
    fn from_word(word: u64) -> Option<Self> {
        use self::DropReason::{BufferFull, Checksum, Cut, Lost, NoListener, QueueFull, Rule, TooLong, Unreachable};
        let all = [Lost, Cut, BufferFull, NoListener, Unreachable, Rule, QueueFull, Checksum, TooLong];
        all.into_iter().find(|why| *why as u64 == word)
    }
}

/// Capacity in bytes above which a buffer is freed instead of reused.
const KEEP_BYTES: usize = 4096;

/// All packets of a run.
#[derive(Debug, Default)]
pub struct Packets {
    /// The marks that new packets get.
    pub marks: Marks,
    slots: Vec<Packet>,
    /// The first of the free slots, which are linked like those of a list. The last one refers to the number of slots.
    free: u32,
}

impl Packets {
    /// Stores a datagram, and returns it with its slot. `bytes` are copied into a reused buffer if there is one.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(crate) fn put(&mut self, from: (ProcessId, u16), to: (ProcessId, u16), bytes: &[u8]) -> (u32, &mut Packet) {
        let slot = self.free;
        let p = if (slot as usize) < self.slots.len() { &mut self.slots[slot as usize] } else { grow(&mut self.slots) };
        if p.bytes.len() == bytes.len() {
            copy(bytes, &mut p.bytes);
        } else {
            bytes.clone_into(&mut p.bytes);
        }
        self.free = std::mem::replace(&mut p.next, NONE);
        ((p.from, p.from_port), (p.to, p.to_port)) = (from, to);
        (p.content, p.at, p.marks) = (Content::Datagram, [LocalAddress::EXTERNAL; 2], self.marks);
        (slot, p)
    }

    /// Duplicates a packet, and returns the slot of the copy.
    pub(super) fn copy(&mut self, slot: u32) -> u32 {
        let original = self.get(slot).clone();
        let (copy, p) = self.put((original.from, 0), (original.to, 0), &[]);
        *p = original;
        copy
    }

    /// Returns the packet in `slot`.
    #[inline]
    pub fn get(&self, slot: u32) -> &Packet {
        &self.slots[slot as usize]
    }

    /// Returns the packet in `slot`, for a change.
    #[inline]
    pub fn get_mut(&mut self, slot: u32) -> &mut Packet {
        &mut self.slots[slot as usize]
    }

    /// Appends a packet to a list.
    #[inline]
    pub(crate) fn push(&mut self, list: &mut PacketList, slot: u32) {
        debug_assert_eq!(self.get(slot).next, NONE, "the packet is in no other list");
        if list.first == NONE {
            list.first = slot;
        } else {
            self.slots[list.last as usize].next = slot;
        }
        list.last = slot;
    }

    /// Removes the first packet of a list, after `read` has seen it.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(crate) fn pop<R>(&mut self, list: &mut PacketList, read: impl FnOnce(&Packet) -> R) -> Option<R> {
        let slot = list.first;
        let p = self.slots.get_mut(slot as usize)?;
        let result = read(p);
        list.first = p.release(std::mem::replace(&mut self.free, slot));
        Some(result)
    }

    /// Removes a packet that is in no list.
    #[inline]
    pub(crate) fn remove(&mut self, slot: u32) {
        debug_assert_eq!(self.get(slot).next, NONE, "the packet is in no list, and its slot is not free");
        self.slots[slot as usize].release(std::mem::replace(&mut self.free, slot));
    }

    /// Returns whether all slots are free.
    pub fn is_empty(&self) -> bool {
        let free = std::iter::successors(self.slots.get(self.free as usize), |p| self.slots.get(p.next as usize));
        free.count() == self.slots.len()
    }
}

/// Adds a free slot.
#[cold]
fn grow(slots: &mut Vec<Packet>) -> &mut Packet {
    let (from, to, content, at) = (ProcessId(0), ProcessId(0), Content::Datagram, [LocalAddress::EXTERNAL; 2]);
    let (bytes, cause, next) = (vec![], NO_EVENT, slots.len() as u32 + 1);
    slots.push(Packet {
        from,
        to,
        from_port: 0,
        to_port: 0,
        number: 0,
        bytes,
        cause,
        content,
        at,
        memory: 0,
        next,
        marks: Marks::default(),
    });
    &mut slots[next as usize - 1]
}

/// Copies as many bytes as fit, and returns their number.
#[inline]
pub fn copy(bytes: &[u8], into: &mut [u8]) -> usize {
    // Many messages of models are one number, for which a call of `memcpy` takes longer than the copy.
    if let Ok(word) = <&[u8; 8]>::try_from(bytes)
        && let Some(into) = into.first_chunk_mut()
    {
        *into = *word;
        return word.len();
    }
    let n = bytes.len().min(into.len());
    if n > 0 {
        into[..n].copy_from_slice(&bytes[..n]);
    }
    n
}
