//! Open files.

use std::io::{self, SeekFrom};
use std::path::Path;

use super::gate::{perform, read_at};
use super::{Metadata, OpenOptions};
use crate::current_process::Descriptor;
use crate::runtime::try_current;
use tumult_kernel::disk::{Action, At, Fd};

/// An open file, or a directory that was opened to sync it. It is closed when it is dropped and when its process ends.
///
/// Each operation is atomic: it happens completely or not at all. But it is not cancel-safe: if its future is dropped,
/// the caller cannot tell whether it happened.
#[derive(Debug)]
pub struct File {
    place: Descriptor,
    fd: Fd,
    appends: bool,
    position: u64,
}

impl File {
    pub(super) const fn new(place: Descriptor, fd: Fd, appends: bool) -> Self {
        Self { place, fd, appends, position: 0 }
    }

    /// Opens a file for reading, or a directory to sync it.
    ///
    /// # Errors
    /// Same as [`std::fs::File::open`].
    ///
    /// # Panics
    /// Panics outside of a process.
    pub async fn open(path: impl AsRef<Path>) -> io::Result<Self> {
        Self::options().read(true).open(path).await
    }

    /// Opens a file for writing; creates it if it is missing and truncates it otherwise.
    ///
    /// # Errors
    /// Same as [`std::fs::File::create`].
    ///
    /// # Panics
    /// Panics outside of a process.
    pub async fn create(path: impl AsRef<Path>) -> io::Result<Self> {
        Self::options().write(true).create(true).truncate(true).open(path).await
    }

    /// Returns options to open a file with.
    pub fn options() -> OpenOptions {
        OpenOptions::new()
    }

    /// Reads from the current position into `buf`. Returns the number of bytes read, which is smaller than `buf` at the
    /// end of the file and 0 past it.
    ///
    /// # Errors
    /// EIO if a fault injects it; EBADF if the file was not opened for reading.
    pub async fn read(&mut self, buf: &mut [u8]) -> io::Result<usize> {
        let n = self.read_at(buf, self.position).await?;
        self.position += n as u64;
        Ok(n)
    }

    /// Reads from the current position to the end of the file.
    ///
    /// # Errors
    /// Same as [`read`](Self::read).
    pub async fn read_to_end(&mut self, bytes: &mut Vec<u8>) -> io::Result<usize> {
        let before = bytes.len();
        // The loop is bounded by the length of the file: it continues only while another task extends the file.
        loop {
            let missing = self.len().await?.saturating_sub(self.position) as usize;
            let from = bytes.len();
            bytes.resize(from + missing, 0);
            let result = self.read(&mut bytes[from..]).await;
            bytes.truncate(from + *result.as_ref().unwrap_or(&0));
            if result? == 0 {
                return Ok(bytes.len() - before);
            }
        }
    }

    /// Reads from `offset` without moving the position.
    ///
    /// # Errors
    /// Same as [`read`](Self::read).
    pub async fn read_at(&self, buf: &mut [u8], offset: u64) -> io::Result<usize> {
        read_at(self.place.process, self.fd, offset, buf).await
    }

    /// Fills `buf` with the data from `offset` on.
    ///
    /// # Errors
    /// `UnexpectedEof` when the file ends first; otherwise the same as [`read`](Self::read).
    pub async fn read_exact_at(&self, buf: &mut [u8], offset: u64) -> io::Result<()> {
        let mut done = 0;
        while done < buf.len() {
            match self.read_at(&mut buf[done..], offset + done as u64).await? {
                0 => return Err(io::ErrorKind::UnexpectedEof.into()),
                n => done += n,
            }
        }
        Ok(())
    }

    /// Writes at the current position, or at the end of a file that was opened to append. Returns the number of bytes
    /// written, which is smaller than `data` when the disk becomes full.
    ///
    /// # Errors
    /// `StorageFull` when nothing fits; EIO if a fault injects it; EBADF if the file was not opened for writing.
    pub async fn write(&mut self, data: &[u8]) -> io::Result<usize> {
        let n = self.write_at(data, self.position).await?;
        self.position = if self.appends { self.peek_len() } else { self.position + n as u64 };
        Ok(n)
    }

