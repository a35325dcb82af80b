//! std's threads, locks, channels and sleeps inside the simulation.

use std::fmt::Debug;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::mpsc::channel;
use std::sync::{Arc, Condvar, Mutex};
use std::thread;
use std::time::{Duration, Instant};

use tumult_sim::process::program;
use tumult_sim::trace::TraceHash;
use tumult_sim::{Sim, SimConfig};

/// Runs `main` as the only process. Returns its output and the trace hash.
pub(crate) fn alone<T: Clone + Debug + 'static>(seed: u64, main: impl Fn() -> T + 'static) -> (T, TraceHash) {
    let mut sim = Sim::with_config(SimConfig { seed: seed.into(), ..SimConfig::default() });
    let process = sim.client("main", program(main));
    let report = sim.run();
    (report.output::<T>(process).expect("the process has finished").clone(), report.trace())
}

#[test]
fn program_returns_the_value_of_its_main_function() {
    assert_eq!(alone(1, || 40 + 2).0, 42);
}

#[test]
fn sleep_takes_only_virtual_time() {
    let real = Instant::now();
    let slept = alone(1, || {
        let begun = Instant::now();
        thread::sleep(Duration::from_hours(24));
        begun.elapsed()
    });
    assert!(slept.0 >= Duration::from_hours(24) && slept.0 < Duration::from_secs(86_401), "{:?}", slept.0);
    assert!(real.elapsed() < Duration::from_secs(60));
}

/// Runs ten threads that append their numbers under a lock, and returns the resulting order.
pub(crate) fn order() -> Vec<u32> {
    let order = Arc::new(Mutex::new(vec![]));
    let threads: Vec<_> = (0..10)
        .map(|n| {
            let order = Arc::clone(&order);
            thread::spawn(move || {
                for _ in 0..5 {
                    order.lock().unwrap().push(n);
                    thread::yield_now();
                }
                n
            })
        })
        .collect();
    let sum: u32 = threads.into_iter().map(|t| t.join().unwrap()).sum();
    assert_eq!(sum, 45);
    Arc::try_unwrap(order).unwrap().into_inner().unwrap()
}

#[test]
fn thread_interleaving_depends_on_the_seed() {
    let (one, hash) = alone(1, order);
    assert_eq!(one.len(), 50);
    assert_eq!(alone(1, order), (one.clone(), hash));
    assert!((2..10).any(|seed| alone(seed, order).0 != one));
}

/// Counts the turns that the process takes during a thousand nonblocking calls, while another thread runs `other`.
fn turns_of_calls(other: impl Fn() + Clone + Send + 'static) -> i64 {
    // One turn is a microsecond of CPU time.
    let turns = || {
        let mut time = libc::timespec { tv_sec: 0, tv_nsec: 0 };
        // SAFETY: the pointer is valid for writes.
        unsafe { libc::clock_gettime(libc::CLOCK_PROCESS_CPUTIME_ID, &raw mut time) };
        time.tv_sec * 1_000_000 + time.tv_nsec / 1_000
    };
    let run = move || {
        let (begun, begins) = channel();
        let other = other.clone();
        let handle = thread::spawn(move || {
            begun.send(()).unwrap();
            other();
        });
        begins.recv().unwrap();
        let before = turns();
        (0..1_000).for_each(|_| call());
        let taken = turns() - before;
        // A thread that is still running ends with the process.
        drop(handle);
        taken
    };
    alone(1, run).0
}

/// Makes a call at which another thread may run first.
fn call() {
    let socket = std::net::UdpSocket::bind("127.0.0.1:0").unwrap();
    socket.set_nonblocking(true).unwrap();
    socket.recv(&mut [0]).unwrap_err();
}

#[test]
fn libc_call_yields_only_to_runnable_threads() {
    assert!(
        turns_of_calls(|| loop {
            call();
        }) > 100
    );
    let others_wait = turns_of_calls(|| {
        loop {
            thread::park();
        }
    });
    assert!((1..20).contains(&others_wait), "a few turns, so that an endless loop of calls is detected: {others_wait}");
    // The other thread has ended, although it can still be joined.
    assert!(turns_of_calls(|| ()) < 5);
}

/// Returns the number of kernel threads of this test program.
fn kernel_threads() -> usize {
    std::fs::read_dir("/proc/self/task").unwrap().count()
}

#[test]
fn no_kernel_thread_outlives_its_run() {
    for seed in 0..300 {
        alone(seed, || {
            thread::spawn(|| thread::sleep(Duration::from_secs(1_000_000)));
            thread::spawn(thread::park);
            thread::spawn(|| ()).join().unwrap();
        });
    }
    // Other tests have a few dozen.
    assert!(kernel_threads() < 300, "{}", kernel_threads());
}

#[test]
fn spinning_with_yield_advances_virtual_time() {
    let (spun, _) = alone(1, || {
        let done = Arc::new(AtomicU32::new(0));
        let other = Arc::clone(&done);
        thread::spawn(move || {
            thread::sleep(Duration::from_millis(2));
            other.store(1, Ordering::Release);
        });
        let begun = Instant::now();
        while done.load(Ordering::Acquire) == 0 {
            thread::yield_now();
        }
        begun.elapsed().as_millis()
    });
    assert_eq!(spun, 2);
}

