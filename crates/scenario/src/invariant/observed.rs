//! State that invariants and probes read.

use std::cell::{Cell, UnsafeCell};
use std::fmt;
use std::sync::Arc;

use tumult_kernel::trace::Kind;
use tumult_runtime::runtime::{Run, Unpreempted, current, try_current};

/// State outside all processes, as an external observer would keep it. Processes update it; invariants and probes read
/// it. Clones refer to the same state.
pub struct Observed<T> {
    cell: Arc<ObservedCell<T>>,
}

struct ObservedCell<T> {
    run: u16,
    id: u32,
    borrowed: Cell<bool>,
    was_updated: Cell<bool>,
    was_read: Cell<bool>,
    value: UnsafeCell<T>,
}

// SAFETY: each access checks the run and borrows the cell. That admits only the thread that currently executes the run (the
// threads of a run take turns) and rejects nested access. `T: Send` is required because the threads take turns.
unsafe impl<T: Send> Sync for ObservedCell<T> {}
// SAFETY: as above.
unsafe impl<T: Send> Send for ObservedCell<T> {}

impl<T> ObservedCell<T> {
    /// Returns `run` if the state belongs to it.
    #[inline(always)]
    #[track_caller]
    fn own<'a>(&self, run: Option<&'a Run>) -> &'a Run {
        run.filter(|run| run.id == self.run).expect("an observed state was accessed outside its run")
    }

    #[inline(always)]
    #[track_caller]
    fn borrow(&self) -> Borrow<'_> {
        assert!(!self.borrowed.replace(true), "an observed state was accessed while it was being updated or read");
        Borrow(&self.borrowed)
    }
}

/// Ends a borrow when it is dropped, also during a panic.
struct Borrow<'a>(&'a Cell<bool>);

impl Drop for Borrow<'_> {
    #[inline(always)]
    fn drop(&mut self) {
        self.0.set(false);
    }
}

impl<T: Send + 'static> Observed<T> {
    pub(crate) fn new(id: u32, value: T) -> Self {
        let (borrowed, was_updated, was_read) = Default::default();
        let cell =
            ObservedCell { run: current().id, id, borrowed, was_updated, was_read, value: UnsafeCell::new(value) };
        Self { cell: Arc::new(cell) }
    }

    pub(crate) fn id(&self) -> u32 {
        self.cell.id
    }

    pub(crate) fn was_updated(&self) -> bool {
        self.cell.own(try_current());
        self.cell.was_updated.get()
    }

    /// Returns whether the state was read, although it only ever had its initial value.
    pub(crate) fn is_read_but_never_updated(&self) -> bool {
        !self.was_updated() && self.cell.was_read.get()
    }

    /// Returns whether a thread waits within an access, or was killed there.
    pub(crate) fn is_in_use(&self) -> bool {
        self.cell.own(try_current());
        self.cell.borrowed.get()
    }

    /// Begins an access. During the access, threads of a program switch only at libc calls, because another thread could
    /// access the state too.
    #[inline]
    #[track_caller]
    fn access<'a>(&'a self, run: Option<&'a Run>) -> (Borrow<'a>, Unpreempted<'a>) {
        let unpreempted = self.cell.own(run).unpreempted();
        (self.cell.borrow(), unpreempted)
    }

    /// Registers `check`, which the executor of `run` calls after each change; the executor is never preempted. The
    /// argument of `check` is a function that applies `read` to the state.
    #[track_caller]
    pub(crate) fn on_change<R: 'static>(
        &self,
        run: &Run,
        read: impl Fn(&T) -> R + 'static,
        check: impl Fn(&dyn Fn() -> R) + 'static,
    ) {
        let cell = Arc::clone(&self.cell);
        self.cell.own(Some(run)).on_change(cell.id, move || {
            check(&|| {
                let _borrow = cell.borrow();
                // SAFETY: this is the only access, and only the state's own run calls the function.
                read(unsafe { &*cell.value.get() })
            });
        });
    }

    /// Updates the state. The invariants over it are checked before another task runs.
    ///
    /// The method does nothing in the destructors of a process that has ended. [`try_update`](Self::try_update) also returns
    /// a value.
    ///
    /// # Panics
    /// Panics if called outside the state's run, or within another access to the state.
    #[inline]
    #[track_caller]
    pub fn update(&self, change: impl FnOnce(&mut T)) {
        self.change(change, None);
    }

    /// Updates the state like [`update`](Self::update), and returns the value of `change`. The result is `None` only in the
    /// destructors of a process that has ended.
    ///
    /// ```
    /// let mut sim = tumult_sim::Sim::new(1);
    /// let paid = sim.observe("paid", std::collections::BTreeSet::new());
    /// sim.client("bank", async move {
    ///     assert_eq!(paid.try_update(|paid| paid.insert(7)), Some(true));
    ///     assert_eq!(paid.try_update(|paid| paid.insert(7)), Some(false));
    /// });
    /// sim.run();
    /// ```
    #[track_caller]
    pub fn try_update<R>(&self, change: impl FnOnce(&mut T) -> R) -> Option<R> {
        let mut result = None;
        self.update(|state| result = Some(change(state)));
        result
    }

    /// Updates the state like [`update`](Self::update), and describes the change by a note in the trace.
    #[cfg(feature = "check")]
    #[track_caller]
    pub(crate) fn update_with_note(&self, note: &str, change: impl FnOnce(&mut T)) {
        self.change(change, Some(note));
    }

    #[inline]
    #[track_caller]
    fn change(&self, change: impl FnOnce(&mut T), note: Option<&str>) {
        let run = current();
        if run.is_inert() {
            return;
        }
        {
            let _borrow = self.access(Some(run));
            self.cell.was_updated.set(true);
            // SAFETY: `access` ensured that this is the only access, on the run's current thread.
            change(unsafe { &mut *self.cell.value.get() });
        }
        changed(run, self.cell.id, note);
    }

    /// Reads the state.
    ///
    /// # Panics
    /// Panics if called outside the state's run, or within another access to the state.
    #[inline]
    #[track_caller]
    pub fn read<R>(&self, read: impl FnOnce(&T) -> R) -> R {
        let _borrow = self.access(try_current());
        self.cell.was_read.set(true);
        // SAFETY: as in `update`.
        read(unsafe { &*self.cell.value.get() })
    }

    /// Returns a copy of the state.
    #[track_caller]
    pub fn get(&self) -> T
    where
        T: Clone,
    {
        self.read(T::clone)
    }
}

/// Records a change in the trace, and has the invariants over the state checked.
#[inline(always)]
fn changed(run: &Run, id: u32, note: Option<&str>) {
    let world = &mut *run.world.borrow_mut();
    let process = world.acting_number();
    let (kind, word, text) = match note {
        None => (Kind::Observe, world.core.pair(id, process), ""),
        Some(note) => (Kind::Note, world.core.pair(process, 0), note),
    };
    world.core.trace.note(world.core.now, kind, word, 0, text.as_bytes());
    world.core.deferred.agenda.changed(id);
}

impl<T> Clone for Observed<T> {
    fn clone(&self) -> Self {
        Self { cell: Arc::clone(&self.cell) }
    }
}

impl<T> fmt::Debug for Observed<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Observed").field(&self.cell.id).finish()
    }
}
