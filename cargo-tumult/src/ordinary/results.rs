//! Formats the results of a suite: one line for each test that did not pass, and a closing line.

use tumult_runner::search::census::Finding;

use crate::error::Error;
use crate::human::count;
use crate::record::{Record, total};
use crate::table::{columns, notes};

/// Maximum length of the reason in the table, in characters. The report has all of it.
const REASON_LEN_MAX: usize = 100;

/// Returns the table of the tests that did not pass, the most urgent first.
pub(crate) fn table(records: &[Record]) -> String {
    let several = records.iter().any(|record| record.package != records[0].package);
    let row = |record: &Record| {
        let share = match record.finding() {
            Some(Finding::Flaky | Finding::Broken) if record.failures > 0 => {
                let percent = 100.0 * record.failures as f64 / record.seeds as f64;
                let digits = usize::from(percent < 10.0) + usize::from(percent < 1.0);
                format!("{} of {} seeds ({percent:.digits$} %)", record.failures, record.seeds)
            }
            _ => String::new(),
        };
        let name = if several { record.full_name() } else { record.test.clone() };
        let reason = record.verdict.as_ref().map(|verdict| &verdict.reason).or(record.signature.as_ref());
        let mut rest = reason.map_or("", String::as_str).chars();
        let reason: String = rest.by_ref().take(REASON_LEN_MAX).collect();
        vec![record.outcome().to_owned(), name, share, reason + rest.next().map_or("", |_| "…")]
    };
    let notable = |record: &&Record| record.is_failed() || record.finding() == Some(Finding::Unsupported);
    columns(by_urgency(records).into_iter().filter(notable).map(row).collect()) + &notes(records)
}

/// Returns the error for results of which none has a verdict of the simulation.
pub(crate) fn nothing_simulated(records: &[Record]) -> Option<Error> {
    let is_nothing = !records.is_empty() && records.iter().all(Record::is_skipped);
    is_nothing.then(|| Error::new("simulate any test: the simulation supports none of them"))
}

/// Returns the closing line, such as `12 tests with 240 seeds: 1 flaky, 11 passed`.
pub(super) fn closing(records: &[Record]) -> String {
    let mut outcomes: Vec<(&str, usize)> = vec![];
    for outcome in by_urgency(records).into_iter().map(Record::outcome) {
        match outcomes.iter_mut().find(|(known, _)| *known == outcome) {
            Some((_, tests)) => *tests += 1,
            None => outcomes.push((outcome, 1)),
        }
    }
    let outcomes: Vec<String> = outcomes.into_iter().map(|(outcome, tests)| format!("{tests} {outcome}")).collect();
    let seeds = count(total(records.iter().map(|record| record.seeds)), "seed");
    format!("{} with {seeds}: {}", count(records.len() as u64, "test"), outcomes.join(", "))
}

fn by_urgency(records: &[Record]) -> Vec<&Record> {
    let mut all: Vec<&Record> = records.iter().collect();
    all.sort_by_key(|it| it.finding().unwrap_or(if it.is_failed() { Finding::Failing } else { Finding::Passed }));
    all
}
