//! The files of a campaign: `phase4.json`, one `phase4-<fault>.jsonl` for each class, and the data of the charts.

use std::collections::BTreeMap;

use serde::Serialize;
use serde::ser::{SerializeMap, Serializer};

use super::cycle::Cycle;
use super::figures::{ClassResult, Status, share};
use super::{FaultClass, Settings};

/// The content of `phase4.json`.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Summary {
    phase: u32,
    pass: bool,
    cycles_per_fault: u64,
    writes_per_cycle: u64,
    convergence_by_fault: BTreeMap<&'static str, f64>,
    availability_by_fault: BTreeMap<&'static str, f64>,
    acked_loss_by_fault: BTreeMap<&'static str, u64>,
    reasons: Vec<String>,
}

impl Summary {
    /// Summarizes the classes of a campaign.
    pub fn new(settings: &Settings, classes: &[ClassResult]) -> Self {
        let judged: Vec<_> = classes.iter().map(|class| (class.class.name(), class.judge())).collect();
        let reasons = judged.iter().flat_map(|(name, (_, broken))| broken.iter().map(move |b| format!("{name}: {b}")));
        Self {
            phase: 4,
            pass: !judged.is_empty() && judged.iter().all(|(_, (status, _))| *status == Status::Pass),
            cycles_per_fault: settings.cycles,
            writes_per_cycle: settings.writes,
            convergence_by_fault: classes.iter().map(|c| (c.class.name(), c.convergence())).collect(),
            availability_by_fault: classes.iter().map(|c| (c.class.name(), c.availability())).collect(),
            acked_loss_by_fault: classes.iter().map(|c| (c.class.name(), c.lost())).collect(),
            reasons: reasons.collect(),
        }
    }

    /// Returns whether all classes have passed.
    pub fn is_passed(&self) -> bool {
        self.pass
    }

    /// Returns the file content.
    pub fn json(&self) -> String {
        serde_json::to_string_pretty(self).expect("the summary has only text keys") + "\n"
    }
}

/// One line of `phase4-<fault>.jsonl`.
struct Line<'a> {
    number: u64,
    seed: u64,
    fault: FaultClass,
    cycle: &'a Cycle,
}

impl Serialize for Line<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let Self { number, seed, fault, cycle } = self;
        let mut map = serializer.serialize_map(None)?;
        map.serialize_entry("cycle", number)?;
        map.serialize_entry("seed", seed)?;
        map.serialize_entry("fault", fault.name())?;
        map.serialize_entry("writes", &cycle.writes)?;
        map.serialize_entry("ok", &cycle.ok)?;
        map.serialize_entry("quorum_not_met", &cycle.quorum_not_met)?;
        map.serialize_entry("fail", &cycle.fail)?;
        map.serialize_entry("fault_overlap", &cycle.fault_overlap)?;
        for (n, count) in cycle.counts.iter().enumerate() {
            map.serialize_entry(&format!("count_node{n}"), count)?;
        }
        map.end()
    }
}

/// Returns the line of a cycle, without a line ending.
pub fn line(number: u64, seed: u64, fault: FaultClass, cycle: &Cycle) -> String {
    serde_json::to_string(&Line { number, seed, fault, cycle }).expect("the line has only text keys")
}

/// Returns the content of `phase4-<fault>.jsonl`.
pub fn lines(class: &ClassResult) -> String {
    let numbered = (0..).zip(&class.cycles);
    numbered.map(|(number, (seed, cycle))| line(number, *seed, class.class, cycle) + "\n").collect()
}

/// Returns the data of the charts that `cargo tumult report` draws: the availability and the convergence of each cycle.
pub fn charts(classes: &[ClassResult]) -> String {
    let chart = |result: &ClassResult| {
        let point = |(number, (_, c)): (u64, &(u64, Cycle))| (number, share(c.ok, c.writes), share(c.converged, c.ok));
        let points: Vec<_> = (1..).zip(&result.cycles).map(point).collect();
        let (title, lines) = (result.class.name(), ["availability", "convergence"]);
        serde_json::json!({ "title": title, "unit": "share of the writes", "lines": lines, "points": points })
    };
    let charts: Vec<_> = classes.iter().map(chart).collect();
    serde_json::json!({ "name": "campaign_quorum", "x": "cycle", "charts": charts }).to_string()
}

#[cfg(test)]
mod tests {
    use super::super::figures::tests::{class, cycle};
    use super::*;

    #[test]
    fn line_has_the_documented_fields_in_their_order() {
        let expected = r#"{"cycle":0,"seed":1,"fault":"slow_disk","writes":100,"ok":100,"quorum_not_met":0,"fail":0,"fault_overlap":7,"count_node0":100,"count_node1":100,"count_node2":100}"#;
        assert_eq!(lines(&class(vec![cycle()])), format!("{expected}\n"));
    }

    #[test]
    fn summary_of_a_failed_class_names_the_reason() {
        let settings = Settings { cycles: 1, ..Settings::default() };
        let good = class(vec![cycle()]);
        assert!(Summary::new(&settings, std::slice::from_ref(&good)).is_passed());
        let lost = class(vec![Cycle { lost: 2, ..cycle() }]);
        let summary = Summary::new(&settings, &[good, lost]);
        assert!(!summary.is_passed());
        assert!(summary.json().contains("\"slow_disk: 2 acknowledged writes are lost\""), "{}", summary.json());
        assert!(!Summary::new(&settings, &[]).is_passed(), "a campaign without classes fails");
    }
}
