//! `cargo tumult run --total-time`: after the usual run, divides a time among the tests that passed, for further seeds.
//!
//! A survey gives each test the same time, to see whether it still reaches new places. The rest of the time is divided by
//! weight. The seeds of a test are always the same, so its second search repeats those of the survey.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use tumult_journal::history;
use tumult_runner::search::TestKind;

use crate::cargo::{self, Tested};
use crate::error::Error;
use crate::estimates::judged;
use crate::human::duration;
use crate::output::say;
use crate::record::Record;
use crate::summaries::{self, Since};

/// The survey takes this fraction of the budget.
const SURVEY_DIVISOR: u32 = 5;
/// The number of seeds after which a test leaves its time to the others. A search keeps some hundred bytes for each.
const SEEDS_MAX: u64 = 1_000_000;
/// The factor by which each reason multiplies the time of a test.
const FACTOR: u32 = 3;
/// The file in a test's folder that was written at its last failure, and the time for which that failure counts.
const LAST_FAILURE: &str = "last-failure";
const RECENT: Duration = Duration::from_hours(7 * 24);

/// The way in which the tests of a suite are started.
#[derive(Debug)]
pub(crate) struct Suite<'a> {
    /// The arguments of `cargo test` without filters.
    pub(crate) arguments: Vec<String>,
    pub(crate) variables: Vec<(&'static str, PathBuf)>,
    pub(crate) out: &'a Path,
}

impl Suite<'_> {
    /// Searches with the tests of `records` for `budget`, and adds their failures to `tested`.
    pub(crate) fn spend(&self, budget: Duration, mut records: Vec<Record>, tested: &mut Tested) -> Result<(), Error> {
        let begun = Instant::now();
        records.retain(can_continue);
        if records.is_empty() {
            say("note: `--total-time` has no effect, because no passing test can run additional seeds");
        }
        let survey = records.into_iter().map(|record| (record, vec![])).collect();
        let mut records = self.round(survey, begun + budget / SURVEY_DIVISOR, tested)?;
        records.retain(can_continue);
        let runs = history(self.out).runs;
        let missed: Vec<&str> =
            judged(&runs).iter().filter(|(_, it)| !it.hit).map(|(it, _)| &*it.experiment_id).collect();
        let has_missed = |record: &Record| {
            runs.iter()
                .any(|run| run.folder.starts_with(&record.folder) && missed.contains(&&*run.journal.experiment_id))
        };
        let weighed = records.into_iter().map(|record| {
            let reasons = reasons(&record, has_missed(&record));
            (record, reasons)
        });
        self.round(weighed.collect(), begun + budget, tested).map(drop)
    }

    /// Runs the tests one after the other until `end`, each with the reasons for more time. Returns their new records.
    fn round(&self, tests: Vec<(Record, Vec<&str>)>, end: Instant, tested: &mut Tested) -> Result<Vec<Record>, Error> {
        let weight = |reasons: &[&str]| FACTOR.pow(reasons.len() as u32);
        let mut weight_left: u32 = tests.iter().map(|(_, reasons)| weight(reasons)).sum();
        let mut records = vec![];
        for (record, reasons) in tests {
            // The time that a test leaves goes to the later ones.
            let time = end.saturating_duration_since(Instant::now()) / weight_left * weight(&reasons);
            weight_left -= weight(&reasons);
            // A shorter search than the last one would only repeat seeds.
            if time.as_millis() <= record.wall_ms.into() || record.seeds >= SEEDS_MAX {
                records.push(record);
                continue;
            }
            let why = if reasons.is_empty() { String::new() } else { format!(": it {}", reasons.join(", and ")) };
            say(format_args!("searching {} for {}{why}", record.full_name(), duration(time)));
            records.extend(self.search(&record, time, tested)?);
        }
        Ok(records)
    }

    fn search(&self, record: &Record, time: Duration, tested: &mut Tested) -> Result<Option<Record>, Error> {
        let mut variables = self.variables.clone();
        variables.push(("TUMULT_SEEDS", SEEDS_MAX.to_string().into()));
        variables.push(("TUMULT_TIME", format!("{}ms", time.as_millis()).into()));
        if record.progress.as_ref().is_some_and(|progress| progress.can_be_guided) {
            variables.push(("TUMULT_SEARCH", "guided".into()));
        }
        let filter = ["--", "--exact", &record.test].map(str::to_owned);
        let since = Since::now(self.out)?;
        let Tested { success, lines } = cargo::test(&[&self.arguments[..], &filter].concat(), &variables)?;
        tested.success &= success;
        tested.lines.failed.extend(lines.failed);
        Ok(summaries::of_test(self.out, &record.package, &record.test, since))
    }
}

