//! [`Night`]: compares the failures with those of the last night, and stores them for the next one.
//!
//! *Must never* call a failure gone unless the seeds that found it have run again.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::Path;

use serde::{Deserialize, Serialize};
use tumult_journal::input::{self, Limit};
use tumult_runner::search::{command_name, former_names};

use super::failures::{self, Failure, Origin, Since};
use super::{Machine, shares};
use crate::error::Error;
use crate::output::say;
use crate::record::Record;
use crate::text::one_line;

const VERSION: u32 = 2;

/// Number of nights for which a failure stays known without a run of its seeds. Its test may have been deleted.
const NIGHTS_UNCHECKED_MAX: u32 = 30;

/// The failures of a night, as stored in `merged.json`.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Night {
    version: u32,
    /// The failures, the new ones first.
    pub(super) failures: Vec<Failure>,
    /// The signatures of the night before, so that merging the same results again gives the same answer.
    before: Option<BTreeSet<String>>,
    /// Identifies the merged results.
    results: BTreeSet<String>,
}

impl Night {
    /// Reads the results of the last night. An unusable file causes only a warning, since this night's reports matter
    /// more than the comparison.
    ///
    /// # Errors
    /// Fails if the file `is_named` by the user and does not exist.
    pub(super) fn read(path: &Path, is_named: bool) -> Result<Option<Self>, Error> {
        let wrong = |why: String| Error::new(format!("read the previous results from {}: {why}", path.display()));
        let night = match input::read_argument(path, Limit::RESULT).and_then(|bytes| Ok(input::decode(bytes)?)) {
            Err(e) if e.kind() == io::ErrorKind::NotFound && is_named => return Err(wrong(e.to_string())),
            Err(e) if e.kind() == io::ErrorKind::NotFound => {
                say("note: there are no earlier results to compare with, so every failure counts as new");
                return Ok(None);
            }
            Err(e) => Err(e.to_string()),
            Ok(text) => Self::parse(&text),
        };
        Ok(night.map_err(|why| say(format_args!("warning: {}; every failure counts as new", wrong(why)))).ok())
    }

    fn parse(text: &str) -> Result<Self, String> {
        let night: Self = serde_json::from_str(text.trim_start_matches('\u{feff}'))
            .map_err(|e| format!("{e}; expected the `merged.json` of `{} merge`", command_name()))?;
        if !(1..=VERSION).contains(&night.version) {
            return Err(format!("it has version {}, but this command reads versions 1 to {VERSION}", night.version));
        }
        Ok(night)
    }

    pub(super) fn to_json(&self) -> String {
        serde_json::to_string_pretty(self).expect("it has only text keys") + "\n"
    }

    /// Renames the failures that were `found` again under the new ID of their check. In version 1, findings had other IDs too.
    fn with_current_ids(mut self, found: &BTreeMap<String, Failure>) -> Self {
        let renamed = |signature: &str| {
            let (test, failure) = signature.split_once(": ")?;
            if let Some((symptom, _)) = failure.rsplit_once(" (finding ").filter(|_| self.version == 1) {
                let start = format!("{test}: {} (finding ", former_names::current_wording(symptom));
                return found.keys().find(|current| current.starts_with(&start)).cloned();
            }
            Some(format!("{test}: {}", former_names::current_id(failure)?))
                .filter(|current| found.contains_key(current))
        };
        for past in self.failures.iter_mut().filter(|past| !found.contains_key(&past.signature)) {
            if let Some(current) = renamed(&past.signature) {
                past.signature = current;
            }
        }
        self
    }

