//! The calls for the IDs of the user and of its groups, and for capabilities.

use std::ffi::c_int;

use super::scheduling::process_with_thread;
use crate::credentials::{CAPABILITIES, Capability, Ids, KEEP_CAPABILITIES, KEPT};
use crate::errno::Errno;
use crate::memory::Ptr;
use crate::thread::Thread;
use tumult_base::OrderBy;

// The values of the parameter `OF`, which selects the IDs.
pub(super) const USER: bool = true;
pub(super) const GROUP: bool = false;

/// Maximum number of supplementary groups.
const GROUPS_MAX: usize = 65_536;

fn ids(me: &Thread, of: bool) -> Ids {
    let credentials = me.process.credentials.borrow();
    if of == USER { credentials.user } else { credentials.group }
}

fn is_privileged(me: &Thread, of: bool) -> bool {
    me.process.credentials.borrow().has(if of == USER { Capability::SetUid } else { Capability::SetGid })
}

/// Stores IDs, if the process has each of them already or is privileged.
fn change(me: &Thread, of: bool, new: Ids) -> Result<(), Errno> {
    let old = ids(me, of);
    if !is_privileged(me, of) && ![new.real, new.effective, new.saved, new.for_files].iter().all(|id| old.contains(*id))
    {
        return Err(Errno(libc::EPERM));
    }
    let mut credentials = me.process.credentials.borrow_mut();
    if of == USER {
        credentials.set_user(new);
    } else {
        credentials.group = new;
    }
    Ok(())
}

const fn or(id: u32, present: u32) -> u32 {
    if id == KEPT { present } else { id }
}

pub(super) fn real<const OF: bool>(me: &Thread) -> Result<u32, Errno> {
    Ok(ids(me, OF).real)
}

pub(super) fn effective<const OF: bool>(me: &Thread) -> Result<u32, Errno> {
    Ok(ids(me, OF).effective)
}

pub(super) fn all<const OF: bool>(
    me: &Thread,
    real: Ptr<u32>,
    effective: Ptr<u32>,
    saved: Ptr<u32>,
) -> Result<(), Errno> {
    let ids = ids(me, OF);
    real.write(me, ids.real)?;
    effective.write(me, ids.effective)?;
    saved.write(me, ids.saved)
}

/// Sets all IDs of a privileged process, and the effective one of any other.
pub(super) fn set<const OF: bool>(me: &Thread, id: u32) -> Result<(), Errno> {
    if id != KEPT && is_privileged(me, OF) { set_all::<OF>(me, id, id, id) } else { set_effective::<OF>(me, id) }
}

pub(super) fn set_effective<const OF: bool>(me: &Thread, id: u32) -> Result<(), Errno> {
    if id == KEPT { Err(Errno(libc::EINVAL)) } else { set_all::<OF>(me, KEPT, id, KEPT) }
}

pub(super) fn set_real_and_effective<const OF: bool>(me: &Thread, real: u32, effective: u32) -> Result<(), Errno> {
    let old = ids(me, OF);
    if ![KEPT, old.real, old.effective].contains(&real) && !is_privileged(me, OF) {
        return Err(Errno(libc::EPERM));
    }
    let saves = real != KEPT || ![KEPT, old.real].contains(&effective);
    set_all::<OF>(me, real, effective, if saves { or(effective, old.effective) } else { KEPT })
}

pub(super) fn set_all<const OF: bool>(me: &Thread, real: u32, effective: u32, saved: u32) -> Result<(), Errno> {
    let old = ids(me, OF);
    let effective = or(effective, old.effective);
    change(me, OF, Ids { real: or(real, old.real), effective, saved: or(saved, old.saved), for_files: effective })
}

/// Returns the former ID, also if the change is denied.
pub(super) fn set_for_files<const OF: bool>(me: &Thread, id: u32) -> Result<u32, Errno> {
    let old = ids(me, OF);
    _ = change(me, OF, Ids { for_files: or(id, old.for_files), ..old });
    Ok(old.for_files)
}

pub(super) fn getgroups(me: &Thread, room: c_int, into: Ptr<u32>) -> Result<usize, Errno> {
    let groups = &me.process.credentials.borrow().groups;
    match usize::try_from(room) {
        Ok(0) => Ok(groups.len()),
        Ok(room) if room >= groups.len() => into.write_slice(me, groups).map(|()| groups.len()),
        _ => Err(Errno(libc::EINVAL)),
    }
}

pub(super) fn setgroups(me: &Thread, count: u32, from: Ptr<u32>) -> Result<(), Errno> {
    let mut credentials = me.process.credentials.borrow_mut();
    credentials.require(false, Capability::SetGid)?;
    if count as usize > GROUPS_MAX {
        return Err(Errno(libc::EINVAL));
    }
    credentials.groups = from.read_slice(me, count as usize)?.into_owned();
    credentials.groups.order();
    Ok(())
}

