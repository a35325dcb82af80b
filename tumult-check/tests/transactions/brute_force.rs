//! Compares the verdicts on small random histories with a search for a serial order.

use std::collections::BTreeMap;

use tumult_check::transactions::{
    Isolation, Level, ListOp, RegisterOp, RegisterOptions, Report, check_list_append, check_rw_register,
};
use tumult_check::{History, Operation, Outcome};

use crate::database::Run;
use crate::random::Random;

/// Returns whether some order of the transactions explains all reads, and keeps the order that `level` requires.
fn has_order<M: Run + PartialEq>(history: &History<Vec<M>, Vec<M>>, level: Level) -> bool {
    let operations: Vec<_> = history.operations.iter().filter(|it| it.outcome != Outcome::Failed).collect();
    let precedes = |first: usize, second: usize| {
        let (a, b) = (operations[first], operations[second]);
        let Some(completed) = a.completed.filter(|_| matches!(a.outcome, Outcome::Ok(_))) else { return false };
        let by_client = a.client == b.client && first < second && completed <= b.invoked;
        let by_time = level == Level::StrictSerializable && completed < b.invoked;
        level > Level::Serializable && (by_client || by_time)
    };
    extend(&operations, &precedes, &mut vec![false; operations.len()], &mut BTreeMap::new())
}

fn extend<M: Run + PartialEq>(
    operations: &[&Operation<Vec<M>, Vec<M>>],
    precedes: &impl Fn(usize, usize) -> bool,
    done: &mut Vec<bool>,
    state: &mut BTreeMap<u64, Vec<u64>>,
) -> bool {
    // Transactions with an unknown outcome may be left out.
    if operations.iter().zip(&*done).all(|(operation, done)| *done || operation.outcome == Outcome::Unknown) {
        return true;
    }
    (0..operations.len()).any(|next| {
        let waits = |other: usize| !done[other] && precedes(other, next);
        if done[next] || (0..operations.len()).any(waits) {
            return false;
        }
        let before = state.clone();
        done[next] = true;
        if apply(operations[next], state) && extend(operations, precedes, done, state) {
            return true;
        }
        done[next] = false;
        *state = before;
        false
    })
}

/// Returns whether each transaction can commit after those in `order`, and read a snapshot that `level` allows.
///
/// `order` has the position of each committed transaction with the state after it.
fn has_snapshots<M: Run + PartialEq>(
    operations: &[Operation<Vec<M>, Vec<M>>],
    level: Isolation,
    order: &mut Vec<(usize, BTreeMap<u64, Vec<u64>>)>,
) -> bool {
    let is_left = |at: &usize| operations[*at].outcome != Outcome::Failed && order.iter().all(|(done, _)| done != at);
    let left: Vec<_> = (0..operations.len()).filter(is_left).collect();
    let written = |at: usize| operations[at].input.iter().filter_map(|it| Some((it.key(), it.written()?)));
    let must_see = |first: usize, second: usize| {
        let (a, b) = (&operations[first], &operations[second]);
        let by_client = a.client == b.client && first < second && level != Level::SnapshotIsolation.into();
        let by_time = level == Isolation::StrongSnapshot && a.completed < Some(b.invoked);
        matches!(a.outcome, Outcome::Ok(_)) && (by_client || by_time)
    };
    left.iter().all(|at| operations[*at].outcome == Outcome::Unknown)
        || left.iter().any(|&next| {
            let state = |len: usize| order[..len].last().map_or_default(|(_, state)| state.clone());
            let conflicts = |other: usize| written(other).any(|(key, _)| written(next).any(|(own, _)| own == key));
            let is_snapshot = |len: usize| {
                order[len..].iter().all(|(other, _)| !conflicts(*other) && !must_see(*other, next))
                    && apply(&operations[next], &mut state(len))
            };
            if left.iter().any(|other| must_see(*other, next)) || !(0..=order.len()).any(is_snapshot) {
                return false;
            }
            let mut after = state(order.len());
            written(next).for_each(|(key, value)| after.entry(key).or_default().push(value));
            order.push((next, after));
            let found = has_snapshots(operations, level, order);
            order.pop();
            found
        })
}

