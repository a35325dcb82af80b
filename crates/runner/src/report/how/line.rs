//! The lines that explain how a failure came about.

use super::super::RunView;
use super::super::packet::{Packet, RESETS};
use super::super::words::payload;
use super::{SYNC, WRITE};
use tumult_base::{Time, shortened};
use tumult_kernel::net::DropReasonInternals as _;
use tumult_kernel::trace::{Kind, Record, RecordInternals as _, RecordingInternals as _};
use tumult_kernel::world::ProcessEvent;
use tumult_runtime::net::DropReason;
use tumult_scenario::invariant::site_of_hash;

/// Longer texts do not widen their column.
const COLUMN_MAX: usize = 60;
/// Longer texts are cut.
pub(super) const TEXT_MAX: usize = 160;
/// The note on a segment that the network has split.
const IN_PIECES: &str = " in two pieces";

/// One line: the event, its outcome, and the source location.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Line {
    pub(super) at: Time,
    pub(super) event: usize,
    pub(super) what: String,
    pub(super) outcome: String,
    pub(super) site: String,
    /// Number of omitted similar lines.
    pub(super) more: usize,
}

impl Line {
    /// Returns whether both lines differ only in their time, in binary data, or in the data of messages that were lost in
    /// the same way.
    pub(super) fn is_like(&self, other: &Self) -> bool {
        // A client that retries gets the same reset again and again.
        let is_reset = |line: &Self| line.what.ends_with(RESETS) && line.outcome.starts_with("arrives");
        (self.subject(), &self.site) == (other.subject(), &other.site)
            && (self.outcome == other.outcome || is_reset(self) && is_reset(other))
    }

    /// Returns whether the line shows a segment that arrives in two pieces.
    pub(super) fn is_in_pieces(&self) -> bool {
        self.outcome.contains(IN_PIECES)
    }

    /// Returns the description without the data that do not distinguish this line from similar ones.
    fn subject(&self) -> &str {
        // Two spaces separate a message from the names of its sender and receiver.
        match self.what.split_once("  ") {
            Some((ends, _)) if ends.contains(" -> ") && !self.outcome.starts_with("arrives") => ends,
            _ if self.what.contains('"') => &self.what,
            _ => self.what.split(" bytes ").next().unwrap_or_default(),
        }
    }
}

/// Formats the lines as text in columns.
pub(super) fn render(lines: &[Line]) -> Vec<String> {
    let width = |column: fn(&Line) -> &str| {
        let lengths = lines.iter().map(|line| column(line).chars().count());
        lengths.filter(|len| *len <= COLUMN_MAX).max().unwrap_or(0)
    };
    let (what, outcome) = (width(|line| &line.what), width(|line| &line.outcome));
    let time = lines.iter().map(|line| line.at.to_string().len()).fold(12, usize::max);
    let text = |line: &Line| {
        let more = if line.more > 0 { format!("   … {} more", line.more) } else { String::new() };
        // A long text extends into the next column.
        let both = format!("{:<what$}  {}", line.what, line.outcome);
        let (at, both, width) = (line.at.to_string(), both.trim_end(), what + 2 + outcome);
        let text = format!("{at:>time$}  {both:<width$}  {}", line.site);
        format!("{}{more}", text.trim_end())
    };
    lines.iter().map(text).collect()
}

/// Cuts the description of an event. Only paths make that of a disk operation long, and their ends say the most.
pub(super) fn cut(kind: Kind, text: &str, chars_max: usize) -> String {
    if kind == Kind::Disk { text.to_owned() } else { shortened(text, chars_max) }
}

