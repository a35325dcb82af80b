//! The simulated disk of a process: files and directories survive a kill, and a power loss as far as they were synced.
//!
//! `tumult_sim::disk` lists the public items, and has the documentation for users.

mod file;
pub mod gate;
mod names;
mod options;
mod snapshot;

pub use file::File;
pub use names::{
    DirEntry, Metadata, canonicalize, copy, create_dir, create_dir_all, hard_link, metadata, read, read_dir,
    read_to_string, remove_dir, remove_dir_all, remove_file, rename, sync_dir, try_exists, write,
};
pub use options::OpenOptions;
pub use snapshot::{restore, snapshot};
pub use tumult_base::{DiskChange, Latent, Part, Reach, Zone};
pub use tumult_kernel::disk::{Damage, DiskConfig, DiskError, DiskModel, Snapshot};
