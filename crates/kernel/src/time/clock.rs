//! A process's clock: its readings as a function of virtual time.
//!
//! The monotonic clock runs at (1 + drift) times the speed of virtual time and never goes back. The wall clock is the
//! monotonic clock plus an offset, which steps change. A power loss resets the monotonic clock to 0; the wall clock
//! continues, as a battery-backed hardware clock does.

use std::cell::Cell;
use std::time::Duration;

use super::ClockConfig;
use crate::trace::NO_EVENT;
use tumult_base::{SmearId, Time, nanos};

/// The time that a leap smear removes from the wall clock: one second.
const LEAP_NS: u128 = 1_000_000_000;
const BILLION: i128 = 1_000_000_000;
/// From this number of reads without a yield on, each read advances the clock.
pub const SPIN_READS: u32 = 64;
/// The time by which such a read advances the clock: a busy wait for one second ends after a million reads.
const SPIN_STEP_NS: u64 = 1_000;
/// The lead from which a clock [waits](Clock::await_virtual_time) for virtual time.
const LEAD_MAX_NS: u64 = 1_000_000;

/// A smeared leap second: the wall clock loses one second evenly over the window.
#[derive(Clone, Copy, Debug)]
struct Smear {
    id: SmearId,
    from: Time,
    window_ns: u64,
}

impl Smear {
    fn lost_ns(&self, now: Time) -> i128 {
        let passed = (now - self.from).as_nanos().min(u128::from(self.window_ns));
        (LEAP_NS * passed / u128::from(self.window_ns.max(1))) as i128
    }
}

/// One process's clock.
#[derive(Clone, Debug)]
pub struct Clock {
    /// The virtual time from which the clock runs, beginning at `mono_ns`.
    base: Time,
    mono_ns: u64,
    /// The time that reads have added to `mono_ns` since the clock has last waited.
    lead_ns: u64,
    /// Wall clock minus monotonic clock.
    wall_offset_ns: i128,
    drift_ppb: i64,
    smears: Vec<Smear>,
    /// The number of reads since the process last yielded.
    reads: u32,
    /// Counters that tell whether a clock fault took effect: all reads, and timers that were set while the clock
    /// drifted.
    total_reads: u64,
    wall_reads: u64,
    bent_timers: Cell<u64>,
    /// The time by which each read advances the clock. With zero, only those of a busy wait do.
    pub tick_us: u32,
    /// Whether the test has set that time.
    has_own_tick: bool,
    /// The trace event of the last clock fault.
    pub changed: u32,
}

impl Clock {
    /// Creates a clock without error: the monotonic clock is 0 at `boot`, and the wall clock is `epoch_ns` at the start
    /// of the run.
    pub(crate) fn new(boot: Time, epoch_ns: i64) -> Self {
        Self {
            base: boot,
            mono_ns: 0,
            lead_ns: 0,
            wall_offset_ns: i128::from(epoch_ns) + i128::from(boot.as_nanos()),
            drift_ppb: 0,
            smears: vec![],
            reads: 0,
            total_reads: 0,
            wall_reads: 0,
            bent_timers: Cell::new(0),
            tick_us: 0,
            has_own_tick: false,
            changed: NO_EVENT,
        }
    }

    #[inline]
    fn mono_at(&self, now: Time) -> u64 {
        let passed = now.as_nanos().saturating_sub(self.base.as_nanos());
        self.mono_ns.saturating_add(if self.drift_ppb == 0 { passed } else { self.drifted(passed) })
    }

    /// Returns the time that passes on this clock during `passed_ns` of virtual time.
    #[cold]
    fn drifted(&self, passed_ns: u64) -> u64 {
        u64::try_from(i128::from(passed_ns) * (BILLION + i128::from(self.drift_ppb)) / BILLION).unwrap_or(u64::MAX)
    }

    /// Reads the monotonic clock, in nanoseconds since the machine booted.
    #[inline]
    pub fn read_monotonic(&mut self, now: Time) -> u64 {
        self.reads += 1;
        self.total_reads += 1;
        if self.reads >= SPIN_READS || self.tick_us > 0 {
            self.gain(self.tick_ns().max(SPIN_STEP_NS));
        }
        self.mono_at(now)
    }

    const fn gain(&mut self, ns: u64) {
        self.mono_ns = self.mono_ns.saturating_add(ns);
        self.lead_ns = self.lead_ns.saturating_add(ns);
    }

