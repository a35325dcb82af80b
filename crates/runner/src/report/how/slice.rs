//! Finds the events that led to a failure, the closest first.
//!
//! The search goes from the failure back through its causes. Its distance measures relevance to a reader: a message
//! costs one step, and causes without new information, such as the poll in which a message was sent, cost nothing. Two
//! relations are not recorded as causes, but are followed too: other output and writes of the same poll, and the
//! earlier updates of the observed state that violated an invariant.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use super::super::packet::Packet;
use super::{SYNC, WRITE};
use tumult_base::VecMap;
use tumult_kernel::trace::{Effects, Kind, Record, RecordInternals as _, Recording, RecordingInternals as _};
use tumult_kernel::world::ProcessEvent;
use tumult_runtime::net::DropReason;

/// Extra distance of the previous update of an observed state. It equals two messages, so that the causes of an update
/// come before the previous update.
const FORMER_UPDATE: u32 = 2;
/// Distance from which the earlier updates of an internal state are not followed.
const INTERNAL_UPDATES_MAX: u32 = 3 * FORMER_UPDATE;
/// Distance of earlier messages that a process may have remembered.
const MEMORY: u32 = 4;
/// If no more events than this are found, earlier messages to the process are considered too.
const FEW: usize = 4;
/// Number of earlier messages that are considered for each process, and number of these processes.
const REMEMBERED: usize = 3;
/// Maximum number of unsynced writes that are reported for a power loss.
const UNSYNCED_MAX: usize = 3;
/// Maximum number of ordinary errors of disks that count as meaningful, and number of the last operations among which
/// they are looked for.
const ORDINARY_ERRORS_MAX: usize = 2;
const OPERATIONS_MAX: usize = 500;
/// Maximum number of visited events. A slice is read by people, so more would not help.
const VISITED_MAX: usize = 20_000;

/// The events that led to a failure.
#[derive(Debug)]
pub(super) struct Slice<'a> {
    recording: &'a Recording,
    effects: Effects,
    /// Index of the failure. Later events are ignored.
    end: usize,
    /// The meaningful events that were found, with their distance.
    pub(super) meaningful: Vec<(u32, usize)>,
    /// Whether each event up to the failure belongs to the slice, and the number of those that do.
    seen: Vec<bool>,
    visited: usize,
    queue: BinaryHeap<Reverse<(u32, Reverse<usize>)>>,
    /// The updates of each observed state, in order.
    updates: VecMap<u32, Vec<usize>>,
    /// The ordinary errors of disks that may have led to the failure.
    suspect_errors: Vec<usize>,
}

impl<'a> Slice<'a> {
    /// Searches back from the events `roots`, until `wanted` meaningful events are found.
    pub(super) fn of(recording: &'a Recording, roots: &[usize], wanted: usize) -> Self {
        let mut updates: VecMap<u32, Vec<usize>> = VecMap::new();
        for (n, r) in recording.iter().enumerate().filter(|(_, r)| r.kind == Kind::Observe) {
            updates.get_or_insert(r.a_high(), vec![]).push(n);
        }
        let end = roots.iter().copied().max().unwrap_or(0);
        let (meaningful, seen, queue) = (vec![], vec![false; end + 1], BinaryHeap::new());
        let (effects, suspect_errors) = (recording.effects(), suspect_errors(recording, end));
        let mut slice = Self { recording, effects, end, meaningful, seen, visited: 0, queue, updates, suspect_errors };
        for root in roots {
            slice.reach(0, *root);
        }
        slice.walk(wanted);
        slice
    }

    /// Returns whether an event belongs to the slice.
    pub(super) fn has(&self, event: usize) -> bool {
        self.seen.get(event) == Some(&true)
    }

    /// Returns the direct effects of an event, up to the failure.
    pub(super) fn effects(&self, event: usize) -> impl Iterator<Item = usize> {
        self.effects.of(event).filter(|e| *e <= self.end)
    }

