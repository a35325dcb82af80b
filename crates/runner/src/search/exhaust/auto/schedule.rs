//! [`Schedule`]: the order of all cases. It follows from the undisturbed runs alone, and not from real time.
//!
//! The first pass comes first. Within each pass, the parts take turns by their shares and by the estimated costs of their
//! cases. Within a part, the cases that resemble the fewest earlier ones come first, and of these the cheap ones.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use tumult_base::{OrderBy, VecMap, VecSet};

use super::Case;
use crate::search::findings::{Coverage, Part};
use crate::search::seeds::Shard;

/// The cost of the cases of a part that run in a row, and so can share their snapshots.
const TURN: u32 = 24;

pub(super) struct Schedule {
    pub(super) cases: Vec<Case>,
    /// The number of the cases in the first pass.
    pub(super) first_pass: usize,
    /// The grace period of each machine.
    pub(super) graces: VecMap<String, Duration>,
    /// The cost of the cases before each index, and of all.
    costs: Vec<u32>,
}

/// The progress through a schedule.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Done {
    /// The number of all cases.
    planned: usize,
    /// The number of the cases that have run.
    pub(super) tried: usize,
    /// The indexes of those with a finding.
    pub(super) failed: VecSet<usize>,
    /// Their real time.
    pub(super) spent: Duration,
}

impl Done {
    pub(super) fn nothing_of(schedule: &Schedule) -> Self {
        Self { planned: schedule.cases.len(), ..Self::default() }
    }
}

/// Returns the weight of a part. Random cases mostly repeat what the directed ones find sooner.
const fn share(part: Part) -> u64 {
    match part {
        Part::Pins => u64::MAX,
        Part::Requests => 8,
        Part::Races | Part::CrashPoints => 6,
        Part::Startup | Part::Operations => 4,
        Part::Random | Part::Seeds => 1,
    }
}

/// Orders the cases of each part and pass. Among equals, they keep their order.
fn by_novelty(mut cases: Vec<Case>) -> Vec<Case> {
    cases.order_by(|case| !case.is_in_first_pass);
    let mut alike = BTreeMap::<(Part, String, String), u32>::new();
    ordered(cases, |case| {
        let count = alike.entry((case.part, case.work.clone(), case.likeness.clone())).or_default();
        *count += 1;
        // Each round has twice as many of a kind, which share their references.
        let round = if case.is_in_first_pass { 0 } else { count.ilog2() };
        (case.part.is_directed() && case.part != Part::Pins).then(|| (round, case.cost()))
    })
}

/// Puts the first pass first, and lets the parts of each pass take turns.
fn in_turns(cases: Vec<Case>) -> Vec<Case> {
    let mut spent = VecMap::<(bool, Part), u32>::new();
    ordered(cases, |case| {
        let spent = spent.get_or_default((case.is_in_first_pass, case.part));
        let turn = (u64::from(*spent / TURN + 1) << 16) / share(case.part);
        *spent += case.cost();
        (!case.is_in_first_pass, turn, case.part)
    })
}

/// Sorts by a key that may depend on the earlier cases.
fn ordered<K: Ord + Copy>(cases: Vec<Case>, mut key: impl FnMut(&Case) -> K) -> Vec<Case> {
    let mut keyed: Vec<(K, Case)> = cases.into_iter().map(|case| (key(&case), case)).collect();
    keyed.order_by(|(key, _)| *key);
    keyed.into_iter().map(|(_, case)| case).collect()
}

impl Schedule {
    /// Orders the cases, and keeps those of a `shard`.
    pub(super) fn new(cases: Vec<Case>, shard: Shard, graces: VecMap<String, Duration>) -> Self {
        let cases = shard.select(in_turns(by_novelty(cases)));
        let mut costs = vec![0];
        for case in &cases {
            costs.push(costs[costs.len() - 1] + case.cost());
        }
        Self { first_pass: cases.partition_point(|case| case.is_in_first_pass), cases, graces, costs }
    }

    /// Returns the part of an earlier progress that counts. Another number of random cases changes the second pass.
    pub(super) fn continued(&self, mut earlier: Done) -> Done {
        if earlier.planned != self.cases.len() {
            (earlier.planned, earlier.tried) = (self.cases.len(), earlier.tried.min(self.first_pass));
            earlier.failed.retain(|index| *index < earlier.tried);
        }
        earlier
    }

    /// Estimates the time until the cases before `end` have run, once any has.
    pub(super) fn time_until(&self, end: usize, Done { tried, spent, .. }: &Done) -> Option<Duration> {
        let (behind, ahead) = (self.costs[*tried], self.costs[end].saturating_sub(self.costs[*tried]));
        (behind > 0).then(|| spent.mul_f64(f64::from(ahead) / f64::from(behind)))
    }

    pub(super) fn coverage(&self, done: &Done) -> Vec<Coverage> {
        let mut all = VecMap::<(Part, &str, String), [u64; 4]>::new();
        for (index, case) in self.cases.iter().enumerate() {
            let fault = case.faults().last().filter(|_| case.part.is_directed());
            let fault = fault.map_or_else(|| "random".into(), |fault| fault.what.kind().to_string());
            let [planned, tried, failed, left] = all.get_or_default((case.part, &case.work, fault));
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

#[cfg(test)]
mod tests {
    use super::*;
    use tumult_scenario::sim::SimConfig;

    fn case(part: Part, work: &str, fault: &str) -> Case {
        let config = SimConfig { plan: Some(format!("e1 at 1s {fault}").parse().unwrap()), ..SimConfig::default() };
        Case::new(part, work.into(), format!("{work} {fault}"), config)
    }

    fn order(cases: Vec<Case>) -> Vec<String> {
        Schedule::new(cases, Shard::WHOLE, VecMap::new()).cases.into_iter().map(|case| case.condition).collect()
    }

    #[test]
    fn first_pass_comes_first_and_then_the_cases_that_resemble_no_earlier_one() {
        let of = |work, fault| case(Part::Requests, work, fault);
        let first = Case { is_in_first_pass: true, ..of("a", "kill x") };
        assert_eq!(
            order(vec![of("a", "kill y"), of("b", "kill x"), of("b", "kill y"), of("a", "reset x"), first]),
            ["a kill x", "a reset x", "b kill x", "a kill y", "b kill y"]
        );
    }

    #[test]
    fn other_random_cases_keep_only_the_progress_of_the_first_pass() {
        let schedule = |random: usize| {
            let mut cases = vec![case(Part::Random, "random", "reset x"); random];
            cases.push(Case { is_in_first_pass: true, ..case(Part::Requests, "a", "kill x") });
            Schedule::new(cases, Shard::WHOLE, VecMap::new())
        };
        let tried = |random| schedule(random).continued(Done { tried: 3, ..Done::nothing_of(&schedule(5)) }).tried;
        assert_eq!([tried(5), tried(4)], [3, 1]);
    }

    #[test]
    fn parts_take_turns_by_their_shares() {
        let many = |part, work| std::iter::repeat_with(move || case(part, work, "reset x")).take(200);
        let cases = order(many(Part::Random, "random").chain(many(Part::Requests, "request")).collect());
        assert_eq!(cases[..135].iter().filter(|case| case.starts_with("random")).count(), 15);
    }
}
