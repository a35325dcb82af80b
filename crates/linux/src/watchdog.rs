//! Detects a hosted thread that does not yield. The rest of its run cannot continue meanwhile, so the run would never
//! end and never report the problem itself. If the thread spins, it is made to yield ([`traps`]).
//!
//! After 5 s of computing, a message on standard error names the thread, its process and its last libc call; after
//! 60 s the program is aborted. The runtime's `busy_thread` adds the lines that the thread executes.
//! `TUMULT_WATCHDOG=SECONDS,SECONDS` sets other times. `TUMULT_WATCHDOG=off` disables the watchdog, so that a thread that
//! spins never yields. Otherwise the variable does not affect the result of a run.

use std::cell::OnceCell;
use std::ffi::{CStr, c_char, c_void};
use std::fmt;
use std::mem::MaybeUninit;
use std::ptr;
use std::sync::atomic::{AtomicBool, AtomicI32, AtomicPtr, AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};

use super::arch::traps;
use super::thread::Thread;
use tumult_interpose::{audit, fork, real};
use tumult_runtime::runtime::busy_thread::{self, INTERVAL_MS, limits, spent_ms};
use tumult_runtime::runtime::{isolation, with};

/// Number of checks in a second.
const SECOND: u64 = 1_000 / INTERVAL_MS;
/// Stack size of the watchdog thread, in bytes.
const STACK: usize = 256 << 10;

/// The record of one kernel thread that runs hosted threads, about the hosted thread that it currently runs. Only this
/// kernel thread writes it. Records are never freed; when the kernel thread has ended, another one reuses its record.
#[derive(Debug, Default)]
pub(super) struct Turns {
    used: AtomicBool,
    /// The ID of the kernel thread.
    kernel_thread: AtomicI32,
    next: AtomicPtr<Turns>,
    /// Odd while a hosted thread is running.
    count: AtomicU64,
    /// The numbers of the process and the thread.
    ids: AtomicU64,
    /// The name of the thread's last libc call.
    call: AtomicPtr<c_char>,
    /// The names of processes, by number.
    names: Mutex<Vec<(u32, String)>>,
    /// The last seen count, and the number of consecutive checks that found it. Only the watchdog thread writes them.
    seen: AtomicU64,
    checks: AtomicU64,
    /// The thread's CPU time at the last full second of these checks, and the time that it has spent since the first one,
    /// both in milliseconds.
    cpu_ms: AtomicU64,
    spent_ms: AtomicU64,
}

/// All records, as a linked list that only grows.
static ALL: AtomicPtr<Turns> = AtomicPtr::new(ptr::null_mut());

/// Releases the record when the kernel thread ends.
struct OwnRecord(&'static Turns);

impl Drop for OwnRecord {
    fn drop(&mut self) {
        self.0.used.store(false, Ordering::Release);
    }
}

thread_local! {
    static OWN_RECORD: OnceCell<OwnRecord> = const { OnceCell::new() };
}

/// Iterates over all records, the newest first.
fn all() -> impl Iterator<Item = &'static Turns> {
    // SAFETY: the records in the list are leaked, so they are never freed.
    let at = |place: &AtomicPtr<Turns>| unsafe { place.load(Ordering::Acquire).as_ref() };
    std::iter::successors(at(&ALL), move |turns| at(&turns.next))
}

/// Returns an unused record, or creates one.
fn take() -> &'static Turns {
    let free = |turns: &&Turns| !turns.used.swap(true, Ordering::Acquire);
    if let Some(turns) = all().find(free) {
        return turns;
    }
    let turns: &'static Turns = Box::leak(Box::default());
    turns.used.store(true, Ordering::Relaxed);
    let mut first = ALL.load(Ordering::Acquire);
    loop {
        turns.next.store(first, Ordering::Relaxed);
        let new = ptr::from_ref(turns).cast_mut();
        match ALL.compare_exchange(first, new, Ordering::AcqRel, Ordering::Acquire) {
            Ok(_) => return turns,
            Err(other) => first = other,
        }
    }
}

impl Turns {
    /// Records that `thread` starts to run.
    pub(super) fn begin(&self, thread: &Thread) {
        self.ids.store(u64::from(thread.process.id.0) << 32 | u64::from(thread.number), Ordering::Relaxed);
        self.call.store(ptr::null_mut(), Ordering::Relaxed);
        self.count.store(self.count.load(Ordering::Relaxed) + 1, Ordering::Relaxed);
    }

    /// Records that the thread has yielded.
    pub(super) fn end(&self) {
        self.count.store(self.count.load(Ordering::Relaxed) + 1, Ordering::Relaxed);
    }

    /// Records a libc call.
    pub(super) fn call(&self, name: &'static CStr) {
        self.call.store(name.as_ptr().cast_mut(), Ordering::Relaxed);
    }
}

impl fmt::Display for Turns {
    /// Names the thread. It allocates nothing, because the run continues after a warning.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ids = self.ids.load(Ordering::Relaxed);
        let (process, thread) = ((ids >> 32) as u32, ids as u32);
        let names = self.names.lock().unwrap_or_else(PoisonError::into_inner);
        let name = names.iter().find(|(n, _)| *n == process).map_or("?", |(_, name)| name.as_str());
        let call = self.call.load(Ordering::Relaxed);
        let call = if call.is_null() {
            "none in this turn".into()
        } else {
            // SAFETY: `call` stored the address of a static text.
            unsafe { CStr::from_ptr(call) }.to_string_lossy()
        };
        if thread == 0 { f.write_str("the main thread") } else { write!(f, "thread {thread}") }?;
        write!(f, " of process `{name}` (last libc call: {call})")
    }
}

