//! Faults of the clocks of a process.

use std::time::Duration;

#[cfg(doc)]
use super::Fault;

family! {
    /// Moves the wall clock by this many nanoseconds. Healing moves it back by the same amount.
    Clock(process: P, ns: i64) {
        /// A process's wall clock jumps.
        kind: Clock = "clock" in State,
        text: [PROCESS, OFFSET],
        weight: 2,
        draw: |d| What::Clock(d.target(), d.sign() * d.millis(1, 60_000).as_nanos() as i64),
        effects: |m| {
            let step = |ns| Effect::Clock(*process, ClockChange::Step(ns));
            m.pair(step(*ns), step(ns.saturating_neg()));
        },
        amount: Amount::Offset(ns),
        /// Moves the process's wall clock by `ns` nanoseconds, backwards if negative. [`ahead`] and [`behind`] convert
        /// a duration. Healing moves the clock back by the same amount.
        pub fn clock_step(process: ProcessId, ns: i64);
    }

    /// Makes both clocks run faster by this many parts per million, slower if negative.
    Drift(process: P, ppm: i64) {
        /// A process's clocks run at a different speed.
        kind: Drift = "drift" in State,
        text: [PROCESS, RATE],
        flaw: |_| (ppm.unsigned_abs() >= 1_000_000)
            .then_some("a clock must drift by less than 1000000 parts per million in either direction"),
        // Quartz clocks are accurate to 200 parts per million; broken ones may be off by far more.
        draw: |d| What::Drift(d.target(), d.sign() * d.millis(10, 50_000).as_millis() as i64),
        effects: |m| {
            let drift = |ppb| Effect::Clock(*process, ClockChange::Drift(ppb));
            m.pair(drift(*ppm * 1_000), drift(0));
        },
        amount: Amount::Rate(ppm),
        /// Makes the process's clocks run faster by `ppm` parts per million, slower if negative.
        ///
        /// # Panics
        /// Panics if `ppm` is a million or more in either direction.
        pub fn clock_drift(process: ProcessId, ppm: i64);
    }

    /// Smears a leap second over this window of the wall clock. Healing stops the smear where it is.
    LeapSmear(process: P, #[serde(with = "serde_ns")] window: Duration) {
        /// A leap second is smeared over a window of a process's wall clock.
        kind: LeapSmear = "leap-smear" in State,
        text: [PROCESS, span("a duration, such as 24h")],
        flaw: |_| (*window <= Duration::from_secs(1))
            .then_some("a leap second must be smeared over more than a second, such as 24h"),
        draw: |d| What::LeapSmear(d.target(), d.millis(2_000, 86_400_000)),
        effects: |m| {
            let (id, window) = (SmearId(m.number), nanos(*window));
            m.pair(
                Effect::Clock(*process, ClockChange::Smear(id, window)),
                Effect::Clock(*process, ClockChange::EndSmear(id, window)),
            );
        },
        /// Smears a leap second over `window`: the process's wall clock gradually falls behind by one second. Smearing
        /// time servers usually do so over a day. Healing stops the smear where it is. For a leap second without a
        /// smear, in which the wall clock shows one second twice, use [`clock_step`](Self::clock_step) with one second
        /// [`behind`].
        ///
        /// # Panics
        /// Panics if `window` is not longer than a second.
        pub fn leap_smear(process: ProcessId, window: Duration);
    }
}

/// Converts a duration to nanoseconds ahead, for [`Fault::clock_step`].
pub const fn ahead(d: Duration) -> i64 {
    let ns = d.as_nanos();
    if ns > i64::MAX as u128 { i64::MAX } else { ns as i64 }
}

/// Converts a duration to nanoseconds behind, for [`Fault::clock_step`].
pub const fn behind(d: Duration) -> i64 {
    -ahead(d)
}
