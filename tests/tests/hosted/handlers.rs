//! The simulator's signal handlers may interrupt `malloc`, so they run no hooks, allocate nothing and take no locks.

use std::hint::black_box;
use std::sync::Mutex;
use std::thread;

use tumult_interpose::in_handler;
use tumult_sim::process::program;
use tumult_sim::search::{Isolation, Search};
use tumult_sim::{Cause, Sim};

/// The heaps grow, and the audit traps that system call of `malloc` while the other thread could run.
#[tumult_sim::test(seeds = 40, checked)]
fn threads_are_not_suspended_within_malloc(sim: &mut Sim) {
    let main = program(|| {
        let allocate = || black_box([(); 3].map(|()| vec![0_u8; 4 << 20])).len();
        [thread::spawn(allocate), thread::spawn(allocate)].map(|thread| thread.join().unwrap())
    });
    let main = sim.client("main", main.shares_statics());
    assert_eq!(sim.run().output::<[usize; 2]>(main), Some(&[3, 3]));
}

/// The watchdog's requests arrive during the computations, at moments that real time decides.
#[tumult_sim::test(seeds = 4, checked)]
fn requests_of_the_watchdog_add_no_atomic_operations(sim: &mut Sim) {
    let main = program(|| {
        let compute = || (0..1_000_000_u64).fold(0, |sum, n| black_box(sum + n));
        [thread::spawn(compute), thread::spawn(compute)].map(|thread| thread.join().unwrap())
    });
    let main = sim.client("main", main.shares_statics());
    assert_eq!(sim.run().output::<[u64; 2]>(main), Some(&[499_999_500_000; 2]));
}

/// Returns the cause for which an isolated run of `main` fails.
fn cause_of(name: &str, main: impl Fn() + Copy + Send + Sync + 'static) -> Option<Cause> {
    let found = Search::new(name).seeds(1).isolation(Isolation::Process).run(move |sim| {
        sim.client("main", program(main).shares_statics());
        sim.run();
    });
    found.failure().map(|failure| failure.cause.clone())
}

/// Checks that `action` ends the run in a handler of a debug build, unless the handler makes it a call of the program.
fn assert_forbidden(words: &str, action: fn()) {
    assert_eq!(cause_of("allowed", move || in_handler(|interruption| interruption.as_call(action))), None);
    let cause = format!("{:?}", cause_of("forbidden", move || in_handler(|_| action())));
    assert_eq!(
        cause.contains(&format!("a signal handler of the simulator {words}")),
        cfg!(debug_assertions),
        "{cause}"
    );
}

#[test]
fn handler_must_not_allocate() {
    assert_forbidden("allocates", || drop(black_box(Box::new(1))));
}

#[test]
fn handler_must_not_take_a_free_lock() {
    assert_forbidden("takes a lock", || drop(black_box(&Mutex::new(1)).lock()));
}

#[test]
fn handler_must_not_call_a_simulated_function() {
    assert_forbidden("calls a simulated function", thread::yield_now);
}
