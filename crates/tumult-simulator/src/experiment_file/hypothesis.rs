//! Declares the hypotheses of an experiment file, and keeps the first violation, which fails the run.

use std::cell::OnceCell;
use std::rc::Rc;

use tumult_sim::experiments::{Phase, Reading, Tolerance};
use tumult_sim::journal::ProbeMode;
use tumult_sim::{Cause, Experiment, Observed, Time, time, trace};

use super::definition::{Hypothesis, Measure, Phases, When};
use super::results::{Recent, Results, Window};
use tumult_scenario::experiments::{ExperimentInternals as _, PhasesInternals as _};
use tumult_scenario::sim::SimInternals as _;

/// The first violation of any hypothesis of a run.
pub(super) type FirstViolation = Rc<OnceCell<(Time, Cause)>>;

/// A hypothesis with the things that it needs in a run.
#[derive(Debug)]
pub(super) struct Judge {
    pub(super) hypothesis: &'static Hypothesis,
    /// The position of the hypothesis in its file, from 1.
    pub(super) number: usize,
    pub(super) file: &'static str,
    pub(super) results: Observed<Results>,
    pub(super) durations: Phases,
}

impl Judge {
    pub(super) fn declare(self, x: &mut Experiment<'_>, first: FirstViolation) {
        let (hypothesis, phases, run) = (self.hypothesis, x.phases(), Rc::clone(x.inner()));
        let check = move |mode, at| {
            let phase = match mode {
                ProbeMode::Before => Phase::Baseline,
                ProbeMode::After => Phase::Post,
                ProbeMode::Continuous => Phase::During,
            };
            let (now, start) = (time::now(), phases.start_of(phase).expect("a check belongs to a phase"));
            self.results.read(|results| {
                let recent = self.requests(results, (phase, start), at)?;
                let reading = reading(hypothesis, &recent);
                if first.get().is_none() && !tolerance(hypothesis).accepts(&reading) {
                    // The run goes on for the journal. This event makes the report explain this moment, and not the end.
                    let text = format!("not true: {}", hypothesis.title);
                    run.world.borrow_mut().core.trace.note(now, trace::Kind::Violation, 0, 0, text.as_bytes());
                    first.get_or_init(|| (now, self.violation(&reading, &recent, phase)));
                }
                Some(reading)
            })
        };
        x.late_hypothesis(hypothesis.title.clone(), Box::new(check), tolerance(hypothesis)).only(
            hypothesis.when.iter().map(|when| match when {
                When::Before => ProbeMode::Before,
                When::During => ProbeMode::Continuous,
                When::After => ProbeMode::After,
            }),
        );
    }

    /// Returns the requests that the check at `end` judges, in a phase with its start. `None` while one of them waits.
    fn requests<'a>(&self, results: &'a Results, (phase, start): (Phase, Time), end: Time) -> Option<Recent<'a>> {
        let (every, during, baseline) = (results.client.every.0, self.durations.during.0, self.durations.baseline());
        // A client that runs ends each request within `baseline`.
        if time::now() > end + during + 2 * baseline {
            return Some(Recent::default());
        }
        let length = self.hypothesis.over.map_or(every, |over| over.0.max(every));
        let mut recent = results.within(Window { phase: start, end, length })?;
        if recent.availability().is_none() {
            // The clock of the client can be slow.
            recent = results.within(Window { phase: start, end, length: length + every / 2 })?;
        }
        // Requests that succeed only because the faults have ended say nothing about DURING.
        let is_observed = || results.ended.iter().any(|it| (start..=end).contains(&(it.begun + it.took)));
        let is_last = phase == Phase::During && end == start + during;
        Some(if is_last && recent.value().is_some() && !is_observed() { Recent::default() } else { recent })
    }

    fn violation(&self, reading: &Reading, recent: &Recent<'_>, phase: Phase) -> Cause {
        let Hypothesis { title, of, measure, min, max, equals, .. } = self.hypothesis;
        let when = match phase {
            Phase::During => "during",
            Phase::Post => "after",
            _ => "before",
        };
        let measure = match measure {
            Measure::Availability => "availability",
            Measure::LatencyMs => "latency in ms",
            Measure::Value => "value",
        };
        let found = match reading {
            Reading::Number(x) => x.to_string(),
            Reading::Text(text) => format!("{text:?}"),
            Reading::Failed => "unknown".to_owned(),
        };
        let expected =
            describe_limits(*min, *max).unwrap_or_else(|| format!("{:?}", equals.as_deref().unwrap_or_default()));
        let what = format!("the {measure} of `{of}` is {found}, expected {expected}\n{}", recent.failure());
        // Failures with the same ID count as the same, so shrinking keeps the hypothesis and the phase.
        let id = format!("hypothesis {} ({when} the faults)", self.number).leak();
        Cause::Violation { id, title, what: what.trim_end().to_owned(), site: self.file.to_owned() }
    }
}

pub(super) fn describe_limits(min: Option<f64>, max: Option<f64>) -> Option<String> {
    match (min, max) {
        (Some(min), Some(max)) => Some(format!("{min} to {max}")),
        (Some(min), None) => Some(format!("at least {min}")),
        (None, max) => max.map(|max| format!("at most {max}")),
    }
}

fn tolerance(hypothesis: &Hypothesis) -> Tolerance {
    if let Some(text) = &hypothesis.equals {
        return text.as_str().into();
    }
    let (min, max) = (hypothesis.min.unwrap_or(f64::NEG_INFINITY), hypothesis.max.unwrap_or(f64::INFINITY));
    match hypothesis.measure {
        Measure::Availability => (min.max(0.0)..=max.min(1.0)).into(),
        Measure::LatencyMs | Measure::Value => (min..=max).into(),
    }
}

fn reading(hypothesis: &Hypothesis, recent: &Recent<'_>) -> Reading {
    match (hypothesis.measure, recent.value()) {
        (Measure::Availability, _) => recent.availability().into(),
        (Measure::LatencyMs, _) => recent.latency().map(|took| took.as_secs_f64() * 1e3).into(),
        (Measure::Value, Some(text)) => {
            let number = text.parse::<f64>().ok().filter(|x| x.is_finite() && hypothesis.equals.is_none());
            number.map_or_else(|| text.into(), Reading::Number)
        }
        (Measure::Value, None) => Reading::Failed,
    }
}
