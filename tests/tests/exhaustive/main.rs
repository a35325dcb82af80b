//! Exhaustive searches of small protocols, whose verdicts are known, and of the search itself.
//!
//! The protocols and their verdicts are those of Molly (Alvaro, Rosen and Hellerstein, "Lineage-driven Fault Injection",
//! SIGMOD 2015), as its test `CounterexampleSuite.scala` lists them. As there, a message takes one step of time, a
//! process crashes between two steps and does not come back, and losses end some steps before the run does.

mod auto;
mod broadcast;
mod cancellation;
mod commit;
mod crash_points;
mod engine;
mod greeting;
mod primary_backup;
mod races;
mod reliable_broadcast;
mod request_faults;
mod request_series;
mod requests;
mod retrying_broadcast;
mod settings;
mod simple_broadcast;
mod startup;
mod three_phase_commit;
mod transfer;
mod two_phase_commit;

use std::time::Duration;

use tumult_sim::search::Found;

/// The time that a message takes.
const STEP: Duration = Duration::from_millis(10);

/// Returns the number of faults that the test tolerates, and the minimal counterexample.
#[track_caller]
fn verdict(found: &Found) -> (u32, String) {
    let tolerated = found.faults_tolerated().expect("the protocol works without faults");
    (tolerated, found.plan().map_or_else(String::new, |plan| plan.to_string()))
}
