//! Declares the invariants over the observed state of a run.

use std::fmt::Debug;
use std::panic::Location;
use std::rc::Rc;
use std::time::Duration;

use super::Sim;
use crate::invariant::{Invariant, InvariantInfo, Observed, Verdict, When, intern};
use tumult_base::shortened;
use tumult_runtime::runtime::intern_str;

/// Maximum number of characters of a state in a violation.
const STATE_LEN_MAX: usize = 400;

impl Sim {
    /// Declares a value that processes update and invariants read. It outlives the processes.
    ///
    /// # Panics
    /// Panics if another observed value of the same type has the same name.
    #[track_caller]
    pub fn observe<T: Send + 'static>(&mut self, name: &'static str, value: T) -> Observed<T> {
        let key = (std::any::type_name::<T>(), name);
        assert!(
            !self.observed.contains(&key),
            "failed to observe `{name}`: another observed value of the type {} already has this name",
            key.0
        );
        self.observed_as(key, tumult_runtime::runtime::is_own_client(std::panic::Location::caller().file()), value)
    }

    /// Declares an observed value by its type and its name. Reports omit the changes of one that `is_internal`.
    pub(super) fn observed_as<T: Send + 'static>(
        &mut self,
        key: (&'static str, &'static str),
        is_internal: bool,
        value: T,
    ) -> Observed<T> {
        self.guard.resume();
        self.observed.push(key);
        self.run.world.borrow_mut().core.trace.observed(key.1, is_internal);
        let state = Observed::new(self.observed.len() as u32 - 1, value);
        self.liveness.states.declare(key.1, &state);
        state
    }

    /// Requires that the invariant holds at all times. It is checked whenever the observed value has changed.
    pub fn always<T: Send + 'static>(&mut self, invariant: Invariant<T>, of: &Observed<T>) {
        self.hooks.check(&self.run, invariant.info, invariant.check, of, When::Always);
    }

    /// Requires that the invariant holds when the run ends.
    pub fn at_end<T: Send + 'static>(&mut self, invariant: Invariant<T>, of: &Observed<T>) {
        self.hooks.check(&self.run, invariant.info, invariant.check, of, When::AtEnd);
    }

    /// Requires that the invariant, once violated, holds again after at most `within`. If it does not hold at the end of the
    /// run, the run continues until that is decided.
    pub fn eventually<T: Send + 'static>(&mut self, invariant: Invariant<T>, of: &Observed<T>, within: Duration) {
        self.hooks.check(&self.run, invariant.info, invariant.check, of, When::Eventually(within));
    }

    /// Requires that `holds` is true at all times, like [`always`](Self::always). A violation shows `id` and the state.
    ///
    /// ```
    /// let mut sim = tumult_sim::Sim::new(1);
    /// let (sold, seats) = (sim.observe("sold", 0), 2);
    /// sim.invariant("NO_OVERSELL", &sold, move |sold| *sold <= seats);
    /// sim.client("shop", async move { sold.update(|sold| *sold += 3) });
    /// assert_eq!(sim.try_run().unwrap_err().invariant(), Some("NO_OVERSELL"));
    /// ```
    ///
    /// # Panics
    /// Panics if `id` is not one word, or if an invariant from another line already has it.
    #[track_caller]
    pub fn invariant<T: Debug + Send + 'static>(
        &mut self,
        id: &str,
        of: &Observed<T>,
        holds: impl Fn(&T) -> bool + 'static,
    ) {
        assert!(
            !id.is_empty() && !id.contains(char::is_whitespace),
            "invalid invariant ID `{id}`: expected one word, for example `NO_OVERSELL`"
        );
        let (id, file, line) = (intern_str(id), Location::caller().file(), Location::caller().line());
        let info =
            intern::invariant(InvariantInfo { id, title: "must hold", tags: &[], name: id, module: "", file, line });
        if let Some(other) = self.invariants().into_iter().find(|it| it.id == id && *it != info) {
            panic!("the invariant at {}:{} already has the ID `{id}`; choose another one", other.file, other.line);
        }
        let holds = Rc::new(holds);
        let judge = move |state: &T| {
            if holds(state) {
                Verdict::Holds
            } else {
                Verdict::Violated(shortened(&format!("the state is {state:?}"), STATE_LEN_MAX))
            }
        };
        self.hooks.check(&self.run, info, judge, of, When::Always);
    }
}
