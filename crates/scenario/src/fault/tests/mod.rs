//! Tests of the fault module as a whole.

mod injector;
mod kinds;
mod lab;
mod lives;
mod network;
mod plan;
mod settings;
mod upgrades;
