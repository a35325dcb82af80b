//! The disks of all processes, the waiters of stalled disks, and the trace events of disk operations.

use std::time::Duration;

use super::crash_points::Survey;
use super::error::Cause;
use super::{Action, At, CrashPoints, Disk, DiskConfig, DiskError, DiskModel, Fd};
use crate::Realism;
use crate::core::Core;
use crate::process::Exit;
use crate::task::Waiter;
use crate::trace::{Hint, Kind, NO_EVENT};
use tumult_base::{DiskChange, Key, Latent, ProcessId, Time};

/// Marks a failed operation in the second word of its trace event. The rest of the word is then the errno.
const FAILED: u64 = 1 << 63;

/// Linux looks for changes that are 30 s old, every 5 s.
const WRITE_BACK: Duration = Duration::from_secs(35);

/// The explanation of an event that opens a file and creates it. It continues the word "open".
pub const CREATES: &str = "and create";
/// The same if the event truncates the file.
const TRUNCATES: &str = "and truncate";

/// The disks of all processes, by process.
#[derive(Debug, Default)]
pub struct Disks {
    slots: Vec<Slot>,
    /// Collects the crash points, if a search has asked for them.
    survey: Option<Box<Survey>>,
    /// The model of all disks, whatever their configuration says.
    model: Option<DiskModel>,
    /// The model of the disks that have no configuration.
    default_model: DiskModel,
    /// The number of the process and the start of each sync, if a search has asked for them.
    pub syncs: Option<Vec<(u32, Time)>>,
    /// The process whose syncs do not complete for now.
    held: Option<ProcessId>,
}

#[derive(Debug)]
struct Slot {
    disk: Disk,
    is_configured: bool,
    waiters: Vec<Waiter>,
    /// The trace event of the last fault that changed it.
    changed: u32,
    /// The same for each kind of unreported fault.
    corrupted: [u32; Latent::ALL.len()],
}

impl Disks {
    /// Adds the disk of the process that was just declared. Its key is derived from the name, so that adding other
    /// processes does not change it.
    pub(crate) fn add(&mut self, name: &str, key: &Key) {
        let disk = Disk::new(&key.child("disk").child(name), self.default_config());
        let corrupted = [NO_EVENT; Latent::ALL.len()];
        self.slots.push(Slot { disk, is_configured: false, waiters: vec![], changed: NO_EVENT, corrupted });
    }

    fn default_config(&self) -> DiskConfig {
        DiskConfig::default().model(self.model.unwrap_or(self.default_model))
    }

    /// Sets the model of all disks that have no configuration, now or later.
    pub fn set_default_model(&mut self, model: DiskModel) {
        self.default_model = model;
        let config = self.default_config();
        self.slots.iter_mut().filter(|slot| !slot.is_configured).for_each(|slot| slot.disk.configure(config));
    }

    /// Derives new random keys from the current ones; later draws use them.
    pub(crate) fn branch(&mut self, salt: u64) {
        self.slots.iter_mut().for_each(|slot| slot.disk.branch(salt));
    }

    /// Sets the configuration of a process's disk.
    pub fn configure(&mut self, id: ProcessId, config: DiskConfig) {
        let slot = &mut self.slots[id.index()];
        slot.disk.configure(config.model(self.model.unwrap_or(config.model)));
        slot.is_configured = true;
    }

    /// Overrides the model of all disks. This must precede the first process.
    pub const fn override_model(&mut self, model: Option<DiskModel>) {
        self.model = model;
    }

    /// Returns the disk itself, for operations that the trace does not record.
    pub fn get_mut(&mut self, id: ProcessId) -> &mut Disk {
        &mut self.slots[id.index()].disk
    }

    /// Returns how many operations of a process were affected by changes of this kind.
    pub fn hit_count(&self, id: ProcessId, change: &DiskChange) -> u64 {
        self.slots[id.index()].disk.hit_count(change)
    }

