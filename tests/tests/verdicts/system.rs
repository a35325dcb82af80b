//! One small system as a test, an experiment and a failure mode. The variable `SABOTAGE` breaks the system or disconnects a
//! declaration, and `DELAY_MS` varies the timing.

use std::future::pending;
use std::process::ExitCode;
use std::time::Duration;

use tumult_sim::experiments::{Phase, Phases, Unit};
use tumult_sim::fault::{Condition, FaultKind, Profile, point};
use tumult_sim::time::{now, sleep};
use tumult_sim::{
    Experiment, Fault, Observed, Sim, Verdict, experiment, failure_mode, invariant, process, verdict, violated,
};

const SECOND: Duration = Duration::from_secs(1);

/// The job runs at most once.
#[invariant(id = "INV_001")]
fn once(runs: &u32) -> Verdict {
    if *runs <= 1 { Verdict::Holds } else { violated!("{runs} runs") }
}

/// No receipt is pending.
#[invariant(id = "INV_002")]
fn idle(is_pending: &bool) -> Verdict {
    if *is_pending { violated!("still pending") } else { Verdict::Holds }
}

pub(crate) fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok()
}

pub(crate) fn has(sabotage: &str) -> bool {
    variable("SABOTAGE").as_deref() == Some(sabotage)
}

pub(crate) fn delay() -> Duration {
    Duration::from_millis(variable("DELAY_MS").map_or(100, |ms| ms.parse().unwrap()))
}

/// Declares the system, and returns the fault that makes the worker repeat its job unless it `is_guarded`.
fn declare(sim: &mut Sim, is_guarded: bool, phases: Option<Phases>) -> Fault {
    variable("ALLOW").inspect(|problem| verdict::allow(problem));
    let (runs, receipt, unused) = (sim.observe("runs", 0), sim.observe("receipt", false), sim.observe("unused", false));
    if !(has("unchecked") || is_guarded && has("unchecked guard")) {
        sim.always(INV_001, &runs);
    }
    let deadline = if has("endless deadline") { 1_000_000 * SECOND } else { 100 * SECOND };
    sim.eventually(INV_002, if has("other state") { &unused } else { &receipt }, deadline);
    let for_worker = receipt.clone();
    let worker = sim.client("worker", move || work(runs.clone(), for_worker.clone(), is_guarded, phases.clone()));
    // It meets its deadline after the last client, and after the last phase.
    sim.process("mailer", move || {
        let receipt = receipt.clone();
        async move {
            sleep(80 * SECOND).await;
            receipt.update(|is_pending| *is_pending = has("lost receipt") || has("endless deadline"));
        }
    });
    declare_servers(sim);
    Fault::kill(worker).on(Condition::point(if has("misspelled point") { "run" } else { "ran" })).lasting(delay())
}

async fn work(runs: Observed<u32>, receipt: Observed<bool>, is_guarded: bool, phases: Option<Phases>) {
    assert!(std::panic::catch_unwind(|| panic!("handled")).is_err());
    if tumult_sim::buggify!("slow start") {
        sleep(SECOND).await;
    }
    tumult_sim::sometimes!("many runs", runs.get() > 99);
    verdict::record_write("log in", Ok(()));
    if has("early violation") {
        runs.update(|runs| *runs += 2);
    }
    match phases {
        Some(phases) => phases.reached(Phase::During).await,
        None => sleep(10 * SECOND).await,
    }
    if is_guarded && runs.get() > 0 {
        while has("livelock") {
            sleep(SECOND).await;
        }
        return if has("deadlock") {
            pending::<()>().await;
        };
    }
    if has("needless trigger") {
        runs.update(|runs| *runs += 1);
    }
    if has("violation without the trigger") && process::random_below(4) == 0 {
        return runs.update(|runs| *runs += 2);
    }
    runs.update(|runs| *runs += 1);
    receipt.update(|is_pending| *is_pending = true);
    verdict::record_write("job", if has("wrong address") { Err(&404) } else { Ok(()) });
    point("ran").await;
}

