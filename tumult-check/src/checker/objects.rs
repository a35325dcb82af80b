//! Judges the histories of linearizable objects, also by the conventions of Knossos.

use std::collections::BTreeMap;

use serde_json::Value;

use super::{Checker, Judgement, Verdict};
use crate::history::{Call, ReadError, RecordedHistory};
use crate::linearizability::{Decision, Limit, Monitor};
use crate::models::{Json, Keyed, MultiRegister, Mutex, from_recorded};
use crate::recorded::{Report, check_model, judge, report};
use crate::text::count;
use crate::{ModelName, Operation, Outcome};

type Recorded = Operation<Call, Value>;

const NIL_HINT: &str = "In Knossos, a read of `nil` matches any value: add `--knossos` for that convention.";
const OWNER_HINT: &str = "In Knossos, a mutex has no owner, so any process may release it: add `--knossos` for that.";

pub(super) fn object(
    checker: &Checker,
    model: ModelName,
    mut history: RecordedHistory,
    monitor: &dyn Monitor,
) -> Result<Judgement, ReadError> {
    if model == ModelName::Mutex {
        return mutex(checker, &history, monitor);
    }
    let is_register = checker.model.has_registers();
    let reads_nil = |it: &Recorded| is_register && it.input.f == "read" && it.outcome == Outcome::Ok(Value::Null);
    for operation in &mut history.operations {
        if checker.knossos && reads_nil(operation) {
            operation.outcome = Outcome::Unknown;
        }
        // Some tests choose the value of a write after its invocation.
        if let Some(value) = operation.outcome.answer().filter(|_| operation.input.f == "write")
            && operation.input.value.is_null()
        {
            operation.input.value = value.clone();
        }
    }
    let initial = checker.initial.clone().unwrap_or_default();
    let report = check_model(&history, model, &initial, checker.limits, monitor)?;
    Ok(judgement(&report, &history, (is_register && in_window(&report, &history, reads_nil)).then_some(NIL_HINT)))
}

fn mutex(checker: &Checker, history: &RecordedHistory, monitor: &dyn Monitor) -> Result<Judgement, ReadError> {
    if !checker.knossos {
        let report = judge(&Keyed(Mutex), history, checker.limits, monitor)?;
        let has_releases = history.operations.iter().any(|operation| operation.input.f == "release");
        return Ok(judgement(&report, history, has_releases.then_some(OWNER_HINT)));
    }
    // A mutex whose operations all name the same owner has none.
    let mut anonymous = history.clone();
    anonymous.operations.iter_mut().for_each(|operation| operation.client = 0);
    let mut anonymous = from_recorded::<Keyed<Mutex>>(&anonymous)?;
    for (operation, recorded) in anonymous.operations.iter_mut().zip(&history.operations) {
        operation.client = recorded.client;
    }
    Ok(judgement(&report(&Keyed(Mutex), &anonymous, checker.limits, monitor), history, None))
}

pub(super) fn multi_register(
    checker: &Checker,
    mut history: RecordedHistory,
    monitor: &dyn Monitor,
) -> Result<Judgement, ReadError> {
    if checker.knossos {
        history.operations.iter_mut().for_each(remove_reads_of_nil);
    }
    let keys = history.operations.iter().flat_map(|operation| steps(&operation.input.value)).map(|step| &step[1]);
    let initial = |key: &Value| {
        let value = match checker.initial.as_ref()? {
            Value::Object(values) => values.get(&key.as_str().map_or_else(|| key.to_string(), str::to_owned))?,
            value => value,
        };
        (!value.is_null()).then(|| (Json::from(key.clone()), Json::from(value.clone())))
    };
    let initial: BTreeMap<_, _> = keys.filter_map(initial).collect();
    let report = judge(&Keyed(MultiRegister { initial }), &history, checker.limits, monitor)?;
    let reads_nil = |it: &Recorded| it.outcome.answer().is_some_and(|answer| steps(answer).iter().any(is_read_of_nil));
    Ok(judgement(&report, &history, in_window(&report, &history, reads_nil).then_some(NIL_HINT)))
}

fn steps(transaction: &Value) -> &[Value] {
    transaction.as_array().map_or(&[], Vec::as_slice)
}

fn is_read_of_nil(step: &Value) -> bool {
    matches!(steps(step), [name, _, Value::Null] if name == "r" || name == "read")
}

/// Removes the reads that returned `nil` from a transaction and from its answer.
fn remove_reads_of_nil(operation: &mut Recorded) {
    if let (Value::Array(asked), Outcome::Ok(Value::Array(answered))) =
        (&mut operation.input.value, &mut operation.outcome)
        && asked.len() == answered.len()
    {
        let steps = asked.drain(..).zip(answered.drain(..));
        (*asked, *answered) =
            steps.filter(|(asked, answered)| !(is_read_of_nil(answered) && asked == answered)).unzip();
    }
}

/// Whether an operation of the contradiction satisfies `condition`.
fn in_window(report: &Report, history: &RecordedHistory, condition: impl Fn(&Recorded) -> bool) -> bool {
    let Decision::Violation(violation) = &report.verdict else { return false };
    violation.window.iter().any(|at| condition(&history.operations[*at]))
}

/// Describes a report. `hint` follows the explanation of a violation.
fn judgement(report: &Report, history: &RecordedHistory, hint: Option<&str>) -> Judgement {
    match report.verdict {
        Decision::Linearizable => {
            Verdict::Consistent.with(format!("linearizable ({})", count(history.operations.len(), "operation")))
        }
        Decision::Violation(_) => {
            Verdict::Violated.with(hint.map_or_else(|| report.to_string(), |hint| format!("{report}\n{hint}")))
        }
        Decision::Unknown(limit) => {
            let raise = if limit == Limit::Memory { "raise `--memory-limit`, or " } else { "" };
            let shorten = "check a shorter part of the history, or one with fewer operations of unknown outcome";
            Verdict::Undecided.with(format!("{report}; {raise}{shorten}"))
        }
    }
}
