//! Answers libc calls made on a simulation thread, using the clocks and the entropy of the current process.

use super::{Run, try_current};
use tumult_base::Time;
use tumult_interpose::{Hooks, hide_time, refuse_sleep};
use tumult_kernel::time::Clock;
use tumult_kernel::world::World;

/// The answers for native processes. Threads of unmodified programs use some of them.
pub const ANSWERS: Hooks = Hooks {
    monotonic_ns: || try_with_world(|w| read_clock(w, Clock::read_monotonic)).unwrap_or(0),
    realtime_ns: || try_with_world(|w| read_clock(w, Clock::read_wall)).unwrap_or(0),
    fill: |bytes| {
        if let Some(run) = try_current().filter(|run| run.seeding.get()) {
            return run.world.borrow().key.child("map keys").stream().fill(bytes);
        }
        if try_current().is_none_or(Run::is_inert) {
            // A destructor of a process that has ended: it must not draw from a random stream.
            return bytes.fill(0x5a);
        }
        if try_with_world(|w| w.fill_entropy(bytes)).is_none() {
            bytes.fill(0x5a);
        }
    },
    blocking_sleep: refuse_sleep,
    hosting: None,
};

/// The answers on the threads of native processes.
pub(super) static NATIVE: Hooks = ANSWERS;

/// Reads the clock of the current process. Clock readings that a thread of an unmodified program made without the world
/// are counted first.
pub fn read_clock<R>(world: &mut World, read: impl FnOnce(&mut Clock, Time) -> R) -> R {
    let now = world.now();
    let clock = world.clock();
    clock.was_read(hide_time());
    read(clock, now)
}

/// Returns `None` outside a run, and while the world is borrowed. The kernel itself never reads a clock or draws entropy,
/// but it allocates, and the program's allocator may do so: jemalloc and mimalloc.
fn try_with_world<R>(f: impl FnOnce(&mut World) -> R) -> Option<R> {
    try_current()?.world.try_borrow_mut().ok().map(|mut world| f(&mut world))
}
