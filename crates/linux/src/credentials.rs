//! The user, the groups and the capabilities of a process, with the rules of `credentials(7)` and `capabilities(7)`.
//!
//! Linux keeps them for each thread, and C libraries change all threads together. Here they belong to the process.

use std::ffi::c_int;

use tumult_kernel::disk::Owner;

use crate::errno::Errno;

/// The ID of the user and of the group of a process that has chosen no other.
pub(crate) const USER: u32 = 1000;
/// The ID for which a call keeps the present one.
pub(crate) const KEPT: u32 = u32::MAX;

/// The users of each machine. Each has a group with the same ID.
pub const USERS: [(&str, u32); 5] = [("root", 0), ("daemon", 1), ("www-data", 33), ("user", USER), ("nobody", 65_534)];

/// Number of capabilities of the simulated release.
pub(crate) const CAPABILITIES: usize = 41;

/// The capabilities that allow something here.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Capability {
    Chown = 0,
    DacOverride = 1,
    FileOwner = 3,
    Kill = 5,
    SetGid = 6,
    SetUid = 7,
    SetCapabilities = 8,
}

/// The capabilities of root: those above, `CAP_FSETID` and `CAP_NET_BIND_SERVICE`. As in a container, it cannot change the
/// machine itself.
const OF_ROOT: u64 = 0b101_1111_1011;
/// The capabilities that follow the ID for files.
const FOR_FILES: u64 = 0b1_1111;

// The secure bits. The bit above each one locks it.
const NO_ROOT: u32 = 1;
const NO_FIXUP: u32 = 1 << 2;
pub(crate) const KEEP_CAPABILITIES: u32 = 1 << 4;

/// The IDs of the user, or those of the group.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Ids {
    pub(crate) real: u32,
    pub(crate) effective: u32,
    pub(crate) saved: u32,
    pub(crate) for_files: u32,
}

impl Ids {
    pub(crate) fn contains(self, id: u32) -> bool {
        [self.real, self.effective, self.saved].contains(&id)
    }
}

/// The user and the group of an executable that has the set-user-ID or the set-group-ID bit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SetIds {
    user: Option<u32>,
    group: Option<u32>,
}

impl SetIds {
    pub(crate) fn of(file: &libc::stat64) -> Self {
        let has = |bits| file.st_mode & bits == bits;
        Self {
            user: has(libc::S_ISUID).then_some(file.st_uid),
            group: has(libc::S_ISGID | libc::S_IXGRP).then_some(file.st_gid),
        }
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Credentials {
    pub(crate) user: Ids,
    pub(crate) group: Ids,
    pub(crate) groups: Vec<u32>,
    // The sets of capabilities.
    pub(crate) effective: u64,
    pub(crate) permitted: u64,
    pub(crate) inheritable: u64,
    pub(crate) bounding: u64,
    pub(crate) ambient: u64,
    pub(crate) secure_bits: u32,
}

impl Credentials {
    pub(crate) fn of_user(id: u32) -> Self {
        let ids = Ids { real: id, effective: id, saved: id, for_files: id };
        let permitted = if id == 0 { OF_ROOT } else { 0 };
        Self {
            user: ids,
            group: ids,
            groups: vec![],
            effective: permitted,
            permitted,
            inheritable: 0,
            bounding: OF_ROOT,
            ambient: 0,
            secure_bits: 0,
        }
    }

    pub(crate) const fn has(&self, capability: Capability) -> bool {
        self.effective >> capability as u32 & 1 == 1
    }

    /// Fails with EPERM unless `is_allowed` holds or the process has the capability.
    pub(crate) const fn require(&self, is_allowed: bool, capability: Capability) -> Result<(), Errno> {
        if is_allowed || self.has(capability) { Ok(()) } else { Err(Errno(libc::EPERM)) }
    }

    pub(crate) fn is_in_group(&self, group: u32) -> bool {
        self.group.for_files == group || self.groups.contains(&group)
    }

    /// Returns whether an object allows an access of `R_OK`, `W_OK` and `X_OK`. `mode` includes its type.
    pub(crate) fn may_access(&self, (user, group): Owner, mode: u32, access: c_int) -> bool {
        let granted = match () {
            () if user == self.user.for_files => mode >> 6,
            () if self.is_in_group(group) => mode >> 3,
            () => mode,
        };
        let is_executable = mode & libc::S_IFMT == libc::S_IFDIR || mode & 0o111 != 0;
        access.cast_unsigned() & !granted == 0
            || self.has(Capability::DacOverride) && (access & libc::X_OK == 0 || is_executable)
    }

    pub(crate) fn may_signal(&self, target: &Self) -> bool {
        let is_own = |id: u32| [self.user.real, self.user.effective].contains(&id);
        is_own(target.user.real) || is_own(target.user.saved) || self.has(Capability::Kill)
    }

    /// Returns the credentials with which `access` checks: those of the real IDs.
    pub(crate) fn as_real(&self) -> Self {
        let mut real = self.clone();
        (real.user.for_files, real.group.for_files) = (self.user.real, self.group.real);
        real.effective = if self.user.real == 0 { self.permitted } else { 0 };
        real
    }

    /// Changes the user, and the capabilities with it.
    pub(crate) fn set_user(&mut self, new: Ids) {
        let old = std::mem::replace(&mut self.user, new);
        if self.secure_bits & NO_FIXUP != 0 {
            return;
        }
        if old.contains(0) && !new.contains(0) {
            self.ambient = 0;
            if self.secure_bits & KEEP_CAPABILITIES == 0 {
                (self.permitted, self.effective) = (0, 0);
            }
        }
        for (old, new, set) in [(old.effective, new.effective, u64::MAX), (old.for_files, new.for_files, FOR_FILES)] {
            match (old, new) {
                (0, 1..) => self.effective &= !set,
                (1.., 0) => self.effective |= self.permitted & set,
                _ => {}
            }
        }
    }

    pub(crate) fn set_groups(&mut self, id: u32, others: &[u32]) {
        (self.group, self.groups) = (Ids { real: id, effective: id, saved: id, for_files: id }, others.to_vec());
    }

    /// Takes the IDs of a new program.
    pub(crate) fn take(&mut self, ids: SetIds) {
        self.user.effective = ids.user.unwrap_or(self.user.effective);
        self.group.effective = ids.group.unwrap_or(self.group.effective);
        self.ambient = 0;
        self.on_new_program();
    }

    /// Handles `execve`.
    pub(crate) fn on_new_program(&mut self) {
        for ids in [&mut self.user, &mut self.group] {
            (ids.saved, ids.for_files) = (ids.effective, ids.effective);
        }
        let is_root = self.user.contains(0) && self.secure_bits & NO_ROOT == 0;
        self.permitted = if is_root { self.bounding | self.inheritable } else { self.ambient };
        self.effective = if self.user.effective == 0 { self.permitted } else { self.ambient };
        self.secure_bits &= !KEEP_CAPABILITIES;
    }
}
