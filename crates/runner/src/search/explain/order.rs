//! Finds the two steps of different threads whose order distinguishes failing runs from passing ones.

use std::cmp::Reverse;

use crate::report::threads::Threads;
use tumult_base::collections::HashMap;
use tumult_runtime::runtime::steps::{Act, Step, ThreadId};

/// Only the first repetitions of a step count, because the number of the rounds of a wait differs between runs.
const REPETITIONS_MAX: usize = 4;
/// Maximum number of steps that are compared in pairs. Those of the program come before those of packages.
const CANDIDATES_MAX: usize = 400;
/// The least sum of the percentages of the failing and of the passing runs that must agree with a pair.
const AGREEMENT_MIN: usize = 150;
/// The position of a step that a run never takes.
const NEVER: usize = usize::MAX;

/// Identifies a step in all runs: the thread, its lines, the function, the kind of the action, and the repetition.
type Identity<'a> = (ThreadId, &'a [String], &'a str, &'a str, usize);

/// A step, with a run that takes it.
pub(super) type Taken<'a> = (&'a Threads, &'a Step);

/// Returns the step that comes first in the `failing` runs, always in the first of them, and the one that does in the `passing`
/// runs. Among pairs that agree equally well, one wins that uses the same memory, and then the earliest.
pub(super) fn deciding_pair<'a>(failing: &'a [Threads], passing: &'a [Threads]) -> Option<[Taken<'a>; 2]> {
    let runs: Vec<&Threads> = failing.iter().chain(passing).collect();
    let all = positions(&runs);
    // Other steps are effects of the failure.
    let in_passing = all.iter().filter(|(_, at)| at[failing.len()..].iter().any(|at| *at != NEVER));
    let taken = |at: &[usize]| runs.iter().zip(at).find_map(|(run, at)| Some((*run, run.steps.get(*at)?)));
    let (own, others): (Vec<_>, Vec<_>) = in_passing
        .map(|(identity, at)| (identity.0, &at[..]))
        .partition(|(_, at)| taken(at).is_some_and(|(_, step)| step.caller.is_own));
    let candidates: Vec<_> = own.into_iter().chain(others).take(CANDIDATES_MAX).collect();
    let rank = |a: &[usize], b: &[usize]| {
        let in_failing = (0..failing.len()).filter(|run| a[*run] < b[*run]).count();
        let in_passing = (failing.len()..runs.len()).filter(|run| b[*run] < a[*run]).count();
        let agreement = 100 * in_failing / failing.len() + 100 * in_passing / passing.len();
        if agreement < AGREEMENT_MIN {
            return None;
        }
        let both: Vec<_> =
            runs.iter().enumerate().filter_map(|(n, run)| run.steps.get(a[n]).zip(run.steps.get(b[n]))).collect();
        let conflicts = both.iter().any(|(a, b)| conflict(&a.act, &b.act));
        let own = [taken(a)?, taken(b)?].iter().filter(|(_, step)| step.caller.is_own).count();
        let distance = a.iter().zip(b).map(|(a, b)| a.abs_diff(*b)).min();
        Some((agreement, own, conflicts, both.len(), Reverse(if conflicts { Some(a[0]) } else { distance })))
    };
    let pairs = candidates.iter().flat_map(|a| candidates.iter().map(move |b| (a, b)));
    let pairs = pairs.filter(|(a, b)| a.0 != b.0 && a.1[0] < b.1[0]);
    let (_, a, b) =
        pairs.filter_map(|((_, a), (_, b))| Some((rank(a, b)?, a, b))).min_by_key(|pair| Reverse(pair.0))?;
    Some([taken(a)?, taken(b)?])
}

/// Returns the position of each step in each run.
fn positions<'a>(runs: &[&'a Threads]) -> HashMap<Identity<'a>, Vec<usize>> {
    let mut all: HashMap<Identity<'a>, Vec<usize>> = HashMap::default();
    for (run, threads) in runs.iter().enumerate() {
        for (position, Step { thread, act, caller, .. }) in threads.steps.iter().enumerate() {
            let kind = match act {
                _ if caller.lines.is_empty() || caller.panics => continue,
                // Threads wait and wake because of their order.
                Act::Call(name) if name != "futex" && name != "sched_yield" => name,
                Act::Reads(_) => "load",
                Act::Writes(_) => "store",
                _ => continue,
            };
            let mut identities = (0..REPETITIONS_MAX).map(|n| (*thread, &caller.lines[..], &*caller.called, kind, n));
            if let Some(identity) = identities.find(|it| all.get(it).is_none_or(|at| at[run] == NEVER)) {
                all.entry(identity).or_insert_with(|| vec![NEVER; runs.len()])[run] = position;
            }
        }
    }
    all
}

/// Returns whether two actions use the same memory, and one of them writes.
fn conflict(a: &Act, b: &Act) -> bool {
    matches!((a, b), (Act::Writes(a), Act::Writes(b) | Act::Reads(b)) | (Act::Reads(a), Act::Writes(b)) if a == b)
}

#[cfg(test)]
mod tests {
    use super::*;
    use tumult_runtime::runtime::steps::Caller;

    /// Returns a run in which each thread writes to an address, at a line of the same number.
    fn run(writes: &[(u32, u64)]) -> Threads {
        let step = |(thread, address): &(u32, u64)| Step {
            thread: (0, *thread),
            name: String::new(),
            at: tumult_base::Time::ZERO,
            act: Act::Writes(*address),
            caller: Caller { lines: vec![address.to_string()], ..Caller::default() },
        };
        Threads { steps: writes.iter().map(step).collect(), ..Threads::default() }
    }

    #[test]
    fn reversed_accesses_to_one_address_decide_and_equal_orders_do_not() {
        let (failing, passing) = ([run(&[(2, 5), (2, 9), (1, 6), (1, 9)])], [run(&[(1, 6), (1, 9), (2, 5), (2, 9)])]);
        let pair = deciding_pair(&failing, &passing).unwrap().map(|(_, step)| (step.thread.1, step.act.clone()));
        assert_eq!(pair, [(2, Act::Writes(9)), (1, Act::Writes(9))]);
        assert!(deciding_pair(&failing, &failing).is_none() && deciding_pair(&failing, &[]).is_none());
    }
}
