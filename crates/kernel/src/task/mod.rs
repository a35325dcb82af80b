//! Tasks as the scheduler sees them: their state, the set of ready tasks, and the order in which these run.

mod causes;
mod cells;
mod id;
mod interests;
mod ready;
mod schedule;

#[cfg(test)]
mod tests;
mod waiters;

pub(crate) use cells::NO_TASKS;
pub use cells::{EndReason, Row, Tasks, WakeEffect};
pub use id::{TaskId, Waiter};
pub use interests::{Interests, SetId};
pub use schedule::Schedule;
pub use waiters::Waiters;
