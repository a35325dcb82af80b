//! Compares the final reads of each pass with those of undisturbed passes that have come equally far.

use super::recovery::latest_failure;
use super::{Anomaly, LOST_EFFECT, PARTIAL_EFFECT, WRONG_EFFECT};
use tumult_base::VecSet;
use tumult_scenario::audit::{Answer, Flow, Pass, Reading, Readings, Retry};

/// The replies that an undisturbed flow gives after each number of steps.
struct Stages<'a> {
    usual: &'a Flow,
    /// The reads that give each complete pass the same reply.
    stable: VecSet<usize>,
    /// Whether a clock has jumped, which can reorder a reply so that it no longer matches its pattern.
    may_be_reordered: bool,
}

impl<'a> Stages<'a> {
    /// A list counts only if it shows every pass, and if the other run has no more `passes`, which could fill its page.
    fn of(usual: &'a Flow, passes: usize) -> Self {
        let mut stages = Self { usual, stable: VecSet::new(), may_be_reordered: false };
        let Some(first) = stages.after(usual.steps.len()) else { return stages };
        let fits_page = passes <= usual.passes.len();
        let is_stable = |(step, reading): &(&usize, &Reading)| {
            let mut others =
                usual.passes.iter().filter(|it| it.failure.is_none()).filter_map(|it| it.readings.get(step));
            (usual.steps[**step].is_specific || fits_page && reading.answer == Answer::Expected)
                && others.all(|other| stages.are_alike(**step, reading, other))
        };
        stages.stable = first.iter().filter(is_stable).map(|(step, _)| *step).collect();
        stages
    }

