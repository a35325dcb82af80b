//! Recovery of the store's state at its start: from the snapshot, if there is one, and from the log that follows it.

use std::io;

use tumult_invariants::{ExecutionId, JobId, Snapshot as Written, Status};
use tumult_sim::net::{decode, encode};

use super::lease_time::StoreTime;
use super::shipping::Shipping;
use super::snapshot::Snapshot;
use super::store::{Open, Store};
use super::wal::{Reading, Wal};
use super::{Event, Jobs, Observers, Policy};

/// The result of replaying the log.
#[derive(Default)]
struct Replayed {
    jobs: Jobs,
    operations: Vec<Event>,
    /// Jobs that the log deletes, each with a flag that tells whether it was completed. The observers may not know
    /// their end yet, because the store can crash between the write and the notification.
    forgotten: Vec<(JobId, bool)>,
    ended: Vec<(ExecutionId, Status)>,
}

impl Store {
    /// Reads the snapshot and the log, and reports the result to the observers.
    pub(super) async fn recover<'a>(&'a self, shipping: Option<&'a mut Shipping>) -> io::Result<Open<'a>> {
        let policy = &self.policy.store;
        // A store without checkpoints has no snapshots.
        let snapshot = if policy.checkpoints.is_some() { Snapshot::read().await? } else { None };
        let (mut replayed, mut written, mut replaced) = (Replayed::default(), None, (0, 0));
        if let Some(Snapshot { frames, state }) = snapshot {
            let (records, jobs) = decode::<(u64, Jobs)>(&state).ok_or(io::ErrorKind::InvalidData)?;
            replayed.jobs = jobs;
            replaced = (frames, records);
            written = Some(Written { records: records as usize, digest: crc32fast::hash(&state) });
        }
        let (frames, before) = replaced;
        let shipping = shipping.map(|shipping| shipping.begins_with(before, &replayed.jobs));

        let mut replay = |body: &[u8]| replayed.replays(body, &self.policy);
        let wal =
            Wal::open(self.policy.sync, frames, Reading { checksums: policy.checksums, replay: &mut replay }).await?;
        if policy.checkpoints.is_some() {
            wal.remove_others().await?;
        }
        let Replayed { jobs, operations, forgotten, ended } = replayed;
        let digests = operations.iter().map(digest).collect::<io::Result<Vec<_>>>()?;
        self.seen.log.update(|log| log.recovers(written, &digests));
        let executions = jobs.executions().map(|e| (e.id, e.status));
        self.seen.transitions.update(|t| t.recovers(executions.chain(ended.iter().copied())));
        self.seen.work.update(|w| w.recovers(jobs.completions().chain(forgotten.iter().copied())));
        self.seen.recovers(&jobs, &self.policy);
        let forgotten: Vec<JobId> = forgotten.into_iter().map(|(job, _)| job).collect();
        self.seen.forgets(&forgotten, &ended.iter().map(|(execution, _)| *execution).collect::<Vec<_>>());

        let records = before + operations.len() as u64;
        let time = StoreTime::starts(policy.lease_clock, jobs.latest_lease());
        let shipping = shipping.map(|shipping| shipping.goes_on(operations));
        Ok(Open { store: self, wal, jobs, records, time, shipping })
    }
}

impl Replayed {
    /// Replays a transaction of the log. Returns `false` at an invalid one if checksums are off; with checksums it is
    /// an error.
    fn replays(&mut self, body: &[u8], policy: &Policy) -> io::Result<bool> {
        let checksums = policy.store.checksums;
        // A frame with a correct checksum and invalid contents was not written by this store.
        let nonsense = || if checksums { Err(io::ErrorKind::InvalidData.into()) } else { Ok(false) };
        let Some(transaction) = decode::<Vec<Event>>(body) else { return nonsense() };
        let before = if checksums { None } else { Some(self.jobs.clone()) };
        for event in &transaction {
            if !self.jobs.fits(event) {
                self.jobs = before.unwrap_or_default();
                return nonsense();
            }
            if let Event::Forgotten { jobs, executions } = event {
                let found = executions.iter().filter_map(|e| self.jobs.execution(*e));
                self.ended.extend(found.map(|e| (e.id, e.status)));
                self.forgotten.extend(self.jobs.completions().filter(|(job, _)| jobs.contains(job)));
            }
            self.jobs.apply(event, policy);
        }
        self.operations.extend(transaction);
        Ok(true)
    }
}

impl Observers {
    /// Reports to the observers that the store has deleted completed jobs.
    pub(super) fn forgets(&self, jobs: &[JobId], executions: &[ExecutionId]) {
        if jobs.is_empty() {
            return;
        }
        self.transitions.update(|t| t.forgets(executions));
        self.work.update(|w| w.forgets(jobs));
        self.attempts.update(|a| a.forgets(jobs));
    }
}

/// Returns the checksum that identifies a record.
pub(super) fn digest(event: &Event) -> io::Result<u32> {
    Ok(crc32fast::hash(&encode(event)?))
}
