//! `cargo tumult estimates`: compares the authors' estimates with the observed outcomes, and their confidence with
//! their accuracy.
//!
//! Each experiment counts once, with its newest run, because the same seed always produces the same journal. Aborted
//! and interrupted runs are ignored: they show nothing about the estimate.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::process::ExitCode;

use tumult_journal::{Journal, Status, Stored, history};
use tumult_runner::search::command_name;

use crate::error::Error;
use crate::output::{print, say};
use crate::workspace;

/// The difference between mean confidence and hit rate above which a group counts as over-confident or under-confident.
const TOLERANCE: f64 = 0.1;
/// The number of estimates with a confidence below which a group gets no verdict on its confidence.
const ESTIMATES_MIN: usize = 5;
/// Number of confidence ranges in the calibration table.
const BINS: usize = 5;

/// An estimate compared with the observed outcome.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Judged {
    /// Whether the estimated outcome was observed.
    pub(crate) hit: bool,
    /// Estimated rank minus observed rank: negative if the outcome was worse than estimated.
    pub(crate) rank_error: i8,
    /// The estimate's accuracy, from 0 to 1.
    pub(crate) accuracy: Option<f64>,
    /// Absolute error of the estimated recovery time, in seconds.
    pub(crate) recovery_error_s: Option<f64>,
    /// Estimated and measured recovery time, in seconds.
    pub(crate) recovery_s: Option<(f64, f64)>,
    /// The author's confidence, from 0 to 1.
    pub(crate) confidence: Option<f64>,
}

/// Prints the tables.
pub(crate) fn estimates() -> Result<ExitCode, Error> {
    let out = workspace::artifacts()?;
    let all = history(&out);
    for error in &all.skipped {
        say(format_args!("note: skipped: {error}"));
    }
    let judged = judged(&all.runs);
    if judged.is_empty() {
        return Err(Error::new(format!("find estimates in {}: {}", out.display(), advice(&all.runs))));
    }
    print(tables(&judged))?;
    Ok(ExitCode::SUCCESS)
}

/// Returns the reason why no run has an estimate with an observed outcome, and the fix.
fn advice(runs: &[Stored]) -> String {
    let estimated = runs.iter().filter(|stored| stored.journal.estimate.is_some());
    let (ended, cut): (Vec<_>, Vec<_>) =
        estimated.partition(|s| !matches!(s.journal.status, Status::Aborted | Status::Interrupted));
    match (runs.len(), ended.len(), cut.len()) {
        (0, ..) => format!("there are no experiment runs yet; run `{} run`", command_name()),
        (_, 0, 0) => {
            format!(
                "no run has one; declare it with `x.estimate(…)` in the experiment, and run `{} run`",
                command_name()
            )
        }
        (_, 0, n) => format!("all {n} runs with an estimate were aborted or interrupted, so they have no outcome"),
        (_, n, _) => format!(
            "{n} runs have an estimate but no observed outcome; add a probe with `x.probe(…)` to the experiment, which \
             measures one"
        ),
    }
}

/// Returns the estimates of the newest run of each experiment. `runs` must be sorted, with the oldest run first.
pub(crate) fn judged(runs: &[Stored]) -> Vec<(&Journal, Judged)> {
    let mut newest: BTreeMap<&str, &Journal> = BTreeMap::new();
    for stored in runs {
        newest.insert(&stored.journal.experiment_id, &stored.journal);
    }
    newest.into_values().filter_map(|j| Some((j, judge(j)?))).collect()
}

/// Compares a journal's estimate with its outcome. Returns `None` without an estimate or an observed outcome.
fn judge(journal: &Journal) -> Option<Judged> {
    let (estimate, analysis) = (journal.estimate.as_ref()?, journal.analysis.as_ref()?);
    let actual = analysis.actual_outcome?;
    if matches!(journal.status, Status::Aborted | Status::Interrupted) {
        return None;
    }
    Some(Judged {
        hit: actual == estimate.expected_outcome,
        rank_error: estimate.expected_outcome.rank() as i8 - actual.rank() as i8,
        accuracy: analysis.estimate_accuracy,
        recovery_error_s: analysis.estimate_recovery_delta_s.map(f64::abs),
        recovery_s: estimate.expected_recovery_s.zip(analysis.actual_recovery_s),
        confidence: estimate.confidence,
    })
}

