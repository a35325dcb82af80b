//! timerfd and the timeouts of waits: exact to the nanosecond in the simulation, and equal to the real system at a
//! coarse scale.

use std::ffi::c_int;
use std::thread::sleep;
use std::time::{Duration, Instant};

use libc::{CLOCK_MONOTONIC, CLOCK_REALTIME, EPOLLET, EPOLLIN, TFD_NONBLOCK, TFD_TIMER_ABSTIME, itimerspec, timespec};

use super::os::{Epoll, both, count, result, timed};
use super::threads::alone;

const MS: i64 = 1_000_000;

fn time(ns: i64) -> timespec {
    timespec { tv_sec: ns / 1_000_000_000, tv_nsec: ns % 1_000_000_000 }
}

fn ns(time: timespec) -> i64 {
    time.tv_sec * 1_000_000_000 + time.tv_nsec
}

fn timer(clock: c_int, flags: c_int) -> c_int {
    // SAFETY: the function has no precondition.
    result(unsafe { libc::timerfd_create(clock, flags) }).unwrap()
}

/// Sets the timer and returns its previous setting.
fn set(fd: c_int, flags: c_int, value: i64, every: i64) -> Result<(i64, i64), c_int> {
    let (to, mut before) = (setting(value, every), setting(0, 0));
    // SAFETY: both pointers are valid.
    result(unsafe { libc::timerfd_settime(fd, flags, &raw const to, &raw mut before) })?;
    Ok((ns(before.it_value), ns(before.it_interval)))
}

fn setting(value: i64, every: i64) -> itimerspec {
    itimerspec { it_value: time(value), it_interval: time(every) }
}

fn get(fd: c_int) -> (i64, i64) {
    let mut now = setting(0, 0);
    // SAFETY: the pointer is valid for writes.
    result(unsafe { libc::timerfd_gettime(fd, &raw mut now) }).unwrap();
    (ns(now.it_value), ns(now.it_interval))
}

fn now(clock: c_int) -> i64 {
    let mut now = time(0);
    // SAFETY: the pointer is valid for writes.
    unsafe { libc::clock_gettime(clock, &raw mut now) };
    ns(now)
}

/// Sets a periodic timer that expires first at `first`, and checks the number of expirations after each sleep. The clock is
/// read before and after the timer, because a real thread can be late at any point.
fn assert_counts_intervals(clock: c_int, first: i64, every: i64, sleeps: &[u64]) {
    let fd = timer(clock, 0);
    set(fd, TFD_TIMER_ABSTIME, first, every).unwrap();
    let due = || (now(clock) - first) / every + 1;
    let mut total = 0;
    for &ms in sleeps {
        sleep(Duration::from_millis(ms));
        let least = due();
        total += count(fd).unwrap() as i64;
        assert!((least..=due()).contains(&total), "{total} expirations, at least {least} were due");
        let (left, interval) = get(fd);
        assert!((0..=every).contains(&left) && interval == every, "{left} {interval}");
    }
}

#[test]
fn timerfd_expires_once_or_periodically() {
    both(|| {
        let fd = timer(CLOCK_MONOTONIC, TFD_NONBLOCK);
        let mut seen = vec![count(fd)];
        let (begun, hour) = (now(CLOCK_MONOTONIC), 3_600_000 * MS);
        set(fd, 0, hour, 200 * MS).unwrap();
        seen.push(count(fd));
        let before = set(fd, 0, 20 * MS, 0).unwrap();
        let least_left = hour - (now(CLOCK_MONOTONIC) - begun);
        assert!((least_left..=hour).contains(&before.0) && before.1 == 200 * MS, "{before:?}");
        sleep(Duration::from_millis(30));
        seen.extend([count(fd), count(fd)]);
        assert_eq!(get(fd), (0, 0));
        set(fd, 0, 20 * MS, 20 * MS).unwrap();
        set(fd, 0, 0, 0).unwrap();
        sleep(Duration::from_millis(30));
        seen.push(count(fd));
        assert_counts_intervals(CLOCK_MONOTONIC, now(CLOCK_MONOTONIC) + 20 * MS, 200 * MS, &[330, 420]);
        seen
    });
}

#[test]
fn absolute_timer_uses_its_own_clock() {
    both(|| {
        let mut seen = vec![];
        for clock in [CLOCK_MONOTONIC, CLOCK_REALTIME] {
            let fd = timer(clock, 0);
            let expiry = now(clock) + 25 * MS;
            set(fd, TFD_TIMER_ABSTIME, expiry, 0).unwrap();
            seen.push((count(fd), now(clock) >= expiry));
            // An expiry in the past fires immediately and counts every missed interval.
            sleep(Duration::from_millis(500));
            assert_counts_intervals(clock, now(clock) - 450 * MS, 100 * MS, &[0]);
        }
        seen
    });
}

