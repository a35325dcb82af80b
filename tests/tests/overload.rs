//! Verdicts that compare a system with its own baseline: `goodput_recovers`, and the recovery of probes.

use std::future::pending;
use std::time::Duration;

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use tumult_scenario::experiments::{self, ExperimentInternals as _, Role};
use tumult_sim::invariant::Load;
use tumult_sim::process::{random_bool, random_unit};
use tumult_sim::search::{Check, Found, Search};
use tumult_sim::task::spawn;
use tumult_sim::time::{now, sleep};
use tumult_sim::{Experiment, Fault, Sim};

const SECOND: Duration = Duration::from_secs(1);
const WITHIN: Duration = Duration::from_secs(20);

/// The load and its treatment, before or after the start of the fault.
#[derive(Clone, Copy, Debug)]
struct Phase {
    per_second: f64,
    /// The probability that a request is done.
    served: f64,
    attempts: u32,
}

const fn healthy(per_second: f64) -> Phase {
    Phase { per_second, served: 1.0, attempts: 1 }
}

const fn collapsed(per_second: f64) -> Phase {
    Phase { served: 0.0, ..healthy(per_second) }
}

#[derive(Clone, Copy, Debug)]
struct Timing {
    fault_at: Duration,
    fault_lasts: Duration,
    latency: Duration,
    /// The number of requests that arrive together.
    burst: u32,
    /// The part by which the time between two arrivals varies.
    jitter: f64,
}

const STEADY: Timing =
    Timing { fault_at: Duration::from_secs(10), fault_lasts: SECOND, latency: Duration::ZERO, burst: 1, jitter: 0.0 };

fn timings() -> impl Strategy<Value = Timing> {
    let ms = |range: std::ops::Range<u64>| range.prop_map(Duration::from_millis);
    (prop_oneof![ms(0..2_000), ms(0..20_000)], ms(1..5_000), ms(0..2_000), 1..6_u32, 0.0..1.0).prop_map(
        |(fault_at, fault_lasts, latency, burst, jitter)| Timing { fault_at, fault_lasts, latency, burst, jitter },
    )
}

/// Generates rates from `least` to 30 per second, with as many small as large ones.
fn rates(least: f64) -> impl Strategy<Value = f64> {
    prop_oneof![least..least + 2.0, least..30.0]
}

fn search(test: impl Fn(&mut Sim) + Sync) -> Found {
    Search::new("overload").seeds(2).check(Check::Off).run(test)
}

async fn clients(load: Load, timing: Timing, before: Phase, after: Phase) {
    loop {
        let phase = if now().since_start() < timing.fault_at { before } else { after };
        for request in (0..timing.burst).map(|_| load.request()) {
            (0..phase.attempts).for_each(|_| request.attempt());
            if random_bool(phase.served) {
                drop(spawn(async move {
                    sleep(timing.latency).await;
                    request.done();
                }));
            }
        }
        let gap = f64::from(timing.burst) / phase.per_second;
        sleep(SECOND.mul_f64(gap * (1.0 + timing.jitter * (random_unit() - 0.5)))).await;
    }
}

fn judged(timing: Timing, before: Phase, after: Phase) -> Found {
    search(|sim| {
        let (load, other) = (sim.goodput_recovers(WITHIN), sim.process("other", pending::<()>));
        sim.process("clients", move || clients(load.clone(), timing, before, after));
        sim.fault(Fault::kill(other).at(timing.fault_at).lasting(timing.fault_lasts));
        sim.run();
    })
}

/// Returns the failure or the warnings; empty for a clean pass.
fn complaint(found: &Found) -> String {
    found.failure().map_or_else(|| found.warnings().join("\n"), ToString::to_string)
}

