//! The sizes and the output that the programs of both simulators share. The sizes are those of tumult's benchmarks.

use std::time::{Duration, Instant};

/// The pairs of processes in `pingpong`.
pub const PAIRS: u64 = 8;
/// The round trips of each pair.
pub const ROUNDS: u64 = 20_000;
/// The latency of each link.
pub const LATENCY: Duration = Duration::from_millis(1);

/// A workload's name, and a function that runs it and returns its number of items.
pub type Workload = (&'static str, fn() -> u64);

/// Runs the workload that the first argument names, and prints its items, its time and its rate.
///
/// # Panics
///
/// Panics if the argument names none of `workloads`.
pub fn measure(workloads: &[Workload]) {
    let chosen: String = std::env::args().nth(1).unwrap_or_default();
    let Some((name, run)) = workloads.iter().find(|(name, _)| *name == chosen) else {
        let names: Vec<&str> = workloads.iter().map(|(name, _)| *name).collect();
        panic!("unknown workload `{chosen}`: choose one of {}", names.join(", "));
    };
    let start = Instant::now();
    let items: u64 = run();
    let seconds: f64 = start.elapsed().as_secs_f64();
    println!("{name:<10}{items:>12}{seconds:>12.4} s{:>14.0} /s", items as f64 / seconds);
}
