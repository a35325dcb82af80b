//! Compares the checker with one that tries every order.

use std::cell::Cell;
use std::collections::BTreeMap;

use proptest::prelude::*;
use proptest::test_runner::{Config, TestRunner};
use tumult_check::linearizability::{Decision, check};
use tumult_check::models::{
    Counter, Json, KeyValue, Lease, Log, Model, MultiRegister, Mutex, Queue, Recordable, Register, Set, Stack,
    from_recorded,
};
use tumult_check::{History, Operation, Outcome};

use super::notation::call;

/// Whether an operation must wait for another one.
type Before<M> = fn(&OperationOf<M>, &OperationOf<M>) -> bool;
type HistoryOf<M> = History<<M as Model>::Input, <M as Model>::Output>;
type OperationOf<M> = Operation<<M as Model>::Input, <M as Model>::Output>;

/// Whether the operations in `left` can follow `state`, given by key, in any order that respects `before`.
///
/// The `relaxed` operations may have had no effect, or a late one if `late`.
fn explainable<M: Model>(
    model: &M,
    history: &HistoryOf<M>,
    relaxed: &dyn Fn(usize) -> bool,
    late: bool,
    left: &[usize],
    state: &BTreeMap<Option<String>, M::State>,
    before: Before<M>,
) -> bool {
    let operation = |at: usize| &history.operations[at];
    let required = |at: usize| matches!(operation(at).outcome, Outcome::Ok(_)) && !relaxed(at);
    if !left.iter().any(|at| required(*at)) {
        return true;
    }
    left.iter().any(|at| {
        let too_late = |other: &usize| before(operation(*other), operation(*at));
        if left.iter().any(|other| other != at && required(*other) && too_late(other)) {
            return false;
        }
        let answered = |other: &usize| matches!(operation(*other).outcome, Outcome::Ok(_));
        let is_left = |other: &usize| other != at && (late || !answered(other) || !too_late(other));
        let rest: Vec<_> = left.iter().copied().filter(is_left).collect();
        let key = model.key(&operation(*at).input);
        let initial = model.initial();
        let next =
            model.step(state.get(&key).unwrap_or(&initial), &operation(*at).input, operation(*at).outcome.answer());
        next.is_some_and(|next| {
            let mut state = state.clone();
            state.insert(key, next);
            explainable(model, history, relaxed, late, &rest, &state, before)
        })
    })
}

fn explainable_in_real_time<M: Model>(
    model: &M,
    history: &HistoryOf<M>,
    relaxed: &dyn Fn(usize) -> bool,
    late: bool,
) -> bool {
    let before: Before<M> =
        |a, b| a.completed < Some(b.invoked) || a.client == b.client && a.completed <= Some(b.invoked);
    explainable(model, history, relaxed, late, &possible::<M>(history), &BTreeMap::new(), before)
}

fn explainable_in_each_client<M: Model>(model: &M, history: &HistoryOf<M>) -> bool {
    let before: Before<M> = |a, b| a.client == b.client && a.invoked < b.invoked;
    explainable(model, history, &|_| false, true, &possible::<M>(history), &BTreeMap::new(), before)
}

fn possible<M: Model>(history: &HistoryOf<M>) -> Vec<usize> {
    (0..history.operations.len()).filter(|at| !matches!(history.operations[*at].outcome, Outcome::Failed)).collect()
}

/// Up to seven operations by three clients, each of which performs one at a time.
fn history<M: Recordable>(calls: &'static [&str]) -> impl Strategy<Value = HistoryOf<M>> {
    let operation = (prop::sample::select(calls), 0..3_u64, 0..6_u64, 1..8_u64, 0..10_u8);
    prop::collection::vec(operation, 1..=7).prop_map(|operations| {
        let mut now = [0; 3];
        let operation = |(text, client, pause, duration, outcome)| {
            let (input, answer) = call(text);
            let invoked = now[client as usize] + pause;
            now[client as usize] = invoked + duration;
            let outcome = match outcome {
                0 => Outcome::Failed,
                1 | 2 => Outcome::Unknown,
                _ => Outcome::Ok(answer),
            };
            Operation { client, input, outcome, invoked, completed: Some(invoked + duration) }
        };
        let mut operations: Vec<_> = operations.into_iter().map(operation).collect();
        operations.sort_by_key(|operation| operation.invoked);
        from_recorded::<M>(&History { operations }).expect("the operations belong to the model")
    })
}

