//! Jepsen's workloads: properties of a history that need no search for an order.
//!
//! They are weaker than linearizability, so they also suit systems that are only eventually consistent, and their time
//! grows about linearly with the history, however many operations overlap.
//!
//! | workload | requirement |
//! |---|---|
//! | [`Bank`] | each read of all accounts has the same total |
//! | [`SetFull`] | no element of a set is lost |
//! | [`LongFork`] | all reads agree on the order of writes |
//! | [`TotalQueue`] | each element that enters a queue comes out |
//! | [`UniqueIds`] | no ID is generated twice |
//! | [`CounterBounds`] | each read of a counter lies between the certain and the possible sum |
//!
//! ```
//! use tumult_check::workloads::{Assessment, UniqueIds, Workload};
//! use tumult_check::{History, Operation, Outcome};
//!
//! let generate = |client, id| Operation { client, input: (), outcome: Outcome::Ok(id), invoked: 0, completed: Some(1) };
//! let twice = History { operations: vec![generate(1, 7), generate(2, 7)] };
//! let Assessment::Violated(findings) = UniqueIds::new().check(&twice) else { panic!("7 was generated twice") };
//! assert_eq!(findings[0].name, "duplicate-id");
//! ```

mod assessment;
mod bank;
mod counter_bounds;
mod long_fork;
mod set_full;
mod total_queue;
mod unique_ids;

use serde_json::Value;

pub use assessment::{Assessment, Finding};
pub use bank::{Bank, BankInput, BankOutput};
pub use counter_bounds::CounterBounds;
pub use long_fork::LongFork;
pub use set_full::{SetFull, SetFullInput, SetFullOutput};
pub use total_queue::{TotalQueue, TotalQueueInput, TotalQueueOutput};
pub use unique_ids::UniqueIds;

use crate::History;
use crate::history::Call;

/// A set of operations, with a property that their history must have.
pub trait Workload {
    /// A requested operation with its arguments.
    type Input;
    /// The reply to an operation.
    type Output;

    /// The property, as the end of a sentence about a history: `must keep its total`.
    const REQUIREMENT: &str;

    /// Checks a history.
    fn check(&self, history: &History<Self::Input, Self::Output>) -> Assessment;

    /// Returns the event that records the invocation of `input`.
    fn call(input: &Self::Input) -> Call;

    /// Returns the value that records `output`.
    fn answer(output: &Self::Output) -> Value;
}
