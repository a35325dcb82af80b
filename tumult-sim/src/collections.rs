//! Maps and sets that iterate in insertion order, on every target and toolchain.
//!
//! Runs that use std's `HashMap` are reproducible too, because its hash keys come from the process's simulated
//! entropy. But its order differs between targets. It also depends on lazily initialized statics: std seeds its hasher
//! once per thread and increments the seed for each map, so a map that only the first run of a process creates changes
//! the order of all later maps. Use the types of this module in code whose behaviour depends on the iteration order, if
//! you compare its trace hash with a stored one.

pub use tumult_base::collections::{HashMap, HashSet, StableHasher};
