//! Tests of a whole experiment: a probe checks that a server makes progress, and a fault pauses the server in DURING.

use std::time::Duration;

use super::{Estimate, Experiment, ExperimentInternals as _, Role, RollbackPolicy, Unit, run};
use crate::fault::Fault;
use crate::invariant::{Invariant, InvariantInfo, Verdict};
use crate::sim::{RunOutcome, RunServices, Sim, SimConfig, run_once};
use crate::violated;
use tumult_base::Seed;
use tumult_journal::{ActionStatus, ExitKind, Journal, Outcome, Phase, ProbeMode, Status};
use tumult_runtime::time::sleep;

static INFO: InvariantInfo = InvariantInfo {
    id: "INV_990",
    title: "beats go on",
    tags: &["data"],
    name: "beats",
    module: "test",
    file: file!(),
    line: line!(),
};
const BEATS: Invariant<u64> =
    Invariant { info: &INFO, check: |beats| if *beats < 1000 { Verdict::Holds } else { violated!("{beats} beats") } };

fn experiment(x: &mut Experiment<'_>, fault: impl Fn(crate::sim::Process) -> Option<Fault>) {
    let beats = x.observe("beats", 0_u64);
    x.always(BEATS, &beats);
    let counts = beats.clone();
    let server = x.process("server", move || {
        let beats = counts.clone();
        async move {
            loop {
                sleep(Duration::from_millis(50)).await;
                beats.update(|n| *n += 1);
            }
        }
    });
    let (reads, last) = (beats.clone(), std::cell::Cell::new(0));
    x.estimate(Estimate::full_outage().recovery_s(1.0).confidence(0.9).because("one process"));
    // 1 if the server has made progress since the last sample.
    x.probe("alive", Unit::Ratio, Duration::from_millis(100), move || {
        let now = reads.get();
        Some(if last.replace(now) < now { 1.0 } else { 0.0 })
    })
    .availability()
    .tolerance(0.0);
    x.baseline(Duration::from_secs(5)).during(Duration::from_secs(5));
    if let Some(fault) = fault(server) {
        x.trigger(fault);
    }
}

fn once(config: SimConfig, test: &dyn Fn(&mut Sim)) -> RunOutcome {
    run_once(config, RunServices::default(), test).expect("the test needs no child process")
}

fn journal(fault: impl Fn(crate::sim::Process) -> Option<Fault>) -> Journal {
    let config = SimConfig { seed: Seed(7), ..SimConfig::default() };
    let outcome = once(config, &|sim: &mut Sim| {
        let mut x = Experiment::new(sim, "beats", Role::Plain);
        experiment(&mut x, &fault);
        run(&mut x);
    });
    assert_eq!(outcome.failure, None);
    *outcome.journal.unwrap()
}

#[test]
fn pause_is_recorded_in_all_phases() {
    let j = journal(|server| Some(Fault::pause(server).at(Duration::from_secs(1)).lasting(Duration::from_secs(10))));
    assert_eq!(j.status, Status::Completed);
    assert_eq!(j.phases.iter().map(|p| p.phase).collect::<Vec<_>>(), [Phase::Baseline, Phase::During, Phase::Post]);
    let baseline = j.baseline.as_ref().unwrap();
    assert_eq!((baseline.probes[0].mean, baseline.probes[0].samples), (Some(1.0), 50));
    let during = j.during.as_ref().unwrap();
    // The pause begins 1 s into DURING: 10 samples up, 40 down.
    assert_eq!(during.probes[0].threshold_breaches, 40);
    assert_eq!(during.probes[0].onset_epoch_ns.unwrap() - j.started_at_ns, 6_100_000_000);
    assert_eq!(during.outcome, Some(Outcome::FullOutage));
    let post = j.post.as_ref().unwrap();
    assert!(post.fully_recovered);
    assert_eq!(post.recovery_duration_s, Some(0.1));
    assert_eq!(post.data_integrity_verified, Some(true));
    let fault = &j.faults[0];
    assert!(fault.met && fault.fault.starts_with("t1 at 6.000s pause server"), "{fault:?}");
    assert_eq!(fault.rolled_back_epoch_ns, Some(post.rollback_epoch_ns));
    let analysis = j.analysis.as_ref().unwrap();
    assert_eq!(analysis.estimate_outcome_match, Some(true));
    assert!(analysis.resilience_score.unwrap() < 1.0);
}

