//! The data of a report page, as a pure function of recorded runs.

use serde::Serialize;

use super::columns::Columns;
use super::probes::Experiment;
use crate::report::event::RunView;
use crate::report::sections::Section;
use crate::report::suspects::Excerpt;
use crate::report::threads::Lanes;
use tumult_scenario::fault::{FaultKind, Outcome};
use tumult_scenario::sim::{HistoryFile, RunOutcome};

/// The data of a page.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct PageData {
    /// The name of the test.
    pub(crate) title: String,
    /// The sections of the report.
    pub(crate) sections: Vec<Section>,
    /// The suspect lines.
    pub(crate) suspects: Vec<Excerpt>,
    /// The threads of an ordinary test, in the failing run and in a passing one.
    pub(crate) lanes: Vec<Lanes>,
    /// The events of the request that the failure names, in the first run.
    pub(crate) story: Vec<usize>,
    /// The runs, from top to bottom; the first is the most important one.
    pub(crate) runs: Vec<RunData>,
}

/// The data of a run.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct RunData {
    /// Distinguishes the runs of a page, such as `as found` and `shrunk`.
    label: String,
    seed: String,
    trace: String,
    ended_ns: u64,
    processes: Vec<String>,
    faults: Vec<FaultData>,
    failure: Option<FailureData>,
    events: Columns,
    experiment: Option<Experiment>,
    /// The histories in which operations contradict each other.
    histories: Vec<HistoryData>,
}

/// The operations of a history that contradict each other.
#[derive(Clone, Debug, Serialize)]
struct HistoryData {
    name: String,
    /// The operations on a time axis, with one row for each client.
    svg: String,
}

/// A fault of the plan and its outcome.
#[derive(Clone, Debug, Serialize)]
struct FaultData {
    id: String,
    /// Time, kind and duration, as in a plan.
    plan: String,
    what: String,
    /// The kind in one word, such as `partition`.
    kind: String,
    /// Affected processes; all of them if the fault names none.
    processes: Vec<u32>,
    /// Whether the fault has no duration.
    instant: bool,
    injected_ns: Option<u64>,
    met_ns: Option<u64>,
    healed_ns: Option<u64>,
    skipped: Option<String>,
}

/// The failure of a run.
#[derive(Clone, Debug, Serialize)]
struct FailureData {
    what: String,
    at_ns: u64,
    process: Option<u32>,
    invariant: Option<&'static str>,
}

/// Maximum number of events on a page. Of longer runs it has the last ones, which contain the failure.
const SHOWN: usize = 200_000;

impl RunData {
    /// Creates the data of one of `many` runs on a page. `epoch_ns` is the wall clock at the start of the run. A run
    /// without a recording has no events.
    pub(crate) fn of(label: impl Into<String>, run: &RunOutcome, epoch_ns: i64, many: usize) -> Self {
        let names = &run.process_names;
        let number = |name: &str| names.iter().position(|n| n == name).map(|n| n as u32);
        let failure = run.failure.as_ref().map(|f| FailureData {
            what: f.to_string(),
            at_ns: f.at.as_nanos(),
            process: f.process.as_deref().and_then(number),
            invariant: f.invariant(),
        });
        let events =
            run.recording.as_ref().map(|recording| Columns::of(RunView { recording, names }, SHOWN / many.max(1)));
        Self {
            label: label.into(),
            seed: run.seed.to_string(),
            trace: run.trace.to_string(),
            ended_ns: run.ended_at.as_nanos(),
            processes: names.clone(),
            faults: run.faults.iter().map(|f| fault(f, names)).collect(),
            failure,
            events: events.unwrap_or_default(),
            experiment: run.journal.as_ref().map(|journal| Experiment::of(journal, epoch_ns)),
            histories: run.histories.iter().filter_map(history).collect(),
        }
    }
}

fn history(file: &HistoryFile) -> Option<HistoryData> {
    Some(HistoryData { name: file.name.clone(), svg: file.contradiction.clone()? })
}

fn fault(outcome: &Outcome, names: &[String]) -> FaultData {
    let planned = &outcome.fault;
    let touched = planned.what.processes();
    let touches = |name: &String| touched.is_empty() || touched.contains(&name);
    let ns = |at: Option<tumult_base::Time>| at.map(tumult_base::Time::as_nanos);
    FaultData {
        id: planned.id.clone(),
        plan: planned.to_string(),
        what: planned.what.to_string(),
        kind: planned.what.kind().to_string(),
        processes: (0..).zip(names).filter(|(_, name)| touches(name)).map(|(n, _)| n).collect(),
        // A message may be lost long after the injection of its fault.
        instant: planned.what.kind().is_instant() && planned.what.kind() != FaultKind::LoseMessage,
        injected_ns: ns(outcome.injected_at),
        met_ns: ns(outcome.met_at),
        healed_ns: ns(outcome.healed_at),
        skipped: outcome.skipped.clone(),
    }
}