fn declare_servers(sim: &mut Sim) {
    let (panics, exits) = (has("panicking task"), has("bad release"));
    let serve = async move || {
        assert!(std::panic::catch_unwind(|| panic!("handled")).is_err());
        tokio::spawn(async move { assert!(!panics, "planted") });
        pending::<()>().await;
    };
    let server = sim.process("server", process::tokio(serve));
    sim.new_release(server, process::program(move || std::process::exit(exits.into())));
    if !has("no upgrade") {
        sim.fault(Fault::upgrade(server).at(if has("late fault") { 1000 * SECOND } else { delay() }));
    }
    let code = ExitCode::from(u8::from(has("exit code")));
    sim.process("tool", async move || code);
    let others: Vec<String> = sim.processes().into_iter().map(|process| sim.name(process)).collect();
    sim.process("cache", pending::<()>);
    let kinds = [FaultKind::Kill].into_iter().chain(has("useless kind").then_some(FaultKind::DiskBitRot));
    let kills = Profile::default().only(kinds).every(if has("rare faults") { 9_000_000 * SECOND } else { delay() });
    sim.draw_faults(others.into_iter().fold(kills, Profile::spare), 5 * SECOND);
}

fn declare_experiment(x: &mut Experiment<'_>, is_guarded: bool) {
    x.client("load", || async {
        while now().since_start() < 200 * SECOND {
            sleep(delay()).await;
        }
    });
    // The phases take longer, which is no reason to fail.
    x.time_limit(20 * SECOND);
    let phases = x.phases();
    let trigger = declare(x, is_guarded, Some(phases.clone()));
    if !is_guarded && has("unguarded fault") {
        let mailer = x.process_named("mailer");
        x.fault(Fault::pause(mailer).at(SECOND).lasting(SECOND));
    }
    if has("unused recovery") {
        x.recover(trigger.clone(), async || {});
    }
    x.trigger(if is_guarded && has("gentler trigger") { trigger.lasting(delay() / 2) } else { trigger });
    let is_slow = has("slow recovery") && x.seed().0.is_multiple_of(2);
    let is_degraded = move || is_slow && now().since_start() > 20 * SECOND;
    x.probe("up", Unit::Ratio, SECOND / 2, move || {
        (!has("empty probe")).then(|| f64::from(!is_degraded() && !has("dead probe")))
    })
    .availability();
    if !has("empty probe") {
        x.recovery_target(SECOND);
    }
    let is_up = move || !(has("down") || has("outage") && phases.current() >= Some(Phase::During));
    x.hypothesis("it is up", is_up, true);
}

#[tumult_sim::test(seeds = 16)]
fn test(sim: &mut Sim) {
    sim.buggify(true);
    let fault = declare(sim, true, None);
    sim.fault(fault);
    if has("silent replicas") {
        sim.replicas_converge(SECOND, ["server", "cache"]);
    }
    let standby = sim.process("standby", pending::<()>);
    sim.fault(Fault::kill(standby).at(2 * SECOND).lasting(if has("late restart") { 99 * SECOND } else { SECOND }));
    // A test that draws its own faults cannot know which of them take effect.
    if sim.seed().0.is_multiple_of(2) {
        sim.fault(Fault::kill(standby).on(Condition::point("ran").nth(9)));
    }
    let spare = sim.observe("spare", 2);
    sim.time_limit(60 * SECOND);
    sim.run();
    if has("unchecked") {
        sim.at_end(INV_001, &spare);
    }
}

#[experiment(seeds = 16)]
fn experiment(x: &mut Experiment<'_>) {
    declare_experiment(x, true);
}

/// A restart repeats the job.
#[failure_mode(id = "FM_001", violates = [INV_001], seeds = 16, spec = "spec.md")]
fn repeated_job(x: &mut Experiment<'_>) {
    declare_experiment(x, x.guarded() || has("no bug"));
}

#[test]
fn deadline_that_is_declared_after_the_last_change_is_decided() {
    for is_pending in [false, true] {
        let mut sim = Sim::new(1);
        let receipt = sim.observe("receipt", is_pending);
        sim.run_for(SECOND);
        sim.eventually(INV_002, &receipt, SECOND);
        assert_eq!(sim.try_run().is_err(), is_pending);
    }
}
