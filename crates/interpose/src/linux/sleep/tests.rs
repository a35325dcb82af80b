//! Each sleep function, in simulated code ("inside"), where no real time passes, and elsewhere ("outside").

use std::process::Command;
use std::ptr;
use std::thread;
use std::time::{Duration, Instant};

use libc::timespec;

use super::super::super::testing::{set_monotonic, set_realtime, simulated, take_sleeps};
use crate::linux::errno;
use crate::{Hooks, enter, refuse_sleep, take_panic};

const DAY_S: u32 = 86_400;
const DAY_NS: u64 = 86_400 * 1_000_000_000;

static REFUSING: Hooks =
    Hooks { monotonic_ns: || 0, realtime_ns: || 0, fill: |_| (), blocking_sleep: refuse_sleep, hosting: None };

fn span(tv_sec: i64, tv_nsec: i64) -> timespec {
    timespec { tv_sec, tv_nsec }
}

fn nanosleep(request: timespec) -> i32 {
    // SAFETY: the request can be read; the pointer for the remaining time may be null.
    unsafe { libc::nanosleep(&raw const request, ptr::null_mut()) }
}

fn clock_nanosleep(id: libc::clockid_t, flags: i32, request: timespec) -> i32 {
    // SAFETY: the request can be read; the pointer for the remaining time may be null.
    unsafe { libc::clock_nanosleep(id, flags, &raw const request, ptr::null_mut()) }
}

#[test]
fn all_sleep_functions_are_simulated_inside() {
    errno::set(libc::EXDEV);
    let day = || span(i64::from(DAY_S), 0);
    simulated(|| {
        assert_eq!(nanosleep(day()), 0);
        assert_eq!(take_sleeps(), [(DAY_NS, "nanosleep")]);
        assert_eq!(clock_nanosleep(libc::CLOCK_BOOTTIME, 0, day()), 0);
        assert_eq!(take_sleeps(), [(DAY_NS, "clock_nanosleep")]);
        // SAFETY: neither call has a precondition.
        unsafe {
            assert_eq!(libc::usleep(1_000_000 * 60), 0);
            assert_eq!(libc::sleep(DAY_S), 0);
        }
        assert_eq!(take_sleeps(), [(60_000_000_000, "usleep"), (DAY_NS, "sleep")]);
        let start = Instant::now();
        thread::sleep(Duration::from_secs(u64::from(DAY_S)));
        assert_eq!(start.elapsed().as_secs(), u64::from(DAY_S));
        assert_eq!(take_sleeps().len(), 1);
    });
    assert_eq!(errno::get(), libc::EXDEV);
}

#[test]
fn absolute_sleep_lasts_for_the_remaining_time() {
    set_monotonic(3_000_000_000);
    set_realtime(-5);
    simulated(|| {
        let until = |id, s| clock_nanosleep(id, libc::TIMER_ABSTIME, span(s, 0));
        assert_eq!(until(libc::CLOCK_MONOTONIC, 5), 0);
        assert_eq!(until(libc::CLOCK_REALTIME, 1), 0);
        assert_eq!(take_sleeps(), [(2_000_000_000, "clock_nanosleep"), (1_000_000_005, "clock_nanosleep")]);
        assert_eq!(until(libc::CLOCK_MONOTONIC, 1), 0);
        assert_eq!(take_sleeps(), [], "a time in the past causes no sleep");
    });
}

/// Asserts no upper limit, as a real sleep may take longer than requested.
#[test]
fn sleeps_are_real_outside() {
    let start = Instant::now();
    assert_eq!(nanosleep(span(0, 1_000_000)), 0);
    assert_eq!(clock_nanosleep(libc::CLOCK_MONOTONIC, 0, span(0, 1_000_000)), 0);
    // SAFETY: neither call has a precondition.
    unsafe {
        assert_eq!(libc::usleep(1_000), 0);
        assert_eq!(libc::sleep(0), 0);
    }
    thread::sleep(Duration::from_millis(1));
    assert!(start.elapsed() >= Duration::from_millis(4));
    assert_eq!(take_sleeps(), []);
}

#[test]
fn errors_are_the_same_inside_and_outside() {
    let errors = || {
        [span(-1, 0), span(0, -1), span(0, 1_000_000_000)].map(|wrong| {
            errno::set(0);
            let of_clock = clock_nanosleep(libc::CLOCK_MONOTONIC, 0, wrong);
            assert_eq!(errno::get(), 0);
            (of_clock, nanosleep(wrong), errno::get())
        })
    };
    assert_eq!(simulated(errors), [(libc::EINVAL, -1, libc::EINVAL); 3]);
    assert_eq!(errors(), [(libc::EINVAL, -1, libc::EINVAL); 3]);
    assert_eq!(simulated(|| clock_nanosleep(libc::CLOCK_PROCESS_CPUTIME_ID, 0, span(0, 1))), libc::ENOTSUP);
    assert_eq!(take_sleeps(), []);
}

#[test]
fn rejected_sleep_names_the_call_and_its_replacement() {
    let _guard = enter(&REFUSING);
    // SAFETY: the call takes only a number.
    assert_eq!(unsafe { libc::sleep(2) }, 0);
    thread::sleep(Duration::from_secs(3));
    let payload = take_panic().unwrap();
    let message = payload.downcast_ref::<String>().unwrap();
    assert!(message.starts_with("failed to sleep for 2s in `sleep`: "), "{message}");
    assert!(message.contains("await `tumult_sim::time::sleep`"), "{message}");
    assert!(take_panic().is_none(), "only the first rejection is kept");
}

/// Runs this test again in a child process, which loops around a rejected sleep. The child must abort with an
/// explanation.
#[test]
fn loop_around_a_rejected_sleep_aborts() {
    const CHILD: &str = "TUMULT_TEST_OF_REFUSED_SLEEPS";
    if std::env::var_os(CHILD).is_some() {
        let _guard = enter(&REFUSING);
        loop {
            thread::sleep(Duration::from_secs(1));
        }
    }
    let name = thread::current().name().unwrap().to_owned();
    let child =
        Command::new(std::env::current_exe().unwrap()).args(["--exact", &name]).env(CHILD, "1").output().unwrap();
    assert!(!child.status.success());
    let said = String::from_utf8_lossy(&child.stderr) + String::from_utf8_lossy(&child.stdout);
    assert!(
        said.contains("failed to sleep for 1s") && said.contains("times since, without an await: aborting"),
        "{said}"
    );
}
