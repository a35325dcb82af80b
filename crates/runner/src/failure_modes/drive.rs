//! Runs the tests of failure modes.

use std::io::Write as _;

use super::{FailureMode, ModeOptions, harness, rules};
use crate::search::former_names::removed_id_in;
use crate::search::{Check, Claim, Found, Mode, Name, PassedRun, Session, Subject, Symptoms, TestKind};
use tumult_base::OrPanic as _;
use tumult_base::judge::Obligation;
use tumult_runtime::runtime::FailureInternals as _;
use tumult_scenario::experiments::{self, Experiment, ExperimentInternals as _, Role};
use tumult_scenario::invariant::Violation;
use tumult_scenario::sim::{Sim, SimInternals as _};

/// Maximum number of runs with which `repro` tries to show that its trigger matters.
const UNTRIGGERED_MAX: usize = 8;

/// Runs one test of a failure mode.
#[track_caller]
pub fn run_mode(mode: &'static FailureMode, options: ModeOptions, kind: TestKind) {
    run_under(Name::First, mode, options, kind);
}

#[track_caller]
fn run_under(name: Name, mode: &'static FailureMode, options: ModeOptions, kind: TestKind) {
    if let Some(_claim) = Claim::request(&mode.subject(kind), name) {
        run_test_of(mode, options, kind, None);
    } else {
        let function = if name == Name::First { format!("{}::", mode.name) } else { String::new() };
        println!("this test has its result under its other name: see `{}::{function}{}`", mode.module(), kind.as_str());
    }
}

