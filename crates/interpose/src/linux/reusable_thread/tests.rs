//! Tests: a std thread on a reused kernel thread is like one that has its own.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::sync::Mutex;

use super::*;

/// Calls `f` on `count` threads of one reusable thread, and returns its results. Returns `None` if glibc is too old for
/// reusable threads.
fn on_threads<T: Send>(count: usize, f: impl Fn() -> T + Sync) -> Option<Vec<T>> {
    let mut results = vec![];
    let mut step = || {
        results.push(f());
        (results.len() < count).then(|| format!("thread {}", results.len()))
    };
    ReusableThread::start()?.run("thread 0".into(), &mut step, &|_| ());
    Some(results)
}

#[test]
fn reusable_threads_are_supported_since_glibc_2_34() {
    // SAFETY: glibc returns a static text.
    let version = unsafe { std::ffi::CStr::from_ptr(libc::gnu_get_libc_version()) }.to_str().unwrap();
    let minor: u32 = version.split('.').nth(1).unwrap().parse().unwrap();
    assert_eq!(ReusableThread::start().is_some(), minor >= 34, "{version}");
}

#[test]
fn threads_have_their_own_names_and_ids_on_one_kernel_thread() {
    let Some(seen) = on_threads(3, || (thread::current(), real::tid())) else { return };
    let names: Vec<_> = seen.iter().map(|(thread, _)| thread.name().unwrap()).collect();
    assert_eq!(names, ["thread 0", "thread 1", "thread 2"]);
    assert_eq!(seen.iter().map(|(thread, _)| format!("{:?}", thread.id())).collect::<BTreeSet<_>>().len(), 3);
    assert!(seen.iter().all(|(_, tid)| *tid == seen[0].1 && *tid != real::tid()));
}

#[test]
fn thread_locals_are_destroyed_before_the_next_thread_finds_initial_ones() {
    static DROPS: AtomicU32 = AtomicU32::new(0);
    struct Counted;
    impl Drop for Counted {
        fn drop(&mut self) {
            DROPS.fetch_add(1, Ordering::Relaxed);
        }
    }
    thread_local! {
        static ZERO: Cell<u32> = const { Cell::new(0) };
        static SEVEN: Cell<u32> = const { Cell::new(7) };
        static LAZY: RefCell<Vec<Counted>> = RefCell::new(vec![Counted]);
    }
    let look = || (ZERO.replace(1), SEVEN.replace(1), LAZY.with_borrow(Vec::len), DROPS.load(Ordering::Relaxed));
    let Some(seen) = on_threads(3, look) else { return };
    assert_eq!(seen, [(0, 7, 1, 0), (0, 7, 1, 1), (0, 7, 1, 2)]);
    assert_eq!(DROPS.load(Ordering::Relaxed), 3);
}

#[test]
fn values_of_keys_are_destroyed() {
    static DESTROYED: Mutex<Vec<usize>> = Mutex::new(vec![]);
    unsafe extern "C" fn destroy(value: *mut c_void) {
        DESTROYED.lock().unwrap().push(value.addr());
    }
    let mut keys = [0; 2];
    // SAFETY: the keys are new, and their values are only numbers.
    let seen = unsafe {
        libc::pthread_key_create(&raw mut keys[0], Some(destroy));
        libc::pthread_key_create(&raw mut keys[1], None);
        let replace = |key| (libc::pthread_getspecific(key).addr(), libc::pthread_setspecific(key, 5 as _)).0;
        on_threads(2, || keys.map(replace))
    };
    let Some(seen) = seen else { return };
    assert_eq!((seen, DESTROYED.lock().unwrap().clone()), (vec![[0, 0]; 2], vec![5, 5]));
}

#[test]
fn cores_blocked_signals_and_rounding_do_not_reach_the_next_thread() {
    unsafe extern "C" {
        fn fegetround() -> c_int;
        fn fesetround(mode: c_int) -> c_int;
    }
    use crate::linux::arch::ROUND_TOWARD_ZERO as TOWARD_ZERO;
    // SAFETY: the thread does nothing else.
    let change = || unsafe {
        let before = (thread::available_parallelism().unwrap(), Settings::here().blocked_signals, fegetround());
        let mut one = std::mem::zeroed();
        libc::CPU_SET(libc::sched_getcpu() as usize, &mut one);
        assert_eq!(libc::sched_setaffinity(0, size_of_val(&one), &raw const one), 0);
        real::block_signals();
        assert_eq!(fesetround(TOWARD_ZERO), 0);
        before
    };
    let Some(seen) = on_threads(2, change) else { return };
    assert_eq!(seen[0], seen[1]);
}

#[test]
fn robust_mutex_of_an_ended_thread_reports_its_death() {
    let mut mutex = libc::PTHREAD_MUTEX_INITIALIZER;
    let address = &raw mut mutex as usize;
    // SAFETY: the mutex exists until all threads have ended.
    let seen = unsafe {
        let mut attributes = std::mem::zeroed();
        libc::pthread_mutexattr_setrobust(&raw mut attributes, libc::PTHREAD_MUTEX_ROBUST);
        libc::pthread_mutex_init(address as _, &raw const attributes);
        on_threads(3, || libc::pthread_mutex_trylock(address as _))
    };
    let Some(seen) = seen else { return };
    assert_eq!(seen, [0, libc::EOWNERDEAD, libc::EOWNERDEAD]);
}

#[test]
fn panic_reaches_the_owner_and_the_kernel_thread_continues() {
    let Some(reusable) = ReusableThread::start() else { return };
    let run = |step: &mut Step<'_>| catch_unwind(AssertUnwindSafe(|| reusable.run("any".into(), step, &|_| ())));
    assert_eq!(run(&mut || panic!("planted")).unwrap_err().downcast_ref(), Some(&"planted"));
    assert!(run(&mut || None).is_ok());
}

#[test]
fn owner_can_wait_for_a_limited_time() {
    let Some(reusable) = ReusableThread::start() else { return };
    let (tell, told) = std::sync::mpsc::channel();
    let mut step = move || told.recv().map(|()| None).unwrap();
    reusable.run("any".into(), &mut step, &|has_ended| {
        let is_early = has_ended(Duration::from_millis(1));
        tell.send(()).unwrap();
        assert!(!is_early && has_ended(Duration::from_mins(10)));
    });
}
