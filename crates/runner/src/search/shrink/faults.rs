//! Removes faults, and makes the remaining ones start later and end earlier.

use std::time::{Duration, Instant};

use super::ddmin::ddmin;
use super::merge::merged;
use super::{REPLAYS, Shrinker};
use crate::report::Traffic;
use crate::search::starts::with_other_seed;
use tumult_base::{Key, Seed, Time};
use tumult_runtime::runtime::{Cause, Stuck};
use tumult_scenario::fault::{Plan, PlannedFault, When};
use tumult_scenario::sim::{DRAWN, SimConfig};

/// Number of other seeds that are tried with one fault less.
const SEEDS: u64 = 300;
/// Up to this many faults, pairs are dropped too: one fault may undo the effect of the other.
const PAIRS: usize = 6;
/// From this many faults on, each half is tried alone with other seeds.
const MANY: usize = 4;
/// Number of other seeds that are tried with two faults less; smaller, since there are more pairs than faults.
const PAIR_SEEDS: u64 = 100;
/// Maximum number of runs spent on other seeds. The rest is reserved for the later steps.
const OTHER_SEEDS_REPLAYS: u64 = REPLAYS / 4 * 3;
/// The start and end of a fault are found to a millisecond, or to this fraction of their range.
const PARTS: u32 = 64;

impl Shrinker<'_> {
    /// Tries the faults that are closest to the failed request, each alone. The first is tried even if no run fits the
    /// time limit, because it usually suffices.
    pub(super) fn try_likeliest_faults(&mut self) {
        const TRIED_MAX: usize = 3;
        if self.first.executables.requests.is_none() || self.plan().len() < 2 {
            return;
        }
        let faults = Traffic::of(self.first).map_or_default(|traffic| traffic.likeliest_faults());
        for (n, likely) in faults.iter().take(TRIED_MAX).enumerate() {
            let mut config = self.best.clone();
            config.plan.get_or_insert_default().retain(|fault| fault.id == likely.fault.id);
            if n == 0 {
                self.fails_anyway(&config);
            }
            if self.keep(config) {
                return;
            }
        }
    }

    /// Drops all faults that the failure does not need, beginning with those that never became due.
    pub(super) fn drop_faults(&mut self) {
        let first = self.first;
        let due = |f: &PlannedFault| first.faults.iter().any(|o| o.fault.id == f.id && o.injected_at.is_some());
        self.change(|config| config.plan.get_or_insert_default().retain(due));
        self.drop_faults_again();
    }

    /// Drops all faults that the failure does not need.
    pub(super) fn drop_faults_again(&mut self) {
        let all: Vec<PlannedFault> = self.plan().iter().cloned().collect();
        let base = self.best.clone();
        let mut fails = |part: &[PlannedFault]| self.fails(&with(&base, part));
        let left = ddmin(all, &mut fails);
        self.best = with(&base, &left);
    }

    /// Drops pairs of faults while there is a pair that the failure does not need.
    pub(super) fn drop_pairs(&mut self) {
        self.while_one_fails(pairs);
    }

    /// Merges pairs of faults while that is possible.
    ///
    /// The faults are tightened first. As drawn they last much longer than necessary, and a merged fault of that length
    /// would prevent events that must happen in between.
    pub(super) fn merge_faults(&mut self) {
        let (names, longest) = (self.names.clone(), self.longest);
        let faults: Vec<PlannedFault> = self.plan().iter().cloned().collect();
        // Two faults whose merged duration is too long may fit after tightening.
        if !merged(&faults, &names, Duration::MAX).is_empty() {
            self.tighten_faults();
            // A merged fault may exceed the fault budget of the system; such a run does not count.
            self.best.search.budgeted = true;
            self.while_one_fails(|faults| merged(faults, &names, longest));
            self.best.search.budgeted = false;
        }
    }

    /// Applies `fewer` to the remaining faults and keeps the first resulting plan that fails, until none does.
    fn while_one_fails(&mut self, fewer: impl Fn(&[PlannedFault]) -> Vec<Vec<PlannedFault>>) {
        loop {
            let faults: Vec<PlannedFault> = self.plan().iter().cloned().collect();
            let base = self.best.clone();
            let Some(fewer) = fewer(&faults).into_iter().find(|fewer| self.fails(&with(&base, fewer))) else { return };
            self.best = with(&base, &fewer);
            self.drop_faults_again();
        }
    }

    /// Looks for another seed that fails with one fault less. Returns whether there was one and faults remain.
    ///
    /// A defect that needs no fault may fail at this seed only by a coincidence of many faults. Then another seed fails
    /// without them.
    ///
    /// This step may take a quarter of the remaining time, so that slow runs leave time for the other steps.
    pub(super) fn fewer_by_another_seed(&mut self) -> bool {
        let now = Instant::now();
        let left = self.limit.left_for_shrinking();
        // Trying halves may be in vain, so it must leave time for the steps that are certain to help.
        let (early, until) = (now + left / 8, now + left / 4);
        let faults: Vec<PlannedFault> = self.plan().iter().cloned().collect();
        let singles: Vec<Vec<PlannedFault>> = (0..faults.len()).map(|n| without(&faults, &[n])).collect();
        // Half of the faults first, since a coincidence of many faults may need none of them. Then one fault less;
        // where that succeeds, the next round tries one less again. Then two less.
        let ways = [(halves(&faults), SEEDS, early), (singles, SEEDS, until), (pairs(&faults), PAIR_SEEDS, until)];
        for (mut fewer, seeds, until) in ways {
            fewer.retain(|faults| self.premises.iter().all(|premise| faults.contains(premise)));
            if self.by_another_seed(&fewer, seeds, until) {
                self.drop_faults_again();
                return !self.plan().is_empty();
            }
        }
        false
    }

    /// Keeps the first seed, beginning with the current one, that fails with one of these plans.
    fn by_another_seed(&mut self, plans: &[Vec<PlannedFault>], seeds: u64, until: Instant) -> bool {
        let (best, limit, first, cutoff) = (self.best.clone(), self.limit, self.first, self.cutoff);
        let many = plans.len() as u64;
        let config = |n: u64| {
            let config = with(&best, &plans[(n % many) as usize]);
            let other = Seed(best.seed.0 ^ Key::root(best.seed).numbered(n / many).stream().bits());
            if n < many { config } else { with_other_seed(config, other, first.executables.can_share_start) }
        };
        let mut runner = self.runner.without_stopping(until);
        runner.stops_at_failure = true;
        let mut from = 0;
        while from < seeds * many && self.replays < OTHER_SEEDS_REPLAYS && self.has_time() && Instant::now() < until {
            let numbers = from..(seeds * many).min(from + OTHER_SEEDS_REPLAYS - self.replays);
            let case = |n| {
                limit.show_progress(&|| format!("shrinking: tried {} additional seeds with fewer faults", n / many));
                (n, cutoff.apply(&config(n)))
            };
            let ends = runner.run_each(numbers, &case, &|_, outcome| (cutoff.has_stopped(&outcome), outcome.failure));
            self.replays += ends.len() as u64;
            // The runner stops at a failure, so only the last run can have this one.
            let Some((n, (was_stopped, Some(failure)))) = ends.last() else { return false };
            if !was_stopped && failure.signature() == self.signature {
                self.best = config(*n);
                return true;
            }
            from = n + 1;
        }
        false
    }

    /// Makes each fault start as late and end as early as possible.
    pub(super) fn tighten_faults(&mut self) {
        // The shortest fault causes only a borderline overload, and a declared fault gets no margin afterwards.
        let cause = self.first.failure.as_ref().map(|failure| &failure.cause);
        let is_overload = matches!(cause, Some(Cause::NotRecovered { how: Stuck::Metastable, .. }));
        for fault in self.plan().iter().filter(|fault| !is_overload || fault.id.starts_with(DRAWN)) {
            let (When::At(at), Some(lasts)) = (&fault.when, fault.lasts) else { continue };
            let ms = |d: Duration| Duration::from_millis(d.as_millis() as u64);
            // Start later, with the same end.
            let later = self.least(lasts, |lasts_now| PlannedFault {
                when: When::At(Time::from_nanos((*at + lasts).as_nanos() - lasts_now.as_nanos() as u64)),
                lasts: Some(lasts_now),
                ..fault.clone()
            });
            let begins = later.map_or(Duration::ZERO, |left| lasts.saturating_sub(left));
            let begins = ms(*at + begins - Time::ZERO).max(at.since_start());
            let lasts = (*at + lasts).saturating_since(Time::ZERO + begins);
            self.least(lasts, |lasts| PlannedFault {
                when: When::At(Time::ZERO + begins),
                lasts: Some(lasts),
                ..fault.clone()
            });
        }
    }

    /// Finds the shortest duration for which the fault that `make` returns still fails, in place of the fault with the
    /// same ID. Bisects, as if every longer duration failed too. Keeps the result in the best run.
    fn least(&mut self, known: Duration, make: impl Fn(Duration) -> PlannedFault) -> Option<Duration> {
        let finest = (known / PARTS).max(Duration::from_millis(1));
        let (mut fails, mut holds) = (known, Duration::ZERO);
        let mut found = None;
        while fails.saturating_sub(holds) > finest {
            let middle = Duration::from_millis((fails.saturating_add(holds) / 2).as_millis() as u64);
            if middle <= holds || middle >= fails {
                break;
            }
            if self.replace(&make(middle)) {
                (fails, found) = (middle, Some(middle));
            } else {
                holds = middle;
            }
        }
        found
    }

    /// Replaces the fault with the same ID in the best run, and keeps the result if it fails.
    fn replace(&mut self, fault: &PlannedFault) -> bool {
        let faults: Vec<PlannedFault> =
            self.plan().iter().map(|f| if f.id == fault.id { fault.clone() } else { f.clone() }).collect();
        let config = with(&self.best, &faults);
        self.keep(config)
    }
}

