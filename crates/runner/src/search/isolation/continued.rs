//! Isolated runs that continue from a snapshot or take one, and the checks that this changes nothing.

use super::Isolator;
use crate::search::snapshots::common_beginning;
use crate::search::starts::{STARTS, seed_of_run};
use crate::search::worker::RunRequest;
use tumult_base::{Bytes, Seed};
use tumult_interpose::fork::Slots;
use tumult_runtime::runtime::snapshots::Wanted;
use tumult_runtime::runtime::{Cause, Failure};
use tumult_scenario::sim::{RunOutcome, SimConfig};

impl Isolator {
    /// Lets runs take snapshots, which keep at most this much memory. A run tests the first one, unless the test `is_trusted`.
    pub(in crate::search) fn allow_snapshots(&self, budget: Bytes, is_trusted: bool) {
        self.snapshots().begin(budget, is_trusted);
    }

    /// Lets all further runs start from zero, because snapshots would save no time.
    #[cfg(feature = "command")]
    pub(in crate::search) fn stop_snapshots(&self) {
        self.snapshots().budget = 0;
    }

    /// Lets all further runs start from zero, with a note.
    pub(in crate::search) fn give_up_snapshots(&self, reason: String) {
        self.snapshots().give_up(reason);
    }

    /// Returns whether a run of this seed has continued from a snapshot.
    pub(in crate::search) fn has_continued(&self, seed: Seed) -> bool {
        self.snapshots().continued_by.contains(&seed)
    }

    /// Returns whether a run of this seed has continued from a snapshot or taken one.
    pub(in crate::search) fn has_used_snapshot(&self, seed: Seed) -> bool {
        self.has_continued(seed) || self.snapshots().taken_by.contains(&seed)
    }

    pub(in crate::search) fn continued_runs(&self) -> u64 {
        self.snapshots().continued_runs
    }

    /// Says why runs could not use snapshots.
    pub(in crate::search) fn note(&self) -> Option<String> {
        self.snapshots().obstacle.as_ref().map(|why| format!("runs started from scratch, which takes longer: {why}"))
    }

    /// Makes a run that may continue from a snapshot, and may take one.
    pub(super) fn run_with_snapshots(&self, config: &SimConfig, request: RunRequest) -> Result<RunOutcome, String> {
        let wanted = self.snapshots().wanted_by(config);
        // The parts of `auto` take turns. Races and other cases have different starts, and so have their varied references.
        let is_of_auto =
            config.search.site.is_some() || config.search.audit.is_some() || config.search.staging.is_some();
        let shares_start = config.search.test.is_some() || wanted == Some(Wanted::SharedStart);
        let starts = if is_of_auto {
            2 * STARTS
        } else if shares_start {
            STARTS
        } else {
            1
        };
        let (mut worker, mut lineage) = self.worker(Some(config), starts)?;
        let from = lineage.latest_for(config).map(|(_, slot)| slot);
        let wanted = common_beginning(config).filter(|_| from.is_none()).map(Wanted::Within).or(wanted);
        let ((into, freed), size_before) = (lineage.vacancy(from), lineage.size());
        let (slots, room) = (Slots { from, into: wanted.map(|_| into) }, self.snapshots().room(freed));
        let request = request.with_snapshots(slots, wanted.map(|wanted| (wanted, room)));
        let outcome = self.ask(&mut worker, &request)?;
        if slots != Slots::default()
            && let Some(failure) = early_end(&outcome)
        {
            self.snapshots().size -= size_before;
            drop(worker);
            return if from.is_some() { self.confirm_early_end(failure, request) } else { Ok(outcome) };
        }
        let taken = outcome.executables.snapshot.clone().transpose().unwrap_or_else(|reason| {
            self.snapshots().obstacle.get_or_insert(reason);
            None
        });
        lineage.update(slots, config, taken);
        let (seed, is_first) = (seed_of_run(config), self.snapshots().taken_by.is_empty());
        self.snapshots().taken_by.extend(taken.map(|_| seed));
        if taken.is_some() && is_first && !self.snapshots().is_trusted {
            // The end of a run can change what no snapshot contains, such as a real file that the test has created.
            let again = self.ask(&mut worker, &request.with_snapshots(Slots { from: Some(into), into: None }, None))?;
            if (again.trace, &again.failure) != (outcome.trace, &outcome.failure) {
                let how =
                    again.failure.map_or_else(|| "a different trace".to_owned(), |it| format!("this failure: {it}"));
                self.give_up_snapshots(format!("a run that continued from its own snapshot had {how}"));
            }
        }
        if self.snapshots().count_run(from.map(|_| seed), size_before, lineage.size()) {
            self.release(worker, lineage);
        }
        Ok(outcome)
    }

    /// Repeats a continued run from zero, because its process has crashed or hung.
    fn confirm_early_end(&self, failure: &Failure, request: RunRequest) -> Result<RunOutcome, String> {
        let outcome = self.run_from_zero(&request.with_snapshots(Slots::default(), None))?;
        if early_end(&outcome).is_none() {
            self.give_up_snapshots(format!("a run that continued from a snapshot had this failure: {failure}"));
        }
        Ok(outcome)
    }
}

/// Returns the failure of a run whose process has ended before it.
fn early_end(outcome: &RunOutcome) -> Option<&Failure> {
    outcome.failure.as_ref().filter(|failure| matches!(failure.cause, Cause::Crashed { .. } | Cause::Hung { .. }))
}