fn tables(judged: &[(&Journal, Judged)]) -> String {
    let tag = |j: &Journal, key: &str| j.tags.get(key).cloned();
    let target = |j: &Journal| j.target.clone();
    let mode = |j: &Journal| Some(tag(j, "failure_mode").unwrap_or_else(|| j.experiment_title.clone()));
    let mut text = String::new();
    table(&mut text, "team", judged, |j| tag(j, "team"));
    table(&mut text, "target", judged, target);
    table(&mut text, "failure mode", judged, mode);
    calibration(&mut text, judged);
    text
}

fn table(text: &mut String, what: &str, judged: &[(&Journal, Judged)], group: impl Fn(&Journal) -> Option<String>) {
    let mut groups: BTreeMap<String, Vec<&Judged>> = BTreeMap::new();
    for (journal, j) in judged {
        groups.entry(group(journal).unwrap_or_else(|| "(none)".to_owned())).or_default().push(j);
    }
    let width = groups.keys().map(|name| name.chars().count()).max().unwrap_or(0).max(what.len());
    let _ = writeln!(
        text,
        "{what:<width$}  {:>9}  {:>8}  {:>8}  {:>10}  {:>14}",
        "estimates", "outcome", "accuracy", "confidence", "recovery error"
    );
    for (name, all) in &groups {
        let row = Row::of(all);
        let _ = writeln!(
            text,
            "{name:<width$}  {:>9}  {:>8}  {:>8}  {:>10}  {:>14}  {}",
            all.len(),
            percent(Some(row.hits)),
            percent(row.accuracy),
            percent(row.confidence),
            row.recovery_error_s.map_or_else(|| "-".to_owned(), |s| format!("{s:.1} s")),
            row.verdict(),
        );
    }
    text.push('\n');
}

/// Groups the estimates that have a confidence into `classes` ranges of equal width.
pub(crate) fn by_confidence<'a>(all: impl Iterator<Item = &'a Judged>, classes: usize) -> Vec<Vec<&'a Judged>> {
    let mut sorted = vec![vec![]; classes];
    for (confidence, j) in all.filter_map(|j| Some((j.confidence?, j))) {
        sorted[((confidence * classes as f64) as usize).min(classes - 1)].push(j);
    }
    sorted
}

/// Appends the calibration table: the hit rate in each confidence range.
fn calibration(text: &mut String, judged: &[(&Journal, Judged)]) {
    let bins = by_confidence(judged.iter().map(|(_, j)| j), BINS);
    if bins.iter().all(Vec::is_empty) {
        return;
    }
    let _ = writeln!(text, "{:<12}  {:>9}  {:>8}", "confidence", "estimates", "outcome");
    for (n, bin) in bins.iter().enumerate().filter(|(_, bin)| !bin.is_empty()) {
        let range = format!("{} to {} %", n * 100 / BINS, (n + 1) * 100 / BINS);
        let row = Row::of(bin);
        let _ = writeln!(text, "{range:<12}  {:>9}  {:>8}  {}", bin.len(), percent(Some(row.hits)), row.verdict());
    }
}

/// The statistics of a group of estimates.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct Row {
    pub(crate) estimates: usize,
    /// Fraction of estimates whose outcome was observed.
    pub(crate) hits: f64,
    accuracy: Option<f64>,
    recovery_error_s: Option<f64>,
    pub(crate) confidence: Option<f64>,
    /// The same fraction among the estimates that have a confidence.
    hits_with_confidence: Option<f64>,
    with_confidence: usize,
    rank_error: f64,
}

