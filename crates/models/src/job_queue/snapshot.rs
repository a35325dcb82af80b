//! Snapshots of the store's state, which keep the log short: it holds recent events instead of all events.
//!
//! A snapshot contains the number of log frames that it replaces, and the log that follows it has that number in its
//! name. Each snapshot therefore identifies its log. The new log and the new snapshot are synced to the disk before the
//! snapshot is renamed to its final name in one atomic step; the old log is deleted after that. The rename *must never*
//! precede the sync: a power loss would leave a name without a state.

use std::io;

use tumult_sim::disk::{self, File};
use tumult_sim::fault::point;

use super::wal::FOLDER;
use crate::frame::{frame, unframed};

const PATH: &str = "/queue/snapshot";
/// The snapshot that is being written.
const BESIDE: &str = "/queue/snapshot.new";
/// Size of the frame number in front of the state, in bytes.
const NUMBER: usize = 8;

/// A state and the number of log frames that it replaces.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Snapshot {
    pub(super) frames: u64,
    pub(super) state: Vec<u8>,
}

impl Snapshot {
    /// Reads the current snapshot, if there is one.
    pub(super) async fn read() -> io::Result<Option<Self>> {
        if !disk::try_exists(PATH).await? {
            return Ok(None);
        }
        let bytes = disk::read(PATH).await?;
        let body = unframed(&bytes).and_then(|body| body.split_first_chunk::<NUMBER>());
        let (number, state) = body.ok_or_else(|| {
            io::Error::new(io::ErrorKind::InvalidData, "the snapshot is damaged: it was renamed before it was complete")
        })?;
        Ok(Some(Self { frames: u64::from_le_bytes(*number), state: state.to_vec() }))
    }

    /// Writes this snapshot and replaces the current one. The log that follows it must already be in the folder.
    pub(super) async fn take_place(&self, syncs: bool) -> io::Result<()> {
        let file = File::create(BESIDE).await?;
        file.write_all_at(&frame(&[&self.frames.to_le_bytes()[..], &self.state].concat()), 0).await?;
        if syncs {
            file.sync_all().await?;
        }
        disk::sync_dir(FOLDER).await?;
        point("store.snapshot_written").await;
        disk::rename(BESIDE, PATH).await?;
        point("store.snapshot_named").await;
        disk::sync_dir(FOLDER).await
    }
}
