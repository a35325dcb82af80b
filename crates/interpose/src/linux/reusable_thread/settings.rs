//! Settings that belong to a kernel thread, and so would outlast a std thread on a reused one. Others than these do
//! outlast it, such as the priority, and the ID by which recursive mutexes know their owner.

use std::ffi::c_int;

use crate::real;

/// The settings of a kernel thread that a thread must not inherit from the former one.
#[derive(Default)]
pub(super) struct Settings {
    /// The cores on which it may run, one bit for each.
    cores: [u64; 16],
    pub(super) blocked_signals: u64,
    floats: FloatEnvironment,
}

/// The modes of a thread's floating-point operations: a `fenv_t`.
#[derive(Clone, Copy, Default)]
pub struct FloatEnvironment([u64; 4]);

unsafe extern "C" {
    fn fegetenv(into: *mut [u64; 4]) -> c_int;
    fn fesetenv(from: *const [u64; 4]) -> c_int;
}

impl FloatEnvironment {
    /// Returns those of the calling thread.
    pub fn here() -> Self {
        let mut this = Self::default();
        // SAFETY: the array is large enough on the supported processors.
        unsafe { fegetenv(&raw mut this.0) };
        this
    }

    /// Gives them to the calling thread.
    pub fn restore(&self) {
        // SAFETY: `here` has filled the array.
        unsafe { fesetenv(&raw const self.0) };
    }
}

impl Settings {
    /// Returns those of the calling thread.
    pub(super) fn here() -> Self {
        let mut this = Self { floats: FloatEnvironment::here(), ..Self::default() };
        let Self { cores, blocked_signals, .. } = &mut this;
        // SAFETY: the fields can be written, and have these sizes.
        unsafe {
            real::syscall(libc::SYS_sched_getaffinity, [0, size_of_val(cores), &raw mut *cores as usize, 0, 0, 0]);
            real::syscall(libc::SYS_rt_sigprocmask, [0, 0, &raw mut *blocked_signals as usize, size_of::<u64>(), 0, 0]);
        }
        this
    }

    /// Gives them to the calling thread.
    pub(super) fn restore(&self) {
        let (cores, blocked) = (&raw const self.cores as usize, &raw const self.blocked_signals as usize);
        // SAFETY: `here` has filled the fields. The kernel rejects an empty set of cores.
        unsafe {
            real::syscall(libc::SYS_sched_setaffinity, [0, size_of_val(&self.cores), cores, 0, 0, 0]);
            real::syscall(libc::SYS_rt_sigprocmask, [libc::SIG_SETMASK as usize, blocked, 0, size_of::<u64>(), 0, 0]);
        }
        self.floats.restore();
    }
}
