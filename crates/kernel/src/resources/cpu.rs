//! The cores of one machine, shared by all jobs that run on it.
//!
//! The model is processor sharing: each of n jobs on c cores gets min(1, c / n) of a core, less what a fault steals.
//! All running jobs get the same service, so one number holds the service that each has had. A job is done when that
//! number reaches the value at which the job is due. The rate changes only when the load or the theft changes, and only
//! then is anything computed.
//!
//! All computations use integers. Each change rounds the service down by less than 2⁻²⁰ ns, so a job is at most one
//! nanosecond late per million changes of the load while it runs.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::task::Waiter;
use tumult_base::{ProcessId, Time, VecMap, nanos};

/// The id of a job, unique on its machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct JobId(u64);

/// Units of service per nanosecond of one core.
const UNIT: u128 = 1 << 20;
const MILLION: u128 = 1_000_000;

#[derive(Debug)]
struct Job {
    process: ProcessId,
    /// The requested service.
    asked: u128,
    /// The total service at which the job is done; while the job is frozen, the service that it still needs.
    due: u128,
    frozen: bool,
    waiter: Option<Waiter>,
}

impl Job {
    /// Returns the service that the job still needs.
    fn left(&self, service: u128) -> u128 {
        if self.frozen { self.due } else { self.due.saturating_sub(service) }
    }
}

/// The cores of one machine and the jobs that run on them.
#[derive(Debug)]
pub struct Cpu {
    cores: u32,
    /// The share of each core that faults take, in parts in a million, by the process that the fault targets.
    thefts: VecMap<ProcessId, u32>,
    /// The service that a job would have had if it had run all the time.
    service: u128,
    /// The time at which `service` was computed.
    at: Time,
    jobs: BTreeMap<JobId, Job>,
    /// The jobs that are not frozen, the next to be done first.
    due: BTreeSet<(u128, JobId)>,
    next: u64,
    /// The service that completed and cancelled jobs have used, by process.
    used: VecMap<ProcessId, u128>,
    /// Number of times that a theft affected a job.
    hit_count: u64,
}

impl Cpu {
    pub(crate) fn new(cores: u32) -> Self {
        assert!(cores > 0, "invalid number of cores `0`: a machine needs at least 1");
        Self {
            cores,
            thefts: VecMap::new(),
            service: 0,
            at: Time::ZERO,
            jobs: BTreeMap::new(),
            due: BTreeSet::new(),
            next: 0,
            used: VecMap::new(),
            hit_count: 0,
        }
    }

    pub fn cores(&self) -> u32 {
        self.cores
    }

    /// Returns the number of running jobs.
    pub fn running(&self) -> usize {
        self.due.len()
    }

    fn stolen_ppm(&self) -> u32 {
        self.thefts.values().copied().max().unwrap_or(0)
    }

    /// Returns the busy fraction of the CPU, from 0 to 1, including what faults steal.
    pub fn utilization(&self) -> f64 {
        let stolen = f64::from(self.stolen_ppm()) / 1e6;
        let busy = self.due.len().min(self.cores as usize) as f64 / f64::from(self.cores);
        stolen + (1.0 - stolen) * busy
    }

    /// Returns the units of service that each job gets per nanosecond, as a fraction. Without jobs, it is what one job
    /// would get.
    fn rate(&self) -> (u128, u128) {
        let jobs = self.due.len().max(1) as u128;
        let speed = MILLION - u128::from(self.stolen_ppm());
        (UNIT * speed * jobs.min(u128::from(self.cores)), MILLION * jobs)
    }

    /// Updates the service to `now`. Must be called before every change of the load or the theft.
    fn advance(&mut self, now: Time) {
        debug_assert!(now >= self.at, "virtual time never goes back");
        debug_assert!(self.due.len() <= self.jobs.len(), "each running job exists");
        (self.service, self.at) = (self.service_at(now), now);
    }

    fn service_at(&self, now: Time) -> u128 {
        if self.due.is_empty() {
            return self.service;
        }
        let (num, den) = self.rate();
        self.service + (now - self.at).as_nanos() * num / den
    }

    /// Returns the time at which the next job is done if nothing changes.
    pub(crate) fn next_at(&self) -> Option<Time> {
        let needs = self.due.first()?.0.saturating_sub(self.service);
        let (num, den) = self.rate();
        if num == 0 {
            return None;
        }
        let ns = u64::try_from((needs * den).div_ceil(num)).ok()?;
        self.at.as_nanos().checked_add(ns).map(Time::from_nanos)
    }

