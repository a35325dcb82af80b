//! The edges of the control flow that a run executes, in an instrumented build.
//!
//! They are no part of the trace. Only edges that a process executes count, and only until it panics or the run fails.

use std::backtrace::Backtrace;
use std::cell::RefCell;

use serde::{Deserialize, Serialize};

use super::executables::ForeignStack;
use super::locate::{CodeLine, Stack};
use super::{Locator, Run, try_current};
use tumult_base::Time;
use tumult_base::collections::{HashMap, HashSet};
use tumult_interpose as interpose;

/// Maximum number of different edges. Their memory is reserved, because an allocator can be instrumented too.
const EDGES_MAX: usize = 200_000;
/// Maximum number of callers of an edge.
const CALLERS_MAX: usize = 2;

/// The first execution of an edge in a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Edge {
    /// The same number in all runs of a build.
    pub id: u64,
    /// The virtual time.
    pub at: Time,
    /// The number of earlier events of the trace.
    pub events: u32,
    /// The code of the edge and of its nearest callers in other files, if that was asked for and is known.
    pub lines: Vec<CodeLine>,
}

/// The edges of a run in progress. Without [`collect`](Self::collect), there are none.
#[derive(Debug, Default)]
pub struct Edges(RefCell<Option<Collected>>);

#[derive(Debug)]
struct Collected {
    first: HashMap<u64, (Time, u32)>,
    /// The edges whose lines are asked for, and the stacks of those that were executed.
    located: HashSet<u64>,
    stacks: HashMap<u64, Stack>,
}

impl Edges {
    /// Starts to collect edges, and the lines of those in `located`.
    pub fn collect(&self, located: &[u64]) {
        let mut first = HashMap::default();
        first.reserve(EDGES_MAX);
        self.0.replace(Some(Collected {
            first,
            located: located.iter().copied().collect(),
            stacks: HashMap::default(),
        }));
    }

    /// Returns whether edges are collected.
    pub fn are_collected(&self) -> bool {
        self.0.borrow().is_some()
    }

    /// Returns the edges in the order of their first execution.
    pub fn take(&self) -> Vec<Edge> {
        let Some(Collected { first, stacks, .. }) = self.0.take() else { return vec![] };
        let locator = (!stacks.is_empty()).then(Locator::new);
        let lines = |id| interpose::outside(|| Some(one_of_each_file(locator.as_ref()?.code_lines(stacks.get(&id)?))));
        first
            .into_iter()
            .map(|(id, (at, events))| Edge { id, at, events, lines: lines(id).unwrap_or_default() })
            .collect()
    }
}

/// Keeps the innermost line of the first few files. A line in a helper, such as a lock, says little without its callers.
fn one_of_each_file(mut lines: Vec<CodeLine>) -> Vec<CodeLine> {
    let mut files: HashSet<String> = HashSet::default();
    lines.retain(|line| files.insert(line.file.clone()));
    lines.truncate(1 + CALLERS_MAX);
    lines
}

impl Run {
    /// Notes that the thread of an executable, whose stack the function returns, executes an edge.
    pub fn note_foreign_edge(&self, id: u64, stack: impl FnOnce() -> Box<dyn ForeignStack>) {
        self.note_edge(id, || Stack::Foreign(stack()));
    }

    #[inline]
    fn note_edge(&self, id: u64, stack: impl FnOnce() -> Stack) {
        // While either is borrowed, the simulator itself runs instrumented code.
        let (Ok(mut edges), Ok(world)) = (self.edges.0.try_borrow_mut(), self.world.try_borrow()) else { return };
        let Some(Collected { first, located, stacks }) = &mut *edges else { return };
        let is_over = || self.failed.get() || self.is_inert() || std::thread::panicking();
        if first.contains_key(&id) || first.len() == EDGES_MAX || world.actor().is_none() || is_over() {
            return;
        }
        first.insert(id, (world.now(), world.core.trace.next_event()));
        if located.contains(&id) {
            interpose::outside(|| stacks.insert(id, stack()));
        }
    }
}

/// Notes an edge of this program. The hooks that `cargo tumult` links call it with the address of the edge.
#[unsafe(no_mangle)]
extern "C" fn tumult_on_edge(place: usize) {
    if let Some(run) = try_current() {
        // The distance from this function is the same in all images of the program.
        let id = place.wrapping_sub(tumult_on_edge as *const () as usize) as u64;
        run.note_edge(id, || Stack::Own(Backtrace::force_capture()));
    }
}
