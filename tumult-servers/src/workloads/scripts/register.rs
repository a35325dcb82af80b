//! Reads, writes and compare-and-sets of registers.

use tumult_sim::check::models::{Keyed, Register, RegisterInput, RegisterOutput};
use tumult_sim::check::transactions::{self, RegisterOp, RegisterTransactions};
use tumult_sim::process::{random_below, random_bool, random_u64};

use super::{Input, Output, Script, transactions_of};
use crate::clients::{Error, number};
use crate::workloads::{RegisterClient, Target, Workload};

/// Writes 1, 2, 3 and so on to each register. Half of the writes are compare-and-sets.
#[derive(Clone)]
pub(in crate::workloads) struct RegisterScript {
    settings: transactions::Workload,
    operations: Option<RegisterTransactions>,
    has_compare_and_set: bool,
    last_key: u64,
}

impl RegisterScript {
    pub(in crate::workloads) fn new(workload: &Workload, target: &Target) -> Self {
        let has_compare_and_set = target.has_compare_and_set();
        Self { settings: transactions_of(workload, 1), operations: None, has_compare_and_set, last_key: 0 }
    }
}

impl Script for RegisterScript {
    type Client = dyn RegisterClient;
    type Recorded = Keyed<Register<u64>>;

    fn prepare(&self, client: &mut Self::Client) -> Result<(), Error> {
        client.prepare()
    }

    fn draw(&mut self) -> Input<Self> {
        let operations = self.operations.get_or_insert_with(|| self.settings.rw_register(random_u64()));
        let (key, input) = match operations.next().expect("the operations are endless")[0] {
            RegisterOp::Read { key, .. } => (key, RegisterInput::Read),
            RegisterOp::Write { key, value } if self.has_compare_and_set && random_bool(0.5) => {
                (key, RegisterInput::CompareAndSet { expected: draw_expected(value), new: value })
            }
            RegisterOp::Write { key, value } => (key, RegisterInput::Write(value)),
        };
        self.last_key = self.last_key.max(key);
        (key.to_string(), input)
    }

    fn perform(&self, client: &mut Self::Client, (key, input): &Input<Self>) -> Result<Output<Self>, Error> {
        let key = number(key)?;
        match *input {
            RegisterInput::Read => client.read(key).map(RegisterOutput::Value),
            RegisterInput::Write(value) => client.write(key, value).map(|()| RegisterOutput::Written),
            RegisterInput::CompareAndSet { expected, new } => {
                client.compare_and_set(key, expected, new).map(RegisterOutput::Swapped)
            }
        }
    }

    fn is_write((_, input): &Input<Self>) -> bool {
        *input != RegisterInput::Read
    }

    fn name((_, input): &Input<Self>) -> &'static str {
        match input {
            RegisterInput::Read => "read",
            RegisterInput::Write(_) => "write",
            RegisterInput::CompareAndSet { .. } => "compare-and-set",
        }
    }

    fn has_written(output: &Output<Self>) -> bool {
        *output != RegisterOutput::Swapped(false)
    }

    fn last_operations(&self) -> Vec<Input<Self>> {
        (0..=self.last_key).map(|key| (key.to_string(), RegisterInput::Read)).collect()
    }
}

/// Returns the expected value of a compare-and-set that writes `new`. Usually that is the previous value. Otherwise it may be
/// an older one, or one that was never written, because only a comparison that must fail shows that the server compares.
fn draw_expected(new: u64) -> u64 {
    if new == 1 || random_bool(1.0 / 3.0) { 1 + random_below(new) } else { new - 1 }
}