#[test]
fn loop_that_works_and_yields_takes_a_microsecond_for_each_yield() {
    let (took, _) = alone(1, || {
        let begun = Instant::now();
        (0..20_000).for_each(|_| thread::yield_now());
        begun.elapsed().as_millis()
    });
    assert!((15..=40).contains(&took), "{took} ms");
}

#[test]
fn channels_and_conditions_wait_and_time_out() {
    let (got, _) = alone(1, || {
        let (sender, receiver) = channel();
        let pair = Arc::new((Mutex::new(false), Condvar::new()));
        let other = Arc::clone(&pair);
        let t = thread::spawn(move || {
            thread::sleep(Duration::from_millis(30));
            sender.send(7).unwrap();
            thread::sleep(Duration::from_millis(30));
            *other.0.lock().unwrap() = true;
            other.1.notify_one();
        });
        let begun = Instant::now();
        assert!(receiver.recv_timeout(Duration::from_millis(20)).is_err());
        assert_eq!(begun.elapsed().as_millis(), 20);
        assert_eq!(receiver.recv(), Ok(7));
        let mut done = pair.0.lock().unwrap();
        while !*done {
            done = pair.1.wait(done).unwrap();
        }
        drop(done);
        t.join().unwrap();
        begun.elapsed().as_millis()
    });
    assert_eq!(got, 60);
}

thread_local!(static LOCAL: Noted = const { Noted(std::cell::Cell::new(0)) });

struct Noted(std::cell::Cell<u32>);

static DROPPED: AtomicU32 = AtomicU32::new(0);

impl Drop for Noted {
    fn drop(&mut self) {
        // The destructor may block, like any code of the thread.
        thread::sleep(Duration::from_millis(1));
        DROPPED.fetch_add(self.0.get(), Ordering::Relaxed);
    }
}

#[test]
fn thread_locals_are_per_thread_and_dropped_at_its_end() {
    let (sum, _) = alone(1, || {
        let threads: Vec<_> = (1..=4).map(|n| thread::spawn(move || LOCAL.with(|l| l.0.set(n)))).collect();
        threads.into_iter().for_each(|t| t.join().unwrap());
        LOCAL.with(|l| l.0.get()) + DROPPED.load(Ordering::Relaxed)
    });
    assert_eq!(sum, 10);
}

#[test]
fn panic_of_a_thread_is_returned_by_join() {
    let (said, _) = alone(1, || {
        let t = thread::spawn(|| panic!("planted"));
        t.join().unwrap_err().downcast_ref::<&str>().map(ToString::to_string)
    });
    assert_eq!(said.as_deref(), Some("planted"));
}

#[test]
fn a_panic_of_the_main_thread_fails_the_run() {
    let mut sim = Sim::new(1);
    sim.client("main", program(|| -> u32 { panic!("planted") }));
    let failure = sim.try_run().unwrap_err();
    assert_eq!(failure.process.as_deref(), Some("main"));
    assert!(format!("{failure:?}").contains("planted"), "{failure:?}");
}

#[test]
fn thread_attributes_report_the_stack_and_its_guard() {
    let stack = || {
        let (mut begin, mut size, mut guard) = (std::ptr::null_mut(), 0, 0);
        let mut attributes = std::mem::MaybeUninit::uninit();
        // SAFETY: `pthread_getattr_np` initialises the attributes, and the other pointers are valid.
        unsafe {
            assert_eq!(libc::pthread_getattr_np(libc::pthread_self(), attributes.as_mut_ptr()), 0);
            libc::pthread_attr_getstack(attributes.as_ptr(), &raw mut begin, &raw mut size);
            libc::pthread_attr_getguardsize(attributes.as_ptr(), &raw mut guard);
            libc::pthread_attr_destroy(attributes.as_mut_ptr());
        }
        let here = std::ptr::from_ref(&begin) as usize;
        ((begin as usize..begin as usize + size).contains(&here), size, guard)
    };
    let (all, _) = alone(1, move || {
        let sized = thread::Builder::new().stack_size(1 << 20).spawn(stack).unwrap();
        [stack(), thread::spawn(stack).join().unwrap(), sized.join().unwrap()]
    });
    assert!(all.iter().all(|(inside, _, guard)| *inside && *guard >= 4096), "{all:?}");
    assert!(all[0].1 >= 1 << 20 && all[1].1 >= 2 << 20 && (1 << 20..2 << 20).contains(&all[2].1), "{all:?}");
}

/// Waits in a loop that makes no calls, until the flag has the value `wanted`.
fn spin_until(flag: &AtomicU32, wanted: u32) {
    while flag.load(Ordering::Acquire) != wanted {
        std::hint::spin_loop();
    }
}