/// Returns the record of the calling kernel thread, and stores the process's name in it. The first call starts the
/// watchdog.
pub(super) fn watched(thread: &Thread) -> &'static Turns {
    let turns = OWN_RECORD.with(|mine| {
        mine.get_or_init(|| {
            start();
            let turns = take();
            turns.kernel_thread.store(audit::untrapped(real::tid), Ordering::Relaxed);
            OwnRecord(turns)
        })
        .0
    });
    let process = thread.process.id;
    let name = with(|w| w.processes.get(process).name.to_string());
    let mut names = turns.names.lock().unwrap_or_else(PoisonError::into_inner);
    names.retain(|(n, _)| *n != process.0);
    names.push((process.0, name));
    turns
}

/// Updates the record of the calling kernel thread, which has another ID in the copy of a process.
pub(super) fn follow_to_new_process() {
    OWN_RECORD.with(|mine| mine.get().map(|mine| mine.0.kernel_thread.store(real::tid(), Ordering::Relaxed)));
}

/// Starts the watchdog thread, once per OS process. The stack is allocated here, and the thread allocates nothing until
/// it has a problem to report: its timing depends on the machine, and must not influence the addresses that a run gets
/// from the allocator.
///
/// A process for isolated runs has no such thread: its main thread waits for the run anyway and [checks](check_threads) meanwhile.
fn start() {
    static HAS_STARTED: AtomicBool = AtomicBool::new(false);
    if limits().is_none() || isolation::isolated() || HAS_STARTED.swap(true, Ordering::Relaxed) {
        return;
    }
    let stack = Box::leak(Box::<[u8]>::new_uninit_slice(STACK + 4096));
    let stack = stack.as_mut_ptr().cast::<u8>();
    // SAFETY: the stack is leaked for the thread. If the thread cannot be created, runs work without a watchdog.
    unsafe {
        let mut attributes = MaybeUninit::uninit();
        libc::pthread_attr_init(attributes.as_mut_ptr());
        libc::pthread_attr_setstack(attributes.as_mut_ptr(), stack.add(stack.align_offset(4096)).cast(), STACK);
        let mut handle = 0;
        real::pthread_create(&raw mut handle, attributes.as_ptr(), check_forever, ptr::null_mut());
    }
}

/// Checks all records at each interval, for as long as the program runs.
extern "C-unwind" fn check_forever(_: *mut c_void) -> *mut c_void {
    // SAFETY: this kernel thread does nothing else.
    unsafe { real::block_signals() };
    loop {
        let pause = libc::timespec { tv_sec: 0, tv_nsec: INTERVAL_MS.cast_signed() * 1_000_000 };
        // SAFETY: the time can be read; the sleep is real, as this thread is not simulated.
        unsafe { libc::nanosleep(&raw const pause, ptr::null_mut()) };
        check_threads();
    }
}

/// Checks all records, [`INTERVAL_MS`] after the last time.
pub fn check_threads() {
    let Some((warn, abort)) = limits() else { return };
    for turns in all() {
        let count = turns.count.load(Ordering::Relaxed);
        if turns.seen.swap(count, Ordering::Relaxed) != count || count.is_multiple_of(2) {
            turns.checks.store(0, Ordering::Relaxed);
            continue;
        }
        let checks = turns.checks.fetch_add(1, Ordering::Relaxed) + 1;
        // Rarer with time, since each request slows a computation down.
        if checks.is_power_of_two() {
            let is_long = checks > 1 && turns.spent_ms.load(Ordering::Relaxed) >= 1_000;
            traps::request_spin_check(turns.kernel_thread.load(Ordering::Relaxed), checks, is_long);
        }
        if checks != 1 && !checks.is_multiple_of(SECOND) {
            continue;
        }
        let thread = turns.kernel_thread.load(Ordering::Relaxed);
        let (cpu_ms, new_ms) = spent_ms(thread, turns.cpu_ms.load(Ordering::Relaxed), 1_000);
        turns.cpu_ms.store(cpu_ms, Ordering::Relaxed);
        if checks == 1 {
            turns.spent_ms.store(0, Ordering::Relaxed);
            continue;
        }
        let before_ms = turns.spent_ms.fetch_add(new_ms, Ordering::Relaxed);
        let (warn, abort) = (warn.as_secs_f64(), abort.as_secs_f64());
        let passes = |seconds: f64| (before_ms + 1..=before_ms + new_ms).contains(&((seconds * 1e3).ceil() as u64));
        if passes(abort) {
            fork::print_now(format_args!("tumult: {turns} has not yielded for {abort} s: aborting"));
            busy_thread::give_up(thread);
        }
        if passes(warn) {
            busy_thread::warn(
                thread,
                format_args!(
                    "tumult: {turns} has not yielded for {warn} s: it is in a long computation, blocked on something that is not \
                 simulated, or spinning in a loop that needs `std::thread::yield_now()`; the program will be aborted after \
                 {abort} s (TUMULT_WATCHDOG)"
                ),
            );
        }
    }
}
