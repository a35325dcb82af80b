//! Rolling upgrades, declared or drawn. Each step is a fault of its own, so that shrinking keeps only the needed ones.

use std::time::Duration;

use super::draw::{log_uniform, whole_ms};
use super::{Fault, Plan, PlannedFault, Profile, What, When};
use tumult_base::{Error, Key, Kind, ProcessId, Time};

/// An upgrade of one process at a time, for [`Sim::rolling_upgrade`](crate::sim::Sim::rolling_upgrade).
#[derive(Clone, Debug, PartialEq, Eq)]
#[must_use = "a rolling upgrade does nothing until it is given to a run"]
pub struct RollingUpgrade {
    processes: Vec<ProcessId>,
    at: Option<Duration>,
    every: Duration,
    downtime: Option<Duration>,
    rolls_back: bool,
}

impl RollingUpgrade {
    /// Upgrades the processes in this order.
    ///
    /// # Panics
    /// Panics if there is no process, or one is named twice.
    #[track_caller]
    pub fn new(processes: impl IntoIterator<Item = ProcessId>) -> Self {
        let processes: Vec<ProcessId> = processes.into_iter().collect();
        assert_each_once(&processes);
        Self { processes, at: None, every: Duration::from_secs(5), downtime: None, rolls_back: false }
    }

    /// Sets the time of the first step, as [`Fault::at`] does. Default: one interval after the start, or after now.
    pub fn at(self, after_start: Duration) -> Self {
        Self { at: Some(after_start), ..self }
    }

    /// Sets the interval between the beginnings of two steps. Default: 5 s.
    pub fn every(self, interval: Duration) -> Self {
        Self { every: interval, ..self }
    }

    /// Sets the time from the request to exit until the start of the other release. Default: a fifth of the interval.
    pub fn downtime(self, downtime: Duration) -> Self {
        Self { downtime: Some(downtime), ..self }
    }

    /// Rolls the processes back after the last upgrade, in the opposite order.
    pub fn with_rollback(self) -> Self {
        Self { rolls_back: true, ..self }
    }

    /// Returns the steps. `now` is the time of a paused run.
    #[track_caller]
    pub(crate) fn steps(&self, now: Time) -> Vec<Fault> {
        let (every, downtime) = (self.every, self.downtime.unwrap_or(self.every / 5));
        assert!(
            downtime < every,
            "invalid rolling upgrade: a downtime of {downtime:?} does not end before the next step; pass more than \
             {every:?} to `every`"
        );
        let rollbacks = self.processes.iter().rev().filter(|_| self.rolls_back).map(|p| Fault::rollback(*p));
        let steps = self.processes.iter().map(|p| Fault::upgrade(*p)).chain(rollbacks);
        let first = self.at.unwrap_or(now.since_start().saturating_add(every));
        (0..)
            .zip(steps)
            .map(|(n, step)| step.at(first.saturating_add(every.saturating_mul(n))).lasting(downtime))
            .collect()
    }
}

#[track_caller]
fn assert_each_once<T: PartialEq>(processes: &[T]) {
    let is_repeated = processes.iter().enumerate().any(|(n, process)| processes[..n].contains(process));
    assert!(
        !processes.is_empty() && !is_repeated,
        "invalid rolling upgrade: its list of processes is empty or contains a duplicate; name each process once"
    );
}

/// The rolling upgrade of a profile. Without processes there is none.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct DrawnUpgrade {
    processes: Vec<String>,
    rolls_back: bool,
}

impl Profile {
    /// Adds a rolling upgrade of these processes to each plan. The seed chooses their order, the times and the
    /// downtimes. The other faults are generated around it, so that together they stay within the budget.
    ///
    /// # Panics
    /// Panics if there is no process, or one is named twice.
    #[track_caller]
    pub fn rolling_upgrade<S: Into<String>>(mut self, processes: impl IntoIterator<Item = S>) -> Self {
        let processes: Vec<String> = processes.into_iter().map(Into::into).collect();
        assert_each_once(&processes);
        self.rolling_upgrade = DrawnUpgrade { processes, rolls_back: false };
        self
    }

    /// Like [`rolling_upgrade`](Self::rolling_upgrade), but half of the plans roll the upgrade back, after some or all of
    /// its steps.
    #[track_caller]
    pub fn rolling_upgrade_with_rollback<S: Into<String>>(self, processes: impl IntoIterator<Item = S>) -> Self {
        let mut profile = self.rolling_upgrade(processes);
        profile.rolling_upgrade.rolls_back = true;
        profile
    }

    /// Draws the steps of the rolling upgrade. Fails if it names an unknown process, or if the budget forbids a step.
    pub(super) fn draw_rolling_upgrade(&self, key: &Key, all: &[&str], horizon: Duration) -> Result<Plan, Error> {
        let DrawnUpgrade { mut processes, rolls_back } = self.rolling_upgrade.clone();
        let mut plan = Plan::new();
        if processes.is_empty() {
            return Ok(plan);
        }
        if let Some(name) = processes.iter().find(|name| !all.contains(&name.as_str())) {
            let message = format!("upgrade `{name}`: unknown process; expected one of {}", all.join(", "));
            return Err(Error::new(Kind::Config, message));
        }
        let mut stream = key.child("rolling upgrade").stream();
        stream.shuffle(&mut processes);
        let rolls_back = rolls_back && stream.below(2) == 0;
        if rolls_back {
            processes.truncate(1 + stream.below(processes.len() as u64) as usize);
        }
        let rollbacks = processes.iter().rev().filter(|_| rolls_back).cloned().map(What::Rollback);
        let steps: Vec<What> = processes.iter().cloned().map(What::Upgrade).chain(rollbacks).collect();
        // Each step has an equal share of the time. It leaves the first and the last quarter of its share, so that the
        // releases work together between two steps.
        let quarter = whole_ms(horizon / (4 * steps.len() as u32));
        for (n, what) in (0..).zip(steps) {
            let at = Time::ZERO + quarter * (4 * n + 1) + whole_ms(quarter.mul_f64(stream.unit()));
            let lasts = log_uniform(&mut stream, self.lasts.0, self.lasts.1).min(quarter);
            plan.push(PlannedFault { id: format!("u{}", n + 1), when: When::At(at), what, lasts: Some(lasts) })?;
        }
        self.budget.check(&plan, all)?;
        Ok(plan)
    }
}
