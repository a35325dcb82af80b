//! `read` and `readv`, defined for `/dev/urandom` and `/dev/random`.
//!
//! The descriptor refers to the real device, so opening, duplicating and closing need no definitions here. Each read by
//! simulated code checks the device number of the descriptor, which costs an `fstat`; other reads cost nothing extra.

use std::ffi::{c_int, c_void};
use std::mem::MaybeUninit;

use libc::iovec;

use super::super::hook;
use super::entropy;
use super::errno;
use super::real::Real;
use crate::in_original;

type Read = unsafe extern "C" fn(c_int, *mut c_void, usize) -> isize;
// SAFETY: `Read` is the C signature of `read`.
static READ: Real<Read> = unsafe { Real::new(c"read") };

/// # Safety
/// Same as for libc's function.
#[unsafe(no_mangle)]
pub(super) unsafe extern "C" fn read(fd: c_int, into: *mut c_void, len: usize) -> isize {
    in_original!(read(fd, into, len): Read);
    if let Some(hooks) = hook::current() {
        if let Some(hosting) = hooks.hosting {
            // SAFETY: the system call has the parameters and the contract of this function.
            return unsafe { (hosting.syscall)(libc::SYS_read, [fd as usize, into as usize, len, 0, 0, 0]) } as isize;
        }
        if is_random(fd) {
            // SAFETY: the caller of `read` passes a buffer of `len` bytes.
            return unsafe { entropy::fill(hooks, into.cast(), len) };
        }
    }
    let Some(real) = READ.get() else { return -1 };
    // SAFETY: glibc's `read` gets the caller's own arguments, and has the same contract.
    unsafe { real(fd, into, len) }
}

type Readv = unsafe extern "C" fn(c_int, *const iovec, c_int) -> isize;
// SAFETY: `Readv` is the C signature of `readv`.
static READV: Real<Readv> = unsafe { Real::new(c"readv") };

/// # Safety
/// Same as for libc's function.
#[unsafe(no_mangle)]
pub(super) unsafe extern "C" fn readv(fd: c_int, parts: *const iovec, count: c_int) -> isize {
    in_original!(readv(fd, parts, count): Readv);
    if let Some(hosting) = hook::current().and_then(|hooks| hooks.hosting) {
        // SAFETY: the system call has the parameters and the contract of this function.
        return unsafe { (hosting.syscall)(libc::SYS_readv, [fd as usize, parts as usize, count as usize, 0, 0, 0]) }
            as isize;
    }
    if let Some(hooks) = hook::current()
        && is_random(fd)
    {
        let mut filled = 0;
        for number in 0..usize::try_from(count).unwrap_or(0) {
            // SAFETY: the caller of `readv` passes `count` parts, each with a writable buffer.
            let got = unsafe {
                let part = &*parts.add(number);
                entropy::fill(hooks, part.iov_base.cast(), part.iov_len)
            };
            if got < 0 {
                return if filled > 0 { filled } else { got };
            }
            filled += got;
        }
        return filled;
    }
    let Some(real) = READV.get() else { return -1 };
    // SAFETY: glibc's `readv` gets the caller's own arguments, and has the same contract.
    unsafe { real(fd, parts, count) }
}

/// Returns whether `fd` is a random device. Linux fixes the device numbers: 1, 8 is `random` and 1, 9 is `urandom`,
/// wherever they are mounted.
fn is_random(fd: c_int) -> bool {
    let mut stat = MaybeUninit::<libc::stat>::uninit();
    // SAFETY: the buffer has the type that the call expects.
    if errno::preserved(|| unsafe { libc::fstat(fd, stat.as_mut_ptr()) }) != 0 {
        return false;
    }
    // SAFETY: the call succeeded, so it filled the buffer.
    let stat = unsafe { stat.assume_init() };
    let device = (libc::major(stat.st_rdev), libc::minor(stat.st_rdev));
    stat.st_mode & libc::S_IFMT == libc::S_IFCHR && matches!(device, (1, 8 | 9))
}

#[cfg(test)]
mod tests {
    use std::fs::File;
    use std::io::{IoSliceMut, Read};

    use super::super::super::testing::{set_entropy, simulated};
    use crate::linux::errno;

    fn draw(path: &str) -> [u8; 8] {
        let mut bytes = [0; 8];
        File::open(path).unwrap().read_exact(&mut bytes).unwrap();
        bytes
    }

    #[test]
    fn the_random_devices_are_simulated_inside_and_real_outside() {
        for path in ["/dev/urandom", "/dev/random"] {
            set_entropy(5);
            assert_eq!(simulated(|| draw(path)), [5, 6, 7, 8, 9, 10, 11, 12]);
            assert_ne!(draw(path), draw(path));
        }
    }

    #[test]
    fn duplicated_descriptor_of_a_random_device_is_simulated() {
        let mut copy = File::open("/dev/urandom").unwrap().try_clone().unwrap();
        let (mut one, mut two) = ([0; 2], [0; 3]);
        set_entropy(5);
        let parts = &mut [IoSliceMut::new(&mut one), IoSliceMut::new(&mut two)];
        assert_eq!(simulated(|| copy.read_vectored(parts)).unwrap(), 5);
        assert_eq!((one, two), ([5, 6], [7, 8, 9]));
        let parts = &mut [IoSliceMut::new(&mut one), IoSliceMut::new(&mut two)];
        assert_eq!(copy.read_vectored(parts).unwrap(), 5);
        assert_ne!((one, two), ([5, 6], [7, 8, 9]));
    }

    #[test]
    fn reads_from_other_descriptors_are_real() {
        set_entropy(5);
        assert_eq!(simulated(|| draw("/dev/zero")), [0; 8]);
        let manifest = concat!(env!("CARGO_MANIFEST_DIR"), "/Cargo.toml");
        assert!(simulated(|| std::fs::read_to_string(manifest)).unwrap().contains("tumult-interpose"));
        let mut byte = 0_u8;
        // SAFETY: one byte can be written; the descriptor is invalid.
        let got = simulated(|| (unsafe { libc::read(-1, (&raw mut byte).cast(), 1) }, errno::get()));
        assert_eq!(got, (-1, libc::EBADF));
    }
}
