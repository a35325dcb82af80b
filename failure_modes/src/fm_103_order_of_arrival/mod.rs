//! `FM_103`: replicas decide between equally new records by the order of arrival.

use std::time::Duration;

use tumult_invariants::{INV_104, INV_106, RecordId};
use tumult_models::quorum::{Connector, Federation, Merge, NewRecord, Policy};
use tumult_sim::experiments::{Estimate, Phases};
use tumult_sim::journal::Phase;
use tumult_sim::time::interval;
use tumult_sim::{Experiment, failure_mode};

/// Number of titles that both clients write.
const TITLES: u64 = 20;

/// Two clients write the same titles in the same millisecond at different nodes, and each node keeps its own record.
#[failure_mode(id = "FM_103", violates = [INV_104, INV_106], seeds = 64, spec = "spec.md")]
fn order_of_arrival(x: &mut Experiment<'_>) {
    let merge = if x.guarded() { Merge::Newest } else { Merge::FirstArrival };
    let federation = Federation::new(3).policy(Policy { merge, ..Policy::default() }).install_in(x);
    x.estimate(Estimate::degraded().recovery_s(1.0).confidence(0.8).because("the clients compete for each title"));
    for node in 0..2 {
        let (connector, phases) = (federation.connector(), x.phases());
        x.process(&format!("client-{node}"), move || write(connector.clone(), phases.clone(), node));
    }
}

async fn write(connector: Connector, phases: Phases, node: usize) -> std::io::Result<()> {
    let client = connector.without_retries().connect().await?;
    client.use_node(node);
    phases.reached(Phase::During).await;
    let mut ticks = interval(Duration::from_millis(100));
    for n in 0..TITLES {
        ticks.tick().await;
        let id = RecordId(n * 2 + node as u64);
        let content = format!("written at node {node}");
        client.write(NewRecord { id, namespace: "shared".into(), title: format!("title {n}"), content }).await;
    }
    Ok(())
}
