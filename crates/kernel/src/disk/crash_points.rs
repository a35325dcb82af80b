//! Collects the crash points of a run: the moments at which a search cuts the power, each with its pending parts.
//!
//! Between two changes of a disk, the last moment is the most demanding one, because the program has promised the most by
//! then. So there is a crash point just before each change, and one after the last change.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::ext4::Journal;
use super::parts::Operation;
use super::{Action, At, Class, Disk, DiskModel, PendingParts};
use tumult_base::{Bytes, ProcessId, Time, VecMap, VecSet};

/// The crash points of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CrashPoints {
    /// The points in the order of their time, except for the last one of each process that does not finish.
    pub points: Vec<CrashPoint>,
    /// A process with a change that took no time, so that no fault can separate it from the previous one.
    pub instant_disk: Option<u32>,
}

/// A moment at which the power of a machine can be cut.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CrashPoint {
    /// The ID of the process.
    pub process: u32,
    /// The moment.
    pub moment: CrashMoment,
    /// The parts that the disk may lose then.
    pub pending: PendingParts,
    /// If the next operation needs space: the capacity into which only half of it fits.
    pub tight_capacity: Option<Bytes>,
}

/// The moment of a crash point.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CrashMoment {
    /// Just before a change other than a sync takes effect.
    BeforeWrite(Time),
    /// Just before a sync takes effect.
    BeforeSync(Time),
    /// Just after the last change of a process that does not finish, or just after an end that the run outlasts.
    AfterLastChange(Time),
    /// When the process has finished for this number of times.
    Finished(u64),
}

impl CrashMoment {
    /// Returns its time, unless it is the end of a process.
    pub const fn time(self) -> Option<Time> {
        match self {
            Self::BeforeWrite(at) | Self::BeforeSync(at) | Self::AfterLastChange(at) => Some(at),
            Self::Finished(_) => None,
        }
    }
}

/// The collection in progress.
#[derive(Debug)]
pub(super) struct Survey {
    states_max: u32,
    /// The processes that are surveyed. A plan cannot name those that are declared later.
    processes: VecSet<u32>,
    found: CrashPoints,
    /// For each process with changes since it last finished, the time of the last one and the parts after it.
    last: VecMap<u32, (Time, PendingParts)>,
    finishes: VecMap<u32, u64>,
    /// The parts that were last computed for each process, and its journal then.
    known: VecMap<u32, (Journal, PendingParts)>,
    /// Whether the run continues after the end of a process. Its last point then has a time, and so can have a snapshot.
    outlasts_ends: bool,
}

impl Survey {
    pub(super) fn new(states_max: u32, processes: VecSet<u32>) -> Self {
        let (last, finishes, known) = (VecMap::new(), VecMap::new(), VecMap::new());
        Self { states_max, processes, found: CrashPoints::default(), last, finishes, known, outlasts_ends: false }
    }

    pub(super) fn begin(&mut self) {
        *self = Self { outlasts_ends: true, ..Self::new(self.states_max, std::mem::take(&mut self.processes)) };
    }

    pub(super) fn end(&mut self, now: Time) {
        self.processes = VecSet::new();
        for (process, (at, pending)) in std::mem::take(&mut self.last) {
            if at < now {
                self.add_last(process, at, pending);
            }
        }
    }

    /// Handles the duration of an operation.
    pub(super) fn on_cost(&mut self, id: ProcessId, action: Action, cost: Duration) {
        if cost.is_zero() && matches!(action.class(), Class::Write | Class::Sync) {
            self.found.instant_disk.get_or_insert(id.0);
        }
    }

    /// Returns the pending parts and the used space before an operation, if it may change the disk. Opening creates and truncates files.
    pub(super) fn before(
        &mut self,
        (id, at): (ProcessId, At<'_>),
        disk: &mut Disk,
        action: Action,
    ) -> Option<(PendingParts, Bytes)> {
        // No restart sees the attributes of a removed file. The workers of gunicorn set them as their heartbeat.
        if let (Action::SetAttributes, At::File(fd)) = (action, at) {
            let memory = disk.device().below();
            memory.node_of(fd).ok().filter(|node| memory.at(*node).links > 0)?;
        }
        let may_change = matches!(action.class(), Class::Write | Class::Sync) || action == Action::Open;
        (may_change && self.processes.contains(&id.0)).then(|| (self.pending_parts(id, disk), disk.room().1))
    }

    /// Returns the pending parts of a disk. Their states are computed only after a change.
    fn pending_parts(&mut self, id: ProcessId, disk: &mut Disk) -> PendingParts {
        let memory = disk.device().below();
        if let Some((journal, parts)) = self.known.get(&id.0)
            && *journal == memory.journal
            && memory.operations().iter().map(Operation::summary).eq(parts.operations.iter().copied())
        {
            return parts.clone();
        }
        let (journal, parts) = (memory.journal, disk.pending_parts(self.states_max));
        self.known.insert(id.0, (journal, parts.clone()));
        parts
    }

    /// Handles the end of an operation. `before` is the result of [`Self::before`].
    pub(super) fn after(
        &mut self,
        (id, now): (ProcessId, Time),
        disk: &mut Disk,
        action: Action,
        (before, used): (PendingParts, Bytes),
    ) {
        let after = self.pending_parts(id, disk);
        // A commit of the journal protects parts of other files, which still count as pending.
        let may_commit = disk.config.model == DiskModel::Ext4 && action.class() == Class::Sync;
        // Attributes are durable at once, and so is a write beyond `DiskConfig::write_back`.
        if after.operations == before.operations
            && !matches!(action, Action::Write | Action::SetAttributes)
            && !may_commit
        {
            return;
        }
        // A fault precedes all operations of its instant. The later ones are pending at the next point.
        if self.last.get(&id.0).is_none_or(|(at, _)| *at < now) {
            let moment = if action.class() == Class::Sync {
                CrashMoment::BeforeSync(now)
            } else {
                CrashMoment::BeforeWrite(now)
            };
            let tight_capacity = Some(disk.room().1).filter(|now| *now > used).map(|now| Bytes(used.0.midpoint(now.0)));
            self.found.points.push(CrashPoint { process: id.0, moment, pending: before, tight_capacity });
        }
        self.last.insert(id.0, (now, after));
    }

    /// Handles the end of an incarnation.
    pub(super) fn on_end(&mut self, (id, now): (ProcessId, Time), disk: &mut Disk, has_finished: bool) {
        let finishes = self.finishes.get_or_insert(id.0, 0);
        *finishes += u64::from(has_finished);
        let finishes = *finishes;
        let Some((at, pending)) = self.last.remove(&id.0) else { return };
        // Closing a file can flush it.
        let pending = if has_finished { self.pending_parts(id, disk) } else { pending };
        if has_finished && self.outlasts_ends {
            self.add_last(id.0, now, pending);
        } else if has_finished {
            self.found.points.push(CrashPoint {
                process: id.0,
                moment: CrashMoment::Finished(finishes),
                pending,
                tight_capacity: None,
            });
        } else if just_after(at) < now {
            self.add_last(id.0, at, pending);
        }
    }

    /// Returns the crash points of a run that ends at `now`.
    pub(super) fn finish(mut self, now: Time) -> CrashPoints {
        self.end(now);
        self.found
    }

    fn add_last(&mut self, process: u32, at: Time, pending: PendingParts) {
        self.found.points.push(CrashPoint {
            process,
            moment: CrashMoment::AfterLastChange(just_after(at)),
            pending,
            tight_capacity: None,
        });
    }
}

fn just_after(at: Time) -> Time {
    at + Duration::from_nanos(1)
}