/// Applies a transaction, and returns whether its reads are right.
fn apply<M: Run + PartialEq>(operation: &Operation<Vec<M>, Vec<M>>, state: &mut BTreeMap<u64, Vec<u64>>) -> bool {
    let (micro_ops, known) = match &operation.outcome {
        Outcome::Ok(output) => (output, true),
        _ => (&operation.input, false),
    };
    micro_ops.iter().all(|micro_op| {
        let values = state.entry(micro_op.key()).or_default();
        let Some(value) = micro_op.written() else { return !known || *micro_op == micro_op.answered(values) };
        values.push(value);
        true
    })
}

/// Draws up to 5 transactions with up to 7 operations on two keys. Each read returns the state of a random moment of a
/// random order, with its own earlier writes more often than not.
fn random_history<M: Run>(
    random: &mut Random,
    write: fn(u64, u64) -> M,
    read: fn(u64) -> M,
) -> History<Vec<M>, Vec<M>> {
    let transactions = 1 + random.below(5) as usize;
    let mut inputs: Vec<Vec<M>> = vec![Vec::new(); transactions];
    let mut writes: BTreeMap<u64, Vec<(u64, usize)>> = BTreeMap::new();
    for value in 0..=random.below(7) {
        let (transaction, key) = (random.below(transactions as u64) as usize, random.below(2));
        if random.below(2) == 0 {
            inputs[transaction].push(write(key, value));
            let order = writes.entry(key).or_default();
            // Most writes are in the order of the transactions.
            let sorted = order.iter().position(|&(_, other)| other > transaction).unwrap_or(order.len());
            let at = if random.below(8) == 0 { random.below(order.len() as u64 + 1) as usize } else { sorted };
            order.insert(at, (value, transaction));
        } else {
            inputs[transaction].push(read(key));
        }
    }
    let outcomes: Vec<_> = inputs.iter().map(|_| random.below(12)).collect();
    let mut clock = 0;
    let mut completions = [0; 3];
    let mut operations = Vec::new();
    for (index, input) in inputs.into_iter().enumerate() {
        let mut own = Vec::new();
        let output = input.iter().map(|micro_op| {
            let order = writes.get(&micro_op.key()).map_or(&[][..], |order| order);
            let order: Vec<_> = order.iter().filter(|&&(_, writer)| outcomes[writer] != 0).collect();
            if let Some(value) = micro_op.written() {
                own.push(value);
                return micro_op.clone();
            }
            let serial = order.iter().rposition(|&&(value, writer)| writer < index || own.contains(&value));
            let serial = serial.map_or(0, |last| last + 1);
            let shown = if random.below(2) == 0 { random.below(order.len() as u64 + 1) as usize } else { serial };
            micro_op.answered(&order[..shown].iter().map(|&&(value, _)| value).collect::<Vec<_>>())
        });
        let output = output.collect();
        let outcome = match outcomes[index] {
            0 => Outcome::Failed,
            1 => Outcome::Unknown,
            _ => Outcome::Ok(output),
        };
        let client = random.below(3);
        let completion = &mut completions[client as usize];
        clock = (clock + random.below(3)).max(*completion);
        *completion = clock + random.below(5);
        operations.push(Operation { client, input, outcome, invoked: clock, completed: Some(*completion) });
    }
    History { operations }
}

fn assert_steps_have_reasons(report: &Report) {
    let text = report.to_string();
    assert!(!text.contains("because .") && !text.contains("because :"), "{text}");
}

const LEVELS: [Level; 3] = [Level::Serializable, Level::StrongSessionSerializable, Level::StrictSerializable];

