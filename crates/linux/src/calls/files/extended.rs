//! Extended attributes in the namespace `user`. The others would need effects, such as those of access control lists.

use std::ffi::c_int;

use libc::{AT_FDCWD, AT_SYMLINK_NOFOLLOW};
use tumult_kernel::disk::{Attribute, ExtendedAttributes, Of};

use super::attributes::Target;
use crate::errno::Errno;
use crate::files::{OpenFile, etc, permissions, with_disk};
use crate::memory::Ptr;
use crate::thread::Thread;

const NAME_LEN_MAX: usize = 255;
const VALUE_LEN_MAX: usize = 65_536;
/// ext4 keeps all attributes of a file in one block. Each has a header.
const BLOCK_ROOM: usize = 4060;
const HEADER_LEN: usize = 12;

/// Defines a call for a path, for a symbolic link itself, and for an open file.
macro_rules! three_forms {
    ($path:ident $link:ident $open:ident => $call:ident($($name:ident: $type:ty),*) -> $result:ty) => {
        pub(crate) fn $path(me: &Thread, path: Ptr<u8>, $($name: $type),*) -> Result<$result, Errno> {
            $call(me, &at(me, path, 0)?, $($name),*)
        }

        pub(crate) fn $link(me: &Thread, path: Ptr<u8>, $($name: $type),*) -> Result<$result, Errno> {
            $call(me, &at(me, path, AT_SYMLINK_NOFOLLOW)?, $($name),*)
        }

        pub(crate) fn $open(me: &Thread, fd: c_int, $($name: $type),*) -> Result<$result, Errno> {
            $call(me, &Target::open(me, fd)?, $($name),*)
        }
    };
}

three_forms!(setxattr lsetxattr fsetxattr => set(name: Ptr<u8>, value: Ptr<u8>, len: usize, flags: c_int) -> ());
three_forms!(getxattr lgetxattr fgetxattr => get(name: Ptr<u8>, into: Ptr<u8>, room: usize) -> usize);
three_forms!(listxattr llistxattr flistxattr => list(into: Ptr<u8>, room: usize) -> usize);
three_forms!(removexattr lremovexattr fremovexattr => remove(name: Ptr<u8>) -> ());

/// Finds a file. Only the disk has such attributes.
fn at(me: &Thread, path: Ptr<u8>, flags: c_int) -> Result<Target, Errno> {
    match Target::at(me, AT_FDCWD, path, flags) {
        Err(Errno(libc::EROFS | libc::EPERM)) => Err(Errno(libc::EOPNOTSUPP)),
        Ok(Target::Path(path)) if etc::find(me, &path).is_some() => Err(Errno(libc::EOPNOTSUPP)),
        found => found,
    }
}

fn set(me: &Thread, file: &Target, name: Ptr<u8>, value: Ptr<u8>, len: usize, flags: c_int) -> Result<(), Errno> {
    if flags & !(libc::XATTR_CREATE | libc::XATTR_REPLACE) != 0 {
        return Err(Errno(libc::EINVAL));
    }
    if len > VALUE_LEN_MAX {
        return Err(Errno(libc::E2BIG));
    }
    let value = value.bytes(me, len)?;
    let (name, mut all) = look_up(me, file, name, libc::W_OK)?;
    let existed = all.insert(name.clone(), value.to_vec()).is_some();
    let used: usize = all.iter().map(|(name, value)| HEADER_LEN + name.len() + value.len()).sum();
    match () {
        () if existed && flags & libc::XATTR_CREATE != 0 => Err(Errno(libc::EEXIST)),
        () if !existed && flags & libc::XATTR_REPLACE != 0 => Err(Errno(libc::ENODATA)),
        () if used > BLOCK_ROOM => Err(Errno(libc::ENOSPC)),
        () => file.set(me, Attribute::Extended(&name, Some(&value))),
    }
}

fn get(me: &Thread, file: &Target, name: Ptr<u8>, into: Ptr<u8>, room: usize) -> Result<usize, Errno> {
    let (name, all) = look_up(me, file, name, libc::R_OK)?;
    answer(me, all.get(&name).ok_or(Errno(libc::ENODATA))?, into, room)
}

fn list(me: &Thread, file: &Target, into: Ptr<u8>, room: usize) -> Result<usize, Errno> {
    let names: Vec<u8> = attributes(me, file)?.into_keys().flat_map(|name| name.into_iter().chain([0])).collect();
    answer(me, &names, into, room)
}

fn remove(me: &Thread, file: &Target, name: Ptr<u8>) -> Result<(), Errno> {
    let (name, all) = look_up(me, file, name, libc::W_OK)?;
    if all.contains_key(&name) { file.set(me, Attribute::Extended(&name, None)) } else { Err(Errno(libc::ENODATA)) }
}

/// Checks a name and the `access` to it. Returns it with all attributes of the file.
fn look_up(me: &Thread, file: &Target, name: Ptr<u8>, access: c_int) -> Result<(Vec<u8>, ExtendedAttributes), Errno> {
    let (name, all) = (name.string(me)?.into_owned(), attributes(me, file)?);
    let (metadata, writes) = (file.on_disk(me).ok_or(Errno(libc::ENOENT))?, access == libc::W_OK);
    match name.strip_prefix(b"user.") {
        _ if !(1..=NAME_LEN_MAX).contains(&name.len()) => Err(Errno(libc::ERANGE)),
        None if writes => Err(Errno::refused(libc::EOPNOTSUPP, "extended attributes outside of `user`")),
        None => Err(Errno(libc::EOPNOTSUPP)),
        Some([]) => Err(Errno(libc::EINVAL)),
        _ if metadata.special() != 0 && writes => Err(Errno(libc::EPERM)),
        _ if !permissions::allows(me, &metadata, access) => Err(Errno(libc::EACCES)),
        _ => Ok((name, all)),
    }
}

fn attributes(me: &Thread, file: &Target) -> Result<ExtendedAttributes, Errno> {
    let of = match file {
        Target::Path(path) => Of::Path(path),
        Target::Open(fd) => Of::File(OpenFile::behind(&*me.process.open_at(*fd)?).ok_or(Errno(libc::EOPNOTSUPP))?.fd()),
        Target::Terminal(_) => return Err(Errno(libc::EOPNOTSUPP)),
    };
    with_disk(me, |disk| disk.extended_attributes(of).cloned()).ok_or(Errno(libc::ENOENT))
}

/// Copies an answer. A call without any room only asks for its length.
fn answer(me: &Thread, bytes: &[u8], into: Ptr<u8>, room: usize) -> Result<usize, Errno> {
    match room {
        0 => {}
        _ if room < bytes.len() => return Err(Errno(libc::ERANGE)),
        _ => into.write_slice(me, bytes)?,
    }
    Ok(bytes.len())
}