    fn get(&self, event: usize) -> Record<'a> {
        self.recording.get(event).expect("the index is within the recording")
    }

    fn is_meaningful(&self, event: usize) -> bool {
        is_meaningful(self.recording, event) || self.suspect_errors.contains(&event)
    }

    fn reach(&mut self, distance: u32, event: usize) {
        if event <= self.end && !self.has(event) {
            self.queue.push(Reverse((distance, Reverse(event))));
        }
    }

    fn walk(&mut self, wanted: usize) {
        let mut remembering = vec![];
        loop {
            while let Some(Reverse((distance, Reverse(event)))) = self.queue.pop() {
                if std::mem::replace(&mut self.seen[event], true) {
                    continue;
                }
                self.visited += 1;
                if self.is_meaningful(event) {
                    self.meaningful.push((distance, event));
                }
                if self.meaningful.len() >= wanted || self.visited >= VISITED_MAX {
                    return;
                }
                self.visit(distance, event);
            }
            if self.meaningful.len() > FEW || !self.remember(&mut remembering) {
                return;
            }
        }
    }

    fn visit(&mut self, distance: u32, event: usize) {
        let r = self.get(event);
        for (n, cause) in self.recording.causes(event).enumerate() {
            // A delivery costs one step. Causes after the first are less likely to matter, so they cost one more.
            let step = u32::from(r.kind == Kind::Deliver) + u32::from(n > 0);
            self.reach(distance + step, cause);
        }
        match r.kind {
            Kind::Poll => {
                let besides: Vec<usize> = self.effects(event).filter_map(|e| self.besides(e)).collect();
                for e in besides {
                    self.reach(distance + 1, e);
                }
            }
            // tumult's own clients update their state at each request.
            Kind::Observe if distance < INTERNAL_UPDATES_MAX || !self.recording.is_internal_state(r.a_high()) => {
                let updates = self.updates.get(&r.a_high()).expect("the event itself is an update");
                let before = updates[..updates.partition_point(|u| *u < event)].last().copied();
                if let Some(u) = before {
                    self.reach(distance + FORMER_UPDATE, u);
                }
            }
            Kind::Process => {
                if ProcessEvent::PowerLost.matches(&r) {
                    let lost = self.not_synced(event);
                    for write in lost {
                        self.reach(distance + 1, write);
                    }
                }
                // A process starts again because its previous incarnation ended.
                self.reach_former_change(distance + 1, event, r.a_high());
            }
            // The receiver may have ended.
            Kind::Drop if r.packet().0 == DropReason::NoListener as u64 => {
                self.reach_former_change(distance + 1, event, r.a_low());
            }
            _ => {}
        }
    }

    /// Reaches the last change of a process before an event.
    fn reach_former_change(&mut self, distance: u32, event: usize, process: u32) {
        let is_change = |n: &usize| {
            let before = self.get(*n);
            before.kind == Kind::Process && before.a_high() == process
        };
        if let Some(change) = (0..event).rev().find(is_change) {
            self.reach(distance, change);
        }
    }

    /// Returns the last writes of a process that were not synced at its power loss.
    fn not_synced(&self, power_lost: usize) -> Vec<usize> {
        let process = self.get(power_lost).a_high();
        let disk = (0..power_lost).rev().map(|n| (n, self.get(n))).filter(|(_, r)| {
            let ends_its_life = ProcessEvent::PowerLost.matches(r);
            r.a_high() == process && (r.kind == Kind::Disk || ends_its_life)
        });
        let done = |r: &Record<'_>, what: u32| r.kind == Kind::Disk && r.a_low() == what && r.b >> 63 == 0;
        let since = disk.take_while(|(_, r)| r.kind == Kind::Disk && !done(r, SYNC));
        since.filter(|(_, r)| done(r, WRITE)).map(|(n, _)| n).take(UNSYNCED_MAX).collect()
    }

    /// Returns an effect of a poll if it belongs to the explanation: output, writes, state updates, messages that were
    /// lost, and closed connections.
    fn besides(&self, event: usize) -> Option<usize> {
        match self.get(event).kind {
            Kind::Note | Kind::Output | Kind::Site | Kind::Observe | Kind::Panic => Some(event),
            Kind::Disk | Kind::Point => self.is_meaningful(event).then_some(event),
            Kind::Send if Packet::of(self.recording, event).is_some_and(Packet::closes) => {
                self.effects(event).find(|e| matches!(self.get(*e).kind, Kind::Deliver | Kind::Drop))
            }
            Kind::Send => self.effects(event).find(|e| self.get(*e).kind == Kind::Drop),
            _ => None,
        }
    }

    /// Adds earlier messages to the closest process, which it may have remembered. Returns false if there is no further
    /// process.
    fn remember(&mut self, done: &mut Vec<u32>) -> bool {
        let poll = |r: &Record<'_>| r.kind == Kind::Poll && !done.contains(&r.a_high());
        let Some(last) = (0..=self.end).rev().find(|n| self.has(*n) && poll(&self.get(*n))) else { return false };
        let process = self.get(last).a_high();
        if done.len() >= REMEMBERED {
            return false;
        }
        done.push(process);
        let meaningful = |n: &usize| {
            let r = self.get(*n);
            r.kind == Kind::Poll
                && r.a_high() == process
                && !self.has(*n)
                && self.recording.causes(*n).any(|c| {
                    let cause = self.get(c);
                    cause.kind == Kind::Deliver && cause.a_high() != cause.a_low()
                })
        };
        let before: Vec<usize> = (0..last).rev().filter(meaningful).take(REMEMBERED).collect();
        for n in before {
            self.reach(MEMORY, n);
        }
        true
    }
}

