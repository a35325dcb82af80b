//! Threads that wait in loops let virtual time pass, and work that ends by itself takes none.

use std::future::poll_fn;
use std::hint::{black_box, spin_loop};
use std::net::UdpSocket;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Condvar, Mutex};
use std::task::Poll;
use std::thread::{self, scope, sleep};
use std::time::{Duration, Instant};

use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::{Config, RngAlgorithm, TestRng, TestRunner};
use tokio::runtime::Builder;
use tumult_sim::process::program;
use tumult_sim::{Cause, Sim, SimConfig};

use crate::threads::alone;

/// The way in which a loop learns that its wait is over.
#[derive(Clone, Copy, Debug)]
enum Condition {
    Flag,
    /// The last one of several flags.
    Flags,
    Mutex,
    Socket,
    Clock,
}

/// The other steps of each round.
#[derive(Clone, Copy, Debug)]
enum Work {
    Nothing,
    Pause,
    InnerLoop,
    Count,
    Hash,
    Allocate,
    Call,
    ReadClock,
    Yield,
}

/// The code that repeats the rounds.
#[derive(Clone, Copy, Debug)]
enum Driver {
    Loop,
    TwoLoops,
    /// Two threads make the rounds in turns, and wake each other.
    Turns,
    YieldingTask,
    /// A future that wakes itself, on a multi-threaded runtime.
    SelfWaking,
}

const CONDITIONS: [Condition; 5] =
    [Condition::Flag, Condition::Flags, Condition::Mutex, Condition::Socket, Condition::Clock];
const WORKS: [Work; 9] = {
    use Work::{Allocate, Call, Count, Hash, InnerLoop, Nothing, Pause, ReadClock, Yield};
    [Nothing, Pause, InnerLoop, Count, Hash, Allocate, Call, ReadClock, Yield]
};
const DRIVERS: [Driver; 5] = [Driver::Loop, Driver::TwoLoops, Driver::Turns, Driver::YieldingTask, Driver::SelfWaking];

impl Work {
    fn perform(self, state: &mut u64) {
        match self {
            Self::Nothing => {}
            Self::Pause => spin_loop(),
            Self::InnerLoop => (0..20).for_each(|n| _ = black_box(n)),
            Self::Count => *state += 1,
            Self::Hash => *state = black_box(state.wrapping_mul(0x9e37_79b9).rotate_left(7) ^ 1),
            Self::Allocate => drop(black_box(Box::new(*state))),
            Self::Call => _ = black_box(std::process::id()),
            Self::ReadClock => _ = black_box(Instant::now()),
            Self::Yield => thread::yield_now(),
        }
    }
}

impl Driver {
    /// Calls `round` until it returns true.
    fn repeat(self, round: &(impl Fn(&mut u64) -> bool + Sync)) {
        let mut state = 0;
        match self {
            Self::Loop => while !round(&mut state) {},
            Self::TwoLoops => scope(|threads| {
                threads.spawn(|| Self::Loop.repeat(round));
                Self::Loop.repeat(round);
            }),
            Self::Turns => {
                let (turn, changed) = (Mutex::new(Some(false)), Condvar::new());
                let play = |me: bool| {
                    let (mut state, mut turn) = (0, turn.lock().unwrap());
                    while let Some(next) = *turn {
                        if next == me {
                            *turn = (!round(&mut state)).then_some(!me);
                            changed.notify_one();
                        } else {
                            turn = changed.wait(turn).unwrap();
                        }
                    }
                };
                scope(|threads| {
                    threads.spawn(|| play(true));
                    play(false);
                });
            }
            Self::YieldingTask => Builder::new_current_thread().enable_all().build().unwrap().block_on(async {
                while !round(&mut state) {
                    tokio::task::yield_now().await;
                }
            }),
            Self::SelfWaking => {
                let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build().unwrap();
                runtime.block_on(poll_fn(|context| {
                    context.waker().wake_by_ref();
                    if round(&mut state) { Poll::Ready(()) } else { Poll::Pending }
                }));
            }
        }
    }
}

/// Waits in a loop for something that happens after `wait`, and returns the duration of the loop.
fn wait_in_loop(driver: Driver, condition: Condition, work: Work, wait: Duration) -> Duration {
    let (flags, guarded) = ([const { AtomicBool::new(false) }; 3], Mutex::new(false));
    let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
    socket.set_nonblocking(true).unwrap();
    let begun = Instant::now();
    let round = |state: &mut u64| {
        work.perform(state);
        match condition {
            Condition::Flag => flags[2].load(Ordering::Acquire),
            Condition::Flags => flags.iter().any(|flag| flag.load(Ordering::Acquire)),
            Condition::Mutex => *guarded.lock().unwrap(),
            Condition::Socket => socket.peek_from(&mut [0]).is_ok(),
            Condition::Clock => begun.elapsed() >= wait,
        }
    };
    scope(|threads| {
        threads.spawn(|| {
            sleep(wait);
            flags[2].store(true, Ordering::Release);
            *guarded.lock().unwrap() = true;
            socket.send_to(b"x", socket.local_addr().unwrap()).unwrap();
        });
        driver.repeat(&round);
        begun.elapsed()
    })
}

