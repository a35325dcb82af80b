//! [`Operations`]: the recorded operations of a history, and the checks of them.

use std::fmt;
use std::sync::OnceLock;

use serde_json::Value;
use tumult_check::history::{self, Call};
use tumult_check::linearizability::{self, Limits, check_within};
use tumult_check::models::Recordable;
use tumult_check::timeline::Timeline;
use tumult_check::transactions::{Isolation, Level};
use tumult_check::workloads::{Assessment, Workload};
use tumult_check::{ClientId, History, Operation, Outcome};

use super::{OfWorkload, Recorded, Transactional};
use crate::invariant::Verdict;
use tumult_base::{ProcessId, Time};
use tumult_runtime::runtime::{Cause, current, with};

/// The operations that a [`History`](super::History) has recorded.
pub struct Operations<W: Recorded> {
    name: &'static str,
    history: History<W::Input, W::Output>,
    /// The event of the latest step of each operation.
    events: Vec<u32>,
    clients: Vec<Client>,
    /// The earliest time of the next step. Each step has a time of its own, which keeps the order of steps at one instant.
    next: u64,
    /// The contradiction that a check found, as SVG.
    contradiction: OnceLock<String>,
    was_read: OnceLock<()>,
}

/// A sequence of operations that do not overlap, by one process.
struct Client {
    process: Option<ProcessId>,
    /// Whether an operation has no outcome. A client with an unknown outcome is not used again.
    is_busy: bool,
}

impl<W: Recorded> Operations<W> {
    pub(crate) fn new(name: &'static str) -> Self {
        Self {
            name,
            history: History { operations: vec![] },
            events: vec![],
            clients: vec![],
            next: 0,
            contradiction: OnceLock::new(),
            was_read: OnceLock::new(),
        }
    }

    /// Returns the name of the history.
    pub fn name(&self) -> &'static str {
        self.name
    }

    /// Returns the operations in invocation order, for the functions of [`check`](tumult_check).
    ///
    /// Their times are nanoseconds of virtual time. Steps at one instant are a nanosecond apart.
    pub fn history(&self) -> &History<W::Input, W::Output> {
        _ = self.was_read.set(());
        &self.history
    }

    /// Returns whether a checker or the test has looked at the operations.
    pub(crate) fn was_read(&self) -> bool {
        self.was_read.get().is_some()
    }

    /// Returns the operations as JSON lines, which `cargo tumult check` reads.
    pub fn to_json_lines(&self) -> String {
        history::write(&self.history.map(W::call, W::answer))
    }

    /// Returns the contradiction that a check found, as SVG.
    pub(crate) fn contradiction(&self) -> Option<&str> {
        self.contradiction.get().map(String::as_str)
    }

    /// Adds an operation of the current process and returns its position.
    pub(super) fn invoke(&mut self, input: W::Input) -> usize {
        let invoked = self.step();
        let process = with(|world| world.actor().map(|actor| actor.process));
        let free = self.clients.iter().position(|client| client.process == process && !client.is_busy);
        let client = free.unwrap_or_else(|| self.add_client(process));
        self.clients[client].is_busy = true;
        let client = client as ClientId;
        let operation = Operation { client, input, outcome: Outcome::Unknown, invoked, completed: None };
        self.history.operations.push(operation);
        self.events.push(next_event());
        self.events.len() - 1
    }

    /// Sets the outcome of an operation. `None` stands for an operation without an effect.
    pub(super) fn complete(&mut self, index: usize, output: Option<W::Output>) {
        let completed = self.step();
        self.events[index] = next_event();
        let operation = &mut self.history.operations[index];
        operation.outcome = output.map_or(Outcome::Failed, Outcome::Ok);
        operation.completed = Some(completed);
        self.clients[operation.client as usize].is_busy = false;
    }

    /// Returns the time of a new step.
    fn step(&mut self) -> u64 {
        let time = with(|world| world.now()).as_nanos().max(self.next);
        self.next = time + 1;
        time
    }

    fn add_client(&mut self, process: Option<ProcessId>) -> usize {
        self.clients.push(Client { process, is_busy: false });
        self.clients.len() - 1
    }

    /// Replaces the numbers of clients in the text of a checker by the names of their processes.
    fn with_names(&self, text: &str) -> String {
        let mut parts = text.split("client ");
        let mut named = parts.next().unwrap_or_default().to_owned();
        for part in parts {
            let (number, rest) = part.split_at(part.find(|c: char| !c.is_ascii_digit()).unwrap_or(part.len()));
            // Keys and values can contain the word too.
            let after_operation =
                named.strip_suffix(" of ").map(|it| it.trim_end_matches(|c: char| c.is_ascii_digit()));
            let is_client = after_operation.is_some_and(|it| it.ends_with("operation "))
                || [" (operation ", " ran T"].iter().any(|next| rest.starts_with(next));
            match number.parse().ok().and_then(|number: usize| self.clients.get(number)).filter(|_| is_client) {
                Some(client) => named.extend([&*process_name(client.process), rest]),
                None => named.extend(["client ", part]),
            }
        }
        named
    }

    /// Fails the run, because a check could not decide.
    fn undecided(&self, what: &str) -> Verdict {
        let what = format!("{}: {what}", self.name);
        current().fail(Cause::Undecided { what: what.clone() }, None);
        Verdict::Violated(format!("undecided: {what}"))
    }

    /// Makes the outcomes of the operations at `positions` the causes of the violation, the last one first.
    fn blame(&self, positions: &[usize]) {
        let mut events: Vec<u32> = positions.iter().map(|at| self.events[*at]).collect();
        events.sort_unstable();
        let Some(last) = events.pop() else { return };
        with(|world| {
            for event in events {
                world.core.trace.add_cause_of(last, event);
            }
            world.core.set_cause(last);
        });
    }
}

