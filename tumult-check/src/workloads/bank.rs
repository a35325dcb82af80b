//! A bank: transfers between accounts, and reads of all balances.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::marker::PhantomData;

use serde::Serialize;
use serde_json::{Value, json};

use super::assessment::{Findings, name};
use super::{Assessment, Workload};
use crate::History;
use crate::history::Call;
use crate::models::{call, to_json};
use crate::text::count;

/// Transfers between accounts of type `A`. Each read of all accounts must have the same total, and no negative balance.
///
/// Snapshot isolation is sufficient for it.
///
/// | recorded operation | arguments | reply |
/// |---|---|---|
/// | `transfer` | `{"from": 0, "to": 1, "amount": 5}` | |
/// | `read` | | a map from each account to its balance |
#[derive(Clone, Debug)]
pub struct Bank<A = u64> {
    total: Option<i64>,
    allows_negative: bool,
    accounts: PhantomData<A>,
}

impl<A> Bank<A> {
    /// Creates the workload. If `total` is `None`, the first read defines it.
    pub fn new(total: impl Into<Option<i64>>) -> Self {
        Self { total: total.into(), allows_negative: false, accounts: PhantomData }
    }

    /// Sets whether a balance may be negative.
    pub fn negative_balances(self, allowed: bool) -> Self {
        Self { allows_negative: allowed, ..self }
    }
}

/// An operation on a [`Bank`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BankInput<A = u64> {
    /// Moves money between two accounts.
    Transfer {
        /// The account that pays.
        from: A,
        /// The account that receives.
        to: A,
        /// The amount of money.
        amount: i64,
    },
    /// Returns all balances.
    Read,
}

/// A reply from a [`Bank`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BankOutput<A = u64> {
    /// The money was moved.
    Transferred,
    /// The balance of each account; `None` if the account was not found.
    Balances(BTreeMap<A, Option<i64>>),
}

impl<A: Ord> BankOutput<A> {
    /// Returns the reply to a read that found each account.
    pub fn balances(balances: impl IntoIterator<Item = (A, i64)>) -> Self {
        Self::Balances(balances.into_iter().map(|(account, balance)| (account, Some(balance))).collect())
    }
}

impl<A: Display + Serialize> Workload for Bank<A> {
    type Input = BankInput<A>;
    type Output = BankOutput<A>;

    const REQUIREMENT: &str = "must keep its total";

    fn check(&self, history: &History<BankInput<A>, BankOutput<A>>) -> Assessment {
        let operations = &history.operations;
        let mut findings = Findings::default();
        let (mut expected, mut reads) = (self.total.map(i128::from), 0);
        let source = if self.total.is_some() { "" } else { " as in the first read" };
        for (at, operation) in operations.iter().enumerate() {
            let Some(BankOutput::Balances(balances)) = operation.outcome.answer() else { continue };
            reads += 1;
            let read = || name(operations, at);
            for (account, balance) in balances {
                match balance {
                    None => findings
                        .add("missing-balance", &[at], || format!("{} read no balance for account {account}", read())),
                    Some(balance @ ..0) if !self.allows_negative => findings.add("negative-balance", &[at], || {
                        format!("{} read the balance {balance} for account {account}", read())
                    }),
                    Some(_) => {}
                }
            }
            let total: i128 = balances.values().flatten().copied().map(i128::from).sum();
            let expected = *expected.get_or_insert(total);
            if total != expected {
                findings.add("wrong-total", &[at], || {
                    let text = |(account, balance): (&A, &Option<i64>)| Some(format!("{account}: {}", (*balance)?));
                    let balances = balances.iter().filter_map(text).collect::<Vec<_>>().join(", ");
                    format!("{} read a total of {total}, not {expected}{source}: {{{balances}}}", read())
                });
            }
        }
        let has_balances = |output: &BankOutput<A>| matches!(output, BankOutput::Balances(all) if !all.is_empty());
        findings.or(match expected {
            Some(total) if operations.iter().filter_map(|it| it.outcome.answer()).any(has_balances) => {
                Assessment::Holds(format!("{}, total {total}{source}", count(reads, "read")))
            }
            _ => Assessment::Undecided("no read returned a balance: read all accounts at the end of the test".into()),
        })
    }

    fn call(input: &BankInput<A>) -> Call {
        match input {
            BankInput::Transfer { from, to, amount } => {
                call("transfer", json!({ "from": to_json(from), "to": to_json(to), "amount": amount }))
            }
            BankInput::Read => call("read", ()),
        }
    }

    fn answer(output: &BankOutput<A>) -> Value {
        match output {
            BankOutput::Transferred => Value::Null,
            BankOutput::Balances(all) => all.iter().map(|(account, balance)| (account.to_string(), *balance)).collect(),
        }
    }
}
