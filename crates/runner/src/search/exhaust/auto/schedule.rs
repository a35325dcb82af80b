//! [`Schedule`]: gives each part a share of the real time, within the first pass and then after it. The order within a part
//! does not depend on it.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use tumult_base::{VecMap, VecSet};

use super::Case;
use crate::search::findings::{Coverage, Part};

/// Each part counts as if it had had the time of this many undisturbed runs, so those with a larger share begin earlier.
const HEAD_START: u32 = 3;
/// Maximum number of cases in a turn, for each job.
const TURN_MAX: usize = 8;

/// The progress of one part.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Done {
    tried: usize,
    /// The indexes of the cases with a finding.
    failed: VecSet<usize>,
    spent: Duration,
}

pub(super) struct Schedule {
    cases: VecMap<Part, Vec<Case>>,
    done: VecMap<Part, Done>,
    head_start: Duration,
}

/// Returns the weight of a part. Random cases mostly repeat what the directed ones find sooner.
const fn share(part: Part) -> u32 {
    match part {
        Part::Pins => u32::MAX,
        Part::Requests => 8,
        Part::Races | Part::CrashPoints => 6,
        Part::Startup | Part::Operations => 4,
        Part::Random | Part::Seeds => 1,
    }
}

impl Schedule {
    /// `run_time` is the duration of the undisturbed run.
    pub(super) fn new(cases: VecMap<Part, Vec<Case>>, run_time: Duration) -> Self {
        let done = cases.keys().map(|part| (*part, Done::default())).collect();
        Self { cases, done, head_start: run_time * HEAD_START }
    }

    pub(super) const fn done(&self) -> &VecMap<Part, Done> {
        &self.done
    }

    pub(super) fn resume(&mut self, done: VecMap<Part, Done>) {
        self.done.extend(done);
    }

    fn rest(&self, part: Part) -> &[Case] {
        self.cases[&part].get(self.done[&part].tried..).unwrap_or_default()
    }

    pub(super) fn remaining(&self) -> usize {
        self.cases.keys().map(|part| self.rest(*part).len()).sum()
    }

    pub(super) fn remaining_directed(&self) -> usize {
        self.cases.keys().filter(|part| part.is_directed()).map(|part| self.rest(*part).len()).sum()
    }

    /// Returns the number of cases of the first pass that have not run, and of all its cases.
    pub(super) fn first_pass(&self) -> [usize; 2] {
        let count = |cases: &[Case]| cases.partition_point(|case| case.is_in_first_pass);
        let left = self.cases.keys().map(|part| count(self.rest(*part))).sum();
        [left, self.cases.values().map(|cases| count(cases)).sum()]
    }

    /// Returns the number of cases that have run.
    pub(super) fn tried(&self) -> usize {
        self.done.values().map(|done| done.tried).sum()
    }

    /// Estimates the time for this number of further cases, once one has run.
    pub(super) fn time_for(&self, cases: usize) -> Option<Duration> {
        let spent: Duration = self.done.values().map(|done| done.spent).sum();
        (self.tried() > 0).then(|| spent.mul_f64(cases as f64 / self.tried() as f64))
    }

    /// Returns the unfinished part that has had the least of its share.
    pub(super) fn next(&self) -> Option<Part> {
        let unfinished = self.cases.keys().copied().filter(|part| !self.rest(*part).is_empty());
        let used = |part: &Part| (self.done[part].spent + self.head_start) / share(*part);
        unfinished.min_by_key(|part| (!self.rest(*part)[0].is_in_first_pass, used(part)))
    }

    /// Returns the cases of the next turn of a part. Later turns are longer, which keeps the `jobs` busy.
    pub(super) fn turn(&self, part: Part, jobs: usize) -> &[Case] {
        let (rest, len) = (self.rest(part), (self.done[&part].tried / 2).clamp(jobs, jobs.saturating_mul(TURN_MAX)));
        let mut passes =
            rest[..len.min(rest.len())].chunk_by(|one, next| one.is_in_first_pass == next.is_in_first_pass);
        passes.next().unwrap_or_default()
    }

    /// Counts the next case of a part.
    pub(super) fn count(&mut self, part: Part, has_finding: bool) {
        let done = self.done.get_or_default(part);
        done.failed.extend(has_finding.then_some(done.tried));
        done.tried += 1;
    }

    pub(super) fn charge(&mut self, part: Part, time: Duration) {
        self.done.get_or_default(part).spent += time;
    }

    pub(super) fn coverage(&self) -> Vec<Coverage> {
        let mut all = VecMap::<(Part, &str, String), [u64; 4]>::new();
        for (index, case) in self.cases.values().flat_map(|cases| cases.iter().enumerate()) {
            let fault = case.faults().next().filter(|_| case.part.is_directed());
            let fault = fault.map_or_else(|| "random".into(), |fault| fault.what.kind().to_string());
            let ([planned, tried, failed, left], done) =
                (all.get_or_default((case.part, &case.work, fault)), &self.done[&case.part]);
            *planned += 1;
            *tried += u64::from(index < done.tried);
            *failed += u64::from(done.failed.contains(&index));
            *left += u64::from(case.is_in_first_pass && index >= done.tried);
        }
        let row =
            |((part, work, fault), [planned, tried, failed, first_pass_left]): ((Part, &str, String), [u64; 4])| {
                Coverage { part, work: work.to_owned(), fault, planned, tried, failed, first_pass_left }
            };
        all.into_iter().map(row).collect()
    }
}
