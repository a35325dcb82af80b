//! Time and memory of linearizability checks: `cargo bench -p tumult-check --bench linearizability [name]`.

use std::cell::Cell;

use divan::{AllocProfiler, Bencher};
use tumult_check::Outcome;
use tumult_check::linearizability::{Limits, Monitor, check, check_monitored};
use tumult_check::models::{KeyValue, Queue, Register, RegisterInput, RegisterOutput};

mod histories;
#[path = "../tests/linearizability/loads.rs"]
mod loads;
use histories::{Load, Registers, recording, registers};
use loads::{Store, queue, store, with_stale_get};

#[global_allocator]
static ALLOCATOR: AllocProfiler = AllocProfiler::system();

/// A number of different values that is large enough for each write to have its own.
const UNIQUE: u64 = 1 << 40;

fn main() {
    divan::main();
}

/// Replaces the answer of the last read by a value that was overwritten long before.
fn with_stale_read(mut history: Registers) -> Registers {
    let early = &history.operations[..history.operations.len() / 4];
    let written = early.iter().rev().find_map(|operation| match operation.input {
        RegisterInput::Write(value) => Some(value),
        _ => None,
    });
    let answers = history.operations.iter_mut().rev().filter_map(|operation| match &mut operation.outcome {
        Outcome::Ok(RegisterOutput::Value(value)) => Some(value),
        _ => None,
    });
    answers.take(1).for_each(|value| *value = written.expect("the history contains writes"));
    history
}

#[divan::bench(args = [10_000, 100_000], sample_count = 5, sample_size = 1)]
fn register_10_clients(bencher: Bencher<'_, '_>, operations: usize) {
    let history = registers(Load { clients: 10, operations, timeouts: 0 }, 5, 0);
    bencher.bench(|| assert!(check(&Register { initial: 0 }, &history).is_linearizable()));
}

#[divan::bench(args = [10_000, 100_000], sample_count = 5, sample_size = 1)]
fn register_10_clients_unique_values(bencher: Bencher<'_, '_>, operations: usize) {
    let history = registers(Load { clients: 10, operations, timeouts: 0 }, UNIQUE, 0);
    bencher.bench(|| assert!(check(&Register { initial: 0 }, &history).is_linearizable()));
}

#[divan::bench(args = [10_000, 100_000], sample_count = 5, sample_size = 1)]
fn register_10_clients_stale_read(bencher: Bencher<'_, '_>, operations: usize) {
    let history = with_stale_read(registers(Load { clients: 10, operations, timeouts: 0 }, UNIQUE, 0));
    bencher.bench(|| assert!(check(&Register { initial: 0 }, &history).is_violation()));
}

#[divan::bench(args = [1_000, 10_000], sample_count = 5, sample_size = 1)]
fn compare_and_set_5_clients(bencher: Bencher<'_, '_>, operations: usize) {
    let history = registers(Load { clients: 5, operations, timeouts: 0 }, 5, 50);
    bencher.bench(|| assert!(check(&Register { initial: 0 }, &history).is_linearizable()));
}

#[divan::bench(args = [1_000, 10_000], sample_count = 5, sample_size = 1)]
fn compare_and_set_5_clients_10_percent_timeouts(bencher: Bencher<'_, '_>, operations: usize) {
    let history = registers(Load { clients: 5, operations, timeouts: 10 }, 5, 50);
    bencher.bench(|| assert!(check(&Register { initial: 0 }, &history).is_linearizable()));
}

fn store_of_50_clients(operations: usize) -> Store {
    store(1, Load { clients: 50, operations, timeouts: 0 }, 10)
}

/// Ends a check as soon as it has its verdict.
#[derive(Default)]
struct VerdictOnly(Cell<bool>);

impl Monitor for VerdictOnly {
    fn should_stop(&self) -> bool {
        self.0.get()
    }

    fn violation_found(&self, _: Option<&str>) {
        self.0.set(true);
    }
}

#[divan::bench(args = [2_000, 20_000], sample_count = 5, sample_size = 1)]
fn key_value_50_clients(bencher: Bencher<'_, '_>, operations: usize) {
    let history = store_of_50_clients(operations);
    bencher.bench(|| assert!(check(&KeyValue, &history).is_linearizable()));
}

#[divan::bench(args = [2_000, 20_000], sample_count = 5, sample_size = 1)]
fn key_value_50_clients_stale_get_verdict(bencher: Bencher<'_, '_>, operations: usize) {
    let history = with_stale_get(store_of_50_clients(operations));
    let verdict = || check_monitored(&KeyValue, &history, Limits::default(), &VerdictOnly::default());
    bencher.bench(|| assert!(verdict().is_violation()));
}

#[divan::bench(args = [2_000, 20_000], sample_count = 5, sample_size = 1)]
fn key_value_50_clients_stale_get_explained(bencher: Bencher<'_, '_>, operations: usize) {
    let history = with_stale_get(store_of_50_clients(operations));
    bencher.bench(|| assert!(check(&KeyValue, &history).is_violation()));
}

#[divan::bench(args = [300, 3_000], sample_count = 5, sample_size = 1)]
fn queue_10_clients(bencher: Bencher<'_, '_>, operations: usize) {
    let history = queue(1, Load { clients: 10, operations, timeouts: 0 }, 50);
    bencher.bench(|| assert!(check(&Queue::new(), &history).is_linearizable()));
}
