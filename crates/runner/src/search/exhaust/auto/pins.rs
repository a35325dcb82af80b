//! Chooses the cases of a failure mode by its pins.
//!
//! *Must never* let a failure mode pass silently if its cases no longer include the work of a pin, or a fixed one pass at all.

use super::case::{ANY_WORK, Case};
use crate::search::State;
use crate::search::builder::Search;
use tumult_base::judge::Obligation;
use tumult_scenario::sim::FaultSite;

/// The ways in which a fixed failure mode passes again without its pinned work.
const RENEWAL: &str = "or renew the pin: delete its line, undo the fix, adapt a `symptom` that names the former work, run \
                       the test, and run the PIN command of its report; if the work is gone for good, only delete the line";

/// Restricts a failure mode to its pins, and to the cases near them. If a pin has none, all cases stay.
pub(super) fn restrict(search: &Search, mut cases: Vec<Case>) -> Vec<Case> {
    if search.bug.is_none() || search.pinned.is_empty() {
        return cases;
    }
    let pins: Vec<Case> = search.pinned.iter().map(|(_, token)| Case::of_token(token, &search.config)).collect();
    let mut has_stale_pin = false;
    for ((place, _), pin) in search.pinned.iter().zip(&pins) {
        let Some(gone) = describe_staleness(pin, &cases) else { continue };
        has_stale_pin = true;
        // In the other states, `repro` proves that the bug can still be found. `--focus` may leave out work that exists.
        if matches!(search.bug_state, Some(State::Fixed { .. })) && search.focus.is_none() {
            search.state.ledger().miss(Obligation::PinnedWork, place, &|| format!("{place} {gone}, {RENEWAL}"));
        } else {
            search.state.ledger().miss(Obligation::Pin, place, &|| format!("{place} {gone}, or remove the pin"));
        }
    }
    if !has_stale_pin && pins.iter().all(|pin| cases.iter().any(|case| are_near(pin, case))) {
        cases.retain(|case| pins.iter().any(|pin| are_near(pin, case)));
    }
    pins.into_iter().chain(cases).collect()
}

/// Describes what a pin needs and no case offers, with the fix.
fn describe_staleness(pin: &Case, cases: &[Case]) -> Option<String> {
    let work = &site_of(pin)?.work;
    if !["", ANY_WORK].contains(&work.as_str()) && cases.iter().all(|case| case.work != *work) {
        return Some(format!("disturbs `{work}`, which no case of the search does any more: restore that work"));
    }
    let machine = rewriter(pin)?;
    cases.iter().all(|case| rewriter(case) != Some(machine)).then(|| {
        format!(
            "crashes after {machine} renames, removes or truncates a file, which the workload no longer causes: let it \
             reach that code again, such as a compaction"
        )
    })
}

/// A rewrite counts in any work, because a fix or another threshold can move it to a different request.
fn are_near(pin: &Case, case: &Case) -> bool {
    site_of(pin).zip(site_of(case)).is_some_and(|(pin, case)| pin.part == case.part && pin.work == case.work)
        || rewriter(pin).is_some_and(|machine| rewriter(case) == Some(machine))
}

/// Returns the machine that crashes in a case, if that follows a rewrite.
fn rewriter(case: &Case) -> Option<&String> {
    site_of(case).filter(|site| site.follows_rewrite)?;
    case.faults().next()?.what.processes().into_iter().next()
}

const fn site_of(case: &Case) -> Option<&FaultSite> {
    case.config.search.site.as_ref()
}
