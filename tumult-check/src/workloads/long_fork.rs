//! Long forks: two reads that saw two writes in different orders.

use std::fmt::Display;
use std::hash::Hash;
use std::marker::PhantomData;

use rustc_hash::{FxHashMap, FxHashSet};
use serde::Serialize;
use serde_json::Value;

use super::assessment::{Findings, name};
use super::{Assessment, Workload};
use crate::history::Call;
use crate::models::{call, to_json};
use crate::text::count;
use crate::transactions::RegisterOp;
use crate::{History, Outcome, printable};

/// Transactions that write each register once, and that read several. All reads must agree on the order of the writes.
///
/// In a long fork, one read sees `x` but not `y`, and another one sees `y` but not `x`. Parallel snapshot isolation allows
/// it, and snapshot isolation does not. The time grows with the square of the number of keys in one read.
///
/// | recorded operation | arguments | reply |
/// |---|---|---|
/// | any name | a list of `["w", key, value]` and `["r", key, null]` | the list with the values |
#[derive(Clone, Debug)]
pub struct LongFork<K = u64, V = u64>(PhantomData<(K, V)>);

impl<K, V> LongFork<K, V> {
    /// Creates the workload.
    pub fn new() -> Self {
        Self(PhantomData)
    }
}

impl<K, V> Default for LongFork<K, V> {
    fn default() -> Self {
        Self::new()
    }
}

impl<K: Eq + Hash + Display + Serialize, V: Eq + Display + Serialize> Workload for LongFork<K, V> {
    type Input = Vec<RegisterOp<K, V>>;
    type Output = Vec<RegisterOp<K, V>>;

    const REQUIREMENT: &str = "must have no long fork";

    fn check(&self, history: &History<Self::Input, Self::Output>) -> Assessment {
        let operations = &history.operations;
        let mut written = FxHashSet::default();
        let possible = operations.iter().filter(|operation| !matches!(operation.outcome, Outcome::Failed));
        if let Some(key) = possible.flat_map(|it| written_keys(&it.input)).find(|key| !written.insert(*key)) {
            return Assessment::Undecided(printable(&format!("key {key} is written twice: write each key once")));
        }
        let mut findings = Findings::default();
        // The first read that returned a value of each key, and the first one that saw one key but not another one.
        let mut values: FxHashMap<&K, (usize, &V)> = FxHashMap::default();
        let mut orders: FxHashMap<(&K, &K), usize> = FxHashMap::default();
        let mut reads = 0;
        for (at, operation) in operations.iter().enumerate() {
            let Some(output) = operation.outcome.answer() else { continue };
            let own: FxHashSet<_> = written_keys(output).collect();
            let (mut present, mut absent) = (vec![], vec![]);
            for step in output {
                match step {
                    RegisterOp::Read { key, value: Some(value) } if !own.contains(key) => present.push((key, value)),
                    RegisterOp::Read { key, value: None } if !own.contains(key) => absent.push(key),
                    _ => {}
                }
            }
            reads += usize::from(present.len() + absent.len() > 1);
            for (key, value) in present {
                let (first, other) = *values.entry(key).or_insert((at, value));
                if other != value {
                    findings.add("conflicting-values", &[first, at], || {
                        let (first, second) = (name(operations, first), name(operations, at));
                        format!("{first} read {other} from key {key}, which is written once, and {second} read {value}")
                    });
                }
                for &missing in &absent {
                    orders.entry((key, missing)).or_insert(at);
                    let Some(&first) = orders.get(&(missing, key)) else { continue };
                    findings.add("long-fork", &[first, at], || {
                        let (first, second) = (name(operations, first), name(operations, at));
                        format!("{first} saw key {missing} but not {key}, and {second} saw {key} but not {missing}")
                    });
                }
            }
        }
        findings.or(if reads < 2 {
            Assessment::Undecided("fewer than two transactions read several keys: read groups of keys together".into())
        } else {
            Assessment::Holds(count(reads, "read"))
        })
    }

    fn call(input: &Self::Input) -> Call {
        call("txn", input)
    }

    fn answer(output: &Self::Output) -> Value {
        to_json(output)
    }
}

fn written_keys<K, V>(steps: &[RegisterOp<K, V>]) -> impl Iterator<Item = &K> {
    steps.iter().filter_map(|step| match step {
        RegisterOp::Write { key, .. } => Some(key),
        RegisterOp::Read { .. } => None,
    })
}
