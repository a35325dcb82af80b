//! The inputs of the hash since the faults were planned.
//!
//! The plan enters the hash before any fault occurs. A run that continues from a snapshot with other future faults therefore
//! hashes its own plan, and then the common past again. That takes about a thousandth of the time of an executable's run.

use super::{Kind, Trace, TraceHash};
use tumult_base::Time;

/// Maximum number of bytes. A run that exceeds it loses its tape.
const SIZE_MAX: usize = 256 << 20;

#[derive(Debug)]
pub(super) struct Tape {
    /// The hash before the plan.
    start: TraceHash,
    inputs: Vec<Input>,
    payloads: Vec<u8>,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Input {
    Time(Time),
    /// The kind, the words and the length of the payload.
    Event(Kind, (u64, u64), usize),
}

impl Trace {
    /// Keeps the inputs of the hash from now on. The events since it was `start` can then be [replaced](Self::rewrite).
    pub(crate) fn start_tape(&mut self, start: TraceHash) {
        self.tape = Some(Box::new(Tape { start, inputs: vec![], payloads: vec![] }));
        self.keeps = true;
    }

    /// Returns whether the inputs of the hash are kept.
    pub const fn has_tape(&self) -> bool {
        self.tape.is_some()
    }

    /// Keeps no further inputs.
    pub fn drop_tape(&mut self) {
        self.tape = None;
    }

    #[inline]
    pub(super) fn add_to_tape(&mut self, input: Input, payload: &[u8]) {
        if self.tape.is_some() {
            self.extend_tape(input, payload);
        }
    }

    #[cold]
    fn extend_tape(&mut self, input: Input, payload: &[u8]) {
        self.tape.take_if(|tape| {
            tape.inputs.push(input);
            tape.payloads.extend_from_slice(payload);
            size_of_val(&*tape.inputs) + tape.payloads.len() > SIZE_MAX
        });
    }

    /// Computes the hash as if `note` had added the events before the tape. They must be as many as before.
    pub fn rewrite(&mut self, note: impl FnOnce(&mut Self)) {
        debug_assert!(!self.records, "a recording would keep the former events");
        let (tape, events) = (self.tape.take().expect("the caller has started the tape"), self.events);
        self.hash = tape.start;
        note(self);
        let mut rest = &*tape.payloads;
        for input in &tape.inputs {
            match *input {
                Input::Time(now) => self.hash.time(now),
                Input::Event(kind, (a, b), len) => {
                    self.hash.fold(kind, a, b, &rest[..len]);
                    rest = &rest[len..];
                }
            }
        }
        (self.tape, self.events) = (Some(tape), events);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn note_plan(trace: &mut Trace, plan: &str) {
        trace.note(Time::ZERO, Kind::Fault, 0, 0, plan.as_bytes());
    }

    fn with_plan(plan: &str) -> Trace {
        let mut trace = Trace::new(false);
        trace.omit_from_hash("/home/checkout");
        trace.note(Time::ZERO, Kind::Output, 1, 2, b"ready");
        let start = trace.hash();
        note_plan(&mut trace, plan);
        trace.start_tape(start);
        trace.advance(Time::from_nanos(5));
        trace.note(Time::from_nanos(5), Kind::Output, 3, 4, b"in /home/checkout/src");
        trace
    }

    #[test]
    fn rewritten_trace_equals_that_of_the_other_plan() {
        let mut trace = with_plan("kill a");
        for plan in ["kill b", "pause c"] {
            let other = with_plan(plan);
            assert_ne!(trace.hash(), other.hash());
            trace.rewrite(|trace| note_plan(trace, plan));
            assert_eq!((trace.hash(), trace.events()), (other.hash(), other.events()));
        }
    }
}
