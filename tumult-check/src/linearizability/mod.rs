//! Decides whether a history is linearizable.
//!
//! A history is linearizable if all replies can be explained by one order of the operations in which each operation
//! takes effect at one instant between its invocation and its completion. [`check`] looks for such an order with the
//! algorithm of Wing and Gong, improved as in Lowe's work and in Porcupine: each key is checked on its own, and no
//! configuration is visited twice.
//!
//! # Cost
//!
//! The time grows linearly with the length of the history, and exponentially with the number of operations that are
//! pending at the same time and change the state. Operations with an unknown outcome stay pending until the end, and
//! many of them make a check expensive. The checker drops those whose effect no reply can depend on (see
//! [`Model::can_observe`]), treats equal ones as interchangeable, and uses one only where a reply needs it. A register
//! with thousands of timed-out writes of few different values is cheap; a queue with more than about 20 timed-out
//! operations that could each explain a reply may reach the [`Limits`].
//!
//! The result depends on the history, the model and the limits alone, never on the clock. Only a [`Monitor`] can
//! end a check earlier.

use std::fmt;

use crate::history::sort_by_time;
use crate::models::{Access, Model};
use crate::{History, Operation, Outcome};

mod keys;
mod lookahead;
mod monitor;
mod order;
mod problem;
mod search;
mod seen;
mod sessions;
mod states;
mod window;

use keys::Contradiction;
use monitor::Budget;
pub use monitor::Monitor;
use search::Blocked;
pub use sessions::{Guarantee, WeakerModels};
use window::Window;

/// The result of a check.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Decision {
    /// One order of the operations explains all replies.
    Linearizable,
    /// No order explains all replies.
    Violation(Box<Violation>),
    /// The check gave up at a limit. This is not a pass.
    Unknown(Limit),
}

impl Decision {
    /// Returns whether the history is certainly linearizable.
    pub fn is_linearizable(&self) -> bool {
        *self == Decision::Linearizable
    }

    /// Returns whether the history is certainly not linearizable.
    pub fn is_violation(&self) -> bool {
        matches!(self, Decision::Violation(_))
    }
}

/// The reason that a history is not linearizable. Operations are given by their position in [`History::operations`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    /// The key to which the operations belong, for a model with keys.
    pub key: Option<String>,
    /// The smallest set of operations that contradict each other, in the order of their invocation.
    ///
    /// Each other operation may or may not have taken effect between its invocation and its completion, and the
    /// contradiction remains. If this held for any one operation of the window too, an order would exist. The window may
    /// be larger than necessary if the search for it reached a limit.
    pub window: Vec<usize>,
    /// The operations that last wrote what the window read, in the order of their invocation. They are not part of the
    /// contradiction, but help to understand it. A window of more than 100 operations has none.
    pub sources: Vec<usize>,
    /// The longest valid prefix that was found: an order that explains all operations that completed before
    /// [`Violation::blocked`].
    pub prefix: Vec<usize>,
    /// The first operation to complete that the prefix does not explain.
    pub blocked: usize,
    /// The weaker consistency models that the history satisfies.
    pub weaker: WeakerModels,
}

/// Writes the number of operations in the window, such as `2 operations contradict each other`.
impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.window.len() {
            1 => f.write_str("1 operation contradicts the model"),
            count => write!(f, "{count} operations contradict each other"),
        }
    }
}

/// Bounds on the work of a check.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// Maximum number of calls of the model's step function in one search for one key.
    pub steps: u64,
    /// Estimated memory of the visited configurations, in bytes.
    pub bytes: usize,
}

impl Default for Limits {
    /// 200 million steps and 1 GiB.
    fn default() -> Self {
        Self { steps: 200_000_000, bytes: 1 << 30 }
    }
}

/// The limit at which a check gave up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Limit {
    /// [`Limits::steps`], or the [`Monitor`] ended the check.
    Steps,
    /// [`Limits::bytes`].
    Memory,
}

impl fmt::Display for Limit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Limit::Steps => "the limit of steps was reached",
            Limit::Memory => "the limit of memory was reached",
        })
    }
}

/// Checks whether `history` is linearizable, within the default [`Limits`].
///
/// See [`Register`](crate::models::Register) for an example.
pub fn check<M: Model>(model: &M, history: &History<M::Input, M::Output>) -> Decision {
    check_within(model, history, Limits::default())
}

/// Checks whether `history` is linearizable, and gives up at `limits`.
///
/// The keys are searched in turns with growing limits. If several have a violation that is equally easy to find, the
/// earliest one is reported.
pub fn check_within<M: Model>(model: &M, history: &History<M::Input, M::Output>, limits: Limits) -> Decision {
    check_monitored(model, history, limits, &())
}

/// Checks like [`check_within`], reports the progress to `monitor`, and gives up when it says so.
pub fn check_monitored<M: Model>(
    model: &M,
    history: &History<M::Input, M::Output>,
    limits: Limits,
    monitor: &dyn Monitor,
) -> Decision {
    let budget = Budget { limits, monitor };
    let Contradiction { key, positions, blocked } = match keys::find_contradiction(model, history, budget) {
        Ok(Some(contradiction)) => contradiction,
        Ok(None) => return Decision::Linearizable,
        Err(limit) => return Decision::Unknown(limit),
    };
    monitor.violation_found(key.as_deref());
    // Many searches are necessary. None of them may cost much more than proving the violation did.
    let each = budget.at_most(2 * blocked.steps + EXPLANATION_STEPS);
    let window = Window::new(model, history, &positions, blocked.latest, each).smallest();
    let sources = if window.len() > SOURCES_WINDOW_MAX { vec![] } else { sources(model, history, &positions, &window) };
    let weaker = sessions::weaker_models(model, history, &[&window[..], &sources].concat(), budget);
    let Blocked { prefix, operation: blocked, .. } = blocked;
    Decision::Violation(Box::new(Violation { key, window, sources, prefix, blocked, weaker }))
}

/// Finds the latest write on which each answer in `window` can depend, unless it belongs to the window.
fn sources<M: Model>(
    model: &M,
    history: &History<M::Input, M::Output>,
    positions: &[usize],
    window: &[usize],
) -> Vec<usize> {
    let operations = &history.operations;
    let source = |at: &usize| {
        let Operation { input, outcome: Outcome::Ok(output), completed, .. } = &operations[*at] else { return None };
        let is_source = |other: &&usize| {
            let Operation { input: effect, invoked, .. } = &operations[**other];
            Some(*invoked) <= *completed
                && model.access(effect) == Access::Write
                && model.can_observe(input, Some(output), effect)
        };
        positions.iter().rev().find(is_source).copied()
    };
    let mut sources: Vec<_> = window.iter().filter_map(source).filter(|at| !window.contains(at)).collect();
    sources.sort_unstable();
    sort_by_time(&mut sources, &|at| operations[at].invoked);
    sources.dedup();
    sources
}

/// Size of the largest window whose sources are looked for.
const SOURCES_WINDOW_MAX: usize = 100;

/// Steps that each search for the smallest window may take at least.
const EXPLANATION_STEPS: u64 = 5_000;

/// The positions of all operations that may have taken effect, by ascending invocation.
fn in_order<I, O>(history: &History<I, O>) -> Vec<usize> {
    let operations = &history.operations;
    let possible = |operation: &Operation<I, O>| !matches!(operation.outcome, Outcome::Failed);
    let mut positions: Vec<_> = (0..operations.len()).filter(|at| possible(&operations[*at])).collect();
    sort_by_time(&mut positions, &|at| operations[at].invoked);
    positions
}
