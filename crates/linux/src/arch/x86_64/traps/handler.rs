//! A signal handler that is installed only while unmodified programs run.

use std::cell::UnsafeCell;
use std::ffi::{c_int, c_void};
use std::mem::MaybeUninit;
use std::ptr;
use std::sync::atomic::{AtomicBool, Ordering};

use tumult_interpose::{self as interpose, Interruption, real};

/// The type of a handler with `SA_SIGINFO`.
type OnSignal = unsafe extern "C" fn(c_int, *mut libc::siginfo_t, *mut c_void);

/// A signal that the kernel has delivered.
pub(super) struct Signal<'a> {
    pub(super) info: &'a mut libc::siginfo_t,
    /// The registers of the interrupted code.
    pub(super) context: &'a mut libc::ucontext_t,
    pub(super) interruption: &'a mut Interruption,
}

/// The function of each signal, which only [`on_signal`] calls.
fn function_of(signal: c_int) -> fn(Signal<'_>) {
    match signal {
        libc::SIGSYS => super::calls::on_call,
        libc::SIGSEGV => super::tsc::on_fault,
        libc::SIGTRAP => super::steps::on_step,
        super::steps::REQUEST => super::steps::on_request,
        _ => unreachable!("no other signal has this handler"),
    }
}

/// The entry of all handlers, so that none of them runs with hooks.
///
/// # Safety
/// Called by the kernel only.
unsafe extern "C" fn on_signal(signal: c_int, info: *mut libc::siginfo_t, context: *mut c_void) {
    interpose::in_handler(|interruption| {
        // SAFETY: the kernel passes valid pointers, which only this handler uses.
        let (info, context) = unsafe { (&mut *info, &mut *context.cast()) };
        function_of(signal)(Signal { info, context, interruption });
    });
}

/// The handler of one signal.
pub(super) struct Handler {
    signal: c_int,
    flags: c_int,
    /// Signals that are blocked while the handler runs.
    blocked: &'static [c_int],
    is_installed: AtomicBool,
    /// The previous action, while this one is installed. It is not on the heap, whose addresses would then depend on
    /// the time at which the handler is removed.
    before: UnsafeCell<MaybeUninit<libc::sigaction>>,
}

// SAFETY: runs with unmodified programs take turns, and `before` is written only while the handler is not installed.
unsafe impl Sync for Handler {}

impl Handler {
    /// `SA_NODEFER` is always set, because a hosted thread may wait within the handler while other threads continue.
    pub(super) const fn new(signal: c_int, flags: c_int) -> Self {
        let flags = flags | libc::SA_SIGINFO | libc::SA_NODEFER;
        let before = UnsafeCell::new(MaybeUninit::zeroed());
        Self { signal, flags, blocked: &[], is_installed: AtomicBool::new(false), before }
    }

    /// Blocks signals while the handler runs.
    pub(super) const fn blocking(mut self, signals: &'static [c_int]) -> Self {
        self.blocked = signals;
        self
    }

    /// Installs the handler, unless it is installed.
    pub(super) fn install(&self) {
        if self.is_installed.swap(true, Ordering::AcqRel) {
            return;
        }
        let mut action = MaybeUninit::<libc::sigaction>::zeroed();
        // SAFETY: zeroed values are valid, and the handler has the type that SA_SIGINFO requires.
        unsafe {
            (*action.as_mut_ptr()).sa_sigaction = on_signal as OnSignal as usize;
            (*action.as_mut_ptr()).sa_flags = self.flags;
            for signal in self.blocked {
                libc::sigaddset(&raw mut (*action.as_mut_ptr()).sa_mask, *signal);
            }
            real::sigaction(self.signal, ptr::null(), self.before.get().cast());
            real::sigaction(self.signal, action.as_ptr(), ptr::null_mut());
        }
    }

    /// Restores the previous action, unless the program has installed another one meanwhile.
    pub(super) fn remove(&self) {
        if !self.is_installed.swap(false, Ordering::AcqRel) {
            return;
        }
        let mut now = MaybeUninit::<libc::sigaction>::zeroed();
        // SAFETY: zeroed values are valid.
        unsafe {
            real::sigaction(self.signal, ptr::null(), now.as_mut_ptr());
            if now.assume_init().sa_sigaction == on_signal as OnSignal as usize {
                real::sigaction(self.signal, self.before.get().cast(), ptr::null_mut());
            }
        }
    }

    /// Handles a signal that has another cause than those of this handler, as without it.
    pub(super) fn pass_on(&self, Signal { info, context, interruption }: Signal<'_>) {
        // SAFETY: zeros are a valid action, and it changes only when no program runs.
        let before = unsafe { (*self.before.get()).assume_init_ref() };
        // SAFETY: a previous handler has the type that its flags state. std's takes three arguments; otherwise there was
        // none.
        let handle = || unsafe {
            if before.sa_sigaction > 1 {
                let before: OnSignal = std::mem::transmute(before.sa_sigaction);
                return before(self.signal, info, ptr::from_mut(context).cast());
            }
            // A breakpoint, unlike a fault, would not occur again.
            let default = MaybeUninit::<libc::sigaction>::zeroed();
            real::sigaction(self.signal, default.as_ptr(), ptr::null_mut());
            libc::raise(self.signal);
        };
        // std's handler restores the default action and returns. If that call were simulated, the fault would repeat forever.
        interruption.as_call(|| interpose::outside(handle));
    }
}
