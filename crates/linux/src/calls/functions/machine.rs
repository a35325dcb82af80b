//! Properties of the machine and of the process, which glibc reads from `/proc`, `/sys` or its own variables.

use std::ffi::{c_int, c_long, c_uint, c_ulong};

use libc::{clock_t, clockid_t, pid_t};
use tumult_base::Bytes;
use tumult_interpose::errno;
use tumult_runtime::runtime;

use crate::arch::page_size;
use crate::calls::processors::{self, memory};
use crate::calls::{children, identity, scheduling, usage};
use crate::credentials::USER;
use crate::errno::Errno;
use crate::memory::Ptr;
use crate::thread::Thread;

// These functions take only a number. Called from a handler, they are glibc's own.
unsafe extern "C" {
    #[link_name = "sysconf"]
    safe fn real_sysconf(name: c_int) -> c_long;
    #[link_name = "getauxval"]
    safe fn real_getauxval(kind: c_ulong) -> c_ulong;
}

/// Returns the cores, the memory and the limits of the simulated process. Constants of glibc stay the same.
pub(super) fn sysconf(me: &Thread, name: c_int) -> Result<c_long, Errno> {
    Ok(match name {
        libc::_SC_NPROCESSORS_CONF | libc::_SC_NPROCESSORS_ONLN => me.process.cores().into(),
        libc::_SC_PHYS_PAGES => pages(memory(me).0),
        libc::_SC_AVPHYS_PAGES => pages(memory(me).1),
        libc::_SC_OPEN_MAX => runtime::with(|w| w.processes.get(me.process.id).descriptors.limit()).into(),
        libc::_SC_CHILD_MAX => 4096,
        libc::_SC_ARG_MAX => 2_097_152,
        libc::_SC_CLK_TCK => 100,
        libc::_SC_LEVEL1_ICACHE_SIZE | libc::_SC_LEVEL1_DCACHE_SIZE => 32_768,
        libc::_SC_LEVEL1_ICACHE_LINESIZE
        | libc::_SC_LEVEL1_DCACHE_LINESIZE
        | libc::_SC_LEVEL2_CACHE_LINESIZE
        | libc::_SC_LEVEL3_CACHE_LINESIZE => 64,
        libc::_SC_LEVEL1_ICACHE_ASSOC | libc::_SC_LEVEL1_DCACHE_ASSOC | libc::_SC_LEVEL2_CACHE_ASSOC => 8,
        libc::_SC_LEVEL2_CACHE_SIZE => 1 << 20,
        libc::_SC_LEVEL3_CACHE_SIZE => 8 << 20,
        libc::_SC_LEVEL3_CACHE_ASSOC => 16,
        _ => constant_of_glibc(name)?,
    })
}

/// Returns a value of the real `sysconf`. -1 without an error stands for no limit.
fn constant_of_glibc(name: c_int) -> Result<c_long, Errno> {
    errno::set(0);
    let value = real_sysconf(name);
    if value == -1 && errno::get() == libc::EINVAL { Err(Errno(libc::EINVAL)) } else { Ok(value) }
}

fn pages(bytes: Bytes) -> c_long {
    (bytes.0 / page_size() as u64).cast_signed()
}

pub(super) fn get_nprocs(me: &Thread) -> Result<c_long, Errno> {
    sysconf(me, libc::_SC_NPROCESSORS_ONLN)
}

pub(super) fn get_phys_pages(me: &Thread) -> Result<c_long, Errno> {
    sysconf(me, libc::_SC_PHYS_PAGES)
}

pub(super) fn get_avphys_pages(me: &Thread) -> Result<c_long, Errno> {
    sysconf(me, libc::_SC_AVPHYS_PAGES)
}

pub(super) fn getdtablesize(me: &Thread) -> Result<c_long, Errno> {
    sysconf(me, libc::_SC_OPEN_MAX)
}

