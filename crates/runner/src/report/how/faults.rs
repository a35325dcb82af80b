//! Finds the effects of faults that an explanation shows.

use std::ops::Range;
use std::time::Duration;

use super::super::packet::Packet;
use super::RunView;
use super::slice::{Slice, changes_disk};
use tumult_base::{OrderBy, VecMap};
use tumult_kernel::trace::{Kind, RecordingInternals as _};
use tumult_kernel::world::ProcessEvent;
use tumult_scenario::fault::Step;

/// Maximum number of lines that show the latest effects of faults.
const FAULT_LINES_MAX: usize = 6;
/// Up to this many faults are all shown.
const FAULTS_MAX: usize = 12;
/// A kill counts as the interruption of the work on a disk if it follows a change within this time.
const INTERRUPTS_WITHIN: Duration = Duration::from_millis(10);

impl RunView<'_> {
    /// Returns the effects of faults on the processes involved in the failure. Considers events of the slice, and
    /// messages that never arrived. The result maps the first event that shows an effect to the number of similar ones.
    pub(super) fn by_faults(&self, slice: &Slice<'_>, end: usize) -> VecMap<usize, usize> {
        let of = |n: &usize| self.recording.get(*n).map(|r| concerned(r.kind, r.a));
        let concerned: Vec<u32> = slice.meaningful.iter().filter_map(|(_, n)| of(n)).flatten().collect();
        // Grouped by fault, and also by the sender and receiver of lost messages, or by the operation on a disk.
        // The value is the first event of the group, and the number of its events.
        let mut groups: VecMap<(u64, u64), (usize, usize)> = VecMap::new();
        for n in 0..=end {
            let Some(r) = self.recording.get(n) else { break };
            let touches = match r.kind {
                Kind::Drop => concerned.contains(&r.a_high()) && concerned.contains(&r.a_low()),
                Kind::Process => concerned.contains(&r.a_high()),
                Kind::Clock => slice.has(n),
                Kind::Disk => r.b >> 63 == 1 && concerned.contains(&r.a_high()),
                _ => false,
            };
            if touches && let Some(fault) = self.fault_of(n) {
                let what = match r.kind {
                    Kind::Drop => r.a,
                    Kind::Disk => 1 << 62 | r.a,
                    _ => 1 << 63 | n as u64,
                };
                let (first, count) = groups.get_or_insert((fault, what), (n, 0));
                // A lost acknowledgement says less than the lost data that follow it.
                let has_data = |n| Packet::of(self.recording, n).is_none_or(Packet::has_data);
                if !has_data(*first) && has_data(n) {
                    *first = n;
                }
                *count += 1;
            }
        }
        let mut effects: Vec<(usize, usize)> = groups.entries().iter().map(|(_, group)| *group).collect();
        effects.order();
        let mut lines = VecMap::new();
        // The latest effects are the closest to the failure.
        for (first, count) in &effects[effects.len().saturating_sub(FAULT_LINES_MAX)..] {
            lines.insert(*first, count - 1);
        }
        // The files that a power loss has damaged matter however many faults follow.
        let has_losses = |n: &usize| {
            self.recording.get(*n).is_some_and(|r| r.kind == Kind::Process) && self.recording.explanation(*n).is_some()
        };
        if let Some(last) = effects.iter().map(|(first, _)| *first).rfind(has_losses) {
            lines.get_or_insert(last, 0);
        }
        for (last, more) in self.corrupted_operations(end) {
            lines.insert(last, more);
        }
        // The few faults of a shrunk run all matter, so each gets a line: its first effect, or else its injection.
        let injections = self.recording.iter().filter(|r| r.kind == Kind::Fault && r.b == Step::Injected as u64);
        let are_few = injections.count() <= FAULTS_MAX;
        for n in (0..=end).filter(|n| are_few || slice.has(*n)) {
            if let Some(r) = self.recording.get(n)
                && r.kind == Kind::Fault
                && (are_few || lines.len() < FAULT_LINES_MAX)
                && let Some(injected) = self.step(r.a, Step::Injected).filter(|injected| *injected <= end)
            {
                // An effect of the healing, such as a clock that jumps back, does not show the fault.
                let healed = self.step(r.a, Step::Healed).unwrap_or(usize::MAX);
                let own = groups.entries().iter().filter(|((fault, _), (first, _))| *fault == r.a && *first < healed);
                let (first, count) = own.map(|(_, group)| *group).min().unwrap_or((injected, 1));
                lines.get_or_insert(first, count - 1);
            }
        }
        lines
    }

    /// Returns the last reads and writes up to `end` that faults have corrupted. If they are many, each file has only its last
    /// one, with the number of the others.
    fn corrupted_operations(&self, end: usize) -> Vec<(usize, usize)> {
        let all: Vec<usize> = self.recording.corruptions().map(|(n, _)| n).filter(|n| *n <= end).collect();
        let file = |n: usize| (self.recording.get(n).map(|r| r.a_high()), self.recording.explanation(n));
        let mut shown: Vec<(usize, usize)> = vec![];
        for event in all.iter().rev().copied() {
            match shown.iter().position(|(later, _)| all.len() > FAULT_LINES_MAX && file(*later) == file(event)) {
                Some(known) => shown[known].1 += 1,
                None if shown.len() < FAULT_LINES_MAX => shown.push((event, 0)),
                None => {}
            }
        }
        shown
    }

    /// Returns the last change of a disk before `event`, if that is a kill which has interrupted the work on the disk.
    pub(super) fn interrupted_by(&self, event: usize) -> Option<usize> {
        let kill = self.recording.get(event).filter(|r| ProcessEvent::Killed.matches(r))?;
        let before = (0..event).rev().filter_map(|n| Some((n, self.recording.get(n)?)));
        let mut recent = before.take_while(|(_, r)| kill.at.saturating_since(r.at) <= INTERRUPTS_WITHIN);
        recent.find(|(_, r)| r.a_high() == kill.a_high() && changes_disk(r)).map(|(n, _)| n)
    }

    /// Returns the events until the last server has become ready, if a fault follows. The banners that servers print there
    /// lead to each failure, and explain none.
    pub(super) fn start_up_before_faults(&self) -> Range<usize> {
        let first_fault = self.recording.iter().position(|r| r.kind == Kind::Fault && r.b == Step::Injected as u64);
        let is_ready = |n: &usize| self.recording.get(*n).is_some_and(|r| r.kind == Kind::Note && r.bytes == b"ready");
        0..(0..first_fault.unwrap_or(0)).rfind(is_ready).map_or(0, |ready| ready + 1)
    }

    /// Returns the last event up to `end` that a fault has caused.
    pub(super) fn last_effect_of_faults(&self, end: usize) -> Option<usize> {
        let first = self.recording.iter().position(|r| r.kind == Kind::Fault)?;
        (first..=end).rev().find(|n| self.fault_of(*n).is_some())
    }

    /// Returns the fault that caused an event, directly or through a network overlay, or through a change of a disk, a
    /// clock or a process.
    pub(super) fn fault_of(&self, event: usize) -> Option<u64> {
        let kind = |n: usize| self.recording.get(n).map(|r| r.kind);
        let fault = |n: usize| self.recording.get(n).filter(|r| r.kind == Kind::Fault).map(|r| r.a);
        let changes = [Kind::Overlay, Kind::Clock, Kind::Disk, Kind::Process];
        self.recording.causes(event).find_map(|cause| {
            let by_change = || {
                let is_change = kind(cause).is_some_and(|kind| changes.contains(&kind));
                is_change.then(|| self.recording.causes(cause).find_map(fault))?
            };
            fault(cause).or_else(by_change)
        })
    }

    /// Returns the event at which a fault has taken this step.
    fn step(&self, fault: u64, step: Step) -> Option<usize> {
        let is = |n: &usize| {
            let r = self.recording.get(*n);
            r.is_some_and(|r| r.kind == Kind::Fault && r.a == fault && r.b == step as u64)
        };
        (0..self.recording.len()).find(is)
    }

    /// Returns the ID of a fault.
    pub(super) fn fault_name(&self, fault: u64) -> String {
        let text = self
            .step(fault, Step::Injected)
            .and_then(|n| self.recording.get(n))
            .map(|r| String::from_utf8_lossy(r.bytes));
        let id = text.as_ref().and_then(|text| text.split_whitespace().next());
        id.map_or_else(|| format!("fault {}", fault + 1), str::to_owned)
    }
}

/// Returns the processes that an event involves.
fn concerned(kind: Kind, a: u64) -> Vec<u32> {
    let (high, low) = ((a >> 32) as u32, a as u32);
    match kind {
        Kind::Deliver | Kind::Drop => vec![high, low],
        Kind::Observe | Kind::Clock | Kind::Limit => vec![low],
        Kind::Violation | Kind::Name => vec![],
        _ => vec![high],
    }
}
