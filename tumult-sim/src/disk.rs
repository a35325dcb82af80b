//! The simulated disk of a process: files and directories survive a kill, and also a power loss if they were synced.
//!
//! The functions match those of `std::fs` and `tokio::fs`. Each process has its own disk: `/` is its root, and relative
//! paths start there too.
//!
//! A program sees its own changes immediately. After a *kill* all of them are still there. After a *power loss* only
//! synced changes are certain: [`File::sync_all`] and [`File::sync_data`] make the content and length of a file
//! durable, [`sync_dir`] makes the names in a directory durable (a new file, a rename, a removal). Of the unsynced
//! changes a random subset survives: each pending write completely, in part (by sectors of 512 bytes) or not at all,
//! and each pending name change or not. After a rename over an existing file, the name refers to the old or the new
//! file. With [`DiskConfig::ordered_names`], a name change survives only together with all earlier ones.
//! These are the rules of [`DiskModel::Posix`]; [`DiskModel::Ext4`] keeps more.
//!
//! # After a failed sync
//!
//! A failed sync leaves all data written since the file's last successful sync in an unknown state. Operating systems
//! differ in this case, and so do the faults:
//!
//! | fault | reads return | a later sync | a power loss |
//! |---|---|---|---|
//! | `disk_sync_errors` | the new data | makes the data durable | keeps any part of the data |
//! | `disk_sync_drops` (ext4, XFS) | the new data | succeeds without writing the data | removes the data |
//! | `disk_sync_reverts` (Btrfs) | the old data | succeeds | changes nothing: the data is already gone |
//!
//! So a program that retries the sync and trusts its success loses data. Two reactions are correct in all three cases:
//! write the data again, to the same or another place, and sync that; or stop, and continue from the disk contents
//! after a restart. (Rebello et al.: Can Applications Recover from fsync Failures?, USENIX ATC 2020.) A failed sync of
//! a directory leaves its name changes pending, as journaling file systems do.
//!
//! # Silent corruption
//!
//! Disks also fail without an error: bits flip, writes are lost or go to the wrong place, reads return old data or data
//! from elsewhere ([`Fault::disk_bit_rot`](crate::Fault::disk_bit_rot) and similar faults). Checksums detect
//! this, and a second copy repairs it. [`Sim::disk_damage`](crate::Sim::disk_damage) lists the sectors whose content
//! differs from what was written.
//!
//! ```
//! use tumult_sim::{Sim, disk::{self, File}};
//!
//! let mut sim = Sim::new(1);
//! let store = sim.client("store", || async {
//!     disk::create_dir_all("/wal").await?;
//!     let mut log = File::create("/wal/log").await?;
//!     log.write_all(b"record").await?;
//!     log.sync_data().await?;
//!     disk::sync_dir("/wal").await?; // without these two calls a power loss can remove the whole file
//!     disk::sync_dir("/").await?;
//!     disk::read("/wal/log").await
//! });
//! let report = sim.run();
//! assert_eq!(report.output::<std::io::Result<Vec<u8>>>(store).unwrap().as_ref().unwrap(), b"record");
//! ```

pub use tumult_runtime::disk::{
    Damage, DirEntry, DiskChange, DiskConfig, DiskError, DiskModel, File, Latent, Metadata, OpenOptions, Part, Reach,
    Snapshot, Zone, canonicalize, copy, create_dir, create_dir_all, hard_link, metadata, read, read_dir,
    read_to_string, remove_dir, remove_dir_all, remove_file, rename, restore, snapshot, sync_dir, try_exists, write,
};
