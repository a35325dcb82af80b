//! Timers, which wake a waiter at a given time.
//!
//! Cancelling a timer leaves its entry in the event queue. The next timer in the same slot, such as the timeout of the
//! next request, reuses that entry. The queue is swept when most of its entries are stale.

use super::heap::Heap;
use super::queue::Entry;
use super::{EventQueue, Pending};
use crate::base::Time;
use crate::kernel::task::{TaskId, Waiter};

/// The id of a timer. The sequence number distinguishes it from later timers in the same slot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct TimerKey {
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
    /// The queue entry that refers to this slot, due at `at` or earlier; 0 if there is none.
    entry: u64,
    entry_at: Time,
    waiter: Option<Waiter>,
    /// The trace event in which the timer was set.
    cause: u32,
    /// The next free slot, if this one is free.
    next: u32,
}

/// All timers of a run.
#[derive(Debug, Default)]
pub(crate) struct Timers {
    slots: Vec<Slot>,
    /// The first free slot; the number of slots if all are in use.
    free: u32,
    /// Number of queue entries that refer to no timer.
    stale: usize,
}

/// Minimum number of stale entries for a sweep.
const SWEEP_MIN: usize = 1024;

impl Timers {
    /// Returns the time at which a pending timer fires.
    pub(crate) fn due(&self, key: TimerKey) -> Time {
        self.slots[key.slot as usize].at
    }

    /// Sets a timer in the trace event `cause`. If it has no waiter, the world looks up its number when it fires.
    #[inline(always)]
    pub(crate) fn set(&mut self, queue: &mut EventQueue, at: Time, waiter: Option<Waiter>, cause: u32) -> TimerKey {
        let index = self.free;
        let slot = if (index as usize) < self.slots.len() { &mut self.slots[index as usize] } else { self.grow() };
        let seq = queue.next_seq();
        (slot.seq, slot.at, slot.cause) = (seq, at, cause);
        // A free slot has no waiter.
        std::mem::forget(std::mem::replace(&mut slot.waiter, waiter));
        // If the entry that a cancelled timer left is due first, it is then moved to the time of this timer.
        let reuses = slot.entry != 0 && slot.entry_at <= at;
        if !reuses {
            (slot.entry, slot.entry_at) = (seq, at);
        }
        self.free = slot.next;
        if reuses {
            self.stale -= 1;
        } else {
            if self.stale > SWEEP_MIN {
                self.sweep(&mut queue.heap);
            }
            queue.heap.push(at, seq, Pending::Timer(index));
        }
        TimerKey { slot: index, seq }
    }

    /// Adds a free slot.
    #[cold]
    fn grow(&mut self) -> &mut Slot {
        let next = self.free.checked_add(1).expect("fewer than 2^32 timers");
        self.slots.push(Slot { seq: 0, at: Time::ZERO, entry: 0, entry_at: Time::ZERO, waiter: None, cause: 0, next });
        &mut self.slots[self.free as usize]
    }

    /// Replaces the waiter of a timer, and returns the waiter that is no longer needed: the former one, or `waiter`
    /// itself if the timer has fired.
    #[inline]
    pub(crate) fn rewait(&mut self, key: TimerKey, waiter: Waiter) -> Option<Waiter> {
        let slot = &mut self.slots[key.slot as usize];
        if slot.seq == key.seq { slot.waiter.replace(waiter) } else { Some(waiter) }
    }

    /// Cancels a timer. Returns its waiter, which must be dropped where user code may run.
    #[inline(always)]
    pub(crate) fn cancel(&mut self, key: TimerKey) -> Option<Waiter> {
        let slot = self.slots.get_mut(key.slot as usize).filter(|slot| slot.seq == key.seq)?;
        (slot.seq, slot.next) = (0, std::mem::replace(&mut self.free, key.slot));
        self.stale += 1;
        slot.waiter.take()
    }

    /// Returns the highest number of timers that were pending at once.
    pub(crate) const fn slots(&self) -> usize {
        self.slots.len()
    }

    /// Returns the task that waits for the timer of an entry.
    pub(crate) fn task_of(&self, entry: Pending) -> Option<TaskId> {
        let Pending::Timer(slot) = entry else { return None };
        if let Some(Waiter::Task(task)) = self.slots[slot as usize].waiter { Some(task) } else { None }
    }

    /// Returns the number of queue entries that refer to no timer.
    pub(super) const fn stale(&self) -> usize {
        self.stale
    }

    /// Removes the entries that refer to no timer, if they are the majority.
    #[cold]
    fn sweep(&mut self, heap: &mut Heap) {
        if self.stale * 2 <= heap.len() {
            return;
        }
        let slots = &mut self.slots;
        heap.retain(|e| match e.what {
            Pending::Timer(index) => {
                let slot = &mut slots[index as usize];
                let leads = slot.entry == e.seq;
                if leads && slot.seq == 0 {
                    slot.entry = 0;
                }
                leads && slot.seq != 0
            }
            _ => true,
        });
        self.stale = 0;
    }

    /// Returns whether the first entry of the heap is due at its time. Otherwise it is that of a cancelled timer, and is
    /// removed.
    #[inline(always)]
    pub(super) fn confirm(&mut self, heap: &mut Heap, first: Entry) -> bool {
        let Pending::Timer(index) = first.what else { return true };
        let is_due = self.slots[index as usize].seq == first.seq;
        if !is_due {
            self.replace(heap, index, first.at, first.seq);
        }
        is_due
    }

    /// Removes the first entry of the heap, whose timer was cancelled. If the next timer in the slot has reused it, it is
    /// added again for the time of that timer.
    #[inline(never)]
    fn replace(&mut self, heap: &mut Heap, index: u32, at: Time, seq: u64) {
        heap.remove_first(at);
        let slot = &mut self.slots[index as usize];
        if slot.entry == seq && slot.seq != 0 {
            (slot.entry, slot.entry_at) = (slot.seq, slot.at);
            return heap.push(slot.at, slot.seq, Pending::Timer(index));
        }
        if slot.entry == seq {
            slot.entry = 0;
        }
        self.stale -= 1;
    }

    /// Fires the timer whose entry [`confirm`](Self::confirm) confirmed. Returns its waiter, if it has one, and
    /// the trace event in which it was set.
    #[inline(always)]
    pub(crate) fn fire(&mut self, index: u32) -> (Option<Waiter>, u32) {
        let slot = &mut self.slots[index as usize];
        (slot.seq, slot.entry, slot.next) = (0, 0, std::mem::replace(&mut self.free, index));
        (slot.waiter.take(), slot.cause)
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
    fn timer_order_is_kept_when_a_queue_entry_is_reused() {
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
    fn stale_entries_are_swept() {
        let (mut q, mut t) = (EventQueue::default(), Timers::default());
        // Each timer is due earlier than the one before, so none can reuse an entry.
        for n in 0..100_000 {
            let key = t.set(&mut q, Time::from_nanos(1_000_000 - n), waiter(1), 0);
            t.cancel(key);
        }
        assert!(q.heap.len() <= 2 * SWEEP_MIN + 2, "{} entries", q.heap.len());
        assert!(t.slots.len() <= 2);
        assert!(fired(&mut q, &mut t).is_empty());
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
                        assert!(t.cancel(model.remove(timer).2.unwrap()).is_some());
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
