//! Finds the shares of the seeds without results, for example because the job of a machine ended too early, and those
//! with several results, for example because a job was repeated.

use std::collections::{BTreeMap, BTreeSet};

use super::Machine;
use crate::record::{Record, Share};

/// Maximum number of shares that are looked for, so that a damaged file does not cause a long search.
const SHARES_MAX: u64 = 10_000;

/// Returns the records of each test, by package and test.
pub(super) fn by_test(machines: &[Machine]) -> BTreeMap<(&str, &str), Vec<&Record>> {
    let mut all: BTreeMap<(&str, &str), Vec<&Record>> = BTreeMap::new();
    for record in machines.iter().flat_map(|machine| &machine.records) {
        all.entry((&record.package, &record.test)).or_default().push(record);
    }
    all
}

/// Returns the shares that the records of one test lack. Tests that ran without `TUMULT_SHARD` have no shares.
pub(super) fn lacking(records: &[&Record]) -> Vec<Share> {
    let present: BTreeSet<Share> = records.iter().filter_map(|record| record.share).collect();
    let counts: BTreeSet<u64> = present.iter().map(|share| share.count).collect();
    let all = counts.into_iter().flat_map(|count| (1..=count.min(SHARES_MAX)).map(move |index| Share { count, index }));
    all.filter(|share| !present.contains(share)).collect()
}

/// Returns a message for each missing share, and for each test that every machine left to another one.
pub(super) fn missing(machines: &[Machine]) -> Vec<String> {
    let mut missing: BTreeMap<Share, Vec<String>> = BTreeMap::new();
    let mut idle = vec![];
    for records in by_test(machines).values() {
        let (name, lacking) = (records[0].full_name(), lacking(records));
        let is_left_to_others = |record: &&Record| record.seeds == 0 && !record.is_failed() && !record.is_skipped();
        if lacking.is_empty() && records.iter().all(is_left_to_others) {
            idle.push(format!("no machine ran a seed of {name}: give all jobs the same TUMULT_ variables"));
        }
        for share in lacking {
            missing.entry(share).or_default().push(name.clone());
        }
    }
    let message = |(share, tests): (Share, Vec<String>)| {
        format!("{share} has no results for {}: rerun its job", first_of(&tests))
    };
    missing.into_iter().map(message).chain(idle).collect()
}

/// Removes repeated results of a share, and returns a note for each such share. The result with the most seeds stays. A
/// failure that only a repetition has stays too, without its counts.
pub(super) fn count_once(machines: &mut [Machine]) -> Vec<String> {
    // The places of the records: the number of the machine and that of the record.
    let mut places: BTreeMap<(Share, String), Vec<(usize, usize)>> = BTreeMap::new();
    for (m, machine) in machines.iter().enumerate() {
        for (r, record) in machine.records.iter().enumerate() {
            if let Some(share) = record.share {
                places.entry((share, record.full_name())).or_default().push((m, r));
            }
        }
    }
    let mut repeated: BTreeMap<Share, (BTreeSet<String>, Vec<String>)> = BTreeMap::new();
    let mut removed = BTreeSet::new();
    for ((share, test), mut places) in places.into_iter().filter(|(_, places)| places.len() > 1) {
        let (names, tests) = repeated.entry(share).or_default();
        names.extend(places.iter().map(|(m, _)| machines[*m].name.clone()));
        tests.push(test);
        places.sort_by_key(|(m, r)| std::cmp::Reverse(machines[*m].records[*r].seeds));
        let mut signatures = BTreeSet::new();
        for (n, (m, r)) in places.into_iter().enumerate() {
            let record = &mut machines[m].records[r];
            let is_new_failure = record.is_failed() && signatures.insert(record.signature.clone());
            if n > 0 && is_new_failure {
                record.is_repeated = true;
            } else if n > 0 {
                removed.insert((m, r));
            }
        }
    }
    for (m, r) in removed.into_iter().rev() {
        machines[m].records.remove(r);
    }
    let note = |(share, (names, tests)): (Share, (BTreeSet<String>, Vec<String>))| {
        let names = names.into_iter().collect::<Vec<_>>().join(", ");
        format!("{share} of {} ran on several machines ({names}) and is counted once", first_of(&tests))
    };
    repeated.into_iter().map(note).collect()
}

/// Returns the first test and the number of the others.
fn first_of(tests: &[String]) -> String {
    match tests.len() - 1 {
        0 => tests[0].clone(),
        1 => format!("{} and another test", tests[0]),
        n => format!("{} and {n} other tests", tests[0]),
    }
}

#[cfg(test)]
mod tests {
    use tumult_runner::search::Summary;

    use super::*;
    use crate::table::tests::summary;

    fn machine(shares: &[(&str, u64, u64)]) -> Machine {
        let of = |&(test, index, count): &(&str, u64, u64)| Record {
            share: Some(Share { count, index }),
            ..Summary { test: test.into(), ..summary() }.into()
        };
        Machine { records: shares.iter().map(of).collect(), ..Machine::default() }
    }

    #[test]
    fn share_that_no_machine_ran_is_missing() {
        let first = machine(&[("a", 1, 3), ("b", 1, 3)]);
        let second = machine(&[("a", 2, 3), ("b", 2, 3)]);
        let third = machine(&[("a", 3, 3)]);
        assert_eq!(missing(&[first, second, third]), ["shard 3 of 3 has no results for kv b: rerun its job"]);
        let same = [machine(&[("a", 1, 2), ("b", 1, 2)]), machine(&[("a", 1, 2), ("b", 1, 2)])];
        assert_eq!(missing(&same), ["shard 2 of 2 has no results for kv a and another test: rerun its job"]);
    }

    #[test]
    fn complete_and_undivided_results_miss_nothing() {
        assert_eq!(missing(&[machine(&[("a", 1, 2)]), machine(&[("a", 2, 2)]), machine(&[])]), [""; 0]);
    }

    #[test]
    fn test_that_no_machine_ran_is_missing() {
        let mut both = [machine(&[("a", 1, 2)]), machine(&[("a", 2, 2)])];
        both[0].records[0].summary.seeds = 0;
        assert_eq!(missing(&both), [""; 0]);
        both[1].records[0].summary.seeds = 0;
        assert_eq!(missing(&both), ["no machine ran a seed of kv a: give all jobs the same TUMULT_ variables"]);
    }
}
