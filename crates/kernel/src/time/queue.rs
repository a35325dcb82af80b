//! The event queue: all future events, ordered by virtual time, then by sequence number.

use super::Timers;
use super::arrivals::Arrivals;
use super::heap::Heap;
use tumult_base::Time;

/// The kind of an entry of the queue. It takes 8 bytes, so that it is passed in registers and an entry takes
/// 24 bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Pending {
    /// The timer in this slot fires, unless it was cancelled.
    Timer(u32),
    /// The parked timers are reviewed, unless a later number has replaced this one.
    Review(u32),
    /// The packet in this slot arrives.
    Deliver(u32),
    /// A layer above the kernel requested a cue at this time.
    Cue(u32),
    /// A process's grace period ends.
    Grace(u32),
    /// The delay of a process's restart policy ends.
    Restart(u32),
    /// A protocol timer of this stream endpoint is due.
    Stream(u32),
    /// From now on, the order of ready tasks is drawn from the seed.
    DrawnOrder,
    /// From now on, the order of ready tasks is that of their wakes.
    FixedOrder,
}

/// One entry of the queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Entry {
    pub(crate) at: Time,
    pub(crate) seq: u64,
    pub(crate) what: Pending,
}

impl Entry {
    /// Returns its time and its sequence number as one number, which is compared without a branch.
    #[inline]
    pub(super) const fn order(&self) -> u128 {
        (self.at.as_nanos() as u128) << 64 | self.seq as u128
    }
}

/// The queue of all future events.
#[derive(Debug, Default)]
pub(crate) struct EventQueue {
    arrivals: Arrivals,
    /// All other events, and the arrivals for which there is no room.
    pub(super) heap: Heap,
    seq: u64,
}

