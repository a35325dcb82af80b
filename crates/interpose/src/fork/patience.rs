//! The limit of real time for an isolated run. A busy machine must not make a run exceed it.

use std::time::{Duration, Instant};

use super::SLOWDOWN_MAX;

/// The interval at which the CPU time of the child is read.
const INTERVAL: Duration = Duration::from_secs(1);
/// A child that gets less than this part of an interval as CPU time is blocked. Its watchdog alone needs about a
/// hundredth.
const BLOCKED_DIVISOR: u32 = 25;

/// The time that is left for a run. While the child computes, only its CPU time counts.
#[derive(Debug)]
pub(super) struct Patience {
    child: libc::pid_t,
    /// The time that was left at the beginning of the current interval.
    left: Duration,
    begun: Instant,
    /// The CPU time of the child then. It is unknown in the first interval, in which most runs end.
    cpu: Option<Duration>,
}

#[expect(clippy::disallowed_methods, reason = "the real clock limits a child that hangs")]
impl Patience {
    pub(super) fn new(child: libc::pid_t, limit: Duration) -> Self {
        Self { child, left: limit, begun: Instant::now(), cpu: None }
    }

    /// Returns the time until the next call; `None` if the limit is exceeded.
    pub(super) fn next_wait(&mut self) -> Option<Duration> {
        let mut passed = self.begun.elapsed();
        if passed >= self.left.min(INTERVAL) {
            let cpu = cpu_time(self.child);
            let used = cpu.zip(self.cpu).map(|(now, before)| now.saturating_sub(before));
            // A shorter interval is the last one, so that the limit is reached.
            let counted =
                used.filter(|_| self.left > INTERVAL).map_or(passed, |used| counted(passed, used, load_per_core()));
            *self = Self { left: self.left.saturating_sub(counted), begun: Instant::now(), cpu, ..*self };
            passed = Duration::ZERO;
        }
        (!self.left.is_zero()).then(|| self.left.min(INTERVAL).saturating_sub(passed))
    }
}

/// Returns the part of `passed` that counts, if the child has `used` this much CPU time meanwhile. A child that seems blocked
/// may be starving, or waiting for an executable that is, so its time is divided by the `load` of a core.
fn counted(passed: Duration, used: Duration, load: u32) -> Duration {
    let own = if used < passed / BLOCKED_DIVISOR { passed / load.max(1) } else { used };
    own.clamp(passed / SLOWDOWN_MAX, passed)
}

/// Returns the number of threads that have competed for each core in the last minute.
fn load_per_core() -> u32 {
    let mut load = 0.0;
    // SAFETY: there is room for one number, which stays 0 if the call fails.
    let cores = unsafe {
        libc::getloadavg(&raw mut load, 1);
        libc::sysconf(libc::_SC_NPROCESSORS_ONLN)
    };
    load as u32 / cores.max(1) as u32
}

fn cpu_time(process: libc::pid_t) -> Option<Duration> {
    let (mut clock, mut time) = (0, libc::timespec { tv_sec: 0, tv_nsec: 0 });
    // SAFETY: both results can be written.
    let is_known = unsafe {
        libc::clock_getcpuclockid(process, &raw mut clock) == 0 && libc::clock_gettime(clock, &raw mut time) == 0
    };
    is_known.then(|| Duration::new(time.tv_sec as u64, time.tv_nsec as u32))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn waiting_for_a_core_does_not_count_but_being_blocked_does() {
        let of_second = |used_ms| counted(Duration::from_secs(1), Duration::from_millis(used_ms), 0).as_millis();
        assert_eq!([2_000, 1_000, 250, 50, 10, 0].map(of_second), [1_000, 1_000, 250, 100, 1_000, 1_000]);
        let under_load = |load| counted(Duration::from_secs(1), Duration::ZERO, load).as_millis();
        assert_eq!([1, 4, 40].map(under_load), [1_000, 250, 100]);
    }
}
