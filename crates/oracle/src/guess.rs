//! Guesses which of many doubtful steps have taken effect. A reference checks each guess, so a wrong one only costs a run.

use std::collections::BTreeMap;

use crate::nearest::Bounds;
use crate::noise::{Group, View};
use crate::{Extent, History, Value};

/// A value by which the two bounds differ.
struct Trace<'a> {
    group: &'a Group,
    value: &'a Value,
    /// By how many of its occurrences they differ, and for how many the run sides with the bound that performs all steps.
    count: usize,
    performed: usize,
}

/// Returns the likeliest outcomes. A step follows the values that have the number of its pass. The steps without such values
/// take effect in the proportion that the commonest value or a counter shows.
pub(crate) fn guesses(run: &View, history: &History, bounds: &Bounds) -> [Vec<Extent>; 2] {
    let traces = traces(run, bounds.views());
    let (common, rare): (Vec<_>, Vec<_>) = traces.iter().partition(|trace| 2 * trace.count > history.doubts.len());
    let mut votes = BTreeMap::<u64, i64>::new();
    for Trace { group: (_, question), value, performed, .. } in rare {
        let asked = question.and_then(|question| question.pass);
        let text = value.to_string();
        let named = text.split(|c: char| !c.is_ascii_digit()).flat_map(str::parse).filter(|_| asked.is_none());
        for number in asked.into_iter().chain(named) {
            *votes.entry(number).or_default() += if *performed > 0 { 1 } else { -1 };
        }
    }
    let commonest = common.into_iter().max_by_key(|trace| trace.count);
    let share = commonest.map(|trace| trace.performed as f64 / trace.count as f64).or_else(|| share_of_counter(bounds));
    let own = history.doubts.iter().map(|doubt| votes.get(&history.passes[doubt.pass].number).map(|votes| *votes > 0));
    let wanted = (own.clone().filter(Option::is_none).count() as f64 * share.unwrap_or_default()).round() as usize;
    [Extent::Whole, Extent::FirstRequest].map(|of_redirect| {
        let mut left = 0..wanted;
        let extents = history.doubts.iter().zip(own.clone()).map(|(doubt, is_done)| {
            match (is_done.unwrap_or_else(|| left.next().is_some()), doubt.redirects) {
                (false, _) => Extent::Nothing,
                (true, false) => Extent::Whole,
                (true, true) => of_redirect,
            }
        });
        extents.collect()
    })
}

fn traces<'a>(run: &'a View, [least, most]: [&'a View; 2]) -> Vec<Trace<'a>> {
    let mut counts = BTreeMap::<_, [usize; 3]>::new();
    for (index, view) in [least, run, most].into_iter().enumerate() {
        for (group, rows) in &view.groups {
            for (field, count) in rows.iter().flat_map(|(row, count)| row.iter().map(move |field| (field, count))) {
                counts.entry((group, field)).or_default()[index] += count.sure;
            }
        }
    }
    let trace = |((group, (_, value)), [least, ours, most]): ((&'a Group, &'a (String, Value)), [usize; 3])| {
        let performed = ours.clamp(least.min(most), least.max(most)).abs_diff(least);
        (least != most).then_some(Trace { group, value, count: least.abs_diff(most), performed })
    };
    counts.into_iter().filter_map(trace).collect()
}

/// Returns how far a number has moved from its value in one bound to that in the other.
fn share_of_counter(bounds: &Bounds) -> Option<f64> {
    let [lower, upper] = bounds.mismatches().map(|all| {
        let numbers = all.iter().flat_map(|mismatch| {
            let numbers = mismatch.numbers().into_iter().flatten();
            numbers.map(move |(path, expected, actual)| ((&mismatch.group, path), actual - expected))
        });
        numbers.collect::<BTreeMap<_, _>>()
    });
    let mut shares = lower.iter().filter_map(|(field, above)| Some(above / (above - upper.get(field)?)));
    shares.find(|share| (0.0..=1.0).contains(share))
}