#[test]
fn list_verdicts_equal_those_of_a_search_for_a_serial_order() {
    let mut random = Random::new(1);
    let mut violations = [0; 3];
    for number in 0..10_000 {
        let write = |key, value| ListOp::Append { key, value };
        let history = random_history(&mut random, write, |key| ListOp::Read { key, values: None });
        let report = check_list_append(&history).unwrap();
        assert_steps_have_reasons(&report);
        for (level, violations) in LEVELS.into_iter().zip(&mut violations) {
            let expected = has_order(&history, level);
            *violations += u32::from(!expected);
            assert_eq!(report.allows(level), expected, "history {number}, {level}: {history:#?}\n{report}");
        }
    }
    assert!(violations.iter().all(|violations| (1500..8500).contains(violations)), "{violations:?}");
}

#[test]
fn a_register_history_with_a_serial_order_is_never_rejected() {
    let mut random = Random::new(2);
    let (mut found, mut violations) = (0, 0);
    for number in 0..10_000 {
        let write = |key, value| RegisterOp::Write { key, value };
        let history = random_history(&mut random, write, |key| RegisterOp::Read { key, value: None });
        let report = check_rw_register(&history, RegisterOptions::default()).unwrap();
        assert_steps_have_reasons(&report);
        for level in LEVELS {
            let expected = has_order(&history, level);
            violations += u32::from(!expected);
            found += u32::from(!report.allows(level));
            assert!(report.allows(level) || !expected, "history {number}, {level}: {history:#?}\n{report}");
        }
    }
    assert!(found * 100 > violations * 99, "found {found} of {violations} violations");
}

/// Whether two transactions appended values to one list that no read returned. Then their order is unknown.
fn has_unordered_appends(history: &History<Vec<ListOp>, Vec<ListOp>>) -> bool {
    let is_read = |value: u64| {
        let mut answers = history.operations.iter().filter_map(|it| it.outcome.answer()).flatten();
        answers.any(|it| matches!(it, ListOp::Read { values: Some(values), .. } if values.contains(&value)))
    };
    [0, 1].into_iter().any(|key| {
        let is_unread = |it: &ListOp| it.key() == key && it.written().is_some_and(|value| !is_read(value));
        history.operations.iter().filter(|it| it.outcome != Outcome::Failed && it.input.iter().any(is_unread)).count()
            > 1
    })
}

#[test]
fn snapshot_verdicts_equal_those_of_a_search_where_the_order_of_appends_is_known() {
    let mut random = Random::new(3);
    let mut violations = [0; 3];
    for number in 0..5_000 {
        let lists = random_history(
            &mut random,
            |key, value| ListOp::Append { key, value },
            |key| ListOp::Read { key, values: None },
        );
        let write = |key, value| RegisterOp::Write { key, value };
        let registers = random_history(&mut random, write, |key| RegisterOp::Read { key, value: None });
        let of_lists = check_list_append(&lists).unwrap();
        let of_registers = check_rw_register(&registers, RegisterOptions::default()).unwrap();
        let levels = [Level::SnapshotIsolation.into(), Isolation::StrongSessionSnapshot, Isolation::StrongSnapshot];
        for (level, violations) in levels.into_iter().zip(&mut violations) {
            let expected = has_snapshots(&lists.operations, level, &mut vec![]);
            *violations += u32::from(!expected);
            let is_right = of_lists.provides(level) == expected || !expected && has_unordered_appends(&lists);
            assert!(is_right, "history {number}, {level}: {lists:?}\n{of_lists}");
            let is_right = of_registers.provides(level) || !has_snapshots(&registers.operations, level, &mut vec![]);
            assert!(is_right, "history {number}, {level}: {registers:?}\n{of_registers}");
        }
    }
    assert!(violations.is_sorted_by(|a, b| a < b) && violations[0] > 500 && violations[2] < 4_500, "{violations:?}");
}
