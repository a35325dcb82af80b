//! Draws the degradation curve of a probe: its samples in all phases, its thresholds and the events of the experiment.

use plotters::prelude::*;
use tumult_journal::{Journal, Phase, ProbeSamples};

use super::{ACCENT, Area, Axes, BAD, Failed, MUTED, OK, Picture, letters, picture, short, span};
use crate::error::Error;

const SIZE: (u32, u32) = (860, 320);
/// Maximum number of samples, which is more than the picture has pixels in width.
const SAMPLES: usize = 2_000;
/// Number of labels on the time axis.
const LABELS: usize = 10;

/// A named event, in seconds from the start.
struct Moment {
    name: &'static str,
    at_s: f64,
    colour: RGBColor,
}

/// The curve of one probe of a journal.
struct Curve<'a> {
    journal: &'a Journal,
    samples: &'a ProbeSamples,
}

/// Draws one picture for each probe whose samples the journal contains.
///
/// # Errors
/// Fails if a picture cannot be drawn, and names it.
pub(crate) fn curves(journal: &Journal) -> Result<Vec<Picture>, Error> {
    let kept = journal.samples.iter().flatten().filter(|s| s.value.iter().any(Option::is_some));
    kept.map(|samples| Curve { journal, samples }.draw()).collect()
}

impl Curve<'_> {
    fn draw(&self) -> Result<Picture, Error> {
        let title = format!("{}: {}", self.journal.experiment_title, self.samples.probe);
        picture(title.clone(), SIZE, |area| self.chart(area, &title))
    }

    fn chart<'a>(&self, area: &Area<'a>, title: &str) -> Result<(), Failed<'a>> {
        let step = self.samples.epoch_ns.len().div_ceil(SAMPLES).max(1);
        let points: Vec<(f64, Option<f64>)> = self
            .samples
            .epoch_ns
            .iter()
            .zip(&self.samples.value)
            .step_by(step)
            .map(|(at, value)| (self.seconds(*at), *value))
            .collect();
        let values = points.iter().filter_map(|(_, v)| *v).chain(self.bounds()).chain(self.peak());
        let end_s = self.seconds(self.journal.ended_at_ns).max(points.last().map_or(1.0, |(at, _)| *at));
        let (Some(y), x) = (span(values), 0.0..end_s.max(f64::MIN_POSITIVE)) else { return Ok(()) };
        let unit = self.unit();
        let along = ["seconds of virtual time", unit.as_str()];
        let axes = Axes { x, y: y.clone(), names: along, labels: LABELS, x_lines: false };
        let mut chart = axes.chart(area, title, &short)?;
        // The labels are drawn last, above all lines, and slightly to the right of their events.
        let (mut names, beside) = (vec![], end_s * 0.006);
        // The background is tinted during the fault.
        for phase in &self.journal.phases {
            let (from, to) = (self.seconds(phase.started_at_ns), self.seconds(phase.ended_at_ns));
            if phase.phase == Phase::During {
                let ground = Rectangle::new([(from, y.start), (to, y.end)], BAD.mix(0.07).filled());
                chart.draw_series([ground])?;
            }
            if to > from && matches!(phase.phase, Phase::Baseline | Phase::During | Phase::Post) {
                names.push(Text::new(phase.phase.to_string(), (from + beside, y.end), letters(MUTED)));
            }
        }
        for bound in self.bounds() {
            chart.draw_series(DashedLineSeries::new([(0.0, bound), (end_s, bound)], 5, 4, MUTED.into()))?;
        }
        // A failed sample is a gap in the line and a cross at the bottom.
        for piece in points.split(|(_, value)| value.is_none()) {
            chart.draw_series(LineSeries::new(piece.iter().filter_map(|(at, v)| Some((*at, (*v)?))), ACCENT))?;
        }
        let failed = points.iter().filter(|(_, value)| value.is_none());
        chart.draw_series(failed.map(|(at, _)| Cross::new((*at, y.start), 3, BAD)))?;
        for (n, Moment { name, at_s, colour }) in self.moments().into_iter().enumerate() {
            chart.draw_series([PathElement::new([(at_s, y.start), (at_s, y.end)], colour)])?;
            // Each label is lower than the previous one, since the events may be close together.
            let height = y.end - (y.end - y.start) * (0.08 + 0.065 * n as f64);
            names.push(Text::new(name.to_owned(), (at_s + beside, height), letters(colour)));
        }
        chart.draw_series(names)?;
        Ok(())
    }

    /// Converts a timestamp to seconds from the start of the journal.
    fn seconds(&self, epoch_ns: i64) -> f64 {
        epoch_ns.saturating_sub(self.journal.started_at_ns) as f64 / 1e9
    }

    fn unit(&self) -> String {
        let mut probes = self.journal.baseline.iter().flat_map(|b| &b.probes);
        probes.find(|p| p.probe == self.samples.probe).map_or_else(String::new, |p| p.unit.to_string())
    }

    /// Returns the thresholds of the baseline.
    fn bounds(&self) -> Vec<f64> {
        let mut probes = self.journal.baseline.iter().flat_map(|b| &b.probes);
        let own = probes.find(|p| p.probe == self.samples.probe);
        own.into_iter().flat_map(|p| [p.bounds.lower, p.bounds.upper]).flatten().collect()
    }

    fn peak(&self) -> Option<f64> {
        let mut probes = self.journal.during.iter().flat_map(|d| &d.probes);
        probes.find(|p| p.probe == self.samples.probe)?.peak_value
    }

    /// Returns the known events among onset, peak, rollback and recovery, in that order.
    fn moments(&self) -> Vec<Moment> {
        let during = self.journal.during.iter().flat_map(|d| &d.probes).find(|p| p.probe == self.samples.probe);
        let post = self.journal.post.iter().flat_map(|p| &p.probes).find(|p| p.probe == self.samples.probe);
        let breached = during.filter(|d| d.onset_epoch_ns.is_some());
        let all = [
            ("onset", breached.and_then(|d| d.onset_epoch_ns), BAD),
            ("peak", breached.and_then(|d| d.peak_epoch_ns), BAD),
            ("rollback", self.journal.post.as_ref().map(|p| p.rollback_epoch_ns), MUTED),
            ("recovered", post.filter(|p| p.breached).and_then(|p| p.recovery_epoch_ns), OK),
        ];
        let known = all.into_iter().filter_map(|(name, at, colour)| Some((name, at?, colour)));
        known.map(|(name, at, colour)| Moment { name, at_s: self.seconds(at), colour }).collect()
    }
}