    /// Stops a clock that reads have moved far ahead, and returns the virtual time at which it runs again. Timers follow
    /// virtual time, so they would otherwise be late by the whole lead.
    pub fn await_virtual_time(&mut self, now: Time) -> Option<Time> {
        // Otherwise each further reader would add a whole lead to the wait.
        let least_ns = if self.base > now { 1 } else { LEAD_MAX_NS };
        if self.lead_ns < least_ns {
            return None;
        }
        self.mono_ns = self.mono_at(now);
        self.base = self.base.max(now) + Duration::from_nanos(std::mem::take(&mut self.lead_ns));
        Some(self.base)
    }

    /// Reads the processor's time-stamp counter, which counts the nanoseconds of the monotonic clock. The read itself
    /// takes `cost_ns`: programs that measure the processor's speed or its jitter need a counter that never stands
    /// still. All other clocks of the process advance with it, so none of them runs ahead of another.
    pub fn read_counter(&mut self, now: Time, cost_ns: u64) -> u64 {
        self.gain(cost_ns);
        self.read_monotonic(now)
    }

    /// Returns the time by which each of the [steady reads](Self::steady_reads) advances the clock.
    #[inline]
    pub const fn tick_ns(&self) -> u64 {
        self.tick_us as u64 * 1_000
    }

    /// Returns how many further reads are no busy wait. They return the same value if no time passes, unless the clock
    /// ticks.
    #[inline]
    pub const fn steady_reads(&self) -> u32 {
        (SPIN_READS - 1).saturating_sub(self.reads)
    }

    /// Returns the number of reads since the process last yielded.
    pub const fn reads(&self) -> u32 {
        self.reads
    }

    /// Counts `times` reads that a caller answered from a cached value.
    #[inline]
    pub fn was_read(&mut self, times: u32) {
        self.reads += times;
        self.total_reads += u64::from(times);
    }

    /// Reads the wall clock, in nanoseconds since the Unix epoch.
    pub fn read_wall(&mut self, now: Time) -> i64 {
        self.wall_reads += 1;
        self.read_monotonic(now);
        self.wall_at(now)
    }

    /// Returns the time that the wall clock shows, without counting a read.
    pub fn wall_at(&self, now: Time) -> i64 {
        let smeared: i128 = self.smears.iter().map(|s| s.lost_ns(now)).sum();
        let wall = i128::from(self.mono_at(now)) + self.wall_offset_ns - smeared;
        wall.clamp(i128::from(i64::MIN), i128::from(i64::MAX)) as i64
    }

    /// Records that the process yielded, which ends a busy wait.
    #[inline]
    pub(crate) fn yielded(&mut self) {
        self.reads = 0;
    }

    /// Converts a duration on this clock to virtual time, rounded up.
    #[inline]
    pub(crate) fn to_virtual(&self, local: Duration) -> Duration {
        if self.drift_ppb == 0 { local } else { self.to_virtual_with_drift(local) }
    }

    #[cold]
    fn to_virtual_with_drift(&self, local: Duration) -> Duration {
        self.bent_timers.set(self.bent_timers.get() + 1);
        let (num, den) = (BILLION as u128, (BILLION + i128::from(self.drift_ppb)) as u128);
        let ns = (local.as_nanos().min(u128::from(u64::MAX)) * num).div_ceil(den);
        Duration::from_nanos(u64::try_from(ns).unwrap_or(u64::MAX))
    }

    /// Returns the reading of the monotonic clock after `local` has passed on it.
    #[inline]
    pub fn deadline_ns(&self, now: Time, local: Duration) -> u64 {
        self.mono_at(now).saturating_add(nanos(local))
    }

    /// Returns the virtual time at which `local_ns` have passed on this clock, and the reading of the monotonic clock then.
    #[inline]
    pub(crate) fn after(&self, now: Time, local_ns: u64) -> (Time, u64) {
        if self.drift_ppb != 0 {
            return self.after_with_drift(now, Duration::from_nanos(local_ns));
        }
        (Time::from_nanos(now.as_nanos().saturating_add(local_ns)), self.mono_at(now).saturating_add(local_ns))
    }

    #[cold]
    fn after_with_drift(&self, now: Time, local: Duration) -> (Time, u64) {
        (now + self.to_virtual_with_drift(local), self.deadline_ns(now, local))
    }