impl EventQueue {
    /// Adds an entry.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(crate) fn push(&mut self, at: Time, what: Pending) {
        let seq = self.next_seq();
        if !matches!(what, Pending::Deliver(packet) if self.arrivals.push(at, seq, packet)) {
            self.heap.push(at, seq, what);
        }
    }

    /// Gives an entry another time. It keeps its sequence number.
    pub(crate) fn reschedule(&mut self, what: Pending, at: Time) {
        let mut seq = None;
        self.heap.retain(|entry| {
            seq = seq.or((entry.what == what).then_some(entry.seq));
            entry.what != what
        });
        self.heap.push(at, seq.expect("the entry is not due yet"), what);
    }

    /// Returns the next sequence number, which is unique in the run.
    #[inline]
    pub(super) fn next_seq(&mut self) -> u64 {
        self.seq += 1;
        self.seq
    }

    /// Returns about the `most` next events of the heap, in no particular order. They are more if one instant has more.
    pub(crate) fn coming(&self, most: usize) -> impl Iterator<Item = &Entry> {
        self.heap.coming(most)
    }

    /// Returns whether no event is left. The entries of cancelled timers do not count.
    pub(crate) fn is_empty(&self, timers: &Timers) -> bool {
        self.arrivals.first().is_none() && !timers.any_event(&self.heap)
    }

    /// Takes the next event if it is known to be the arrival of a packet, at `limit` or before. Most events are, and this
    /// is faster than [`take`](Self::take).
    #[inline]
    pub(crate) fn take_arrival(&mut self, limit: Time) -> Option<(Time, u32)> {
        let at = self.arrivals.not_before();
        (at < self.heap.not_before() && at <= limit).then(|| (at, self.arrivals.remove_first()))
    }

    /// Returns whether an event may be due at `at`, the time of the last one.
    #[inline]
    pub(crate) fn may_be_due(&self, at: Time) -> bool {
        self.heap.not_before() <= at || self.arrivals.not_before() <= at
    }

    /// Takes the next event, if it is due at `limit` or before.
    #[inline]
    pub(crate) fn take(&mut self, timers: &mut Timers, limit: Time) -> Option<Entry> {
        let until = self.arrivals.not_before().min(limit);
        while let Some(&first) = self.heap.first(until)
            && (first.at < until || self.arrivals.first().is_none_or(|arrival| first.order() < arrival.order()))
        {
            self.heap.remove_first(first.at);
            if timers.confirm(&mut self.heap, &first) {
                return Some(first);
            }
        }
        self.arrivals.first().filter(|arrival| arrival.at <= limit).inspect(|_| _ = self.arrivals.remove_first())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn take(q: &mut EventQueue) -> Option<Entry> {
        let first = q.arrivals.first();
        if q.take_arrival(Time::MAX).is_some() {
            return first;
        }
        q.take(&mut Timers::default(), Time::MAX)
    }

    #[test]
    fn entries_are_ordered_by_time_then_by_insertion() {
        use Pending::{Cue, Deliver};
        let mut q = EventQueue::default();
        for (at, what) in [(5, Cue(0)), (1, Deliver(1)), (5, Deliver(2)), (1, Cue(3)), (0, Deliver(4)), (5, Cue(5))] {
            q.push(Time::from_nanos(at), what);
        }
        let order: Vec<_> = std::iter::from_fn(|| take(&mut q)).map(|e| e.what).collect();
        assert_eq!(order, [Deliver(4), Deliver(1), Cue(3), Cue(0), Deliver(2), Cue(5)]);
    }

    #[test]
    fn due_entries_are_those_of_one_instant() {
        for what in [Pending::Cue(0), Pending::Deliver(0)] {
            let (mut q, mut timers) = (EventQueue::default(), Timers::default());
            for at in [7, 5, 5, u64::MAX] {
                q.push(Time::from_nanos(at), what);
            }
            for (at, count) in [(5, 2), (7, 1), (u64::MAX, 1)] {
                let at = Time::from_nanos(at);
                assert!(q.may_be_due(at) && !q.is_empty(&timers));
                let times: Vec<Time> = std::iter::from_fn(|| q.take(&mut timers, at)).map(|entry| entry.at).collect();
                assert_eq!(times, vec![at; count]);
            }
            assert_eq!((q.is_empty(&timers), q.heap.len()), (true, 0));
        }
    }

    #[test]
    fn coming_entries_are_the_next_ones() {
        let mut q = EventQueue::default();
        (0..5000).for_each(|n| q.push(Time::from_nanos(u64::from(n * 7919 % 5000) * 37), Pending::Cue(n)));
        let mut batches = 0;
        while take(&mut q).is_some() {
            let mut coming: Vec<Entry> = q.coming(64).copied().collect();
            coming.sort_by_key(Entry::order);
            assert!(coming.len() <= 64);
            assert!(coming.into_iter().all(|entry| take(&mut q) == Some(entry)));
            batches += 1;
        }
        assert!(batches < 5000 / 16, "{batches} batches");
    }

    proptest::proptest! {
        #[test]
        fn queue_order_matches_a_sorted_list(
            script in proptest::collection::vec((0_u64..100, 0_u8..14), 0..600),
            shift in 0_u32..48,
        ) {
            let (mut q, mut model, mut reserved) = (EventQueue::default(), vec![], vec![]);
            // Half of the times are relative to the last event, as in a run; the others may be in the past.
            let mut now = 0;
            for (at, what) in script {
                let at = if at % 2 == 0 { at << shift } else { now + ((at * at) << shift) / 50 };
                match what {
                    0..7 => {
                        let what = if what < 4 { Pending::Cue(0) } else { Pending::Deliver(0) };
                        q.push(Time::from_nanos(at), what);
                        model.push((at, q.seq, what == Pending::Cue(0)));
                    }
                    7 => reserved.push(q.next_seq()),
                    8 => {
                        q.heap.retain(|e| e.at.as_nanos() != at || e.what != Pending::Cue(0));
                        model.retain(|e| e.0 != at || !e.2);
                    }
                    9 => if let Some(seq) = reserved.pop() {
                        q.heap.push(Time::from_nanos(at), seq, Pending::Cue(0));
                        model.push((at, seq, true));
                    },
                    _ => {
                        let least = model.iter().min().copied();
                        assert!(least.is_none_or(|e| q.may_be_due(Time::from_nanos(e.0))));
                        model.retain(|e| Some(*e) != least);
                        assert_eq!(take(&mut q).map(|e| (e.at.as_nanos(), e.seq)), least.map(|e| (e.0, e.1)));
                        now = least.map_or(now, |e| e.0);
                    }
                }
            }
            model.sort_unstable();
            let rest: Vec<_> = std::iter::from_fn(|| take(&mut q)).map(|e| (e.at.as_nanos(), e.seq)).collect();
            assert_eq!(rest, model.iter().map(|e| (e.0, e.1)).collect::<Vec<_>>());
            assert_eq!(q.heap.len(), 0);
        }
    }
}