#[test]
fn journal_lists_each_incarnation_with_its_exit() {
    let j = journal(|server| Some(Fault::kill(server).at(Duration::from_secs(1)).lasting(Duration::from_secs(2))));
    let incarnations = |j: &Journal| -> Vec<_> {
        let at = |ns: i64| (ns - j.started_at_ns) / 1_000_000;
        let incarnations = j.lives.iter().flatten().map(|life| {
            (life.process.clone(), life.incarnation, at(life.started_at_ns), life.ended_at_ns.map(at), life.exit)
        });
        incarnations.collect()
    };
    let first = ("server".to_owned(), 0, 0, Some(6000), Some(ExitKind::Killed));
    assert_eq!(incarnations(&j), [first, ("server".to_owned(), 1, 8000, None, None)]);
    let (j, failure) = journal_of(|x| {
        let fragile = x.process("fragile", async || {
            sleep(Duration::from_millis(7)).await;
            assert!(std::hint::black_box(false), "planted");
        });
        x.survives_panic(fragile);
        x.process("brief", || sleep(Duration::from_millis(5)));
    });
    assert_eq!(failure, None);
    let ends: Vec<_> = incarnations(&j).into_iter().map(|(name, _, _, end, exit)| (name, end, exit)).collect();
    assert_eq!(ends[1], ("fragile".to_owned(), Some(7), Some(ExitKind::Panicked)));
    assert_eq!(ends[2], ("brief".to_owned(), Some(5), Some(ExitKind::Finished)));
}

#[test]
fn run_without_a_fault_has_no_impact() {
    let j = journal(|_| None);
    assert_eq!(j.during.as_ref().unwrap().outcome, Some(Outcome::NoImpact));
    assert_eq!(j.post.as_ref().unwrap().recovery_duration_s, Some(0.0));
    assert_eq!(j.verify.violations, 0);
    assert!(j.verify.checks > 100);
}

#[test]
fn same_seed_produces_identical_journals() {
    let pause = |p| Some(Fault::pause(p).at(Duration::from_secs(1)));
    assert_eq!(journal(pause).to_json().unwrap(), journal(pause).to_json().unwrap());
    assert_ne!(journal(pause).to_json().unwrap(), journal(|_| None).to_json().unwrap());
}

#[test]
fn run_continues_after_a_violation() {
    let config = SimConfig { seed: Seed(7), ..SimConfig::default() };
    let outcome = once(config, &|sim: &mut Sim| {
        let mut x = Experiment::new(sim, "beats", Role::Plain);
        experiment(&mut x, |_| None);
        // With twenty beats a second, the limit of 1000 is reached after 50 s.
        x.baseline(Duration::from_secs(40)).during(Duration::from_secs(30));
        run(&mut x);
    });
    let j = outcome.journal.unwrap();
    assert_eq!((j.status, j.verify.violated.len()), (Status::Deviated, 1));
    assert_eq!(outcome.violations[0].invariant.id, "INV_990");
    assert!((j.duration_s - 110.0).abs() < 1e-9, "{}", j.duration_s);
    assert_eq!(j.post.as_ref().unwrap().data_loss_detected, Some(true));
}

