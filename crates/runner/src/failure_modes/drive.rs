//! Runs the tests of failure modes, and experiments.

use super::FailureMode;
use super::rules::{Tally, has_effect, reproduced, took_effect_in_half};
use crate::search::{Found, PassedRun, Session, Subject, TestDecl, TestKind};
use tumult_base::OrPanic as _;
use tumult_runtime::runtime::Cause;
use tumult_scenario::experiments::{self, Experiment, ExperimentInternals as _, Role};
use tumult_scenario::invariant::Violation;
use tumult_scenario::sim::{Sim, SimInternals as _};

/// Runs a function declared with `#[tumult_sim::test]`. `expected_panic` is the text of its `#[should_panic]`.
#[track_caller]
pub fn run_test(decl: &'static TestDecl, body: fn(&mut Sim), expected_panic: Option<&'static str>) {
    let session = Session::begin(Subject::of(decl), decl, TestKind::Test, None, expected_panic);
    if session.runs_on_another_machine() {
        return;
    }
    let found = session.search().run(body);
    session.end(&found, &body, |_| true, Ok(()));
}

/// Runs a function declared with `#[experiment]`. `expected_panic` is the text of its `#[should_panic]`.
#[track_caller]
pub fn run_experiment(decl: &'static TestDecl, body: fn(&mut Experiment<'_>), expected_panic: Option<&'static str>) {
    let subject = Subject::of(decl);
    let title = decl.name.replace('_', " ");
    let test = move |sim: &mut Sim| {
        let mut x = Experiment::new(sim, title.clone(), Role::Plain);
        body(&mut x);
        experiments::run(&mut x);
        let found = x.violations();
        fail_on(&x, found.first());
        fail_on_failed_action(&x);
    };
    let session = Session::begin(subject, decl, TestKind::Experiment, None, expected_panic);
    if session.runs_on_another_machine() {
        return;
    }
    let found = session.search().run(&test);
    session.end(&found, &test, |_| true, Ok(()));
}

/// Runs a test for a part of `cargo tumult`, which must call this on its main thread. The words after the name in the
/// package of `decl` are the options with which `cargo tumult replay` finds the test.
#[track_caller]
pub fn run_standalone(decl: &'static TestDecl, kind: TestKind, test: &(dyn Fn(&mut Sim) + Sync)) {
    let mut subject = Subject::of(decl);
    subject.is_standalone = true;
    let session = Session::begin(subject, decl, kind, None, None);
    if !session.runs_on_another_machine() {
        session.end(&session.search().run(test), test, |_| true, Ok(()));
    }
}

/// Runs the failure mode without its guard.
#[track_caller]
pub fn repro(mode: &'static FailureMode) {
    let session = session(mode, TestKind::Repro);
    if session.runs_on_another_machine() {
        return;
    }
    // A single seed reports its violation as a failure. In a search the violation is the expected result.
    let alone = session.is_single();
    let test = move |sim: &mut Sim| {
        let x = scenario(mode, sim, Role::Repro);
        let found = x.violations();
        let named = |v: &&Violation| mode.violates.iter().any(|i| i.id == v.invariant.id);
        fail_on(&x, found.iter().find(|v| alone || !named(v)));
    };
    let found = session.search().run(test);
    let tally = tally(found.passed(), |_| true);
    let verdict =
        if session.is_partial() || found.failure().is_some() { Ok(()) } else { reproduced(&tally, mode.violates) };
    session.end(&found, &test, |run| !run.violated.is_empty(), verdict);
}

/// Runs the failure mode with its guard.
#[track_caller]
pub fn prevent(mode: &'static FailureMode) {
    let session = session(mode, TestKind::Prevent);
    if session.runs_on_another_machine() {
        return;
    }
    let test = move |sim: &mut Sim| {
        let x = scenario(mode, sim, Role::Prevent);
        let found = x.violations();
        if x.all_triggers_met() {
            fail_on(&x, found.first());
        }
        fail_on_failed_action(&x);
    };
    let found = session.search().run(test);
    let unguarded = move |sim: &mut Sim| drop(scenario(mode, sim, Role::Repro));
    let verdict = check_without(&session, &found, unguarded, |run| !run.violated.is_empty(), "the guard");
    session.end(&found, &test, |run| run.met, verdict);
}

