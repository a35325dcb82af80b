//! The entries of directories: `getdents64`.

use std::ffi::c_int;

use tumult_kernel::disk::{Action, Metadata};

use crate::descriptors::Open;
use crate::errno::Errno;
use crate::files::{Entry, OpenFile, RealDirectory, names, perform_at_path, provided_entries};
use crate::memory::Ptr;
use crate::ordinary;
use crate::thread::Thread;

/// Offset of the name in an entry in the kernel's format (`linux_dirent64`).
const NAME_OFFSET: usize = 19;

/// Writes as many entries as fit, in the kernel's format, starting at the position of the descriptor.
pub(crate) fn getdents64(me: &Thread, fd: c_int, into: Ptr<u8>, len: u32) -> Result<usize, Errno> {
    read_entries(me, fd, into, len, NAME_OFFSET)
}

/// Behaves like `getdents64`, with the older format, which has the type at the end.
pub(crate) fn getdents(me: &Thread, fd: c_int, into: Ptr<u8>, len: u32) -> Result<usize, Errno> {
    read_entries(me, fd, into, len, NAME_OFFSET - 1)
}

fn read_entries(me: &Thread, fd: c_int, into: Ptr<u8>, len: u32, name_at: usize) -> Result<usize, Errno> {
    into.fill(me, len as usize, |room| {
        let open = me.process.open_at(fd)?;
        if let Ok(directory) = open.downcast::<RealDirectory>(0) {
            return directory.advance(me, |position| encode(&list_entries(me, &open)?, position, room, name_at));
        }
        let directory = open.downcast::<OpenFile>(libc::ENOTDIR)?;
        directory.advance(me, |position| {
            // In a new list, the removal of an entry would move the later ones past the position.
            if position == 0 || directory.listing.borrow().is_empty() {
                directory.listing.replace(list_entries(me, &open)?);
            }
            encode(&directory.listing.borrow(), position, room, name_at)
        })
    })
}

/// Writes the entries from `position` on. Returns the number of bytes, and the position of the next entry.
fn encode(entries: &[Entry], mut position: u64, into: &mut [u8], name_at: usize) -> Result<(usize, u64), Errno> {
    let mut filled = 0;
    while let Some(entry) = entries.get(position as usize) {
        let name = names::to_bytes(&entry.name);
        let len = (NAME_OFFSET + name.len() + 1).next_multiple_of(8);
        let Some(record) = into.get_mut(filled..filled + len) else { break };
        position += 1;
        record.fill(0);
        record[..8].copy_from_slice(&entry.ino.to_ne_bytes());
        record[8..16].copy_from_slice(&position.to_ne_bytes());
        record[16..18].copy_from_slice(&(len as u16).to_ne_bytes());
        record[if name_at == NAME_OFFSET { name_at } else { len } - 1] = entry.kind;
        record[name_at..name_at + name.len()].copy_from_slice(&name);
        filled += len;
    }
    let has_more = entries.len() as u64 > position;
    if filled == 0 && has_more { Err(Errno(libc::EINVAL)) } else { Ok((filled, position)) }
}

/// Returns the entries of an open directory: `.` and `..`, and then the others, sorted by name unless the run varies that.
pub(crate) fn list_entries(me: &Thread, open: &Open) -> Result<Vec<Entry>, Errno> {
    let dots = [".", ".."].map(|name| Entry { name: name.into(), kind: libc::DT_DIR, ino: 1 });
    let mut all = Vec::from(dots);
    if let Ok(real) = open.downcast::<RealDirectory>(libc::ENOTDIR) {
        all.extend(real.entries().into_iter().map(|(name, kind)| Entry { name, kind, ino: 1 }));
        return Ok(all);
    }
    let directory = open.downcast::<OpenFile>(libc::ENOTDIR)?.as_directory()?;
    // A directory that was removed has no entries.
    let Some(path) = directory.name() else { return Ok(all) };
    crate::files::imports::import_names(me, &path);
    let entries = perform_at_path(me, &path, Action::ReadDir, |d, _| d.read_dir(&path))?;
    me.machine().files.watches.report_change(&path, libc::IN_ACCESS);
    all.extend(entries.into_iter().map(|entry| Entry {
        name: entry.name.into(),
        kind: match entry.metadata {
            Metadata { is_dir: true, .. } => libc::DT_DIR,
            metadata if metadata.special() == 0 => libc::DT_REG,
            // The type of an entry has the value of the type in a mode.
            metadata => (metadata.special() >> 12) as u8,
        },
        ino: entry.metadata.ino,
    }));
    for (name, kind) in provided_entries(me, &path) {
        if let Err(at) = all[2..].binary_search_by(|entry| entry.name.cmp(&name)) {
            all.insert(2 + at, Entry { name, kind, ino: 1 });
        }
    }
    ordinary::vary_order(&path, &mut all[2..]);
    Ok(all)
}
