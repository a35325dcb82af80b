//! Skips plans that differ from others only in which of several symmetric processes they affect.

use super::step::Step;
use tumult_base::Time;
use tumult_kernel::trace::Kind;
use tumult_scenario::sim::RunOutcome;

/// Returns whether no exchange of symmetric processes leads to a plan that comes before this one.
///
/// If a plan is the first one among its equivalents, then so is each plan that it extends: an exchange keeps the times of
/// all faults. So it is enough to extend such plans.
pub(super) fn is_least(plan: &[Step], groups: &[Vec<u32>]) -> bool {
    let mut named: Vec<u32> = vec![];
    for process in plan.iter().flat_map(|step| step.processes()) {
        if !named.contains(&process) && groups.iter().any(|group| group.contains(&process)) {
            named.push(process);
        }
    }
    !has_lesser(plan, groups, &named, &mut vec![])
}

/// Returns whether a continuation of `exchange`, which replaces the first processes of `named`, leads to an earlier plan.
fn has_lesser(plan: &[Step], groups: &[Vec<u32>], named: &[u32], exchange: &mut Vec<u32>) -> bool {
    let Some(process) = named.get(exchange.len()) else {
        let other = |p: u32| named.iter().position(|n| *n == p).map_or(p, |at| exchange[at]);
        let mut exchanged: Vec<Step> = plan.iter().map(|step| step.map(other)).collect();
        exchanged.sort_unstable();
        return exchanged[..] < *plan;
    };
    let group = groups.iter().find(|group| group.contains(process)).expect("only such processes are in the list");
    group.iter().any(|other| {
        if exchange.contains(other) {
            return false;
        }
        exchange.push(*other);
        let found = has_lesser(plan, groups, named, exchange);
        exchange.pop();
        found
    })
}

/// Describes how processes that were declared as symmetric differ in a run without faults.
pub(super) fn difference(run: &RunOutcome) -> Option<String> {
    let recording = run.recording.as_ref().filter(|_| run.failure.is_none())?;
    let sends = |process: u32| -> Vec<Time> {
        let own = recording.iter().filter(|record| record.kind == Kind::Send && record.a_high() == process);
        own.map(|record| record.at).collect()
    };
    let name = |process: u32| &run.process_names[process as usize];
    run.roles.symmetric.iter().find_map(|group| {
        let (first, others) = group.split_first()?;
        let expected = sends(*first);
        let other = others.iter().find(|other| sends(**other) != expected)?;
        Some(format!(
            "`{}` and `{}` are declared as symmetric, but without faults they send {} and {} messages, or at different \
             times; remove one from `sim.symmetric`",
            name(*first),
            name(*other),
            expected.len(),
            sends(*other).len()
        ))
    })
}

#[cfg(test)]
mod tests {
    use super::super::step::Act;
    use super::*;

    fn crashes(steps: &[(u64, u32)]) -> Vec<Step> {
        steps.iter().map(|(at, p)| Step { at: Time::from_nanos(*at), what: Act::Crash(*p) }).collect()
    }

    #[test]
    fn one_plan_of_each_symmetric_set_remains() {
        let groups = [vec![1, 2, 3]];
        assert!(is_least(&crashes(&[(5, 1)]), &groups) && !is_least(&crashes(&[(5, 2)]), &groups));
        assert!(is_least(&crashes(&[(5, 0)]), &groups), "process 0 is not symmetric");
        assert!(is_least(&crashes(&[(5, 1), (6, 2)]), &groups) && !is_least(&crashes(&[(5, 1), (6, 3)]), &groups));
        assert!(!is_least(&crashes(&[(5, 2), (6, 1)]), &groups));
        assert!(is_least(&crashes(&[(5, 2), (6, 3)]), &[]));
        // Of all 27 plans with a crash at each of three times, these remain: 1 1 1, 1 1 2, 1 2 1, 1 2 2 and 1 2 3.
        let all = (0..27).map(|n| crashes(&[(1, 1 + n / 9), (2, 1 + n / 3 % 3), (3, 1 + n % 3)]));
        assert_eq!(all.filter(|plan| is_least(plan, &groups)).count(), 5);
    }

    #[test]
    fn messages_between_symmetric_processes_are_exchanged_too() {
        let lose = |from, to| vec![Step { at: Time::ZERO, what: Act::Lose { from, to, number: 0 } }];
        let groups = [vec![1, 2], vec![3, 4]];
        let remaining = |pairs: &[(u32, u32)]| pairs.iter().filter(|(a, b)| is_least(&lose(*a, *b), &groups)).count();
        assert_eq!(remaining(&[(1, 2), (2, 1)]), 1);
        assert_eq!(remaining(&[(1, 3), (1, 4), (2, 3), (2, 4)]), 1);
        assert_eq!(remaining(&[(0, 1), (0, 2), (1, 0), (2, 0)]), 2);
    }
}
