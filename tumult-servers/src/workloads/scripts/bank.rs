//! Transfers between accounts, and reads of all balances.

use std::collections::BTreeMap;

use tumult_sim::check::workloads::{Bank, BankInput, BankOutput};
use tumult_sim::history::OfWorkload;
use tumult_sim::process::{random_below, random_bool};

use super::{DEFAULT_KEYS, Input, Output, Script};
use crate::clients::Error;
use crate::workloads::{BankClient, Workload};

const INITIAL_BALANCE: i64 = 100;
/// With this amount, most transfers succeed, and accounts still run empty at times.
const MAX_AMOUNT: u64 = 40;

#[derive(Clone)]
pub(in crate::workloads) struct BankScript {
    accounts: u64,
}

impl BankScript {
    pub(in crate::workloads) fn new(workload: &Workload) -> Self {
        Self { accounts: workload.keys.unwrap_or(DEFAULT_KEYS) }
    }

    pub(in crate::workloads) fn total(&self) -> i64 {
        self.accounts as i64 * INITIAL_BALANCE
    }
}

impl Script for BankScript {
    type Client = dyn BankClient;
    type Recorded = OfWorkload<Bank>;

    fn prepare(&self, client: &mut Self::Client) -> Result<(), Error> {
        client.open_accounts(self.accounts, INITIAL_BALANCE)
    }

    fn draw(&mut self) -> Input<Self> {
        if random_bool(1.0 / 3.0) {
            return BankInput::Read;
        }
        let from = random_below(self.accounts);
        let to = (from + 1 + random_below(self.accounts - 1)) % self.accounts;
        BankInput::Transfer { from, to, amount: 1 + random_below(MAX_AMOUNT) as i64 }
    }

    fn perform(&self, client: &mut Self::Client, input: &Input<Self>) -> Result<Output<Self>, Error> {
        match *input {
            BankInput::Transfer { from, to, amount } => {
                client.transfer(from, to, amount).map(|()| BankOutput::Transferred)
            }
            BankInput::Read => {
                let mut balances: BTreeMap<_, _> = (0..self.accounts).map(|account| (account, None)).collect();
                balances.extend(client.balances()?.into_iter().map(|(account, balance)| (account, Some(balance))));
                Ok(BankOutput::Balances(balances))
            }
        }
    }

    fn is_write(input: &Input<Self>) -> bool {
        *input != BankInput::Read
    }

    fn last_operations(&self) -> Vec<Input<Self>> {
        vec![BankInput::Read]
    }
}
