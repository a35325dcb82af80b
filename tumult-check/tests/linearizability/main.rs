//! Tests of the linearizability checker and of the ready models.

mod brute_force;
mod generated;
mod known;
mod limits;
mod loads;
mod notation;
mod recording;