    /// Returns the duration of the next operation of this kind.
    pub fn cost(&mut self, now: Time, id: ProcessId, at: At<'_>, action: Action, bytes: u64) -> Duration {
        let cost = self.get_mut(id).cost(now, at, action.class(), bytes);
        if let Some(survey) = &mut self.survey {
            survey.on_cost(id, action, cost);
        }
        if let Some(syncs) = self.syncs.as_mut().filter(|_| action == Action::Sync) {
            syncs.push((id.0, now));
        }
        cost
    }

    /// Starts to collect the crash points of all processes but the `skipped` ones. Each lists up to `states_max` states.
    pub fn collect_crash_points(&mut self, states_max: u32, skipped: &[u32]) {
        let processes = (0..self.slots.len() as u32).filter(|process| !skipped.contains(process));
        self.survey = Some(Box::new(Survey::new(states_max, processes.collect())));
    }

    /// Forgets the crash points so far. The caller must let the run continue after the end of each process.
    pub fn begin_crash_points(&mut self) {
        self.survey.iter_mut().for_each(|survey| survey.begin());
    }

    /// Collects no crash points from `now` on.
    pub fn end_crash_points(&mut self, now: Time) {
        self.survey.iter_mut().for_each(|survey| survey.end(now));
    }

    /// Returns the crash points of a run that ends at `now`, if they were collected.
    pub fn take_crash_points(&mut self, now: Time) -> Option<CrashPoints> {
        self.survey.take().map(|survey| survey.finish(now))
    }

    /// Stalls the syncs of one process, and ends the previous such stall.
    pub fn hold_syncs(&mut self, core: &mut Core, process: Option<ProcessId>) {
        let Some(released) = std::mem::replace(&mut self.held, process) else { return };
        for waiter in std::mem::take(&mut self.slots[released.index()].waiters) {
            core.wake(waiter);
        }
    }

    /// Returns whether an operation must wait for the end of a stall.
    pub fn stalls(&self, id: ProcessId, action: Action) -> bool {
        self.slots[id.index()].disk.stalled() || self.held == Some(id) && action == Action::Sync
    }

    /// Registers `waiter` for the end of a stall. Returns it if the disk has an equal waiter.
    pub fn wait(&mut self, id: ProcessId, waiter: Waiter) -> Option<Waiter> {
        let Slot { disk, waiters, .. } = &mut self.slots[id.index()];
        if waiters.iter().any(|w| w.same(&waiter)) {
            return Some(waiter);
        }
        waiters.push(waiter);
        disk.count_stalled();
        None
    }

