//! The watchdog's requests arrive in real time, at any instruction. Here they arrive much more often than
//! on a busy machine, and must not change a run.

#![cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]

#[path = "common/checked_allocator.rs"]
mod checked_allocator;

use std::arch::asm;
use std::collections::{BTreeSet, HashMap};
use std::hint::black_box;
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

/// Computes in many kinds of loops that end, none of which may be taken for a wait.
fn computations() -> Vec<u32> {
    let mut numbers: Vec<u32> = (0..2_000_u32).map(|n| n.wrapping_mul(0x9e37_79b9)).collect();
    let filled = black_box(vec![7_u8; 300_000]);
    let copy = black_box(filled.clone());
    numbers.sort_unstable();
    let text = format!("{:?} {}", &numbers[..200], "x".repeat(20_000));
    let map: HashMap<&str, usize> = text.split(' ').map(|word| (word, word.len())).collect();
    let tree: BTreeSet<u32> = numbers.iter().copied().collect();
    let mut remaining = black_box(1.0_f64);
    while remaining > 0.001 {
        remaining *= 0.999;
    }
    let mut wide = black_box(0_u128);
    while wide >> 75 == 0 {
        wide = black_box(wide + (1 << 63));
    }
    let float: f32 = numbers.iter().map(|n| f32::from(*n as u16).sqrt()).sum();
    let sum = copy[..20_000].iter().map(|byte| usize::from(*byte)).sum();
    let counts = [usize::from(filled == copy), map.len(), tree.len(), text.to_uppercase().len(), sum];
    counts.into_iter().map(|count| count as u32).chain([float.to_bits(), remaining.to_bits() as u32]).collect()
}

type Main = fn() -> Vec<u32>;

/// Makes a run on a new thread, which stores its ID in `thread_id`.
fn run(seed: u64, main: Main, thread_id: &AtomicI32) -> (Vec<u32>, TraceHash) {
    let run = || {
        // SAFETY: the call has no precondition.
        thread_id.store(unsafe { libc::gettid() }, Ordering::Release);
        let mut sim = Sim::new(seed);
        sim.preempt_at_atomics(true);
        let app = sim.client("app", program(main));
        let report = sim.run();
        (report.output::<Vec<u32>>(app).unwrap().clone(), report.trace())
    };
    scope(|threads| threads.spawn(run).join().unwrap())
}

#[test]
fn requests_do_not_move_the_suspensions_of_threads() {
    assert_undisturbed(order_of_threads, 50, Duration::from_micros(20));
}

#[test]
fn requests_do_not_suspend_computations() {
    assert_undisturbed(computations, 10, Duration::from_millis(1));
}

#[track_caller]
fn assert_undisturbed(main: Main, seeds: u64, pause: Duration) {
    let thread_id = AtomicI32::new(0);
    let runs = || (0..seeds).map(|seed| run(seed, main, &thread_id)).collect::<Vec<_>>();
    let undisturbed = runs();
    let disturbed = scope(|threads| {
        let runs = threads.spawn(runs);
        while !runs.is_finished() {
            let target = thread_id.load(Ordering::Acquire);
            // SAFETY: the signal reaches only a thread of this process, and is ignored unless a run handles it.
            unsafe { libc::syscall(libc::SYS_tgkill, std::process::id(), target, libc::SIGURG) };
            thread::sleep(pause);
        }
        runs.join().unwrap()
    });
    assert_eq!(disturbed, undisturbed);
}
