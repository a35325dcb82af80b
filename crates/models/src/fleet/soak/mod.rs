//! The soak of the control plane: thirty days of fleet rollouts, with faults, eleven checks, and an archive of
//! evidence.
//!
//! `cargo tumult run soak_fleet` runs it and prints the results of the checks.
//! `docs/systems/control-plane.md` describes the rounds and the checks.

mod alerts;
mod archive;
mod calendar;
mod checks;
mod faults;
mod figures;
mod operator;
mod report;
mod round;
#[cfg(test)]
mod tests;

use std::time::Duration;

use crate::fleet::{Defect, Fleet, Policy};
use tumult_invariants::PlanId;
use tumult_sim::Sim;
use tumult_sim::disk::Snapshot;

pub use archive::Archive;
pub use checks::{Check, Verdict};
pub use round::{Create, Recovered, Round};

use figures::Figures;
use operator::Operator;
use round::ROUNDS_A_DAY;

const DAY: Duration = Duration::from_hours(24);
/// The probability that an installation fails.
const INSTALL_FAILS: f64 = 0.002;

/// The size of the soak.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Soak {
    /// The number of virtual days.
    pub days: u32,
    /// The number of devices, at least 5.
    pub devices: u32,
    /// A defect that is planted in the control plane. The invariants are then not checked.
    pub defect: Option<Defect>,
}

/// The records of the operator.
#[derive(Clone, Debug, Default)]
pub struct Seen {
    /// The time until the control plane was healthy for the first time.
    pub started_in: Duration,
    /// The records of the rounds.
    pub rounds: Vec<Round>,
    /// The number of plans that are as the operator created them, at the end.
    pub same: usize,
    /// The plans that are missing or altered at the end.
    pub different: Vec<PlanId>,
}

/// The result of the soak.
#[derive(Clone, Debug)]
pub struct Ran {
    /// The records of the operator.
    pub seen: Seen,
    /// The results of the checks.
    pub checks: Vec<Check>,
    /// The disk of the control plane at the end.
    pub disk: Snapshot,
    /// The number of simulation events.
    pub events: u64,
}

impl Soak {
    /// The complete soak.
    pub const MONTH: Self = Self { days: 30, devices: 100, defect: None };

    /// Runs the soak as one simulation. After each day, `progress` gets the number of the day and the records so far.
    ///
    /// # Panics
    /// Panics if an invariant is violated, or if there are fewer than 5 devices.
    pub fn run(self, seed: u64, mut progress: impl FnMut(u32, &Seen)) -> Ran {
        let Self { days, devices, defect } = self;
        assert!(devices >= 5, "invalid number of devices {devices}: each plan needs 5");
        let mut sim = Sim::new(seed);
        sim.time_limit(DAY * (days + 1));
        let policy = Policy { install_fails: INSTALL_FAILS, leak: faults::LEAK, defect, ..Policy::default() };
        let fleet = Fleet::new(devices).policy(policy).checked(defect.is_none()).install_in(&mut sim);
        sim.memory_limit(fleet.control(), faults::MEMORY);
        let seen = sim.observe("soak", Seen::default());
        let operator = Operator::new(fleet.clone(), devices, seen.clone());
        sim.client("operator", move || operator.clone().run(days * ROUNDS_A_DAY as u32));
        for fault in faults::faults(&fleet, days) {
            sim.fault(fault);
        }
        for day in 1..=days {
            sim.run_for(DAY);
            seen.read(|seen| progress(day, seen));
        }
        let events = sim.run().events();
        let disk = sim.snapshot_disk(fleet.control());
        let seen = seen.get();
        Ran { checks: checks::checks(&seen), seen, disk, events }
    }
}

impl Ran {
    /// Returns the results of the checks as a table.
    pub fn table(&self) -> String {
        report::table(&self.checks)
    }

    /// Returns the data of the charts as JSON, for `cargo tumult report`.
    pub fn charts(&self) -> String {
        report::charts(&self.seen)
    }

    /// Returns the largest number of device rollouts that were in progress at one time.
    pub fn most_in_progress(&self) -> usize {
        Figures::of(&self.seen.rounds).max_device_rollouts
    }

    /// Returns the IDs of the failed checks.
    pub fn failed(&self) -> Vec<&'static str> {
        self.checks.iter().filter(|check| check.verdict == Verdict::Fail).map(|check| check.id).collect()
    }

    /// Returns whether the criteria of Gate D are met.
    pub fn gate_d(&self) -> bool {
        checks::gate_d(&self.checks)
    }
}
