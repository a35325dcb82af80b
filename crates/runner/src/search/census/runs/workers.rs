//! [`Workers`]: lets the tests of one process use the same workers, and so the same snapshots.

use std::cell::RefCell;
use std::sync::Arc;

use crate::search::isolation::Isolator;
use crate::search::runner::Runner;

/// The workers of the first census of a process.
#[derive(Debug, Default)]
pub struct Workers(RefCell<Option<Arc<Isolator>>>);

impl Workers {
    /// Gives them to a runner. Its snapshots are off at first, as in a new one.
    pub(super) fn lend_to(&self, runner: &mut Runner<'_>) {
        runner.isolator = Arc::clone(self.0.borrow_mut().get_or_insert(Arc::clone(&runner.isolator)));
        runner.isolator.allow_snapshots(tumult_base::Bytes(0), true);
    }

    /// Lets them end with the current census. The process cannot take another one then.
    pub fn dismiss(&self) {
        self.0.take();
    }

    /// Returns whether there are none for a further census.
    pub fn is_empty(&self) -> bool {
        self.0.borrow().is_none()
    }
}
