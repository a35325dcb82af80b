//! A counter whose reads are compared with a lower and an upper bound.

use serde_json::Value;

use super::assessment::{Findings, certain_by, name};
use super::{Assessment, Workload};
use crate::history::Call;
use crate::models::{Counter, CounterInput, CounterOutput, Recordable};
use crate::text::count;
use crate::{History, Outcome};

/// A counter whose reads must lie between the least and the greatest sum that the additions allow.
///
/// A read contains each addition that completed before it began, and may contain each one that began before it completed.
/// Amounts may be negative. The operations are those of the model [`Counter`], which is stricter, but whose check takes
/// long if many additions overlap or have an unknown outcome.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CounterBounds {
    /// The number before the first operation.
    pub initial: i64,
}

/// Times in ascending order, each with the sum of the amounts up to it.
struct Sums(Vec<(u64, i128)>);

impl Sums {
    fn new(mut amounts: Vec<(u64, i128)>) -> Self {
        amounts.sort_unstable();
        for at in 1..amounts.len() {
            amounts[at].1 += amounts[at - 1].1;
        }
        Self(amounts)
    }

    /// Returns the sum of the amounts before `time`.
    fn before(&self, time: u64) -> i128 {
        self.0[..self.0.partition_point(|(at, _)| *at < time)].last().map_or(0, |(_, sum)| *sum)
    }
}

fn amount(input: &CounterInput) -> i128 {
    match input {
        CounterInput::Add(amount) | CounterInput::AddAndGet(amount) => i128::from(*amount),
        CounterInput::Read => 0,
    }
}

impl Workload for CounterBounds {
    type Input = CounterInput;
    type Output = CounterOutput;

    const REQUIREMENT: &str = "must stay within its bounds";

    fn check(&self, history: &History<CounterInput, CounterOutput>) -> Assessment {
        let operations = &history.operations;
        let sums = |sign: i128| {
            let adds =
                operations.iter().filter(|it| it.outcome != Outcome::Failed && amount(&it.input).signum() == sign);
            let certain = adds.clone().map(|add| (certain_by(add), amount(&add.input))).collect();
            (Sums::new(certain), Sums::new(adds.map(|add| (add.invoked, amount(&add.input))).collect()))
        };
        let ((certain_up, possible_up), (certain_down, possible_down)) = (sums(1), sums(-1));
        let mut findings = Findings::default();
        let mut reads = 0;
        for (at, operation) in operations.iter().enumerate() {
            let Some(CounterOutput::Value(value)) = operation.outcome.answer() else { continue };
            reads += 1;
            let (begin, end) = (operation.invoked, certain_by(operation).saturating_add(1));
            // An operation that also adds certainly contains its own amount.
            let (initial, own) = (i128::from(self.initial), amount(&operation.input));
            let least = initial + certain_up.before(begin) + possible_down.before(end) + own.max(0);
            let greatest = initial + possible_up.before(end) + certain_down.before(begin) + own.min(0);
            if !(least..=greatest).contains(&i128::from(*value)) {
                findings.add("out-of-bounds", &[at], || {
                    format!("{} read {value}, but the additions allow only {least} to {greatest}", name(operations, at))
                });
            }
        }
        findings.or(if reads == 0 {
            Assessment::Undecided("no read succeeded: read the counter at the end of the test".into())
        } else {
            Assessment::Holds(count(reads, "read"))
        })
    }

    fn call(input: &CounterInput) -> Call {
        Counter::call(input)
    }

    fn answer(output: &CounterOutput) -> Value {
        Counter::answer(output)
    }
}
