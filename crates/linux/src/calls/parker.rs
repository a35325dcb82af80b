//! Recognizes the waits of std's `thread::park` by the value of their futex.

use std::cell::Cell;
use std::ffi::c_long;
use std::thread;
use std::time::Duration;

use tumult_interpose::{self as interpose, Assumption, Hooks, Hosting, errno};

/// The value of the word at which a parked thread waits.
pub(super) const PARKED: u32 = u32::MAX;

/// Returns whether a thread that waits while a word has the value `expected` may be parked.
pub(super) fn may_be_parked(expected: u32) -> bool {
    expected == PARKED && Assumption::Parker.holds()
}

thread_local! {
    static EXPECTED: Cell<Option<u32>> = const { Cell::new(None) };
}

/// Parks the calling thread with hooks that end each wait at once, and returns the value of the futex.
pub(super) fn value_while_parked() -> Option<u32> {
    fn time_out(number: c_long, [_, _, value, ..]: [usize; 6]) -> c_long {
        EXPECTED.set((number == libc::SYS_futex).then_some(value as u32));
        errno::fail(libc::ETIMEDOUT)
    }
    static HOSTING: Hosting = Hosting {
        pthread_create: |_, _, _, _| libc::EAGAIN,
        monotonic_ns: || None,
        sleep_until: |_| (),
        cpu_ns: |_| None,
        syscall: time_out,
    };
    static HOOKS: Hooks = Hooks { hosting: Some(&HOSTING), ..Hooks::native(|| 0, || 0, |_| (), |_, _| ()) };
    let park = || {
        let _guard = interpose::enter(&HOOKS);
        #[expect(clippy::disallowed_methods, reason = "the hooks end the wait at once")]
        thread::park_timeout(Duration::from_nanos(1));
        EXPECTED.take()
    };
    // The handle may allocate, and an allocator must not meet these hooks.
    let current = thread::current();
    // A thread with a notification does not wait the first time, and gets it back.
    park().or_else(|| {
        let value = park();
        current.unpark();
        value
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn value_is_found_and_a_notification_is_kept() {
        assert_eq!(value_while_parked(), Some(PARKED));
        thread::current().unpark();
        assert_eq!(value_while_parked(), Some(PARKED));
        #[expect(clippy::disallowed_methods, reason = "it returns only if the notification was kept")]
        thread::park();
    }
}
