//! Snapshots of a whole disk.

use std::io;

use super::gate::{owner, perform};
use tumult_kernel::disk::{Action, At, Snapshot};

/// Returns a snapshot of everything on the disk, as the process sees it now. It takes the time of one metadata access,
/// whatever the size.
///
/// # Errors
/// Fails when the process has ended.
///
/// # Panics
/// Panics outside of a process.
pub async fn snapshot() -> io::Result<Snapshot> {
    perform(owner()?, At::Dir("/"), Action::Snapshot, &[], |disk, _| Ok(disk.snapshot())).await
}

/// Durably replaces the contents of the disk with the snapshot. File handles that are open become invalid.
///
/// # Errors
/// Fails when the process has ended.
///
/// # Panics
/// Panics outside of a process.
pub async fn restore(snapshot: &Snapshot) -> io::Result<()> {
    let restore = |disk: &mut tumult_kernel::disk::Disk, now| {
        disk.restore(snapshot, now);
        Ok(())
    };
    perform(owner()?, At::Dir("/"), Action::Restore, &[], restore).await
}
