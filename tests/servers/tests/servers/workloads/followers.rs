//! Clients that begin at followers must reach the leader before the faults do.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpListener;

use tumult_sim::{Observed, Process, Time, time};

use super::templates::declare_store;
use super::*;

/// Declares a server that answers each request with `status`. Returns it with the times of its requests.
fn declare_server(sim: &mut Sim, name: &'static str, status: u16) -> (Process, Observed<Vec<Time>>) {
    let requests = sim.observe(name, vec![]);
    let recorded = requests.clone();
    let main = move || {
        for mut stream in TcpListener::bind("0.0.0.0:80").unwrap().incoming().flatten() {
            if BufReader::new(&stream).lines().map_while(Result::ok).any(|line| line.is_empty()) {
                let now = time::now();
                recorded.update(|times| times.push(now));
                let head = format!("HTTP/1.1 {status} Status\r\nLocation: http://store/\r\nContent-Length: 0\r\n\r\n");
                _ = stream.write_all(head.as_bytes());
            }
        }
    };
    (sim.process(name, program(main).ready_on_port(80)), requests)
}

/// Declares two clients, which begin at the first two `hosts`.
fn declare_clients(sim: &mut Sim, hosts: &[&str]) {
    let addresses = hosts.iter().map(|name| format!("{name}:80"));
    let target = Target::http(addresses, [("add", "PUT /put/{element}/1"), ("read", "GET /keys")]);
    short(Kind::Set).clients(2).declare(sim, target);
}

/// Runs three followers and a leader, which keeps its data in memory and gets the `fault`.
fn run(status: u16, fault: impl Fn(Process) -> Fault) -> Result<(), String> {
    let mut sim = Sim::new(1);
    let hosts = ["f1", "f2", "f3", "store"];
    for name in &hosts[..3] {
        declare_server(&mut sim, name, status);
    }
    let leader = declare_store(&mut sim);
    declare_clients(&mut sim, &hosts);
    sim.fault(fault(leader));
    sim.try_run().map(drop).map_err(|failure| failure.to_string())
}

#[test]
fn leader_behind_followers_fails_only_if_it_loses_data() {
    for status in [307, 400, 503] {
        let failure = run(status, |leader| Fault::restart(leader).at(SECOND)).unwrap_err();
        assert_contains(&failure, &[violation_of(Kind::Set)]);
        assert_eq!(run(status, |leader| Fault::pause(leader).at(SECOND).lasting(SECOND / 2)), Ok(()));
    }
}

#[test]
fn once_writes_succeed_only_a_redirect_moves_a_client_on() {
    for (status, moves_on) in [(301, true), (302, true), (307, true), (308, true), (503, false)] {
        let mut sim = Sim::new(1);
        let (_, requests) = declare_server(&mut sim, "follower", status);
        declare_store(&mut sim);
        declare_clients(&mut sim, &["follower", "store"]);
        sim.run();
        // The last read may begin at the follower too.
        assert_eq!(requests.read(|times| times.len() <= 2), moves_on, "{status}");
    }
}

#[test]
fn client_returns_to_the_leader_after_its_outage() {
    let mut sim = Sim::new(1);
    let (leader, requests) = declare_server(&mut sim, "leader", 200);
    declare_server(&mut sim, "follower", 503);
    declare_clients(&mut sim, &["leader", "follower"]);
    sim.fault(Fault::kill(leader).at(SECOND / 4).lasting(SECOND / 4));
    // This leader stores nothing, so the last read fails the run.
    sim.try_run().unwrap_err();
    let is_after_outage = |time: &Time| (SECOND..2 * SECOND).contains(&time.since_start());
    assert!(requests.read(|times| times.iter().any(is_after_outage)));
}
