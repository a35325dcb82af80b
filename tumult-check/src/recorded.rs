//! Judges recorded histories by the name of a model.

use std::fmt;
use std::str::FromStr;

use rustc_hash::FxHashSet;
use serde_json::Value;

use crate::history::{Call, ReadError, RecordedHistory};
use crate::linearizability::{Decision, Limits, Monitor, check_monitored};
use crate::models::{
    Counter, Json, KeyValue, Keyed, Lease, Log, Model, Mutex, Queue, Recordable, Register, Set, Stack, from_json,
    from_recorded,
};
use crate::timeline::Timeline;
use crate::{History, Outcome, printable};

/// The name of a built-in model.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum ModelName {
    /// `register`: read and write.
    Register,
    /// `cas-register`: read, write and compare-and-set.
    CasRegister,
    /// `kv`: get, put, append and compare-and-set by key.
    KeyValue,
    /// `counter`
    Counter,
    /// `set`
    Set,
    /// `queue`: first in, first out.
    Queue,
    /// `stack`: last in, first out.
    Stack,
    /// `log`
    Log,
    /// `mutex`
    Mutex,
    /// `lease`
    Lease,
}

impl ModelName {
    /// All models with their names.
    pub const ALL: [(ModelName, &str); 10] = [
        (ModelName::Register, "register"),
        (ModelName::CasRegister, "cas-register"),
        (ModelName::KeyValue, "kv"),
        (ModelName::Counter, "counter"),
        (ModelName::Set, "set"),
        (ModelName::Queue, "queue"),
        (ModelName::Stack, "stack"),
        (ModelName::Log, "log"),
        (ModelName::Mutex, "mutex"),
        (ModelName::Lease, "lease"),
    ];
}

impl fmt::Display for ModelName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = Self::ALL.iter().find(|(model, _)| model == self);
        f.write_str(name.map_or("", |(_, name)| name))
    }
}

impl FromStr for ModelName {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        let model = Self::ALL.iter().find(|(_, known)| *known == name).map(|(model, _)| *model);
        model.ok_or_else(|| {
            let names: Vec<_> = Self::ALL.iter().map(|(_, name)| format!("`{name}`")).collect();
            format!("unknown model `{name}`: expected one of {}", names.join(", "))
        })
    }
}

/// The verdict on a recorded history, with its explanation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Report {
    /// The result of the check.
    pub verdict: Decision,
    /// The operations that contradict each other, if the verdict is a violation.
    pub timeline: Option<Timeline>,
}

impl fmt::Display for Report {
    /// Writes the verdict in one line and explains a violation in the lines after it.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.verdict {
            Decision::Linearizable => f.write_str("linearizable"),
            Decision::Unknown(limit) => write!(f, "undecided: {limit}"),
            Decision::Violation(violation) => {
                write!(f, "not linearizable")?;
                if let Some(key) = violation.key.as_ref().filter(|key| !key.is_empty()) {
                    write!(f, " at key `{}`", printable(key))?;
                }
                writeln!(f, ": {violation}\n")?;
                writeln!(f, "{}", self.timeline.as_ref().map_or_default(Timeline::to_text))?;
                write!(f, "Weaker models: {}", violation.weaker)
            }
        }
    }
}

/// Checks whether a recorded history is linearizable.
///
/// Each `key` is a separate object. A [`Checker`](crate::checker::Checker) also rejects a file that has nothing to
/// check.
///
/// # Errors
///
/// The history contains an operation that the model does not have.
///
/// # Examples
///
/// ```
/// use tumult_check::{ModelName, check_recorded, history};
///
/// let history = history::read(
///     "{:process 0, :type :invoke, :f :enqueue, :value 1}
///      {:process 0, :type :ok,     :f :enqueue, :value 1}
///      {:process 1, :type :invoke, :f :dequeue}
///      {:process 1, :type :ok,     :f :dequeue, :value nil}",
/// )?;
/// let report = check_recorded(&history, ModelName::Queue, Default::default())?;
/// assert!(report.verdict.is_violation());
/// assert!(report.to_string().contains("dequeue → empty"));
/// # Ok::<(), history::ReadError>(())
/// ```
pub fn check_recorded(history: &RecordedHistory, model: ModelName, limits: Limits) -> Result<Report, ReadError> {
    check_model(history, model, &Value::Null, limits, &())
}

