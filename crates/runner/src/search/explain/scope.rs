//! Counts the failing cases of a search by their signatures.

use std::cmp::Reverse;
use std::time::{Duration, Instant};

use crate::search::diagnose::with_explicit_plan;
use crate::search::padding::Padding;
use crate::search::runner::{CaseOf, Runner};
use crate::search::seeds::Cases;
use crate::search::time_limit::TimeLimit;
use tumult_base::{OrderBy, VecMap};
use tumult_kernel::trace::TraceHash;
use tumult_runtime::runtime::Failure;
use tumult_scenario::sim::{RunOutcome, SimConfig};

/// Minimum number of further cases to run, if there are that many.
const FURTHER: u64 = 64;
/// Maximum number of further cases to run.
const FURTHER_MAX: u64 = 1_000;
/// Time limit for the further cases, which also get at most a quarter of the remaining time.
const TIME: Duration = Duration::from_secs(3);

/// Maximum number of other failures that are named.
const NAMED: usize = 3;

/// The failures of a search.
#[derive(Debug, Default)]
pub(in crate::search) struct Scope {
    /// The number of failing cases and signatures; empty if there are no further cases.
    pub(in crate::search) line: String,
    /// The most frequent failures with other signatures.
    pub(in crate::search) others: Vec<Other>,
}

/// The cases that fail with the same signature.
#[derive(Debug)]
pub(in crate::search) struct Other {
    pub(in crate::search) count: u64,
    /// The first of them: its failure, its settings, its trace, and its executables and libraries.
    pub(in crate::search) first: (Failure, SimConfig, TraceHash, Vec<String>),
}

/// Counts the failures of the cases up to the first failing one, all others of which passed, and of some cases after it.
/// `position` is the index of the first failing case.
pub(in crate::search) fn scope(
    runner: &Runner<'_>,
    cases: &Cases,
    case: Option<CaseOf<'_>>,
    position: u64,
    signature: &str,
    limit: &TimeLimit<'_>,
) -> Scope {
    let further = (position + 1).clamp(FURTHER, FURTHER_MAX).min(cases.len().saturating_sub(position + 1));
    if further == 0 || !limit.allows(1) {
        return Scope::default();
    }
    let runner = runner.without_stopping(Instant::now() + TIME.min(limit.left_after(1) / 4));
    let by_seed = |n: u64| (n, runner.config_of(cases.get(n).1));
    // `None` if the case passes, and no details if it fails in the same way.
    let keep = |config: &SimConfig, mut outcome: RunOutcome| {
        let failure = outcome.failure.take()?;
        let is_other = failure.signature() != signature;
        Some(
            is_other.then(|| (failure, with_explicit_plan(config, &outcome), outcome.trace, outcome.executables.files)),
        )
    };
    let ends = runner.run_each(position + 1..position + 1 + further, case.unwrap_or(&by_seed), &keep);
    let looked_at = position + 1 + ends.len() as u64;
    let mut by_signature: VecMap<String, Other> = VecMap::new();
    let mut alike = 1;
    for first in ends.into_iter().filter_map(|(_, end)| end) {
        let Some(first) = first else {
            alike += 1;
            continue;
        };
        by_signature.get_or_insert(first.0.signature(), Other { count: 0, first }).count += 1;
    }
    let mut others: Vec<Other> = by_signature.into_values().collect();
    let failing = alike + others.iter().map(|other| other.count).sum::<u64>();
    let kinds = 1 + others.len();
    let these =
        if kinds == 1 { "1 signature".to_owned() } else { format!("{kinds} signatures; {alike} with this one") };
    let line = format!("{failing} of {looked_at} seeds {} with {these}", if failing == 1 { "fails" } else { "fail" });
    others.order_by(|other| Reverse(other.count));
    others.truncate(NAMED);
    for Other { first: (_, config, trace, _), .. } in &mut others {
        // The plan that the portfolio drew is part of the settings now, which changes the trace.
        if config.plan != runner.config.plan {
            *trace = runner.run_one(config, false, Padding::NONE).trace;
        }
    }
    Scope { line, others }
}
