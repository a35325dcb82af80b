//! The example of docs/testing-executables.md: its test finds the defect of the service, and accepts the repair.

use std::io::{self, Read};
use std::net::TcpStream;
use std::time::Duration;
use tumult_sim::fault::{FaultKind, Profile};
use tumult_sim::{Sim, process};

// The page does not show this line: another test runs the test that fails.
#[ignore = "it finds the defect"]
#[tumult_sim::test(seeds = 50)]
fn each_ticket_is_sold_once(sim: &mut Sim) {
    sim.process("tickets", process::command(env!("CARGO_BIN_EXE_tickets")));
    sim.client("customer", process::program(customer));
    let kinds = [FaultKind::Kill, FaultKind::Partition, FaultKind::PowerLoss];
    sim.draw_faults(Profile::default().only(kinds).spare("customer"), Duration::from_secs(60));
    sim.run();
}

fn customer() {
    let mut tickets = vec![];
    while tickets.len() < 30 {
        if let Ok(ticket) = buy() {
            assert!(!tickets.contains(&ticket), "a ticket was sold twice");
            tickets.push(ticket);
        }
        std::thread::sleep(Duration::from_secs(2));
    }
}

fn buy() -> io::Result<u64> {
    let (mut stream, mut ticket) = (TcpStream::connect("tickets:7000")?, [0; 8]);
    stream.set_read_timeout(Some(Duration::from_secs(1)))?;
    stream.read_exact(&mut ticket)?;
    Ok(u64::from_be_bytes(ticket))
}

#[test]
fn test_of_the_page_finds_the_defect() {
    let (passed, output) = super::child::run("guide::each_ticket_is_sold_once", &[("TUMULT_EXPLAIN", "1s")]);
    assert!(!passed);
    super::assert_contains(&output, &["customer panicked: a ticket was sold twice", "REPLAY"]);
}

#[tumult_sim::test(seeds = 10)]
fn repaired_service_sells_each_ticket_once(sim: &mut Sim) {
    sim.process("tickets", process::command(env!("CARGO_BIN_EXE_durable-tickets")));
    sim.client("customer", process::program(customer));
    let kinds = [FaultKind::Kill, FaultKind::Partition, FaultKind::PowerLoss];
    sim.draw_faults(Profile::default().only(kinds).spare("customer"), Duration::from_secs(60));
    sim.run();
}
