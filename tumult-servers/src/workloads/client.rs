//! The operations that each kind of workload needs from a connection to a service.
#![expect(clippy::missing_errors_doc, reason = "`Error` describes the errors of all operations")]

use tumult_sim::check::transactions::ListOp;

use crate::clients::Error;

/// A connection to a service that stores registers, for [`Target::register`](super::Target::register). Written values
/// are positive.
pub trait RegisterClient {
    /// Returns the value of the register `key`, or 0 if it was never written.
    fn read(&mut self, key: u64) -> Result<u64, Error>;

    /// Sets the register `key` to `value`.
    fn write(&mut self, key: u64, value: u64) -> Result<(), Error>;

    /// Sets the register `key` to `value` if it has the positive value `expected`. Returns whether the value matched.
    fn compare_and_set(&mut self, key: u64, expected: u64, value: u64) -> Result<bool, Error>;

    /// Performs setup, such as creating tables, during startup. It is retried after an error.
    fn prepare(&mut self) -> Result<(), Error> {
        Ok(())
    }
}

/// A connection to a service that stores a set, for [`Target::set`](super::Target::set).
pub trait SetClient {
    /// Adds an element. No element is added twice.
    fn add(&mut self, element: u64) -> Result<(), Error>;

    /// Returns all elements, in any order.
    fn read(&mut self) -> Result<Vec<u64>, Error>;

    /// Performs setup, such as creating tables, during startup. It is retried after an error.
    fn prepare(&mut self) -> Result<(), Error> {
        Ok(())
    }
}

/// A connection to a transactional list store, for [`Target::append`](super::Target::append).
pub trait AppendClient {
    /// Runs the operations in one transaction, and sets the `values` of each read. Lists are initially empty.
    fn transact(&mut self, operations: &mut [ListOp]) -> Result<(), Error>;

    /// Performs setup, such as creating tables, during startup. It is retried after an error.
    fn prepare(&mut self) -> Result<(), Error> {
        Ok(())
    }
}

/// A connection to a service that stores accounts, for [`Target::bank`](super::Target::bank).
pub trait BankClient {
    /// Creates the accounts `0..count`, each with `balance` during startup. It is retried after an error, so it
    /// must not change an existing account.
    fn open_accounts(&mut self, count: u64, balance: i64) -> Result<(), Error>;

    /// Moves `amount` between two different accounts. Returns [`Error::Aborted`] if `from` has insufficient funds.
    fn transfer(&mut self, from: u64, to: u64, amount: i64) -> Result<(), Error>;

    /// Returns each account with its balance, as of one instant.
    fn balances(&mut self) -> Result<Vec<(u64, i64)>, Error>;
}

/// A connection to a queue that delivers an element until it is acknowledged, for [`Target::queue`](super::Target::queue).
pub trait QueueClient {
    /// Adds an element. No element is added twice.
    fn enqueue(&mut self, element: u64) -> Result<(), Error>;

    /// Returns an element without removing it, or `None` if all elements are acknowledged. Returns [`Error::Aborted`] if the
    /// remaining elements are reserved for other consumers.
    fn receive(&mut self) -> Result<Option<u64>, Error>;

    /// Removes the element that [`receive`](Self::receive) has just returned.
    fn acknowledge(&mut self, element: u64) -> Result<(), Error>;

    /// Creates the queue during startup. It is retried after an error.
    fn prepare(&mut self) -> Result<(), Error> {
        Ok(())
    }
}
