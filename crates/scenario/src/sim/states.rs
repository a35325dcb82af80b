//! Prints the observed states of a run, for the report of a system that does not recover, and for a guided search.

use std::any::Any;
use std::cell::Cell;
use std::collections::BTreeSet;
use std::fmt::{self, Debug};
use std::rc::Rc;
use std::time::Duration;

use super::Sim;
use crate::invariant::Observed;
use tumult_base::{Time, shortened};
use tumult_runtime::runtime::{self, Run};

/// Maximum number of states in a report.
const STATES_MAX: usize = 12;
/// Maximum number of characters of one value.
const LENGTH_MAX: usize = 400;

type Printer = Rc<dyn Fn() -> Option<String>>;

/// An observed state with a name.
struct State {
    id: u32,
    name: &'static str,
    /// Returns the current value as text, or `None` if its type is not known to implement `Debug`.
    print: Printer,
    is_read_but_never_updated: Box<dyn Fn() -> bool>,
}

/// The observed states that have a name.
#[derive(Default)]
pub(super) struct States(Vec<State>);

impl Sim {
    /// Returns the names of the states that have no invariant, and whether each was read but never updated.
    pub(crate) fn states_without_invariant(&self) -> Vec<(&'static str, bool)> {
        let states = self.liveness.states.0.iter().filter(|state| !self.hooks.checks.watches(state.id));
        states.map(|state| (state.name, (state.is_read_but_never_updated)())).collect()
    }

    /// Lets the report of a failed [`recovers`](Self::recovers) or a similar requirement print the value of `state`,
    /// and lets a guided search continue from its new values.
    ///
    /// Booleans, numbers, strings and durations are printed without this call, also in an `Option`, a `Vec` or a
    /// `BTreeSet`. Other types need it, because [`observe`](Self::observe) does not require `Debug`.
    ///
    /// ```
    /// #[derive(Debug)]
    /// enum Role { Follower, Leader }
    ///
    /// let mut sim = tumult_sim::Sim::new(1);
    /// let role = sim.observe("role", Role::Follower);
    /// sim.show(&role);
    /// sim.recovers(std::time::Duration::from_secs(5), move || role.read(|role| matches!(role, Role::Leader)));
    /// assert!(sim.try_run().unwrap_err().to_string().contains("`role` is Follower"));
    /// ```
    ///
    /// # Panics
    /// Panics if `state` belongs to another simulation.
    #[track_caller]
    pub fn show<T: Debug + Send + 'static>(&mut self, state: &Observed<T>) {
        // Fails now instead of in the report if the state belongs to another run.
        state.read(|_| ());
        if let Some(known) = self.liveness.states.0.iter_mut().find(|known| known.id == state.id()) {
            known.print = printer(state, |value| Some(format!("{value:?}")));
        }
    }
}

impl States {
    /// Adds a state, unless it has no name.
    pub(super) fn declare<T: Send + 'static>(&mut self, name: &'static str, state: &Observed<T>) {
        if !name.is_empty() {
            let (print, observed) = (printer(state, |value| print_common(value)), state.clone());
            self.0.push(State {
                id: state.id(),
                name,
                print,
                is_read_but_never_updated: Box::new(move || observed.is_read_but_never_updated()),
            });
        }
    }

    /// Makes each value of a printable state a feature of the run, until the value is too long to print often.
    pub(super) fn note_values(&self, run: &Run) {
        for &State { id, ref print, .. } in &self.0 {
            let (print, is_short) = (Rc::clone(print), Cell::new(true));
            run.on_change(id, move || {
                if let Some(text) = is_short.get().then(&*print).flatten() {
                    is_short.set(text.len() <= LENGTH_MAX);
                    runtime::with(|w| w.core.trace.note_value(w.core.now, id, &text));
                }
            });
        }
    }

    /// Returns a line for each state, with a line break before it. It runs code of the user, so the world must not be
    /// borrowed.
    pub(super) fn lines(&self) -> String {
        let line = |State { name, print, .. }: &State| match print() {
            Some(value) => format!("\n`{name}` is {}", shortened(&value, LENGTH_MAX)),
            None => format!("\n`{name}` is not printed: pass it to `sim.show`"),
        };
        let more = self.0.len().checked_sub(STATES_MAX).filter(|more| *more > 0);
        self.0.iter().take(STATES_MAX).map(line).chain(more.map(|more| format!("\nand {more} more"))).collect()
    }
}

impl Debug for States {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.0.iter().map(|state| state.name)).finish()
    }
}

/// Returns a printer that does not read a state in use, because that would replace the failure by a panic.
fn printer<T: Send + 'static>(state: &Observed<T>, print: fn(&T) -> Option<String>) -> Printer {
    let state = state.clone();
    Rc::new(move || if state.is_in_use() { Some("in use by a thread".to_owned()) } else { state.read(print) })
}

/// Prints a value if it has one of the common types.
fn print_common(value: &dyn Any) -> Option<String> {
    fn of<T: Debug + 'static>(value: &dyn Any) -> Option<&dyn Debug> {
        value.downcast_ref::<T>().map(|value| value as &dyn Debug)
    }
    macro_rules! any_of {
        ($($type:ty),*) => {
            [$(of::<$type>, of::<Option<$type>>, of::<Vec<$type>>, of::<BTreeSet<$type>>),*]
        };
    }
    let types = any_of!(bool, u8, u16, u32, u64, usize, i32, i64, f64, String, &'static str, Duration, Time);
    types.iter().find_map(|of| of(value)).map(|value| format!("{value:?}"))
}
