//! System calls whose arguments or results differ from those of libc's function, in the simulation and on the real
//! system.

use std::ffi::{CStr, c_int, c_long};
use std::ptr::{null, null_mut};

use crate::os::{both, result};
use crate::threads::alone;

fn checked(number: c_long) -> Result<c_int, c_int> {
    result(number as c_int)
}

#[test]
fn getpriority_returns_20_minus_the_niceness() {
    // SAFETY: the calls take no pointers.
    let sum = || unsafe { libc::syscall(libc::SYS_getpriority, 0, 0) + c_long::from(libc::getpriority(0, 0)) };
    assert_eq!(both(sum), 20);
    // SAFETY: the calls take no pointers.
    let changed = || unsafe { (libc::nice(5), libc::getpriority(0, 0), libc::syscall(libc::SYS_getpriority, 0, 0)) };
    assert_eq!(alone(1, changed).0, (5, 5, 15));
}

#[test]
fn getcwd_returns_the_length_with_the_zero() {
    both(|| {
        let (mut by_name, mut by_number) = ([0_u8; 4096], [0_u8; 4096]);
        // SAFETY: the buffers have the given lengths, or are longer.
        let (len, short) = unsafe {
            libc::getcwd(by_name.as_mut_ptr().cast(), 4096);
            let len = libc::syscall(libc::SYS_getcwd, by_number.as_mut_ptr(), 4096_usize);
            (len, checked(libc::syscall(libc::SYS_getcwd, by_number.as_mut_ptr(), len - 1)))
        };
        assert_eq!(
            CStr::from_bytes_with_nul(&by_number[..len as usize]).ok(),
            CStr::from_bytes_until_nul(&by_name).ok()
        );
        assert_eq!(short, Err(libc::ERANGE));
    });
}

#[test]
fn sched_getaffinity_returns_the_length_and_leaves_the_rest_of_the_set() {
    both(|| {
        let (mut by_name, mut by_number) = ([9_u8; 2048], [9_u8; 2048]);
        // SAFETY: both sets have this size.
        let len = unsafe {
            assert_eq!(libc::sched_getaffinity(0, 2048, by_name.as_mut_ptr().cast()), 0);
            libc::syscall(libc::SYS_sched_getaffinity, 0, 2048_usize, by_number.as_mut_ptr()) as usize
        };
        assert!(len > 0 && by_name[..len] == by_number[..len]);
        assert_eq!((by_name[len], by_number[len]), (0, 9));
    });
}

#[test]
fn rt_sigaction_takes_the_structure_of_the_kernel() {
    let seen = both(|| {
        // No other test uses this signal in the real process.
        let (signal, mask) = (libc::SIGRTMAX() - 1, 1 << (libc::SIGUSR2 - 1));
        let (ignore, mut back) = ([libc::SIG_IGN as u64, libc::SA_RESTART as u64, 0, mask], [0_u64; 4]);
        let set = |to: &[u64; 4], before: *mut [u64; 4], size: usize| {
            // SAFETY: both structures have four words, and no handler is installed.
            checked(unsafe { libc::syscall(libc::SYS_rt_sigaction, signal, to, before, size) })
        };
        assert_eq!([set(&ignore, null_mut(), 128), set(&ignore, null_mut(), 8)], [Err(libc::EINVAL), Ok(0)]);
        // SAFETY: zeros are a valid action, which the call only fills.
        let (action, is_masked) = unsafe {
            let mut action: libc::sigaction = std::mem::zeroed();
            libc::sigaction(signal, null(), &raw mut action);
            (action, libc::sigismember(&raw const action.sa_mask, libc::SIGUSR2))
        };
        assert_eq!((set(&[0; 4], &raw mut back, 8), back), (Ok(0), ignore));
        (action.sa_sigaction, action.sa_flags, is_masked)
    });
    assert_eq!(seen, (libc::SIG_IGN, libc::SA_RESTART, 1));
}

#[test]
fn ppoll_and_pselect6_store_the_remaining_time_only_by_number() {
    let left = both(|| {
        let mut limits = [libc::timespec { tv_sec: 0, tv_nsec: 1_000_000 }; 4];
        let [a, b, c, d] = limits.each_mut().map(std::ptr::from_mut);
        // SAFETY: the timeouts are writable, and there are no descriptors.
        unsafe {
            libc::ppoll(null_mut(), 0, a, null());
            libc::pselect(0, null_mut(), null_mut(), null_mut(), b, null());
            libc::syscall(libc::SYS_ppoll, 0_usize, 0_usize, c, 0_usize, 0_usize);
            libc::syscall(libc::SYS_pselect6, 0, 0_usize, 0_usize, 0_usize, d, 0_usize);
        }
        limits.map(|limit| limit.tv_nsec)
    });
    assert_eq!(left, [1_000_000, 1_000_000, 0, 0]);
}

#[test]
fn signal_masks_must_have_the_size_of_the_kernel() {
    let results = both(|| {
        [8_usize, 128].map(|size| {
            let (mask, mut now) = (&[0_u64; 16], [0_i64; 2]);
            let (now, with_size) = (now.as_mut_ptr(), [mask.as_ptr() as usize, size]);
            // SAFETY: the mask has 128 bytes, the timeout is writable, and there are no descriptors.
            unsafe {
                [
                    checked(libc::syscall(libc::SYS_rt_sigprocmask, libc::SIG_BLOCK, mask, 0_usize, size)),
                    checked(libc::syscall(libc::SYS_ppoll, 0_usize, 0_usize, now, mask, size)),
                    checked(libc::syscall(libc::SYS_pselect6, 0, 0_usize, 0_usize, 0_usize, now, &raw const with_size)),
                ]
            }
        })
    });
    assert_eq!(results, [[Ok(0); 3], [Err(libc::EINVAL); 3]]);
}
