//! Shows operations on a time axis, with one row for each client.
//!
//! Only the operations of a contradiction are shown, and the latest writes on which their replies can depend. The axis
//! shows the order of the events, not their distances.

use std::collections::BTreeMap;

use crate::history::sort_by_time;
use crate::linearizability::Violation;
use crate::models::Model;
use crate::{ClientId, History, printable};

mod svg;
mod text;

/// Operations on a time axis.
///
/// # Examples
///
/// ```
/// use tumult_check::linearizability::{Decision, check};
/// use tumult_check::models::{Json, Register, from_recorded};
/// use tumult_check::timeline::Timeline;
/// use tumult_check::history;
///
/// let recorded = history::read(
///     "0 :invoke :write 1
///      0 :ok     :write 1
///      1 :invoke :write 2
///      1 :ok     :write 2
///      2 :invoke :read  nil
///      2 :ok     :read  1",
/// )?;
/// let model = Register::<Json>::default();
/// let history = from_recorded::<Register<Json>>(&recorded)?;
/// let Decision::Violation(violation) = check(&model, &history) else { panic!("the last read is stale") };
/// assert_eq!(
///     Timeline::new(&model, &history, &violation).to_text(),
///     "\
/// client 0 ┆ write 1 ┆
/// client 1            ├ write 2 ┤
/// client 2                       ├ read → 1 ┤ ✗
/// ┆ ┆ is where an answer came from
/// "
/// );
/// # Ok::<(), history::ReadError>(())
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Timeline {
    /// By ascending invocation.
    operations: Vec<Bar>,
    /// The names of clients that are not shown by their numbers.
    names: BTreeMap<ClientId, String>,
    /// Number of operations that are left out because the contradiction is too long.
    hidden: usize,
}

/// Greatest number of contradicting operations that are shown.
const SHOWN_MAX: usize = 40;

/// One operation.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Bar {
    client: ClientId,
    label: String,
    invoked: u64,
    completed: Option<u64>,
    role: Role,
}

/// The part that an operation has in the contradiction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Role {
    /// The operation belongs to the contradiction.
    Part,
    /// The operation is the last one of the contradiction to complete.
    Last,
    /// The operation does not belong to the contradiction, but wrote a value that another operation read.
    Source,
}

impl Timeline {
    /// Shows the operations that contradict each other. The one that completed last is marked.
    ///
    /// Of more than 40 operations, the latest are shown.
    pub fn new<M: Model>(model: &M, history: &History<M::Input, M::Output>, violation: &Violation) -> Self {
        let mut window = violation.window.clone();
        sort_by_time(&mut window, &|at| !history.operations[at].completed.unwrap_or_default());
        let hidden = window.len().saturating_sub(SHOWN_MAX);
        window.truncate(SHOWN_MAX);
        let last = window.first().copied();
        let sources = if hidden == 0 { &violation.sources[..] } else { &[] };
        let mut shown = [&window[..], sources].concat();
        shown.sort_unstable();
        sort_by_time(&mut shown, &|at| history.operations[at].invoked);
        let bar = |at: &usize| {
            let operation = &history.operations[*at];
            Bar {
                client: operation.client,
                label: printable(&model.describe(&operation.input, operation.outcome.answer())),
                invoked: operation.invoked,
                completed: operation.completed,
                role: if sources.contains(at) {
                    Role::Source
                } else if Some(*at) == last {
                    Role::Last
                } else {
                    Role::Part
                },
            }
        };
        Self { operations: shown.iter().map(bar).collect(), names: BTreeMap::new(), hidden }
    }

    /// Shows each client by the name that `name` returns. The default is `client 3`.
    #[must_use]
    pub fn with_names(mut self, name: impl Fn(ClientId) -> String) -> Self {
        self.names = self.clients().into_iter().map(|client| (client, printable(&name(client)))).collect();
        self
    }

    fn name(&self, client: ClientId) -> String {
        self.names.get(&client).cloned().unwrap_or_else(|| format!("client {client}"))
    }

    /// Returns the lines that explain the picture, in which `source` describes the mark of a source.
    fn legend(&self, source: &str) -> Vec<String> {
        let sources = self.operations.iter().any(|bar| bar.role == Role::Source);
        let sources = sources.then(|| format!("{source} is where an answer came from"));
        let hidden = (self.hidden > 0).then(|| format!("{} earlier operations are not shown", self.hidden));
        sources.into_iter().chain(hidden).collect()
    }

    /// Returns the clients in ascending order.
    fn clients(&self) -> Vec<ClientId> {
        let mut clients: Vec<_> = self.operations.iter().map(|bar| bar.client).collect();
        clients.sort_unstable();
        clients.dedup();
        clients
    }

    /// Returns where each operation begins and ends, so that bars are at least as wide as `width` and the order of all
    /// events is visible.
    fn layout(&self, width: impl Fn(&Bar) -> usize) -> Vec<(usize, usize)> {
        // Invocations first: operations that touch are concurrent.
        let mut events: Vec<(u64, bool, usize)> = vec![];
        for (at, bar) in self.operations.iter().enumerate() {
            events.push((bar.invoked, false, at));
            events.push((bar.completed.unwrap_or(u64::MAX), true, at));
        }
        events.sort_unstable();
        let mut places = vec![(0, 0); self.operations.len()];
        let mut next = 0;
        let mut free: BTreeMap<ClientId, usize> = BTreeMap::new();
        for (_, end, at) in events {
            let bar = &self.operations[at];
            let free = free.entry(bar.client).or_default();
            if end {
                places[at].1 = next.max(places[at].0 + width(bar));
                next = places[at].1 + 1;
            } else {
                // An operation without a completion may overlap the next one of its client.
                places[at].0 = next.max(*free);
                *free = places[at].0 + width(bar) + 1;
                next = places[at].0 + 1;
            }
        }
        places
    }
}
