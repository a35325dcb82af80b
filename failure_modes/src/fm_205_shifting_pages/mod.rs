//! `FM_205`: paging repeats plans while others are created.

use std::time::Duration;

use tumult_invariants::INV_205;
use tumult_models::fleet::{Definition, Fleet, Policy};
use tumult_sim::experiments::Estimate;
use tumult_sim::time::sleep;
use tumult_sim::{Experiment, failure_mode};

const MS: Duration = Duration::from_millis(1);

/// A page begins at an offset in a list with the latest plan first, so each new plan moves all others.
#[failure_mode(id = "FM_205", violates = [INV_205], seeds = 32, spec = "spec.md")]
fn shifting_pages(x: &mut Experiment<'_>) {
    let policy = Policy { cursors: x.guarded(), ..Policy::quick() };
    let fleet = Fleet::new(3).policy(policy).install_in(x);
    x.estimate(Estimate::no_impact().confidence(0.9).because("a cursor names a plan, and plans keep their order"));
    let plans: Vec<Definition> = (0..60).map(|n| Definition::simple(format!("plan-{n}"), &[&[1, 2, 3]])).collect();
    fleet.act_during(x, "operator", async move |operator| operator.create_all(&plans, 30 * MS).await);
    fleet.act_during(x, "reader", async |operator| {
        for _ in 0..30 {
            operator.read(10, "").await.expect("the control plane permits reading");
            sleep(50 * MS).await;
        }
    });
}