/// Returns the journal of an experiment without a fault, to which `declare` adds, and its failure.
fn journal_of(declare: impl Fn(&mut Experiment<'_>)) -> (Journal, Option<String>) {
    let config = SimConfig { seed: Seed(7), ..SimConfig::default() };
    let outcome = once(config, &|sim: &mut Sim| {
        let mut x = Experiment::new(sim, "beats", Role::Plain);
        experiment(&mut x, |_| None);
        declare(&mut x);
        run(&mut x);
    });
    (*outcome.journal.unwrap(), outcome.failure.map(|failure| failure.to_string()))
}

#[test]
fn hypothesis_that_fails_before_the_fault_aborts_the_experiment() {
    let (j, failure) = journal_of(|x| {
        x.hypothesis("is up", || false, true);
        x.rollback_action("reroute", async || {});
    });
    assert_eq!((j.status, j.phases.len(), j.during), (Status::Aborted, 1, None));
    assert_eq!(j.rollback_results[0].status, ActionStatus::Skipped);
    assert!(failure.unwrap().contains("(before the faults) is up"));
    let (j, failure) = journal_of(|x| {
        // The first hypothesis would fail if it were checked in any mode.
        x.hypothesis("is up", || false, true).only([]);
        x.hypothesis("is up", || "up", "up");
    });
    assert_eq!((j.status, j.hypotheses[0].checks.len(), failure), (Status::Completed, 0, None));
    assert_eq!(j.hypotheses[1].held(ProbeMode::Continuous), Some(true));
}

#[test]
fn experiment_fails_if_an_action_times_out_or_panics() {
    for (seconds, error) in [(1, None), (60, Some("had not finished after 3s"))] {
        let (j, failed) = journal_of(|x| {
            x.action("load", Duration::from_secs(2), move || sleep(Duration::from_secs(seconds)));
        });
        let action = &j.method_results[0];
        assert_eq!(action.started_at_ns - j.started_at_ns, 7_000_000_000, "two seconds into DURING");
        match error {
            None => assert_eq!((j.status, action.status, failed), (Status::Completed, ActionStatus::Succeeded, None)),
            Some(error) => {
                assert_eq!((j.status, action.status), (Status::Failed, ActionStatus::Failed));
                assert!(action.error.as_ref().unwrap().contains(error), "{action:?}");
                assert!(failed.unwrap().contains("the action `load` failed"));
            }
        }
    }
    let (j, failed) = journal_of(|x| {
        x.action("load", Duration::ZERO, async || assert!(std::hint::black_box(false), "planted"));
    });
    assert_eq!(j.status, Status::Failed);
    assert!(failed.unwrap().contains("its process ended"));
}

#[test]
fn rollback_action_that_times_out_fails_and_the_next_one_still_runs() {
    let (j, failed) = journal_of(|x| {
        x.rollback(RollbackPolicy::Always);
        x.rollback_action("slow", || sleep(Duration::from_secs(60)));
        x.rollback_action("quick", async || Ok::<_, String>(7));
    });
    let statuses: Vec<_> = j.rollback_results.iter().map(|r| r.status).collect();
    assert_eq!((j.status, statuses), (Status::Failed, vec![ActionStatus::Failed, ActionStatus::Succeeded]));
    assert!(failed.unwrap().contains("the rollback `slow` failed: it had not finished after 10s"));
}

#[test]
fn phases_begin_when_the_processes_are_ready() {
    let run_with = |startup: u64| {
        let outcome = once(SimConfig::default(), &|sim: &mut Sim| {
            let is_ready = sim.observe("ready", false);
            let seen = is_ready.clone();
            let slow = sim.process("slow", async move || {
                sleep(Duration::from_secs(startup)).await;
                is_ready.update(|is_ready| *is_ready = true);
            });
            sim.ready_when(slow, move || seen.get());
            let mut x = Experiment::new(sim, "beats", Role::Plain);
            experiment(&mut x, |server| Some(Fault::pause(server).lasting(Duration::from_secs(1))));
            run(&mut x);
        });
        let injected = outcome.faults[0].injected_at.unwrap().since_start();
        (
            injected.as_secs() - startup,
            outcome.ended_at.since_start().as_secs() - startup,
            outcome.journal.unwrap().status,
        )
    };
    assert_eq!(run_with(20), run_with(0));
}
