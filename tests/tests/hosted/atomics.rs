//! Threads also switch at atomic operations.

#![cfg(target_arch = "x86_64")]

use std::io::Read as _;
use std::net::{TcpListener, TcpStream};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex};
use std::thread;

use tumult_sim::process::program;
use tumult_sim::search::{Check, Found, Search};
use tumult_sim::{Cause, Sim, SimConfig};

fn search(name: &str, run: impl Fn(&mut Sim) + Send + Sync) -> Found {
    Search::new(name).seeds(500).run(run)
}

/// Lets two threads run `step` with their numbers, and returns when both have ended.
fn both(step: impl Fn(usize) + Clone + Send + 'static) {
    let threads = [0, 1].map(|n| {
        let step = step.clone();
        thread::spawn(move || step(n))
    });
    threads.into_iter().for_each(|thread| thread.join().unwrap());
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
    search(&name, move |sim| {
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
    let switch = "bank reaches `suspension at an atomic operation`";
    for words in [switch, "SOUND   replayed 3 times"] {
        assert!(report.contains(words), "`{words}` is missing in\n{report}");
    }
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

/// A thread is suspended after a drawn number of libc calls, so a recorded run must count the same calls.
#[test]
fn recording_does_not_move_a_suspension_after_nonblocking_reads() {
    fn main() {
        // The calls of a thread count once it has a thread-local with a destructor, which this gives it.
        thread::spawn(|| ()).join().unwrap();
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
            sim.client("main", program(main));
            sim.run().trace()
        });
        assert_eq!(plain, recorded, "seed {seed}");
    }
}
