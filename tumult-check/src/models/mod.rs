//! Sequential specifications of common objects.
//!
//! A [`Model`] says how an object behaves when one client uses it at a time. A checker then looks for an order of the
//! operations of all clients that the model accepts.
//!
//! | model | object |
//! |---|---|
//! | [`Register`] | one value with read, write and compare-and-set |
//! | [`MultiRegister`] | several values that transactions read and write together |
//! | [`KeyValue`] | strings by key, with get, put, append and compare-and-set |
//! | [`Counter`] | a number with add and read |
//! | [`Set`] | a set with add, remove, contains and read |
//! | [`Queue`], [`Stack`] | first in, first out; last in, first out |
//! | [`Log`] | a list that grows at its end and is read from any offset |
//! | [`Mutex`], [`Lease`] | exclusive ownership without and with an expiry time |
//! | [`Keyed`] | several objects of one of these kinds, each with its key |

use std::fmt::Debug;
use std::hash::Hash;

mod buffer;
mod counter;
mod key_value;
mod keyed;
mod lease;
mod log;
mod multi_register;
mod mutex;
mod recorded;
mod register;
mod set;

pub use buffer::{Buffer, BufferInput, BufferOutput, Queue, Stack};
pub use counter::{Counter, CounterInput, CounterOutput};
pub use key_value::{KeyValue, KeyValueInput, KeyValueOperation, KeyValueOutput};
pub use keyed::Keyed;
pub use lease::{Lease, LeaseInput, LeaseOutput, LeaseState};
pub use log::{Log, LogInput, LogOutput};
pub use multi_register::MultiRegister;
pub use mutex::{Mutex, MutexInput, MutexOutput};
pub use recorded::{Json, Recordable, from_recorded, to_recorded};
pub(crate) use recorded::{call, from_json, to_json, unknown};
pub use register::{Register, RegisterInput, RegisterOutput};
pub use set::{Set, SetInput, SetOutput};

/// The sequential specification of an object.
///
/// Only [`initial`](Model::initial) and [`step`](Model::step) are required. The other methods make the checkers faster
/// and the reports clearer.
///
/// # Examples
///
/// A ticket counter that must never hand out a number twice:
///
/// ```
/// use tumult_check::linearizability::check;
/// use tumult_check::models::Model;
/// use tumult_check::{History, Operation, Outcome};
///
/// struct Tickets;
///
/// impl Model for Tickets {
///     type State = u32;
///     type Input = ();
///     type Output = u32;
///
///     fn initial(&self) -> u32 {
///         0
///     }
///
///     fn step(&self, next: &u32, (): &(), ticket: Option<&u32>) -> Option<u32> {
///         ticket.is_none_or(|ticket| ticket == next).then_some(next + 1)
///     }
/// }
///
/// let draw = |client, ticket, invoked, completed| {
///     Operation { client, input: (), outcome: Outcome::Ok(ticket), invoked, completed: Some(completed) }
/// };
/// let twice = History { operations: vec![draw(1, 0, 10, 20), draw(2, 0, 15, 25)] };
/// assert!(check(&Tickets, &twice).is_violation());
/// ```
pub trait Model {
    /// The state of the object.
    type State: Clone + Eq + Hash;
    /// A requested operation with its arguments.
    type Input: Eq + Hash + Debug;
    /// The reply to an operation.
    type Output: PartialEq + Debug;

    /// Returns the state before the first operation.
    fn initial(&self) -> Self::State;

    /// Applies `input` to `state` and returns the next state, or `None` if the object cannot return `output`.
    ///
    /// `output` is `None` if the client never learned the reply; then the object may give any reply.
    fn step(&self, state: &Self::State, input: &Self::Input, output: Option<&Self::Output>) -> Option<Self::State>;

    /// Returns the independent part of the object that `input` uses, such as the key of a key-value store.
    ///
    /// Each part starts in the [`initial`](Model::initial) state and is checked on its own. This is the most effective
    /// way to make a check faster.
    fn key(&self, _input: &Self::Input) -> Option<String> {
        None
    }

    /// Returns whether `input` reads the state, changes it, or both.
    fn access(&self, _input: &Self::Input) -> Access {
        Access::ReadWrite
    }

    /// Returns whether the reply `output` to `input` could depend on `effect`, an operation with an unknown outcome.
    ///
    /// The checkers ignore each unknown operation whose effect no reply could depend on. `true` is always correct.
    fn can_observe(&self, _input: &Self::Input, _output: Option<&Self::Output>, _effect: &Self::Input) -> bool {
        true
    }

    /// Returns whether `input` may replace the state instead of adding to it, as a put does and an append does not.
    ///
    /// If it may and its access is [`Access::Write`], the next state must not depend on the earlier one. `false` is always
    /// correct for a model that does not implement [`can_lead_to`](Model::can_lead_to).
    fn overwrites(&self, _input: &Self::Input) -> bool {
        false
    }

    /// Returns whether `input` could get the reply `output` in `state`, or after more operations that do not
    /// [overwrite](Model::overwrites) it.
    ///
    /// The search leaves a state as soon as one of the next replies rules it out. `true` is always correct. If `false`,
    /// and an overwriting operation could help, [`can_observe`](Model::can_observe) must hold for that operation.
    fn can_lead_to(&self, _state: &Self::State, _input: &Self::Input, _output: &Self::Output) -> bool {
        true
    }

    /// Returns a rank for each of the operations of one key, or none at all. Of concurrent operations, the search tries
    /// those with the lowest rank first. Ranks affect how long a check takes, but never its verdict.
    fn ranks(&self, _operations: &mut Invocations<'_, '_, Self::Input, Self::Output>) -> Vec<u64> {
        vec![]
    }

    /// Returns the memory that `state` takes, in bytes, for the memory limit of a check.
    fn state_bytes(&self, _state: &Self::State) -> usize {
        size_of::<Self::State>()
    }

    /// Describes an operation for reports. `output` is `None` if the client never learned the reply.
    fn describe(&self, input: &Self::Input, output: Option<&Self::Output>) -> String {
        match output {
            Some(output) => format!("{input:?} → {output:?}"),
            None => format!("{input:?} → ?"),
        }
    }
}

/// Operations in the order of their invocation: the request, the reply if there was one, and the time of the
/// invocation.
pub type Invocations<'i, 'a, I, O> = dyn Iterator<Item = (&'a I, Option<&'a O>, u64)> + 'i;

/// Describes how an operation accesses an object's state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    /// The operation never changes the state.
    Read,
    /// The operation changes the state, and its reply says nothing about the earlier state.
    Write,
    /// The reply depends on the state, and the operation may change the state.
    ReadWrite,
}

impl Access {
    /// Returns whether the reply depends on the state.
    pub fn reads(self) -> bool {
        self != Access::Write
    }

    /// Returns whether the operation may change the state.
    pub fn writes(self) -> bool {
        self != Access::Read
    }
}
