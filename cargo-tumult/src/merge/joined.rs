//! Combines the summaries of each test. The result of shares equals that of one machine with all seeds, except for the
//! real time.

use std::collections::{BTreeMap, BTreeSet};

use tumult_base::judge::{Extent, Ledger, judge};
use tumult_runner::search::Status;
use tumult_runner::search::census::{Finding, Tally};

use super::failures::size;
use super::{Machine, shares};
use crate::record::{Record, total};

/// Corrects the verdicts of shares in all of whose seeds a test fails or hangs, if it does not on another machine.
pub(super) fn find_flaky_tests(machines: &mut [Machine]) {
    let records = machines.iter().flat_map(|machine| &machine.records);
    let good: BTreeSet<String> = records.filter(|it| tally(it).has_good_seed()).map(Record::full_name).collect();
    for record in machines.iter_mut().flat_map(|machine| &mut machine.records) {
        let (name, seeds) = (record.full_name(), tally(record));
        if good.contains(&name)
            && let Some(verdict) = &mut record.verdict
            && verdict.finding.beside_good_seed(seeds) == Finding::Flaky
        {
            (verdict.finding, record.summary.status) = (Finding::Flaky, Status::Failed);
            record.summary.signature.get_or_insert_with(|| format!("{name}: {}", verdict.reason));
        }
    }
}

/// Judges each test by the records of all its passing shards. No shard alone can say that a fault took effect in no seed.
pub(super) fn judge_shards(machines: &mut [Machine], is_strict: bool) {
    let mut tests: BTreeMap<String, Vec<&mut Record>> = BTreeMap::new();
    for record in machines.iter_mut().flat_map(|machine| &mut machine.records) {
        if record.seeds > 0 {
            tests.entry(record.full_name()).or_default().push(record);
        } else if let Some(judgement) = record.judgement.as_mut().filter(|_| is_strict && record.skipped.is_some()) {
            (record.summary.status, judgement.passes) = (Status::Failed, false);
        }
    }
    for shards in tests.into_values().filter(|all| all.iter().all(|it| !it.is_failed() && it.obligations.is_some())) {
        let mut sum = Ledger::default();
        shards.iter().filter(|it| !it.is_repeated).filter_map(|it| it.obligations.clone()).for_each(|it| sum.add(it));
        let judgement = judge(&sum, Extent::Sample, is_strict);
        for shard in shards {
            shard.summary.status = if judgement.passes { Status::Passed } else { Status::Failed };
            shard.judgement = Some(judgement.clone());
        }
    }
}

/// Returns the results of the seeds of an ordinary test. The files of earlier versions count only failures.
fn tally(record: &Record) -> Tally {
    record.verdict.as_ref().and_then(|verdict| verdict.seeds).unwrap_or_else(|| match record.finding() {
        Some(Finding::Flaky | Finding::Failing | Finding::Differs) => {
            Tally { passed: record.seeds.saturating_sub(record.failures), failed: record.failures, ..Tally::default() }
        }
        Some(Finding::Passed) => Tally { passed: record.seeds, ..Tally::default() },
        _ => Tally::default(),
    })
}

/// Returns one record for each test, sorted by package and test.
pub(super) fn join(machines: &[Machine]) -> Vec<Record> {
    shares::by_test(machines).into_values().map(|shares| of(&shares)).collect()
}

