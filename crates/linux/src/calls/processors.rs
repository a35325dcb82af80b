//! The machine of a process: its cores, its memory, and the cores on which a thread may run.

use std::ffi::c_uint;

use libc::pid_t;
use tumult_base::Bytes;
use tumult_runtime::runtime;

use crate::errno::Errno;
use crate::memory::{Ptr, zeroed};
use crate::thread::Thread;

/// Returns the core of the calling thread, and the only NUMA node.
pub(super) fn getcpu(me: &Thread, core: Ptr<c_uint>, node: Ptr<c_uint>) -> Result<(), Errno> {
    core.write_optional(me, core_of(me))?;
    node.write_optional(me, 0)
}

/// Returns the uptime and the memory. All other values are constant.
pub(super) fn sysinfo(me: &Thread, into: Ptr<libc::sysinfo>) -> Result<(), Errno> {
    let mut info: libc::sysinfo = zeroed();
    info.uptime = me.process.monotonic_ns() / 1_000_000_000;
    (Bytes(info.totalram), Bytes(info.freeram)) = memory(me);
    (info.procs, info.mem_unit) = (1, 1);
    into.write(me, info)
}

/// Writes the cores on which a thread may run: all, unless the program has set fewer. Returns the length of the mask.
pub(super) fn sched_getaffinity(me: &Thread, tid: pid_t, size: usize, into: Ptr<u8>) -> Result<usize, Errno> {
    write_affinity(me, thread_of(me, tid)?, size, into)
}

/// Stores the cores of a thread, which `sched_getaffinity` returns. They do not influence the schedule.
pub(super) fn sched_setaffinity(me: &Thread, tid: pid_t, size: usize, from: Ptr<u8>) -> Result<(), Errno> {
    set_affinity(me, thread_of(me, tid)?, size, from)
}

/// Returns the core of a thread. Threads are distributed by their numbers over the cores on which they may run.
pub(super) fn core_of(me: &Thread) -> c_uint {
    let mask = affinity(me, me.number);
    let allowed: Vec<usize> = (0..mask.len() * 8).filter(|n| mask[n / 8] >> (n % 8) & 1 == 1).collect();
    allowed[me.number as usize % allowed.len()] as c_uint
}

/// Returns the memory limit of the process, and the memory that is still available to it.
pub(crate) fn memory(me: &Thread) -> (Bytes, Bytes) {
    runtime::with(|w| {
        let memory = w.machines.memory(me.process.id);
        (memory.limit_of(me.process.id), memory.available_to(me.process.id))
    })
}

/// Returns the number of the thread with the ID `tid`; 0 is the calling thread.
pub(super) fn thread_of(me: &Thread, tid: pid_t) -> Result<u32, Errno> {
    if tid == 0 {
        return Ok(me.number);
    }
    let threads = me.process.threads.borrow();
    threads.iter().find(|thread| thread.tid.get() == tid).map(|thread| thread.number).ok_or(Errno(libc::ESRCH))
}

/// Returns the cores on which a thread may run, with one bit for each core.
fn affinity(me: &Thread, thread: u32) -> Vec<u8> {
    me.process.identity.borrow().affinity.get(&thread).cloned().unwrap_or_else(|| all_cores(me))
}

fn all_cores(me: &Thread) -> Vec<u8> {
    let cores = me.process.cores() as usize;
    (0..cores.div_ceil(64) * 8).map(|n| ((1_u16 << cores.saturating_sub(n * 8).min(8)) - 1) as u8).collect()
}

/// Writes the mask of the thread with this number. Returns its length in bytes.
pub(super) fn write_affinity(me: &Thread, thread: u32, size: usize, into: Ptr<u8>) -> Result<usize, Errno> {
    let mask = affinity(me, thread);
    if size < mask.len() {
        return Err(Errno(libc::EINVAL));
    }
    into.write_slice(me, &mask).map(|()| mask.len())
}

pub(super) fn set_affinity(me: &Thread, thread: u32, size: usize, from: Ptr<u8>) -> Result<(), Errno> {
    let mut mask = all_cores(me);
    let wanted = from.read_slice(me, size.min(mask.len()))?;
    for (n, byte) in mask.iter_mut().enumerate() {
        *byte &= wanted.get(n).unwrap_or(&0);
    }
    if mask.iter().all(|byte| *byte == 0) {
        return Err(Errno(libc::EINVAL));
    }
    me.process.identity.borrow_mut().affinity.insert(thread, mask);
    Ok(())
}