    fn after(&self, steps: usize) -> Option<&'a Readings> {
        let mut all = self.usual.controls.iter().chain(self.usual.passes.iter().filter(|it| !it.readings.is_empty()));
        all.find(|pass| pass.failure.is_none() && pass.sent.len() == steps).map(|pass| &pass.readings)
    }

    fn are_alike(&self, step: usize, one: &Reading, other: &Reading) -> bool {
        let is_reordered = self.may_be_reordered
            && [one, other].iter().all(|it| matches!(it.answer, Answer::Expected | Answer::Mismatch));
        (one.answer == other.answer || is_reordered) && (one.echo == other.echo || !self.usual.steps[step].is_specific)
    }

    /// Returns the first read that differs from the one after a number of `steps`, and describes both replies.
    fn difference(&self, ours: &Readings, steps: usize) -> Option<(usize, String)> {
        let theirs = self.after(steps)?;
        let mut pairs = self.stable.iter().filter_map(|step| Some((*step, ours.get(step)?, theirs.get(step)?)));
        let (step, ours, theirs) = pairs.find(|(step, ours, theirs)| !self.are_alike(*step, ours, theirs))?;
        let missing: Vec<&str> = theirs.echo.difference(&ours.echo).map(String::as_str).collect();
        let lack = if ours.echo.is_empty() || missing.is_empty() {
            String::new()
        } else {
            format!("a reply without `{}`: ", missing.join("`, `"))
        };
        let read = &self.usual.steps[step].words;
        let stage = self
            .last_write(steps)
            .map_or("before any write".into(), |it| format!("after `{}`", self.usual.steps[it].words));
        Some((
            step,
            format!("`{read}` gets {lack}{}\nwithout faults, such a read {stage} gets {}", ours.text, theirs.text),
        ))
    }

    /// Returns the last write among the first `steps`.
    fn last_write(&self, steps: usize) -> Option<usize> {
        self.usual.steps[..steps].iter().rposition(|step| !step.is_read)
    }

    /// Returns whether a write changes the reply to a `read`, or makes that possible.
    fn changes(&self, write: usize, read: usize) -> bool {
        let [before, after] = [write, write + 1].map(|steps| self.after(steps).map(|readings| readings.get(&read)));
        match (before, after) {
            (Some(before), Some(Some(after))) => before.is_none_or(|before| !self.are_alike(read, before, after)),
            _ => false,
        }
    }

    fn judge(&self, pass: &Pass) -> Option<Anomaly> {
        let (done, fits) = (pass.acknowledged(), |steps: usize| self.difference(&pass.readings, steps).is_none());
        let Some((read, contrast)) = self.difference(&pass.readings, done).filter(|_| !fits(pass.sent.len())) else {
            return self.judge_retry(pass, pass.retry.as_ref()?, !fits(pass.sent.len()));
        };
        let has_failed_write = self.usual.steps.get(done).is_some_and(|step| !step.is_read);
        let has_reads = |steps: &usize| self.after(*steps).is_some_and(|readings| readings.contains_key(&read));
        let is_gone =
            matches!(pass.readings[&read].answer, Answer::Status(404 | 410)) && self.last_write(done).is_some();
        if has_failed_write && !is_gone && !(0..done).filter(has_reads).any(fits) {
            return Some(self.half_done(pass, &contrast, true));
        }
        let write = (0..done).rfind(|step| self.changes(*step, read)).or(self.last_write(done));
        let history =
            write.map(|it| format!("`{}` succeeded at {}, but ", self.usual.steps[it].words, pass.sent[it].end));
        let (ours, usual) = (&pass.readings[&read], &self.after(done)?[&read]);
        let (id, fate) = match ours.answer {
            // A wrong number can mean a repetition as well as a loss.
            Answer::Mismatch if self.usual.steps[read].is_specific && ours.echo == usual.echo => {
                (WRONG_EFFECT, "does not match its pattern after")
            }
            answer if answer.is_error() => (LOST_EFFECT, "cannot read"),
            _ => (LOST_EFFECT, "does not reflect"),
        };
        Some(Anomaly {
            id,
            title: format!("`{}` {fate} an acknowledged write", self.usual.steps[read].words),
            what: format!("for n = {}, {}{contrast}", pass.number, history.unwrap_or_default()),
            is_reliable: true,
        })
    }

    /// Judges the repetition of a write. If that `has_no_effect` so far, nothing may stand in its way.
    fn judge_retry(&self, pass: &Pass, retry: &Retry, has_no_effect: bool) -> Option<Anomaly> {
        let Some(Reading { answer, text, .. }) = &retry.failure else {
            let (_, contrast) = self.difference(&retry.readings, pass.sent.len()).filter(|_| has_no_effect)?;
            return Some(self.half_done(pass, &format!("although its retry succeeds, {contrast}"), true));
        };
        // A token, a lock or a session of an upload may have expired.
        let is_expected = answer.is_denial() || matches!(answer, Answer::Status(404 | 410 | 429));
        let is_reliable = answer.is_error() || matches!(answer, Answer::Status(409));
        let what = format!("no read shows its effect, but its retry gets {text}");
        (has_no_effect && !is_expected).then(|| self.half_done(pass, &what, is_reliable))
    }

    fn half_done(&self, pass: &Pass, result: &str, is_reliable: bool) -> Anomaly {
        let step = pass.acknowledged();
        let title = format!("`{}` is left half done", self.usual.steps[step].words);
        let what = format!("for n = {}, it failed at {}, and {result}", pass.number, pass.sent[step].end);
        Anomaly { id: PARTIAL_EFFECT, title, what, is_reliable }
    }
}

/// Returns whether some read of an undisturbed flow changes with this `step`, or becomes possible by it.
pub(super) fn shows_effect(usual: &Flow, step: usize) -> bool {
    let stages = Stages::of(usual, 0);
    stages.stable.iter().any(|read| stages.changes(step, *read))
}

/// Finds the passes whose data is not that after their acknowledged steps, with or without the whole of a failed one.
pub(super) fn compare(flow: &Flow, usual: &Flow, has_clock_fault: bool) -> Vec<Anomaly> {
    if latest_failure(usual).is_some() || latest_failure(flow).is_some_and(|(_, reply)| reply.answer.is_error()) {
        return vec![];
    }
    let stages = Stages::of(usual, flow.passes.iter().filter(|pass| pass.acknowledged() > 0).count());
    let stages = Stages { may_be_reordered: has_clock_fault, ..stages };
    flow.passes.iter().filter_map(|pass| stages.judge(pass)).collect()
}
