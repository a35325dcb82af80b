//! Calls that the simulation does not support: they fail the run with the name of the call and have no effect.

use std::ffi::{c_char, c_int};
use std::process::Command;

use tumult_sim::process::program;
use tumult_sim::{Cause, Sim};

unsafe extern "C" {
    fn dprintf(fd: c_int, format: *const c_char, ...) -> c_int;
}

/// Returns the message with which the run of `main` fails.
fn refused(main: impl Fn() + 'static) -> String {
    let mut sim = Sim::new(1);
    sim.client("main", program(main));
    let failure = sim.try_run().unwrap_err();
    assert_eq!(failure.process.as_deref(), Some("main"));
    match failure.cause {
        Cause::Error { message } => message,
        other => panic!("unexpected cause: {other:?}"),
    }
}

#[test]
fn fork_and_other_unsupported_calls_are_rejected() {
    // SAFETY: the call is rejected without an effect.
    let fork = refused(|| _ = unsafe { libc::fork() });
    // SAFETY: as above.
    let cancel = refused(|| _ = unsafe { libc::pthread_cancel(libc::pthread_self()) });
    assert!(fork.contains("`fork`") && cancel.contains("`pthread_cancel`"));
}

#[test]
fn time_zones_other_than_utc_are_rejected_outside_of_a_search() {
    static EPOCH: libc::time_t = 0;
    let hour = || {
        // SAFETY: all zeros are a valid value, and both objects outlive the call.
        unsafe {
            let mut fields: libc::tm = std::mem::zeroed();
            libc::localtime_r(&raw const EPOCH, &raw mut fields);
            fields.tm_hour
        }
    };
    let mut sim = Sim::new(1);
    sim.client("main", program(hour).env("TZ", "Europe/Berlin"));
    let failure = sim.try_run().unwrap_err();
    assert!(format!("{failure:?}").contains("`localtime_r` in another time zone than UTC"), "{failure:?}");
    let mut sim = Sim::new(1);
    let main = sim.client("main", program(hour));
    assert_eq!(sim.run().output::<i32>(main), Some(&0));
}

#[test]
fn other_programs_start_outside_a_simulation() {
    assert!(Command::new("true").status().unwrap().success());
}

#[test]
fn refusal_names_an_alternative() {
    let message = refused(|| {
        // SAFETY: the call is rejected without an effect.
        unsafe { libc::execl(c"/bin/true".as_ptr(), c"true".as_ptr(), std::ptr::null::<c_char>()) };
    });
    assert!(message.contains("`execl`") && message.contains("`process::program`"), "{message}");
    // SAFETY: as above.
    let message = refused(|| _ = unsafe { dprintf(1, c"%d %f".as_ptr(), 1, 2.0) });
    assert!(message.contains("`dprintf`") && message.contains("`snprintf`"), "{message}");
}

#[test]
fn functions_with_a_fixed_answer_pass_their_arguments_on_real_threads() {
    let pipe = super::os::pipe(0);
    // SAFETY: the format matches the arguments, which need integer and floating-point registers and the stack.
    let written = unsafe { dprintf(pipe[1], c"%d%d%d%d%d%d%.1f%.1f".as_ptr(), 1, 2, 3, 4, 5, 6, 7.5, 8.5) };
    assert_eq!((written, super::os::read(pipe[0], 99)), (12, Ok(b"1234567.58.5".to_vec())));
    pipe.map(super::os::close);
}

#[test]
fn missing_features_return_the_errors_of_linux() {
    let errors = || {
        let error = |result: i64| (result, std::io::Error::last_os_error().raw_os_error());
        let mut path = [0_u64; 4];
        // SAFETY: the arguments are valid, and the calls have no effect.
        unsafe {
            [
                error(libc::syscall(libc::SYS_io_uring_setup, 8, path.as_mut_ptr())),
                error(libc::clock_settime(libc::CLOCK_REALTIME, &libc::timespec { tv_sec: 0, tv_nsec: -1 }).into()),
                error(libc::setresuid(1, 1, 1).into()),
                error(libc::getxattr(c"/tmp".as_ptr(), c"security.x".as_ptr(), path.as_mut_ptr().cast(), 8) as i64),
                error(libc::waitpid(-1, std::ptr::null_mut(), libc::WNOHANG).into()),
                error(libc::mount(c"a".as_ptr(), c"/tmp".as_ptr(), c"ext4".as_ptr(), 0, std::ptr::null()).into()),
                error(libc::tcgetpgrp(1).into()),
            ]
        }
    };
    let expected = [libc::ENOSYS, libc::EPERM, libc::EPERM, libc::ENOTSUP, libc::ECHILD, libc::EPERM, libc::ENOTTY];
    assert_eq!(super::threads::alone(1, errors).0, expected.map(|number| (-1, Some(number))));
}

/// Stands for a C library that defines a function of a newer glibc itself.
#[unsafe(no_mangle)]
extern "C" fn sched_setattr() -> libc::c_int {
    7
}

#[test]
fn functions_of_a_newer_glibc_reach_no_real_file_and_give_way_to_those_of_the_program() {
    unsafe extern "C" {
        fn openat2(from: libc::c_int, path: *const libc::c_char, how: &[u64; 3], len: usize) -> libc::c_int;
    }
    let calls = || {
        // SAFETY: the path is a literal, and zeros open it for reading.
        let opened = unsafe { openat2(libc::AT_FDCWD, c"/".as_ptr(), &[0; 3], 24) };
        (super::os::result(opened).err(), sched_setattr())
    };
    assert_eq!(super::threads::alone(1, calls).0, (Some(libc::ENOSYS), 7));
}
