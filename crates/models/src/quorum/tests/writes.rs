//! Writes with and without faults.

use std::time::Duration;

use tumult_invariants::{Conclusion, RecordId};
use tumult_sim::{Bytes, Fault, Sim};

use super::super::{Connector, Federation, Handle, Written, note};

const MS: Duration = Duration::from_millis(1);
const S: Duration = Duration::from_secs(1);

/// Writes `count` records sequentially, then waits for `rest`.
async fn write(connector: Connector, count: u64, rest: Duration) -> Vec<Written> {
    // The nodes need a moment to read their logs.
    tumult_sim::time::sleep(100 * MS).await;
    let client = connector.connect().await.unwrap();
    let mut results = vec![];
    for n in 1..=count {
        results.push(client.write(note(RecordId(n), "client")).await);
    }
    tumult_sim::time::sleep(rest).await;
    results
}

fn run(sim: &mut Sim, federation: &Handle, count: u64) -> Vec<Written> {
    let connector = federation.connector();
    let client = sim.client("client", move || write(connector.clone(), count, 12 * S));
    sim.run().output::<Vec<Written>>(client).unwrap().clone()
}

fn accepted(results: &[Written]) -> usize {
    results.iter().filter(|w| w.conclusion == Conclusion::Written).count()
}

#[tumult_sim::test(seeds = 20)]
fn writes_without_faults_succeed_at_the_first_request(sim: &mut Sim) {
    let federation = Federation::new(3).install_in(sim);
    let results = run(sim, &federation, 20);
    assert!(results.iter().all(|w| w.conclusion == Conclusion::Written && w.requests == 1), "{results:?}");
}

#[tumult_sim::test(seeds = 20)]
fn single_node_accepts_writes(sim: &mut Sim) {
    let federation = Federation::new(1).install_in(sim);
    assert_eq!(accepted(&run(sim, &federation, 5)), 5);
}

#[tumult_sim::test(seeds = 20)]
fn client_uses_another_node_when_its_node_is_killed(sim: &mut Sim) {
    let federation = Federation::new(3).install_in(sim);
    sim.fault(Fault::kill(federation.node(0)).on(federation.mid_write(0).nth(5)).lasting(9 * S));
    let results = run(sim, &federation, 20);
    assert_eq!(accepted(&results), 20);
    assert_eq!(results.iter().filter(|w| w.requests > 1).count(), 1);
}

#[tumult_sim::test(seeds = 20)]
fn write_without_a_quorum_gets_a_503_and_succeeds_later(sim: &mut Sim) {
    let federation = Federation::new(3).install_in(sim);
    let others = federation.nodes()[1..].to_vec();
    let cut = Fault::partition(&[&federation.nodes()[..1], &others]);
    sim.fault(cut.on(federation.mid_write(0).nth(3)).lasting(500 * MS));
    let results = run(sim, &federation, 10);
    assert_eq!(accepted(&results), 10);
    assert_eq!(results[2].requests, 2, "{results:?}");
}

#[tumult_sim::test(seeds = 20)]
fn acknowledged_records_survive_a_power_loss_of_all_nodes(sim: &mut Sim) {
    let federation = Federation::new(3).install_in(sim);
    for node in federation.nodes() {
        sim.fault(Fault::power_loss(*node).on(federation.mid_write(0).nth(5)).lasting(S));
    }
    assert_eq!(accepted(&run(sim, &federation, 10)), 10);
}

/// `INV_103` fails if the copies take longer than the sync interval and one round trip.
#[tumult_sim::test(seeds = 20)]
fn isolated_node_catches_up_within_the_sync_interval(sim: &mut Sim) {
    let interval = [2, 10, 30][(sim.seed().0 % 3) as usize] * S;
    let federation = Federation::new(3).sync_every(interval).install_in(sim);
    sim.fault(Fault::isolate(federation.node(2)).lasting(5 * S));
    let connector = federation.connector();
    let client = sim.client("client", move || {
        let connector = connector.clone();
        async move {
            let results = write(connector.clone(), 20, 5 * S + interval + S).await;
            let client = connector.connect().await.unwrap();
            (accepted(&results), client.list(2, "notes").await.map(|records| records.len()))
        }
    });
    assert_eq!(sim.run().output::<(usize, Option<usize>)>(client), Some(&(20, Some(20))));
}

#[tumult_sim::test(seeds = 20)]
fn repeated_write_gets_a_503_while_the_first_is_in_flight(sim: &mut Sim) {
    let federation = Federation::new(3).install_in(sim);
    for node in &federation.nodes()[1..] {
        sim.fault(Fault::disk_slow(*node, 200 * MS).at(50 * MS).lasting(S));
    }
    let clients = [0, 100].map(|after| {
        let connector = federation.connector();
        sim.client(&format!("client-{after}"), move || {
            let connector = connector.clone();
            async move {
                tumult_sim::time::sleep(after * MS).await;
                write(connector, 1, S).await
            }
        })
    });
    let report = sim.run();
    let requests = clients.map(|client| report.output::<Vec<Written>>(client).unwrap()[0].requests);
    assert_eq!(requests, [1, 2]);
}

#[tumult_sim::test(seeds = 20)]
fn client_uses_another_node_when_the_disk_is_full(sim: &mut Sim) {
    let federation = Federation::new(3).install_in(sim);
    sim.fault(Fault::disk_full(federation.node(0), Bytes(0)).on(federation.mid_write(0).nth(5)).lasting(S));
    let results = run(sim, &federation, 20);
    assert_eq!(accepted(&results), 20);
    assert!(results.iter().any(|w| w.requests > 1), "{results:?}");
}

#[test]
#[should_panic(expected = "invalid number of nodes 0")]
fn federation_without_nodes_is_refused() {
    Federation::new(0).install_in(&mut Sim::new(1));
}
