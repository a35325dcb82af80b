//! Checks the fields of replies that two releases write differently, and that are therefore noise in the profile of a deploy.

use std::sync::Arc;

use crate::mismatch::{Mismatch, mismatches};
use crate::noise::{Row, View};
use crate::{Difference, Harm, Observation, Profile};

/// Finds a field of JSON whose value in a `run` is that of neither release, as after a change of its unit.
///
/// The profile and the reference are those of the `old` release. `new` makes the same reference with the new release, and
/// its variation.
pub fn misread(
    run: &Observation,
    (profile, old): (&Profile, &Observation),
    new: impl FnOnce() -> Option<[Arc<Observation>; 2]>,
) -> Option<Difference> {
    let (ours, old) = (profile.noise.view(run), profile.noise.view(old));
    let unlike_old = changed_replies(&ours, &old);
    let [new, varied] = unlike_old.first().and_then(|_| new())?.map(|new| profile.noise.view(&new));
    let unsteady: Row = changed_replies(&varied, &new).iter().flat_map(replacements).collect();
    let is_misread = |mismatch: &Mismatch| {
        let others = unlike_old.iter().filter(|other| other.group == mismatch.group);
        let mut fields = others.flat_map(replacements).filter(|field| replacements(mismatch).contains(field));
        fields.any(|(path, _)| unsteady.iter().all(|(other, _)| *other != path))
    };
    let mismatch = changed_replies(&ours, &new).into_iter().find(is_misread)?;
    let operation = profile.writers(&mismatch.group.0).next_back().map(|(writer, _)| writer);
    Some(Difference { operation, ..Difference::of(&mismatch, [&ours, &new], Harm::Wrong, true) })
}

fn changed_replies(run: &View, reference: &View) -> Vec<Mismatch> {
    let mut all = mismatches(run, reference, &[]);
    all.retain(|mismatch| mismatch.group.1.is_some() && !replacements(mismatch).is_empty());
    all
}

/// Returns the fields of JSON that stand in the place of others.
fn replacements(mismatch: &Mismatch) -> Row {
    let [lacks, mut adds] = mismatch.fields();
    adds.retain(|(path, _)| path.starts_with('.') && lacks.iter().any(|(other, _)| other == path));
    adds
}