    /// Groups the failures of the machines, and compares them with those of the `last` night.
    pub(super) fn of(machines: &[Machine], last: Option<Self>) -> Self {
        let mut found = failures::group(machines);
        let last = last.map(|last| last.with_current_ids(&found));
        let results = results(machines);
        let is_repeated = last.as_ref().is_some_and(|last| {
            let present = last.failures.iter().filter(|f| f.is_present()).map(|f| &f.signature);
            last.results == results && present.collect::<BTreeSet<_>>() == found.keys().collect()
        });
        let (before, past) = match last {
            None => (None, vec![]),
            Some(last) if is_repeated => (last.before, last.failures),
            Some(last) => {
                let past: Vec<Failure> = last.failures.into_iter().filter(|f| !f.is_gone()).collect();
                (Some(past.iter().map(|f| f.signature.clone()).collect()), past)
            }
        };
        for failure in found.values_mut() {
            let is_known = before.as_ref().is_some_and(|before| before.contains(&failure.signature));
            failure.since = if is_known { Since::Known } else { Since::New };
        }
        let tonight: BTreeMap<String, Vec<&Record>> =
            shares::by_test(machines).into_values().map(|records| (records[0].full_name(), records)).collect();
        let mut failures = vec![];
        for mut failure in past {
            // The path comes from a file, and the page belongs to an earlier report.
            failure.page = None;
            let unchecked = unchecked(&failure, &tonight);
            match found.get_mut(&failure.signature) {
                Some(again) => {
                    let is_own =
                        |o: &Origin| again.origins.iter().any(|own| (&own.test, own.share) == (&o.test, o.share));
                    let others: Vec<Origin> = unchecked.into_iter().filter(|origin| !is_own(origin)).collect();
                    again.origins.extend(others);
                }
                None if is_repeated => failures.push(failure),
                None => failures.extend(absent(failure, unchecked)),
            }
        }
        failures.extend(found.into_values());
        failures.sort_by(|a, b| (a.since, b.times, &a.signature).cmp(&(b.since, a.times, &b.signature)));
        Self { version: VERSION, failures, before, results }
    }
}

/// Returns the lines that identify the results of the machines.
fn results(machines: &[Machine]) -> BTreeSet<String> {
    let mut all = BTreeSet::new();
    for Machine { name, records, .. } in machines {
        all.extend(records.iter().map(|r| format!("{name} {} {} {}", r.full_name(), r.seeds, r.wall_ms)));
    }
    all
}

/// Returns the entry of an earlier failure that did not occur in this night, or `None` if it is forgotten.
fn absent(mut failure: Failure, unchecked: BTreeSet<Origin>) -> Option<Failure> {
    if unchecked.is_empty() {
        (failure.since, failure.nights_unchecked) = (Since::Gone, 0);
    } else if failure.nights_unchecked < NIGHTS_UNCHECKED_MAX {
        (failure.since, failure.origins) = (Since::Known, unchecked);
        failure.nights_unchecked += 1;
    } else {
        let signature = one_line(&failure.signature);
        say(format_args!("note: left out `{signature}`: its seeds have not run for {NIGHTS_UNCHECKED_MAX} nights"));
        return None;
    }
    Some(failure)
}

/// Returns the searches that found a failure and have not run again. `tonight` has the records of each test.
fn unchecked(failure: &Failure, tonight: &BTreeMap<String, Vec<&Record>>) -> BTreeSet<Origin> {
    let mut origins = failure.origins.clone();
    if origins.is_empty() {
        origins.extend(failure.tests.iter().map(|test| Origin { test: test.clone(), share: None, seeds: 0 }));
    }
    origins.retain(|origin| !tonight.get(&origin.test).is_some_and(|records| has_run_again(origin, records)));
    origins
}

fn has_run_again(origin: &Origin, records: &[&Record]) -> bool {
    let same: Vec<&&Record> = records.iter().filter(|record| record.share == origin.share).collect();
    if same.is_empty() {
        // The seeds are divided in another way, or the share is unknown, so any share may have them.
        return shares::lacking(records).is_empty() && records.iter().all(|record| record.has_verdict());
    }
    // A search that its time budget or another failure ended may not have reached the seed.
    let is_complete = |record: &Record| !record.is_failed() && record.seeds_left == 0;
    same.iter().any(|record| record.has_verdict() && (is_complete(record) || record.seeds >= origin.seeds))
}

