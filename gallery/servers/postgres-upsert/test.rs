//! Clients insert or update rows with one statement, while an operator maintains their table.

use tumult_sim::Sim;

use crate::postgres_traffic::{Guarantee, MAINTENANCE, check};

#[tumult_sim::test(seeds = 400)]
fn upserts_succeed(sim: &mut Sim) {
    check(sim, 10, MAINTENANCE, Guarantee::AtomicUpsert);
}

#[tumult_sim::test(seeds = 400)]
fn upserts_succeed_without_concurrent_builds(sim: &mut Sim) {
    check(sim, 10, &MAINTENANCE[..MAINTENANCE.len() - 1], Guarantee::AtomicUpsert);
}