/// Declares an experiment and runs its phases, in place of the scenario.
type Standalone<'a> = &'a (dyn Fn(&mut Experiment<'_>) + Sync);

/// Runs one test of the failure mode of an experiment file, on the main thread and without a harness.
pub fn run_standalone_mode(mode: &'static FailureMode, options: ModeOptions, kind: TestKind, run: Standalone<'_>) {
    run_test_of(mode, options, kind, Some(run));
}

#[track_caller]
fn run_test_of(mode: &'static FailureMode, options: ModeOptions, kind: TestKind, standalone: Option<Standalone<'_>>) {
    let symptoms = Symptoms { invariants: mode.violates, texts: options.symptoms };
    let mut subject = mode.subject(kind);
    subject.is_standalone = standalone.is_some();
    subject.repeats = (kind == TestKind::Prevent).then(|| mode.subject(TestKind::Repro).id);
    // The session comes first, so that it records a failure of the checks.
    let about = Mode { id: mode.id, title: mode.title, state: options.state(), symptoms };
    let session = Session::begin(subject, &mode.decl, kind, Some(about), None);
    super::registry::check().or_panic();
    // A file is stored data, so its reader has added the current IDs.
    let removed = options.symptoms.iter().filter(|_| standalone.is_none()).find_map(|text| removed_id_in(text));
    if let Some(mistake) = super::unwritten::missing(mode).or(removed) {
        panic!("{mistake}");
    }
    let test = ModeTest { standalone, mode, options, symptoms, session };
    match kind {
        _ if test.session.runs_on_another_machine() => {}
        TestKind::Repro => test.repro(),
        TestKind::Prevent => test.prevent(),
        _ => test.recover(),
    }
}

/// Runs the same test under the name of its function, unless the user skips or selects its first name.
#[track_caller]
pub fn run_mode_alias(mode: &'static FailureMode, options: ModeOptions, kind: TestKind) {
    #[expect(clippy::disallowed_methods, reason = "no simulation is running")]
    let arguments: Vec<String> = std::env::args_os().skip(1).map(|it| it.to_string_lossy().into_owned()).collect();
    let first = mode.subject(kind).path;
    if harness::skips(&arguments, &first) {
        // The harness prints `ok`, and would hide captured output.
        let _ = writeln!(std::io::stderr(), "note: {first} is skipped, also under its other name");
    } else if !harness::selects(&arguments, &first) {
        run_under(Name::Second, mode, options, kind);
    }
}

impl FailureMode {
    fn subject(&self, kind: TestKind) -> Subject {
        Subject::named(&self.decl, &format!("{}::{}", self.module(), kind.as_str()))
    }
}

/// One running test of a failure mode.
struct ModeTest<'a> {
    standalone: Option<Standalone<'a>>,
    mode: &'static FailureMode,
    options: ModeOptions,
    symptoms: Symptoms,
    session: Session,
}

impl ModeTest<'_> {
    /// Runs the failure mode without its guard.
    #[track_caller]
    fn repro(&self) {
        let expected = (!self.session.shows_reproduction()).then_some(self.symptoms);
        let is_expected = |violation: &Violation| expected.is_some_and(|it| it.match_violation(violation));
        let test = |sim: &mut Sim| self.run(self.experiment(sim, Role::Repro)).expect_violations(&is_expected);
        let mut found = self.session.search().expecting(expected).run(test);
        if found.ledger.counts(Obligation::Symptoms).next().is_some() {
            found.ledger.forgive_open_misses();
            if found.has_declared_faults {
                rules::record_any_effect(&mut found.ledger);
            }
        }
        let runs = found.passed_and_pinned();
        rules::record_reproduction(&mut found.ledger, &runs, self.symptoms, self.options.is_open);
        match found.failure() {
            Some(failure)
                if !self.symptoms.match_failure(failure) && failure.invariant().is_none() && failure.is_of_system() =>
            {
                let note =
                    format!("if this failure is the bug, add `symptom = {:?}` to the failure mode", failure.symptom());
                found.notes.push(note);
            }
            None if expected.is_some() => self.try_without_trigger(&mut found),
            _ => {}
        }
        self.session.end(found, &test, |run| !run.violated.is_empty());
    }

    /// Repeats reproducing runs without their trigger, until one shows that the violation needs it.
    fn try_without_trigger(&self, found: &mut Found) {
        let untriggered = |sim: &mut Sim| {
            let mut x = self.experiment(sim, Role::Repro);
            x.disarm();
            self.run(x).expect_violations(&|_| true);
        };
        for run in
            found.passed.iter().filter(|run| run.trigger.is_some() && !run.violated.is_empty()).take(UNTRIGGERED_MAX)
        {
            let without =
                self.session.search().expecting(Some(self.symptoms)).only_comparing(run.seed).run(untriggered);
            // A scenario that cannot run without its trigger needs it too.
            if rules::record_causation(&mut found.ledger, run, without.passed.first().unwrap_or(&PassedRun::default()))
            {
                break;
            }
        }
    }

    /// Runs the failure mode with its guard or its fix.
    #[track_caller]
    fn prevent(&self) {
        let test = |sim: &mut Sim| drop(self.run(self.experiment(sim, Role::Prevent)));
        let mut found = self.session.search().run(test);
        rules::record_checks(&mut found.ledger, self.mode.violates, self.options.fixed.is_some());
        rules::record_allowed_symptoms(&mut found.ledger, self.symptoms);
        rules::record_checker(&mut found.ledger, self.symptoms.texts);
        rules::record_trigger(&mut found.ledger, &found.passed, &found.pinned);
        match self.options.fixed {
            None => {
                let unguarded =
                    |sim: &mut Sim| self.run(self.experiment(sim, Role::Repro)).expect_violations(&|_| true);
                self.compare(&mut found, unguarded, |run| !run.violated.is_empty(), "the guard");
            }
            Some(label) if found.failure().is_some_and(|it| self.symptoms.match_failure(it)) => {
                found
                    .notes
                    .push(format!("this code has the bug of {}, which is marked as fixed ({label})", self.mode.id));
            }
            Some(_) => {}
        }
        self.session.end(found, &test, |run| run.met);
    }

    /// Runs the recovery of the failure mode.
    #[track_caller]
    fn recover(&self) {
        let run = |sim: &mut Sim, act: bool| {
            let mut x = self.run(self.experiment(sim, Role::Recover { act }));
            assert!(
                x.has_recovery(),
                "{} has `recover` in its attribute but declares no recovery: call `x.recover(trigger, action)` in it",
                self.mode.id
            );
            let new: Vec<Violation> = x.violations().into_iter().filter(|v| x.is_new(v)).collect();
            // The guard is off, so the failure itself occurs.
            let is_symptom = |it: &Violation| self.symptoms.match_violation(it) || it.invariant.has_tag("recovery");
            x.expect_violations(&|it| !act || is_symptom(it) && !new.contains(it));
        };
        let test = |sim: &mut Sim| run(sim, true);
        let mut found = self.session.search().run(test);
        rules::record_trigger(&mut found.ledger, &found.passed, &[]);
        self.compare(&mut found, |sim| run(sim, false), |run| run.met && run.newly_violated, "the action");
        self.session.end(found, &test, |run| run.met);
    }

    /// Records whether some of the same seeds and pins fail without `what`, the guard or the action.
    fn compare(
        &self,
        found: &mut Found,
        without: impl Fn(&mut Sim) + Sync,
        fails: impl Fn(&PassedRun) -> bool,
        what: &str,
    ) {
        let seeds = found.runs().min(self.mode.seeds);
        if self.session.is_single() || seeds == 0 || found.failure().is_some() {
            return;
        }
        let without = self.session.search().seeds(seeds).check(Check::Off).expecting(Some(self.symptoms)).run(without);
        if let Some(failure) = without.failure() {
            let why = || format!("a run without the guard or the action did not finish: {failure}");
            return found.ledger.miss(Obligation::Guard, "", &why);
        }
        rules::record_effect(&mut found.ledger, without.passed_and_pinned().iter().any(fails), without.runs(), what);
        rules::record_same_trigger(&mut found.ledger, &found.passed, &without.passed, what);
        rules::record_same_parts(&mut found.ledger, &without.ledger, Obligation::Disturbances, what);
        if found.ledger.counts(Obligation::Witnesses).next().is_some() {
            rules::record_same_parts(&mut found.ledger, &without.ledger, Obligation::Witnesses, what);
        }
        rules::record_completion(&mut found.ledger, &without.ledger, what);
    }

    /// Returns an experiment that the scenario has not seen yet.
    fn experiment<'a>(&self, sim: &'a mut Sim, role: Role) -> Experiment<'a> {
        let mut x = Experiment::new(sim, format!("{} {}", self.mode.id, self.mode.title), role);
        x.tag("failure_mode", self.mode.id);
        // A failure mode with a guard has none of these keys, and may call `run` to prepare its phases.
        if self.options.is_open || self.options.fixed.is_some() || !self.symptoms.texts.is_empty() {
            x.let_run_replace_phases();
        }
        if role == Role::Repro {
            // The failure may stop the system before it has updated all states. `prevent` reports those that are never updated.
            tumult_scenario::verdict::allow("idle-checks");
            if !self.symptoms.texts.is_empty() {
                x.require_health();
            }
        }
        x
    }

    /// Declares the scenario, and runs it to its end.
    fn run<'a>(&self, mut x: Experiment<'a>) -> Experiment<'a> {
        if let Some(run) = self.standalone {
            run(&mut x);
            return x;
        }
        if self.options.has_slow_threads {
            x.declare_with_slow_threads(self.mode.scenario);
        } else {
            (self.mode.scenario)(&mut x);
        }
        // Without `repro`, nothing else would notice a scenario that returns early.
        assert!(
            self.options.fixed.is_none() || !x.processes().is_empty(),
            "the scenario declares no process, so it checks nothing"
        );
        for process in if x.guarded() && !self.symptoms.texts.is_empty() { x.processes() } else { vec![] } {
            x.inner().with_ledger(|ledger| ledger.meet(Obligation::Witnesses, &x.name(process), 1));
        }
        if x.guarded() && x.has_recovery() && !self.mode.recover {
            let why = || "no test runs the declared recovery: add `recover` to the attribute".to_owned();
            x.inner().with_ledger(|ledger| ledger.miss(Obligation::Check, "x.recover", &why));
        }
        experiments::run(&mut x);
        x
    }
}