impl RunView<'_> {
    /// Describes an event.
    pub(super) fn event_line(&self, event: usize) -> Line {
        let r = self.recording.get(event).expect("the index is within the recording");
        let line = self.whole_line(event, &r);
        Line { what: cut(r.kind, &line.what, TEXT_MAX), ..line }
    }

    fn whole_line(&self, event: usize, r: &Record<'_>) -> Line {
        let by = self.fault_of(event).map(|fault| self.fault_name(fault));
        let by_fault = by.as_ref().map_or_else(String::new, |fault| format!("by {fault}"));
        // A mark knows its own line, which the debug information of optimised code can lack.
        let mark =
            || site_of_hash(r.b).filter(|_| r.kind == Kind::Site).map(|at| format!("{}:{}", at.file(), at.line()));
        let site = self.recording.site(event).map(ToString::to_string).or_else(mark).unwrap_or_default();
        let line = Line { at: r.at, event, what: String::new(), outcome: by_fault, site, more: 0 };
        match r.kind {
            Kind::Deliver | Kind::Drop => self.message(&line, by),
            Kind::Violation | Kind::Panic => {
                let text = String::from_utf8_lossy(r.bytes);
                // The report has already shown the message in full.
                let what = shortened(text.lines().next().unwrap_or_default(), COLUMN_MAX);
                let failed = if r.kind == Kind::Violation { "** violation **" } else { "** panic **" };
                let what = if r.kind == Kind::Panic { format!("{} {what}", self.name(r.a_high())) } else { what };
                Line { what, outcome: failed.into(), ..line }
            }
            Kind::Fault => {
                let text = String::from_utf8_lossy(r.bytes);
                let (id, what) = text.split_once(' ').unwrap_or((&text, ""));
                Line { what: what.to_owned(), outcome: format!("by {id}"), ..line }
            }
            // The explanation of this event is its path, which the description contains.
            Kind::Disk => {
                let (who, what) = self.describe(event, r);
                if let Some((_, damage)) = self.recording.corruptions().find(|(corrupted, _)| *corrupted == event) {
                    // The first bytes of the data say less than the damage, and would push it out of sight.
                    let what = what.split_once(" bytes ").map_or(what.clone(), |(start, _)| format!("{start} bytes"));
                    return Line {
                        what: format!("{who} {what}"),
                        outcome: format!("{}: {damage}", line.outcome),
                        ..line
                    };
                }
                let outcome =
                    if self.was_lost(event) { "not synced before the power loss".into() } else { line.outcome };
                Line { what: format!("{who} {what}"), outcome, ..line }
            }
            _ => {
                let (who, what) = self.describe(event, r);
                let outcome = match self.recording.explanation(event) {
                    Some(more) if line.outcome.is_empty() => more.to_owned(),
                    Some(more) => format!("{}: {more}", line.outcome),
                    None => line.outcome,
                };
                Line { what: format!("{who} {what}").trim_start().to_owned(), outcome, ..line }
            }
        }
    }

    /// Describes a message, from its send to its arrival or loss.
    fn message(&self, line: &Line, by: Option<String>) -> Line {
        let r = self.recording.get(line.event).expect("the index is within the recording");
        let sent = self.recording.cause(line.event).and_then(|n| Some((n, self.recording.get(n)?)));
        let sent = sent.filter(|(_, sent)| sent.kind == Kind::Send);
        let at = sent.as_ref().map_or(r.at, |(_, sent)| sent.at);
        let packet = Packet::of(self.recording, line.event);
        let contents = packet.map_or_else(|| payload(r.bytes), Packet::describe);
        let from = match sent.and_then(|(n, _)| self.sender(n)) {
            Some(task) => format!("{} `{task}`", self.name(r.a_high())),
            None => self.name(r.a_high()).to_owned(),
        };
        let what = format!("{from} -> {}  {contents}", self.name(r.a_low()));
        let late = sent.and_then(|(n, _)| self.fault_of(n)).map(|fault| self.fault_name(fault));
        let pieces = if packet.is_some_and(|packet| packet.is_split) { IN_PIECES } else { "" };
        let outcome = match (r.kind, by, late) {
            (Kind::Drop, Some(fault), _) => format!("dropped by {fault}"),
            (Kind::Drop, ..) => DropReason::from_word(r.packet().0).map_or("dropped", DropReason::reason).to_owned(),
            (_, Some(fault), _) => format!("arrives {}{pieces}, delayed by {fault}", r.at),
            (_, _, Some(fault)) => format!("arrives {}{pieces}, affected by {fault}", r.at),
            _ => format!("arrives {}{pieces}", r.at),
        };
        let site = sent.and_then(|(n, _)| self.recording.site(n)).map_or_else(String::new, ToString::to_string);
        Line { at, what, outcome, site, event: line.event, more: 0 }
    }

    /// Returns the name of the task that sent a message, unless it is a generic name such as `main`.
    fn sender(&self, sent: usize) -> Option<&str> {
        let poll = self.recording.cause(sent).and_then(|n| self.recording.get(n)).filter(|r| r.kind == Kind::Poll)?;
        let (name, _) = self.recording.task(sent, poll.a_low())?;
        (!["main", "task", "tokio", "thread"].contains(&name)).then_some(name)
    }

    /// Returns whether the data of a disk write was lost: the next relevant event of this disk was a power loss and not
    /// a sync.
    fn was_lost(&self, event: usize) -> bool {
        let Some(write) = self.recording.get(event).filter(|r| r.a_low() == WRITE && r.b >> 63 == 0) else {
            return false;
        };
        let after = (event + 1..self.recording.len()).filter_map(|n| self.recording.get(n));
        let mut same = after.filter(|r| r.a_high() == write.a_high());
        same.find_map(|r| match r.kind {
            Kind::Disk if r.a_low() == SYNC && r.b >> 63 == 0 => Some(false),
            Kind::Process if ProcessEvent::PowerLost.matches(&r) => Some(true),
            _ => None,
        })
        .unwrap_or(false)
    }
}
