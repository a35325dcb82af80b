//! Compares the workloads with their definitions, which try all pairs or all subsets of the operations.

use std::cell::Cell;

use proptest::prelude::*;
use proptest::test_runner::{Config, RngAlgorithm, TestRng, TestRunner};
use serde_json::Value;
use tumult_check::checker::{Checker, Verdict};
use tumult_check::history::{Call, RecordedHistory};
use tumult_check::{History, Operation, Outcome};

use crate::{checker, judge, notation};

type Recorded = Operation<Call, Value>;

/// Up to seven operations, each by a client of its own.
fn history(calls: Vec<String>) -> impl Strategy<Value = RecordedHistory> {
    let operation = (prop::sample::select(calls), 0..20_u64, 1..6_u64, 0..10_u8);
    prop::collection::vec(operation, 1..=7).prop_map(|mut operations| {
        operations.sort_by_key(|(_, invoked, ..)| *invoked);
        let operation = |((text, invoked, duration, outcome), client): ((String, u64, u64, u8), u64)| {
            let (input, answer) = notation::call(&text);
            let outcome = match outcome {
                0 => Outcome::Failed,
                1 => Outcome::Unknown,
                _ => Outcome::Ok(answer),
            };
            Operation { client, input, outcome, invoked, completed: Some(invoked + duration) }
        };
        History { operations: operations.into_iter().zip(0..).map(operation).collect() }
    })
}

/// Requires that `checker` finds a violation in exactly those random histories for which `is_violated` holds.
fn compare(checker: &Checker, calls: &[&str], is_violated: fn(&[Recorded]) -> bool) {
    const CASES: u32 = 1_500;
    let config = Config { cases: CASES, failure_persistence: None, ..Config::default() };
    let mut runner = TestRunner::new_with_rng(config, TestRng::deterministic_rng(RngAlgorithm::ChaCha));
    let (passes, violations) = (Cell::new(0), Cell::new(0));
    let result = runner.run(&history(calls.iter().map(ToString::to_string).collect()), |history| {
        let (verdict, text) = judge(checker, &history);
        prop_assert_eq!(verdict == Verdict::Violated, is_violated(&history.operations), "{}", text);
        passes.set(passes.get() + u32::from(verdict == Verdict::Consistent));
        violations.set(violations.get() + u32::from(verdict == Verdict::Violated));
        Ok(())
    });
    result.unwrap_or_else(|error| panic!("{error}"));
    assert!(passes.get().min(violations.get()) > CASES / 50, "{passes:?} passes and {violations:?} violations");
}

fn answers<'a>(operations: &'a [Recorded], f: &'a str) -> impl Iterator<Item = (&'a Recorded, &'a Value)> + Clone {
    operations.iter().filter(move |it| it.input.f == f).filter_map(|it| Some((it, it.outcome.answer()?)))
}

/// The operations that may have taken effect.
fn possible<'a>(operations: &'a [Recorded], f: &'a str) -> impl Iterator<Item = &'a Recorded> + Clone {
    operations.iter().filter(move |it| it.input.f == f && it.outcome != Outcome::Failed)
}

fn precedes(first: &Recorded, second: &Recorded) -> bool {
    first.outcome.answer().is_some() && first.completed < Some(second.invoked)
}

fn elements(list: &Value) -> &[Value] {
    list.as_array().unwrap()
}

#[test]
fn counter_bounds_equal_the_least_and_greatest_sum_of_all_subsets() {
    let calls = ["add=1", "add=2", "add=-1", "read>0", "read>1", "read>2", "read>-1"];
    compare(&checker("counter-bounds"), &calls, |operations| {
        let adds: Vec<_> = possible(operations, "add").collect();
        answers(operations, "read").any(|(read, value)| {
            let sum = |subset: u32| {
                let part = |(at, add): (usize, &&Recorded)| match subset >> at & 1 {
                    0 => (!precedes(add, read)).then_some(0),
                    _ => add.input.value.as_i64().filter(|_| !precedes(read, add)),
                };
                adds.iter().enumerate().map(part).sum::<Option<i64>>()
            };
            let sums = || (0..1 << adds.len()).filter_map(sum);
            !(sums().min()..=sums().max()).contains(&value.as_i64())
        })
    });
}