#[test]
#[cfg_attr(not(target_arch = "x86_64"), ignore = "only x86-64 suspends a loop without calls")]
fn spinning_thread_lets_other_threads_run() {
    let spins = || {
        let flag = Arc::new(AtomicU32::new(0));
        let other = Arc::clone(&flag);
        let thread = thread::spawn(move || {
            thread::sleep(Duration::from_millis(20));
            other.store(1, Ordering::Release);
            spin_until(&other, 2);
        });
        let begun = Instant::now();
        spin_until(&flag, 1);
        let took = begun.elapsed();
        flag.store(2, Ordering::Release);
        thread.join().unwrap();
        took
    };
    let (took, trace) = alone(1, spins);
    assert!((Duration::from_millis(20)..Duration::from_millis(40)).contains(&took), "{took:?}");
    assert_eq!(alone(1, spins), (took, trace));
}

/// Returns the number of memory mappings of this test program.
fn mappings() -> usize {
    std::fs::read_to_string("/proc/self/maps").unwrap().lines().count()
}

#[test]
fn endless_threads_release_their_mappings_after_the_run() {
    let waits_forever = || {
        for _ in 0..20 {
            thread::spawn(thread::park);
        }
        thread::sleep(Duration::from_millis(1));
    };
    let before = mappings();
    for seed in 0..50 {
        alone(seed, waits_forever);
    }
    // With the stacks of libc and std, each of the thousand threads would have four. Other tests have some too.
    let more = mappings().saturating_sub(before);
    assert!(more < 1_000, "{more}");
}

/// A `pthread_t` is the address of the thread's stack, so the stack of an ended thread must stay reserved until it is
/// joined.
#[test]
fn join_of_an_ended_thread_returns_its_own_result() {
    let (joined, _) = alone(1, || {
        let ended = thread::spawn(|| 1);
        while !ended.is_finished() {
            thread::sleep(Duration::from_millis(1));
        }
        // Detached, so its `pthread_t` may be reused.
        drop(thread::spawn(|| thread::sleep(Duration::from_secs(3600))));
        let later = thread::spawn(|| {
            thread::sleep(Duration::from_millis(10));
            2
        });
        (later.join().unwrap(), ended.join().unwrap(), Instant::now())
    });
    assert_eq!((joined.0, joined.1), (2, 1));
}

// From the C math library, which std links.
unsafe extern "C" {
    safe fn fegetround() -> libc::c_int;
    safe fn fesetround(mode: libc::c_int) -> libc::c_int;
}

#[test]
fn each_thread_keeps_its_rounding_mode() {
    // `FE_UPWARD` and `FE_TOWARDZERO` of x86-64 and of aarch64.
    let [upward, towards_zero] = if cfg!(target_arch = "x86_64") { [0x800, 0xc00] } else { [0x40_0000, 0xc0_0000] };
    let (kept, _) = alone(1, move || {
        let rounds = [0, upward, 0, towards_zero, upward].map(|mode| {
            thread::spawn(move || {
                fesetround(mode);
                (0..50).all(|_| {
                    thread::yield_now();
                    fegetround() == mode
                })
            })
        });
        rounds.map(|rounds| rounds.join().unwrap())
    });
    assert_eq!(kept, [true; 5]);
    assert_eq!(fegetround(), 0, "and so does the thread that runs them");
}

/// std's clock and the simulation's clock agree, however often each is read within a turn.
#[test]
fn std_and_simulation_clocks_agree() {
    let read = || {
        let steps = || {
            let begun = (Instant::now(), tumult_sim::time::Instant::now());
            // From the 64th read in a turn, each read advances the clock.
            let mut last = Duration::ZERO;
            for n in 0..200 {
                let passed = if n % 3 == 0 { begun.0.elapsed() } else { begun.1.elapsed() };
                assert!(passed >= last, "the clock went back from {last:?} to {passed:?}");
                last = passed;
            }
            last
        };
        // The count of reads starts from zero in the next turn.
        let first = steps();
        thread::sleep(Duration::from_millis(1));
        (first, steps())
    };
    let plain = alone(1, read);
    let mut sim = Sim::with_config(SimConfig { seed: 1.into(), record: true, ..SimConfig::default() });
    let process = sim.client("main", program(read));
    let recorded = sim.run();
    assert_eq!((recorded.output(process), recorded.trace()), (Some(&plain.0), plain.1));
    assert!(plain.0.0 > Duration::from_micros(100));
}

/// sled waits in such loops.
#[test]
#[cfg_attr(not(target_arch = "x86_64"), ignore = "only x86-64 suspends a loop without calls")]
fn thread_that_waits_in_a_plain_loop_lets_other_threads_run() {
    let waits = || {
        let flag = Arc::new(AtomicU32::new(0));
        let other = Arc::clone(&flag);
        let thread = thread::spawn(move || {
            thread::sleep(Duration::from_millis(20));
            other.store(1, Ordering::Release);
        });
        while flag.compare_exchange(1, 2, Ordering::SeqCst, Ordering::SeqCst).is_err() {}
        thread.join().unwrap();
    };
    let (took, trace) = alone(1, waits);
    assert_eq!(alone(1, waits), (took, trace));
}
