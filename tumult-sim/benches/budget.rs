//! Measures tumult for the comparison with other simulators: `cargo bench -p tumult-sim --bench budget [workload]`
//! prints one line for each workload. Compare figures only within one run of `scripts/bench.sh`.
//!
//! A `pingpong` packet needs no allocation, system call or lock. To see where its instructions go, run
//! `RUNS=1 valgrind --tool=callgrind target/release/build/tumult-sim/…/out/budget-… pingpong`.

#![expect(clippy::disallowed_methods, reason = "measures with the machine's clock, and reads its arguments")]

use std::hint::black_box;
use std::time::Instant;

mod workloads;
use workloads::{
    BEATS, CHUNK, DEVICES, MESH_PACKETS, SEEDS, SLEEPERS, SLEEPS, STREAM_BYTES, idle, mesh, messages,
    messages_recorded, seeds, stream, timers,
};

fn wanted(workload: &str) -> bool {
    std::env::args().skip(1).find(|a| !a.starts_with('-')).is_none_or(|w| w == workload)
}

fn timed(workload: &str, run: impl Fn() -> u64) {
    let rates: Vec<(f64, u64, f64)> = (0..std::env::var("RUNS").map_or(5, |r| r.parse().unwrap()))
        .map(|_| {
            let start = Instant::now();
            let items = run();
            let s = start.elapsed().as_secs_f64();
            (items as f64 / s, items, s)
        })
        .collect();
    let best = rates.iter().copied().fold((0.0, 0, 0.0), |a, b| if b.0 > a.0 { b } else { a });
    println!("{:<12}{workload:<12}{:>12}{:>12.4} s{:>14.0} /s", "tumult", best.1, best.2, best.0);
}

/// Does the least that `stream` needs, without a simulation: copies each byte into a window, hashes it, and copies it out.
fn copies() -> u64 {
    let (sent, mut received, mut window) = (vec![7; CHUNK], vec![0; CHUNK], vec![0; 128 << 10]);
    let mut hash = 0;
    for _ in 0..STREAM_BYTES / window.len() {
        for chunk in window.chunks_mut(CHUNK) {
            chunk.copy_from_slice(black_box(&sent));
            hash = tumult_base::fold::fold_bytes(hash, chunk);
        }
        for chunk in window.chunks(CHUNK) {
            black_box(&mut received).copy_from_slice(chunk);
        }
    }
    black_box(hash);
    STREAM_BYTES as u64
}

fn main() {
    if wanted("pingpong") {
        timed("pingpong", || messages(1).packets());
    }
    if wanted("recorded") {
        timed("recorded", || messages_recorded(1).packets());
    }
    if wanted("timers") {
        timed("timers", || {
            timers(1);
            SLEEPERS * SLEEPS
        });
    }
    if wanted("idle") {
        timed("idle", || {
            idle(1);
            DEVICES * BEATS
        });
    }
    if wanted("stream") {
        timed("stream", || {
            stream(1);
            STREAM_BYTES as u64
        });
    }
    if wanted("copies") {
        timed("copies", copies);
    }
    for (workload, jobs) in [("seeds", 1), ("seeds2", 2)] {
        if wanted(workload) {
            timed(workload, || seeds(SEEDS, jobs));
        }
    }
    for (workload, hosts) in [("mesh16", 16), ("mesh500", 500)] {
        if wanted(workload) {
            timed(workload, || mesh(1, hosts, MESH_PACKETS).events());
        }
    }
}
