//! Converts recorded operations to those of a workload, and judges the history of each key.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use serde::de::DeserializeOwned;
use serde_json::Value;

use super::{Checker, Judgement, Verdict};
use crate::history::{Call, ReadError, RecordedHistory};
use crate::models::{Counter, Json, Recordable, from_json, unknown};
use crate::text::count;
use crate::transactions::RegisterOp;
use crate::workloads::{
    Assessment, Bank, BankInput, BankOutput, CounterBounds, LongFork, SetFull, SetFullInput, SetFullOutput, TotalQueue,
    TotalQueueInput, TotalQueueOutput, UniqueIds, Workload,
};
use crate::{History, printable};

type Judged = Result<Judgement, ReadError>;

pub(super) fn bank(checker: &Checker, history: RecordedHistory) -> Judged {
    let input = |call: &Call| match call.f.as_str() {
        "read" => Ok(BankInput::Read),
        "transfer" => {
            let account = |name| call.value.get(name).map(Value::to_string);
            let fields = account("from").zip(account("to")).zip(call.value["amount"].as_i64());
            let invalid = || format!("invalid transfer {}: expected `from`, `to` and a whole `amount`", call.value);
            fields.map(|((from, to), amount)| BankInput::Transfer { from, to, amount }).ok_or_else(invalid)
        }
        _ => unknown(call, "`transfer` or `read`"),
    };
    let output = |input: &BankInput<String>, answer: &Value| match input {
        BankInput::Transfer { .. } => Ok(BankOutput::Transferred),
        BankInput::Read => from_json(answer).map(BankOutput::Balances),
    };
    judge(&Bank::new(checker.total).negative_balances(checker.negative_balances), history, input, output)
}

pub(super) fn set_full(checker: &Checker, history: RecordedHistory) -> Judged {
    let input = |call: &Call| match call.f.as_str() {
        "add" | "broadcast" => from_json(&call.value).map(SetFullInput::Add),
        "read" => Ok(SetFullInput::Read),
        _ => unknown(call, "`add` or `read`"),
    };
    let output = |input: &SetFullInput<Json>, answer: &Value| match input {
        SetFullInput::Add(_) => Ok(SetFullOutput::Added),
        SetFullInput::Read => list(answer).map(SetFullOutput::Elements),
    };
    judge(&SetFull::new().stale_reads(!checker.no_stale_reads), history, input, output)
}

pub(super) fn long_fork(history: RecordedHistory) -> Judged {
    let steps = from_json::<Vec<RegisterOp<Value, Value>>>;
    judge(&LongFork::new(), history, |call| steps(&call.value), |_, answer| steps(answer))
}

pub(super) fn total_queue(history: RecordedHistory) -> Judged {
    let input = |call: &Call| match call.f.as_str() {
        "enqueue" => from_json(&call.value).map(TotalQueueInput::Enqueue),
        "dequeue" => Ok(TotalQueueInput::Dequeue),
        "drain" => Ok(TotalQueueInput::Drain),
        _ => unknown(call, "`enqueue`, `dequeue` or `drain`"),
    };
    let output = |input: &TotalQueueInput<Json>, answer: &Value| match input {
        TotalQueueInput::Enqueue(_) => Ok(TotalQueueOutput::Enqueued),
        TotalQueueInput::Dequeue => from_json(answer).map(TotalQueueOutput::Dequeued),
        TotalQueueInput::Drain => list(answer).map(TotalQueueOutput::Drained),
    };
    judge(&TotalQueue::new(), history, input, output)
}

pub(super) fn unique_ids(history: RecordedHistory) -> Judged {
    let input = |call: &Call| if call.f == "generate" { Ok(()) } else { unknown(call, "`generate`") };
    let output = |(): &(), answer: &Value| {
        from_json::<Option<Json>>(answer)?.ok_or_else(|| "`generate` returned null: record the ID".to_owned())
    };
    judge(&UniqueIds::new(), history, input, output)
}

pub(super) fn counter_bounds(history: RecordedHistory) -> Judged {
    judge(&CounterBounds::default(), history, |call| Counter::input(0, call), Counter::output)
}

/// Converts a list, for which Clojure writes `nil` if it is empty.
fn list<T: DeserializeOwned>(value: &Value) -> Result<Vec<T>, String> {
    from_json::<Option<_>>(value).map(Option::unwrap_or_default)
}

/// The operations of one key, and the line of each.
type Part<W> = (History<<W as Workload>::Input, <W as Workload>::Output>, Vec<usize>);

fn judge<W: Workload>(
    workload: &W,
    history: RecordedHistory,
    input: impl Fn(&Call) -> Result<W::Input, String>,
    output: impl Fn(&W::Input, &Value) -> Result<W::Output, String>,
) -> Judged {
    let mut parts: BTreeMap<Json, Part<W>> = BTreeMap::new();
    for operation in history.operations {
        let call = &operation.input;
        let at_line = |reason| ReadError::new(call.line, reason);
        let input = input(call).map_err(at_line)?;
        let outcome = operation.outcome.map(|answer| output(&input, answer)).transpose().map_err(at_line)?;
        let (part, lines) = parts.entry(call.key.clone().into()).or_insert((History { operations: vec![] }, vec![]));
        part.operations.push(operation.with(input, outcome));
        lines.push(call.line);
    }
    Ok(summary(parts.into_iter().map(|(key, (part, lines))| (key, workload.check(&part), lines)).collect()))
}

/// Describes the first key with a violation, or else the first undecided one, or else all keys.
fn summary(keys: Vec<(Json, Assessment, Vec<usize>)>) -> Judgement {
    let len = keys.len();
    let severity = |(_, assessment, _): &(_, Assessment, _)| match assessment {
        Assessment::Violated(_) => 0,
        Assessment::Undecided(_) => 1,
        Assessment::Holds(_) => 2,
    };
    let (key, assessment, lines) = keys.into_iter().min_by_key(severity).expect("the history has an operation");
    let place = if key == Json::default() { String::new() } else { printable(&format!(" at key {key:?}")) };
    match assessment {
        Assessment::Holds(_) if len > 1 => Verdict::Consistent.with(format!("valid ({})", count(len, "key"))),
        Assessment::Holds(checked) => Verdict::Consistent.with(format!("valid ({checked})")),
        Assessment::Undecided(reason) => Verdict::Undecided.with(format!("undecided{place}: {reason}")),
        Assessment::Violated(findings) => {
            let names: Vec<_> = findings.iter().map(|finding| finding.name).collect();
            let mut text = format!("not valid{place}: {}\n", names.join(", "));
            for finding in &findings {
                let lines: Vec<_> = finding.operations.iter().map(|at| format!("line {}", lines[*at])).collect();
                let _ = write!(text, "\n{finding} (invoked in {})", lines.join(" and "));
            }
            Verdict::Violated.with(text)
        }
    }
}
