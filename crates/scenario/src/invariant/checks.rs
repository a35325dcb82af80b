//! Runs the checks of invariants over observed state.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::Duration;

use super::{InvariantInfo, Verdict};
use tumult_base::judge::{Ledger, Obligation};
use tumult_base::{OrderBy, Time};
use tumult_runtime::runtime::Cause;

/// The times at which an invariant must hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum When {
    Always,
    AtEnd,
    /// After each failure, it must hold again within this time.
    Eventually(Duration),
}

/// A violated invariant, at its first violation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    /// The violated invariant.
    pub invariant: &'static InvariantInfo,
    /// The message of the check.
    pub what: String,
    /// The virtual time of the violation.
    pub at: Time,
}

/// The parts of [`Violation`] that only tumult's own crates use.
#[doc(hidden)]
pub trait ViolationInternals {
    /// Whether the invariant has the tag `recovery` and was violated after the recovery action began.
    fn is_new(&self, recovery_from: Option<Time>) -> bool;
}

impl ViolationInternals for Violation {
    fn is_new(&self, recovery_from: Option<Time>) -> bool {
        self.invariant.has_tag("recovery") && recovery_from.is_some_and(|from| self.at >= from)
    }
}

/// The cause of a failed run contains all details of the violation.
impl From<&Violation> for tumult_runtime::runtime::Failure {
    fn from(violation: &Violation) -> Self {
        Self { cause: violation.into(), at: violation.at, process: None }
    }
}

impl From<&Violation> for Cause {
    fn from(v: &Violation) -> Self {
        let InvariantInfo { id, title, file, line, .. } = *v.invariant;
        // The invariants of experiment files have no line.
        let site = if line == 0 { file.to_owned() } else { format!("{file}:{line}") };
        Self::Violation { id, title, what: v.what.clone(), site }
    }
}

/// The time until which a failing check of an observed state must hold again.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Deadline {
    pub(crate) observed: u32,
    pub(crate) at: Time,
}

/// Returns why a check has had nothing to check, if that is so.
type WhyIdle = Box<dyn Fn() -> Option<&'static str>>;

/// An `eventually` that has failed since a certain time.
pub(crate) struct OpenDeadline(Rc<Check>, Time);

impl OpenDeadline {
    pub(crate) fn id(&self) -> &'static str {
        self.0.info.id
    }

    /// Returns whether the invariant has held again, or has missed the deadline.
    pub(crate) fn is_decided(&self) -> bool {
        self.0.violated.get() || self.0.failing_since.get() != Some(self.1)
    }
}

/// An invariant over one observed state.
pub(crate) struct Check {
    observed: u32,
    when: When,
    info: &'static InvariantInfo,
    run: Box<dyn Fn() -> Verdict>,
    why_idle: WhyIdle,
    /// Number of its evaluations.
    evaluations: Cell<u64>,
    /// The invariant has been violated. It is not checked again.
    violated: Cell<bool>,
    /// The time since which the check fails (only for `Eventually`).
    failing_since: Cell<Option<Time>>,
}

impl Check {
    /// Evaluates the invariant by `run`, unless it has been violated before. Returns the message if it does not hold.
    #[inline(always)]
    pub(crate) fn evaluate(&self, run: impl FnOnce() -> Verdict) -> Option<String> {
        if self.violated.get() {
            return None;
        }
        self.evaluations.set(self.evaluations.get() + 1);
        match run() {
            Verdict::Holds => self.failing_since.set(None),
            Verdict::Violated(what) => return Some(what),
        }
        None
    }
}

/// All checks of a run and the violations that they found.
#[derive(Default)]
pub(crate) struct Checks {
    all: RefCell<Vec<Rc<Check>>>,
    found: RefCell<Vec<Violation>>,
}

impl Checks {
    /// Adds a check, which runs at boundaries and deadlines.
    pub(crate) fn add(
        &self,
        observed: u32,
        when: When,
        info: &'static InvariantInfo,
        run: Box<dyn Fn() -> Verdict>,
        why_idle: WhyIdle,
    ) -> Rc<Check> {
        let (evaluations, violated, failing_since) = Default::default();
        let check = Rc::new(Check { observed, when, info, run, why_idle, evaluations, violated, failing_since });
        self.all.borrow_mut().push(Rc::clone(&check));
        check
    }

