//! Checks whether the histories of clients that share one record are linearizable.

use std::time::Duration;

use tumult_invariants::{RecordId, WriteAnswer};
use tumult_sim::check::models::{Register, RegisterInput, RegisterOutput};
use tumult_sim::history::History;
use tumult_sim::process::{random_below, random_duration};
use tumult_sim::time::sleep;
use tumult_sim::{Cause, Fault, Sim};

use super::super::{Connector, Federation, NewRecord};

/// Number of clients, and of operations of each.
const CLIENTS: u64 = 3;
const OPERATIONS: u64 = 12;
const MS: Duration = Duration::from_millis(1);

/// Reads and writes the shared record through random nodes. Each write has its own value, and is sent once.
async fn client(connector: Connector, id: u64, history: History<Register<u64>>, quorum: bool) {
    let client = connector.without_retries().connect().await.unwrap();
    for n in 0..OPERATIONS {
        sleep(random_duration(Duration::ZERO, 30 * MS)).await;
        let node = random_below(3) as usize;
        if random_below(2) == 0 {
            let value = 1 + id * OPERATIONS + n;
            client.use_node(node);
            let (namespace, title, content) = ("shared".into(), "register".into(), value.to_string());
            let write = history.invoke(RegisterInput::Write(value));
            match client.write(NewRecord { id: RecordId(value), namespace, title, content }).await.answer {
                WriteAnswer::Created => write.ok(RegisterOutput::Written),
                WriteAnswer::Refused => write.fail(),
                WriteAnswer::QuorumNotMet | WriteAnswer::Silence => drop(write),
            }
        } else {
            let read = history.invoke(RegisterInput::Read);
            let record = if quorum {
                client.read_quorum(node, "shared", "register").await
            } else {
                client.read_local(node, "shared", "register").await
            };
            if let Some(record) = record {
                read.ok(RegisterOutput::Value(record.map_or(0, |record| record.content.parse().unwrap())));
            }
        }
    }
}

/// Declares the clients, a partition and a crash, and requires that the history is linearizable.
fn declare(sim: &mut Sim, quorum: bool) {
    let federation = Federation::new(3).install_in(sim);
    let history = sim.history("register");
    sim.linearizable(&history, Register { initial: 0 });
    for id in 0..CLIENTS {
        let (connector, history) = (federation.connector(), history.clone());
        sim.client(&format!("client-{id}"), move || client(connector.clone(), id, history.clone(), quorum));
    }
    let (first, others) = federation.nodes().split_at(1);
    sim.fault(Fault::partition(&[first, others]).at(60 * MS).lasting(500 * MS));
    sim.fault(Fault::kill(federation.node(1)).on(federation.mid_write(1).nth(2)).lasting(300 * MS));
}

#[tumult_sim::test(seeds = 100)]
fn quorum_reads_are_linearizable(sim: &mut Sim) {
    declare(sim, true);
    sim.run();
}

#[test]
fn local_reads_return_stale_values_and_the_checker_finds_them() {
    let is_stale = |seed: &u64| {
        let mut sim = Sim::new(*seed);
        declare(&mut sim, false);
        match sim.try_run() {
            Ok(_) => false,
            Err(failure) => match failure.cause {
                Cause::Violation { id: "register", .. } => true,
                _ => panic!("seed {seed}: {failure}"),
            },
        }
    };
    assert!((0..20).any(|seed| is_stale(&seed)), "none of 20 seeds has a stale read");
}
