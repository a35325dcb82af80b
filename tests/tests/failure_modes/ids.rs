//! Short numbers of failure modes, named invariants, and closures as invariants.

use std::time::Duration;

use tumult_sim::{Experiment, Fault, Observed, Sim, Verdict, failure_mode, invariant, time::sleep, violated};

const SECOND: Duration = Duration::from_secs(1);

/// The only seat is sold at most once.
#[invariant(id = "NO_OVERSELL")]
fn no_oversell(sold: &u32) -> Verdict {
    if *sold <= 1 { Verdict::Holds } else { violated!("{sold} are sold") }
}

/// Declares a shop that sells its seat again after a restart, unless it has its guard.
fn shop(x: &mut Experiment<'_>) -> Observed<u32> {
    let (sold, is_guarded) = (x.observe("sold", 0), x.guarded());
    let counted = sold.clone();
    let shop = x.process("shop", async move || {
        counted.update(|sold| *sold = if is_guarded { 1 } else { *sold + 1 });
        sleep(1000 * SECOND).await;
    });
    x.trigger(Fault::kill(shop).lasting(SECOND));
    sold
}

/// A restart violates a named invariant.
#[failure_mode(id = "FM_63", violates = [NO_OVERSELL], seeds = 2)]
fn named_invariant(x: &mut Experiment<'_>) {
    let sold = shop(x);
    x.always(NO_OVERSELL, &sold);
}

/// A restart violates a closure.
#[failure_mode(id = "FM_64", symptom = "ONE_SEAT must hold: the state is 2", seeds = 2)]
fn closure(x: &mut Experiment<'_>) {
    let (sold, seats) = (shop(x), 1);
    x.invariant("ONE_SEAT", &sold, move |sold| *sold <= seats);
}

#[test]
#[should_panic = "already has the ID `NO_OVERSELL`"]
fn closures_share_an_id_only_if_they_share_their_line() {
    let mut sim = Sim::new(1);
    let states = [sim.observe("one", 0), sim.observe("two", 0)];
    for sold in &states {
        sim.invariant("SMALL", sold, |sold| *sold < 9);
    }
    sim.always(NO_OVERSELL, &states[0]);
    sim.invariant("NO_OVERSELL", &states[1], |_| true);
}

#[test]
#[should_panic = "invalid invariant ID ``"]
fn closure_needs_an_id() {
    let mut sim = Sim::new(1);
    let sold = sim.observe("sold", 0);
    sim.invariant("", &sold, |_| true);
}
