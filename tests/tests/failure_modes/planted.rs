//! Failure modes whose bug `TUMULT_TEST_BUG` switches on, and whose scenario `TUMULT_TEST_CHANGE` varies.

use std::error::Error;
use std::time::Duration;
use std::{fs, thread};

use tumult_sim::check::models::{Counter, CounterInput, CounterOutput};
use tumult_sim::experiments::{Phase, Unit};
use tumult_sim::fault::{Condition, blocking_point};
use tumult_sim::{Experiment, Fault, Verdict, failure_mode, invariant, process, violated};

const SECOND: Duration = Duration::from_secs(1);

fn has_bug() -> bool {
    std::env::var_os("TUMULT_TEST_BUG").is_some()
}

fn change() -> String {
    std::env::var("TUMULT_TEST_CHANGE").unwrap_or_default()
}

/// Nothing is lost.
#[invariant(id = "INV_001")]
fn kept(is_lost: &bool) -> Verdict {
    if *is_lost { violated!("lost") } else { Verdict::Holds }
}

/// Declares a worker that repeats its job after a restart, if it has the bug.
fn worker(x: &mut Experiment<'_>) {
    let (runs, has_bug, has_paper) =
        (x.observe("runs", u8::from(change() == "early symptom")), has_bug(), change() != "other panic");
    let point = if change() == "renamed point" { "done" } else { "ran" };
    let work = move || {
        assert!(has_paper, "out of paper");
        runs.update(|runs| *runs = if has_bug { *runs + 1 } else { 1 });
        assert!(runs.get() == 1, "the job ran {} times", runs.get());
        blocking_point(point);
    };
    let worker = x.client("worker", process::program(work));
    let point = if change() == "misspelled point" { "run" } else { point };
    if !change().ends_with("plan") {
        x.trigger(Fault::kill(worker).on(Condition::point(point)).lasting(SECOND));
    }
    match &*change() {
        "late plan" | "second trigger" => _ = x.trigger_plan("g1 at 9s kill worker for 1s"),
        "fault beside plan" => x.trigger_plan("g1 at 9s kill worker").fault(Fault::pause(worker).at(SECOND)),
        "probe" => _ = x.probe("up", Unit::Ratio, SECOND, || 1.0),
        _ => {}
    }
}

/// A restart repeats the job.
#[ignore = "planted: another test runs it"]
#[failure_mode(id = "FM_4393", open, symptom = ["the job ran # times", "planted.rs"], seeds = 4, schedule = "pct(2)")]
fn known_bug(x: &mut Experiment<'_>) {
    worker(x);
    x.run();
}

/// A restart used to repeat the job.
#[ignore = "planted: another test runs it"]
#[failure_mode(id = "FM_002", fixed = "0.7.12", symptom = "the job ran", seeds = 4)]
fn former_bug(x: &mut Experiment<'_>) -> Result<(), Box<dyn Error>> {
    if change() == "early return" {
        return Ok(());
    }
    worker(x);
    x.try_run()?;
    if change() == "late requirement" {
        x.recovers(SECOND, || false);
    }
    if change() == "error" { Err("no result".into()) } else { Ok(()) }
}

/// A restart in DURING has one of several effects.
#[ignore = "planted: another test runs it"]
#[failure_mode(id = "FM_003", symptom = ["confused", "deadlock", "is still false", "must be linearizable"], seeds = 2)]
fn restart_in_phases(x: &mut Experiment<'_>) {
    let effect = if x.guarded() && !has_bug() { String::new() } else { change() };
    if effect == "witness" {
        x.client("auditor", async { assert!(change().is_empty(), "confused") });
    }
    let (starts, is_lost, is_done) = (x.observe("starts", 0), x.observe("lost", false), x.observe("done", false));
    let (history, phases, seen) = (x.history::<Counter>("likes"), x.phases(), is_done.clone());
    x.always(INV_001, &is_lost);
    x.linearizable(&history, Counter::default());
    x.recovers(5 * SECOND, move || seen.get());
    let work = move || {
        phases.blocking_reached(Phase::During);
        let is_restart = starts.try_update(|starts| std::mem::replace(starts, 1)) == Some(1);
        let has = |name: &str| is_restart && effect.contains(name);
        history.invoke(CounterInput::Read).ok(CounterOutput::Value(has("anomaly").into()));
        is_lost.update(|is_lost| *is_lost = has("violation"));
        blocking_point("started");
        thread::sleep(if has("slow recovery") { 6 * SECOND } else { 4 * SECOND });
        assert!(!has("panic"), "confused");
        is_done.update(|is_done| *is_done = !has("no recovery"));
        while has("deadlock") {
            thread::park();
        }
    };
    let worker = x.client("worker", process::program(work));
    x.trigger(Fault::kill(worker).on(Condition::point("started")).lasting(SECOND));
}

/// One run in 300 loses data.
#[ignore = "planted: another test runs it"]
#[failure_mode(id = "FM_004", violates = [INV_001], seeds = 2)]
fn rare_loss(x: &mut Experiment<'_>) {
    let (is_lost, is_safe) = (x.observe("lost", false), x.guarded() && !has_bug());
    x.always(INV_001, &is_lost);
    x.client("app", async move {
        let is_unlucky = process::random_below(300) == 7;
        is_lost.update(|is_lost| *is_lost = is_unlucky && !is_safe);
    });
}

/// A file is renamed before its contents are durable.
#[ignore = "planted: another test runs it"]
#[failure_mode(id = "FM_005", symptom = "the file is torn", crash_states = 8)]
fn missing_sync(x: &mut Experiment<'_>) {
    let syncs = x.guarded();
    let save = move || {
        assert!(fs::read("/saved").ok().is_none_or(|bytes| bytes == b"whole"), "the file is torn");
        fs::write("/new", "whole")?;
        if syncs {
            fs::File::open("/new")?.sync_all()?;
        }
        fs::rename("/new", "/saved")?;
        fs::File::open("/")?.sync_all()
    };
    x.client("app", process::program(save));
    x.run();
}

/// A restart loses the data that `run` has prepared.
#[failure_mode(id = "FM_006", violates = [INV_001], seeds = 2)]
fn phases_follow_a_preparing_run(x: &mut Experiment<'_>) {
    let (is_lost, is_safe, phases) = (x.observe("lost", false), x.guarded(), x.phases());
    x.always(INV_001, &is_lost);
    let store = x.process("store", move || {
        is_lost.update(|is_lost| *is_lost = phases.current() == Some(Phase::During) && !is_safe);
        std::future::pending::<()>()
    });
    x.client("loader", async {});
    x.trigger(Fault::kill(store).at(SECOND).lasting(SECOND));
    x.run();
}

/// A sleep takes the place of a join.
#[failure_mode(id = "FM_007", symptom = "is not done", faults = ["slow-threads"])]
fn slow_thread_can_be_the_cause(x: &mut Experiment<'_>) {
    let joins = x.guarded();
    let main = move || {
        let helper = thread::spawn(|| fs::write("/done", ""));
        thread::sleep(SECOND / 100);
        if joins {
            helper.join().unwrap().unwrap();
        }
        assert!(fs::exists("/done").unwrap(), "the helper is not done");
    };
    x.client("app", process::program(main));
    x.run();
}
