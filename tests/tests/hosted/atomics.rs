//! Threads also switch at atomic operations.

use std::hint::{black_box, spin_loop};
use std::io::Read as _;
use std::net::{TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::{Duration, Instant};

use tumult_sim::fault::{Condition, Fault, point};
use tumult_sim::process::program;
use tumult_sim::search::{Check, Found, Isolation, Search};
use tumult_sim::{Cause, Sim, SimConfig};

/// A limit that the shrinking of these small runs never reaches.
const SHRINKING: Duration = Duration::from_secs(600);

fn search(name: &str, run: impl Fn(&mut Sim) + Send + Sync) -> Found {
    Search::new(name).seeds(500).run(run)
}

/// Also shrinks the failure.
fn explained(name: &str, run: impl Fn(&mut Sim) + Send + Sync) -> Found {
    Search::new(name).seeds(100).explain(SHRINKING).run(run)
}

/// Lets two threads run `step` with their numbers, and returns when both have ended.
fn both(step: impl Fn(usize) + Clone + Send + 'static) {
    let threads = [0, 1].map(|n| {
        let step = step.clone();
        thread::spawn(move || step(n))
    });
    threads.into_iter().for_each(|thread| thread.join().unwrap());
}

/// Returns the lines of a report's section RACE.
fn race(report: &str) -> Vec<&str> {
    let mut lines = report.lines().skip_while(|line| !line.starts_with(" RACE "));
    lines.next().into_iter().chain(lines.take_while(|line| line.starts_with("  "))).collect()
}

fn transfer(from: &Mutex<i32>, to: &Mutex<i32>) {
    let mut from = from.lock().unwrap();
    let mut to = to.lock().unwrap();
    *from -= 1;
    *to += 1;
}

/// Searches for a deadlock of two transfers between two accounts, in opposite directions or in the same one.
fn transfers(opposite: bool, has_own_statics: bool) -> Found {
    let name = format!("transfers {opposite} {has_own_statics}");
    let search = Search::new(&name).seeds(500);
    (if opposite { search.explain(SHRINKING) } else { search }).run(move |sim| {
        let main = program(move || {
            let accounts = Arc::new([Mutex::new(5), Mutex::new(5)]);
            both(move |n| {
                let from = if opposite { n } else { 0 };
                transfer(&accounts[from], &accounts[1 - from]);
            });
        });
        sim.client("bank", if has_own_statics { main } else { main.shares_statics() });
        sim.run();
    })
}

#[test]
fn std_mutexes_locked_in_opposite_orders_deadlock() {
    let found = transfers(true, false);
    let Some(Cause::Deadlock { tasks }) = found.failure().map(|failure| &failure.cause) else { panic!("{found:?}") };
    let threads: Vec<_> = tasks.iter().filter_map(|task| task.thread.as_ref()).collect();
    for name in ["thread 1", "thread 2"] {
        let thread = threads.iter().find(|thread| thread.name == name).unwrap_or_else(|| panic!("{threads:?}"));
        assert!(thread.waits_for.starts_with("a futex (std::sync::"), "{thread:?}");
        assert!(thread.backtrace[0].contains("transfer   tests/tests/hosted/atomics.rs:"), "{thread:?}");
    }
    let report = found.report().unwrap();
    assert!(report.contains("SOUND   replayed 3 times"), "{report}");
    let race = race(report);
    let suspensions = race.iter().filter(|line| line.contains(" is suspended before "));
    assert!((1..=3).contains(&suspensions.count()), "{report}");
    assert!(race.iter().any(|line| line.contains("tests/tests/hosted/atomics.rs:")), "{report}");
    assert!(!report.contains("NOTE"), "{report}");
}

#[test]
fn std_mutexes_locked_in_opposite_orders_deadlock_in_a_process_with_own_statics() {
    let found = transfers(true, true);
    assert!(matches!(found.failure().map(|f| &f.cause), Some(Cause::Deadlock { .. })), "{found:?}");
}

#[test]
fn std_mutexes_locked_in_one_order_do_not_deadlock() {
    transfers(false, false).assert_held();
    transfers(false, true).assert_held();
}

/// Searches for a lost update of two threads that increment a counter, either atomically or by a load and a store.
fn increments(name: &str, in_one_step: bool) -> Found {
    search(name, move |sim| {
        let main = move || {
            let count = Arc::new(AtomicU32::new(0));
            let other = Arc::clone(&count);
            both(move |_| {
                if in_one_step {
                    other.fetch_add(1, Ordering::SeqCst);
                } else {
                    other.store(other.load(Ordering::SeqCst) + 1, Ordering::SeqCst);
                }
            });
            assert_eq!(count.load(Ordering::SeqCst), 2, "an update is lost");
        };
        sim.client("counter", program(main));
        sim.run();
    })
}

#[test]
fn increment_by_load_and_store_loses_an_update() {
    let found = increments("load and store", false);
    assert!(found.failure().is_some_and(|failure| failure.to_string().contains("an update is lost")), "{found:?}");
}

#[test]
fn atomic_increment_loses_no_update() {
    increments("fetch_add", true).assert_held();
}

#[test]
fn run_with_suspended_threads_is_deterministic() {
    let increments = |sim: &mut Sim| {
        let main = || {
            let count = Arc::new(AtomicU32::new(0));
            let other = Arc::clone(&count);
            both(move |_| other.store(other.load(Ordering::SeqCst) + 1, Ordering::SeqCst));
            tumult_sim::process::note(count.load(Ordering::SeqCst).to_string());
        };
        sim.client("counter", program(main));
        sim.run();
    };
    Search::new("deterministic").seeds(200).check(Check::All).run(increments).assert_held();
}

/// The test itself waits for a lock in real time, so a thread must not be suspended forever while it holds one.
#[test]
fn thread_of_an_ended_process_releases_the_locks_of_the_test() {
    search("ended", |sim| {
        let steps = Arc::new(Mutex::new(vec![]));
        let of_program = Arc::clone(&steps);
        let main = move || {
            for n in 0..4 {
                let steps = Arc::clone(&of_program);
                thread::spawn(move || steps.lock().unwrap().push(n));
            }
        };
        sim.client("main", program(main));
        sim.run();
        assert!(steps.lock().unwrap().len() <= 4);
    })
    .assert_held();
}

#[test]
fn observed_state_is_updated_in_one_step() {
    search("observed", |sim| {
        let sum = sim.observe("sum", AtomicU32::new(0));
        let of_program = sum.clone();
        let main = move || {
            let sum = of_program.clone();
            both(move |n| sum.update(|sum| _ = sum.fetch_add(n as u32 + 1, Ordering::SeqCst)));
        };
        sim.client("main", program(main));
        sim.run();
        assert_eq!(sum.read(|sum| sum.load(Ordering::SeqCst)), 3);
    })
    .assert_held();
}

/// A thread watches a sample of the stretches between its calls, so a recorded run must count the same calls.
#[test]
fn recording_does_not_move_a_suspension_after_nonblocking_reads() {
    fn main() {
        let listener = TcpListener::bind("127.0.0.1:7").unwrap();
        let mut stream = TcpStream::connect("127.0.0.1:7").unwrap();
        let _peer = listener.accept().unwrap();
        stream.set_nonblocking(true).unwrap();
        for _ in 0..1000 {
            stream.read(&mut [0]).unwrap_err();
        }
        let count = Arc::new(AtomicU32::new(0));
        let add = move || {
            for _ in 0..20 {
                count.fetch_add(1, Ordering::SeqCst);
                thread::yield_now();
            }
        };
        let other = thread::spawn(add.clone());
        add();
        other.join().unwrap();
    }
    for seed in 0..150_u64 {
        let [plain, recorded] = [false, true].map(|record| {
            let mut sim = Sim::with_config(SimConfig { seed: seed.into(), record, ..SimConfig::default() });
            sim.preempt_at_atomics(true);
            sim.client("main", program(main));
            sim.run().trace()
        });
        assert_eq!(plain, recorded, "seed {seed}");
    }
}

/// Searches for a failure of an unmodified program.
fn search_program(name: &str, main: fn()) -> Found {
    search(name, move |sim| {
        sim.client("main", program(main));
        sim.run();
    })
}

/// Lets two threads increment a counter by a load and a store, after `prepare`.
///
/// The ordering is a constant, as in most programs. A choice at run time can compile to an `xchg` between two jumps, which
/// is too short to be a switch.
fn lose_update<const IS_RELAXED: bool>(prepare: fn()) {
    let count = Arc::new(AtomicU32::new(0));
    let other = Arc::clone(&count);
    both(move |_| {
        prepare();
        other.store(other.load(Ordering::Relaxed) + 1, if IS_RELAXED { Ordering::Relaxed } else { Ordering::SeqCst });
    });
    assert_eq!(count.load(Ordering::SeqCst), 2, "an update is lost");
}

#[track_caller]
fn assert_loses_update(found: &Found) {
    assert!(found.failure().is_some_and(|failure| failure.to_string().contains("an update is lost")), "{found:?}");
}

#[test]
fn race_after_a_long_computation_is_found() {
    let compute = || _ = (0..5_000_u64).map(black_box).sum::<u64>();
    let found = search("computation", move |sim| {
        sim.client("main", program(move || lose_update::<false>(compute)));
        sim.run();
    });
    assert_loses_update(&found);
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "in optimised code, a relaxed store is a plain one")]
fn race_of_relaxed_operations_is_found_in_unoptimised_code() {
    assert_loses_update(&search_program("relaxed", || lose_update::<true>(|| ())));
}