/// Remembers which tests have failed, for later budgets. Errors are ignored, because only weights depend on it.
pub(crate) fn note_failures(records: &[Record]) {
    for record in records.iter().filter(|record| record.is_failed()) {
        let _ = std::fs::write(record.folder.join(LAST_FAILURE), record.signature.as_deref().unwrap_or_default());
    }
}

/// Returns whether further seeds of a test could find a defect. Those of a test that expects failures cannot.
fn can_continue(record: &Record) -> bool {
    record.progress.is_some() && !record.is_failed() && record.failures == 0 && record.kind != TestKind::Repro
}

/// Returns the reasons for which a test gets more time.
fn reasons(record: &Record, has_missed_estimate: bool) -> Vec<&'static str> {
    let last_failure = std::fs::metadata(record.folder.join(LAST_FAILURE)).and_then(|about| about.modified());
    let last_new = record.progress.as_ref().map_or(0, |progress| progress.last_new_seed);
    let all = [
        (last_new > record.seeds / 2, "coverage still growing"),
        (last_failure.is_ok_and(|at| at.elapsed().unwrap_or_default() < RECENT), "failed recently"),
        (has_missed_estimate, "differed from its estimate"),
    ];
    all.into_iter().filter_map(|(applies, reason)| applies.then_some(reason)).collect()
}

#[cfg(test)]
mod tests {
    use tumult_runner::search::{Progress, Status};

    use super::*;
    use crate::table::tests::summary;

    fn passed(last_new_seed: u64) -> Record {
        let mut record = Record { progress: Some(Progress { last_new_seed, can_be_guided: true }), ..summary().into() };
        (record.summary.kind, record.summary.status) = (TestKind::Test, Status::Passed);
        (record.summary.seeds, record.summary.failures) = (1_000, 0);
        record
    }

    #[test]
    fn only_passed_tests_that_expect_no_failure_continue() {
        assert!(can_continue(&passed(1)));
        let changes: [fn(&mut Record); 4] = [
            |record| record.progress = None,
            |record| record.summary.status = Status::Failed,
            |record| record.summary.failures = 1,
            |record| record.summary.kind = TestKind::Repro,
        ];
        for change in changes {
            let mut record = passed(1);
            change(&mut record);
            assert!(!can_continue(&record), "{record:?}");
        }
    }

    #[test]
    fn new_places_recent_failures_and_missed_estimates_are_reasons() {
        let folder = std::env::temp_dir().join(format!("cargo-tumult-budget-{}", std::process::id()));
        std::fs::create_dir_all(&folder).unwrap();
        let mut record = Record { folder: folder.clone(), ..passed(500) };
        note_failures(std::slice::from_ref(&record));
        assert_eq!(reasons(&record, false), [""; 0]);
        assert_eq!(reasons(&passed(501), true), ["coverage still growing", "differed from its estimate"]);

        record.summary.status = Status::Failed;
        note_failures(std::slice::from_ref(&record));
        assert_eq!(reasons(&record, false), ["failed recently"]);
        let file = std::fs::File::options().write(true).open(folder.join(LAST_FAILURE)).unwrap();
        file.set_modified(std::time::SystemTime::now() - 2 * RECENT).unwrap();
        assert_eq!(reasons(&record, false), [""; 0]);
        std::fs::remove_dir_all(folder).unwrap();
    }
}
