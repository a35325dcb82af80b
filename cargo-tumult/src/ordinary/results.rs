//! Formats the results of a suite: one line for each test that did not pass, and a closing line.

use tumult_base::judge::Obligation;
use tumult_base::shortened;
use tumult_runner::command::{Request, VariationKind};
use tumult_runner::search::census::{Finding, Tally};

use super::kinds;
use super::listing::is_group;
use crate::error::Error;
use crate::human::count;
use crate::record::{Record, total};
use crate::table::{columns, notes};

/// Maximum length of the reason in the table, in characters. The report has all of it.
const REASON_LEN_MAX: usize = 100;

/// Takes the place of [`varied`] in a search of requests.
pub(super) fn checks_of(search: &str, records: &[Record]) -> String {
    if search == "auto" {
        let cases = records.iter().flat_map(|record| &record.findings).flat_map(|findings| &findings.coverage);
        let cases = count(total(cases.map(|it| it.tried)), "case");
        return format!("checked: {cases} against the undisturbed run, hangs, the tests' own results");
    }
    let ledgers = records.iter().filter_map(|record| record.obligations.as_ref());
    if search == "races" {
        let effects = ledgers.flat_map(|ledger| ledger.counts(Obligation::Effects));
        let races = count(effects.filter(|(kind, _)| *kind == "race").map(|(_, met)| met).sum::<u64>(), "passing race");
        return format!("checked: the results and the data of {races} against the serial orders");
    }
    let retries: u64 = ledgers.flat_map(|ledger| ledger.counts(Obligation::Retry)).map(|(_, met)| met).sum();
    format!(
        "checked: {} (PostgreSQL, MariaDB, Redis), open transactions (PostgreSQL), hangs, the tests' own results",
        count(retries, "retried write")
    )
}

/// Returns the table of the tests that did not pass, the most urgent first.
pub(crate) fn table(records: &[Record]) -> String {
    let several = records.iter().any(|record| record.package != records[0].package);
    let row = |record: &Record| {
        let share = match record.finding() {
            Some(Finding::Flaky | Finding::Together | Finding::Broken) if record.failures > 0 => {
                let percent = 100.0 * record.failures as f64 / record.seeds as f64;
                let digits = usize::from(percent < 10.0) + usize::from(percent < 1.0);
                format!("{} of {} {}s ({percent:.digits$} %)", record.failures, record.seeds, record.unit())
            }
            _ => String::new(),
        };
        let name = if several { record.full_name() } else { record.test.clone() };
        let reason = record.verdict.as_ref().map(|verdict| &verdict.reason).or(record.signature.as_ref());
        vec![record.outcome().to_owned(), name, share, shortened(reason.map_or("", String::as_str), REASON_LEN_MAX)]
    };
    let notable = |record: &&Record| {
        record.is_failed()
            || matches!(record.finding(), Some(Finding::Inconclusive | Finding::Unsupported | Finding::Slow))
    };
    columns(by_urgency(records).into_iter().filter(notable).map(row).collect()) + &notes(records)
}

/// Returns the error for results of which none has a verdict of the simulation.
pub(crate) fn nothing_simulated(records: &[Record]) -> Option<Error> {
    let is_nothing = !records.is_empty() && records.iter().all(|it| it.is_skipped() || is_passing_group(it));
    let why = if records.iter().any(|it| it.finding() == Some(Finding::Idle)) {
        "search any request: no test has sent one; add `--server` or `--deployment`, and check the address that the tests use"
    } else {
        "simulate any test: the simulation supports none of them"
    };
    is_nothing.then(|| Error::new(why))
}

/// Returns the closing line, such as `12 tests with 240 seeds: 1 flaky, 11 passed`.
pub(super) fn closing(records: &[Record], unit: &str) -> String {
    let records: &[Record] = &records.iter().filter(|it| !is_passing_group(it)).cloned().collect::<Vec<_>>();
    let mut outcomes: Vec<(&str, usize)> = vec![];
    for outcome in by_urgency(records).into_iter().map(Record::outcome) {
        match outcomes.iter_mut().find(|(known, _)| *known == outcome) {
            Some((_, tests)) => *tests += 1,
            None => outcomes.push((outcome, 1)),
        }
    }
    let outcomes: Vec<String> = outcomes.into_iter().map(|(outcome, tests)| format!("{tests} {outcome}")).collect();
    let seeds = count(total(records.iter().map(|record| record.seeds)), unit);
    format!("{} with {seeds}: {}", count(records.len() as u64, "test"), outcomes.join(", "))
}

/// Returns the lines that say what the seeds of these requests have varied, and what they have not.
pub(super) fn varied(requests: &[Request], records: &[Record], has_groups: bool, is_instrumented: bool) -> String {
    let (mut varied, mut fixed) = (vec!["thread scheduling".to_owned(), "random bytes".to_owned()], vec![]);
    for kind in VariationKind::ALL {
        let has =
            |it: &&Request| it.varies.contains(&kind) || kind == VariationKind::SlowThreads && it.has_slow_threads();
        match requests.iter().filter(has).count() {
            _ if kind == VariationKind::Tests && requests.len() == 1 => {}
            tests if tests == 0 || kind == VariationKind::Tests && !has_groups => {
                fixed.push(kinds::words(kind).to_owned());
            }
            tests if tests == requests.len() => varied.push(kinds::words(kind).to_owned()),
            tests => varied.push(format!("{} (for {})", kinds::words(kind), count(tests as u64, "test"))),
        }
    }
    let is_stress_test = |it: &&Record| {
        !is_group(&it.test) && it.verdict.as_ref().and_then(|it| it.seeds).is_some_and(Tally::is_stress_test)
    };
    if let tests @ 1.. = records.iter().filter(is_stress_test).count()
        && has_groups
    {
        fixed.push(format!("other tests beside {} (in most seeds)", count(tests as u64, "stress test")));
    }
    let has_faults = requests.iter().any(|request| !request.faults.is_empty());
    for (is_on, words) in
        [(is_instrumented, "races between plain loads and stores (--instrument)"), (has_faults, "faults (--faults)")]
    {
        if is_on { &mut varied } else { &mut fixed }.push(words.to_owned());
    }
    if !is_instrumented && requests.iter().all(|request| !request.varies.contains(&VariationKind::Atomics)) {
        fixed.push("preemption of CPU-bound threads (they switch only at system calls)".to_owned());
    }
    fixed.push("weak memory ordering".to_owned());
    format!("varied: {}\nnot varied: {}", varied.join(", "), fixed.join(", "))
}

/// Returns whether a record only says that tests also pass together. It does not count as a test.
fn is_passing_group(record: &Record) -> bool {
    is_group(&record.test) && record.finding() == Some(Finding::Passed) && !record.is_failed()
}

fn by_urgency(records: &[Record]) -> Vec<&Record> {
    let mut all: Vec<&Record> = records.iter().collect();
    all.sort_by_key(|it| it.finding().unwrap_or(if it.is_failed() { Finding::Failing } else { Finding::Passed }));
    all
}
