//! Explains how a failure came about: the events that led to it, in a few lines in chronological order.

mod line;
mod logs;
mod slice;

use super::RunView;
use super::packet::Packet;
use line::Line;
use slice::Slice;
use tumult_base::{VecMap, collections::HashMap, sort};
use tumult_kernel::trace::Kind;
use tumult_runtime::net::DropReason;
use tumult_scenario::fault::Step;

/// Numbers of disk operations and process changes in the trace.
const WRITE: u32 = 2;
const SYNC: u32 = 4;
const POWER_LOST: u32 = 3;
/// Maximum number of lines, without `tracing` events.
const LINES_MAX: usize = 14;
/// Maximum number of these lines that show the effects of faults.
const FAULT_LINES_MAX: usize = 6;
/// Up to this many messages that links have lost are all shown.
const LOST_MAX: usize = 3;
/// This many closed connections are shown even if other messages are closer to the failure.
const CLOSED_MAX: usize = 2;
/// Maximum number of blocked tasks that are explained.
const BLOCKED_MAX: usize = 4;

impl RunView<'_> {
    /// Explains how the failure of this run came about, one line for each event. Returns nothing if no event led to it.
    pub(crate) fn how(&self) -> Vec<String> {
        let roots = self.roots();
        if roots.is_empty() {
            return vec![];
        }
        let slice = Slice::of(self.recording, &roots, 2 * LINES_MAX);
        let end = roots.iter().copied().max().unwrap_or(0);
        let by_faults = self.by_faults(&slice, end);
        let mut chosen: Vec<usize> = by_faults.entries().iter().map(|(event, _)| *event).collect();
        chosen.extend(self.lost_by_links());
        let closes = |n: &usize| Packet::of(self.recording, *n).is_some_and(Packet::closes);
        chosen.extend(slice.meaningful.iter().map(|(_, n)| *n).filter(closes).take(CLOSED_MAX));
        sort::ascending(&mut chosen);
        chosen.dedup();
        for (_, event) in &slice.meaningful {
            if chosen.len() >= LINES_MAX {
                break;
            }
            if let Err(at) = chosen.binary_search(event) {
                chosen.insert(at, *event);
            }
        }
        let mut lines: Vec<Line> = chosen
            .into_iter()
            .map(|event| Line { more: by_faults.get(&event).copied().unwrap_or(0), ..self.event_line(event) })
            .collect();
        lines.extend(self.logs_in_slice(&slice, end));
        lines.extend(self.caught_panics());
        sort::by_key(&mut lines, |line| (line.at, line.event));
        line::render(&merged(lines))
    }

    /// Returns the messages that links have lost, if they are few. A shrunk run loses only those that the failure needs,
    /// and no chain of causes leads from a failure to a message that never arrived.
    fn lost_by_links(&self) -> Vec<usize> {
        let drops = self.recording.iter().enumerate().filter(|(_, r)| r.kind == Kind::Drop);
        let lost = drops.filter(|(n, r)| r.packet().0 == DropReason::Lost as u64 && self.fault_of(*n).is_none());
        let lost: Vec<usize> = lost.map(|(n, _)| n).take(LOST_MAX + 1).collect();
        if lost.len() <= LOST_MAX { lost } else { vec![] }
    }

    /// Returns the events at which the run failed: the first violation, the last panic, or the last steps of the tasks
    /// that wait forever.
    fn roots(&self) -> Vec<usize> {
        let all = || (0..self.recording.len()).filter_map(|n| Some((n, self.recording.get(n)?)));
        let of = |kind| all().filter(move |(_, r)| r.kind == kind).map(|(n, _)| n);
        if let Some(first) = of(Kind::Violation).next() {
            return vec![first];
        }
        if let Some(last) = of(Kind::Panic).next_back() {
            return vec![last];
        }
        // The run ends when a process returns an error.
        let ends = |(_, r): &(usize, tumult_kernel::trace::Record<'_>)| matches!(r.kind, Kind::End | Kind::Process);
        if let Some((end, _)) = all().next_back().filter(ends) {
            return vec![end];
        }
        // The last poll of each task that has not ended.
        let mut last: HashMap<u64, u64> = HashMap::default();
        for (n, r) in all() {
            match r.kind {
                Kind::Poll => drop(last.insert(r.a, n as u64)),
                Kind::End => drop(last.swap_remove(&r.a)),
                _ => {}
            }
        }
        let mut roots: Vec<usize> = last.values().map(|n| *n as usize).collect();
        sort::ascending(&mut roots);
        roots.reverse();
        roots.truncate(BLOCKED_MAX);
        roots
    }

    /// Returns the effects of faults on the processes involved in the failure. Considers events of the slice, and
    /// messages that never arrived. The result maps the first event that shows an effect to the number of similar ones.
    fn by_faults(&self, slice: &Slice<'_>, end: usize) -> VecMap<usize, usize> {
        let of = |n: &usize| self.recording.get(*n).map(|r| concerned(r.kind, r.a));
        let concerned: Vec<u32> = slice.meaningful.iter().filter_map(|(_, n)| of(n)).flatten().collect();
        // Grouped by fault, and for lost messages also by sender and receiver.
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
                let what = if r.kind == Kind::Drop { r.a } else { 1 << 63 | n as u64 };
                groups.get_or_insert((fault, what), (n, 0)).1 += 1;
            }
        }
        let is_shown = |fault: u64| groups.entries().binary_search_by_key(&fault, |((of, _), _)| *of).is_ok();
        let mut effects: Vec<(usize, usize)> = groups.entries().iter().map(|(_, group)| *group).collect();
        sort::ascending(&mut effects);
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
        // A fault without a visible effect gets a line of its own. The few faults of a shrunk run all matter.
        let injections = self.recording.iter().filter(|r| r.kind == Kind::Fault && r.b == Step::Injected as u64);
        let are_few = injections.count() <= FAULT_LINES_MAX;
        for n in (0..=end).filter(|n| are_few || slice.has(*n)) {
            if let Some(r) = self.recording.get(n)
                && r.kind == Kind::Fault
                && !is_shown(r.a)
                && let Some(injected) = self.injected(r.a)
                && injected <= end
                && lines.entries().len() < FAULT_LINES_MAX
            {
                lines.insert(injected, 0);
            }
        }
        lines
    }

    /// Returns the fault that caused an event, directly or through a network overlay, or through a change of a disk, a
    /// clock or a process.
    fn fault_of(&self, event: usize) -> Option<u64> {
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

    /// Returns the event at which a fault was injected.
    fn injected(&self, fault: u64) -> Option<usize> {
        let is = |n: &usize| {
            let r = self.recording.get(*n);
            r.is_some_and(|r| r.kind == Kind::Fault && r.a == fault && r.b == Step::Injected as u64)
        };
        (0..self.recording.len()).find(is)
    }

    /// Returns the ID of a fault.
    fn fault_name(&self, fault: u64) -> String {
        let text = self.injected(fault).and_then(|n| self.recording.get(n)).map(|r| String::from_utf8_lossy(r.bytes));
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

/// Merges consecutive lines that are alike into one with a count.
fn merged(lines: Vec<Line>) -> Vec<Line> {
    let mut merged: Vec<Line> = vec![];
    for line in lines {
        match merged.last_mut() {
            Some(last) if last.is_like(&line) => last.more += 1 + line.more,
            _ => merged.push(line),
        }
    }
    merged
}