fn of(shares: &[&Record]) -> Record {
    // The smallest failing run represents the test. A share without seeds only says that another machine ran the test.
    let failing = shares
        .iter()
        .filter(|s| s.is_failed())
        .min_by_key(|s| (s.is_unfinished, s.finding(), size(s.token.as_deref())));
    let with = |finding| shares.iter().find(|s| s.finding() == Some(finding));
    let notable = [Finding::Inconclusive, Finding::Unsupported, Finding::Slow].into_iter().find_map(with);
    // The seeds of a skipped share are missing.
    let notable = notable.or_else(|| shares.iter().find(|s| s.skipped.is_some() && s.share.is_some()));
    let first = *failing.or(notable).or_else(|| shares.iter().find(|s| s.seeds > 0)).unwrap_or(&shares[0]);
    let mut joined = first.summary.clone();
    let ran: Vec<&&Record> = shares.iter().filter(|s| s.seeds > 0 && !s.is_repeated).collect();
    let sum = |of: fn(&Record) -> u64| total(ran.iter().map(|s| of(s)));
    joined.seeds = sum(|s| s.seeds);
    joined.failures = sum(|s| s.failures);
    joined.virtual_ns = sum(|s| s.virtual_ns);
    joined.wall_ms = sum(|s| s.wall_ms);
    joined.met = first.met.map(|_| sum(|s| s.met.unwrap_or(0)));
    joined.violated = BTreeMap::new();
    for (id, seeds) in ran.iter().flat_map(|s| &s.violated) {
        let sum = joined.violated.entry(id.clone()).or_default();
        *sum = sum.saturating_add(*seeds);
    }
    let scored: Vec<(f64, f64)> = ran.iter().filter_map(|s| Some((s.score?, s.seeds as f64))).collect();
    let weight: f64 = scored.iter().map(|(_, seeds)| seeds).sum();
    joined.score = (weight > 0.0).then(|| scored.iter().map(|(score, seeds)| score * seeds).sum::<f64>() / weight);
    // A site is unreached only if no share reached it.
    joined.gaps.retain(|gap| ran.iter().all(|s| s.gaps.contains(gap)));
    let notes = shares.iter().flat_map(|s| s.notes.clone()).collect::<BTreeSet<_>>().into_iter().collect();
    Record {
        share: None,
        findings: super::findings::join(shares),
        notes,
        seeds_left: sum(|s| s.seeds_left),
        summary: joined,
        ..first.clone()
    }
}

#[cfg(test)]
mod tests {
    use tumult_runner::search::Summary;

    use super::*;
    use crate::table::tests::summary;

    fn joined(shares: &[Summary]) -> Summary {
        let records: Vec<Record> = shares.iter().cloned().map(Record::from).collect();
        of(&records.iter().collect::<Vec<_>>()).summary
    }

    #[test]
    fn counts_are_added_and_only_common_gaps_stay() {
        let share = |seeds, violations, score, gaps: &[&str]| Summary {
            seeds,
            violated: [("INV_001".to_owned(), violations)].into(),
            met: Some(seeds),
            score: Some(score),
            gaps: gaps.iter().map(|&gap| gap.to_owned()).collect(),
            ..summary()
        };
        let all = joined(&[share(3, 1, 1.0, &["a", "b"]), share(1, 1, 0.0, &["b", "c"])]);
        assert_eq!((all.seeds, all.met, all.violated["INV_001"], all.score), (4, Some(4), 2, Some(0.75)));
        assert_eq!((all.gaps, all.status), (vec!["b".to_owned()], Status::Passed));
    }

    #[test]
    fn verdicts_of_earlier_versions_are_joined_too() {
        let machine = |finding: &str, failures| {
            let verdict = serde_json::from_str(&format!(r#"{{ "finding": "{finding}", "reason": "" }}"#)).unwrap();
            let record = Record { verdict, ..Summary { seeds: 1, failures, ..summary() }.into() };
            Machine { records: vec![record], ..Machine::default() }
        };
        for (finding, expected) in [("differs", Finding::Flaky), ("unsupported", Finding::Unsupported)] {
            let mut machines = [machine("passed", 0), machine(finding, 1)];
            find_flaky_tests(&mut machines);
            assert_eq!(join(&machines)[0].finding(), Some(expected));
        }
    }

    #[test]
    fn test_fails_if_it_fails_on_one_machine() {
        let failed = Summary { status: Status::Failed, signature: Some("panic".into()), ..summary() };
        let elsewhere = Summary { seeds: 0, gaps: vec![], ..summary() };
        let all = joined(&[elsewhere, summary(), failed]);
        assert_eq!((all.status, all.signature.as_deref(), all.seeds), (Status::Failed, Some("panic"), 128));
    }
}
