//! Shrunk random faults keep a margin, a fault that a check relies on stays, and variants of a run that never end are stopped.

use std::cell::Cell;
use std::rc::Rc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tumult_sim::fault::{FaultKind, Profile, When};
use tumult_sim::process::{incarnation, random_below};
use tumult_sim::task::spawn;
use tumult_sim::time::{Instant, sleep};
use tumult_sim::{Fault, Sim};

use super::{explained, part};

const MS: fn(u64) -> Duration = Duration::from_millis;
const HORIZON: Duration = Duration::from_secs(5);

/// Fails if a pause outlasts a lease. Returns the duration of the shrunk pause, and WHY.
fn shrunk_pause(longest: Duration, lease: fn() -> Duration) -> (Duration, String) {
    let found = explained("margin", |sim: &mut Sim| {
        sim.client("holder", async move {
            let lease = lease();
            for _ in 0..500 {
                let renewed = Instant::now();
                sleep(MS(10)).await;
                assert!(renewed.elapsed() < lease, "expired");
            }
        });
        sim.draw_faults(Profile::default().only([FaultKind::Pause]).lasting(MS(100), longest), HORIZON);
        sim.run();
    });
    let (plan, why) = (found.plan().unwrap(), part(found.report().unwrap(), "WHY").join("\n"));
    let fault = plan.iter().next().unwrap();
    let lasts = fault.lasts.unwrap();
    assert!(plan.len() == 1 && matches!(fault.when, When::At(at) if at.since_start() + lasts <= HORIZON), "{why}");
    (lasts, why)
}

#[test]
fn random_fault_lasts_twice_as_long_as_needed_within_its_profile() {
    let lease = || MS(1_000 + random_below(200));
    let (lasts, why) = shrunk_pause(MS(4_000), lease);
    assert!((MS(1_950)..MS(2_500)).contains(&lasts), "{why}");
    assert!(why.contains("with it 100 of 100 runs fail") && why.contains("can be long enough"), "{why}");
    assert_eq!(shrunk_pause(MS(1_500), lease).0, MS(1_500));
}

#[test]
fn fault_stays_short_if_no_duration_fails_most_runs() {
    let (lasts, why) = shrunk_pause(MS(4_000), || if random_below(10) == 0 { MS(1_000) } else { Duration::MAX });
    assert!(lasts < MS(1_100) && !why.contains("can be long enough"), "{why}");
}

#[test]
fn run_without_a_fault_is_stopped_if_its_client_retries_forever() {
    static MOST_ATTEMPTS: AtomicU64 = AtomicU64::new(0);
    let found = explained("endless retries without a fault", |sim| {
        let client = sim.client("client", || async {
            for attempt in 0..u64::MAX {
                assert!(incarnation().0 == 0, "restarted");
                MOST_ATTEMPTS.fetch_max(attempt, Ordering::Relaxed);
                sleep(MS(1_000)).await;
            }
        });
        sim.fault(Fault::kill(client).at(MS(10)).lasting(MS(10)));
        sim.run();
    });
    assert_eq!(found.plan().unwrap().len(), 1);
    assert!(MOST_ATTEMPTS.load(Ordering::Relaxed) < 1_000, "{MOST_ATTEMPTS:?}");
}

#[test]
fn declared_fault_stays_only_if_the_check_relies_on_it() {
    let found = explained("premise", |sim| {
        let client = sim.client("client", || async {
            sleep(MS(1_000)).await;
            let is_loaded = Rc::new(Cell::new(false));
            let flag = Rc::clone(&is_loaded);
            drop(spawn(async move { flag.set(true) }));
            spawn(async {}).await.unwrap();
            assert!(incarnation().0 == 1 && is_loaded.get(), "not recovered");
        });
        sim.fault(Fault::kill(client).at(MS(10)).lasting(MS(10)));
        sim.fault(Fault::pause(client).at(MS(50)).lasting(MS(10)));
        sim.run();
    });
    let kinds: Vec<_> = found.plan().unwrap().iter().map(|fault| fault.what.kind()).collect();
    assert!(kinds == [FaultKind::Kill] && found.report().unwrap().contains("order of tasks random"), "{kinds:?}");
}
