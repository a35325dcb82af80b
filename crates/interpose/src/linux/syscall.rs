//! libc's `syscall`, which getrandom 0.2, std's futexes and C libraries use.

use std::ffi::{c_int, c_long, c_uint};

use libc::{clockid_t, timespec};

use super::super::hook::{self, Hooks};
use super::real::Real;
use super::{arch, clock, device, entropy, errno, futex, sleep};
use crate::in_original;

type Syscall = unsafe extern "C" fn(c_long, ...) -> c_long;
// SAFETY: the function has this type.
static SYSCALL: Real<Syscall> = unsafe { Real::new(c"syscall") };

/// C declares this function as variadic, which stable Rust cannot define. With six integers it has the same ABI on the
/// supported platforms: System V on x86-64 and Linux on ARM pass integers to variadic and to fixed parameters in the
/// same registers and stack slots, and no system call takes a floating-point number. A parameter that the caller did
/// not pass has the value that its register or stack slot happens to hold (the slot is in the caller's frame). It is
/// passed on unused and the kernel ignores it, as with glibc's own definition.
///
/// # Safety
/// Same as for libc's function.
#[unsafe(no_mangle)]
pub(super) unsafe extern "C" fn syscall(
    number: c_long,
    first: usize,
    second: usize,
    third: usize,
    fourth: usize,
    fifth: usize,
    sixth: usize,
) -> c_long {
    in_original!(
        syscall(number, first, second, third, fourth, fifth, sixth):
            unsafe extern "C" fn(c_long, usize, usize, usize, usize, usize, usize) -> c_long
    );
    let arguments = [first, second, third, fourth, fifth, sixth];
    // SAFETY: each of the three ways takes the arguments of the system call, whose contract the caller keeps.
    unsafe {
        match hook::current() {
            Some(Hooks { hosting: Some(hosting), .. }) => (hosting.syscall)(number, arguments),
            Some(hooks) => answer_native(hooks, number, arguments).unwrap_or_else(|| real_syscall(number, arguments)),
            None => real_syscall(number, arguments),
        }
    }
}

/// Handles a system call like libc's `syscall` on this thread.
///
/// # Safety
/// Same as for the system call.
pub unsafe fn answered(number: c_long, [a, b, c, d, e, f]: [usize; 6]) -> c_long {
    // SAFETY: the arguments keep the contract of the system call, which is all that `syscall` requires.
    unsafe { syscall(number, a, b, c, d, e, f) }
}

/// Returns the address of the real function.
pub fn address() -> Option<usize> {
    SYSCALL.get().map(|real| real as *const () as usize)
}

/// Makes a real system call.
///
/// # Safety
/// Same as for the system call.
pub unsafe fn real_syscall(number: c_long, [a, b, c, d, e, f]: [usize; 6]) -> c_long {
    let Some(real) = SYSCALL.get() else { return -1 };
    // SAFETY: the arguments keep the contract of the system call, and the kernel ignores those that it lacks.
    unsafe { real(number, a, b, c, d, e, f) }
}

/// Simulates a system call of a native process: clocks, sleeps and randomness. Returns `None` for those that the kernel
/// must handle. Narrow arguments are truncated to their width, since the upper bits of a register are undefined.
///
/// # Safety
/// Same as for the system call.
unsafe fn answer_native(hooks: &Hooks, number: c_long, [a, b, c, d, ..]: [usize; 6]) -> Option<c_long> {
    // SAFETY: each function has the parameters of its system call, in the same order and with the same contract.
    Some(unsafe {
        match number {
            libc::SYS_getrandom => entropy::getrandom(a as _, b, c as c_uint) as c_long,
            libc::SYS_clock_gettime => clock::clock_gettime(a as clockid_t, b as _).into(),
            libc::SYS_gettimeofday => clock::gettimeofday(a as _, b as _).into(),
            _ if Some(number) == arch::SYS_TIME => clock::time(a as _),
            libc::SYS_read => device::read(a as c_int, b as _, c) as c_long,
            libc::SYS_readv => device::readv(a as c_int, b as _, c as c_int) as c_long,
            libc::SYS_nanosleep => sleep::nanosleep(a as _, b as _).into(),
            libc::SYS_clock_nanosleep => match sleep::clock_nanosleep(a as clockid_t, b as c_int, c as _, d as _) {
                0 => 0,
                error => errno::fail(error),
            },
            libc::SYS_futex => {
                return futex::wait(hooks, a as _, b as c_int, c as u32, d as *const timespec);
            }
            _ => return None,
        }
    })
}

#[cfg(test)]
mod tests {
    use std::ptr;

    use libc::{c_long, timespec, timeval};

    use super::super::super::testing::{set_entropy, set_monotonic, set_realtime, simulated, take_sleeps};
    use crate::linux::{arch, errno};

