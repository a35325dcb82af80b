//! [`RunHooks`]: receives the executor's cues and runs the invariant checks.

use std::cell::{Cell, OnceCell, RefCell};
use std::rc::{Rc, Weak};

use super::startup::Supervisor;
use super::startup::early_crashes::EarlyCrashes;
use crate::fault::Injector;
use crate::invariant::{Check, Checks, Deadline, InvariantInfo, Observed, Verdict, When};
use crate::operator::{Operator, Platform};
use crate::races::Stage;
use tumult_base::{ProcessId, Time};
use tumult_kernel::trace::NO_EVENT;
use tumult_runtime::runtime::incidents::Death;
use tumult_runtime::runtime::{Cause, ExecutorHooks, Run, current};

/// Calls the handler of each cue, and runs the invariant checks.
pub struct RunHooks {
    pub(crate) checks: Checks,
    pub(crate) injector: RefCell<Injector>,
    pub(super) supervisor: RefCell<Supervisor>,
    pub(super) early_crashes: RefCell<EarlyCrashes>,
    pub(crate) platform: RefCell<Platform>,
    /// Set in a run that stages races.
    pub(crate) stage: OnceCell<Rc<Stage>>,
    /// A reference to itself, for the handlers that it registers.
    this: Weak<Self>,
    cues: RefCell<Vec<Rc<dyn Fn()>>>,
    /// Whether violations are collected while the run goes on. By default the first violation fails the run.
    pub(crate) collects: Cell<bool>,
    reported: Cell<usize>,
}

impl RunHooks {
    pub(crate) fn new() -> Rc<Self> {
        Rc::new_cyclic(|this| Self {
            checks: Checks::default(),
            injector: RefCell::default(),
            supervisor: RefCell::default(),
            early_crashes: RefCell::default(),
            platform: RefCell::default(),
            stage: OnceCell::new(),
            this: this.clone(),
            cues: RefCell::default(),
            collects: Cell::new(false),
            reported: Cell::new(0),
        })
    }

    /// Registers `f` and returns its cue. `f` is called whenever the cue comes up.
    pub fn on_cue(&self, f: impl Fn() + 'static) -> u32 {
        let mut cues = self.cues.borrow_mut();
        cues.push(Rc::new(f));
        cues.len() as u32 - 1
    }

    /// Notes that an operator asks the current incarnation of a process to exit, so that its end is no crash.
    pub(crate) fn expect_end(&self, process: ProcessId) {
        self.supervisor.borrow_mut().expect_end(current(), process);
    }

    /// Requires that a process which an operator has just started becomes ready.
    pub(crate) fn supervise(&self, process: ProcessId) {
        self.supervisor.borrow_mut().watch_release(current(), &self.this, process);
    }

    /// Returns whether such a process is not ready yet.
    pub(crate) fn is_supervising(&self) -> bool {
        self.supervisor.borrow().is_active()
    }

    /// Adds the check of an invariant.
    pub(crate) fn check<T: Send + 'static>(
        self: &Rc<Self>,
        run: &Run,
        info: &'static InvariantInfo,
        judge: impl Fn(&T) -> Verdict + Clone + 'static,
        of: &Observed<T>,
        when: When,
    ) {
        let hooks = Rc::clone(self);
        let (checked, updated, same) = (of.clone(), of.clone(), judge.clone());
        let evaluate = Box::new(move || checked.read(&same));
        let why_idle = Box::new(move || {
            (!updated.was_updated()).then_some("no seed updated its observed state; update it after a success too")
        });
        let check = self.checks.add(of.id(), when, info, evaluate, why_idle);
        if when != When::AtEnd {
            of.on_change(run, judge, move |verdict| {
                if let Some(what) = check.evaluate(verdict) {
                    hooks.check_failed(&check, what);
                }
            });
        }
    }

    #[cold]
    fn check_failed(&self, check: &Check, what: String) {
        self.conclude(Vec::from_iter(self.checks.record_failure(now(), check, what, false)));
    }

    pub(crate) fn boundary(&self, end: bool) {
        self.conclude(self.checks.boundary(now(), end));
    }

    /// Evaluates each `eventually`, which may have been declared after the last change of its state.
    pub(super) fn check_deadlines(&self) {
        self.conclude(self.checks.with_deadlines(now()));
    }

    /// Registers cues for the deadlines of `eventually` checks, and reports new violations.
    fn conclude(&self, deadlines: Vec<Deadline>) {
        for Deadline { observed, at } in deadlines {
            let hooks = Weak::clone(&self.this);
            let cue = self.on_cue(move || {
                if let Some(hooks) = hooks.upgrade() {
                    hooks.checks.deadline(now(), observed);
                    hooks.report();
                }
            });
            current().world.borrow_mut().cue_at(at, cue);
        }
        self.report();
    }

    /// Records new violations in the trace. Each fails the run unless violations are collected.
    fn report(&self) {
        if self.checks.count() == self.reported.get() {
            return;
        }
        let found = self.checks.found();
        for v in &found[self.reported.replace(found.len())..] {
            let run = current();
            let process = {
                let mut world = run.world.borrow_mut();
                let now = world.now();
                let text = format!("{} {}", v.invariant.id, v.what);
                world.core.trace.note(now, tumult_kernel::trace::Kind::Violation, 0, 0, text.as_bytes());
                world.actor().map(|a| a.process)
            };
            if !self.collects.get() {
                run.fail(Cause::from(v), process);
            }
        }
    }
}

impl ExecutorHooks for RunHooks {
    fn quiet_since(&self) -> Option<Time> {
        self.injector.borrow().quiet_since()
    }

    #[cfg(all(feature = "executables", target_os = "linux", target_arch = "x86_64", target_pointer_width = "64"))]
    fn mark(&self, record: &[u8], value: Option<u64>) -> bool {
        crate::invariant::executables::apply_mark(current(), record, value)
    }

    #[cfg(all(feature = "executables", target_os = "linux", target_arch = "x86_64", target_pointer_width = "64"))]
    fn assertion(&self, line: &[u8]) {
        if let Some(violation) = crate::invariant::executables::apply_assertion(current(), line) {
            self.checks.add_violation(violation);
            self.report();
        }
    }

    fn crash(&self, death: &Death) {
        self.stop_if_early(current(), death);
    }

    fn cue(&self, cue: u32) {
        {
            // A cue at a set time has no causing event. A cue at a point of execution is caused by the event that
            // reached it.
            let mut world = current().world.borrow_mut();
            if world.actor().is_none() {
                world.core.set_cause(NO_EVENT);
            }
        }
        if Injector::owns(cue) {
            let mut injector = self.injector.borrow_mut();
            injector.cue(&mut current().world.borrow_mut(), cue);
            let stage = self.stage.get().map(Rc::as_ref);
            if let Some((fault, operation)) = injector.inject_in_program(current(), stage, &self.platform.borrow()) {
                Operator::start(&self.this, fault, operation);
            }
            if let Some(hit) = injector.take_hit() {
                self.supervisor.borrow_mut().notice(current(), &self.this, hit);
            }
            return;
        }
        let f = self.cues.borrow().get(cue as usize).cloned();
        if let Some(f) = f {
            f();
        }
    }
}

fn now() -> Time {
    current().world.borrow().now()
}
