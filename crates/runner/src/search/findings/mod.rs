//! [`Findings`]: the result of `search = "auto"`, as data.
//!
//! `text` lists it for a terminal and `page` for a browser, with a `diagram` of each, ordered by `harm` and with the guards that the `catalogue`
//! suggests. `publish` ends a search with both. `known` has the findings for which a search no longer fails, some of them as
//! open failure `modes`. They are recognized by their `key`, and `checks` has the IDs and the titles of the built-in ones.

mod catalogue;
pub mod checks;
mod diagram;
mod harm;
mod key;
mod known;
mod modes;
mod page;
mod publish;
mod text;

use serde::{Deserialize, Serialize};

use crate::story::Story;
pub use catalogue::Precedent;
pub use key::{FaultClass, Key};
pub(super) use known::EXTENSION;
pub use known::Known;
pub use modes::{MODES_OF_FILES, Modes};
use tumult_base::OrderBy;
pub use tumult_scenario::audit::Stop;
use tumult_scenario::fault::FaultKind;

/// The searches among which `auto` divides its time, in the order in which they begin.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Part {
    /// The pinned runs of a failure mode.
    Pins,
    /// Faults at requests, and cancelled futures.
    Requests,
    /// Overlapping requests and jobs.
    Races,
    /// Power losses at the changes of disks.
    CrashPoints,
    /// The same three during the startup.
    Startup,
    /// Shutdowns, clock errors, surges of load, and long outages.
    Operations,
    /// Sequences of random faults.
    Random,
    /// The seeds and the random faults that the test declares.
    Seeds,
}

impl Part {
    /// Returns its name, which pinned tokens contain.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Pins => "pins",
            Self::Requests => "request faults",
            Self::Races => "races",
            Self::CrashPoints => "crash points",
            Self::Startup => "interrupted starts",
            Self::Operations => "operational faults",
            Self::Random => "random plans",
            Self::Seeds => "seeds",
        }
    }

    /// Returns whether its cases follow from the undisturbed run, and so come to an end.
    pub const fn is_directed(self) -> bool {
        !matches!(self, Self::Random | Self::Seeds)
    }
}

/// The distinct failure modes that a search has found, and its extent.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Findings {
    /// The findings, the worst first.
    pub list: Vec<Finding>,
    /// The cases, by the work that they disturb and by their fault.
    pub coverage: Vec<Coverage>,
    /// The lines below the list, each with its label: commands, and the path of the page.
    #[serde(default)]
    pub next_steps: Vec<(String, String)>,
}

/// The cases of one part with the same work and the same kind of fault.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Coverage {
    /// The search to which they belong.
    pub part: Part,
    /// A request of a client, or the start or the background work of a machine.
    pub work: String,
    /// The name of the fault.
    pub fault: String,
    /// The number of these cases.
    pub planned: u64,
    /// The number of those that have run.
    pub tried: u64,
    /// The number of those that have had a finding.
    pub failed: u64,
    /// The number of those that belong to the first pass and have not run.
    #[serde(default)]
    pub first_pass_left: u64,
}

/// The effect of a finding on the verdict, from the most to the least urgent.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Standing {
    /// It fails the search.
    New,
    /// It is of a kind that is often harmless, so it causes a warning.
    Review,
    /// It is kept as the open failure mode with this ID.
    Open(String),
    /// It is accepted, for this reason.
    Accepted(String),
}

impl Standing {
    /// Returns whether the team has decided about the finding.
    pub const fn is_known(&self) -> bool {
        matches!(self, Self::Open(_) | Self::Accepted(_))
    }
}

/// One failure mode.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Finding {
    /// Its short name.
    pub id: String,
    /// Its identity.
    pub key: Key,
    /// Its effect on the verdict.
    pub standing: Standing,
    /// The ID of the violated check or invariant, if there is one.
    pub check: Option<String>,
    /// The failure, in one sentence.
    pub sentence: String,
    /// The search that has found it.
    pub part: Part,
    /// The circumstances, in words that follow "if".
    pub condition: String,
    /// The faults of the search, in the text form of plans.
    pub trigger: Vec<String>,
    /// Their kind, if there is exactly one fault.
    pub fault: Option<FaultKind>,
    /// The course of the failure, as text.
    pub story: Vec<String>,
    /// Its steps beside those of a good run, if its requests are known.
    #[serde(default)]
    pub comparison: Option<Story>,
    /// The number of runs that have shown it.
    pub runs: u64,
    /// The token of one of them.
    pub token: String,
    /// The command that repeats this run.
    pub replay: String,
    /// The path of its HTML report, relative to the directory of the test's results.
    pub page: Option<String>,
}

impl Finding {
    /// Returns a value that sorts the worst finding first: by its harm, and then by the mildness of its fault.
    pub fn rank(&self) -> impl Ord + use<> {
        (self.standing.clone(), self.harm(), self.key.stop, self.id.clone())
    }

    /// Adds the lines of a story. They precede the further lines of the failure if those are many, as the output of a crash is.
    pub(in crate::search) fn add_story(&mut self, story: Story) {
        const INTRODUCTION_MAX: usize = 2;
        let position = if self.story.len() > INTRODUCTION_MAX { 0 } else { self.story.len() };
        self.story.splice(position..position, story.lines());
        self.comparison = Some(story).filter(|story| !story.steps.is_empty());
    }

    /// Returns whether the `other` one needs no entry of its own in a list. A known finding does not stand for a larger one.
    pub(in crate::search) fn covers(&self, other: &Self) -> bool {
        self.key.covers(&other.key) && (other.standing.is_known() || !self.standing.is_known())
    }
}

impl Findings {
    /// Adds a finding, or counts its runs for one that covers it. It replaces those that it covers itself.
    pub fn add(&mut self, mut finding: Finding) {
        if let Some(known) = self.list.iter_mut().find(|known| known.covers(&finding)) {
            known.key.grow_to(&finding.key);
            known.runs = known.runs.saturating_add(finding.runs);
            return;
        }
        let covered: Vec<Finding> = self.list.extract_if(.., |other| finding.covers(other)).collect();
        for covered in covered {
            finding.key.grow_to(&covered.key);
            finding.runs = finding.runs.saturating_add(covered.runs);
        }
        self.list.push(finding);
        self.list.order_by(Finding::rank);
    }

    /// Returns whether none of the `others` needs an entry of its own.
    pub(in crate::search) fn cover(&self, others: &[Finding]) -> bool {
        others.iter().all(|other| self.list.iter().any(|finding| finding.covers(other)))
    }

    /// Adds the cases of another shard.
    pub fn add_coverage(&mut self, other: &Coverage) {
        let is_same = |it: &&mut Coverage| (it.part, &it.work, &it.fault) == (other.part, &other.work, &other.fault);
        let Some(sum) = self.coverage.iter_mut().find(is_same) else { return self.coverage.push(other.clone()) };
        sum.planned = sum.planned.saturating_add(other.planned);
        sum.tried = sum.tried.saturating_add(other.tried);
        sum.failed = sum.failed.saturating_add(other.failed);
        sum.first_pass_left = sum.first_pass_left.saturating_add(other.first_pass_left);
    }

    /// Returns whether a finding fails the search. The list is then the report of its test.
    pub fn has_new(&self) -> bool {
        self.with(&Standing::New).next().is_some()
    }

    /// Returns the findings with this standing.
    pub fn with(&self, standing: &Standing) -> impl Iterator<Item = &Finding> {
        self.list.iter().filter(move |finding| finding.standing == *standing)
    }
}
