//! A queue from which each element must come out, in any order.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::marker::PhantomData;

use serde::Serialize;
use serde_json::Value;

use super::assessment::{Findings, certain_by, name};
use super::{Assessment, Workload};
use crate::history::Call;
use crate::models::{call, to_json};
use crate::text::count;
use crate::{History, Outcome};

/// A queue that delivers at least once: each element that enters must come out, in any order, and no other element may.
///
/// The test must end with a drain, or with a dequeue that finds the queue empty. The check is undecided if the missing
/// elements may still be in the queue, or if dequeues with an unknown outcome may have removed them.
///
/// | recorded operation | arguments | reply |
/// |---|---|---|
/// | `enqueue` | the element | |
/// | `dequeue` | | the element, or `null` if the queue is empty |
/// | `drain` | | all remaining elements |
#[derive(Clone, Debug)]
pub struct TotalQueue<T = u64>(PhantomData<T>);

impl<T> TotalQueue<T> {
    /// Creates the workload.
    pub fn new() -> Self {
        Self(PhantomData)
    }
}

impl<T> Default for TotalQueue<T> {
    fn default() -> Self {
        Self::new()
    }
}

/// An operation on a [`TotalQueue`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TotalQueueInput<T = u64> {
    /// Adds an element.
    Enqueue(T),
    /// Removes one element.
    Dequeue,
    /// Removes elements until the queue is empty.
    Drain,
}

/// A reply from a [`TotalQueue`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TotalQueueOutput<T = u64> {
    /// The element was added.
    Enqueued,
    /// The element that was removed, or `None` if there was none.
    Dequeued(Option<T>),
    /// The elements that were removed.
    Drained(Vec<T>),
}

/// The operations that concern one value, by their positions.
#[derive(Default)]
struct Element {
    /// Number of enqueues that may have taken effect.
    attempts: usize,
    acknowledged: Vec<usize>,
    deliveries: Vec<usize>,
}

impl<T: Ord + Debug + Serialize> Workload for TotalQueue<T> {
    type Input = TotalQueueInput<T>;
    type Output = TotalQueueOutput<T>;

    const REQUIREMENT: &str = "must deliver its elements";

    fn check(&self, history: &History<Self::Input, Self::Output>) -> Assessment {
        let operations = &history.operations;
        let mut elements: BTreeMap<&T, Element> = BTreeMap::new();
        // The invocations of the last drain, and of the last dequeue if it found nothing.
        let (mut drained, mut empty) = (None, None);
        // Number of elements that operations with an unknown outcome may have removed.
        let mut unseen = 0_usize;
        for (at, operation) in operations.iter().enumerate() {
            match (&operation.input, &operation.outcome) {
                (_, Outcome::Failed) => {}
                (TotalQueueInput::Enqueue(value), outcome) => {
                    let element = elements.entry(value).or_default();
                    element.attempts += 1;
                    element.acknowledged.extend(outcome.answer().map(|_| at));
                }
                (_, Outcome::Ok(TotalQueueOutput::Drained(values))) => {
                    drained = Some(operation.invoked);
                    for value in values {
                        elements.entry(value).or_default().deliveries.push(at);
                    }
                }
                (_, Outcome::Ok(TotalQueueOutput::Dequeued(Some(value)))) => {
                    empty = None;
                    elements.entry(value).or_default().deliveries.push(at);
                }
                (_, Outcome::Ok(_)) => empty = Some(operation.invoked),
                (TotalQueueInput::Dequeue, Outcome::Unknown) => unseen = unseen.saturating_add(1),
                (TotalQueueInput::Drain, Outcome::Unknown) => unseen = usize::MAX,
            }
        }
        let is_drained = |at: &&usize| Some(certain_by(&operations[**at])) < drained.max(empty);
        let mut findings = Findings::default();
        let (mut lost, mut missing, mut delivered, mut repeated) = (vec![], 0, 0, 0);
        for (value, Element { attempts, acknowledged, deliveries }) in &elements {
            if let Some(&at) = deliveries.first().filter(|_| *attempts == 0) {
                findings.add("unexpected-element", &[at], || {
                    format!("{} returned {value:?}, which no operation enqueued", name(operations, at))
                });
            }
            lost.extend(acknowledged.iter().filter(is_drained).skip(deliveries.len()).map(|at| (*at, value)));
            missing += acknowledged.len().saturating_sub(deliveries.len());
            delivered += deliveries.len().min(*attempts);
            repeated += deliveries.len().saturating_sub(*attempts);
        }
        for &(at, value) in lost.iter().filter(|_| lost.len() > unseen) {
            findings.add("lost-element", &[at], || {
                format!(
                    "{} enqueued {value:?}, which did not come out although the queue was drained",
                    name(operations, at)
                )
            });
        }
        let undecided =
            |reason| Assessment::Undecided(format!("{} did not come out, but {reason}", count(missing, "element")));
        findings.or(if !lost.is_empty() {
            undecided("a dequeue or drain has an unknown outcome: record its answer, or that it failed")
        } else if missing > 0 {
            undecided("may still be in the queue: drain the queue at the end of the test")
        } else if delivered == 0 {
            Assessment::Undecided("no element went through the queue: enqueue elements, and drain the queue".into())
        } else {
            Assessment::Holds(format!("{} delivered, {} repeated", count(delivered, "element"), repeated))
        })
    }

    fn call(input: &Self::Input) -> Call {
        match input {
            TotalQueueInput::Enqueue(element) => call("enqueue", element),
            TotalQueueInput::Dequeue => call("dequeue", ()),
            TotalQueueInput::Drain => call("drain", ()),
        }
    }

    fn answer(output: &Self::Output) -> Value {
        match output {
            TotalQueueOutput::Enqueued => Value::Null,
            TotalQueueOutput::Dequeued(element) => to_json(element),
            TotalQueueOutput::Drained(elements) => to_json(elements),
        }
    }
}
