//! A set that only grows, judged element by element.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::marker::PhantomData;

use serde::Serialize;
use serde_json::Value;

use super::assessment::{Findings, certain_by, name};
use super::{Assessment, Workload};
use crate::history::{Call, sort_by_time};
use crate::models::{call, to_json};
use crate::text::count;
use crate::{History, Operation, Outcome};

/// A set that only grows. No element may be lost, and no read may return an element twice or one that was not added.
///
/// An element is *known* once its add, or a read that returns it, has completed. A read that begins after that and lacks
/// the element is *stale*. The element is *lost* if the last read is stale.
///
/// | recorded operation | arguments | reply |
/// |---|---|---|
/// | `add`, `broadcast` | the element | |
/// | `read` | | all elements |
#[derive(Clone, Debug)]
pub struct SetFull<T = u64> {
    allows_stale: bool,
    elements: PhantomData<T>,
}

impl<T> SetFull<T> {
    /// Creates the workload, which allows stale reads.
    pub fn new() -> Self {
        Self { allows_stale: true, elements: PhantomData }
    }

    /// Sets whether a read may be stale.
    pub fn stale_reads(self, allowed: bool) -> Self {
        Self { allows_stale: allowed, ..self }
    }
}

impl<T> Default for SetFull<T> {
    fn default() -> Self {
        Self::new()
    }
}

/// An operation on a [`SetFull`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SetFullInput<T = u64> {
    /// Adds an element.
    Add(T),
    /// Returns all elements.
    Read,
}

/// A reply from a [`SetFull`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SetFullOutput<T = u64> {
    /// The element was added.
    Added,
    /// All elements, in any order.
    Elements(Vec<T>),
}

type Operations<T> = [Operation<SetFullInput<T>, SetFullOutput<T>>];

/// The operations that concern one element, by their positions.
struct Element {
    /// The earliest invocation of an add that may have taken effect.
    added: u64,
    /// The time from which the element is known, and the operation that completed then.
    known: (u64, usize),
    /// The reads with the latest invocation that return the element, and that lack it.
    present: Option<usize>,
    absent: Option<usize>,
    /// The read that was examined last among those that return the element.
    examined: Option<usize>,
}

impl<T: Ord + Debug + Serialize> Workload for SetFull<T> {
    type Input = SetFullInput<T>;
    type Output = SetFullOutput<T>;

    const REQUIREMENT: &str = "must keep its elements";

    fn check(&self, history: &History<Self::Input, Self::Output>) -> Assessment {
        let operations = &history.operations[..];
        let mut findings = Findings::default();
        let (mut stable, mut stale, mut unread) = (0, 0, 0);
        for (value, Element { known: (known, witness), present, absent, .. }) in elements(operations, &mut findings) {
            let invoked = |read: Option<usize>| read.map(|read| operations[read].invoked);
            let Some(read) = absent.filter(|read| operations[*read].invoked > known) else {
                stable += usize::from(present.is_some());
                unread += usize::from(present.is_none() && known != u64::MAX);
                continue;
            };
            let missed = || {
                let (read, witness) = (name(operations, read), name(operations, witness));
                format!("{read} did not read {value:?}, which was in the set when {witness} completed")
            };
            if invoked(present) < invoked(absent) {
                findings.add("lost-element", &[witness, read], || missed() + ", and no later read returned it");
            } else if self.allows_stale {
                (stable, stale) = (stable + 1, stale + 1);
            } else {
                findings.add("stale-read", &[witness, read], missed);
            }
        }
        findings.or(if stable == 0 {
            Assessment::Undecided("no read returned an element: read the set at the end of the test".into())
        } else {
            let stable = count(stable, "element");
            Assessment::Holds(format!("{stable} read, {stale} of them late; {unread} added too late for any read"))
        })
    }

    fn call(input: &Self::Input) -> Call {
        match input {
            SetFullInput::Add(element) => call("add", element),
            SetFullInput::Read => call("read", ()),
        }
    }

    fn answer(output: &Self::Output) -> Value {
        match output {
            SetFullOutput::Added => Value::Null,
            SetFullOutput::Elements(elements) => to_json(elements),
        }
    }
}

/// Collects the operations of each element that may have been added, and reports reads that are wrong by themselves.
fn elements<'a, T: Ord + Debug>(operations: &'a Operations<T>, findings: &mut Findings) -> BTreeMap<&'a T, Element> {
    let mut elements = BTreeMap::new();
    let mut reads = vec![];
    for (at, operation) in operations.iter().enumerate() {
        match (&operation.input, &operation.outcome) {
            (_, Outcome::Failed) => {}
            (SetFullInput::Add(value), _) => {
                let (added, known) = (operation.invoked, (certain_by(operation), at));
                let new = Element { added, known, present: None, absent: None, examined: None };
                let element = elements.entry(value).or_insert(new);
                (element.added, element.known) = (element.added.min(added), element.known.min(known));
            }
            (SetFullInput::Read, _) => reads.push(at),
        }
    }
    sort_by_time(&mut reads, &|at| !operations[at].invoked);
    // These elements are in all reads so far. The list is never longer than the last read, which keeps the time linear.
    let mut never_absent: Vec<&T> = elements.keys().copied().collect();
    for at in reads {
        let Some(SetFullOutput::Elements(values)) = operations[at].outcome.answer() else { continue };
        let completed = certain_by(&operations[at]);
        for value in values {
            let Some(element) = elements.get_mut(value).filter(|element| element.added <= completed) else {
                findings.add("unexpected-element", &[at], || {
                    format!("{} read {value:?}, which no operation had added", name(operations, at))
                });
                continue;
            };
            if element.examined.replace(at) == Some(at) {
                findings.add("duplicate-element", &[at], || format!("{} read {value:?} twice", name(operations, at)));
            }
            element.known = element.known.min((completed, at));
            element.present.get_or_insert(at);
        }
        never_absent.retain(|value| {
            let absent = elements.get_mut(value).filter(|element| element.examined != Some(at));
            absent.map(|element| element.absent = Some(at)).is_none()
        });
    }
    elements
}
