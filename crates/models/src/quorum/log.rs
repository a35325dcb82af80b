//! The log of a node on its disk. One task writes it, so that records that arrive together share one sync.

use std::cell::{Cell, RefCell};
use std::io;
use std::rc::Rc;

use tumult_invariants::RecordId;
use tumult_sim::disk::{self, File};
use tumult_sim::fault::point;
use tumult_sim::net::{decode, encode};

use super::Record;
use crate::bell::Bell;
use crate::frame::{bodies, frame};

const PATH: &str = "/records";

/// The records that wait for the disk.
#[derive(Default)]
pub(super) struct Queue {
    waiting: RefCell<Vec<(Record, Rc<Commit>)>>,
    bell: Bell,
}

/// The result of a commit, for which the caller waits.
#[derive(Default)]
pub(super) struct Commit {
    result: Cell<Option<Result<(), io::ErrorKind>>>,
    bell: Bell,
}

impl Commit {
    /// Waits until the record is in the log.
    pub(super) async fn done(&self) -> io::Result<()> {
        loop {
            if let Some(result) = self.result.take() {
                return result.map_err(Into::into);
            }
            self.bell.heard().await;
        }
    }

    fn finish(&self, result: Result<(), io::ErrorKind>) {
        self.result.set(Some(result));
        self.bell.ring();
    }
}

impl Queue {
    /// Adds a record to the next batch.
    pub(super) fn push(&self, record: Record) -> Rc<Commit> {
        let commit = Rc::<Commit>::default();
        self.waiting.borrow_mut().push((record, Rc::clone(&commit)));
        self.bell.ring();
        commit
    }

    /// Removes a record that still waits for the disk.
    pub(super) fn abort(&self, id: RecordId) {
        self.waiting.borrow_mut().retain(|(record, commit)| {
            if record.id == id {
                commit.finish(Err(io::ErrorKind::Interrupted));
            }
            record.id != id
        });
    }
}

/// The open log file.
pub(super) struct Log {
    file: File,
    end: u64,
    syncs: bool,
}

impl Log {
    /// Opens or creates the log and returns the records that it contains, up to the first damaged one.
    pub(super) async fn open(syncs: bool) -> io::Result<(Self, Vec<Record>)> {
        let mut file = File::options().read(true).write(true).create(true).open(PATH).await?;
        disk::sync_dir("/").await?;
        let mut bytes = vec![];
        file.read_to_end(&mut bytes).await?;
        let (bodies, end) = bodies(&bytes);
        let records = bodies.into_iter().filter_map(decode).collect();
        if end < bytes.len() {
            file.set_len(end as u64).await?;
        }
        // A killed node may have written records without syncing them. They can be read, but are not durable yet.
        file.sync_all().await?;
        Ok((Self { file, end: end as u64, syncs }, records))
    }

    /// Writes the records of `queue` for as long as the process runs. Calls `stored` for each record that is in the
    /// log.
    pub(super) async fn run(mut self, queue: &Queue, stored: impl Fn(Record)) {
        loop {
            let batch = queue.waiting.take();
            if batch.is_empty() {
                queue.bell.heard().await;
                continue;
            }
            let result = self.append(batch.iter().map(|(record, _)| record)).await.map_err(|e| e.kind());
            for (record, commit) in batch {
                if result.is_ok() {
                    stored(record);
                }
                commit.finish(result);
            }
        }
    }

    async fn append(&mut self, records: impl Iterator<Item = &Record>) -> io::Result<()> {
        let mut bytes = vec![];
        for record in records {
            bytes.extend(frame(&encode(record)?));
        }
        let written = self.write(&bytes).await;
        match written {
            Ok(()) => self.end += bytes.len() as u64,
            // The caller reports the records as not written, so no part of them may appear after a restart.
            Err(_) => drop(self.file.set_len(self.end).await),
        }
        written
    }

    async fn write(&self, bytes: &[u8]) -> io::Result<()> {
        self.file.write_all_at(bytes, self.end).await?;
        point("quorum.written").await;
        if self.syncs { self.file.sync_data().await } else { Ok(()) }
    }
}
