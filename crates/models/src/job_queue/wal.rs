//! The write-ahead log: transactions in frames with checksums, on the store's own disk.
//!
//! A frame consists of the length of its body, a checksum over length and body, and the body. A power loss can tear
//! only the frame that was being written. The log therefore ends before the first damaged frame, and the rest of the
//! file is cut off. A transaction is one frame, so a crash keeps or loses it as a whole.
//!
//! If there is a [snapshot](super::snapshot), the log continues after it and has its frame number in the file name.
//!
//! Both protections can be removed: the verification of checksums, and the single frame for each transaction.

use std::io;

use tumult_sim::disk::{self, File};
use tumult_sim::fault::point;

use super::snapshot::Snapshot;
use crate::frame::{HEAD, checksum, frame};

pub(super) const FOLDER: &str = "/queue";
const PATH: &str = "/queue/log";

/// The log, opened for appending.
#[derive(Debug)]
pub(super) struct Wal {
    file: File,
    end: u64,
    /// The total number of frames that the log ever had, and the number of those that the snapshot has replaced.
    frames: u64,
    replaced: u64,
    syncs: bool,
}

/// The way in which a log is read: whether checksums are verified, and the function that gets each body and returns
/// whether it is a valid transaction.
pub(super) struct Reading<'a> {
    pub(super) checksums: bool,
    pub(super) replay: &'a mut dyn FnMut(&[u8]) -> io::Result<bool>,
}

/// The number of a frame that is in the log. The frame is durable if the log syncs. Only an appended frame has such a
/// value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Durable(u64);

impl Durable {
    pub(super) fn number(self) -> u64 {
        self.0
    }
}

impl Wal {
    /// Opens or creates the log that follows the first `replaced` frames, and reads its frames, which are durable
    /// afterwards. Without `syncs`, appended frames are not durable; power losses detect this defect.
    pub(super) async fn open(syncs: bool, replaced: u64, mut reading: Reading<'_>) -> io::Result<Self> {
        disk::create_dir_all(FOLDER).await?;
        let mut file = File::options().read(true).write(true).create(true).open(path(replaced)).await?;
        disk::sync_dir(FOLDER).await?;
        disk::sync_dir("/").await?;
        let mut bytes = vec![];
        file.read_to_end(&mut bytes).await?;
        let (count, end) = frames(&bytes, &mut reading)?;
        if end < bytes.len() {
            file.set_len(end as u64).await?;
        }
        // A killed store may have written frames without syncing them. They can be read, but are not durable yet.
        file.sync_all().await?;
        Ok(Self { file, end: end as u64, frames: replaced + count, replaced, syncs })
    }

    /// Returns the number of frames in this log, without the replaced ones.
    pub(super) fn length(&self) -> u64 {
        self.frames - self.replaced
    }

    /// Returns the log's size in bytes.
    pub(super) fn bytes(&self) -> u64 {
        self.end
    }

    /// Replaces all frames by a snapshot of `state`. After an error the log must be opened again, because either
    /// version may be in place.
    pub(super) async fn begins_with(&mut self, state: Vec<u8>) -> io::Result<()> {
        let frames = self.frames;
        if frames == self.replaced {
            return Ok(());
        }
        let file = File::options().read(true).write(true).create(true).truncate(true).open(path(frames)).await?;
        file.sync_all().await?;
        Snapshot { frames, state }.take_place(self.syncs).await?;
        point("store.snapshot_placed").await;
        disk::remove_file(path(self.replaced)).await?;
        *self = Self { file, end: 0, frames, replaced: frames, syncs: self.syncs };
        Ok(())
    }

    /// Removes logs that belong to no snapshot. Crashes during a snapshot leave them behind.
    pub(super) async fn remove_others(&self) -> io::Result<()> {
        let mine = path(self.replaced);
        for entry in disk::read_dir(FOLDER).await? {
            let file = format!("{FOLDER}/{}", entry.file_name());
            if file.starts_with(PATH) && file != mine {
                disk::remove_file(file).await?;
            }
        }
        Ok(())
    }

    /// Appends a frame to the log. After an error the log must be opened again, because a part of the frame may have
    /// been written.
    pub(super) async fn write(&mut self, body: &[u8]) -> io::Result<()> {
        let frame = frame(body);
        self.file.write_all_at(&frame, self.end).await?;
        self.end += frame.len() as u64;
        self.frames += 1;
        Ok(())
    }

    /// Makes the written frames durable and returns the number of the last one. After an error the log must be opened
    /// again.
    pub(super) async fn sync(&mut self) -> io::Result<Durable> {
        if self.syncs {
            self.file.sync_data().await?;
        }
        Ok(Durable(self.frames - 1))
    }
}

/// Returns the path of the log that follows the first `replaced` frames.
fn path(replaced: u64) -> String {
    if replaced == 0 { PATH.to_owned() } else { format!("{PATH}.{replaced}") }
}

/// Returns the number of frames before the first damaged or invalid one, and the offset at which they end.
fn frames(bytes: &[u8], reading: &mut Reading<'_>) -> io::Result<(u64, usize)> {
    let (mut count, mut at) = (0, 0);
    while let Some((head, rest)) = bytes[at..].split_at_checked(HEAD) {
        let length = [head[0], head[1], head[2], head[3]];
        let Some(body) = rest.get(..u32::from_le_bytes(length) as usize) else { break };
        if (reading.checksums && head[4..] != checksum(length, body)) || !(reading.replay)(body)? {
            break;
        }
        count += 1;
        at += HEAD + body.len();
    }
    Ok((count, at))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the bodies of the frames and the offset at which they end.
    fn read(bytes: &[u8], checksums: bool) -> (Vec<Vec<u8>>, usize) {
        let mut bodies = vec![];
        let mut replay = |body: &[u8]| {
            bodies.push(body.to_vec());
            Ok(true)
        };
        let (count, end) = frames(bytes, &mut Reading { checksums, replay: &mut replay }).unwrap();
        assert_eq!(count, bodies.len() as u64);
        (bodies, end)
    }

    #[test]
    fn log_ends_before_the_first_damaged_frame() {
        let log = [frame(b"one"), frame(b""), frame(b"three")].concat();
        let bodies = vec![b"one".to_vec(), vec![], b"three".to_vec()];
        assert_eq!(read(&log, true), (bodies.clone(), log.len()));
        let third = log.len() - HEAD - 5;
        for cut in third..log.len() {
            assert_eq!(read(&log[..cut], true), (bodies[..2].to_vec(), third), "cut at {cut}");
        }
        for at in third..log.len() {
            let mut flipped = log.clone();
            flipped[at] ^= 0x10;
            assert_eq!(read(&flipped, true), (bodies[..2].to_vec(), third), "flipped at {at}");
        }
        let zeros = [log.clone(), vec![0; 600]].concat();
        assert_eq!(read(&zeros, true), (bodies, log.len()), "zeros after the last frame are ignored");
    }

    #[test]
    fn damaged_frame_is_accepted_without_checksums() {
        let mut log = [frame(b"one"), frame(b"two")].concat();
        *log.last_mut().unwrap() = 0;
        assert_eq!(read(&log, true).0, [b"one"]);
        assert_eq!(read(&log, false).0, [b"one", b"tw\0"]);
    }

    #[test]
    fn log_ends_before_the_first_invalid_transaction() {
        let log = [frame(b"one"), frame(b"two")].concat();
        let mut replay = |body: &[u8]| Ok(body == b"one");
        let one = (1, HEAD + 3);
        assert_eq!(frames(&log, &mut Reading { checksums: true, replay: &mut replay }).unwrap(), one);
    }
}
