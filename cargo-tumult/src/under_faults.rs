//! Summarizes how plain tests have reacted to faults: their failures, their timeouts, and the tests left out.

use tumult_base::judge::Obligation;
use tumult_runner::search::census::{CausedFailure, FailureKind, REST_OF_SUITE};

use crate::human::count;
use crate::record::Record;

/// Maximum number of listed failures that only pass on the injected error. Each line of a suite can have one.
const PASSED_ON_MAX: usize = 3;

/// Lists the failures that the faults of a search have caused, by location and message.
pub(crate) fn failures(records: &[Record]) -> Vec<String> {
    let all = CausedFailure::grouped(records.iter().flat_map(|record| record.test_failures.clone()));
    let (own, passed_on) = all.split_at(all.partition_point(|it| it.failure.kind == FailureKind::Other));
    let (shown, hidden) = passed_on.split_at(passed_on.len().min(PASSED_ON_MAX));
    let mut lines = vec![];
    for (heading, part) in [("that do more than pass on", own), ("that seem to pass on", shown)] {
        lines.extend((!part.is_empty()).then(|| format!("failures {heading} the injected error:")));
        lines.extend(part.iter().flat_map(describe));
    }
    lines.extend(
        (!hidden.is_empty()).then(|| format!("  and {} more; `--message-format json` lists all", hidden.len())),
    );
    if records.iter().any(|record| !record.test_failures.is_empty() && !record.is_failed()) {
        lines.push("note: such failures count only with `--must-pass`, or `must_pass = true` in a file".into());
    }
    lines
}

fn describe(CausedFailure { failure, faults, trigger, replay }: &CausedFailure) -> [String; 3] {
    let separator = if failure.location.is_empty() { "" } else { ": " };
    [
        format!("  {}{separator}{}", failure.location, failure.message),
        format!("    {}{} {trigger}", count(*faults, "fault"), if *faults > 1 { ", such as:" } else { ":" }),
        format!("    {replay}"),
    ]
}

/// Says how many runs have left out the rest of their suite, and with it the hangs and failures of later tests.
pub(crate) fn early_ends(records: &[Record]) -> Option<String> {
    let ledgers = records.iter().filter_map(|record| record.obligations.as_ref());
    let runs: u64 = ledgers.flat_map(|ledger| ledger.counts(Obligation::EarlyEnds)).map(|(_, runs)| runs).sum();
    (runs > 0).then(|| format!("note: {} left out {REST_OF_SUITE}, because `hangs` is allowed", count(runs, "run")))
}

/// Returns one note for each problem that many tests can share, such as the missing timeout of their client.
pub(crate) fn shared_problems(records: &[Record]) -> Vec<String> {
    let note = |(obligation, problem): (Obligation, &str)| {
        let ledgers = records.iter().filter_map(|record| Some((&record.test, record.obligations.as_ref()?)));
        let mut all = ledgers.filter_map(|(test, ledger)| {
            Some((test, ledger.misses(obligation).find(|text| !ledger.allows(obligation, text))?))
        });
        let (test, example) = all.next()?;
        Some(format!("note: {problem} in {}; {test}: {example}", count(1 + all.count() as u64, "test")))
    };
    let problems = [
        (Obligation::Timeout, "timeouts are missing"),
        (Obligation::TrippedTimeouts, "stalled threads have exceeded a timeout"),
        (Obligation::Omissions, "work may have been left out"),
    ];
    problems.into_iter().filter_map(note).collect()
}

#[cfg(test)]
mod tests {
    use tumult_base::judge::Ledger;

    use super::*;
    use crate::table::tests::summary;

    #[test]
    fn suite_has_one_note_for_its_missing_timeouts_unless_they_are_allowed() {
        let notes = |allowed: &str| {
            let mut ledger = Ledger::default();
            ledger.miss(Obligation::Timeout, "", &|| "it waits".into());
            ledger.allow(allowed.parse().unwrap());
            shared_problems(&vec![Record { obligations: Some(ledger), ..summary().into() }; 22])
        };
        assert_eq!(notes("panics"), ["note: timeouts are missing in 22 tests; fm_001::repro: it waits"]);
        assert!(notes("missing-timeouts").is_empty());
    }
}