    /// Starts a job that would take `work` alone on a core.
    pub(crate) fn begin(&mut self, now: Time, process: ProcessId, work: Duration, waiter: Waiter) -> JobId {
        self.advance(now);
        self.next += 1;
        let id = JobId(self.next);
        let asked = u128::from(nanos(work)) * UNIT;
        let due = self.service + asked;
        self.jobs.insert(id, Job { process, asked, due, frozen: false, waiter: Some(waiter) });
        self.due.insert((due, id));
        self.hit_count += u64::from(self.stolen_ppm() > 0);
        id
    }

    /// Replaces the waiter of a job and returns the former one. Returns `Err` with `waiter` if the job is done.
    pub(crate) fn replace_waiter(&mut self, id: JobId, waiter: Waiter) -> Result<Option<Waiter>, Waiter> {
        match self.jobs.get_mut(&id) {
            Some(job) => Ok(job.waiter.replace(waiter)),
            None => Err(waiter),
        }
    }

    /// Removes all jobs that are done by `now`. Returns their processes and waiters.
    pub(crate) fn finish(&mut self, now: Time) -> Vec<(ProcessId, Option<Waiter>)> {
        self.advance(now);
        let mut done = vec![];
        while let Some((due, id)) = self.due.first().copied()
            && due <= self.service
        {
            done.extend(self.remove(id).map(|job| (job.process, job.waiter)));
        }
        done
    }

    /// Cancels a job and returns its process and its waiter, or `None` if it is done.
    pub(crate) fn cancel(&mut self, now: Time, id: JobId) -> Option<(ProcessId, Option<Waiter>)> {
        self.advance(now);
        self.remove(id).map(|job| (job.process, job.waiter))
    }

    fn remove(&mut self, id: JobId) -> Option<Job> {
        let job = self.jobs.remove(&id)?;
        let left = job.left(self.service);
        *self.used.get_or_insert(job.process, 0) += job.asked - left;
        if !job.frozen {
            self.due.remove(&(job.due, id));
        }
        Some(job)
    }

    /// Pauses or resumes the jobs of a process. Paused jobs leave the cores to others.
    pub(crate) fn freeze(&mut self, now: Time, process: ProcessId, frozen: bool) {
        self.advance(now);
        for (id, job) in self.jobs.iter_mut().filter(|(_, j)| j.process == process && j.frozen != frozen) {
            job.frozen = frozen;
            if frozen {
                self.due.remove(&(job.due, *id));
                job.due = job.due.saturating_sub(self.service);
            } else {
                job.due += self.service;
                self.due.insert((job.due, *id));
            }
        }
    }

    /// Removes the jobs of a process that has ended, and returns their waiters.
    pub(crate) fn end(&mut self, now: Time, process: ProcessId) -> Vec<Waiter> {
        self.advance(now);
        let its: Vec<JobId> = self.jobs.iter().filter(|(_, j)| j.process == process).map(|(id, _)| *id).collect();
        its.into_iter().filter_map(|id| self.remove(id)?.waiter).collect()
    }

    /// Sets what a fault takes of each core, in parts in a million. Of several active faults, only the greatest counts.
    pub(crate) fn steal(&mut self, now: Time, by: ProcessId, ppm: u32) {
        self.advance(now);
        if ppm == 0 {
            self.thefts.remove(&by);
        } else {
            self.thefts.insert(by, ppm.min(MILLION as u32));
            self.hit_count += self.due.len() as u64;
        }
    }

    /// Returns what a fault that targets this process takes now, in parts in a million.
    pub fn stolen_by(&self, process: ProcessId) -> u32 {
        self.thefts.get(&process).copied().unwrap_or(0)
    }

    pub fn hit_count(&self) -> u64 {
        self.hit_count
    }

    /// Returns the CPU time that a process has used so far.
    pub fn used(&self, now: Time, process: ProcessId) -> Duration {
        let service = self.service_at(now);
        let its = self.jobs.values().filter(|j| j.process == process);
        let running: u128 = its.map(|j| j.asked - j.left(service)).sum();
        let units = running + self.used.get(&process).copied().unwrap_or(0);
        Duration::from_nanos(u64::try_from(units / UNIT).unwrap_or(u64::MAX))
    }
}

#[cfg(test)]
mod tests;
