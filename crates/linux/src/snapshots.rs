//! The parts of a snapshot that concern threads and shared memory.
//!
//! A copy of a process keeps its shared mappings, so all runs that continue from a snapshot use the same real files in memory.
//! They run one after the other, and the snapshot restores these files before each.

use std::fs::{self, File};
use std::io;
use std::ops::Range;
use std::os::fd::AsRawFd as _;
use std::os::unix::fs::{FileExt as _, MetadataExt as _};

use tumult_interpose::ThreadEnd;
use tumult_runtime::runtime;

use crate::files::{PAGE, data_ranges};
use crate::programs::Programs;
use crate::{thread, watchdog};

/// The path that the kernel shows for the memory behind a shared anonymous mapping of an executable.
pub const ANONYMOUS_FILE: &str = "/memfd:tumult-zero (deleted)";
/// The same for all other files in memory that belong to a run.
const MEMORY_FILE: &str = "/memfd:tumult (deleted)";

/// Waits until the run needs no kernel thread but the calling one.
///
/// # Errors
/// Fails if it always needs others.
pub fn settle_threads() -> io::Result<()> {
    if thread::is_by_futex() || ThreadEnd::get().is_none() {
        return Err(io::Error::other("each simulated thread needs a kernel thread of its own"));
    }
    Programs::of(runtime::current()).threads().iter().for_each(|thread| thread.wait_until_parked());
    Ok(())
}

/// Lets the run continue on the calling kernel thread, which is that of a new process.
pub fn adopt_threads() {
    watchdog::follow_to_new_process();
}

/// Lets Linux choose the core on which the run or its copy goes on.
pub fn release_core() {
    Programs::of(runtime::current()).core.choose_again();
}

/// A real file in memory, as it was at a snapshot.
#[derive(Debug)]
pub struct SharedFile {
    file: File,
    metadata: fs::Metadata,
    seals: i32,
    /// The parts that are no holes, with their offsets.
    data: Vec<(u64, Vec<u8>)>,
}

impl SharedFile {
    /// Opens all such files of the run.
    ///
    /// # Errors
    /// Fails if this process has no descriptors left.
    pub fn all() -> io::Result<Vec<Self>> {
        let mut all: Vec<Self> = vec![];
        for entry in fs::read_dir("/proc/self/fd")? {
            let link = entry?.path();
            if fs::read_link(&link).is_ok_and(|path| matches!(path.to_str(), Some(MEMORY_FILE | ANONYMOUS_FILE))) {
                let metadata = fs::metadata(&link)?;
                if all.iter().all(|known| known.inode() != metadata.ino()) {
                    let file = File::options().read(true).write(true).open(link)?;
                    all.push(Self { seals: seals(&file), file, metadata, data: vec![] });
                }
            }
        }
        Ok(all)
    }

    /// Returns the number by which lists of mappings name the file.
    pub fn inode(&self) -> u64 {
        self.metadata.ino()
    }

    /// Returns the number of bytes that it stores.
    pub fn size(&self) -> u64 {
        self.metadata.blocks() * 512
    }

    /// Reads its contents.
    ///
    /// # Errors
    /// Fails if the system has no memory left.
    pub fn save(&mut self) -> io::Result<()> {
        for part in data_ranges(&self.file, 0..self.metadata.len()) {
            let mut bytes = vec![0; (part.end - part.start) as usize];
            self.file.read_exact_at(&mut bytes, part.start)?;
            self.data.push((part.start, bytes));
        }
        Ok(())
    }

    /// Gives it the saved contents again.
    ///
    /// # Errors
    /// Fails if a seal prevents that.
    pub fn restore(&self) -> io::Result<()> {
        if seals(&self.file) != self.seals {
            return Err(io::Error::other("a program has sealed a file in memory, which cannot be undone"));
        }
        self.file.set_len(self.metadata.len())?;
        if self.seals & libc::F_SEAL_WRITE != 0 {
            return Ok(());
        }
        let mut end = 0;
        for (at, bytes) in &self.data {
            self.discard(end..*at)?;
            self.file.write_all_at(bytes, *at)?;
            end = at + bytes.len() as u64;
        }
        self.discard(end..self.metadata.len().next_multiple_of(PAGE))
    }

    fn discard(&self, part: Range<u64>) -> io::Result<()> {
        let mode = libc::FALLOC_FL_PUNCH_HOLE | libc::FALLOC_FL_KEEP_SIZE;
        let (at, len) = (part.start.cast_signed(), (part.end - part.start).cast_signed());
        // SAFETY: the call takes only numbers, and the file is open.
        let is_done = len == 0 || unsafe { libc::fallocate(self.file.as_raw_fd(), mode, at, len) } == 0;
        if is_done { Ok(()) } else { Err(io::Error::last_os_error()) }
    }
}

fn seals(file: &File) -> i32 {
    // SAFETY: the call takes only numbers, and the file is open.
    unsafe { libc::fcntl(file.as_raw_fd(), libc::F_GET_SEALS) }
}