    /// Returns the invariants that are checked, ordered by ID, without duplicates.
    pub(crate) fn checked(&self) -> Vec<&'static InvariantInfo> {
        let mut infos: Vec<_> = self.all.borrow().iter().map(|c| c.info).collect();
        infos.order_by(|i| i.id);
        infos.dedup_by_key(|i| i.id);
        infos
    }

    /// Returns whether an observed state has a check.
    pub(crate) fn watches(&self, observed: u32) -> bool {
        self.all.borrow().iter().any(|check| check.observed == observed)
    }

    /// Returns how many times invariants were evaluated.
    pub(crate) fn evaluations(&self) -> u64 {
        self.all.borrow().iter().map(|check| check.evaluations.get()).sum()
    }

    /// Returns the checks that fail now, and may still hold again in time.
    pub(crate) fn open_deadlines(&self) -> Vec<OpenDeadline> {
        let open = |check: &Rc<Check>| Some(OpenDeadline(Rc::clone(check), check.failing_since.get()?));
        self.all.borrow().iter().filter_map(open).filter(|open| !open.is_decided()).collect()
    }

    /// Records whether each check has seen the system at work.
    pub(crate) fn record(&self, ledger: &mut Ledger) {
        for check in &*self.all.borrow() {
            let id = check.info.id;
            let late = (check.evaluations.get() == 0).then_some("it is declared after the end of the run");
            match late.or_else(&check.why_idle) {
                Some(why) => ledger.miss(Obligation::Check, id, &|| format!("`{id}` checked nothing: {why}")),
                None => ledger.meet(Obligation::Check, id, check.evaluations.get()),
            }
        }
    }

    /// Returns the number of violations.
    #[inline]
    pub(crate) fn count(&self) -> usize {
        self.found.borrow().len()
    }

    /// Returns the violations in the order in which they were found.
    pub(crate) fn found(&self) -> Vec<Violation> {
        self.found.borrow().clone()
    }

    /// Runs the checks for which `select` returns `true`. Returns the deadlines that start now.
    fn run(&self, now: Time, select: impl Fn(&Check) -> bool, end: bool) -> Vec<Deadline> {
        let all = self.all.borrow();
        let deadline = |check: &Rc<Check>| self.record_failure(now, check, check.evaluate(&check.run)?, end);
        all.iter().filter(|check| select(check)).filter_map(deadline).collect()
    }

    /// Handles a check that does not hold. Returns its deadline if that starts now.
    #[cold]
    pub(crate) fn record_failure(&self, now: Time, check: &Check, mut what: String, end: bool) -> Option<Deadline> {
        let mut deadline = None;
        match check.when {
            When::AtEnd if !end => return None,
            When::AtEnd | When::Always => {}
            When::Eventually(within) => {
                let since = check.failing_since.get().unwrap_or(now);
                if check.failing_since.replace(Some(since)).is_none() {
                    deadline = Some(Deadline { observed: check.observed, at: now + within });
                }
                if now < since + within {
                    return deadline;
                }
                what = format!("{what} (for {within:?}, since {since})");
            }
        }
        check.violated.set(true);
        self.add_violation(Violation { invariant: check.info, what, at: now });
        deadline
    }

    /// Adds a violation, unless its invariant was violated before.
    pub(crate) fn add_violation(&self, violation: Violation) {
        let mut found = self.found.borrow_mut();
        if !found
            .iter()
            .any(|v| (v.invariant.id, v.invariant.title) == (violation.invariant.id, violation.invariant.title))
        {
            found.push(violation);
        }
    }

    /// Handles a deadline of the checks of an observed state.
    pub(crate) fn deadline(&self, now: Time, observed: u32) {
        self.run(now, |c| matches!(c.when, When::Eventually(_)) && c.observed == observed, false);
    }

    /// Runs the checks that have a time to hold again.
    pub(crate) fn with_deadlines(&self, now: Time) -> Vec<Deadline> {
        self.run(now, |c| matches!(c.when, When::Eventually(_)), false)
    }

    /// Runs the checks at a phase boundary, or at the end of the run if `end`.
    pub(crate) fn boundary(&self, now: Time, end: bool) -> Vec<Deadline> {
        self.run(now, |c| end || c.when != When::AtEnd, end)
    }
}

impl std::fmt::Debug for Checks {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Checks").field("found", &self.found).finish_non_exhaustive()
    }
}
