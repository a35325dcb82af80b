//! Runs the tests of failure modes, and experiments.

use super::FailureMode;
use super::rules;
use crate::search::{Found, PassedRun, Session, Subject, TestDecl, TestKind};
use tumult_base::OrPanic as _;
use tumult_base::judge::Obligation;
use tumult_scenario::experiments::{self, Experiment, ExperimentInternals as _, Role};
use tumult_scenario::invariant::Violation;
use tumult_scenario::sim::{Sim, SimInternals as _};

/// Maximum number of runs with which `repro` tries to show that its trigger matters.
const UNTRIGGERED_MAX: usize = 8;

/// Runs a function declared with `#[tumult_sim::test]`. `expected_panic` is the text of its `#[should_panic]`.
#[track_caller]
pub fn run_test(decl: &'static TestDecl, body: fn(&mut Sim), expected_panic: Option<&'static str>) {
    let session = Session::begin(Subject::of(decl), decl, TestKind::Test, None, expected_panic);
    if session.runs_on_another_machine() {
        return;
    }
    let found = session.search().run(body);
    session.end(found, &body, |_| true);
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
    };
    let session = Session::begin(subject, decl, TestKind::Experiment, None, expected_panic);
    if session.runs_on_another_machine() {
        return;
    }
    let found = session.search().run(&test);
    session.end(found, &test, |_| true);
}

/// Runs a test for a part of `cargo tumult`, which must call this on its main thread. The words after the name in the
/// package of `decl` are the options with which `cargo tumult replay` finds the test.
#[track_caller]
pub fn run_standalone(decl: &'static TestDecl, kind: TestKind, test: &(dyn Fn(&mut Sim) + Sync)) {
    let mut subject = Subject::of(decl);
    subject.is_standalone = true;
    let session = Session::begin(subject, decl, kind, None, None);
    if !session.runs_on_another_machine() {
        session.end(session.search().run(test), test, |_| true);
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
    let test =
        move |sim: &mut Sim| scenario(mode, sim, Role::Repro).expect_violations(&|it| !alone && is_named(mode, it));
    let mut found = session.search().run(test);
    rules::record_reproduction(&mut found.ledger, &found.passed, mode.violates);
    if !alone && found.failure().is_none() {
        try_without_trigger(mode, &session, &mut found);
    }
    session.end(found, &test, |run| !run.violated.is_empty());
}

/// Repeats reproducing runs without their trigger, until one shows that the violation needs it.
fn try_without_trigger(mode: &'static FailureMode, session: &Session, found: &mut Found) {
    let untriggered = |sim: &mut Sim| {
        let mut x = declare(mode, sim, Role::Repro);
        x.disarm();
        experiments::run(&mut x);
        x.expect_violations(&|_| true);
    };
    for run in found.passed.iter().filter(|run| run.trigger.is_some() && !run.violated.is_empty()).take(UNTRIGGERED_MAX)
    {
        let without = session.search().only_comparing(run.seed).run(untriggered);
        // A scenario that cannot run without its trigger needs it too.
        if rules::record_causation(&mut found.ledger, run, without.passed.first().unwrap_or(&PassedRun::default())) {
            break;
        }
    }
}

/// Runs the failure mode with its guard.
#[track_caller]
pub fn prevent(mode: &'static FailureMode) {
    let session = session(mode, TestKind::Prevent);
    if session.runs_on_another_machine() {
        return;
    }
    let test = move |sim: &mut Sim| drop(scenario(mode, sim, Role::Prevent));
    let mut found = session.search().run(test);
    let unguarded = move |sim: &mut Sim| scenario(mode, sim, Role::Repro).expect_violations(&|_| true);
    rules::record_checks(&mut found.ledger, mode.violates);
    compare(mode, &session, &mut found, unguarded, |run| !run.violated.is_empty(), "the guard");
    session.end(found, &test, |run| run.met);
}

/// Runs the recovery of the failure mode.
#[track_caller]
pub fn recover(mode: &'static FailureMode) {
    let session = session(mode, TestKind::Recover);
    if session.runs_on_another_machine() {
        return;
    }
    let run = move |sim: &mut Sim, act: bool| {
        let mut x = scenario(mode, sim, Role::Recover { act });
        assert!(
            x.has_recovery(),
            "{} has `recover` in its attribute but declares no recovery: call `x.recover(trigger, action)` in it",
            mode.id
        );
        let new: Vec<Violation> = x.violations().into_iter().filter(|v| x.is_new(v)).collect();
        // The guard is off, so the failure itself occurs.
        let is_symptom = |it: &Violation| is_named(mode, it) || it.invariant.has_tag("recovery");
        x.expect_violations(&|it| !act || is_symptom(it) && !new.contains(it));
    };
    let test = move |sim: &mut Sim| run(sim, true);
    let mut found = session.search().run(test);
    compare(mode, &session, &mut found, |sim| run(sim, false), |run| run.met && run.newly_violated, "the action");
    session.end(found, &test, |run| run.met);
}

/// Records whether the trigger took effect, and whether some of the same seeds fail without `what`, the guard or the action.
fn compare(
    mode: &FailureMode,
    session: &Session,
    found: &mut Found,
    without: impl Fn(&mut Sim) + Sync,
    fails: impl Fn(&PassedRun) -> bool,
    what: &str,
) {
    rules::record_trigger(&mut found.ledger, &found.passed);
    let seeds = found.runs().min(mode.seeds);
    if session.is_single() || seeds == 0 || found.failure().is_some() {
        return;
    }
    let without = session.search().seeds(seeds).unchecked().run(without);
    if let Some(failure) = without.failure() {
        let why = || format!("a run without the guard or the action did not finish: {failure}");
        return found.ledger.miss(Obligation::Guard, "", &why);
    }
    rules::record_effect(&mut found.ledger, without.passed.iter().any(fails), without.runs(), what);
    rules::record_same_trigger(&mut found.ledger, &found.passed, &without.passed, what);
    rules::record_completion(&mut found.ledger, &without.ledger, what);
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
    let mut x = declare(mode, sim, role);
    experiments::run(&mut x);
    x
}

fn declare<'a>(mode: &FailureMode, sim: &'a mut Sim, role: Role) -> Experiment<'a> {
    let mut x = Experiment::new(sim, format!("{} {}", mode.id, mode.title), role);
    x.tag("failure_mode", mode.id);
    if role == Role::Repro {
        // The failure may stop the system before it has updated all states. `prevent` reports those that are never updated.
        tumult_scenario::verdict::allow("idle-checks");
    }
    (mode.scenario)(&mut x);
    if role == Role::Prevent && x.has_recovery() && !mode.recover {
        let why = || "no test runs the declared recovery: add `recover` to the attribute".to_owned();
        x.inner().with_ledger(|ledger| ledger.miss(Obligation::Check, "x.recover", &why));
    }
    x
}

fn is_named(mode: &FailureMode, violation: &Violation) -> bool {
    mode.violates.iter().any(|named| named.id == violation.invariant.id)
}
