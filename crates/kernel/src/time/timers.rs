//! Timers, which wake a waiter at a given time.
//!
//! Most time-outs are cancelled long before they are due. So after a cancellation, the next timers in the same slot are
//! *parked*: they do not enter the event queue, but wait for a common review when the first of them is due. Only those
//! that are still pending then get entries of their own. Parking exists only for speed;
//! `docs/contributing/benchmarks.md` has the cost of removing it.
//!
//! Cancelling a timer that has an entry leaves this in the queue, which is swept when most of its entries are stale.

use super::heap::Heap;
use super::queue::Entry;
use super::{EventQueue, Pending};
use crate::task::{TaskId, Waiter};
use tumult_base::Time;

/// The id of a timer. The sequence number distinguishes it from later timers in the same slot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TimerKey {
    slot: u32,
    seq: u64,
}

impl TimerKey {
    /// Returns the timer's number, which is unique in the run.
    pub(crate) const fn number(self) -> u64 {
        self.seq
    }
}

/// A timer, in one cache line.
#[derive(Debug)]
#[repr(align(64))]
struct Slot {
    /// The number of the timer; 0 if the slot is free.
    seq: u64,
    /// The time at which the timer fires.
    at: Time,
    /// Whether its timers are parked.
    is_parked: bool,
    waiter: Option<Waiter>,
    /// The trace event in which the timer was set.
    cause: u32,
    /// The next free slot, if this one is free.
    next: u32,
}

impl Slot {
    #[inline]
    const fn task(&self) -> Option<TaskId> {
        if let Some(Waiter::Task(task)) = self.waiter { Some(task) } else { None }
    }

    /// Makes this slot, which has the number `index`, the first `free` one. Returns its waiter.
    #[inline]
    const fn release(&mut self, free: &mut u32, index: u32) -> Option<Waiter> {
        (self.seq, self.next) = (0, std::mem::replace(free, index));
        self.waiter.take()
    }
}

/// All timers of a run.
#[derive(Debug)]
pub struct Timers {
    slots: Vec<Slot>,
    /// The first free slot; the number of slots if all are in use.
    free: u32,
    /// Number of queue entries that have no effect.
    stale: usize,
    /// The slots whose timers are parked.
    parked: Vec<u32>,
    /// The last time before the next review; the end of time if none is planned.
    unreviewed_until: Time,
    /// The number of that review. Entries of reviews with other numbers are stale.
    review: u32,
    /// The highest number of a timer that a review has seen.
    reviewed: u64,
    /// The entries that a review adds. The vector is kept for its memory.
    released: Vec<Entry>,
}

impl Default for Timers {
    fn default() -> Self {
        let (slots, parked, released) = (vec![], vec![], vec![]);
        Self { slots, free: 0, stale: 0, parked, unreviewed_until: Time::MAX, review: 0, reviewed: 0, released }
    }
}

/// Minimum number of stale entries for a sweep.
const SWEEP_MIN: usize = 1024;

impl Timers {
    /// Returns the time at which a pending timer fires.
    pub(crate) fn due(&self, key: TimerKey) -> Time {
        self.slots[key.slot as usize].at
    }

