//! Settings for the threads of unmodified programs: preemption at atomic operations and allocations, and spurious wake-ups.

use super::Sim;
use crate::linux;
use tumult_base::{Error, Kind, OrPanic as _, Probability};

impl Sim {
    /// Sets whether the threads of unmodified programs that start from now on also switch at atomic operations.
    ///
    /// By default they do so in the isolated runs of tests and searches, where each run has the same addresses. Elsewhere,
    /// a program that uses the locks of `parking_lot` is not reproducible with these switches. Without them, a seed gives
    /// the same run in all build profiles, with and without isolation.
    ///
    /// ```
    /// let mut sim = tumult_sim::Sim::new(1);
    /// sim.preempt_at_atomics(true); // this run is not isolated
    /// ```
    pub fn preempt_at_atomics(&mut self, on: bool) {
        self.run.world.borrow_mut().sites.suspends_threads = Some(on);
    }

    /// Lets other threads of an unmodified program run first at each allocation, with this probability. This finds
    /// races between steps that make no libc call. Default: never.
    ///
    /// The test binary must use the allocator [`Preempting`](crate::process::Preempting):
    ///
    /// ```
    /// #[global_allocator]
    /// static ALLOCATOR: tumult_sim::process::Preempting = tumult_sim::process::Preempting;
    ///
    /// let mut sim = tumult_sim::Sim::new(1);
    /// sim.preempt_at_allocations(0.05);
    /// ```
    ///
    /// # Panics
    /// Panics if the probability is not within 0..=1, or if the program uses a different allocator.
    #[track_caller]
    pub fn preempt_at_allocations(&mut self, probability: impl TryInto<Probability, Error: std::fmt::Display>) {
        let probability = probability.try_into().or_panic();
        let in_use = if linux::is_in_use() {
            Ok(())
        } else {
            let fix = "preempt at allocations: `Preempting` is not the program's allocator; write \
                       `#[global_allocator] static ALLOCATOR: tumult_sim::process::Preempting = \
                       tumult_sim::process::Preempting;` in the test's file";
            Err(Error::new(Kind::Config, fix))
        };
        in_use.or_panic();
        self.run.preempts_at_allocations.set(probability.possible().then_some(probability));
    }

    /// Sets the probability that a thread of an unmodified program returns from a wait on a condition variable or a
    /// futex although nothing has woken it. Every real system permits such spurious wake-ups, so a program must check
    /// its condition in a loop. Default: 1/16.
    ///
    /// ```
    /// let mut sim = tumult_sim::Sim::new(1);
    /// sim.spurious_wakeups(0.0); // waits end only when another thread ends them
    /// ```
    ///
    /// # Panics
    /// Panics if the probability is not within 0..=1.
    #[track_caller]
    pub fn spurious_wakeups(&mut self, probability: impl TryInto<Probability, Error: std::fmt::Display>) {
        self.run.world.borrow_mut().sites.wakes_early = probability.try_into().or_panic();
    }

    /// Returns whether the run repeats one in which this site has fired.
    pub(crate) fn chooses_site(&self, site: &str) -> bool {
        self.config.choices.buggify.iter().flatten().any(|fired| fired.site == site)
    }
}
