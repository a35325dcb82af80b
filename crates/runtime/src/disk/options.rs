//! Options for opening a file.

use std::io;
use std::path::Path;

use super::File;
use super::gate::{owner, path_as_str, perform};
use crate::current_process::Descriptor;
use crate::runtime::with;
use tumult_kernel::disk::{Action, At, Disks, OpenOptions as Options};
use tumult_kernel::world::World;

/// Options for opening a file, like [`std::fs::OpenOptions`].
#[derive(Clone, Debug, Default)]
pub struct OpenOptions(Options);

impl OpenOptions {
    /// Creates a set of options with none enabled.
    pub fn new() -> Self {
        Self::default()
    }

    /// Opens the file for reading.
    pub fn read(&mut self, on: bool) -> &mut Self {
        self.0.read = on;
        self
    }

    /// Opens the file for writing.
    pub fn write(&mut self, on: bool) -> &mut Self {
        self.0.write = on;
        self
    }

    /// Opens the file for writing; each write goes to the current end of the file.
    pub fn append(&mut self, on: bool) -> &mut Self {
        self.0.append = on;
        self
    }

    /// Truncates the file to length 0.
    pub fn truncate(&mut self, on: bool) -> &mut Self {
        self.0.truncate = on;
        self
    }

    /// Creates the file if it is missing.
    pub fn create(&mut self, on: bool) -> &mut Self {
        self.0.create = on;
        self
    }

    /// Creates the file, and fails if it exists.
    pub fn create_new(&mut self, on: bool) -> &mut Self {
        self.0.create_new = on;
        self
    }

    /// Opens a file on the disk of the calling process.
    ///
    /// # Errors
    /// Same as [`std::fs::OpenOptions::open`]; EMFILE when the process is at its limit of open files and sockets.
    /// Faults cause EIO and other errors.
    ///
    /// # Panics
    /// Panics outside of a process.
    pub async fn open(&self, path: impl AsRef<Path>) -> io::Result<File> {
        let (process, path, options) = (owner()?, path_as_str(path.as_ref())?, self.0);
        let place = with(|w| {
            let World { core, processes, .. } = w;
            Descriptor::open(processes, process).ok_or_else(|| io::Error::from(Disks::refuse_open(core, process, path)))
        })?;
        let open = |disk: &mut tumult_kernel::disk::Disk, now| disk.open(path, options, now);
        let fd = perform(process, At::Entry(path), Action::Open, path.as_bytes(), open).await?;
        Ok(File::new(place, fd, options.append))
    }
}