/// Runs the recovery of the failure mode.
#[track_caller]
pub fn recover(mode: &'static FailureMode) {
    let session = session(mode, TestKind::Recover);
    if session.runs_on_another_machine() {
        return;
    }
    let run = move |sim: &mut Sim, act: bool| {
        let x = scenario(mode, sim, Role::Recover { act });
        assert!(
            x.has_recovery(),
            "{} has `recover` in its attribute but declares no recovery: call `x.recover(trigger, action)` in it",
            mode.id
        );
        let new: Vec<Violation> = x.violations().into_iter().filter(|v| x.is_new(v)).collect();
        (x.all_triggers_met(), new)
    };
    let test = move |sim: &mut Sim| {
        let (met, new) = run(sim, true);
        if met {
            fail_on(sim, new.first());
        }
    };
    let found = session.search().run(test);
    let idle = move |sim: &mut Sim| drop(run(sim, false));
    let verdict = check_without(&session, &found, idle, |run| run.met && run.newly_violated, "the action");
    session.end(&found, &test, |run| run.met, verdict);
}

/// Checks that the trigger took effect in enough seeds, and that some of the same seeds fail without `what`, the guard
/// or the action.
fn check_without(
    session: &Session,
    found: &Found,
    without: impl Fn(&mut Sim) + Sync,
    hit: impl Fn(&PassedRun) -> bool,
    what: &str,
) -> Result<(), String> {
    if session.is_partial() || found.failure().is_some() {
        return Ok(());
    }
    took_effect_in_half(&tally(found.passed(), |run| run.met))?;
    let without = session.search().unchecked().run(without);
    ended(&without)?;
    has_effect(&Tally { violating: count(without.passed(), hit), ..tally(without.passed(), |_| true) }, what)
}

#[track_caller]
fn session(mode: &'static FailureMode, kind: TestKind) -> Session {
    let name = format!("{}::{}", mode.module(), kind.as_str());
    // The session comes first, so that it records a failure of the checks.
    let session =
        Session::begin(Subject::named(&mode.decl, &name), &mode.decl, kind, Some((mode.id, mode.title)), None);
    super::registry::check().or_panic();
    if let Some(missing) = super::unwritten::missing(mode) {
        panic!("{missing}");
    }
    session
}

/// Runs the scenario through all phases.
fn scenario<'a>(mode: &FailureMode, sim: &'a mut Sim, role: Role) -> Experiment<'a> {
    let mut x = Experiment::new(sim, format!("{} {}", mode.id, mode.title), role);
    x.tag("failure_mode", mode.id);
    (mode.scenario)(&mut x);
    experiments::run(&mut x);
    x
}

/// Fails the run with `violation`, if there is one.
#[track_caller]
fn fail_on(sim: &Sim, violation: Option<&Violation>) {
    if let Some(v) = violation {
        sim.fail_at(v.at, Cause::from(v));
    }
}

/// Fails the run if an action of the method or the rollback failed.
#[track_caller]
fn fail_on_failed_action(x: &Experiment<'_>) {
    if let Some(what) = x.failed_action() {
        x.fail_at(x.now(), Cause::Error { message: what.to_owned() });
    }
}

fn count(passed: &[PassedRun], which: impl Fn(&PassedRun) -> bool) -> u64 {
    passed.iter().filter(|s| which(s)).count() as u64
}

/// Counts the results of the seeds. Violations count only in seeds that `counts` selects.
fn tally(passed: &[PassedRun], counts: impl Fn(&PassedRun) -> bool) -> Tally {
    let mut tally = Tally { runs: passed.len() as u64, met: count(passed, |s| s.met), ..Tally::default() };
    for s in passed.iter().filter(|s| counts(s)) {
        tally.violating += u64::from(!s.violated.is_empty());
        for id in &s.violated {
            *tally.violated.get_or_insert(id, 0) += 1;
        }
    }
    tally
}

/// Checks that every seed ran to its end.
fn ended(found: &Found) -> Result<(), String> {
    found.failure().map_or(Ok(()), |f| Err(format!("a run without the guard or the action did not finish: {f}")))
}