    /// Sets a timer in the trace event `cause`. If it has no waiter, the world looks up its number when it fires.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(crate) fn set(&mut self, queue: &mut EventQueue, at: Time, waiter: Option<Waiter>, cause: u32) -> TimerKey {
        if self.free as usize == self.slots.len() {
            self.grow();
        }
        let key = TimerKey { slot: self.free, seq: queue.next_seq() };
        let slot = &mut self.slots[key.slot as usize];
        debug_assert!(slot.seq == 0 && slot.waiter.is_none(), "the free list has only free slots");
        (slot.seq, slot.at, slot.cause, self.free) = (key.seq, at, cause, slot.next);
        slot.waiter = waiter;
        if !slot.is_parked {
            queue.heap.push(at, key.seq, Pending::Timer(key.slot));
        } else if at <= self.unreviewed_until {
            self.plan_review(&mut queue.heap, at);
        }
        key
    }

    /// Adds a free slot.
    #[cold]
    fn grow(&mut self) {
        let next = self.free.checked_add(1).expect("fewer than 2^32 timers");
        self.slots.push(Slot { seq: 0, at: Time::ZERO, is_parked: false, waiter: None, cause: 0, next });
    }

    /// Plans the next review, which replaces the one that is planned.
    #[inline(never)]
    fn plan_review(&mut self, heap: &mut Heap, due: Time) {
        self.stale += usize::from(self.unreviewed_until != Time::MAX);
        self.unreviewed_until = Time::from_nanos(due.as_nanos().saturating_sub(1));
        self.review = self.review.wrapping_add(1);
        // With the sequence number 0, the review precedes all events of its instant.
        heap.push(due, 0, Pending::Review(self.review));
        self.sweep(heap);
    }

    /// Gives entries to the parked timers that are due now, and to those that the former review has seen. So each timer is
    /// seen at most twice. A slot that is free, or whose timer gets an entry, is no longer parked.
    #[inline(never)]
    fn review(&mut self, heap: &mut Heap, now: Time) {
        debug_assert!(self.parked.iter().all(|index| self.slots[*index as usize].is_parked));
        self.unreviewed_until = Time::MAX;
        let (slots, reviewed, mut first) = (&mut self.slots, self.reviewed, None::<Time>);
        self.parked.retain(|&index| {
            let slot = &mut slots[index as usize];
            slot.is_parked = slot.seq > reviewed && slot.at > now;
            if slot.is_parked {
                self.reviewed = self.reviewed.max(slot.seq);
                first = Some(first.map_or(slot.at, |first| first.min(slot.at)));
            } else if slot.seq != 0 {
                self.released.push(Entry { at: slot.at, seq: slot.seq, what: Pending::Timer(index) });
            }
            slot.is_parked
        });
        heap.extend(self.released.drain(..));
        if let Some(first) = first {
            self.plan_review(heap, first);
        }
    }

    /// Replaces the waiter of a timer, and returns the waiter that is no longer needed: the former one, or `waiter`
    /// itself if the timer has fired.
    #[inline]
    pub fn replace_waiter(&mut self, key: TimerKey, waiter: Waiter) -> Option<Waiter> {
        let slot = &mut self.slots[key.slot as usize];
        if slot.seq == key.seq { slot.waiter.replace(waiter) } else { Some(waiter) }
    }

    /// Cancels a timer. Returns its waiter, which must be dropped where user code may run.
    #[inline]
    pub fn cancel(&mut self, key: TimerKey) -> Option<Waiter> {
        let slot = self.slots.get_mut(key.slot as usize).filter(|slot| slot.seq == key.seq)?;
        if !std::mem::replace(&mut slot.is_parked, true) {
            self.parked.push(key.slot);
            self.stale += 1;
        }
        slot.release(&mut self.free, key.slot)
    }

    /// Returns the task that waits for the timer in a slot.
    pub(crate) fn task_of(&self, slot: u32) -> Option<TaskId> {
        self.slots[slot as usize].task()
    }

    /// Returns whether a timer is pending, or `heap` has another entry with an effect.
    pub(super) fn any_event(&self, heap: &Heap) -> bool {
        heap.len() > self.stale + usize::from(self.unreviewed_until != Time::MAX)
            || self.parked.iter().any(|index| self.slots[*index as usize].seq != 0)
    }

    /// Returns whether an entry has no effect any more.
    #[inline]
    fn is_stale(&self, entry: &Entry) -> bool {
        match entry.what {
            Pending::Timer(index) => self.slots[index as usize].seq != entry.seq,
            Pending::Review(number) => number != self.review,
            _ => false,
        }
    }

    /// Removes the stale entries, if they are many and the majority.
    fn sweep(&mut self, heap: &mut Heap) {
        if self.stale > SWEEP_MIN && self.stale * 2 > heap.len() {
            heap.retain(|entry| !self.is_stale(entry));
            self.stale = 0;
        }
    }

    /// Returns whether an entry that was taken from the heap is an event of the run. Otherwise it is handled here.
    #[inline]
    pub(super) fn confirm(&mut self, heap: &mut Heap, entry: &Entry) -> bool {
        if self.is_stale(entry) {
            self.stale -= 1;
            return false;
        }
        let is_review = matches!(entry.what, Pending::Review(_));
        if is_review {
            self.review(heap, entry.at);
        }
        !is_review
    }

    /// Fires the timer whose entry [`confirm`](Self::confirm) confirmed. Returns its waiter, if it has one, and
    /// the trace event in which it was set.
    #[inline]
    pub(crate) fn fire(&mut self, index: u32) -> (Option<Waiter>, u32) {
        let slot = &mut self.slots[index as usize];
        debug_assert!(slot.seq != 0 && !slot.is_parked, "only a pending timer with an entry fires");
        (slot.release(&mut self.free, index), slot.cause)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[expect(clippy::unnecessary_wraps, reason = "as `set` takes it")]
    fn waiter(n: u64) -> Option<Waiter> {
        Some(Waiter::Task(TaskId::from_bits(n)))
    }

    /// Fires all timers, and returns their times and waiters.
    fn fired(q: &mut EventQueue, t: &mut Timers) -> Vec<(u64, u64)> {
        let mut all = vec![];
        while let Some(Entry { at, what: Pending::Timer(slot), .. }) = q.take(t, Time::MAX) {
            let Some(Waiter::Task(id)) = t.fire(slot).0 else { unreachable!() };
            all.push((at.as_nanos(), id.bits()));
        }
        all
    }

    #[test]
    fn cancelled_timer_does_not_fire_and_its_slot_is_reused() {
        let (mut q, mut t) = (EventQueue::default(), Timers::default());
        let a = t.set(&mut q, Time::from_nanos(10), waiter(1), 0);
        t.cancel(a);
        let b = t.set(&mut q, Time::from_nanos(20), waiter(2), 0);
        assert_eq!(a.slot, b.slot);
        assert_eq!(fired(&mut q, &mut t), [(20, 2)]);
        assert!(t.cancel(b).is_none(), "the timer has fired");
    }

    #[test]
    fn parked_timers_keep_their_order() {
        let (mut q, mut t) = (EventQueue::default(), Timers::default());
        let early = t.set(&mut q, Time::from_nanos(10), waiter(1), 0);
        t.cancel(early);
        let late = t.set(&mut q, Time::from_nanos(30), waiter(2), 0);
        t.set(&mut q, Time::from_nanos(30), waiter(3), 0);
        t.cancel(late);
        t.set(&mut q, Time::from_nanos(30), waiter(4), 0);
        t.set(&mut q, Time::from_nanos(5), waiter(5), 0);
        assert_eq!(fired(&mut q, &mut t), [(5, 5), (30, 3), (30, 4)]);
        assert_eq!((t.stale, q.heap.len()), (0, 0));
    }

    #[test]
    fn many_parked_timers_of_one_instant_fire_in_order_with_the_others() {
        let (mut q, mut t, at) = (EventQueue::default(), Timers::default(), Time::from_nanos(1_000_000));
        let mut keys: Vec<TimerKey> = (0..100).map(|_| t.set(&mut q, Time::MAX, waiter(0), 0)).collect();
        // The slots are parked in one order and used in the opposite one, each followed by a timer in a new slot.
        for key in &mut keys {
            t.cancel(*key);
            *key = t.set(&mut q, Time::MAX, waiter(0), 0);
        }
        for (n, key) in (0..).step_by(2).zip(keys.into_iter().rev()) {
            t.cancel(key);
            t.set(&mut q, at, waiter(n), 0);
            t.set(&mut q, at, waiter(n + 1), 0);
        }
        assert_eq!(fired(&mut q, &mut t), (0..200).map(|n| (at.as_nanos(), n)).collect::<Vec<_>>());
    }

    #[test]
    fn stale_entries_are_swept() {
        let (mut q, mut t) = (EventQueue::default(), Timers::default());
        // Each timer is due earlier than the one before, so each needs an earlier review.
        for n in 0..100_000 {
            let key = t.set(&mut q, Time::from_nanos(1_000_000 - n), waiter(1), 0);
            t.cancel(key);
        }
        assert!(q.heap.len() <= 2 * SWEEP_MIN + 2, "{} entries", q.heap.len());
        assert!(t.slots.len() <= 2);
        assert!(fired(&mut q, &mut t).is_empty());
    }

    #[test]
    fn time_outs_that_are_cancelled_early_rarely_enter_the_queue() {
        let (mut q, mut t) = (EventQueue::default(), Timers::default());
        let set = |q: &mut _, t: &mut Timers, now| t.set(q, Time::from_nanos(now + 100), waiter(1), 0);
        let mut keys = [(); 8].map(|()| set(&mut q, &mut t, 0));
        for now in 1..=10_000 {
            assert_eq!(q.take(&mut t, Time::from_nanos(now)), None);
            let key = &mut keys[now as usize % 8];
            assert!(now <= 8 || t.slots[key.slot as usize].is_parked, "at {now}");
            t.cancel(*key);
            *key = set(&mut q, &mut t, now);
        }
        assert!(t.review <= 10_000 / 90, "{} reviews", t.review);
        assert_eq!(fired(&mut q, &mut t).len(), 8);
    }

    /// Takes the next event up to `limit` as the world does, and returns its time and the number of its timer or packet.
    fn next(q: &mut EventQueue, t: &mut Timers, limit: Time) -> Option<(Time, u64)> {
        if let Some((at, packet)) = q.take_arrival(limit) {
            return Some((at, packet.into()));
        }
        let Entry { at, what, .. } = q.take(t, limit)?;
        match what {
            Pending::Deliver(packet) => Some((at, packet.into())),
            Pending::Timer(slot) => match t.fire(slot).0? {
                Waiter::Task(id) => Some((at, id.bits())),
                Waiter::Foreign(_) => unreachable!(),
            },
            _ => unreachable!(),
        }
    }

    proptest::proptest! {
        #[test]
        fn timers_and_arrivals_keep_their_order_over_cancellations_and_pauses(
            script in proptest::collection::vec((0_u64..40, 0_u8..9), 0..600),
            shift in 0_u32..40,
        ) {
            let (mut q, mut t, mut now) = (EventQueue::default(), Timers::default(), Time::ZERO);
            let mut model: Vec<(Time, u64, Option<TimerKey>)> = vec![];
            for (n, (delay, what)) in (0..).zip(script) {
                let at = Time::from_nanos(now.as_nanos() + ((delay * delay) << shift) / 8);
                match what {
                    0..3 => model.push((at, n, Some(t.set(&mut q, at, waiter(n), 0)))),
                    3..5 => {
                        q.push(at, Pending::Deliver(n as u32));
                        model.push((at, n, None));
                    }
                    5 => if let Some(timer) = model.iter().rposition(|event| event.2.is_some()) {
                        let key = model.remove(timer).2.unwrap();
                        assert!(t.cancel(key).is_some());
                        assert!( t.cancel(key).is_none());
                    },
                    _ => {
                        let first = model.iter().map(|event| (event.0, event.1)).min().filter(|first| first.0 <= at);
                        assert_eq!(next(&mut q, &mut t, at), first);
                        model.retain(|event| Some((event.0, event.1)) != first);
                        now = first.map_or(at, |first| first.0);
                    }
                }
                assert_eq!(q.is_empty(&t), model.is_empty());
            }
        }

        #[test]
        fn timers_fire_in_sorted_order(script in proptest::collection::vec((0_u64..50, 0_usize..4), 0..300)) {
            let (mut q, mut t) = (EventQueue::default(), Timers::default());
            let mut set: Vec<(u64, u64, TimerKey)> = vec![];
            for (n, (at, what)) in (0..).zip(script) {
                if what == 0 && !set.is_empty() {
                    let (.., key) = set.remove(at as usize % set.len());
                    assert!(t.cancel(key).is_some());
                } else {
                    set.push((at, n, t.set(&mut q, Time::from_nanos(at), waiter(n), 0)));
                }
            }
            set.sort_unstable_by_key(|s| (s.0, s.1));
            let expected: Vec<_> = set.iter().map(|s| (s.0, s.1)).collect();
            assert_eq!(fired(&mut q, &mut t), expected);
        }
    }
}
