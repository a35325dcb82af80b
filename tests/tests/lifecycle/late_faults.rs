//! Faults that ask a process to stop, and are still active when the simulation heals all faults.

use std::time::Duration;

use tumult_sim::fault::{Budget, Signal};
use tumult_sim::journal::ProbeMode;
use tumult_sim::time::{now, sleep};
use tumult_sim::{Experiment, Fault, Observed, Process, Sim, Time, experiment, process};

use super::run;

const SECOND: Duration = Duration::from_secs(1);
const GRACE: Duration = Duration::from_secs(10);
/// A time just before the end of DURING.
const LATE: Duration = Duration::from_millis(4_900);

/// The behaviour of a server after it was asked to stop.
#[derive(Clone, Copy, PartialEq)]
enum Server {
    /// It takes longer than POST to flush its data, and cannot start again without that.
    Slow,
    /// It never exits.
    Deaf,
    /// It flushes as slowly, but cannot start again.
    Broken,
}

#[derive(Clone, Copy, Default)]
struct Status {
    /// The time of the last heartbeat after a restart.
    last_beat: Option<Time>,
    is_flushed: bool,
}

async fn serve(server: Server, status: Observed<Status>) {
    if process::incarnation().0 == 0 {
        process::shutdown_requested().await;
        sleep(if server == Server::Deaf { 100_000 * SECOND } else { 8 * SECOND }).await;
        return status.update(|status| status.is_flushed = true);
    }
    if server == Server::Deaf || server == Server::Slow && status.get().is_flushed {
        loop {
            status.update(|status| status.last_beat = Some(now()));
            sleep(SECOND / 2).await;
        }
    }
}

fn declare(sim: &mut Sim, server: Server) -> (Process, Observed<Status>) {
    let status = sim.observe("status", Status::default());
    let served = status.clone();
    (sim.process("db", move || serve(server, served.clone())), status)
}

/// Declares an experiment in which the server must run again after the faults.
fn must_restart(x: &mut Experiment<'_>, server: Server) -> (Process, Observed<Status>) {
    let (db, status) = declare(x, server);
    let seen = status.clone();
    let silence = move || (now() - seen.get().last_beat.unwrap_or(Time::ZERO)).as_secs_f64();
    x.hypothesis("seconds since the last heartbeat", silence, 0.0..=1.0).only([ProbeMode::After]);
    x.baseline(3 * SECOND).during(5 * SECOND);
    (db, status)
}

#[experiment(seeds = 1)]
fn late_shutdown_keeps_its_grace_period_and_restarts_the_server(x: &mut Experiment<'_>) {
    let (db, _) = must_restart(x, Server::Slow);
    x.trigger(Fault::shutdown(db, GRACE).at(LATE).lasting(11 * SECOND));
}

#[experiment(seeds = 1)]
fn late_shutdown_restarts_a_server_that_never_exits(x: &mut Experiment<'_>) {
    let (db, _) = must_restart(x, Server::Deaf);
    x.trigger(Fault::shutdown(db, GRACE).at(LATE));
}

#[experiment(seeds = 1)]
fn endless_grace_period_does_not_prolong_an_experiment_forever(x: &mut Experiment<'_>) {
    let (db, _) = must_restart(x, Server::Deaf);
    x.trigger(Fault::shutdown(db, 1_000_000 * SECOND).at(LATE));
}

#[experiment(seeds = 1)]
fn late_signal_restarts_the_server_after_its_exit(x: &mut Experiment<'_>) {
    let (db, _) = must_restart(x, Server::Slow);
    x.trigger(Fault::signal(db, Signal::Terminate).at(LATE));
}

#[experiment(seeds = 1)]
fn signal_for_a_paused_server_restarts_it_after_the_pause(x: &mut Experiment<'_>) {
    let (db, _) = must_restart(x, Server::Slow);
    x.trigger([Fault::signal(db, Signal::Terminate).at(2 * SECOND), Fault::pause(db).at(SECOND)]);
}

#[experiment(seeds = 1)]
fn late_upgrade_keeps_its_grace_period(x: &mut Experiment<'_>) {
    let (db, status) = must_restart(x, Server::Slow);
    x.new_release(db, move || serve(Server::Slow, status.clone()));
    x.trigger(Fault::upgrade(db).at(LATE).lasting(GRACE));
}

#[tumult_sim::test(seeds = 1)]
fn time_to_recover_of_a_core_counts_from_the_end_of_its_shutdown(sim: &mut Sim) {
    let (db, status) = declare(sim, Server::Slow);
    sim.fault(Fault::shutdown(db, GRACE).at(LATE));
    sim.budget(Budget::new().quorum(["db"]));
    sim.heal_core(5 * SECOND);
    sim.recovers(SECOND, move || status.get().last_beat.is_some());
    assert_eq!(sim.run().excused(), None);
}

#[ignore = "planted: another test runs it"]
#[experiment(seeds = 1)]
fn planted_server_cannot_restart(x: &mut Experiment<'_>) {
    let (db, _) = must_restart(x, Server::Broken);
    x.trigger(Fault::shutdown(db, GRACE).at(LATE).lasting(11 * SECOND));
}

#[test]
fn server_that_cannot_restart_after_a_late_shutdown_fails() {
    let said = run_planted("late_faults::planted_server_cannot_restart");
    assert!(said.contains("seconds since the last heartbeat"), "{said}");
}

#[ignore = "planted: another test runs it"]
#[tumult_sim::test(seeds = 1)]
fn planted_failure_needs_a_shutdown(sim: &mut Sim) {
    let db = sim.process("db", || async {
        assert_eq!(process::incarnation().0, 0, "the second start fails");
        process::shutdown_requested().await;
    });
    sim.client("user", || sleep(60 * SECOND));
    sim.fault(Fault::shutdown(db, GRACE).at(SECOND).lasting(11 * SECOND));
    sim.run();
}

#[test]
fn shrinking_keeps_a_shutdown_as_long_as_its_grace_period() {
    let said = run_planted("late_faults::planted_failure_needs_a_shutdown");
    assert!(said.contains("the second start fails") && said.contains("1 fault of 1"), "{said}");
}

/// Runs a test that must fail with a report, and returns its output.
fn run_planted(test: &str) -> String {
    let out = tempfile::tempdir().unwrap();
    let said = run(&["--exact", test], &[("TUMULT_OUT", out.path().to_str().unwrap()), ("TUMULT_EXPLAIN", "1m")]);
    assert!(said.contains("1 failed") && said.contains(" REPLAY "), "{said}");
    said
}
