//! Clients write, watch and maintain etcd, and compare the revisions of its answers.

use tumult_sim::Sim;

use crate::etcd_traffic::{Guarantee, check};

#[tumult_sim::test(seeds = 400)]
fn revisions_only_grow(sim: &mut Sim) {
    check(sim, 1, Guarantee::LogicalClock);
}