    fn getrandom() -> (c_long, [u8; 4]) {
        let mut bytes = [0_u8; 4];
        // SAFETY: four bytes can be written.
        (unsafe { libc::syscall(libc::SYS_getrandom, bytes.as_mut_ptr(), 4_usize, 0_u32) }, bytes)
    }

    fn monotonic() -> (c_long, i64, i64) {
        let mut now = timespec { tv_sec: 0, tv_nsec: 0 };
        // SAFETY: the time can be written.
        let got = unsafe { libc::syscall(libc::SYS_clock_gettime, libc::CLOCK_MONOTONIC, &raw mut now) };
        (got, now.tv_sec, now.tv_nsec)
    }

    #[test]
    fn entropy_and_clocks_are_simulated_inside_and_real_outside() {
        set_entropy(5);
        set_monotonic(3_000_000_007);
        assert_eq!(simulated(getrandom), (4, [5, 6, 7, 8]));
        assert_eq!(simulated(monotonic), (0, 3, 7));
        let drawn: Vec<_> = (0..4).map(|_| getrandom().1).collect();
        assert!(drawn.windows(2).any(|two| two[0] != two[1]));
        assert_ne!(monotonic(), (0, 3, 7));
    }

    #[test]
    fn calendar_time_and_the_random_device_are_simulated_inside() {
        set_realtime(9_000_001_000);
        set_entropy(5);
        let (mut now, mut bytes) = (timeval { tv_sec: 0, tv_usec: 0 }, [0_u8; 2]);
        let device = std::fs::File::open("/dev/urandom").unwrap();
        let fd = std::os::fd::AsRawFd::as_raw_fd(&device);
        // SAFETY: time and bytes can be written.
        simulated(|| unsafe {
            assert_eq!(libc::syscall(libc::SYS_gettimeofday, &raw mut now, ptr::null_mut::<u8>()), 0);
            assert_eq!(libc::syscall(libc::SYS_read, fd, bytes.as_mut_ptr(), 2_usize), 2);
            if let Some(time) = arch::SYS_TIME {
                assert_eq!(libc::syscall(time, ptr::null_mut::<i64>()), 9);
            }
        });
        assert_eq!((now.tv_sec, now.tv_usec, bytes), (9, 1, [5, 6]));
    }

    #[test]
    fn sleep_syscalls_are_simulated_and_set_errno() {
        let hour = timespec { tv_sec: 3_600, tv_nsec: 0 };
        let sleep = |clock: libc::clockid_t| {
            let rest = ptr::null_mut::<timespec>();
            // SAFETY: the time can be read.
            unsafe { libc::syscall(libc::SYS_clock_nanosleep, clock, 0, &raw const hour, rest) }
        };
        simulated(|| {
            assert_eq!(sleep(libc::CLOCK_MONOTONIC), 0);
            assert_eq!(take_sleeps(), [(3_600_000_000_000, "clock_nanosleep")]);
            // SAFETY: the time can be read.
            assert_eq!(unsafe { libc::syscall(libc::SYS_nanosleep, &raw const hour, ptr::null_mut::<timespec>()) }, 0);
            assert_eq!(take_sleeps(), [(3_600_000_000_000, "nanosleep")]);
            assert_eq!((sleep(libc::CLOCK_THREAD_CPUTIME_ID), errno::get()), (-1, libc::ENOTSUP));
        });
    }

    #[test]
    fn other_syscalls_reach_the_kernel_inside_and_outside() {
        // SAFETY: neither call has a precondition; the descriptor is invalid.
        let calls = || unsafe { (libc::syscall(libc::SYS_getpid), libc::syscall(libc::SYS_close, -1), errno::get()) };
        let expected = (c_long::from(std::process::id()), -1, libc::EBADF);
        assert_eq!((simulated(calls), calls()), (expected, expected));
    }

    /// Uses a call with six arguments. On x86-64, `syscall` gets the last one on the stack: here, the file offset of a
    /// mapping (64 KiB, a multiple of every page size).
    #[test]
    fn syscall_passes_all_six_arguments() {
        let path = std::env::temp_dir().join(format!("tumult-syscall-{}", std::process::id()));
        std::fs::write(&path, [vec![1; 65_536], vec![2; 65_536]].concat()).unwrap();
        let file = std::fs::File::open(&path).unwrap();
        std::fs::remove_file(&path).unwrap();
        let fd = std::os::fd::AsRawFd::as_raw_fd(&file);
        let first = || {
            let none = ptr::null_mut::<u8>();
            // SAFETY: a fresh mapping of a file that is long enough, read once and removed.
            unsafe {
                let page =
                    libc::syscall(libc::SYS_mmap, none, 4096_usize, libc::PROT_READ, libc::MAP_PRIVATE, fd, 65_536_i64);
                assert_ne!(page, -1);
                let byte = *(page as *const u8);
                libc::munmap(page as *mut _, 4096);
                byte
            }
        };
        assert_eq!((simulated(first), first()), (2, 2));
    }
}
