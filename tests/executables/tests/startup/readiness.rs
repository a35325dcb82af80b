//! Executables and programs that say when they are ready.

use std::net::{TcpListener, TcpStream};

use tumult_sim::Cause;
use tumult_sim::process::{Command, command, program};

use super::*;

fn store() -> Command {
    command(env!("CARGO_BIN_EXE_store"))
}

/// Runs a client that connects only once. Returns the failure.
fn connect_once(server: Command) -> Option<String> {
    let mut sim = Sim::new(1);
    sim.process("store", server);
    sim.client("client", program(|| TcpStream::connect("store:7000").map(drop)));
    sim.try_run().err().map(|failure| failure.to_string())
}

#[test]
fn client_needs_no_retries_if_the_server_says_when_it_is_ready() {
    assert_contains(&connect_once(store()).expect("the client is too early"), &["refused"]);
    assert_eq!(connect_once(store().ready_on_port(7000)), None);
    assert_eq!(connect_once(store().ready_on_output("listen")), None);
}

#[test]
fn server_that_is_never_ready_fails_with_the_unmet_conditions_and_its_output() {
    let server = store().ready_on_port(7000).ready_on_output("accepting").ready_within(5 * SECOND);
    let expected = "store is not ready after 5s (`ready_within`): it has not printed \"accepting\"; its last output:\n  \
                    listening";
    assert_eq!(connect_once(server).unwrap(), expected);
}

#[test]
fn server_that_exits_fails_at_once_with_its_output() {
    let mut sim = Sim::new(1);
    sim.process("store", command("cat").arg("/etc/store.toml").ready_on_port(7000));
    let failure = sim.try_run().unwrap_err();
    assert!(matches!(failure.cause, Cause::NotReady { .. }) && failure.at.since_start() < SECOND);
    assert_contains(
        &failure.to_string(),
        &["store exited with 1 before it was ready", "/etc/store.toml: No such file"],
    );
}

#[test]
fn server_that_exits_with_a_deep_stack_shows_the_message_above_it() {
    let mut sim = Sim::new(1);
    let script = r"echo no keystore; printf '\tat Main.f%s\n' $(seq 40); exit 1";
    sim.process("store", command("sh").args(["-c", script]).ready_on_port(7000));
    let text = sim.try_run().unwrap_err().to_string();
    assert!(text.contains("no keystore\n  \tat Main.f1\n  \tat Main.f2") && !text.contains("Main.f3"), "{text}");
}

#[tumult_sim::test(seeds = 3)]
fn program_waits_for_its_database_and_the_client_for_both(sim: &mut Sim) {
    sim.process("store", store().ready_on_port(7000));
    let shop = || {
        let _store = TcpStream::connect("store:7000").unwrap();
        std::thread::sleep(SECOND);
        TcpListener::bind("0.0.0.0:80").unwrap().incoming().for_each(drop);
    };
    sim.process("shop", program(shop).ready_on_port(80));
    sim.client("customer", program(|| TcpStream::connect("shop:80").map(drop)));
    sim.run();
}

#[test]
fn readiness_command_runs_on_the_machine_until_it_succeeds() {
    let run = |file: &str| {
        let mut sim = Sim::new(1);
        let server = command("sh").args(["-c", "echo starting; sleep 1; : >/ready; sleep 9"]).ready_within(2 * SECOND);
        sim.process("server", server.ready_on_command(command("cat").arg(file)));
        sim.client("client", || async {});
        sim.try_run().map(|report| report.ended_at().as_secs_f64()).map_err(|failure| failure.to_string())
    };
    assert!(run("/ready").is_ok_and(|seconds| (1.0..1.2).contains(&seconds)));
    let parts = ["`cat` has failed (exit status: 1)", "output:\n  starting\n", "cat: /other: No such file"];
    assert_contains(&run("/other").unwrap_err(), &parts);
}