#[cfg(test)]
mod tests {
    use tumult_runner::search::Summary;

    use super::super::failures::tests::machine;
    use super::*;
    use crate::record::Share;
    use crate::table::tests::summary;

    /// Returns the state, the number and the token of each failure.
    fn shown(night: &Night) -> Vec<(&str, &str, u64, &str)> {
        night.failures.iter().map(|f| (f.since.as_str(), &*f.signature, f.times, f.token.as_deref().unwrap())).collect()
    }

    fn passing(test: &str, share: Option<(u64, u64)>) -> Record {
        let share = share.map(|(index, count)| Share { count, index });
        Record { share, ..Summary { test: test.into(), ..summary() }.into() }
    }

    fn night(records: Vec<Record>, last: Night) -> Night {
        Night::of(&[Machine { records, ..Machine::default() }], Some(last))
    }

    /// Returns a night in which the test `a` fails in share 2 of 2, with the last of its 64 seeds.
    fn lost() -> Night {
        let mut failing = machine("m2", &[("a", "lost", "tm1:a")]);
        failing.records[0].share = Some(Share { count: 2, index: 2 });
        Night::of(&[failing], None)
    }

    #[test]
    fn failures_are_new_known_or_gone_since_the_last_night() {
        let first = Night::of(&[machine("m1", &[("a", "lost", "tm1:a"), ("a", "hung", "tm1:b")])], None);
        let today = || [machine("m1", &[("a", "lost", "tm1:a"), ("b", "late", "tm1:c")])];
        let second = Night::of(&today(), Some(first));
        let expected = [("new", "late", 1, "tm1:c"), ("known", "lost", 1, "tm1:a"), ("gone", "hung", 1, "tm1:b")];
        assert_eq!(shown(&second), expected);
        let stored = Night::parse(&second.to_json()).unwrap();
        assert_eq!(shown(&Night::of(&today(), Some(stored))), expected, "the same results are merged again");
        let third = night(vec![passing("a", None), passing("b", None)], second);
        assert_eq!(shown(&third), [("gone", "late", 1, "tm1:c"), ("gone", "lost", 1, "tm1:a")]);
    }

    #[test]
    fn failure_is_gone_only_if_its_seeds_have_run_again() {
        let share = |index, count| passing("a", Some((index, count)));
        let ended_after = |seeds| {
            let mut record = Record { seeds_left: 100, ..share(2, 2) };
            record.summary.seeds = seeds;
            record
        };
        let mut killed = Record { is_unfinished: true, ..ended_after(0) };
        killed.summary.status = tumult_runner::search::Status::Failed;
        for (records, expected) in [
            (vec![share(2, 2)], Since::Gone),
            (vec![share(1, 2)], Since::Known),
            (vec![passing("b", Some((2, 2)))], Since::Known),
            (vec![share(1, 2), killed], Since::Known),
            (vec![ended_after(63)], Since::Known),
            (vec![ended_after(64)], Since::Gone),
            (vec![share(1, 3), share(2, 3)], Since::Known),
            (vec![share(1, 3), share(2, 3), share(3, 3)], Since::Gone),
            (vec![passing("a", None)], Since::Gone),
        ] {
            let described = format!("{records:?}");
            let failure = night(records, lost()).failures.into_iter().find(|f| f.signature == "lost").unwrap();
            assert_eq!((failure.since, failure.is_present()), (expected, false), "{described}");
        }
    }

    #[test]
    fn failure_of_a_deleted_test_is_forgotten_after_a_month() {
        let mut last = lost();
        for n in 0..=NIGHTS_UNCHECKED_MAX {
            assert_eq!(last.failures.len(), 1, "night {n}");
            last = night(vec![passing(&format!("other_{n}"), None)], last);
        }
        assert_eq!(last.failures, []);
    }
}
