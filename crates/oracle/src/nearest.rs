//! Searches the references of a history for the one that is nearest to its run.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use crate::guess::guesses;
use crate::mismatch::{Mismatch, mismatches};
use crate::noise::{Noise, View};
use crate::observation::Round;
use crate::{Extent, History, References};

/// Maximum number of references for one run. That covers all outcomes of four failed steps.
const REFERENCES_MAX: usize = 16;

/// One way in which the doubtful steps can have ended.
pub(crate) struct Candidate {
    pub(crate) extents: Vec<Extent>,
    pub(crate) view: View,
    pub(crate) mismatches: Vec<Mismatch>,
}

impl Candidate {
    /// Returns a value that sorts the nearest first. The replies decide whether a step has taken effect. In a tie,
    /// the reference that has done more can name what is missing.
    fn distance(&self) -> ([usize; 3], usize) {
        let mut counts = [0; 3];
        for Mismatch { group: (_, question), .. } in &self.mismatches {
            counts[question.map_or(1, |question| if question.round == Round::Read { 0 } else { 2 })] += 1;
        }
        (counts, self.extents.iter().filter(|extent| **extent != Extent::Whole).count())
    }
}

/// The references that perform none and all of the doubtful steps. All others lie between them.
pub(crate) struct Bounds([(View, Vec<Mismatch>); 2]);

impl Bounds {
    pub(crate) fn views(&self) -> [&View; 2] {
        self.0.each_ref().map(|(view, _)| view)
    }

    pub(crate) fn mismatches(&self) -> [&[Mismatch]; 2] {
        self.0.each_ref().map(|(_, mismatches)| &mismatches[..])
    }

    /// Returns whether a mismatch remains however the doubtful steps have ended.
    pub(crate) fn confirm(&self, run: &View, mismatch: &Mismatch) -> bool {
        let Mismatch { group, expected, actual } = mismatch;
        let errs_alike = |other: &Mismatch| {
            let sides = |mismatch: &Mismatch| {
                let numbers = mismatch.numbers().into_iter().flatten();
                numbers.map(|(path, expected, actual)| (path, expected < actual)).collect::<Vec<_>>()
            };
            let ours = sides(mismatch);
            (&other.group, &other.actual) == (group, actual) && sides(other).iter().any(|side| ours.contains(side))
        };
        match (expected, actual) {
            (Some(row), _) if self.0.iter().all(|(view, _)| view.excess(run, group, row) > 0) => true,
            (None, Some(row)) => self.0.iter().all(|(view, _)| run.excess(view, group, row) > 0),
            _ => actual.is_some() && self.0.iter().all(|(_, others)| others.iter().any(errs_alike)),
        }
    }
}

pub(crate) struct Nearest {
    pub(crate) candidate: Candidate,
    /// `None` if the run matches, or if a fault-free run cannot follow one of them.
    pub(crate) bounds: Option<Bounds>,
    /// Whether all references were tried that could be nearer.
    pub(crate) is_certain: bool,
}

/// Returns `None` if no fault-free run can follow the history.
pub(crate) fn find(run: &View, history: &History, noise: &Noise, references: References<'_>) -> Option<Nearest> {
    let view_of = |extents: &[Extent]| references(&history.schedule(extents, false)).map(|run| noise.view(&run));
    let [none, all] = [Extent::Nothing, Extent::Whole].map(|extent| vec![extent; history.doubts.len()]);
    // The first cases of a search disturb one write after its commit. Most steps of a longer outage have no effect.
    let mut tried =
        if history.doubts.len() == 1 { vec![all.clone(), none.clone()] } else { vec![none.clone(), all.clone()] };
    tried.dedup();
    let mut views = BTreeMap::new();
    for extents in &tried {
        match view_of(extents) {
            Some(view) if mismatches(run, &view, &[]).is_empty() => {
                let candidate = Candidate { extents: extents.clone(), view, mismatches: vec![] };
                return Some(Nearest { candidate, bounds: None, is_certain: true });
            }
            view => views.extend(view.map(|view| (extents.clone(), view))),
        }
    }
    let [least, most] = [&none, &all].map(|extents| views.get(extents).cloned());
    let known: Vec<&View> = least.iter().chain(&most).collect();
    let candidate = |extents: &[Extent], view: View| Candidate {
        mismatches: mismatches(run, &view, &known),
        extents: extents.into(),
        view,
    };
    let [lower, upper] =
        [(&none, &least), (&all, &most)].map(|(extents, view)| view.clone().map(|view| candidate(extents, view)));
    let bounds = lower
        .as_ref()
        .zip(upper.as_ref())
        .map(|(lower, upper)| Bounds([lower, upper].map(|bound| (bound.view.clone(), bound.mismatches.clone()))));
    let guessed = bounds.as_ref().map(|bounds| guesses(run, history, bounds));
    let mut has_gap = bounds.is_none();
    let mut candidates: Vec<Candidate> = lower.into_iter().chain(upper).collect();
    let is_certain = loop {
        candidates.sort_by_key(Candidate::distance);
        let is_settled = |mismatch: &Mismatch| bounds.as_ref().is_some_and(|bounds| bounds.confirm(run, mismatch));
        if candidates.first()?.mismatches.iter().all(is_settled) {
            break true;
        }
        // Few failed steps take effect, so among equals the search continues from the one that has done least.
        let mut origins: Vec<&Candidate> = candidates.iter().collect();
        origins.sort_by_key(|candidate| (candidate.distance().0, Reverse(candidate.distance().1)));
        let nearby = origins.into_iter().flat_map(|candidate| neighbours(history, &candidate.extents));
        let mut next = guessed.iter().flatten().cloned().chain(nearby);
        let Some(extents) = next.find(|extents| !tried.contains(extents)) else { break !has_gap };
        if tried.len() == REFERENCES_MAX {
            break false;
        }
        drop(next);
        let view = view_of(&extents);
        has_gap |= view.is_none();
        candidates.extend(view.map(|view| candidate(&extents, view)));
        tried.push(extents);
    };
    Some(Nearest { candidate: candidates.swap_remove(0), bounds, is_certain })
}

/// Returns the outcomes that differ in one step. The steps at the two ends of an outage come first, because those within it
/// mostly end alike.
fn neighbours<'a>(history: &'a History, extents: &'a [Extent]) -> impl Iterator<Item = Vec<Extent>> {
    let len = extents.len();
    (0..len).map(move |n| if n % 2 == 0 { n / 2 } else { len - 1 - n / 2 }).flat_map(move |index| {
        let others = history.doubts[index].extents().iter().filter(move |other| **other != extents[index]);
        others.map(move |other| [&extents[..index], &[*other], &extents[index + 1..]].concat())
    })
}
