//! `docs/systems/quorum-survival.md`: the number of failures that a federation of each size survives. The table is
//! generated from runs, beside the values that theory predicts. A test compares the page with the file.

use std::fmt::Write as _;
use std::time::Duration;

use tumult_invariants::{Conclusion, RecordId};
use tumult_models::quorum::{Connector, Federation, Handle, note};
use tumult_sim::time::sleep;
use tumult_sim::{Fault, Process, Sim};

use crate::page::is_fresh;

const S: Duration = Duration::from_secs(1);

/// Returns a simulation with an installed federation.
fn federation(nodes: usize, quorum: usize) -> (Sim, Handle) {
    let mut sim = Sim::new((nodes * 10 + quorum) as u64);
    let federation = Federation::new(nodes).quorum(quorum).install_in(&mut sim);
    (sim, federation)
}

/// Adds a client that sends one write to `node`, once. Its output is whether the write was accepted.
fn write(sim: &mut Sim, federation: &Handle, node: usize) -> Process {
    let connector = federation.connector();
    sim.client(&format!("writer-{node}"), move || {
        let connector: Connector = connector.clone().without_retries();
        async move {
            sleep(S / 10).await;
            let client = connector.connect().await.expect("the process runs");
            client.use_node(node);
            client.write(note(RecordId(node as u64), "writer")).await.conclusion == Conclusion::Written
        }
    })
}

/// Returns whether a write is accepted while the last `down` nodes are down.
fn accepts(nodes: usize, quorum: usize, down: usize) -> bool {
    let (mut sim, federation) = federation(nodes, quorum);
    federation.nodes()[nodes - down..].iter().for_each(|node| sim.fault(Fault::kill(*node)));
    let client = write(&mut sim, &federation, 0);
    *sim.run().output::<bool>(client).expect("the client has finished")
}

/// Writes a record while the network isolates all nodes but the first `quorum`, so that the record has as few copies as
/// possible. Then `down` of the nodes that have it go down. Reads the other nodes, those without a copy first, and
/// returns how many it had to read to find the record; `None` if no node has it.
fn reads(nodes: usize, quorum: usize, down: usize) -> Option<usize> {
    let (mut sim, federation) = federation(nodes, quorum);
    federation.nodes()[quorum..].iter().for_each(|node| sim.fault(Fault::isolate(*node).lasting(3 * S)));
    federation.nodes()[..down].iter().for_each(|node| sim.fault(Fault::kill(*node).at(3 * S)));
    write(&mut sim, &federation, 0);
    let connector = federation.connector();
    let reader = sim.client("reader", move || {
        let connector = connector.clone();
        async move {
            sleep(3 * S + S / 10).await;
            let client = connector.connect().await.expect("the process runs");
            let title = note(RecordId(0), "").title;
            for node in (down..nodes).rev() {
                if client.read_local(node, "notes", &title).await.flatten().is_some() {
                    return Some(nodes - node);
                }
            }
            None
        }
    });
    *sim.run().output::<Option<usize>>(reader).expect("the client has finished")
}

/// Returns whether both halves of a partition accept writes.
fn splits(nodes: usize, quorum: usize) -> bool {
    if nodes < 2 {
        return false;
    }
    let (mut sim, federation) = federation(nodes, quorum);
    let (one, other) = federation.nodes().split_at(nodes / 2);
    sim.fault(Fault::partition(&[one, other]));
    let clients = [write(&mut sim, &federation, 0), write(&mut sim, &federation, nodes - 1)];
    let report = sim.run();
    clients.iter().all(|client| *report.output::<bool>(*client).expect("the client has finished"))
}

/// Returns the largest number of failures up to which `survives` is true.
fn most(nodes: usize, survives: impl Fn(usize) -> bool) -> usize {
    (0..=nodes).take_while(|down| survives(*down)).count().saturating_sub(1)
}

/// The number of failures that a federation survives.
#[derive(Debug, PartialEq)]
struct Survival {
    /// Nodes to read until the write is found.
    read: usize,
    /// Nodes that can be down while writes continue.
    down: usize,
    /// Copies that can be lost while the write survives.
    lost: usize,
    /// Whether both halves of a partition accept writes.
    splits: bool,
}

impl Survival {
    fn measured(nodes: usize, quorum: usize) -> Self {
        Self {
            read: reads(nodes, quorum, 0).expect("the write was accepted"),
            down: most(nodes, |down| accepts(nodes, quorum, down)),
            lost: most(nodes, |down| reads(nodes, quorum, down).is_some()),
            splits: splits(nodes, quorum),
        }
    }

    /// Returns the values of the theory: W + R > N, and two disjoint quorums need 2 W nodes.
    fn predicted(nodes: usize, quorum: usize) -> Self {
        Self { read: nodes - quorum + 1, down: nodes - quorum, lost: quorum - 1, splits: 2 * quorum <= nodes }
    }
}

fn text() -> String {
    let mut text = String::from(
        "# Failures that a quorum survives\n\n\
         Generated by `TUMULT_BLESS=1 cargo test -p tumult-failure-modes survival`; a test fails if it is outdated.\n\n\
         Each cell has the result of runs of the [quorum writer](quorum-writer.md) with N nodes and the write quorum W, \
         and after the slash the prediction of the formula in the heading.\n\n\
         | N | W | nodes to read until the write is found, R (W + R > N) | nodes down, writes continue (N − W) | copies \
         lost, the write survives (W − 1) | both halves of a partition accept writes (2 W ≤ N) |\n\
         |---|---|---|---|---|---|\n",
    );
    let word = |splits| if splits { "yes" } else { "no" };
    for nodes in 1..=7 {
        for quorum in 1..=nodes {
            let (is, should) = (Survival::measured(nodes, quorum), Survival::predicted(nodes, quorum));
            assert_eq!(is, should, "N = {nodes}, W = {quorum}");
            writeln!(
                text,
                "| {nodes} | {quorum} | {} / {} | {} / {} | {} / {} | {} / {} |",
                is.read,
                should.read,
                is.down,
                should.down,
                is.lost,
                should.lost,
                word(is.splits),
                word(should.splits),
            )
            .expect("a string has room");
        }
    }
    text
}

#[test]
fn survival_page_is_up_to_date() {
    is_fresh("../docs/systems/quorum-survival.md", "survival", &text());
}