    /// Writes all of `data`.
    ///
    /// # Errors
    /// Same as [`write`](Self::write); the bytes written before the error stay.
    pub async fn write_all(&mut self, mut data: &[u8]) -> io::Result<()> {
        while !data.is_empty() {
            let n = self.write(data).await?;
            data = &data[n..];
        }
        Ok(())
    }

    /// Writes at `offset` without moving the position. A gap between the end of the file and `offset` reads as zeros.
    ///
    /// # Errors
    /// Same as [`write`](Self::write).
    pub async fn write_at(&self, data: &[u8], offset: u64) -> io::Result<usize> {
        let fd = self.fd;
        perform(self.place.process, At::File(fd), Action::Write, data, |d, now| d.write_at(fd, offset, data, now)).await
    }

    /// Writes all of `data` at `offset`.
    ///
    /// # Errors
    /// Same as [`write`](Self::write).
    pub async fn write_all_at(&self, data: &[u8], offset: u64) -> io::Result<()> {
        let mut done = 0;
        while done < data.len() {
            done += self.write_at(&data[done..], offset + done as u64).await?;
        }
        Ok(())
    }

    /// Moves the position and returns it.
    ///
    /// # Errors
    /// `InvalidInput` when the new position would be negative or exceed the largest offset.
    pub async fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        let (base, by) = match to {
            SeekFrom::Start(at) => (at, 0),
            SeekFrom::Current(by) => (self.position, by),
            SeekFrom::End(by) => (self.len().await?, by),
        };
        let position = base.checked_add_signed(by).filter(|at| i64::try_from(*at).is_ok());
        self.position = position.ok_or(io::ErrorKind::InvalidInput)?;
        Ok(self.position)
    }

    /// Truncates the file, or extends it with zeros.
    ///
    /// # Errors
    /// `StorageFull` when the new length does not fit; EIO if a fault injects it.
    pub async fn set_len(&self, len: u64) -> io::Result<()> {
        let (fd, what) = (self.fd, len.to_le_bytes());
        perform(self.place.process, At::File(fd), Action::SetLen, &what, |d, now| d.set_len(fd, len, now)).await
    }

    /// Makes the content and length of a file durable, or the entries of a directory. The file's own name is not
    /// included: see [`sync_dir`](super::sync_dir).
    ///
    /// # Errors
    /// EIO if a fault injects it. The state of all data written since the last successful sync is then unknown, and a
    /// later successful sync does not change that. See [After a failed sync](index.html#after-a-failed-sync).
    pub async fn sync_all(&self) -> io::Result<()> {
        let fd = self.fd;
        perform(self.place.process, At::File(fd), Action::Sync, &[], |d, _| d.sync_all(fd)).await
    }

    /// Same as [`sync_all`](Self::sync_all): the only difference on a real system is the file times.
    ///
    /// # Errors
    /// Same as [`sync_all`](Self::sync_all).
    pub async fn sync_data(&self) -> io::Result<()> {
        let fd = self.fd;
        perform(self.place.process, At::File(fd), Action::Sync, &[], |d, _| d.sync_data(fd)).await
    }

    /// Returns the length and kind of the file.
    ///
    /// # Errors
    /// Fails if the file's process has ended.
    pub async fn metadata(&self) -> io::Result<Metadata> {
        let fd = self.fd;
        perform(self.place.process, At::File(fd), Action::Metadata, &[], |d, _| d.metadata_of(fd)).await.map(Metadata)
    }

    async fn len(&self) -> io::Result<u64> {
        Ok(self.metadata().await?.len())
    }

    /// Returns the length after the write that has just finished, without a disk operation.
    fn peek_len(&self) -> u64 {
        crate::runtime::with(|w| w.disks.get_mut(self.place.process).len(self.fd)).unwrap_or(self.position)
    }
}

impl Drop for File {
    fn drop(&mut self) {
        if let Some(run) = try_current() {
            // When the process has ended, its files are closed already and the descriptor is invalid.
            let _ = run.world.borrow_mut().disks.get_mut(self.place.process).close(self.fd);
        }
    }
}
