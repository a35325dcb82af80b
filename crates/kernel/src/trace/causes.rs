//! The causes of each event. They are stored beside the trace and are not part of its hash.

use serde::{Deserialize, Serialize};

/// Marks the absence of an event: the cause of events without a recorded cause.
pub const NO_EVENT: u32 = u32::MAX;

/// The causes of each event of a recording. A cause always precedes its effect.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Causes {
    /// Distance to the main cause, in events; 0 if there is none. A distance is a small number when serialized, and
    /// cannot point forwards.
    back: Vec<u32>,
    /// Further causes as pairs of event and cause. Sorted when the recording is finished.
    more: Vec<(u32, u32)>,
}

impl Causes {
    /// Reserves memory for `events` events.
    pub(super) fn reserve(&mut self, events: usize) {
        self.back.reserve_exact(events);
        self.more.reserve_exact(events / 4);
    }

    /// Adds an event with the main cause `cause`.
    #[inline]
    pub(super) fn push(&mut self, cause: u32) {
        let index = self.back.len() as u32;
        // `NO_EVENT` is greater than every index, and an event cannot cause itself; both result in 0.
        self.back.push(index.saturating_sub(cause));
    }

    /// Adds a further cause to an event.
    pub(super) fn add(&mut self, event: u32, cause: u32) {
        let known = self.main(event as usize) == Some(cause as usize) || self.more.last() == Some(&(event, cause));
        if cause < event && (event as usize) < self.back.len() && !known {
            self.more.push((event, cause));
        }
    }

    /// Sorts the further causes at the end of the recording.
    pub(super) fn finish(&mut self) {
        self.more.sort_unstable();
        self.more.dedup();
    }

    pub(super) fn main(&self, event: usize) -> Option<usize> {
        self.back.get(event).filter(|back| **back > 0).and_then(|back| event.checked_sub(*back as usize))
    }

    /// Returns the further causes of an event, oldest first.
    pub(super) fn more(&self, event: usize) -> impl Iterator<Item = usize> {
        let first = self.more.partition_point(|(e, _)| (*e as usize) < event);
        self.more[first..].iter().take_while(move |(e, _)| *e as usize == event).map(|(_, cause)| *cause as usize)
    }

    /// Returns the effects of each event.
    pub(super) fn reversed(&self) -> Effects {
        // In the order of events, so that the effects of each cause are sorted.
        let all = || {
            (0..self.back.len()).flat_map(|e| self.main(e).into_iter().chain(self.more(e)).map(move |cause| (cause, e)))
        };
        let mut starts = vec![0_u32; self.back.len() + 1];
        all().for_each(|(cause, _)| starts[cause + 1] += 1);
        for at in 1..starts.len() {
            starts[at] += starts[at - 1];
        }
        let mut next = starts.clone();
        let mut events = vec![0; *starts.last().unwrap_or(&0) as usize];
        for (cause, event) in all() {
            events[next[cause] as usize] = event as u32;
            next[cause] += 1;
        }
        Effects { starts, events }
    }
}

/// The effects of each event of a recording, as returned by [`Recording::effects`](super::Recording::effects).
#[derive(Clone, Debug)]
pub struct Effects {
    /// The start of each event's list in `events`. The list ends where the next one starts.
    starts: Vec<u32>,
    events: Vec<u32>,
}

impl Effects {
    /// Returns the events that have the event at `index` as a cause, in order.
    pub fn of(&self, index: usize) -> impl Iterator<Item = usize> {
        let range = match (self.starts.get(index), self.starts.get(index + 1)) {
            (Some(from), Some(to)) => *from as usize..*to as usize,
            _ => 0..0,
        };
        self.events[range].iter().map(|event| *event as usize)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn causes_point_backwards_and_effects_are_their_reverse() {
        let mut causes = Causes::default();
        for cause in [NO_EVENT, 0, 0, 3, 2] {
            causes.push(cause);
        }
        for (event, cause) in [(4, 1), (4, 0), (4, 2), (4, 1), (1, 4), (9, 1), (2, 2), (4, 0)] {
            causes.add(event, cause);
        }
        causes.finish();
        assert_eq!([0, 1, 2, 3, 4].map(|e| causes.main(e)), [None, Some(0), Some(0), None, Some(2)]);
        assert_eq!(causes.more(4).collect::<Vec<_>>(), [0, 1]);
        assert_eq!(causes.more(1).count(), 0);
        let effects = causes.reversed();
        let of = |e| effects.of(e).collect::<Vec<_>>();
        assert_eq!((of(0), of(1), of(2), of(3), of(99)), (vec![1, 2, 4], vec![4], vec![4], vec![], vec![]));
    }
}
