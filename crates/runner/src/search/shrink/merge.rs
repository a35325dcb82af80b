//! Merges two faults of the same kind into one that lasts from the start of the first to the end of the last.
//!
//! A failure that needs two unreachable replicas is often found with one fault for each replica, or with one for each
//! message that must not arrive, and none of them can be dropped. One partition with both replicas on one side for the
//! whole time replaces them.
//!
//! *Must never* create a fault that the system is not required to survive: one that lasts longer than every drawn
//! fault, or that cuts more links than the two did. Whether the system must survive that many faults at once is checked
//! by the run, which knows its fault budget.

use std::time::Duration;

use tumult_base::OrderBy;
use tumult_scenario::fault::{PlannedFault, What, When};

/// Returns variants of `faults` in which two of them are merged into one that is no longer than `longest`. `names` are
/// the names of all processes.
pub(super) fn merged(faults: &[PlannedFault], names: &[String], longest: Duration) -> Vec<Vec<PlannedFault>> {
    let mut all = vec![];
    for (n, one) in faults.iter().enumerate() {
        for (m, other) in faults.iter().enumerate().skip(n + 1) {
            let (When::At(a), When::At(b), Some(a_lasts), Some(b_lasts)) =
                (&one.when, &other.when, one.lasts, other.lasts)
            else {
                continue;
            };
            let begins = *a.min(b);
            let lasts = (*a + a_lasts).max(*b + b_lasts).saturating_since(begins);
            if lasts > longest {
                continue;
            }
            for what in as_one(&one.what, &other.what, names) {
                let both = PlannedFault { what, when: When::At(begins), lasts: Some(lasts), ..one.clone() };
                let rest = faults.iter().enumerate().filter(|(k, _)| *k != n && *k != m).map(|(_, f)| f.clone());
                all.push(rest.chain([both]).collect());
            }
        }
    }
    all
}

/// Returns the faults that can replace two. For equal faults this is the fault itself. For two faults that cut off
/// processes, these are both faults themselves, and partitions with the cut-off processes of both on one side.
fn as_one(one: &What<String>, other: &What<String>, names: &[String]) -> Vec<What<String>> {
    if one == other {
        return vec![one.clone()];
    }
    let (ones, others) = (sides(one, names), sides(other, names));
    if ones.is_empty() || others.is_empty() {
        return vec![];
    }
    let mut groups = vec![];
    for (side, more) in ones.iter().flat_map(|side| others.iter().map(move |more| (side, more))) {
        let mut side = [*side, *more].concat();
        side.order();
        side.dedup();
        let rest: Vec<String> = names.iter().filter(|name| !side.contains(name)).cloned().collect();
        if !rest.is_empty() {
            groups.push(vec![side, rest]);
        }
    }
    groups.order();
    groups.dedup();
    groups.into_iter().map(What::Partition).chain([one.clone(), other.clone()]).collect()
}

/// Returns the sets of processes that are cut off from all others: either side of a partition that includes every
/// process.
fn sides<'a>(what: &'a What<String>, names: &[String]) -> Vec<&'a [String]> {
    match what {
        What::Partition(groups) if groups.len() == 2 && groups.iter().map(Vec::len).sum::<usize>() == names.len() => {
            groups.iter().map(Vec::as_slice).collect()
        }
        What::Isolate(process) => vec![std::slice::from_ref(process)],
        _ => vec![],
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tumult_scenario::fault::Plan;

    fn faults(plan: &str) -> Vec<PlannedFault> {
        plan.parse::<Plan>().unwrap().iter().cloned().collect()
    }

    fn of(plan: &str) -> Vec<Vec<PlannedFault>> {
        merged(&faults(plan), &["a", "b", "c"].map(str::to_owned), Duration::from_secs(4))
    }

    #[test]
    fn two_isolations_merge_into_one_fault_that_spans_both() {
        let plan = "f1 at 1s isolate a for 1s\nf2 at 4s isolate b for 1s\nf3 at 1s kill c";
        let one = |what: &str| faults(&format!("f3 at 1s kill c\nf1 at 1s {what} for 4s"));
        assert_eq!(of(plan), [one("partition {a,b} | {c}"), one("isolate a"), one("isolate b")]);
    }

    #[test]
    fn merging_tries_both_sides_of_a_partition() {
        let sides = of("f1 at 1s partition {a} | {b,c} for 2s\nf2 at 2s isolate b for 1s");
        let one = |what: &str| faults(&format!("f1 at 1s {what} for 2s"));
        let partitions =
            ["{a,b} | {c}", "{b,c} | {a}", "{a} | {b,c}"].map(|groups| one(&format!("partition {groups}")));
        assert_eq!(sides, [&partitions[..], &[one("isolate b")]].concat());
    }

    #[test]
    fn equal_faults_merge_into_a_longer_one() {
        let twice = of("f1 at 3s pause a for 1s\nf2 at 1s pause a for 1s");
        assert_eq!(twice, [faults("f1 at 1s pause a for 3s")]);
    }

    #[test]
    fn incompatible_faults_are_not_merged() {
        let unlike = "f1 at 1s isolate a for 1s\nf2 at 1s pause b for 3s";
        let of_two = "f1 at 1s pause a for 1s\nf2 at 1s pause b for 3s";
        let at_once = "f1 at 1s restart a\nf2 at 2s restart a";
        let of_some = "f1 at 1s partition {a} | {b} for 1s\nf2 at 1s isolate c for 1s";
        let far_apart = "f1 at 1s isolate a for 1s\nf2 at 5s isolate a for 1s";
        assert!([unlike, of_two, at_once, of_some, far_apart].iter().all(|plan| of(plan).is_empty()));
    }
}
