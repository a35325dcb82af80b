//! Owners and permissions of the files of the disk.
//!
//! A check takes no time. It passes for a file that is missing, so that the operation itself reports that.

use std::ffi::c_int;

use tumult_kernel::disk::{Attribute, Disk, Last, Metadata, Of, Owner};

use super::location::parent_and_name;
use super::{root, stat, with_disk};
use crate::credentials::Capability;
use crate::errno::Errno;
use crate::thread::Thread;

pub(crate) fn owner_of(me: &Thread, file: &Metadata) -> Owner {
    file.owner.unwrap_or((me.machine().user.get(), me.machine().user.get()))
}

/// Returns the attribute that gives a file to an owner.
pub(crate) fn given_to(me: &Thread, owner: Owner) -> Attribute<'static> {
    let user = me.machine().user.get();
    Attribute::Owner(Some(owner).filter(|owner| *owner != (user, user)))
}

pub(crate) fn allows(me: &Thread, file: &Metadata, access: c_int) -> bool {
    me.process.credentials.borrow().may_access(owner_of(me, file), stat::mode(file), access)
}

/// Fails with EPERM unless the process may act as the owner of a file.
pub(crate) fn check_owner(me: &Thread, file: &Metadata) -> Result<(), Errno> {
    let credentials = me.process.credentials.borrow();
    credentials.require(owner_of(me, file).0 == credentials.user.for_files, Capability::FileOwner)
}

fn find(me: &Thread, path: &str) -> Option<Metadata> {
    with_disk(me, |disk| disk.metadata_as(path, Last::Entry)).ok()
}

/// Checks an access of `R_OK`, `W_OK` and `X_OK` to the file at a resolved path.
pub(crate) fn check(me: &Thread, path: &str, access: c_int) -> Result<(), Errno> {
    let Some(file) = find(me, path) else { return Ok(()) };
    if access & libc::W_OK != 0 && file.special() == 0 {
        root::check_writable(me, path)?;
    }
    if allows(me, &file, access) { Ok(()) } else { Err(Errno(libc::EACCES)) }
}

/// Checks that the process may create a name, unless it exists.
pub(crate) fn check_creation(me: &Thread, path: &str) -> Result<(), Errno> {
    let is_closed = find(me, &parent_and_name(path).0).is_some_and(|it| it.is_dir && !allows(me, &it, libc::W_OK));
    let refusal = root::check_writable(me, path).err().or(is_closed.then_some(Errno(libc::EACCES)));
    refusal.filter(|_| find(me, path).is_none()).map_or(Ok(()), Err)
}

/// Checks that the process may remove or replace a name, if it exists.
pub(crate) fn check_removal(me: &Thread, path: &str) -> Result<(), Errno> {
    let Some((file, parent)) = find(me, path).zip(find(me, &parent_and_name(path).0)) else { return Ok(()) };
    root::check_unmounted(me, path)?;
    root::check_writable(me, path)?;
    if !allows(me, &parent, libc::W_OK) {
        return Err(Errno(libc::EACCES));
    }
    if u32::from(parent.mode) & libc::S_ISVTX == 0 {
        Ok(())
    } else {
        check_owner(me, &file).or(check_owner(me, &parent))
    }
}

/// Gives a new file its mode and its owner, as a part of its creation.
pub(crate) fn initialise(me: &Thread, disk: &mut Disk, path: &str, mode: u32) {
    initialise_in(me, disk, &parent_and_name(path).0, Of::Path(path), mode);
}

/// Does the same for a file that may have no name in its directory.
pub(super) fn initialise_in(me: &Thread, disk: &mut Disk, directory: &str, file: Of<'_>, mut mode: u32) {
    let credentials = me.process.credentials.borrow();
    let mut owner = (credentials.user.for_files, credentials.group.for_files);
    if let Ok(parent) = disk.metadata(directory)
        && u32::from(parent.mode) & libc::S_ISGID != 0
    {
        owner.1 = owner_of(me, &parent).1;
        if let Of::Path(path) = file
            && disk.metadata_as(path, Last::Entry).is_ok_and(|file| file.is_dir)
        {
            mode |= libc::S_ISGID;
        }
    }
    disk.set_new_mode(file, mode as u16);
    disk.set_initial(file, given_to(me, owner));
}
