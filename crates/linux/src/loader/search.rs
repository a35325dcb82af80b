//! Finds and reads the file of a library on the simulated disk.

use std::io;

use crate::errno::Errno;
use crate::files::{Flags, Location, OpenFile, resolve_path, with_disk};
use crate::thread::Thread;
use tumult_kernel::disk::Last;

/// The directories in which a bare name is looked for last.
const DIRECTORIES: [&str; 3] = ["/usr/local/lib", "/lib", "/usr/lib"];
/// Maximum size of a library in bytes. Code can address no more.
const SIZE_MAX: u64 = 2 << 30;

/// The file of a library.
#[derive(Debug)]
pub(super) struct LibraryFile {
    /// The path for messages, as the program or the search has spelled it.
    pub(super) name: String,
    path: String,
    pub(super) ino: u64,
}

fn failed(name: &str, what: &str, error: Errno) -> String {
    let reason = io::Error::from_raw_os_error(error.0).to_string();
    format!("{name}: {what}: {}", reason.split(" (os error").next().unwrap_or_default())
}

/// Finds a library. A name without a slash is looked for in `LD_LIBRARY_PATH`, in `directories` and in the usual
/// directories; `None` if it is in none of them.
///
/// # Errors
/// The message for `dlerror`, if no file has this path.
pub(super) fn find<'a>(
    me: &Thread,
    name: &str,
    directories: impl Iterator<Item = &'a String>,
) -> Result<Option<LibraryFile>, String> {
    if name.contains('/') {
        return at(me, name.into()).map(Some).map_err(|error| failed(name, "cannot open shared object file", error));
    }
    let variable = me.process.identity.borrow().environment.get(b"LD_LIBRARY_PATH").map(ToOwned::to_owned);
    let variable = variable.and_then(|list| list.into_string().ok()).unwrap_or_default();
    let all = variable.split(':').map(String::from).chain(directories.cloned()).chain(DIRECTORIES.map(String::from));
    let mut all = all.filter(|directory| !directory.is_empty() && !name.is_empty());
    Ok(all.find_map(|directory| at(me, format!("{directory}/{name}")).ok()))
}

fn at(me: &Thread, name: String) -> Result<LibraryFile, Errno> {
    let path = match resolve_path(me, libc::AT_FDCWD, &name, Last::Followed)? {
        Location::Disk(path) => Some(path),
        Location::Descriptor(fd) => OpenFile::behind(&*me.process.open_at(fd)?).and_then(OpenFile::name),
        _ => None,
    };
    let path = path.ok_or(Errno(libc::ENOENT))?;
    let ino = with_disk(me, |d| d.metadata(&path)).map_err(io::Error::from)?.ino;
    Ok(LibraryFile { name, path, ino })
}

impl LibraryFile {
    /// Reads the file, which takes the time of the disk and is subject to its faults.
    ///
    /// # Errors
    /// The message for `dlerror`.
    pub(super) fn read(&self, me: &Thread) -> Result<Vec<u8>, String> {
        let file = OpenFile::open(me, &self.path, Flags(libc::O_RDONLY), 0);
        let file = file.map_err(|error| failed(&self.name, "cannot open shared object file", error))?;
        me.machine().files.maps.borrow().write_back(file.ino);
        let read = || {
            let len = Some(file.len()).filter(|len| *len <= SIZE_MAX).ok_or(Errno(libc::EFBIG))?;
            let mut bytes = vec![0; len as usize];
            let len = file.read_at(&mut bytes, 0)?;
            bytes.truncate(len);
            Ok(bytes)
        };
        let bytes = read();
        file.release();
        bytes.map_err(|error| failed(&self.name, "cannot read file data", error))
    }

    /// Splits the library's list of directories. `$ORIGIN` stands for the directory of its file.
    pub(super) fn directories(&self, list: &str) -> Vec<String> {
        let origin = self.name.rsplit_once('/').map_or(".", |(directory, _)| directory);
        list.split(':').map(|directory| directory.replace("${ORIGIN}", origin).replace("$ORIGIN", origin)).collect()
    }
}