    /// Performs an operation at `at` and records it in the trace. `what` is the path or the data.
    pub fn perform<R>(
        &mut self,
        core: &mut Core,
        (id, at): (ProcessId, At<'_>),
        (action, what): (Action, &[u8]),
        f: impl FnOnce(&mut Disk, Time) -> Result<R, DiskError>,
    ) -> Result<R, DiskError> {
        let disk = &mut self.slots[id.index()].disk;
        let before = self.survey.as_mut().and_then(|survey| survey.before((id, at), disk, action));
        let memory = disk.device().below_mut();
        let (entries, names) = (memory.journal.next, memory.names.len());
        (memory.event, memory.now) = (core.trace.next_event(), core.now);
        let result = f(disk, core.now);
        let memory = disk.device().below();
        let has_changed = action == Action::Open && memory.journal.next > entries;
        let change = if memory.names.len() == names { TRUNCATES } else { CREATES };
        if let Some((survey, before)) = self.survey.as_mut().zip(before) {
            survey.after((id, core.now), disk, action, before);
        }
        note(core, id, action, &result.as_ref().map(|_| what));
        if has_changed && core.trace.locates() {
            core.trace.explain(core.trace.next_event() - 1, change.to_owned());
        }
        self.name(core, id, at);
        if core.trace.locates() && action == Action::Write && result.is_ok() {
            self.note_corruption(core, id);
        }
        self.blame(core, id, result.as_ref().err());
        result
    }

    /// Fails to open a file because the process has reached its limit of descriptors, and records that in the trace.
    pub fn refuse_open(core: &mut Core, id: ProcessId, path: &str) -> DiskError {
        let error = DiskError::new(Cause::TooManyOpen, "open", path);
        note(core, id, Action::Open, &Err(&error));
        error
    }

    /// Reads from a file, and records the data in the trace.
    pub fn read_at(
        &mut self,
        core: &mut Core,
        id: ProcessId,
        fd: Fd,
        offset: u64,
        buf: &mut [u8],
    ) -> Result<usize, DiskError> {
        let result = self.get_mut(id).read_at(fd, offset, buf);
        note(core, id, Action::Read, &result.as_ref().map(|n| &buf[..*n]));
        self.name(core, id, At::File(fd));
        if core.trace.locates() && result.is_ok() {
            self.note_corruption(core, id);
        }
        self.blame(core, id, result.as_ref().err());
        result
    }

    /// Adds the path of an open file to the event of an operation on it, for reports.
    #[inline]
    fn name(&mut self, core: &mut Core, id: ProcessId, at: At<'_>) {
        if let At::File(fd) = at
            && core.trace.locates()
        {
            let path = self.get_mut(id).label_of(fd);
            core.trace.explain(core.trace.next_event() - 1, path.unwrap_or_default());
        }
    }

    /// Adds the damage by an unreported fault to the event of a read or write, for reports.
    #[cold]
    fn note_corruption(&mut self, core: &mut Core, id: ProcessId) {
        let Slot { disk, corrupted, .. } = &mut self.slots[id.index()];
        if let Some(hit) = disk.device().last_hit() {
            core.trace.note_corruption(corrupted[hit.latent as usize], hit.to_string());
        }
    }

    /// Links a failed operation in the trace to the last fault that changed the disk, if faults cause such errors.
    #[inline]
    fn blame(&mut self, core: &mut Core, id: ProcessId, error: Option<&DiskError>) {
        if error.is_some_and(|error| matches!(error.cause, Cause::Io | Cause::NoSpace | Cause::ReadOnly)) {
            let failed = core.trace.next_event() - 1;
            core.trace.add_cause_of(failed, self.slots[id.index()].changed);
            if error.is_some_and(|error| matches!(error.cause, Cause::NoSpace)) && self.get_mut(id).room().0.is_none() {
                core.trace.hint(core.now, id, Hint::DiskLimit);
            }
        }
    }

    /// Handles the end of a process. Returns the waiters of the disk.
    pub(crate) fn end(&mut self, id: ProcessId, now: Time, exit: Exit, realism: Realism) -> Vec<Waiter> {
        let Slot { disk, waiters, .. } = &mut self.slots[id.index()];
        if exit == Exit::PowerLost {
            if let Some(device) = disk.device.as_mut().filter(|it| realism == Realism::Typical && !it.stalled()) {
                device.below_mut().written_back_before = Time::ZERO + now.since_start().saturating_sub(WRITE_BACK);
            }
            disk.power_loss();
        } else {
            disk.kill();
        }
        if let Some(survey) = &mut self.survey {
            survey.on_end((id, now), disk, exit == Exit::Finished);
        }
        std::mem::take(waiters)
    }

    /// Applies or ends a fault. The end of a stall wakes the waiters. Returns `false` if nothing changed.
    pub(crate) fn apply(&mut self, core: &mut Core, id: ProcessId, change: &DiskChange) -> bool {
        let Slot { disk, waiters, changed, corrupted, .. } = &mut self.slots[id.index()];
        *changed = core.trace.next_event();
        if let DiskChange::Latent(latent, ..) = change {
            corrupted[*latent as usize] = *changed;
        }
        let before = disk.apply(change.clone());
        if !disk.stalled() {
            for waiter in std::mem::take(waiters) {
                core.wake(waiter);
            }
        }
        note(core, id, Action::Change, &Ok(format!("{change:?}").as_bytes()));
        before != *change
    }
}

fn note(core: &mut Core, id: ProcessId, action: Action, result: &Result<&[u8], &DiskError>) {
    let word = core.pair(id.0, action as u32);
    let (outcome, bytes) = match result {
        Ok(bytes) => (bytes.len() as u64, *bytes),
        Err(e) => (FAILED | e.errno() as u64, e.path().as_bytes()),
    };
    core.trace.note(core.now, Kind::Disk, word, outcome, bytes);
}