/// Returns `items` without those at the indices `left_out`.
pub(super) fn without<T: Clone>(items: &[T], left_out: &[usize]) -> Vec<T> {
    items.iter().enumerate().filter(|(n, _)| !left_out.contains(n)).map(|(_, item)| item.clone()).collect()
}

/// Returns both halves of the faults, if there are many.
fn halves(faults: &[PlannedFault]) -> Vec<Vec<PlannedFault>> {
    let (one, other) = faults.split_at(faults.len() / 2);
    if faults.len() < MANY { vec![] } else { vec![one.to_vec(), other.to_vec()] }
}

/// Returns the faults without each pair of them, if there are few.
fn pairs(faults: &[PlannedFault]) -> Vec<Vec<PlannedFault>> {
    if faults.len() > PAIRS {
        return vec![];
    }
    let others = |one: usize| (one + 1..faults.len()).map(move |other| [one, other]);
    (0..faults.len()).flat_map(others).map(|two| without(faults, &two)).collect()
}

/// Returns the settings with these faults. It leaves out a fault that a change has made invalid, such as a shutdown that
/// is now shorter than its grace period, so the run passes if its failure needs that fault.
pub(in crate::search) fn with(config: &SimConfig, faults: &[PlannedFault]) -> SimConfig {
    let mut plan = Plan::new();
    for fault in faults {
        drop(plan.push(fault.clone()));
    }
    SimConfig { plan: Some(plan), ..config.clone() }
}
