//! `FM_105`: a record from a clock that is ahead hides all later ones.

use std::time::Duration;

use tumult_invariants::{INV_101, RecordId};
use tumult_models::quorum::{Connector, Federation, NewRecord, Policy};
use tumult_sim::experiments::{Estimate, Phases};
use tumult_sim::fault::ahead;
use tumult_sim::journal::Phase;
use tumult_sim::time::sleep;
use tumult_sim::{Experiment, Fault, failure_mode};

/// The clock of one node is an hour ahead, so changes through the other nodes are accepted and have no effect.
#[failure_mode(id = "FM_105", violates = [INV_101], seeds = 64, spec = "spec.md")]
fn skewed_clock(x: &mut Experiment<'_>) {
    let policy = Policy { newest_time: x.guarded(), ..Policy::default() };
    let federation = Federation::new(3).policy(policy).install_in(x);
    x.estimate(Estimate::degraded().recovery_s(1.0).confidence(0.8).because("times of change are not comparable"));
    let (connector, phases) = (federation.connector(), x.phases());
    x.process("client", move || change(connector.clone(), phases.clone()));
    x.trigger(Fault::clock_step(federation.node(0), ahead(Duration::from_secs(3600))));
}

/// Changes one record through each node in turn.
async fn change(connector: Connector, phases: Phases) -> std::io::Result<()> {
    phases.reached(Phase::During).await;
    let client = connector.connect().await?;
    for n in 0..9_u64 {
        sleep(Duration::from_millis(200)).await;
        client.use_node(n as usize);
        let (namespace, title, content) = ("shared".into(), "address".into(), format!("version {n}"));
        client.write(NewRecord { id: RecordId(n), namespace, title, content }).await;
    }
    Ok(())
}