/// Checks whether a recorded history of registers that start with the value `initial` is linearizable.
///
/// Like [`check_recorded`] with [`ModelName::CasRegister`], for which the initial value is `null`.
///
/// # Errors
///
/// The history contains an operation that the model does not have.
pub fn check_recorded_registers(
    history: &RecordedHistory,
    initial: &Value,
    limits: Limits,
) -> Result<Report, ReadError> {
    check_model(history, ModelName::CasRegister, initial, limits, &())
}

/// Checks a history with a ready model. Registers start with the value `initial`.
pub(crate) fn check_model(
    history: &RecordedHistory,
    model: ModelName,
    initial: &Value,
    limits: Limits,
    monitor: &dyn Monitor,
) -> Result<Report, ReadError> {
    match model {
        ModelName::Register | ModelName::CasRegister => {
            let compare_and_set = history.operations.iter().find(|operation| operation.input.f == "cas");
            if let Some(operation) = compare_and_set.filter(|_| model == ModelName::Register) {
                let reason = "unknown operation `cas`: choose the model `cas-register`";
                return Err(ReadError::new(operation.input.line, reason));
            }
            judge(&Keyed(Register { initial: Json::from(initial.clone()) }), history, limits, monitor)
        }
        ModelName::KeyValue => judge(&KeyValue, history, limits, monitor),
        ModelName::Counter => judge(&Keyed(Counter::default()), history, limits, monitor),
        ModelName::Set => judge(&Keyed(Set::<Json>::new()), history, limits, monitor),
        ModelName::Queue => judge(&Keyed(Queue::<Json>::new()), &without_drains(history)?, limits, monitor),
        ModelName::Stack => judge(&Keyed(Stack::<Json>::new()), history, limits, monitor),
        ModelName::Log => judge(&Keyed(Log::<Json>::new()), history, limits, monitor),
        ModelName::Mutex => judge(&Keyed(Mutex), history, limits, monitor),
        ModelName::Lease => judge(&Keyed(Lease), history, limits, monitor),
    }
}

/// Replaces each `drain` by the dequeues that it consists of. They have its times, so they keep their order.
fn without_drains(history: &RecordedHistory) -> Result<RecordedHistory, ReadError> {
    let enqueues = history.operations.iter().filter(|operation| operation.input.f == "enqueue").count();
    let mut operations = vec![];
    // One drain with an unknown outcome can remove all elements, so a later one of the same key explains nothing more.
    let mut crashed = FxHashSet::default();
    for operation in &history.operations {
        if operation.input.f != "drain" {
            operations.push(operation.clone());
            continue;
        }
        let dequeue = |outcome| operation.with(Call { f: "dequeue".to_owned(), ..operation.input.clone() }, outcome);
        match &operation.outcome {
            Outcome::Unknown if crashed.insert(&operation.input.key) => {
                operations.extend(std::iter::repeat_n(dequeue(Outcome::Unknown), enqueues));
            }
            Outcome::Unknown | Outcome::Failed => {}
            Outcome::Ok(answer) => {
                let elements: Option<Vec<Value>> =
                    from_json(answer).map_err(|reason| ReadError::new(operation.input.line, reason))?;
                operations.extend(elements.into_iter().flatten().chain([Value::Null]).map(Outcome::Ok).map(dequeue));
            }
        }
    }
    Ok(History { operations })
}

pub(crate) fn judge<M: Recordable>(
    model: &M,
    recorded: &RecordedHistory,
    limits: Limits,
    monitor: &dyn Monitor,
) -> Result<Report, ReadError> {
    Ok(report(model, &from_recorded::<M>(recorded)?, limits, monitor))
}

pub(crate) fn report<M: Model>(
    model: &M,
    history: &History<M::Input, M::Output>,
    limits: Limits,
    monitor: &dyn Monitor,
) -> Report {
    let verdict = check_monitored(model, history, limits, monitor);
    let timeline = match &verdict {
        Decision::Violation(violation) => Some(Timeline::new(model, history, violation)),
        Decision::Linearizable | Decision::Unknown(_) => None,
    };
    Report { verdict, timeline }
}