#[test]
fn race_that_needs_all_writers_to_be_halfway_is_found() {
    let found = search_program("halfway", || {
        let (first, second) = (AtomicBool::new(false), AtomicBool::new(false));
        thread::scope(|threads| {
            for _ in 0..24 {
                threads.spawn(|| {
                    first.store(true, Ordering::SeqCst);
                    second.store(true, Ordering::SeqCst);
                });
            }
            assert!(!first.load(Ordering::SeqCst) || second.load(Ordering::SeqCst), "halfway");
        });
    });
    assert!(found.failure().is_some_and(|failure| failure.to_string().contains("halfway")), "{found:?}");
}

#[test]
fn thread_that_spins_for_a_suspended_one_takes_no_virtual_time() {
    fn count_under_spin_lock(wait: fn()) {
        let (begun, state) = (Instant::now(), Arc::new((AtomicBool::new(false), AtomicU32::new(0))));
        let shared = Arc::clone(&state);
        both(move |_| {
            let (is_locked, count) = &*shared;
            while is_locked.swap(true, Ordering::SeqCst) {
                wait();
            }
            count.store(count.load(Ordering::SeqCst) + 1, Ordering::SeqCst);
            is_locked.store(false, Ordering::SeqCst);
        });
        assert_eq!((state.1.load(Ordering::SeqCst), begun.elapsed()), (2, Duration::ZERO));
    }
    search_program("spin", || count_under_spin_lock(spin_loop)).assert_held();
    search_program("yield", || count_under_spin_lock(thread::yield_now)).assert_held();
}

