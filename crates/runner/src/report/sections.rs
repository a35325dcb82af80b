//! [`Report`]: the report of a failure as data, from which the text, the page, the JSON and the comments of pins are rendered.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::story::Story;

/// The subject of a section. `docs/reference/reports.md` describes each.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
#[expect(missing_docs, reason = "the manual describes the sections")]
pub enum Label {
    Found,
    Seed,
    What,
    Cause,
    Why,
    Crash,
    Hint,
    Stuck,
    Race,
    Plan,
    Budget,
    Suspect,
    How,
    Changed,
    Last,
    Waits,
    Output,
    Turn,
    Near,
    Scope,
    Gaps,
    Sound,
    Note,
    Replay,
    Pin,
    Open,
    Native,
    Missing,
    /// A section in the result of a later version.
    #[serde(other)]
    Other,
}

/// One part of a report.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Section {
    /// The subject.
    pub label: Label,
    /// The lines, without the column of labels.
    pub lines: Vec<String>,
}

impl Section {
    /// Returns the lines with the column of labels.
    pub fn rows(&self) -> impl Iterator<Item = String> {
        let mut label = format!("{:?}", self.label).to_uppercase();
        self.lines.iter().map(move |line| format!("{:<7} {line}", std::mem::take(&mut label)).trim_end().to_owned())
    }
}

impl fmt::Display for Section {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.rows().try_for_each(|row| writeln!(f, "{}{row}", if row.is_empty() { "" } else { " " }))
    }
}

/// The report of a failure.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    /// The sections in their order. A label can occur several times.
    pub sections: Vec<Section>,
    /// Whether the failure is a panic.
    pub is_panic: bool,
    /// Whether a replay may end differently, because something outside the run has affected it.
    pub is_unrepeatable: bool,
    /// The story of the failure, for a finding. A section has its text, so it is not stored.
    #[serde(skip)]
    pub story: Story,
    /// The lines of other sections that a finding shows if that story has no difference.
    #[serde(skip)]
    pub course: Vec<String>,
}

impl Report {
    /// Adds a section, unless `text` is empty. Its lines after the first get the `indent`.
    pub fn add(&mut self, label: Label, text: &str, indent: &str) {
        let line = |(n, line): (usize, &str)| [if n == 0 { "" } else { indent }, line].concat();
        if !text.is_empty() {
            self.sections.push(Section { label, lines: text.lines().enumerate().map(line).collect() });
        }
    }

    /// Returns the first section with this label.
    pub fn section(&self, label: Label) -> Option<&Section> {
        self.sections.iter().find(|section| section.label == label)
    }

    /// Returns the text of all sections with these labels.
    pub fn text_of(&self, labels: &[Label]) -> String {
        self.sections.iter().filter(|section| labels.contains(&section.label)).map(Section::to_string).collect()
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.sections.iter().try_for_each(|section| section.fmt(f))
    }
}
