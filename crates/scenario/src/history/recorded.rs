//! [`Recorded`]: the types of the operations in a history.

use std::fmt::Display;
use std::hash::Hash;
use std::marker::PhantomData;

use serde::Serialize;
use serde_json::Value;
use tumult_check::History;
use tumult_check::history::Call;
use tumult_check::models::Recordable;
use tumult_check::transactions::{
    HistoryError, ListOp, RegisterOp, RegisterOptions, Report, check_list_append, check_rw_register,
};
use tumult_check::workloads::Workload;

/// The types of the operations in a history: a [model](tumult_check::models), [`ListAppend`], [`ReadWriteRegister`] or
/// [`OfWorkload`].
pub trait Recorded: 'static {
    /// A requested operation with its arguments.
    type Input: Send + 'static;
    /// The reply to an operation.
    type Output: Send + 'static;

    /// Returns the event that records a request.
    fn call(input: &Self::Input) -> Call;

    /// Returns the value that records a reply.
    fn answer(output: &Self::Output) -> Value;
}

impl<M> Recorded for M
where
    M: Recordable + 'static,
    M::Input: Send + 'static,
    M::Output: Send + 'static,
{
    type Input = M::Input;
    type Output = M::Output;

    fn call(input: &M::Input) -> Call {
        <M as Recordable>::call(input)
    }

    fn answer(output: &M::Output) -> Value {
        <M as Recordable>::answer(output)
    }
}

/// The operations of a [workload](tumult_check::workloads), which [`Sim::satisfies`](crate::sim::Sim::satisfies) checks.
#[derive(Debug)]
pub struct OfWorkload<W>(PhantomData<W>);

impl<W: Workload<Input: Send, Output: Send> + 'static> Recorded for OfWorkload<W> {
    type Input = W::Input;
    type Output = W::Output;

    fn call(input: &W::Input) -> Call {
        W::call(input)
    }

    fn answer(output: &W::Output) -> Value {
        W::answer(output)
    }
}

/// Transactions, which are checked for isolation anomalies.
pub trait Transactional: Recorded {
    /// Finds the anomalies of a history.
    ///
    /// # Errors
    /// Returns an error if the history is invalid, for example because a value was written twice.
    fn report(history: &History<Self::Input, Self::Output>) -> Result<Report, HistoryError>;
}

/// Transactions that append to lists and read them, with keys of type `K` and elements of type `V`.
///
/// Each value may be appended to a key once. These transactions reveal more anomalies than [`ReadWriteRegister`].
#[derive(Debug)]
pub struct ListAppend<K = u64, V = u64>(PhantomData<(K, V)>);

/// Transactions that write and read registers, with keys of type `K` and values of type `V`.
///
/// Each value may be written to a key once.
#[derive(Debug)]
pub struct ReadWriteRegister<K = u64, V = u64>(PhantomData<(K, V)>);

fn json(value: &impl Serialize) -> Value {
    serde_json::to_value(value).unwrap_or_else(|error| error.to_string().into())
}

/// Implements both traits for transactions that consist of the operations `$operation`.
macro_rules! transactions {
    ($transactions:ident, $operation:ident, $check:expr) => {
        impl<K, V> Recorded for $transactions<K, V>
        where
            K: Eq + Hash + Display + Serialize + Send + 'static,
            V: Eq + Hash + Display + Serialize + Send + 'static,
        {
            type Input = Vec<$operation<K, V>>;
            type Output = Vec<$operation<K, V>>;

            fn call(input: &Self::Input) -> Call {
                Call { f: "txn".to_owned(), value: json(input), ..Call::default() }
            }

            fn answer(output: &Self::Output) -> Value {
                json(output)
            }
        }

        impl<K, V> Transactional for $transactions<K, V>
        where
            K: Eq + Hash + Display + Serialize + Send + 'static,
            V: Eq + Hash + Display + Serialize + Send + 'static,
        {
            fn report(history: &History<Self::Input, Self::Output>) -> Result<Report, HistoryError> {
                $check(history)
            }
        }
    };
}

transactions!(ListAppend, ListOp, check_list_append);
transactions!(ReadWriteRegister, RegisterOp, |history| check_rw_register(history, RegisterOptions::default()));