/// Returns the number of words in a set of capabilities. For an unknown version, the header gets the current one.
fn words_of(me: &Thread, header: Ptr<c_int>) -> Result<usize, Errno> {
    const CURRENT: c_int = 0x2008_0522;
    match header.read(me)? {
        0x1998_0330 => Ok(1),
        0x2007_1026 | CURRENT => Ok(2),
        _ => header.write(me, CURRENT).and(Err(Errno(libc::EINVAL))),
    }
}

/// Writes the effective, the permitted and the inheritable set. The header has a version and a thread.
pub(super) fn capget(me: &Thread, header: Ptr<c_int>, into: Ptr<[u32; 3]>) -> Result<(), Errno> {
    let words = match words_of(me, header) {
        Ok(_) | Err(Errno(libc::EINVAL)) if into.is_null() => return Ok(()),
        words => words?,
    };
    let process = process_with_thread(me, header.add(1).read(me)?)?;
    let it = process.credentials.borrow();
    let halves = [0, 32].map(|shift| [it.effective, it.permitted, it.inheritable].map(|set| (set >> shift) as u32));
    into.write_slice(me, &halves[..words])
}

pub(super) fn capset(me: &Thread, header: Ptr<c_int>, from: Ptr<[u32; 3]>) -> Result<(), Errno> {
    let halves = from.read_slice(me, words_of(me, header)?)?;
    let set = |n: usize| halves.iter().rev().fold(0, |set, half| set << 32 | u64::from(half[n])) % (1 << CAPABILITIES);
    let (effective, permitted, inheritable) = (set(0), set(1), set(2));
    let it = &mut *me.process.credentials.borrow_mut();
    let is_own = [0, me.tid.get()].contains(&header.add(1).read(me)?);
    if !is_own
        || effective & !permitted | permitted & !it.permitted | inheritable & !(it.inheritable | it.bounding) != 0
    {
        return Err(Errno(libc::EPERM));
    }
    it.require(inheritable & !(it.inheritable | it.permitted) == 0, Capability::SetCapabilities)?;
    (it.effective, it.permitted, it.inheritable) = (effective, permitted, inheritable);
    it.ambient &= permitted & inheritable;
    Ok(())
}

// The functions below are options of `prctl`.

const fn bit_of(capability: usize) -> Result<u64, Errno> {
    if capability < CAPABILITIES { Ok(1 << capability) } else { Err(Errno(libc::EINVAL)) }
}

pub(super) fn is_bounding(me: &Thread, capability: usize) -> Result<c_int, Errno> {
    Ok((me.process.credentials.borrow().bounding & bit_of(capability)? != 0).into())
}

pub(super) fn drop_bounding(me: &Thread, capability: usize) -> Result<(), Errno> {
    let mut credentials = me.process.credentials.borrow_mut();
    credentials.require(false, Capability::SetCapabilities)?;
    credentials.bounding &= !bit_of(capability)?;
    Ok(())
}

pub(super) fn ambient(me: &Thread, operation: c_int, capability: usize) -> Result<c_int, Errno> {
    let (it, bit) = (&mut *me.process.credentials.borrow_mut(), bit_of(capability)?);
    match operation {
        libc::PR_CAP_AMBIENT_IS_SET => return Ok((it.ambient & bit != 0).into()),
        libc::PR_CAP_AMBIENT_RAISE if it.permitted & it.inheritable & bit == 0 => return Err(Errno(libc::EPERM)),
        libc::PR_CAP_AMBIENT_RAISE => it.ambient |= bit,
        libc::PR_CAP_AMBIENT_LOWER => it.ambient &= !bit,
        libc::PR_CAP_AMBIENT_CLEAR_ALL => it.ambient = 0,
        _ => return Err(Errno(libc::EINVAL)),
    }
    Ok(0)
}

pub(super) fn secure_bits(me: &Thread) -> Result<u32, Errno> {
    Ok(me.process.credentials.borrow().secure_bits)
}

pub(super) fn set_secure_bits(me: &Thread, bits: u32) -> Result<(), Errno> {
    me.process.credentials.borrow().require(false, Capability::SetCapabilities)?;
    change_secure_bits(me, bits)
}

pub(super) fn keeps_capabilities(me: &Thread) -> Result<c_int, Errno> {
    Ok((secure_bits(me)? & KEEP_CAPABILITIES != 0).into())
}

pub(super) fn keep_capabilities(me: &Thread, keeps: usize) -> Result<(), Errno> {
    match keeps {
        0 => change_secure_bits(me, secure_bits(me)? & !KEEP_CAPABILITIES),
        1 => change_secure_bits(me, secure_bits(me)? | KEEP_CAPABILITIES),
        _ => Err(Errno(libc::EINVAL)),
    }
}

fn change_secure_bits(me: &Thread, new: u32) -> Result<(), Errno> {
    let bits = &mut me.process.credentials.borrow_mut().secure_bits;
    let locks = *bits & 0b1010_1010;
    if new > 0xff || (*bits ^ new) & (locks | locks >> 1) != 0 {
        return Err(Errno(libc::EPERM));
    }
    *bits = new;
    Ok(())
}