#[test]
fn report_of_a_race_has_the_tracing_events_of_its_threads() {
    let found = explained("tracing", |sim| {
        sim.client("main", program(|| lose_update::<false>(|| tracing::info!("about to count"))));
        sim.run();
    });
    assert_loses_update(&found);
    let report = found.report().unwrap();
    assert!(!report.contains("events are not shown"), "{report}");
    let overtakes = |line: &&str| line.contains(" overtakes thread ") && line.contains("hosted/atomics.rs:");
    assert!(race(report).iter().any(overtakes), "{report}");
}

#[test]
fn shrunk_token_of_a_race_replays_without_isolation() {
    let test = |sim: &mut Sim| {
        sim.client("main", program(|| lose_update::<false>(|| ())));
        sim.run();
    };
    let found = explained("token", test);
    let again = Search::new("token").isolation(Isolation::None).replay(found.token().unwrap()).unwrap().run(test);
    assert_loses_update(&again);
    assert_eq!(again.token(), found.token());
}

#[test]
fn kill_at_a_named_point_precedes_the_next_step_while_threads_are_suspended() {
    search("named point", |sim| {
        let steps = Arc::new(AtomicU32::new(0));
        let of_program = Arc::clone(&steps);
        let main = move || {
            thread::sleep(Duration::from_micros(100));
            let steps = Arc::clone(&of_program);
            both(move |n| {
                (0..8).for_each(|_| drop(black_box(Arc::clone(&steps))));
                if n == 0 {
                    tokio::runtime::Builder::new_current_thread().build().unwrap().block_on(point("before"));
                    steps.fetch_add(1, Ordering::SeqCst);
                }
            });
        };
        let server = sim.process("server", program(main));
        sim.fault(Fault::kill(server).on(Condition::point("before")));
        sim.client("clock", || tumult_sim::time::sleep(Duration::from_millis(1)));
        sim.run();
        assert_eq!(steps.load(Ordering::SeqCst), 0);
    })
    .assert_held();
}

#[test]
fn switches_at_atomic_operations_can_be_turned_off() {
    search("off", |sim| {
        sim.preempt_at_atomics(false);
        sim.client("main", program(|| lose_update::<false>(|| ())));
        sim.run();
    })
    .assert_held();
}

/// With all its features, tokio uses `parking_lot`, whose behaviour under contention depends on addresses.
#[test]
fn contended_locks_of_tokio_are_deterministic() {
    let main = || {
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(3).enable_all().build().unwrap();
        let tasks: Vec<_> = (0..8).map(|_| runtime.spawn(async { tokio::task::spawn_blocking(|| ()).await })).collect();
        tasks.into_iter().for_each(|task| runtime.block_on(task).unwrap().unwrap());
    };
    let found = Search::new("tokio").seeds(40).check(Check::All).run(|sim| {
        sim.client("main", program(main));
        sim.run();
    });
    found.assert_held();
}
