//! Keeps the simulator on one core of the real machine while it has remote processes.
//!
//! It takes turns with them at each system call. That costs less than half as much on one core, but Linux would wake each
//! of them on an idle one. The choice of the core has no effect on the run.

use std::cell::Cell;

use libc::cpu_set_t;
use tumult_runtime::runtime;

use crate::programs::Programs;

/// After this many turns, Linux may move the simulator, so that several of them spread over the cores.
const TURNS_PER_CHOICE: u32 = 4096;

/// The place of a run's kernel thread.
#[derive(Default)]
pub(crate) struct Core {
    /// The cores that the thread could use before the run, while it is kept on one.
    allowed: Cell<Option<cpu_set_t>>,
    number: Cell<usize>,
    turns: Cell<u32>,
}

/// Prepares a turn of a remote process, and returns the core on which it should run.
pub fn core() -> usize {
    let core = &Programs::of(runtime::current()).core;
    match core.turns.replace((core.turns.get() + 1) % TURNS_PER_CHOICE) {
        0 => core.keep(),
        turns if turns + 1 == TURNS_PER_CHOICE => core.release(),
        _ => {}
    }
    core.number.get()
}

/// Lets a real process or thread run only on one core. 0 is the calling thread. A failure only costs time.
pub fn move_to_core(pid: libc::pid_t, core: usize) {
    // SAFETY: zeros are the empty set, `CPU_SET` checks its index, and the kernel only reads the set.
    unsafe {
        let mut only: cpu_set_t = std::mem::zeroed();
        libc::CPU_SET(core % libc::CPU_SETSIZE as usize, &mut only);
        libc::sched_setaffinity(pid, size_of_val(&only), &raw const only);
    }
}

impl Core {
    fn keep(&self) {
        let mut number = 0_u32;
        // SAFETY: zeros are the empty set, and the kernel writes only to the two variables. glibc's `sched_getcpu` would
        // read a thread-local, which belongs to another kernel thread on a simulated one.
        let allowed = unsafe {
            let mut allowed: cpu_set_t = std::mem::zeroed();
            libc::syscall(libc::SYS_getcpu, &raw mut number, 0_usize, 0_usize);
            (libc::sched_getaffinity(0, size_of_val(&allowed), &raw mut allowed) == 0).then_some(allowed)
        };
        self.allowed.set(allowed);
        self.number.set(number as usize);
        if allowed.is_some() {
            move_to_core(0, number as usize);
        }
    }

    /// Lets Linux move the simulator before the next turn.
    pub(crate) fn choose_again(&self) {
        self.release();
        self.turns.set(0);
    }

    fn release(&self) {
        if let Some(allowed) = self.allowed.take() {
            // SAFETY: the kernel only reads the set.
            tumult_interpose::outside(|| unsafe {
                libc::sched_setaffinity(0, size_of_val(&allowed), &raw const allowed)
            });
        }
    }
}

impl Drop for Core {
    fn drop(&mut self) {
        self.release();
    }
}

impl std::fmt::Debug for Core {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Core").field("number", &self.number).finish_non_exhaustive()
    }
}
