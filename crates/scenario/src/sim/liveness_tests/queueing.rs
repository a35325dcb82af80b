//! Queueing laws, as tests of the simulated CPU: the mean of independent runs must agree with the formula within its
//! confidence interval.

use std::time::Duration;

use crate::invariant::Observed;
use crate::process;
use crate::sim::Sim;
use tumult_base::Time;
use tumult_runtime::cpu;
use tumult_runtime::task::spawn;
use tumult_runtime::time::{now, sleep};

const RUNS: u64 = 16;
/// The quantile of Student's t distribution with `RUNS - 1` degrees of freedom, for a confidence of 99.9 %.
const T: f64 = 4.073;
/// The first part of each run, which begins with an empty queue, is left out.
const WARM: Duration = Duration::from_secs(50);
const END: Duration = Duration::from_secs(450);

/// The figures of one run.
#[derive(Clone, Copy, Debug, Default)]
struct Measured {
    /// Jobs that arrived after the warm-up.
    jobs: f64,
    /// The sum of their times in the system, in seconds.
    seconds: f64,
    /// The number of jobs in the system, seen at regular intervals.
    present: f64,
    looks: f64,
}

/// Returns an exponentially distributed duration.
fn exponential(rate: f64) -> Duration {
    Duration::from_secs_f64(-libm::log(1.0 - process::random_unit()) / rate)
}

/// Runs a machine on which jobs arrive at random. `service` returns the CPU time of a job.
fn queue(seed: u64, cores: u32, arrivals: f64, service: fn() -> Duration) -> Measured {
    let mut sim = Sim::new(seed);
    let measured = sim.observe("measured", Measured::default());
    let seen = measured.clone();
    let server = sim.client("server", move || {
        let seen = seen.clone();
        async move {
            drop(spawn(look(seen.clone())));
            while now() < Time::ZERO + END {
                sleep(exponential(arrivals)).await;
                let (seen, work) = (seen.clone(), service());
                drop(spawn(async move {
                    let arrived = now();
                    cpu::work(work).await;
                    if arrived >= Time::ZERO + WARM {
                        seen.update(|seen| {
                            seen.jobs += 1.0;
                            seen.seconds += (now() - arrived).as_secs_f64();
                        });
                    }
                }));
            }
        }
    });
    sim.machine([server]).cores(cores);
    sim.run();
    measured.get()
}

/// Counts the jobs in the system at regular intervals.
async fn look(seen: Observed<Measured>) {
    sleep(WARM).await;
    loop {
        sleep(Duration::from_millis(100)).await;
        seen.update(|seen| {
            seen.present += cpu::running() as f64;
            seen.looks += 1.0;
        });
    }
}

/// Returns the mean of one figure over all runs, and half the width of its confidence interval.
fn estimate(figure: impl Fn(u64) -> f64) -> (f64, f64) {
    let values: Vec<f64> = (0..RUNS).map(figure).collect();
    let mean = values.iter().sum::<f64>() / RUNS as f64;
    let variance = values.iter().map(|v| (v - mean) * (v - mean)).sum::<f64>() / (RUNS - 1) as f64;
    (mean, T * libm::sqrt(variance / RUNS as f64))
}

fn agrees(expected: f64, (mean, half): (f64, f64)) -> bool {
    assert!(half < 0.25 * mean, "the interval {mean} ± {half} is too wide to prove anything");
    (mean - expected).abs() <= half
}

fn time_in_system(cores: u32, arrivals: f64) -> (f64, f64) {
    estimate(|seed| {
        let run = queue(seed, cores, arrivals, || exponential(10.0));
        run.seconds / run.jobs
    })
}

/// Returns the mean time in an M/M/c system: the service time, and the wait by Erlang's C formula.
fn erlang_c(cores: u32, arrivals: f64, service: f64) -> f64 {
    let load = arrivals / service;
    // Erlang's B formula, by its recursion over the number of cores.
    let blocked = (1..=cores).fold(1.0, |b, n| load * b / (f64::from(n) + load * b));
    let free = 1.0 - load / f64::from(cores);
    let waits = blocked / (free + (1.0 - free) * blocked);
    1.0 / service + waits / (f64::from(cores) * service - arrivals)
}

#[test]
fn mean_time_in_an_mm1_system_follows_the_formula() {
    let measured = time_in_system(1, 6.0);
    assert!(agrees(1.0 / (10.0 - 6.0), measured), "{measured:?}");
    assert!(!agrees(1.0 / (10.0 - 5.0), measured), "the test distinguishes a lower load: {measured:?}");
}

#[test]
fn mean_time_in_an_mmc_system_follows_erlang_c() {
    assert!((erlang_c(1, 6.0, 10.0) - 0.25).abs() < 1e-12, "one core is the M/M/1 system");
    // With two cores and half the load, 1/3 of the jobs wait.
    assert!((erlang_c(2, 10.0, 10.0) - (0.1 + 1.0 / 30.0)).abs() < 1e-12);
    let measured = time_in_system(3, 24.0);
    assert!(agrees(erlang_c(3, 24.0, 10.0), measured), "{measured:?}");
    assert!(!agrees(erlang_c(4, 24.0, 10.0), measured), "the test distinguishes a fourth core: {measured:?}");
}

#[test]
fn littles_law_holds_for_any_service_time() {
    // Two kinds of jobs, of 20 ms and 200 ms.
    let service = || Duration::from_millis(if process::random_bool(0.3) { 200 } else { 20 });
    let seconds = END.saturating_sub(WARM).as_secs_f64();
    let ratio = estimate(|seed| {
        let run = queue(seed, 1, 8.0, service);
        (run.present / run.looks) / (run.jobs / seconds * (run.seconds / run.jobs))
    });
    assert!(agrees(1.0, ratio) && ratio.1 < 0.05, "{ratio:?}");
}
