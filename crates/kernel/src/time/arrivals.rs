//! The next arrivals of packets, in order. This ring exists only for speed; `docs/contributing/benchmarks.md` has
//! the cost of using the heap alone.

use super::{Entry, Pending};
use tumult_base::Time;

/// Maximum number of arrivals. More would be slow to insert.
const CAPACITY: usize = 16;

/// A ring of arrivals, ordered by time and then by sequence number.
///
/// Most packets take a similar time, so a new one belongs at the end or close to it. Among the other events, it would
/// have to pass all pending time-outs.
#[derive(Debug)]
pub(super) struct Arrivals {
    /// The time of each arrival. A free place has the end of time.
    at: [Time; CAPACITY],
    seq: [u64; CAPACITY],
    packet: [u32; CAPACITY],
    /// The numbers of arrivals that were ever removed and added.
    removed: usize,
    added: usize,
    /// No arrival is later than this time.
    latest: Time,
}

impl Default for Arrivals {
    fn default() -> Self {
        Self {
            at: [Time::MAX; CAPACITY],
            seq: [0; CAPACITY],
            packet: [0; CAPACITY],
            removed: 0,
            added: 0,
            latest: Time::ZERO,
        }
    }
}

impl Arrivals {
    /// Adds an arrival whose sequence number is greater than all others. Returns `false` if the ring is full.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(super) fn push(&mut self, at: Time, seq: u64, packet: u32) -> bool {
        let mut place = self.added;
        if place - self.removed == CAPACITY {
            return false;
        }
        self.added += 1;
        if at >= self.latest {
            self.latest = at;
        } else {
            while place != self.removed && at < self.at[(place - 1) % CAPACITY] {
                let before = (place - 1) % CAPACITY;
                self.write(place, self.at[before], self.seq[before], self.packet[before]);
                place -= 1;
            }
        }
        self.write(place, at, seq, packet);
        true
    }

    #[inline]
    fn write(&mut self, place: usize, at: Time, seq: u64, packet: u32) {
        (self.at[place % CAPACITY], self.seq[place % CAPACITY], self.packet[place % CAPACITY]) = (at, seq, packet);
    }

    /// Returns the earliest arrival.
    #[inline]
    pub(super) fn first(&self) -> Option<Entry> {
        let place = self.removed % CAPACITY;
        let what = Pending::Deliver(self.packet[place]);
        (self.removed != self.added).then_some(Entry { at: self.at[place], seq: self.seq[place], what })
    }

    /// Returns the time of the earliest arrival, or the end of time if there is none.
    #[inline]
    pub(super) fn not_before(&self) -> Time {
        self.at[self.removed % CAPACITY]
    }

    /// Removes the earliest arrival, which must exist, and returns its packet.
    #[inline]
    pub(super) fn remove_first(&mut self) -> u32 {
        debug_assert!(self.removed < self.added);
        let place = self.removed % CAPACITY;
        self.at[place] = Time::MAX;
        self.removed += 1;
        self.packet[place]
    }
}
