//! Groups the failing runs of the search by their causes, and describes these.

use super::disturbances::{Disturbance, Place};
use super::plain_test::{failed_test, is_duplicate};
use crate::search::exhaust::caused_failure::{are_alike, trigger_of};
use crate::search::main_loop::RunDigest;
use crate::search::subject::Subject;
use crate::search::token::Token;
use tumult_runtime::runtime::{Failure, FailureInternals as _};
use tumult_scenario::fault::What;

/// Number of places that are listed for each fault of a cause.
const SHOWN: usize = 2;

/// A run that has failed.
pub(super) struct Finding<'a> {
    /// The faults of the search, in their order.
    pub(super) steps: Vec<(&'a Place, &'a Disturbance)>,
    pub(super) run: &'a RunDigest,
}

impl Finding<'_> {
    fn failure(&self) -> &Failure {
        self.run.failure.as_deref().expect("the run has failed")
    }

    fn last(&self) -> (&Place, &What) {
        self.steps.last().map(|(place, it)| (*place, &it.fault.what)).expect("it has a fault")
    }

    /// Returns whether both have the same failure, by the same fault of the same machines or at the same place.
    fn is_like(&self, other: &Self) -> bool {
        if let Some((ours, theirs)) = failed_test(self.run).zip(failed_test(other.run)) {
            return are_alike(ours, theirs);
        }
        let ((place, fault), (other_place, other_fault)) = (self.last(), other.last());
        let (failure, other_failure) = (self.failure(), other.failure());
        // All repeated writes have one signature, but each needs its own fix.
        let is_other_write = is_duplicate(failure) && failure.wording() != other_failure.wording();
        (fault == other_fault && !is_other_write || std::ptr::eq(place, other_place))
            && failure.signature() == other_failure.signature()
    }

    fn conditions(&self) -> impl Iterator<Item = String> {
        let steps = ["if", "  and then"].into_iter().zip(&self.steps);
        steps.map(|(start, (place, it))| format!("    {start} {}  {}", it.words, place.words))
    }

    fn triggers(&self) -> impl Iterator<Item = String> {
        self.steps.iter().map(|(_, it)| format!("  trigger: {}", trigger_of(&it.fault)))
    }
}

/// Describes each cause by its failure, the trigger and the first places of each of its faults, and the command that explains it.
pub(super) fn describe<'a>(subject: &Subject, findings: impl Iterator<Item = Finding<'a>>) -> Vec<String> {
    // The command lists the further failures of a plain test below its table.
    let causes = grouped(findings, Finding::is_like).into_iter().enumerate();
    let causes: Vec<_> =
        causes.filter(|(n, alike)| *n == 0 || failed_test(alike[0].run).is_none()).map(|it| it.1).collect();
    let mut lines = vec![];
    for (number, alike) in (1..).zip(&causes) {
        let failure = alike[0].failure().to_string();
        lines.push(format!("cause {number} of {}: {}", causes.len(), failure.lines().next().unwrap_or_default()));
        for same in grouped(alike, |one, other| one.last().1 == other.last().1) {
            lines.extend(same[0].triggers().chain(same.iter().take(SHOWN).flat_map(|it| it.conditions())));
            lines.extend((same.len() > SHOWN).then(|| format!("    and {} more", same.len() - SHOWN)));
        }
        lines.extend(replay_line(subject, alike[0].run).filter(|_| number > 1));
    }
    lines
}

/// Returns the line with the command that explains a failing run.
pub(super) fn replay_line(subject: &Subject, run: &RunDigest) -> Option<String> {
    let token = Token { is_unexplained: true, ..Token::of(&subject.id, run.config.as_deref()?) };
    Some(format!("  {}", subject.command(&token)))
}

/// Returns the groups of items that are alike, directly or through others, in the order of their first items.
fn grouped<T>(items: impl IntoIterator<Item = T>, are_alike: impl Fn(&T, &T) -> bool) -> Vec<Vec<T>> {
    let mut groups: Vec<Vec<T>> = vec![];
    for item in items {
        let fits = |group: &[T]| group.iter().any(|it| are_alike(it, &item));
        let first = groups.iter().position(|group| fits(group)).unwrap_or(groups.len());
        let mut joined: Vec<T> = groups.extract_if(.., |group| fits(group)).flatten().collect();
        joined.push(item);
        groups.insert(first, joined);
    }
    groups
}