impl Row {
    pub(crate) fn of(all: &[&Judged]) -> Self {
        let known = |of: fn(&Judged) -> Option<f64>| mean(all.iter().filter_map(|j| of(j)));
        let with_confidence = || all.iter().filter(|j| j.confidence.is_some());
        Self {
            estimates: all.len(),
            hits: mean(all.iter().map(|j| f64::from(u8::from(j.hit)))).unwrap_or(0.0),
            accuracy: known(|j| j.accuracy),
            recovery_error_s: known(|j| j.recovery_error_s),
            confidence: known(|j| j.confidence),
            hits_with_confidence: mean(with_confidence().map(|j| f64::from(u8::from(j.hit)))),
            with_confidence: with_confidence().count(),
            rank_error: mean(all.iter().map(|j| f64::from(j.rank_error))).unwrap_or(0.0),
        }
    }

    /// Returns the verdict: whether the group is over-confident or under-confident, and whether it over-estimates or
    /// under-estimates resilience.
    fn verdict(&self) -> String {
        let mut words = vec![];
        match self.confidence.zip(self.hits_with_confidence) {
            _ if self.with_confidence < ESTIMATES_MIN => {}
            Some((confidence, hits)) if confidence - hits > TOLERANCE => words.push("over-confident"),
            Some((confidence, hits)) if hits - confidence > TOLERANCE => words.push("under-confident"),
            Some(_) => words.push("calibrated"),
            None => {}
        }
        if self.rank_error < -TOLERANCE {
            words.push("over-estimates resilience");
        } else if self.rank_error > TOLERANCE {
            words.push("under-estimates resilience");
        }
        words.join(", ")
    }
}

fn mean(values: impl Iterator<Item = f64>) -> Option<f64> {
    let (sum, n) = values.fold((0.0, 0_usize), |(sum, n), x| (sum + x, n + 1));
    (n > 0).then(|| sum / n as f64)
}

fn percent(part: Option<f64>) -> String {
    part.map_or_else(|| "-".to_owned(), |part| format!("{:.0} %", 100.0 * part))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn judged(hit: bool, rank_error: i8, confidence: f64) -> Judged {
        Judged { hit, rank_error, confidence: Some(confidence), ..Judged::default() }
    }

    fn verdict(all: &[Judged]) -> String {
        Row::of(&all.iter().collect::<Vec<_>>()).verdict()
    }

    #[test]
    fn over_and_under_confidence_are_flagged() {
        // 6 of 10 outcomes are as estimated.
        let with_confidence = |confidence| -> Vec<Judged> { (0..10).map(|n| judged(n < 6, 0, confidence)).collect() };
        assert_eq!(verdict(&with_confidence(0.9)), "over-confident");
        assert_eq!(verdict(&with_confidence(0.3)), "under-confident");
        assert_eq!(verdict(&with_confidence(0.55)), "calibrated");
        assert_eq!(verdict(&with_confidence(0.9)[..4]), "", "a small group gets no verdict");
    }

    #[test]
    fn biased_estimates_are_flagged_with_their_direction() {
        assert_eq!(verdict(&[judged(false, -2, 0.5), judged(true, 0, 0.5)]), "over-estimates resilience");
        assert_eq!(verdict(&[judged(false, 1, 0.5)]), "under-estimates resilience");
        assert_eq!(verdict(&[judged(false, 1, 0.5), judged(false, -1, 0.5)]), "");
    }

    #[test]
    fn means_ignore_missing_values() {
        let one = Judged { accuracy: Some(0.8), recovery_error_s: Some(4.0), ..judged(true, 0, 0.6) };
        let other = Judged { confidence: None, ..judged(false, -1, 0.0) };
        let row = Row::of(&[&one, &other]);
        assert_eq!((row.estimates, row.with_confidence), (2, 1));
        assert_eq!((row.accuracy, row.recovery_error_s, row.confidence), (Some(0.8), Some(4.0), Some(0.6)));
        assert!((row.hits - 0.5).abs() < 1e-12 && row.hits_with_confidence == Some(1.0));
        assert_eq!(percent(None), "-");
    }
}
