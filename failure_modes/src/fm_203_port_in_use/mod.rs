//! `FM_203`: the restarted control plane finds its port still in use.

use std::time::Duration;

use tumult_invariants::INV_009;
use tumult_models::fleet::{Definition, Fleet, Limits, Policy};
use tumult_sim::experiments::Estimate;
use tumult_sim::fault::{Condition, Fault};
use tumult_sim::{Experiment, failure_mode};

const MS: Duration = Duration::from_millis(1);

/// Connections of the crashed incarnation hold the port for a minute, and the new incarnation cannot listen.
#[failure_mode(id = "FM_203", violates = [INV_009], seeds = 64, spec = "spec.md")]
fn port_in_use(x: &mut Experiment<'_>) {
    let policy = Policy { reuse_port: x.guarded(), ..Policy::quick() };
    let limits = Limits { answer: Duration::from_secs(10), ..Limits::default() };
    let fleet = Fleet::new(3).policy(policy).limits(limits).install_in(x);
    x.estimate(Estimate::degraded().recovery_s(1.0).confidence(0.8).because("the supervisor restarts it at once"));
    let plans: Vec<Definition> = (0..20).map(|n| Definition::simple(format!("plan-{n}"), &[&[1], &[2, 3]])).collect();
    fleet.act_during(x, "operator", async move |operator| operator.create_all(&plans, 100 * MS).await);
    let created = Condition::point("control.created").by(fleet.control()).nth(5);
    x.trigger(Fault::kill(fleet.control()).on(created).lasting(300 * MS));
}
