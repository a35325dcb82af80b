//! Compares a state with the answers that come next, long before the search reaches them.
//!
//! Each order of concurrent appends gives another state. Without a look at the next reads, a search tries them all.

use super::order::Remaining;
use super::problem::{Class, Step};
use super::states::States;
use crate::models::Access;

/// The relation between a state and the answers that come next.
pub(super) enum Prospect {
    /// An answer may depend on the state.
    Open,
    /// The state is overwritten before any answer depends on it, so all such states are equivalent.
    Unread,
    /// No order of the remaining operations explains the answer of the required operation with this number.
    Hopeless(u32),
}

/// The operations of a search that read and that overwrite, by their numbers.
pub(super) struct Lookahead<'p> {
    required: &'p [Step],
    readers: Vec<u32>,
    overwriters: Vec<u32>,
    optional_overwriters: Vec<u32>,
    optional_reads: bool,
    /// Number of calls of the model so far.
    pub(super) steps: u64,
}

impl<'p> Lookahead<'p> {
    /// Returns `None` if no operation adds to the state: then the states are few.
    pub(super) fn new(required: &'p [Step], optional: &[Class], states: &dyn States) -> Option<Self> {
        let last = required.len() as u32;
        let overwriting = |from, to| (from..=to).filter(|number| states.overwrites(*number)).collect();
        let reads = |number: &u32| required[*number as usize - 1].access.reads();
        let all = required.iter().chain(optional.iter().map(|class| &class.members[0]));
        all.zip(1..).any(|(step, number)| step.access.writes() && !states.overwrites(number)).then(|| Self {
            required,
            readers: (1..=last).filter(reads).collect(),
            overwriters: overwriting(1, last),
            optional_overwriters: overwriting(last + 1, last + optional.len() as u32),
            optional_reads: optional.iter().any(|class| class.members[0].access.reads()),
            steps: 0,
        })
    }

    fn step(&self, number: u32) -> &'p Step {
        &self.required[number as usize - 1]
    }

    /// Judges `state` by the operations that can be the next to read it.
    pub(super) fn prospect(&mut self, state: u32, remaining: &Remaining<'_>, states: &dyn States) -> Prospect {
        let mut until = u64::MAX;
        for number in remaining.among(&self.overwriters) {
            let step = self.step(number);
            if step.invoked > until {
                break;
            }
            if step.access == Access::Write {
                until = until.min(step.completed);
            }
        }
        let mut is_read = self.optional_reads;
        for reader in remaining.among(&self.readers) {
            let step = self.step(reader);
            if step.invoked > until {
                break;
            }
            until = until.min(step.completed);
            self.steps += 1;
            if states.can_lead_to(state, reader) {
                is_read = true;
                continue;
            }
            let in_time = remaining.among(&self.overwriters).take_while(|it| self.step(*it).invoked <= step.completed);
            let mut sources = in_time.chain(self.optional_overwriters.iter().copied());
            if !sources.any(|source| states.can_observe(reader, source)) {
                return Prospect::Hopeless(reader);
            }
        }
        if is_read { Prospect::Open } else { Prospect::Unread }
    }
}
