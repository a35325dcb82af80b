//! Real files, for the cache of prepared disks: those that executables use, their versions, and mappings of them.

use std::collections::BTreeMap;
use std::fs::{File, Metadata};
use std::io;
#[cfg(unix)]
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::sync::{Mutex, MutexGuard, PoisonError};

/// The version of a file or folder: its inode, its length, and the times of its last changes. Each write changes it, and
/// no program can restore it.
pub type Stamp = (u64, u64, [i64; 4]);

/// Real paths, each with the version that a program has found there, or `None` if it has found nothing.
pub type Inputs = BTreeMap<String, Option<Stamp>>;

/// The inputs of the current recording. One suffices, because only one run of a process has executables at a time.
static RECORDED: Mutex<Option<Inputs>> = Mutex::new(None);

fn recorded() -> MutexGuard<'static, Option<Inputs>> {
    RECORDED.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Calls `run`, and returns the real paths that executables have used meanwhile.
pub fn recording<R>(run: impl FnOnce() -> R) -> (R, Inputs) {
    *recorded() = Some(Inputs::new());
    let result = run();
    (result, recorded().take().unwrap_or_default())
}

/// Notes that an executable uses a real path.
pub fn note_use(path: &str) {
    tumult_interpose::outside(|| {
        if let Some(inputs) = &mut *recorded() {
            inputs.entry(path.to_owned()).or_insert_with(|| stamp_at(path));
        }
    });
}

/// Returns the version of the file or folder at `path`, if there is one.
pub fn stamp_at(path: &str) -> Option<Stamp> {
    std::fs::metadata(path).ok().as_ref().map(stamp)
}

/// Returns the version of a file or folder.
pub fn stamp(file: &Metadata) -> Stamp {
    #[cfg(unix)]
    return (file.ino(), file.len(), [file.mtime(), file.mtime_nsec(), file.ctime(), file.ctime_nsec()]);
    #[cfg(not(unix))]
    (0, file.len(), [0; 4])
}

/// Returns whether the owner of a file may execute it.
pub fn is_executable(file: &Metadata) -> bool {
    #[cfg(unix)]
    return file.mode() & 0o100 != 0;
    #[cfg(not(unix))]
    file.is_dir()
}

/// Creates a folder that only this user can read, because caches contain passwords.
///
/// # Errors
/// Those of `mkdir`.
pub fn create_private(folder: &Path) -> io::Result<()> {
    folder.parent().map_or(Ok(()), std::fs::create_dir_all)?;
    let mut builder = std::fs::DirBuilder::new();
    #[cfg(unix)]
    std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);
    builder.recursive(true).create(folder)
}

/// Maps a file of the cache, an executable or a library into memory, for the rest of the process.
///
/// # Errors
/// Those of `mmap`.
#[cfg(all(answers_libc, target_arch = "x86_64"))]
pub fn map(file: &File) -> io::Result<&'static [u8]> {
    use std::os::fd::AsRawFd as _;
    let len = file.metadata()?.len() as usize;
    // SAFETY: the kernel chooses a free address, so no existing memory changes.
    let at = unsafe { libc::mmap(std::ptr::null_mut(), len, libc::PROT_READ, libc::MAP_PRIVATE, file.as_raw_fd(), 0) };
    if at == libc::MAP_FAILED {
        return Err(io::Error::last_os_error());
    }
    // SAFETY: the mapping has this length and is never removed. The cache replaces its files, and never changes them.
    // Nothing may write to code while it runs, and its mapping is not read once the file has another version.
    Ok(unsafe { std::slice::from_raw_parts(at.cast(), len) })
}

/// Always fails, as no executable can run on this platform.
#[cfg(not(all(answers_libc, target_arch = "x86_64")))]
#[expect(clippy::missing_errors_doc, reason = "the summary says it")]
pub fn map(_: &File) -> io::Result<&'static [u8]> {
    Err(io::ErrorKind::Unsupported.into())
}