/// Returns a load of 0.
pub(super) fn getloadavg(me: &Thread, into: Ptr<f64>, count: c_int) -> Result<usize, Errno> {
    let count = count.clamp(0, 3) as usize;
    into.write_slice(me, &[0.0; 3][..count]).map(|()| count)
}

/// Returns the values with which the program was started. The simulated process is never privileged.
pub(super) fn getauxval(me: &Thread, kind: c_ulong) -> Result<c_ulong, Errno> {
    Ok(match kind {
        libc::AT_RANDOM => me.process.identity.borrow().random.as_ptr() as c_ulong,
        libc::AT_UID | libc::AT_EUID | libc::AT_GID | libc::AT_EGID => USER.into(),
        libc::AT_SECURE => 0,
        // Features of the processor and addresses chosen by the loader are those of the real machine.
        _ => real_getauxval(kind),
    })
}

/// Returns the name of the process.
pub(super) fn gethostname(me: &Thread, into: Ptr<u8>, len: usize) -> Result<(), Errno> {
    let name = me.process.name();
    if len <= name.len() { Err(Errno(libc::ENAMETOOLONG)) } else { into.write_string(me, name.as_bytes()) }
}

pub(super) fn getdomainname(me: &Thread, into: Ptr<u8>, len: usize) -> Result<(), Errno> {
    let room = len.checked_sub(1).ok_or(Errno(libc::EINVAL))?;
    into.write_string(me, &identity::DOMAIN.as_bytes()[..room.min(identity::DOMAIN.len())])
}

/// Returns 0 on every machine.
pub(super) fn gethostid(_: &Thread) -> Result<c_long, Errno> {
    Ok(0)
}

/// Makes the process the leader of a process group, which it already is.
pub(super) fn setpgrp(me: &Thread) -> Result<(), Errno> {
    children::setpgid(me, 0, 0)
}

pub(super) fn sched_getcpu(me: &Thread) -> Result<c_uint, Errno> {
    Ok(processors::core_of(me))
}

/// Behaves like the system call, but clears the rest of the set and returns 0.
pub(super) fn sched_getaffinity(me: &Thread, tid: pid_t, size: usize, into: Ptr<u8>) -> Result<(), Errno> {
    write_whole_affinity(me, processors::thread_of(me, tid)?, size, into)
}

/// Writes the mask of the thread with this number, followed by zeros up to `size`.
pub(super) fn write_whole_affinity(me: &Thread, thread: u32, size: usize, into: Ptr<u8>) -> Result<(), Errno> {
    let len = processors::write_affinity(me, thread, size, into)?;
    let clear = |rest: &mut [u8]| {
        rest.fill(0);
        Ok(rest.len())
    };
    into.add(len).fill(me, size - len, clear).map(drop)
}

/// Returns the niceness, which the system call encodes.
pub(super) fn getpriority(me: &Thread, which: c_uint, who: pid_t) -> Result<c_int, Errno> {
    Ok(scheduling::NICENESS_END - scheduling::getpriority(me, which, who)?)
}

/// Behaves like `setpriority`, with a difference instead of a value.
pub(super) fn nice(me: &Thread, by: c_int) -> Result<c_int, Errno> {
    let current = me.process.identity.borrow().niceness;
    scheduling::set_niceness(&me.process, current.saturating_add(by)).map_err(|_| Errno(libc::EPERM))
}

/// Returns the process's CPU time in microseconds.
pub(super) fn clock(me: &Thread) -> Result<clock_t, Errno> {
    Ok(usage::read_cpu_clock(me, libc::CLOCK_PROCESS_CPUTIME_ID).unwrap_or(0) / 1_000)
}

/// Returns the clock of the process's own CPU time.
pub(super) fn clock_getcpuclockid(me: &Thread, pid: pid_t, into: Ptr<clockid_t>) -> Result<(), Errno> {
    children::process_of(me, pid)?;
    into.write(me, libc::CLOCK_PROCESS_CPUTIME_ID)
}