/// Judges `cases` random histories that consist of `calls`.
fn compare<M: Recordable>(model: &M, cases: u32, calls: &'static [&str])
where
    HistoryOf<M>: std::fmt::Debug,
{
    let violations = Cell::new(0);
    let mut runner = TestRunner::new(Config { cases, failure_persistence: None, ..Config::default() });
    let result = runner.run(&history::<M>(calls), |history| {
        let linearizable = explainable_in_real_time(model, &history, &|_| false, true);
        let verdict = check(model, &history);
        prop_assert_eq!(verdict.is_linearizable(), linearizable);
        let Decision::Violation(violation) = verdict else { return Ok(()) };
        prop_assert!(!linearizable);
        let sequential = explainable_in_each_client(model, &history);
        prop_assert_eq!(violation.weaker.is_sequentially_consistent(), sequential);
        prop_assert!(violation.weaker.undecided.is_empty());

        // The window contradicts itself, and no longer does when any of its operations may be late or lost.
        let outside = |at| !violation.window.contains(&at);
        prop_assert!(!explainable_in_real_time(model, &history, &outside, false));
        for needed in &violation.window {
            prop_assert!(explainable_in_real_time(model, &history, &|at| at == *needed || outside(at), true));
        }
        violations.set(violations.get() + 1);
        Ok(())
    });
    result.unwrap_or_else(|error| panic!("{error}"));
    let violations = violations.get();
    assert!(
        violations > cases / 20 && violations < cases * 19 / 20,
        "{violations} violations do not test both verdicts"
    );
}

#[test]
fn verdicts_on_registers_equal_those_of_trying_every_order() {
    let calls = &["read>0", "read>1", "read>2", "write=0", "write=1", "write=2"];
    compare(&Register { initial: 0 }, 5_000, calls);
    let calls = &["read>0", "read>1", "write=0", "write=1", "cas=[0,1]", "cas=[1,2]", "cas=[1,0]>false", "cas=[2,0]"];
    compare(&Register { initial: 0 }, 5_000, calls);
}

#[test]
fn verdicts_on_multi_registers_equal_those_of_trying_every_order() {
    let calls = &[
        r#"txn=[["w",0,1],["w",1,1]]>[["w",0,1],["w",1,1]]"#,
        r#"txn=[["w",0,0]]>[["w",0,0]]"#,
        r#"txn=[["r",0,null],["w",1,2]]>[["r",0,1],["w",1,2]]"#,
        r#"txn=[["w",1,1],["r",1,null]]>[["w",1,1],["r",1,1]]"#,
        r#"txn=[["r",0,null],["r",1,null]]>[["r",0,0],["r",1,null]]"#,
        r#"txn=[["r",0,null],["r",1,null]]>[["r",0,0],["r",1,1]]"#,
        r#"txn=[["r",1,null]]>[["r",1,2]]"#,
    ];
    compare(&MultiRegister::<u8, u8> { initial: [(0, 0)].into() }, 3_000, calls);
}

#[test]
fn verdicts_on_key_value_stores_equal_those_of_trying_every_order() {
    let calls = &[
        "x.get>",
        "x.get>a",
        "x.get>ab",
        "x.get>b",
        "x.put=a",
        "x.append=b",
        "x.append=a",
        "x.cas=[\"a\",\"b\"]",
        "y.get>a",
        "y.append=a",
        "x.cas=[\"b\",\"\"]>false",
    ];
    compare(&KeyValue, 3_000, calls);
    // Most of these states are overwritten before they are read.
    let calls = &["x.append=a", "x.append=b", "x.append=c", "x.put=c", "x.put=", "x.get>c", "x.get>ca", "x.get>ba"];
    compare(&KeyValue, 3_000, calls);
}

#[test]
fn verdicts_on_counters_and_sets_equal_those_of_trying_every_order() {
    compare(
        &Counter::default(),
        3_000,
        &["add=1", "add=1", "add=-2", "add-and-get=1>1", "read>0", "read>1", "read>2", "read>-1"],
    );
    let calls =
        &["add=1", "add=2", "remove=1", "contains=1>true", "contains=2>false", "read>[1]", "read>[]", "read>[1,2]"];
    compare(&Set::<Json>::new(), 3_000, calls);
}

#[test]
fn verdicts_on_queues_and_stacks_equal_those_of_trying_every_order() {
    compare(
        &Queue::<Json>::new(),
        3_000,
        &["enqueue=1", "enqueue=2", "enqueue=1", "dequeue>1", "dequeue>2", "dequeue"],
    );
    compare(&Stack::<Json>::new(), 3_000, &["push=1", "push=2", "push=1", "pop>1", "pop>2", "pop"]);
}

#[test]
fn verdicts_on_logs_equal_those_of_trying_every_order() {
    let calls = &[
        "append=1",
        "append=2",
        "append=1>{\"offset\":1}",
        "append=2>{\"offset\":0}",
        "read>[1]",
        "read>[]",
        "read=1>[2]",
        "read>[1,2]",
    ];
    compare(&Log::<Json>::new(), 3_000, calls);
}

#[test]
fn verdicts_on_locks_equal_those_of_trying_every_order() {
    compare(&Mutex, 3_000, &["acquire", "acquire", "release", "acquire>false", "release>false"]);
    let calls = &[
        "acquire>[0,10]",
        "acquire>[10,20]",
        "acquire>[5,15]",
        "renew>[8,18]",
        "renew>false",
        "acquire>false",
        "release",
        "release",
    ];
    compare(&Lease, 3_000, calls);
}
