//! The files of a campaign.

use std::collections::BTreeMap;

use serde::Serialize;

use super::super::Mode;
use super::{Collected, IncidentFile, Measured, Metrics, Outcome, Trial};

/// The results of a mode.
#[derive(Clone, Debug, Default)]
pub struct Results {
    /// The measured scenarios; only in the mode `legacy`.
    pub measured: Option<Measured>,
    /// The other runs.
    pub trials: Vec<Trial>,
}

/// The content of `test_summary.json`.
#[derive(Debug, Serialize)]
struct Summary {
    mode: &'static str,
    seed: u64,
    duration_seconds: f64,
    scenarios: BTreeMap<&'static str, Verdict>,
    snapshots_collected: usize,
    resource_metrics_points: usize,
    cpu_peak_percent: f64,
    memory_peak_percent: f64,
    total_kernel_restarts: u32,
}

#[derive(Debug, Serialize)]
struct Verdict {
    passed: bool,
    recovery_time_seconds: Option<f64>,
    limit_seconds: u64,
}

impl Results {
    /// Returns the outcomes in the order of the scenarios.
    pub fn outcomes(&self, mode: Mode) -> Vec<Outcome> {
        let measured = self.measured.iter().flat_map(Outcome::measured);
        measured.chain(self.trials.iter().map(|trial| Outcome::of(trial, mode))).collect()
    }

    /// Returns the snapshots of each run, with the name of the run.
    fn collected(&self) -> impl Iterator<Item = (&'static str, &Collected)> {
        let measured = self.measured.iter().map(|measured| ("DIRT", &measured.collected));
        measured.chain(self.trials.iter().map(|trial| (trial.scenario.id(), &trial.collected)))
    }

    /// Returns the files of a mode: their names, and their contents.
    pub fn files(&self, mode: Mode, seed: u64) -> Vec<(String, String)> {
        let dumps: BTreeMap<_, _> = self.collected().map(|(name, collected)| (name, &collected.dumps)).collect();
        let metrics: BTreeMap<_, _> = self.collected().map(|(name, collected)| (name, &collected.metrics)).collect();
        let mut files = vec![
            ("control_plane_dumps.json".to_owned(), json(&dumps)),
            ("resource_metrics_timeline.json".to_owned(), json(&metrics)),
            ("test_summary.json".to_owned(), json(&self.summary(mode, seed))),
        ];
        let incidents = self.measured.iter().flat_map(IncidentFile::measured);
        let incidents = incidents.chain(self.trials.iter().map(|trial| IncidentFile::of(trial, mode)));
        files.extend(incidents.map(|file| (format!("{}.json", file.scenario()), json(&file))));
        let journals = self.measured.iter().map(|measured| ("DIRT", &measured.journal));
        let journals = journals.chain(self.trials.iter().map(|trial| (trial.scenario.id(), &trial.journal)));
        files.extend(journals.map(|(name, journal)| (format!("{name}-journal.json"), json(journal))));
        files
    }

    fn summary(&self, mode: Mode, seed: u64) -> Summary {
        let peak = |of: fn(&Metrics) -> f64| self.collected().map(|(_, c)| c.peak(of)).fold(0.0, f64::max);
        let verdict = |outcome: Outcome| {
            let (passed, limit_seconds) = (outcome.is_passed(), outcome.scenario.limit().as_secs());
            let recovery_time_seconds = outcome.recovery.map(|recovery| recovery.as_secs_f64());
            (outcome.scenario.id(), Verdict { passed, recovery_time_seconds, limit_seconds })
        };
        let measured = self.measured.as_ref();
        Summary {
            mode: mode.name(),
            seed,
            duration_seconds: measured.map_or(0.0, |measured| measured.total.as_secs_f64())
                + self.trials.iter().map(|trial| trial.journal.duration_s).sum::<f64>(),
            scenarios: self.outcomes(mode).into_iter().map(verdict).collect(),
            snapshots_collected: self.collected().map(|(_, c)| c.dumps.len()).sum(),
            resource_metrics_points: self.collected().map(|(_, c)| c.metrics.len()).sum(),
            cpu_peak_percent: peak(|m| m.cpu_percent),
            memory_peak_percent: peak(|m| m.memory_percent),
            total_kernel_restarts: measured.map_or(0, |measured| measured.restarts)
                + self.trials.iter().map(|trial| trial.restarts).sum::<u32>(),
        }
    }
}

fn json(value: &impl Serialize) -> String {
    serde_json::to_string_pretty(value).expect("the files have only text keys") + "\n"
}

/// Returns the data of the charts that `cargo tumult report` draws: the resources during a run.
pub fn charts(trial: &Trial) -> String {
    let chart = |title: &str, unit: &str, value: &dyn Fn(&Metrics) -> f64| {
        let points: Vec<_> = trial.collected.metrics.iter().map(|m| (m.at_s, value(m))).collect();
        serde_json::json!({ "title": title, "unit": unit, "points": points })
    };
    let charts = [
        chart("CPU usage", "%", &|m| m.cpu_percent),
        chart("memory usage", "%", &|m| m.memory_percent),
        chart("disk operations of the siege", "per second", &|m| m.disk_operations_per_second),
    ];
    let name = format!("{} {}", trial.scenario.id(), trial.scenario.title());
    json(&serde_json::json!({ "name": name, "x": "seconds", "charts": charts }))
}