/// Returns whether an event is a successful disk operation that changes files or names, or makes them durable.
pub(super) fn changes_disk(r: &Record<'_>) -> bool {
    /// 3 sets the length of a file, 8 syncs a folder, 9 renames, 10 removes, and 13 adds a name.
    const CHANGES: [u32; 7] = [WRITE, 3, SYNC, 8, 9, 10, 13];
    r.kind == Kind::Disk && r.b >> 63 == 0 && CHANGES.contains(&r.a_low())
}

/// Returns whether a disk operation has failed as it does in the normal course of programs, which look for files and create
/// them unless they exist.
fn is_ordinary_error(r: &Record<'_>) -> bool {
    /// `ENOENT` and `EEXIST`.
    const ORDINARY: [u32; 2] = [2, 17];
    r.b >> 63 == 1 && ORDINARY.contains(&(r.b as u32))
}

/// Returns the last ordinary errors up to `end` after which their process has not used the path again.
fn suspect_errors(recording: &Recording, end: usize) -> Vec<usize> {
    /// Making a folder that exists already, which programs do at each start.
    const KNOWN_FOLDER: (u32, u32) = (6, 17);
    let latest_first = (0..=end).rev().filter_map(|n| Some((n, recording.get(n).filter(|r| r.kind == Kind::Disk)?)));
    let (mut used, mut errors) = (vec![], vec![]);
    for (n, r) in latest_first.take(OPERATIONS_MAX) {
        // The dynamic linker of each executable looks for its optional files.
        let is_routine = (r.a_low(), r.b as u32) == KNOWN_FOLDER || r.bytes.starts_with(b"/etc/ld.so.");
        if is_ordinary_error(&r) && !is_routine && !used.contains(&(r.a_high(), r.bytes)) {
            errors.push(n);
        }
        // A rename has two paths.
        used.extend(r.bytes.splitn(2, |byte| *byte == 0).map(|path| (r.a_high(), path)));
    }
    errors.truncate(ORDINARY_ERRORS_MAX);
    errors
}

/// Returns whether an event is meaningful to a reader. A message counts at its arrival or loss, not at its send.
pub(super) fn is_meaningful(recording: &Recording, event: usize) -> bool {
    let Some(r) = recording.get(event) else { return false };
    match r.kind {
        Kind::Deliver => {
            r.a_high() != r.a_low() && Packet::of(recording, event).is_some_and(|p| p.has_data() || p.closes())
        }
        Kind::Drop => r.a_high() != r.a_low(),
        Kind::Process => r.b as u32 != 0 || r.a_low() > 0,
        Kind::Disk if r.b >> 63 == 1 => !is_ordinary_error(&r),
        Kind::Output => !r.bytes.is_empty(),
        // Servers share their memory through these files.
        Kind::Disk if recording.explanation(event).is_some_and(|path| path.starts_with("/dev/shm/")) => false,
        Kind::Disk => changes_disk(&r),
        Kind::Memory => r.a_low() >= 3,
        Kind::Cpu => r.a_low() == 3,
        // The switches of threads have a section of their own.
        Kind::Point => crate::report::race::step_of(&r).is_none(),
        Kind::Observe => !recording.is_internal_state(r.a_high()),
        Kind::Clock
        | Kind::Violation
        | Kind::Panic
        | Kind::Note
        | Kind::Site
        | Kind::Corrupt
        | Kind::Limit
        | Kind::Name => true,
        _ => false,
    }
}