    /// Returns the virtual time until the monotonic clock shows `deadline_ns`, or `None` if that time has been reached.
    #[inline]
    pub(crate) fn left_until(&self, now: Time, deadline_ns: u64) -> Option<Duration> {
        let left = deadline_ns.saturating_sub(self.mono_at(now));
        (left > 0).then(|| self.standstill(now) + self.to_virtual(Duration::from_nanos(left)))
    }

    /// Returns the time for which the clock still [waits](Self::await_virtual_time).
    pub(crate) fn standstill(&self, now: Time) -> Duration {
        self.base.saturating_since(now)
    }

    /// Applies a configuration, before the run begins.
    pub fn configure(&mut self, now: Time, epoch_ns: i64, config: ClockConfig) {
        *self = Self {
            tick_us: config.read_us.unwrap_or(self.tick_us),
            has_own_tick: config.read_us.is_some(),
            ..Self::new(now, epoch_ns)
        };
        self.step(config.offset_ns);
        self.set_drift(now, config.drift_ppm * 1_000);
    }

    /// Sets the time of a read, unless the test has.
    pub const fn set_default_tick(&mut self, tick_us: u32) {
        if !self.has_own_tick {
            self.tick_us = tick_us;
        }
    }

    /// Starts a leap smear at `now`: the wall clock loses one second evenly over the window.
    pub(crate) fn smear(&mut self, now: Time, id: SmearId, window_ns: u64) {
        self.smears.push(Smear { id, from: now, window_ns });
    }

    /// Stops a smear; the time that it has removed stays removed. Returns `false` if it was stopped before.
    pub(crate) fn end_smear(&mut self, now: Time, id: SmearId) -> bool {
        let Some(at) = self.smears.iter().position(|s| s.id == id) else { return false };
        self.wall_offset_ns -= self.smears.remove(at).lost_ns(now);
        true
    }

    /// Moves the wall clock by `ns`, forward or back.
    pub fn step(&mut self, ns: i64) {
        self.wall_offset_ns += i128::from(ns);
    }

    /// Changes the speed of both clocks from `now` on. Timers that are set already keep their virtual time; their
    /// waiters read the clock again when the timers fire.
    pub fn set_drift(&mut self, now: Time, ppb: i64) {
        let mono = self.mono_at(now);
        (self.base, self.mono_ns) = (now, mono);
        self.drift_ppb = ppb.max(1 - BILLION as i64);
    }

    /// Returns the number of clock reads, plus the number of timers that were set while the clock drifted.
    pub fn uses(&self) -> u64 {
        self.total_reads + self.bent_timers.get()
    }

    /// Returns the number of wall clock reads.
    pub fn wall_reads(&self) -> u64 {
        self.wall_reads
    }

    /// Returns how much faster than virtual time the clock runs, in parts per billion.
    pub fn drift(&self) -> i64 {
        self.drift_ppb
    }

