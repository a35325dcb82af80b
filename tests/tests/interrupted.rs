//! The watchdog's requests arrive in real time, at any instruction. Here they arrive hundreds of times more often than
//! on a busy machine, and must not change a run.

#![cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]

use std::arch::asm;
use std::sync::Mutex;
use std::sync::atomic::{AtomicI32, Ordering};
use std::thread::{self, scope};
use std::time::Duration;

use tumult_sim::process::program;
use tumult_sim::{Sim, trace::TraceHash};

/// Makes a system call that bypasses libc, so that a signal handler answers it.
fn raw_call() {
    // SAFETY: `getpid` has no arguments, and the instruction changes only these registers.
    unsafe { asm!("syscall", inout("rax") libc::SYS_getpid => _, out("rcx") _, out("r11") _) };
}

/// Returns the order in which threads have taken a lock. Some of them are suspended at atomic operations.
fn order_of_threads() -> Vec<u32> {
    let order = Mutex::new(Vec::new());
    scope(|threads| {
        for number in 0..24 {
            let order = &order;
            threads.spawn(move || {
                for call in [raw_call, thread::yield_now, raw_call] {
                    order.lock().unwrap().push(number);
                    call();
                }
            });
        }
    });
    order.into_inner().unwrap()
}

/// Makes a run on a new thread, which stores its ID in `thread_id`.
fn run(seed: u64, thread_id: &AtomicI32) -> (Vec<u32>, TraceHash) {
    let run = || {
        // SAFETY: the call has no precondition.
        thread_id.store(unsafe { libc::gettid() }, Ordering::Release);
        let mut sim = Sim::new(seed);
        let app = sim.client("app", program(order_of_threads));
        let report = sim.run();
        (report.output::<Vec<u32>>(app).unwrap().clone(), report.trace())
    };
    scope(|threads| threads.spawn(run).join().unwrap())
}

#[test]
fn requests_of_the_watchdog_do_not_change_a_run() {
    let thread_id = AtomicI32::new(0);
    let runs = || (0..50).map(|seed| run(seed, &thread_id)).collect::<Vec<_>>();
    let undisturbed = runs();
    let disturbed = scope(|threads| {
        let runs = threads.spawn(runs);
        while !runs.is_finished() {
            let target = thread_id.load(Ordering::Acquire);
            // SAFETY: the signal reaches only a thread of this process, and is ignored unless a run handles it.
            unsafe { libc::syscall(libc::SYS_tgkill, std::process::id(), target, libc::SIGURG) };
            thread::sleep(Duration::from_micros(20));
        }
        runs.join().unwrap()
    });
    assert_eq!(disturbed, undisturbed);
}
