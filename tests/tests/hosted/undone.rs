//! Isolated runs that share a process, which undoes each of them. No run may notice that.
#![cfg(target_arch = "x86_64")]

use std::cell::Cell;
use std::collections::BTreeSet;
use std::ffi::c_void;
use std::fs::File;
use std::hint::black_box;
use std::io::{Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::os::fd::AsRawFd as _;
use std::ptr::{null, null_mut};
use std::sync::Mutex;
use std::sync::atomic::{AtomicU32, AtomicU64, Ordering};
use std::thread::{sleep, spawn};
use std::time::Duration;

use tumult_sim::process::{note, program};
use tumult_sim::search::{Check, Isolation, Search};
use tumult_sim::{Fault, Sim};

const MS: Duration = Duration::from_millis(1);
const RUNS: usize = 30;

/// The process IDs of the runs of a search, in memory that the test shares with its workers. Writing to it is no system
/// call.
struct Log {
    /// The number of entries, and the entries.
    words: &'static [AtomicU32; 1024],
    /// The number of entries before the search.
    before: usize,
}

impl Log {
    /// Maps the file of a test. Its workers do that too, so the file keeps its contents.
    fn open(name: &str) -> Self {
        let path = format!("{}/undone-{name}", env!("CARGO_TARGET_TMPDIR"));
        let file = File::options().read(true).write(true).create(true).truncate(false).open(path).unwrap();
        file.set_len(4096).unwrap();
        let access = libc::PROT_READ | libc::PROT_WRITE;
        // SAFETY: the mapping is never removed, and all bytes are valid.
        let words: &[AtomicU32; 1024] = unsafe {
            let at = libc::mmap(null_mut(), 4096, access, libc::MAP_SHARED, file.as_raw_fd(), 0);
            assert_ne!(at, libc::MAP_FAILED);
            &*at.cast()
        };
        Self { words, before: words[0].load(Ordering::Relaxed) as usize }
    }

    /// Adds the current run. Returns the number of runs that its process has made before.
    fn add(&self) -> usize {
        let (at, id) = (self.words[0].fetch_add(1, Ordering::Relaxed) as usize, std::process::id());
        self.entry(at).store(id, Ordering::Relaxed);
        (0..at).rev().take_while(|at| self.entry(*at).load(Ordering::Relaxed) == id).count()
    }

    fn entry(&self, at: usize) -> &AtomicU32 {
        &self.words[1 + at % 1023]
    }

    /// Returns the number of processes that have made the first `runs` of the search.
    fn processes(&self, runs: usize) -> usize {
        let ids = (self.before..self.before + runs).map(|at| self.entry(at).load(Ordering::Relaxed));
        ids.collect::<BTreeSet<_>>().len()
    }
}

fn search(name: &str) -> Search {
    Search::new(name).seeds(RUNS as u64).jobs(1).isolation(Isolation::Process).check(Check::Off)
}

/// Returns whether runs can be undone here.
fn can_undo() -> bool {
    // SAFETY: the name ends with a zero byte.
    let has_keys = !unsafe { libc::dlsym(libc::RTLD_DEFAULT, c"__pthread_keys".as_ptr()) }.is_null();
    let release = std::fs::read_to_string("/proc/sys/kernel/osrelease").unwrap();
    let version: Vec<u32> = release.split(['.', '-']).map_while(|number| number.parse().ok()).collect();
    has_keys
        && version[..] >= [5, 14][..]
        && ["TUMULT_TRAPS", "TUMULT_STRICT", "TUMULT_HANDOVER", "LLVM_PROFILE_FILE"]
            .iter()
            .all(|v| std::env::var_os(v).is_none())
}

/// Changes statics, thread-locals and the heap, after checking that they are as at program start.
fn changes_memory() -> String {
    static ZERO: AtomicU64 = AtomicU64::new(0);
    static SEVEN: Mutex<(u64, Vec<u8>)> = Mutex::new((7, vec![]));
    thread_local!(static LOCAL: Cell<u64> = const { Cell::new(3) });
    let mut seven = SEVEN.lock().unwrap();
    assert_eq!((ZERO.swap(1, Ordering::Relaxed), seven.0, seven.1.len(), LOCAL.replace(4)), (0, 7, 0, 3));
    *seven = (8, vec![1; 10_000]);
    format!("{:p} {:p}", seven.1.as_ptr(), Box::leak(Box::new(1)))
}

/// A server that is restarted, and a client with threads. Their addresses are a part of the trace.
fn system(sim: &mut Sim) {
    let addresses = changes_memory();
    let server = program(|| {
        note(changes_memory());
        std::fs::write("/tmp/state", "started").unwrap();
        let listener = TcpListener::bind("0.0.0.0:7").unwrap();
        for stream in listener.incoming() {
            spawn(move || stream.unwrap().write_all(b"hello"));
        }
    });
    let server = sim.process("server", server);
    sim.fault(Fault::restart(server).at(MS));
    let client = program(move || {
        note(format!("{addresses} {}", changes_memory()));
        // Seeds differ in the pages that they change.
        black_box(vec![1_u8; tumult_sim::process::random_below(1 << 20) as usize]);
        sleep(1_000 * MS);
        // More threads than there are spares, but not at the same time.
        for _ in 0..50 {
            let call = || {
                let mut text = String::new();
                TcpStream::connect("server:7").unwrap().read_to_string(&mut text).unwrap();
                note(format!("{text} {:p}", text.as_ptr()));
            };
            spawn(call).join().unwrap();
        }
    });
    sim.client("client", client);
    sim.run();
}

#[test]
fn runs_share_a_process_and_equal_those_of_a_new_one() {
    let (log, captured) = (Log::open("share"), AtomicU32::new(0));
    let test = |sim: &mut Sim| {
        log.add();
        assert_eq!(captured.fetch_add(1, Ordering::Relaxed), 0);
        system(sim);
    };
    // The check repeats each seed, also in a new process.
    search("share").check(Check::All).run(test).assert_held();
    assert!(!can_undo() || log.processes(RUNS) <= 5, "{} processes", log.processes(RUNS));
}

#[test]
fn process_makes_at_most_a_thousand_runs() {
    let log = Log::open("limit");
    let test = |sim: &mut Sim| {
        assert!(log.add() < 1000);
        sim.run();
    };
    search("limit").seeds(1010).run(test).assert_held();
    assert!(!can_undo() || log.processes(1010) <= 5, "{} processes", log.processes(1010));
}

/// Makes a search in which each process `changes` something in its third run, and all runs find that `is_changed` fails.
fn assert_not_inherited(name: &str, change: fn(), is_changed: fn() -> bool) {
    let log = Log::open(name);
    let test = |sim: &mut Sim| {
        assert!(!is_changed(), "inherited from an earlier run");
        if log.add() == 2 {
            change();
            assert!(is_changed());
        }
        sim.client("client", program(|| sleep(MS)));
        sim.run();
    };
    search(name).run(test).assert_held();
    // After a change, two processes make one run each.
    assert!(
        !can_undo() || (RUNS / 2..=RUNS * 2 / 3).contains(&log.processes(RUNS)),
        "{} processes",
        log.processes(RUNS)
    );
}

// The checks of these tests must not look like changes themselves, so they use system calls that are known to be harmless.

#[test]
fn mapping_of_a_run_ends_with_its_process() {
    const ADDRESS: usize = 0x1000_0000;
    const WAIT: i32 = libc::FUTEX_WAIT | libc::FUTEX_PRIVATE_FLAG;
    let is_mapped = || {
        // SAFETY: the kernel checks the address, and does not wait because the word is not 1.
        unsafe { libc::syscall(libc::SYS_futex, ADDRESS, WAIT, 1, 0_usize) };
        std::io::Error::last_os_error().raw_os_error() == Some(libc::EAGAIN)
    };
    let map = || {
        let flags = libc::MAP_PRIVATE | libc::MAP_ANONYMOUS | libc::MAP_FIXED_NOREPLACE;
        // SAFETY: the call replaces no mapping.
        unsafe { libc::mmap(ADDRESS as *mut c_void, 4096, libc::PROT_READ, flags, -1, 0) };
    };
    assert_not_inherited("mapping", map, is_mapped);
}

#[test]
fn descriptor_of_a_run_ends_with_its_process() {
    // SAFETY: the call writes no bytes.
    let is_read_only = || unsafe { libc::write(libc::STDOUT_FILENO, null(), 0) } == -1;
    // SAFETY: both descriptors are open.
    let redirect = || _ = unsafe { libc::dup2(File::open("/dev/null").unwrap().as_raw_fd(), libc::STDOUT_FILENO) };
    assert_not_inherited("descriptor", redirect, is_read_only);
}

#[test]
fn real_thread_of_a_run_ends_with_its_process() {
    static STARTED: AtomicU32 = AtomicU32::new(0);
    let start = || {
        spawn(|| {
            loop {
                STARTED.store(1, Ordering::Relaxed);
            }
        });
        while STARTED.load(Ordering::Relaxed) == 0 {
            std::thread::yield_now();
        }
    };
    assert_not_inherited("thread", start, || STARTED.load(Ordering::Relaxed) != 0);
}

#[test]
fn run_continues_when_its_heap_outgrows_the_prepared_one() {
    // The system call comes from within `malloc`, on a thread whose calls of libc are simulated.
    let grows = || {
        for _ in 0..tumult_sim::process::random_below(12) {
            note(format!("{:p}", Vec::<u8>::with_capacity(1 << 20).leak().as_ptr()));
        }
    };
    let test = |sim: &mut Sim| {
        sim.client("client", program(grows));
        sim.run();
    };
    search("grows").check(Check::All).run(test).assert_held();
}

#[test]
fn guard_within_a_mapping_is_not_read() {
    /// `MADV_GUARD_INSTALL`, since Linux 6.13. glibc uses it for stacks since 2.42.
    const GUARD: i32 = 102;
    let (access, flags) = (libc::PROT_READ | libc::PROT_WRITE, libc::MAP_PRIVATE | libc::MAP_ANONYMOUS);
    // SAFETY: the mapping is new, and nothing uses it.
    unsafe { libc::madvise(libc::mmap(null_mut(), 8192, access, flags, -1, 0), 4096, GUARD) };
    let log = Log::open("guard");
    let test = |sim: &mut Sim| {
        log.add();
        sim.run();
    };
    search("guard").run(test).assert_held();
    assert!(!can_undo() || log.processes(RUNS) <= 5, "{} processes", log.processes(RUNS));
}

#[test]
fn thread_inherits_the_rounding_of_its_creator() {
    unsafe extern "C" {
        safe fn fegetround() -> i32;
        safe fn fesetround(mode: i32) -> i32;
    }
    const MODES: [i32; 3] = [0, 0x400, 0x800];
    let main = || {
        for mode in MODES {
            fesetround(mode);
            assert_eq!(spawn(|| (fegetround(), fesetround(0xc00))).join().unwrap(), (mode, 0));
        }
    };
    let test = |sim: &mut Sim| {
        sim.client("client", program(main));
        sim.run();
    };
    search("rounding").seeds(3).run(test).assert_held();
}

#[test]
fn stack_overflow_in_a_later_run_is_reported_with_its_own_output() {
    fn deeper(n: u64) -> u64 {
        let here = black_box([n; 64]);
        if n == 0 { 0 } else { deeper(n - 1) + here[n as usize % 64] }
    }
    let test = |sim: &mut Sim| {
        let overflows = sim.seed().0.is_multiple_of(16);
        std::io::stdout().write_all(if overflows { b"this run\n" } else { b"other run\n" }).unwrap();
        sim.client("client", async move { black_box(deeper(if overflows { u64::MAX } else { 0 })) });
        sim.run();
    };
    let found = search("late overflow").seeds(200).run(test);
    assert!(found.case().unwrap() > 4, "choose another name, so that the process has made other runs");
    let report = found.report().unwrap();
    assert!(report.contains("overflowed its stack") && report.contains("this run"), "{report}");
    assert!(!report.contains("other run"), "{report}");
}

#[test]
fn threads_without_a_kernel_thread_end_like_others() {
    static DESTROYED: AtomicU64 = AtomicU64::new(0);
    unsafe extern "C" fn destroy(value: *mut c_void) {
        DESTROYED.fetch_add(value as u64, Ordering::Relaxed);
    }
    unsafe extern "C-unwind" {
        fn pthread_exit(value: *mut c_void) -> !;
    }
    /// Sets a key, and ends by `pthread_exit` if the argument is odd.
    extern "C-unwind" fn ends(argument: *mut c_void) -> *mut c_void {
        let (key, number) = ((argument.addr() >> 32) as u32, argument.addr() as u32 as usize);
        // SAFETY: the key exists, and no unwound frame has a destructor.
        unsafe {
            assert!(libc::pthread_getspecific(key).is_null());
            libc::pthread_setspecific(key, number as _);
            if number % 2 == 1 {
                pthread_exit(number as _);
            }
        }
        number as _
    }
    // SAFETY: both function types have the same calling convention, and each thread is joined once.
    let main = || unsafe {
        let start: extern "C" fn(*mut c_void) -> *mut c_void =
            std::mem::transmute(ends as extern "C-unwind" fn(_) -> _);
        let mut key = 0;
        libc::pthread_key_create(&raw mut key, Some(destroy));
        // `pthread_exit` uses the spares up, so that the last threads are real ones.
        for number in 1..=80_usize {
            let (mut thread, mut result) = (0, null_mut());
            libc::pthread_create(&raw mut thread, null(), start, ((key as usize) << 32 | number) as _);
            libc::pthread_join(thread, &raw mut result);
            assert_eq!((result.addr(), DESTROYED.swap(0, Ordering::Relaxed)), (number, number as u64));
        }
    };
    let test = |sim: &mut Sim| {
        sim.client("client", program(main));
        sim.run();
    };
    search("ends").seeds(3).run(test).assert_held();
}