    /// Reboots the machine: the monotonic clock restarts at 0, and the wall clock continues.
    pub(crate) fn reboot(&mut self, now: Time) {
        self.wall_offset_ns += i128::from(self.mono_at(now));
        (self.base, self.mono_ns) = (now, 0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const S: u64 = 1_000_000_000;
    fn at(s: u64) -> Time {
        Time::from_nanos(s * S)
    }

    #[test]
    fn default_clock_shows_virtual_time() {
        let mut c = Clock::new(Time::ZERO, 1000);
        assert_eq!(c.read_monotonic(at(5)), 5 * S);
        assert_eq!(c.read_wall(at(5)), 5 * S as i64 + 1000);
    }

    #[test]
    fn step_changes_only_the_wall_clock() {
        let mut c = Clock::new(Time::ZERO, 0);
        c.step(-800_000_000);
        assert_eq!(c.read_monotonic(at(5)), 5 * S);
        assert_eq!(c.read_wall(at(5)), 4_200_000_000);
    }

    #[test]
    fn drift_is_continuous_and_timers_invert_it() {
        let mut c = Clock::new(Time::ZERO, 0);
        c.set_drift(at(10), 100_000_000); // 10 % fast
        assert_eq!(c.read_monotonic(at(10)), 10 * S);
        assert_eq!(c.read_monotonic(at(20)), 21 * S);
        assert_eq!(c.to_virtual(Duration::from_secs(11)), Duration::from_secs(10));
        c.set_drift(at(20), 0);
        assert_eq!(c.read_monotonic(at(21)), 22 * S);
    }

    #[test]
    fn leap_smear_removes_one_second_evenly_from_the_wall_clock() {
        let mut c = Clock::new(Time::ZERO, 0);
        c.smear(at(100), SmearId(0), 20 * S);
        assert_eq!(c.read_wall(at(100)), 100 * S as i64);
        assert_eq!(c.read_wall(at(110)), 109_500_000_000);
        assert_eq!((c.read_wall(at(120)), c.read_wall(at(130))), (119 * S as i64, 129 * S as i64));
        assert_eq!(c.read_monotonic(at(130)), 130 * S);
        c.smear(at(130), SmearId(1), 40 * S);
        assert!(c.end_smear(at(140), SmearId(1)) && !c.end_smear(at(140), SmearId(1)));
        assert_eq!(c.read_wall(at(150)), 148_750_000_000, "the smear stopped halfway");
        let mut last = i64::MIN;
        for ns in 0..3000 {
            c.end_smear(Time::from_nanos(150 * S + ns), SmearId(2));
            c.smear(Time::from_nanos(150 * S + ns), SmearId(2), S + 1);
            let wall = c.read_wall(Time::from_nanos(150 * S + ns));
            assert!(wall >= last, "the wall clock went back");
            last = wall;
        }
    }

    #[test]
    fn smears_over_equal_windows_end_independently() {
        let mut c = Clock::new(Time::ZERO, 0);
        c.smear(at(0), SmearId(0), 10 * S);
        c.smear(at(5), SmearId(1), 10 * S);
        assert!(c.end_smear(at(6), SmearId(1)));
        assert_eq!([10, 12].map(|s| c.read_wall(at(s)) - (s * S) as i64), [-1_100_000_000; 2]);
    }

    #[test]
    fn timer_never_fires_early_on_a_drifting_clock() {
        let mut c = Clock::new(Time::ZERO, 0);
        c.set_drift(Time::from_nanos(1), 123_456_789);
        for ns in [1, 7, 999, 1_000_000_007] {
            let now = Time::from_nanos(1_000_003 + ns);
            let deadline = c.deadline_ns(now, Duration::from_nanos(ns));
            let due = now + c.to_virtual(Duration::from_nanos(ns));
            assert_eq!(c.left_until(due, deadline), None);
            assert!(c.left_until(Time::from_nanos(due.as_nanos() - 2), deadline).is_some(), "the timer is late");
        }
    }

    #[test]
    fn reboot_resets_only_the_monotonic_clock() {
        let mut c = Clock::new(Time::ZERO, 7);
        c.reboot(at(10));
        assert_eq!(c.read_monotonic(at(12)), 2 * S);
        assert_eq!(c.read_wall(at(12)), 12 * S as i64 + 7);
    }

    #[test]
    fn counter_advances_at_each_read_and_takes_the_clocks_along() {
        let mut c = Clock::new(Time::ZERO, 7);
        assert_eq!((c.read_counter(at(1), 3), c.read_counter(at(1), 5)), (S + 3, S + 8));
        assert_eq!((c.read_monotonic(at(1)), c.read_wall(at(1))), (S + 8, S as i64 + 15));
        assert_eq!(c.read_counter(at(2), 1), 2 * S + 9);
    }

    #[test]
    fn clock_with_a_lead_stands_still_until_virtual_time_has_reached_it() {
        let mut c = Clock::new(Time::ZERO, 0);
        c.gain(LEAD_MAX_NS - 1);
        assert_eq!(c.await_virtual_time(at(1)), None);
        c.gain(2 * S - (LEAD_MAX_NS - 1));
        assert_eq!([1, 2].map(|s| c.await_virtual_time(at(s))), [Some(at(3)), None]);
        assert_eq!([1, 3, 4].map(|s| c.read_monotonic(at(s))), [3 * S, 3 * S, 4 * S]);
        assert_eq!(c.left_until(at(1), 4 * S), Some(Duration::from_secs(3)));
        c.gain(5);
        assert_eq!(c.await_virtual_time(at(2)), Some(Time::from_nanos(3 * S + 5)));
    }

    #[test]
    fn busy_wait_on_the_clock_ends() {
        let mut c = Clock::new(Time::ZERO, 0);
        let deadline = S;
        let reads = (0..2_000_000).take_while(|_| c.read_monotonic(Time::ZERO) < deadline).count();
        assert!(reads < 1_100_000, "{reads}");
        c.yielded();
        let before = c.read_monotonic(Time::ZERO);
        assert_eq!(c.read_monotonic(Time::ZERO), before, "the first reads after a yield do not advance the clock");
        assert!(before >= deadline, "the clock went back");
    }
}