#[test]
fn timer_expiry_wakes_epoll_wait_and_is_an_edge_after_a_read() {
    both(|| {
        let (epoll, fd) = (Epoll::new(), timer(CLOCK_MONOTONIC, TFD_NONBLOCK));
        epoll.add(fd, EPOLLIN | EPOLLET, 3);
        let mut seen = vec![epoll.wait(4, 10)];
        set(fd, 0, 20 * MS, 200 * MS).unwrap();
        let ((), took) = timed(|| {
            seen.push(epoll.wait(4, 10_000));
            // Without a read, the next expiry is not an edge.
            seen.push(epoll.wait(4, 300));
            seen.push(vec![(count(fd).unwrap(), 0)]);
            seen.extend([epoll.wait(4, 10_000), epoll.wait(4, 10)]);
        });
        assert!(took >= Duration::from_millis(320), "{took:?}");
        (seen, count(fd))
    });
}

#[test]
fn invalid_calls_return_the_errno_of_linux() {
    both(|| {
        let fd = timer(CLOCK_MONOTONIC, 0);
        let (other, mut into) = (super::os::eventfd(0, 0), setting(0, 0));
        // SAFETY: null pointers are rejected.
        let null = unsafe {
            [
                result(libc::timerfd_create(99, 0)),
                result(libc::timerfd_create(CLOCK_MONOTONIC, 7)),
                result(libc::timerfd_settime(fd, 0, std::ptr::null(), std::ptr::null_mut())),
                result(libc::timerfd_gettime(other, &raw mut into)),
                result(libc::timerfd_gettime(-1, &raw mut into)),
            ]
        };
        let wrong = [set(fd, 0, -1, 0), set(fd, 16, 1, 0), set(other, 0, 1, 0), set(-1, 0, 1, 0)];
        (null, wrong)
    });
}

#[test]
fn simulated_timer_is_exact() {
    let (took, _) = alone(1, || {
        let fd = timer(CLOCK_MONOTONIC, 0);
        let mut all = vec![];
        for span in [1, 999, 1_000_001, 7_000_000_003] {
            let begun = now(CLOCK_MONOTONIC);
            set(fd, 0, span, 0).unwrap();
            count(fd).unwrap();
            all.push(now(CLOCK_MONOTONIC) - begun - span);
        }
        all
    });
    assert_eq!(took, [0; 4]);
}

/// As on Linux, a wait never ends early, whether its timeout is in milliseconds or in nanoseconds.
#[test]
fn simulated_wait_lasts_exactly_its_timeout() {
    let (all, _) = alone(1, || {
        let epoll = Epoll::new();
        let mut all = vec![timed(|| epoll.wait(1, 17)).1];
        let span = time(1_234_567);
        let mut event = libc::epoll_event { events: 0, u64: 0 };
        // SAFETY: the pointers are valid, and there are no descriptors.
        unsafe {
            all.push(timed(|| libc::epoll_pwait2(epoll.0, &raw mut event, 1, &raw const span, std::ptr::null())).1);
            all.push(timed(|| libc::poll(std::ptr::null_mut(), 0, 5)).1);
            all.push(timed(|| libc::ppoll(std::ptr::null_mut(), 0, &raw const span, std::ptr::null())).1);
        }
        all
    });
    assert_eq!(all, [17_000_000, 1_234_567, 5_000_000, 1_234_567].map(Duration::from_nanos));
}

#[test]
fn a_busy_wait_for_a_timer_ends() {
    let (polls, _) = alone(1, || {
        let (epoll, fd) = (Epoll::new(), timer(CLOCK_MONOTONIC, TFD_NONBLOCK));
        epoll.add(fd, EPOLLIN, 1);
        set(fd, 0, 5 * MS, 0).unwrap();
        let begun = Instant::now();
        let polls = (0..1_000_000).take_while(|_| epoll.now().is_empty()).count();
        assert!(begun.elapsed() >= Duration::from_millis(5));
        polls
    });
    assert!(polls > 64, "{polls}");
}

#[test]
fn alarm_arrives_at_a_signalfd_after_its_time() {
    let received = || {
        // SAFETY: all zeros are an empty set, which outlives the calls.
        let (fd, replaced) = unsafe {
            let mut set = std::mem::zeroed();
            libc::sigaddset(&raw mut set, libc::SIGALRM);
            libc::sigprocmask(libc::SIG_BLOCK, &raw const set, std::ptr::null_mut());
            (libc::signalfd(-1, &raw const set, 0), [libc::alarm(9), libc::alarm(5)])
        };
        let (info, waited) = timed(|| super::os::read(fd, 128).unwrap());
        (replaced, i32::from(info[0]), waited.as_secs_f64().round() as u64)
    };
    assert_eq!(super::threads::alone(1, received).0, ([0, 9], libc::SIGALRM, 5));
}
