//! Transactions that append to lists and read them.

use tumult_sim::check::transactions::{self, ListOp, ListTransactions};
use tumult_sim::history::ListAppend;
use tumult_sim::process::random_u64;

use super::{Input, Output, Script, transactions_of};
use crate::clients::Error;
use crate::workloads::{AppendClient, Workload};

/// The maximum number of operations in a transaction.
const MAX_LEN: u64 = 4;

#[derive(Clone)]
pub(in crate::workloads) struct AppendScript {
    settings: transactions::Workload,
    transactions: Option<ListTransactions>,
    last_key: u64,
}

impl AppendScript {
    pub(in crate::workloads) fn new(workload: &Workload) -> Self {
        Self { settings: transactions_of(workload, MAX_LEN), transactions: None, last_key: 0 }
    }
}

impl Script for AppendScript {
    type Client = dyn AppendClient;
    type Recorded = ListAppend;

    fn prepare(&self, client: &mut Self::Client) -> Result<(), Error> {
        client.prepare()
    }

    fn draw(&mut self) -> Input<Self> {
        let transactions = self.transactions.get_or_insert_with(|| self.settings.list_append(random_u64()));
        let transaction = transactions.next().expect("the transactions are endless");
        for ListOp::Append { key, .. } | ListOp::Read { key, .. } in &transaction {
            self.last_key = self.last_key.max(*key);
        }
        transaction
    }

    fn perform(&self, client: &mut Self::Client, input: &Input<Self>) -> Result<Output<Self>, Error> {
        let mut operations = input.clone();
        client.transact(&mut operations).map(|()| operations)
    }

    fn is_write(input: &Input<Self>) -> bool {
        has_append(input)
    }

    fn last_operations(&self) -> Vec<Input<Self>> {
        let reads: Vec<_> = (0..=self.last_key).map(|key| ListOp::Read { key, values: None }).collect();
        reads.chunks(MAX_LEN as usize).map(Vec::from).collect()
    }
}

pub(in crate::workloads) fn has_append(operations: &[ListOp]) -> bool {
    operations.iter().any(|operation| matches!(operation, ListOp::Append { .. }))
}
