//! The common path of all disk operations: an operation first waits for its duration and for the end of a stall, and
//! only then takes effect. It has no effect when its process ends meanwhile, or when its future is dropped.

use std::future::poll_fn;
use std::io;
use std::path::Path;
use std::task::Poll;

use crate::runtime::{current, waiter, with};
use crate::time::{Sleep, SleepInternals as _};
use tumult_base::{ProcessId, Time};
use tumult_kernel::disk::{Action, At, Disk, DiskError, Fd};
use tumult_kernel::world::World;

/// Returns the current process, whose disk is used.
#[track_caller]
pub(super) fn owner() -> io::Result<ProcessId> {
    with(|w| {
        assert!(w.actor().is_some(), "failed to use a disk outside of a process: call this from a process function");
        w.living_actor().ok_or_else(ended)
    })
}

fn ended() -> io::Error {
    io::Error::new(io::ErrorKind::NotConnected, "failed to use the disk: its process has ended or is not current")
}

/// Returns the path as text, as the kernel expects it.
pub(super) fn path_as_str(path: &Path) -> io::Result<&str> {
    path.to_str().ok_or_else(|| {
        let message = format!("invalid path `{}`: names on a simulated disk must be UTF-8", path.display());
        io::Error::new(io::ErrorKind::InvalidInput, message)
    })
}

/// Waits for the duration of an operation, then for the end of a stall.
async fn wait(process: ProcessId, at: At<'_>, action: Action, bytes: usize) -> io::Result<()> {
    let until = with(|w| {
        if w.living_actor() != Some(process) || current().is_inert() {
            return Err(ended());
        }
        let now = w.now();
        Ok(now + w.disks.cost(now, process, at, action, bytes as u64))
    })?;
    Sleep::at(until).await;
    poll_fn(|cx| {
        if !with(|w| w.disks.stalls(process, action)) {
            return Poll::Ready(());
        }
        let waiter = waiter(cx.waker());
        let unused = with(|w| w.disks.wait(process, waiter));
        // A waiter that was not stored is dropped here, where user code may run.
        drop(unused);
        Poll::Pending
    })
    .await;
    Ok(())
}

/// Performs an operation on the disk of `process`. `what` is the path or the data, for the trace.
///
/// # Errors
/// Fails if the disk refuses the operation, or a fault hits it.
pub async fn perform<R>(
    process: ProcessId,
    at: At<'_>,
    action: Action,
    what: &[u8],
    f: impl FnOnce(&mut Disk, Time) -> Result<R, DiskError>,
) -> io::Result<R> {
    let bytes = if action == Action::Write { what.len() } else { 0 };
    wait(process, at, action, bytes).await?;
    with(|w| {
        let World { core, disks, .. } = w;
        Ok(disks.perform(core, (process, at), (action, what), f)?)
    })
}

/// Behaves like [`perform`], for an unmodified program. `f` gets the time that the wall clock of the process shows,
/// because the program sees it in file times.
///
/// # Errors
/// Fails if the disk refuses the operation, or a fault hits it.
pub async fn perform_dated<R>(
    process: ProcessId,
    at: At<'_>,
    action: Action,
    what: &[u8],
    f: impl FnOnce(&mut Disk, Time) -> Result<R, DiskError>,
) -> io::Result<R> {
    let bytes = if action == Action::Write { what.len() } else { 0 };
    wait(process, at, action, bytes).await?;
    with(|w| {
        let date = w.wall_clock_of(process);
        let World { core, disks, .. } = w;
        Ok(disks.perform(core, (process, at), (action, what), |disk, _| f(disk, date))?)
    })
}

/// Reads from an open file at `offset`, and returns the number of bytes.
///
/// # Errors
/// Fails if the disk refuses the operation, or a fault hits it.
pub async fn read_at(process: ProcessId, fd: Fd, offset: u64, buf: &mut [u8]) -> io::Result<usize> {
    wait(process, At::File(fd), Action::Read, buf.len()).await?;
    with(|w| {
        let World { core, disks, .. } = w;
        Ok(disks.read_at(core, process, fd, offset, buf)?)
    })
}
