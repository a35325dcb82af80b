//! The cause of a failure in a search of crash points: the operations that were lost or have failed, the later ones that
//! have relied on them, and the missing sync.

use super::super::event::DISK;
use super::super::packet::Packet;
use super::RunView;
use super::line::cut;
use tumult_base::OrderBy;
use tumult_kernel::disk::{Action, CREATES};
use tumult_kernel::trace::{Kind, Record, RecordingInternals as _};
use tumult_kernel::world::ProcessEvent;

/// Maximum number of lost operations that are shown, and of characters in the description of a message or a printed line.
const LOST_MAX: usize = 3;
const TEXT_MAX: usize = 200;

/// An operation that changes a file or its name, or syncs it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct FileChange {
    pub(crate) action: Action,
    /// The path of the file then. After a rename or a link, it is the new one.
    pub(crate) path: String,
    /// The other path of a rename or a link.
    pub(crate) former: Option<String>,
    /// Whether it changes an entry of a folder.
    pub(crate) is_of_name: bool,
}

impl FileChange {
    /// Describes it without its data.
    pub(crate) fn words(&self) -> String {
        let verb = match self.action {
            Action::Open if self.is_of_name => "create",
            Action::Open => "truncate",
            action => DISK[action as usize],
        };
        let former = self.former.as_ref().map_or_default(|former| format!("{former} -> "));
        format!("{verb} {former}{}", self.path)
    }

    /// Returns the folder that contains the file.
    pub(crate) fn folder(&self) -> &str {
        self.path.rsplit_once('/').map_or(".", |(folder, _)| if folder.is_empty() { "/" } else { folder })
    }
}