/// Whether a read has an element that was not added, or lacks a known one. If `finally`, no later read may have it.
fn set_is_violated(operations: &[Recorded], finally: bool) -> bool {
    let reads = answers(operations, "read");
    let adds = possible(operations, "add");
    reads.clone().any(|(read, list)| {
        let is_added = |element: &Value| adds.clone().any(|add| add.input.value == *element && !precedes(read, add));
        let is_missed = |element: &Value| {
            let mut present = reads.clone().filter(|(_, list)| elements(list).contains(element)).map(|(read, _)| read);
            let mut witnesses = adds.clone().filter(|add| add.input.value == *element).chain(present.clone());
            !elements(list).contains(element)
                && witnesses.any(|witness| precedes(witness, read))
                && !(finally && present.any(|later| later.invoked >= read.invoked))
        };
        !elements(list).iter().all(is_added) || adds.clone().any(|add| is_missed(&add.input.value))
    })
}

#[test]
fn set_verdicts_equal_those_of_comparing_all_pairs() {
    let calls = ["add=1", "add=1", "add=2", "read>[]", "read>[1]", "read>[1]", "read>[2,1]"];
    let mut set = checker("set-full");
    compare(&set, &calls, |operations| set_is_violated(operations, true));
    set.no_stale_reads = true;
    compare(&set, &calls, |operations| set_is_violated(operations, false));
}

#[test]
fn long_fork_is_found_if_no_order_of_three_writes_explains_the_reads() {
    let read = |seen: u32| {
        let steps = |seen: u32| [0, 1, 2].map(|key| serde_json::json!(["r", key, (seen >> key & 1 == 1).then_some(1)]));
        format!("read={}>{}", Value::from(steps(0).to_vec()), Value::from(steps(seen).to_vec()))
    };
    let calls: Vec<_> = (0..8).map(read).collect();
    compare(&checker("long-fork"), &calls.iter().map(String::as_str).collect::<Vec<_>>(), |operations| {
        let explains = |order: &[usize; 3]| {
            answers(operations, "read").all(|(_, steps)| order.map(|key| steps[key][2].is_null()).is_sorted())
        };
        ![[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]].iter().any(explains)
    });
}

#[test]
fn queue_verdicts_equal_those_of_removing_each_delivery_from_a_list() {
    let calls = ["enqueue=1", "enqueue=1", "enqueue=2", "dequeue>1", "drain>[]", "drain>[1]", "drain>[2,1]"];
    compare(&checker("total-queue"), &calls, |operations| {
        let is_drained = |enqueue| answers(operations, "drain").any(|(drain, _)| precedes(enqueue, drain));
        let enqueues = || possible(operations, "enqueue");
        let mut due: Vec<_> = enqueues().filter(|it| is_drained(it)).map(|it| &it.input.value).collect();
        let drained = answers(operations, "drain").flat_map(|(_, list)| elements(list));
        for element in answers(operations, "dequeue").map(|(_, element)| element).chain(drained) {
            if !enqueues().any(|enqueue| enqueue.input.value == *element) {
                return true;
            }
            if let Some(at) = due.iter().position(|due| *due == element) {
                due.remove(at);
            }
        }
        let unknown = |f| possible(operations, f).filter(|it| it.outcome == Outcome::Unknown).count();
        unknown("drain") == 0 && due.len() > unknown("dequeue")
    });
}

#[test]
fn bank_and_id_verdicts_equal_those_of_comparing_all_pairs() {
    let calls = [r#"read>{"0":3,"1":1}"#, r#"read>{"0":2,"1":2}"#, r#"read>{"0":4}"#, r#"read>{"0":1,"1":1}"#];
    compare(&checker("bank"), &calls, |operations| {
        let total = |(_, all): (_, &Value)| all.as_object().unwrap().values().filter_map(Value::as_i64).sum::<i64>();
        let totals = || answers(operations, "read").map(total);
        totals().any(|a| totals().any(|b| a != b))
    });
    compare(&checker("unique-ids"), &["generate>1", "generate>2", "generate>3", "generate>[1]"], |operations| {
        let ids = || answers(operations, "generate");
        ids().any(|(a, id)| ids().any(|(b, other)| a.client != b.client && id == other))
    });
}