/// `PROPTEST_CASES` sets the number of loops, and `--nocapture` shows the real time of each.
#[test]
fn wait_loops_end_within_a_fifth_of_their_wait() {
    let cases = std::env::var("PROPTEST_CASES").map_or(30, |cases| cases.parse().unwrap());
    let config = Config { cases, max_shrink_iters: 0, failure_persistence: None, ..Config::default() };
    let loops = (select(&DRIVERS), select(&CONDITIONS), select(&WORKS), 2..=200_u64, any::<u64>());
    let mut runner = TestRunner::new_with_rng(config, TestRng::deterministic_rng(RngAlgorithm::ChaCha));
    let result = runner.run(&loops, |(driver, condition, work, wait_ms, seed)| {
        let (wait, begun) = (Duration::from_millis(wait_ms), Instant::now());
        let (took, trace) = alone(seed, move || wait_in_loop(driver, condition, work, wait));
        println!(
            "{:>6} ms of real time: {driver:?} {condition:?} {work:?} {wait:?} {took:?}",
            begun.elapsed().as_millis()
        );
        prop_assert!(took >= wait && took <= wait + wait / 5, "{took:?}");
        prop_assert_eq!(alone(seed, move || wait_in_loop(driver, condition, work, wait)), (took, trace));
        Ok(())
    });
    result.unwrap();
}

/// Each computation is long enough for several requests of the watchdog, and resembles a wait in some way.
#[test]
#[expect(clippy::missing_spin_loop, reason = "the last loop is no wait")]
fn computations_that_end_take_no_time() {
    let computations: [fn(); 5] = [
        || (0..3_000_000).for_each(|n| _ = black_box(n)),
        || (0..1_000_000).for_each(|_| spin_loop()),
        || (0..3_000_000_u64 << 12).step_by(1 << 12).for_each(|n| _ = black_box(n)),
        || _ = black_box(black_box(vec![1_u8; 4 << 20]).iter().position(|byte| *byte == 0)),
        || {
            let (cancelled, done) = (AtomicBool::new(false), AtomicU64::new(0));
            while !cancelled.load(Ordering::Acquire) && done.fetch_add(1, Ordering::Relaxed) < 2_000_000 {}
        },
    ];
    for (number, compute) in computations.into_iter().enumerate() {
        let (took, _) = alone(1, move || {
            thread::spawn(|| sleep(Duration::from_secs(1)));
            let begun = Instant::now();
            compute();
            begun.elapsed()
        });
        assert_eq!(took, Duration::ZERO, "computation {number}");
    }
}

#[test]
fn calls_are_free_up_to_the_limit_and_then_take_a_microsecond() {
    let duration_of = |calls: u32| {
        let (took, _) = alone(1, move || {
            let begun = Instant::now();
            (0..calls).for_each(|_| _ = black_box(std::process::id()));
            begun.elapsed()
        });
        took
    };
    assert_eq!(duration_of(99_000), Duration::ZERO);
    assert_eq!(duration_of(1_100_500).as_millis(), 1_000);
}

#[test]
fn endless_calls_are_a_stall_of_their_process() {
    let mut sim = Sim::with_config(SimConfig { microstep_limit: 100, ..SimConfig::default() });
    let calls = || while black_box(std::process::id()) > 0 {};
    sim.client("caller", program(calls));
    let failure = sim.try_run().unwrap_err();
    assert!(matches!(failure.cause, Cause::Stall { .. }), "{failure}");
    let text = failure.to_string();
    assert!(text.contains("caller is busy") && text.contains("tests/tests/hosted/busy.rs:"), "{failure}");
}

#[test]
fn spinning_threads_take_turns_without_delay() {
    let (took, _) = alone(1, || {
        let (turn, begun) = (AtomicU64::new(0), Instant::now());
        let play = |first: u64| {
            for mine in (first..200).step_by(2) {
                #[expect(clippy::missing_spin_loop, reason = "the loop gives no hint")]
                while turn.load(Ordering::Acquire) != mine {}
                turn.store(mine + 1, Ordering::Release);
            }
        };
        scope(|threads| {
            threads.spawn(|| play(1));
            play(0);
        });
        begun.elapsed()
    });
    assert!(took < Duration::from_millis(1), "{took:?}");
}

#[test]
fn spinning_thread_makes_progress_for_an_observer() {
    alone(1, || {
        let (stop, rounds) = (AtomicBool::new(false), AtomicU64::new(0));
        scope(|threads| {
            threads.spawn(|| {
                while !stop.load(Ordering::Acquire) {
                    rounds.fetch_add(1, Ordering::Relaxed);
                }
            });
            for _ in 0..3 {
                let before = rounds.load(Ordering::Relaxed);
                sleep(Duration::from_millis(10));
                assert!(rounds.load(Ordering::Relaxed) > before);
            }
            stop.store(true, Ordering::Release);
        });
    });
}

/// The branch on the count prevents a proof that the loop waits.
#[test]
fn loop_that_branches_on_its_count_ends_if_it_has_a_spin_hint() {
    let wait = Duration::from_millis(1);
    let (took, _) = alone(1, move || {
        let (done, begun) = (AtomicBool::new(false), Instant::now());
        scope(|threads| {
            threads.spawn(|| {
                sleep(wait);
                done.store(true, Ordering::Release);
            });
            let mut rounds = 0_u64;
            while !done.load(Ordering::Acquire) {
                rounds += 1;
                if black_box(rounds) > 100 {
                    spin_loop();
                }
            }
        });
        begun.elapsed()
    });
    assert!(took >= wait && took <= wait + wait / 5, "{took:?}");
}

/// An async runtime with a paused clock polls once for each of its sleeps.
#[test]
fn many_empty_polls_are_no_endless_wait() {
    let (took, _) = alone(1, || {
        let begun = Instant::now();
        // SAFETY: the call reads no descriptor.
        (0..100_000).for_each(|_| assert_eq!(unsafe { libc::poll(std::ptr::null_mut(), 0, 0) }, 0));
        begun.elapsed()
    });
    assert!(took < Duration::from_millis(500), "{took:?}");
}