impl RunView<'_> {
    /// Returns the change that an event of a run with source lines has made or tried.
    pub(crate) fn file_change(&self, event: usize) -> Option<FileChange> {
        use Action::{Allocate, SetLen, Sync, SyncDir, Write};
        use Action::{CreateDir, CreateSpecial, HardLink, Open, RemoveDir, RemoveFile, Rename};
        let r = self.recording.get(event).filter(|r| r.kind == Kind::Disk)?;
        let of_files = [Write, SetLen, Allocate, Sync];
        let of_paths = [Open, SyncDir, CreateDir, CreateSpecial, Rename, HardLink, RemoveFile, RemoveDir];
        let action = of_files.into_iter().chain(of_paths).find(|action| *action as u32 == r.a_low())?;
        let (explanation, text) = (self.recording.explanation(event), String::from_utf8_lossy(r.bytes));
        // The last stores to a mapped file are written when its process has ended, and has closed it.
        let paths = if of_files.contains(&action) { explanation.unwrap_or("a mapped file") } else { &text };
        let is_of_name = match action {
            Open => explanation? == CREATES,
            _ => action != SyncDir && of_paths.contains(&action),
        };
        let (former, path) = paths.split_once('\0').map_or((None, paths), |(former, path)| (Some(former), path));
        // A line break in a name would split the lines of a report.
        let normal = |path: &str| normal(path).replace('\n', "\\n");
        Some(FileChange { action, path: normal(path), former: former.map(normal), is_of_name })
    }

    /// Returns the event of the last power loss of a process, or of any.
    pub(crate) fn last_power_loss(&self, process: Option<u32>) -> Option<usize> {
        let is_it = |r: Record<'_>| ProcessEvent::PowerLost.matches(&r) && process.is_none_or(|it| it == r.a_high());
        (0..self.recording.len()).rfind(|event| self.recording.get(*event).is_some_and(is_it))
    }

    /// Describes the power cycles and the errors that a search of crash points has planned. The run must have source lines.
    pub(crate) fn crash_cause(&self) -> Vec<String> {
        let is_planned = |event| self.fault_of(event).is_some_and(|fault| self.fault_name(fault).starts_with('e'));
        let (mut lines, mut missing) = (vec![], None);
        for (event, r) in self.recording.iter().enumerate() {
            let (rows, advice) = match r.kind {
                Kind::Process if ProcessEvent::PowerLost.matches(&r) && is_planned(event) => self.loss(event, &r),
                Kind::Disk if r.b >> 63 == 1 && missing.is_none() && is_planned(event) => self.error(event, &r),
                _ => continue,
            };
            // Only the last fault is to blame: the run passes without it.
            lines.extend(
                missing.replace(advice).map(|_| labelled("then", "the power fails, and again in the recovery:")),
            );
            lines.extend(rows);
        }
        if let Some(write) = self.write_on_full_disk(is_planned).filter(|_| missing.is_none()) {
            lines.push(self.row("short", write));
            missing = Some("the handling of a short write: the disk had room for only a part".to_owned());
        }
        lines.extend(missing.map(|advice| labelled("missing", &advice)));
        lines
    }

    /// Returns the first write after a planned fault of the disk, which can only be a lack of space if no operation has failed.
    fn write_on_full_disk(&self, is_planned: impl Fn(usize) -> bool) -> Option<usize> {
        let is = |r: &Record<'_>, action: Action| r.kind == Kind::Disk && r.a_low() == action as u32;
        let mut later =
            self.recording.iter().enumerate().skip_while(|(n, r)| !(is(r, Action::Change) && is_planned(*n)));
        later.find(|(_, r)| is(r, Action::Write)).map(|(event, _)| event)
    }

    /// Describes a power cycle, and the repair.
    fn loss(&self, cycle: usize, r: &Record<'_>) -> (Vec<String>, String) {
        let mut lost: Vec<(usize, FileChange)> =
            self.recording.causes(cycle).filter_map(|event| Some((event, self.file_change(event)?))).collect();
        lost.order_by(|(event, _)| *event);
        let incarnation =
            self.events_of(r.a_high(), (0..cycle).rev()).take_while(|(_, r)| !ProcessEvent::Started.matches(r));
        let mut earlier: Vec<_> = incarnation.collect();
        let end = earlier.iter().find(|(_, r)| is_exit(r)).map(|(event, _)| *event);
        earlier.retain(|(event, _)| lost.first().is_none_or(|(first, _)| event > first));
        let is_done = |(event, r): &&(usize, Record<'_>)| r.b >> 63 == 0 && self.file_change(*event).is_some();
        let last_change = earlier.iter().find(is_done).map(|(event, _)| *event);
        let rename_of = |file: &FileChange| {
            let renames =
                |event: &usize| self.file_change(*event).is_some_and(|it| it.former.as_ref() == Some(&file.path));
            earlier.iter().rev().filter(is_done).map(|(event, _)| *event).find(renames).filter(|_| !file.is_of_name)
        };
        // The program may have promised something since its last change.
        let is_promise = |(event, r): &&(usize, Record<'_>)| match r.kind {
            Kind::Send => Packet::of(self.recording, *event).is_none_or(Packet::has_data),
            kind => kind == Kind::Output && !r.bytes.is_empty(),
        };
        let since_change = earlier.iter().take_while(|(event, _)| Some(*event) != last_change);
        let promises: Vec<usize> = since_change.filter(is_promise).map(|(event, _)| *event).collect();
        let mut later: Vec<usize> = lost.iter().take(LOST_MAX).filter_map(|(_, file)| rename_of(file)).collect();
        later.extend([last_change, promises.last().copied(), promises.first().copied(), end].into_iter().flatten());
        later.retain(|event| lost.iter().all(|(other, _)| other != event));
        later.order();
        later.dedup();

        let mut lines: Vec<String> = lost.iter().take(LOST_MAX).map(|(event, _)| self.row("lost", *event)).collect();
        lines.extend((lost.len() > LOST_MAX).then(|| labelled("", &format!("and {} more", lost.len() - LOST_MAX))));
        lines.extend(later.iter().map(|event| self.row(if lost.is_empty() { "after" } else { "then" }, *event)));
        lines.extend(self.recording.explanation(cycle).map(|state| labelled("state", state)));
        let sync = |(_, file): &(usize, FileChange)| match rename_of(file) {
            _ if file.is_of_name => format!("a sync of the directory {}", file.folder()),
            Some(_) => format!("a sync of {} before it gets its new name", file.path),
            None => format!("a sync of {}", file.path),
        };
        let has_sent = promises.iter().any(|event| self.recording.get(*event).is_some_and(|r| r.kind == Kind::Send));
        let advice = match lost.first() {
            None if last_change.is_none() && has_sent => {
                "recovery: no file has changed, but the memory is lost and the peers' connections are half-open"
                    .to_owned()
            }
            None => "atomicity: nothing is lost, so a kill at this point leaves the same files".to_owned(),
            Some(_) if later.is_empty() && lost.len() == 1 => "atomicity: this one operation is torn".to_owned(),
            Some(first) => sync(first),
        };
        (lines, advice)
    }

    /// Describes an operation that has failed with the end of its process, and the repair.
    fn error(&self, failed: usize, r: &Record<'_>) -> (Vec<String>, String) {
        let later = self.events_of(r.a_high(), failed..self.recording.len());
        let end = later.take_while(|(_, r)| !ProcessEvent::Started.matches(r)).find(|(_, r)| is_exit(r));
        let advice = match &end {
            Some((_, end)) if ProcessEvent::Finished.matches(end) => "the handling of this error",
            _ => "cleanup after this error",
        };
        let end = end.map(|(event, _)| self.row("then", event));
        ([self.row("error", failed)].into_iter().chain(end).collect(), advice.to_owned())
    }

    /// Returns those of the `events` that are operations, lines, messages or changes of a process.
    fn events_of(
        &self,
        process: u32,
        events: impl Iterator<Item = usize>,
    ) -> impl Iterator<Item = (usize, Record<'_>)> {
        let all = events.filter_map(|event| Some((event, self.recording.get(event)?)));
        all.filter(move |(_, r)| {
            r.a_high() == process && matches!(r.kind, Kind::Disk | Kind::Output | Kind::Process | Kind::Send)
        })
    }

    /// Describes an event, and on a second line the code that has caused it.
    fn row(&self, label: &str, event: usize) -> String {
        let r = self.recording.get(event).expect("the index is within the recording");
        let (_, what) = self.describe(event, &r);
        let what = match r.kind {
            Kind::Process => format!("the program exits with {}", (r.b >> 32) as i32),
            Kind::Disk => what.trim_start_matches("disk ").to_owned(),
            Kind::Send => format!("sends {what}"),
            _ => what,
        };
        let row = labelled(label, &cut(r.kind, &what, TEXT_MAX));
        let code: Vec<&str> =
            [self.recording.functions(event), self.recording.site(event)].into_iter().flatten().collect();
        if code.is_empty() || r.kind != Kind::Disk {
            return row;
        }
        format!("{row}\n{}", labelled("", &format!("  in {}", code.join("   "))))
    }
}

/// Removes the parts `.` from a path.
fn normal(path: &str) -> String {
    path.split('/').filter(|part| *part != ".").collect::<Vec<_>>().join("/")
}

fn is_exit(r: &Record<'_>) -> bool {
    ProcessEvent::Finished.matches(r) || ProcessEvent::Exited.matches(r)
}

fn labelled(label: &str, text: &str) -> String {
    // A line break in the name of a file would split the line.
    format!("{label:<7} {}", text.replace('\n', "\\n"))
}
