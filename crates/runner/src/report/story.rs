//! [`Story`]: the steps of the operation that went wrong, in the failing run and in a good one. All reports render it.

use serde::{Deserialize, Serialize};

/// The difference of a failing run from a good one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Story {
    /// Explains the letters of the steps, if they have any.
    pub heading: Option<String>,
    /// Describes the good run, as in "without the fault"; `None` if there is none.
    pub reference: Option<String>,
    /// The steps, in the order of the failing run.
    pub steps: Vec<Step>,
    /// The known pattern that they show.
    pub pattern: Option<Pattern>,
    /// The setting of a store under which it does not lose the write of this story.
    pub setting: Option<String>,
}

/// A call, a change of a file, a warning, the end of a process, or a fault.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Step {
    /// The way in which the two runs differ at it.
    pub mark: Mark,
    /// The letter of its request, if several overlap.
    pub label: String,
    /// The machine that makes it; empty for a fault.
    pub from: String,
    /// The receiver of a call.
    pub to: Option<String>,
    /// Its description.
    pub text: String,
    /// The code that has made it, innermost first.
    pub places: Vec<String>,
    /// Its occurrence in the failing run.
    pub failing: Option<Occurrence>,
    /// Its occurrence in the good run.
    pub good: Option<Occurrence>,
}

/// The ways in which a step can differ between the runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Mark {
    /// It does not, or there is no good run.
    Same,
    /// It has another result.
    Changed,
    /// Only the failing run has it.
    Extra,
    /// Only the good run has it.
    Missing,
    /// It is a fault.
    Fault,
}

/// A step in one run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Occurrence {
    /// Its virtual time, in milliseconds.
    pub at_ms: u64,
    /// The answer to a call; empty if it merely confirms it.
    pub result: String,
    /// The unusual things that have happened to it.
    pub notes: Vec<String>,
}

/// The facts that a guard of the catalogue needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Pattern {
    /// A machine has acknowledged a change that it had not synced when it lost power.
    UnsyncedAcknowledgement,
    /// A power loss has torn the last write to a file.
    TornWrite,
    /// A paused machine has repeated the write of one that took over its work.
    LateWrite,
    /// A write has arrived twice.
    RepeatedWrite,
    /// After a surge, requests wait instead of failing.
    Backlog,
}

impl Story {
    /// Returns whether it shows a difference, or a conflict of two requests. Otherwise the cause lies between its steps.
    pub fn has_difference(&self) -> bool {
        let has_note = |step: &Step| step.failing.as_ref().is_some_and(|occurrence| !occurrence.notes.is_empty());
        let differs = |step: &Step| !matches!(step.mark, Mark::Same | Mark::Fault) || has_note(step);
        self.steps.iter().any(|step| differs(step) || step.label.starts_with('B'))
    }

    /// Renders it for a terminal.
    pub fn lines(&self) -> Vec<String> {
        let width = |column: &dyn Fn(&Step) -> String| {
            self.steps.iter().map(|step| column(step).chars().count()).max().unwrap_or(0)
        };
        let time = |step: &Step| step.failing.as_ref().map_or_default(Occurrence::time);
        let (times, actors) = (width(&time), width(&Step::actor));
        let mut lines: Vec<String> = self.heading.iter().cloned().chain(self.legend()).collect();
        for step in &self.steps {
            let mut parts = vec![step.text.clone()];
            parts.extend(step.failing.as_ref().or(step.good.as_ref()).into_iter().flat_map(Occurrence::parts));
            if let (Mark::Changed, Some(good), Some(reference)) =
                (step.mark, step.good.as_ref().filter(|good| step.needs(good)), &self.reference)
            {
                parts.push(format!("** {reference}: {} **", good.outcome()));
            }
            parts.extend(step.places.first().cloned());
            let start = format!("{} {:>times$}  {:<actors$}", step.mark.symbol(), time(step), step.actor());
            lines.push(format!("{start}  {}", parts.join("   ")));
            let callers = step.places.get(1..).filter(|callers| !callers.is_empty());
            lines.extend(
                callers.map(|callers| format!("{:1$}    from {2}", "", start.chars().count(), callers.join(", "))),
            );
        }
        lines
    }

    fn legend(&self) -> Option<String> {
        let has = |mark: Mark| self.steps.iter().any(|step| step.mark == mark);
        let extra = has(Mark::Extra).then(|| "+ occurs only in this run".to_owned());
        let missing = self.reference.as_ref().filter(|_| has(Mark::Missing)).map(|run| format!("- occurs only {run}"));
        extra.into_iter().chain(missing).reduce(|one, other| format!("{one}, and {other}"))
    }
}

impl Step {
    /// Returns whether its `good` occurrence must be shown. Beside an error or a loss, a mere success goes without saying.
    fn needs(&self, good: &Occurrence) -> bool {
        !good.result.is_empty() || self.failing.as_ref().is_some_and(|failing| failing.notes.is_empty())
    }

    fn actor(&self) -> String {
        let receiver = self.to.as_ref().map_or_default(|to| format!(" -> {to}"));
        let label = if self.label.is_empty() { String::new() } else { format!("{:<3}", self.label) };
        format!("{label}{}{receiver}", if self.mark == Mark::Fault { "fault" } else { &self.from })
    }
}

impl Mark {
    const fn symbol(self) -> char {
        match self {
            Self::Same => ' ',
            Self::Changed | Self::Fault => '!',
            Self::Extra => '+',
            Self::Missing => '-',
        }
    }
}

impl Occurrence {
    pub(crate) fn time(&self) -> String {
        format!("{}.{:03}s", self.at_ms / 1_000, self.at_ms % 1_000)
    }

    fn outcome(&self) -> &str {
        Some(&self.result)
            .filter(|result| !result.is_empty())
            .or_else(|| self.notes.first())
            .map_or("it succeeds", |text| text)
    }

    fn parts(&self) -> impl Iterator<Item = String> {
        let result = (!self.result.is_empty()).then(|| format!("=> {}", self.result));
        result.into_iter().chain((!self.notes.is_empty()).then(|| format!("** {} **", self.notes.join("; "))))
    }
}