/// Judges a steady counter, which `stops` at the fault or keeps its rate.
fn judged_counter(per_second: f64, baseline_s: u32, stops: bool) -> Found {
    search(|sim| {
        let mut x = Experiment::new(sim, "counter", Role::Plain);
        let count = x.observe("count", 0);
        let seen = count.clone();
        x.counter("events", SECOND, move || seen.get());
        x.process("worker", move || {
            let count = count.clone();
            async move {
                while !stops || now().since_start() < SECOND * baseline_s {
                    count.update(|count| *count += 1);
                    sleep(SECOND.div_f64(per_second)).await;
                }
            }
        });
        let other = x.process("other", pending::<()>);
        x.baseline(SECOND * baseline_s).recovery_target(SECOND).trigger(Fault::kill(other).lasting(5 * SECOND));
        experiments::run(&mut x);
    })
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn healthy_service_never_fails(
        timing in timings(), before in rates(0.02), after in rates(0.02), served in prop_oneof![Just(1.0), 0.5..1.0],
    ) {
        let found = judged(timing, Phase { served, ..healthy(before) }, Phase { served, ..healthy(after) });
        prop_assert_eq!(found.failure(), None);
    }

    #[test]
    fn perfect_service_under_enough_load_gets_no_warning(timing in timings(), before in rates(2.0), after in rates(2.0)) {
        prop_assert_eq!(complaint(&judged(timing, healthy(before), healthy(after))), "");
    }

    #[test]
    fn collapsed_service_always_fails_under_enough_load(timing in timings(), before in rates(3.0), after in rates(3.0)) {
        prop_assert!(judged(timing, healthy(before), collapsed(after)).failure().is_some());
    }

    #[test]
    fn collapsed_service_never_passes_silently(timing in timings(), rate in 0.02..3.0) {
        prop_assert_ne!(complaint(&judged(timing, healthy(rate), collapsed(rate))), "");
    }

    #[test]
    fn counter_gets_a_warning_only_if_it_stops(rate in rates(0.4), baseline_s in 4..20_u32) {
        prop_assert_eq!(complaint(&judged_counter(rate, baseline_s, false)), "");
        prop_assert!(complaint(&judged_counter(rate, baseline_s, true)).contains("`events`"));
    }
}

#[test]
fn each_kind_of_degradation_has_its_verdict() {
    let early = Timing { fault_at: Duration::ZERO, ..STEADY };
    for (timing, before, after, expected) in [
        (STEADY, healthy(10.0), Phase { served: 0.5, ..healthy(10.0) }, "metastable failure"),
        (STEADY, healthy(10.0), Phase { attempts: 2, ..healthy(10.0) }, "with 2.0 attempts per request"),
        (STEADY, healthy(10.0), collapsed(0.001), "allow `slow-recoveries`"),
        (Timing { latency: 9 * WITHIN, ..STEADY }, healthy(10.0), healthy(0.001), "no request was made from"),
        (STEADY, collapsed(10.0), collapsed(10.0), "allow `slow-recoveries`"),
        (STEADY, healthy(10.0), healthy(0.001), "allow `slow-recoveries`"),
        (early, healthy(10.0), collapsed(10.0), "no request that is `done`"),
        (STEADY, healthy(0.3), collapsed(0.3), "allow `slow-recoveries`"),
        (STEADY, healthy(0.3), healthy(0.3), "allow `idle-checks`"),
    ] {
        let said = complaint(&judged(timing, before, after));
        assert!(said.contains(expected), "{after:?}: {said}");
    }
}

#[test]
fn service_that_sheds_only_additional_load_passes() {
    assert_eq!(complaint(&judged(STEADY, healthy(10.0), Phase { served: 0.3, ..healthy(50.0) })), "");
}

#[test]
fn failure_shows_the_load_over_time() {
    let text = complaint(&judged(STEADY, healthy(4.0), Phase { attempts: 3, ..collapsed(4.0) }));
    insta::assert_snapshot!(text.split_once('\n').unwrap().1, @r"
                before   before   faults    after    after    after    after
    from         0.00s    5.00s   10.00s   11.00s   16.00s   21.00s   26.00s
    offered/s      4.0      4.0      4.0      4.0      4.0      4.0      4.0
    retries/s      0.0      0.0      8.0      8.0      8.0      8.0      8.0
    goodput/s      4.0      4.0      0.0      0.0      0.0      0.0      0.0
    ");
}
