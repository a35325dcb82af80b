//! `FM_202`: the latency of a creation grows with the number of plans.

use std::time::Duration;

use tumult_invariants::INV_009;
use tumult_models::fleet::{Definition, Fleet, Limits, Policy};
use tumult_sim::experiments::Estimate;
use tumult_sim::{Experiment, failure_mode};

const MS: Duration = Duration::from_millis(1);

/// Each creation scans the whole table for the name of the plan, so each plan makes the next one slower.
#[failure_mode(id = "FM_202", violates = [INV_009], seeds = 32, spec = "spec.md")]
fn table_scan(x: &mut Experiment<'_>) {
    let policy = Policy { index: x.guarded(), scan: 10 * MS, ..Policy::quick() };
    let limits = Limits { answer: 500 * MS, ..Limits::default() };
    let fleet = Fleet::new(3).policy(policy).limits(limits).install_in(x);
    x.estimate(Estimate::no_impact().confidence(0.8).because("an index finds a name at any size of the table"));
    let plans: Vec<Definition> = (0..100).map(|n| Definition::simple(format!("plan-{n}"), &[&[1, 2, 3]])).collect();
    fleet.act_during(x, "operator", async move |operator| operator.create_all(&plans, 50 * MS).await);
}