/// Checks of operations on an object with a model.
impl<M> Operations<M>
where
    M: Recordable + 'static,
    M::Input: Send,
    M::Output: Send,
{
    /// Checks whether the operations are linearizable.
    ///
    /// A violation's message shows the operations that contradict each other on a time axis. If the check reaches the
    /// default [`Limits`], the run fails with [`Cause::Undecided`].
    pub fn linearizable(&self, model: &M) -> Verdict {
        self.linearizable_within(model, Limits::default())
    }

    /// Checks whether the operations are linearizable, and gives up at `limits`.
    pub fn linearizable_within(&self, model: &M, limits: Limits) -> Verdict {
        let violation = match check_within(model, self.history(), limits) {
            linearizability::Decision::Linearizable => return Verdict::Holds,
            linearizability::Decision::Violation(violation) => violation,
            linearizability::Decision::Unknown(limit) => {
                return self.undecided(&format!(
                    "cannot decide whether the history of {} operations is linearizable, because {limit}: let fewer \
                     operations overlap or end with an unknown outcome, or raise the limits with `linearizable_within`",
                    self.history.operations.len()
                ));
            }
        };
        let name = |client: ClientId| process_name(self.clients[client as usize].process);
        let timeline = Timeline::new(model, &self.history, &violation).with_names(name);
        self.contradiction.get_or_init(|| timeline.to_svg());
        self.blame(&violation.window);
        Verdict::Violated(format!(
            "{violation}\n{}{}\nWeaker models: {}",
            timeline.to_text(),
            self.span(&violation.window),
            violation.weaker
        ))
    }

    /// Describes the time that the operations at `positions` took.
    fn span(&self, positions: &[usize]) -> String {
        let operations = || positions.iter().map(|at| &self.history.operations[*at]);
        let from = operations().map(|operation| operation.invoked).min().unwrap_or_default();
        let until = operations().filter_map(|operation| operation.completed).max().unwrap_or(from);
        // The nanoseconds only give the order of steps at one instant.
        let time = |ns: u64| Time::from_nanos(ns / 1_000 * 1_000);
        format!("From {} to {}", time(from), time(until))
    }
}

/// Checks of transactions.
impl<W: Transactional> Operations<W> {
    /// Checks whether the transactions satisfy an isolation level.
    ///
    /// A violation's message names the anomalies and explains an example of each. If the history is invalid, for
    /// example because a value was written twice, the run fails with [`Cause::Undecided`].
    pub fn isolation(&self, level: Level) -> Verdict {
        self.provides(level.into())
    }

    /// Like [`isolation`](Self::isolation), also for the stronger forms of snapshot isolation.
    pub fn provides(&self, isolation: Isolation) -> Verdict {
        let report = match W::report(self.history()) {
            Ok(report) => report,
            Err(error) => return self.undecided(&format!("cannot check the isolation of transactions: {error}")),
        };
        let findings: Vec<_> = report.findings().iter().filter(|found| found.anomaly.violates(isolation)).collect();
        let Some(first) = findings.first() else { return Verdict::Holds };
        self.blame(&first.transactions);
        let mut names: Vec<String> = findings.iter().map(|found| found.anomaly.to_string()).collect();
        names.dedup();
        Verdict::Violated(format!("found {}\n{}", names.join(", "), self.with_names(report.to_string().trim_end())))
    }
}

/// Checks of the operations of a workload.
impl<W: Workload<Input: Send, Output: Send> + 'static> Operations<OfWorkload<W>> {
    /// Checks whether the operations have the property that `workload` requires.
    ///
    /// A violation's message has an example of each kind. If the operations provide too little evidence, for example
    /// because no read succeeded, the run fails with [`Cause::Undecided`].
    pub fn satisfies(&self, workload: &W) -> Verdict {
        let findings = match workload.check(self.history()) {
            Assessment::Holds(_) => return Verdict::Holds,
            Assessment::Undecided(reason) => return self.undecided(&reason),
            Assessment::Violated(findings) => findings,
        };
        self.blame(findings.first().map_or(&[], |first| &first.operations));
        let names: Vec<_> = findings.iter().map(|finding| finding.name).collect();
        let examples: Vec<_> = findings.iter().map(ToString::to_string).collect();
        Verdict::Violated(format!("found {}\n{}", names.join(", "), self.with_names(&examples.join("\n"))))
    }
}

impl<W: Recorded> fmt::Debug for Operations<W> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let count = self.history.operations.len();
        f.debug_struct("Operations").field("name", &self.name).field("count", &count).finish_non_exhaustive()
    }
}

fn process_name(process: Option<ProcessId>) -> String {
    process.map_or_else(|| "test".to_owned(), |process| with(|world| world.processes.get(process).name.to_string()))
}

/// Returns the event that is recorded next.
fn next_event() -> u32 {
    with(|world| world.core.trace.next_event())
}

/// Describes a request: its name, its key and its arguments.
pub(super) fn call_text(call: &Call) -> String {
    let text = match &call.key {
        Value::Null => call.f.clone(),
        Value::String(key) => format!("{} {key}", call.f),
        key => format!("{} {key}", call.f),
    };
    if call.value.is_null() { text } else { format!("{text} {}", call.value) }
}

/// Describes an answer.
pub(super) fn answer_text(call: &str, answer: &Value) -> String {
    if answer.is_null() { format!("{call} done") } else { format!("{call} → {answer}") }
}
