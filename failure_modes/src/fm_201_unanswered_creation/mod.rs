//! `FM_201`: the control plane crashes between the append to its log and the reply.

use std::time::Duration;

use tumult_invariants::INV_201;
use tumult_models::fleet::{Definition, Fleet, Policy};
use tumult_sim::experiments::Estimate;
use tumult_sim::fault::{Condition, Fault};
use tumult_sim::{Experiment, failure_mode};

const MS: Duration = Duration::from_millis(1);

/// The plan is durable, but its client gets no answer and creates it again.
#[failure_mode(id = "FM_201", violates = [INV_201], seeds = 64, spec = "spec.md")]
fn unanswered_creation(x: &mut Experiment<'_>) {
    let policy = Policy { unique_names: x.guarded(), ..Policy::quick() };
    let fleet = Fleet::new(3).policy(policy).install_in(x);
    x.estimate(Estimate::degraded().recovery_s(1.0).data_loss(false).confidence(0.8).because("the client repeats it"));
    let plans: Vec<Definition> = (0..20).map(|n| Definition::simple(format!("plan-{n}"), &[&[1], &[2, 3]])).collect();
    fleet.act_during(x, "operator", async move |operator| operator.create_all(&plans, 100 * MS).await);
    let created = Condition::point("control.created").by(fleet.control()).nth(5);
    x.trigger(Fault::kill(fleet.control()).on(created).lasting(300 * MS));
}
