//! Histories: the operations that clients perform, with their times and outcomes, and checks of their consistency.
//!
//! `tumult_sim::history` lists the public items, and has the documentation for users.

mod operations;
mod recorded;

use std::fmt;
use std::ops::Deref;

use crate::invariant::Observed;

pub use operations::Operations;
pub use recorded::{ListAppend, OfWorkload, ReadWriteRegister, Recorded, Transactional};

/// Records the operations of clients on one object or service. Clones record into the same history.
///
/// `W` is the model of the object, such as [`KeyValue`](tumult_check::models::KeyValue), or a kind of transactions, such
/// as [`ListAppend`].
///
/// Model processes, unmodified programs and their threads can record. Each step is a note in the trace. Operations of
/// one process that do not overlap count as operations of one client.
///
/// The recorded operations are an [`Observed`] value, so that invariants can be declared over them. This gives a check an
/// ID, by which failure modes can name it:
///
/// ```
/// use tumult_sim::check::models::KeyValue;
/// use tumult_sim::history::Operations;
/// use tumult_sim::{Sim, Verdict, invariant};
///
/// /// The store is linearizable.
/// #[invariant(id = "INV_101", tags = ["data"])]
/// fn store_is_linearizable(operations: &Operations<KeyValue>) -> Verdict {
///     operations.linearizable(&KeyValue)
/// }
///
/// let mut sim = Sim::new(1);
/// let history = sim.history("store");
/// sim.at_end(INV_101, &history);
/// ```
pub struct History<W: Recorded> {
    operations: Observed<Operations<W>>,
}

impl<W: Recorded> History<W> {
    pub(crate) fn new(operations: Observed<Operations<W>>) -> Self {
        Self { operations }
    }

    /// Records that the current process requests an operation, at the current virtual time. Call it right before the
    /// request is sent.
    ///
    /// # Panics
    /// Panics outside the simulation of this history.
    #[track_caller]
    pub fn invoke(&self, input: W::Input) -> Invocation<W> {
        let call = operations::call_text(&W::call(&input));
        let mut index = None;
        self.record(&call, |operations| index = Some(operations.invoke(input)));
        Invocation { history: self.clone(), index, call }
    }

    /// Changes the recorded operations and adds `note` to the trace.
    #[track_caller]
    fn record(&self, note: &str, change: impl FnOnce(&mut Operations<W>)) {
        self.operations.update_with_note(note, change);
    }
}

impl<W: Recorded> Clone for History<W> {
    fn clone(&self) -> Self {
        Self { operations: self.operations.clone() }
    }
}

impl<W: Recorded> Deref for History<W> {
    type Target = Observed<Operations<W>>;

    fn deref(&self) -> &Self::Target {
        &self.operations
    }
}

impl<W: Recorded> fmt::Debug for History<W> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("History").field(&self.operations.id()).finish()
    }
}

/// An operation that was requested and has no outcome yet. Returned by [`History::invoke`].
///
/// If it is dropped, the outcome of the operation is unknown: it may have taken effect, or may still do so. That is
/// correct for a timeout, a lost connection, a crash of the client and a cancelled future.
#[must_use = "the outcome is unknown unless you call `ok` or `fail`"]
pub struct Invocation<W: Recorded> {
    history: History<W>,
    /// The operation's position. `None` if the process had ended before.
    index: Option<usize>,
    call: String,
}

impl<W: Recorded> Invocation<W> {
    /// Records that the operation took effect and returned `output`.
    #[track_caller]
    pub fn ok(self, output: W::Output) {
        let Some(index) = self.index else { return };
        let note = operations::answer_text(&self.call, &W::answer(&output));
        self.history.record(&note, |operations| operations.complete(index, Some(output)));
    }

    /// Records that the operation had no effect and never will have one, for example because the service rejected it.
    ///
    /// Drop the value instead if that is not certain, as after a timeout.
    #[track_caller]
    pub fn fail(self) {
        let Some(index) = self.index else { return };
        let note = format!("{} failed", self.call);
        self.history.record(&note, |operations| operations.complete(index, None));
    }
}

impl<W: Recorded> fmt::Debug for Invocation<W> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Invocation").field(&self.call).finish()
    }
}
