//! Processes with their own statics, which each incarnation finds as at program start.

use std::backtrace::Backtrace;
use std::cell::{Cell, RefCell};
use std::fmt::Debug;
use std::mem::MaybeUninit;
use std::os::fd::AsRawFd;
use std::os::unix::net::UnixStream;
use std::panic::catch_unwind;
use std::rc::Rc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex, OnceLock};
use std::thread;
use std::time::Duration;

use tokio::signal::unix::{SignalKind, signal};
use tracing::span::{Attributes, Id, Record};
use tracing::{Event, Level, Metadata, Subscriber};
use tumult_sim::fault::Signal;
use tumult_sim::process::{program, tokio as on_tokio};
use tumult_sim::search::{Check, Search};
use tumult_sim::{Fault, Sim, SimConfig};

use crate::os::{add, close, eventfd, pipe, result};

static NAME: OnceLock<String> = OnceLock::new();
static COUNT: AtomicU32 = AtomicU32::new(5);

thread_local!(static POINTER: Cell<&'static AtomicU32> = const { Cell::new(&COUNT) });

/// Runs `main` as a process with its own statics, and returns its output.
fn own<T: Clone + Debug + 'static>(main: impl Fn() -> T + 'static) -> T {
    let mut sim = Sim::new(1);
    let process = sim.client("main", program(main));
    sim.run().output::<T>(process).expect("the process has finished").clone()
}

/// Does what a server does once per program: sets a static, and listens for a signal.
fn serve(name: &str) -> u32 {
    NAME.set(name.to_owned()).expect("the static is empty at program start");
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap();
    runtime.block_on(async {
        let mut hangup = signal(SignalKind::hangup()).unwrap();
        let tasks: Vec<_> = (0..3)
            .map(|n| {
                tokio::spawn(async move {
                    tokio::time::sleep(Duration::from_millis(n)).await;
                    COUNT.fetch_add(1, Ordering::Relaxed);
                })
            })
            .collect();
        for task in tasks {
            task.await.unwrap();
        }
        hangup.recv().await.unwrap();
    });
    assert_eq!(NAME.get().unwrap(), name);
    COUNT.load(Ordering::Relaxed)
}

fn three_servers(sim: &mut Sim) {
    let servers = ["a", "b", "c"].map(|name| sim.client(name, program(move || serve(name))));
    for server in servers {
        sim.fault(Fault::signal(server, Signal::Hangup).at(Duration::from_secs(1)));
    }
    let report = sim.run();
    assert_eq!(servers.map(|server| report.output::<u32>(server).copied()), [Some(8); 3]);
}

#[test]
fn processes_have_their_own_statics() {
    Search::new("three servers").seeds(30).check(Check::All).run(three_servers).assert_held();
    assert_eq!((NAME.get(), COUNT.load(Ordering::Relaxed)), (None, 5), "the statics of the test are unchanged");
}

/// libc has 1,024 keys for thread-locals, of which std uses one in each incarnation.
#[test]
fn restarted_process_finds_its_statics_as_at_program_start() {
    let (mut sim, seen) = (Sim::new(1), Rc::new(RefCell::new(vec![])));
    let noted = Rc::clone(&seen);
    let node = sim.process(
        "node",
        program(move || {
            noted.borrow_mut().push((NAME.get().is_none(), COUNT.fetch_add(1, Ordering::Relaxed)));
            NAME.set("set".into()).unwrap();
            thread::spawn(|| thread::sleep(Duration::from_secs(100))).join().unwrap();
        }),
    );
    sim.client("clock", program(|| thread::sleep(Duration::from_mins(25))));
    for second in 1..1_200 {
        sim.fault(Fault::restart(node).at(Duration::from_secs(second)));
    }
    sim.run();
    assert_eq!(*seen.borrow(), [(true, 5); 1_200]);
}

/// The worker of a search prepares as many images as the largest earlier run needed.
#[test]
fn memory_map_does_not_depend_on_earlier_runs() {
    fn addresses() {
        let maps = std::fs::read_to_string("/proc/self/maps").unwrap();
        assert!(maps.contains(" r-xp "), "{maps}");
        maps.lines().for_each(|line| println!("{}", line.split(' ').next().unwrap()));
    }
    let test = |sim: &mut Sim| {
        for n in 0..sim.seed().0 % 4 {
            sim.client(&format!("other-{n}"), program(|| ()));
        }
        sim.client("main", program(addresses));
        sim.run();
    };
    Search::new("memory map").seeds(10).check(Check::All).run(test).assert_held();
}

#[test]
fn process_can_share_the_statics_of_the_test() {
    static SHARED: AtomicU32 = AtomicU32::new(0);
    let count = || SHARED.fetch_add(1, Ordering::Relaxed);
    let mut sim = Sim::new(1);
    sim.client("own", program(count));
    sim.client("own on tokio", on_tokio(async move || count()));
    sim.client("shares", program(count).shares_statics());
    sim.client("shares on tokio", on_tokio(async move || count()).shares_statics());
    sim.run();
    assert_eq!(SHARED.load(Ordering::Relaxed), 2);
}

fn count() -> u32 {
    COUNT.fetch_add(1, Ordering::Relaxed)
}

trait Service {
    fn call(&self) -> u32;
}

struct Counting(u32);

impl Service for Counting {
    fn call(&self) -> u32 {
        self.0 + count()
    }
}

/// The padding after a port or the nanoseconds of a duration may contain the rest of any old pointer.
#[test]
fn captured_number_keeps_its_value_whatever_its_padding_contains() {
    #[derive(Clone, Copy)]
    #[repr(C, align(8))]
    struct Padded(u32, MaybeUninit<u32>);
    let address = || (count as *const ()).addr();
    for old in [address(), own(address)] {
        let padded = Padded(old as u32, MaybeUninit::new((old >> 32) as u32));
        assert_eq!(own(move || std::hint::black_box(padded).0), padded.0);
    }
}

/// Only what the closure itself contains refers to the statics of the process. Functions in a collection run too, with
/// the statics of the test.
#[test]
fn functions_that_the_test_created_run_in_the_process() {
    let before = COUNT.load(Ordering::Relaxed);
    let function: fn() -> u32 = count;
    let boxed: Box<dyn Fn() -> u32> = Box::new(count);
    let service: Arc<dyn Service + Send + Sync> = Arc::new(Counting(100));
    let listed: Vec<Box<dyn Fn() -> u32>> = vec![Box::new(|| 7)];
    let reference: &'static AtomicU32 = &COUNT;
    let seen = own(move || {
        let service = Arc::clone(&service);
        let in_thread = thread::spawn(move || service.call()).join().unwrap();
        (function(), boxed(), in_thread, listed[0](), std::ptr::eq(reference, &raw const COUNT))
    });
    assert_eq!(seen, (6, 7, 105, 7, false));
    assert_eq!(COUNT.load(Ordering::Relaxed), before);
}

/// Calls a function and returns whether it panicked.
type Catches = fn(&dyn Fn()) -> bool;

#[test]
fn panics_cross_between_functions_of_the_test_and_of_the_process() {
    struct Noted<'a>(&'a Cell<bool>);
    impl Drop for Noted<'_> {
        fn drop(&mut self) {
            self.0.set(thread::panicking());
        }
    }
    let fails: Vec<fn(u32)> = vec![|n| panic!("planted {n}")];
    let calls: Vec<Catches> = vec![|f| catch_unwind(std::panic::AssertUnwindSafe(f)).is_err() && !thread::panicking()];
    let seen = own(move || {
        let mut caught = vec![];
        for n in 0..20 {
            let unwound = Cell::new(false);
            let payload = catch_unwind(std::panic::AssertUnwindSafe(|| {
                let _noted = Noted(&unwound);
                fails[0](n);
            }));
            let text = payload.unwrap_err().downcast::<String>().unwrap();
            caught.push((*text == format!("planted {n}"), unwound.get(), thread::panicking()));
            assert!(calls[0](&|| panic!("planted in the process")));
        }
        caught
    });
    assert_eq!(seen, [(true, true, false); 20]);
    assert!(!thread::panicking());
}

#[test]
fn backtrace_of_a_process_names_its_functions() {
    #[inline(never)]
    fn a_function_of_the_program() -> String {
        Backtrace::force_capture().to_string()
    }
    let text = own(|| thread::spawn(a_function_of_the_program).join().unwrap());
    assert!(text.contains("a_function_of_the_program"), "{text}");
}

#[test]
fn thread_locals_refer_to_the_statics_of_the_process() {
    let refers = || std::ptr::eq(POINTER.get(), &raw const COUNT);
    let seen = own(move || (refers(), thread::spawn(refers).join().unwrap()));
    assert_eq!((seen, refers()), ((true, true), true));
}

#[test]
fn program_has_no_arguments() {
    assert_eq!(own(|| std::env::args().count()), 1);
}

/// A subscriber that keeps the levels of all events in a static.
struct Levels;

static LEVELS: Mutex<Vec<Level>> = Mutex::new(vec![]);

impl Subscriber for Levels {
    fn enabled(&self, _: &Metadata<'_>) -> bool {
        true
    }
    fn new_span(&self, _: &Attributes<'_>) -> Id {
        Id::from_u64(1)
    }
    fn record(&self, _: &Id, _: &Record<'_>) {}
    fn record_follows_from(&self, _: &Id, _: &Id) {}
    fn event(&self, event: &Event<'_>) {
        LEVELS.lock().unwrap().push(*event.metadata().level());
    }
    fn enter(&self, _: &Id) {}
    fn exit(&self, _: &Id) {}
}

#[test]
fn tracing_subscriber_of_a_process_works_beside_the_log_of_the_run() {
    let main = || {
        tracing::subscriber::set_global_default(Levels).expect("the process has no subscriber yet");
        tracing::info!("from the main thread");
        thread::spawn(|| tracing::debug!("from another thread")).join().unwrap();
        LEVELS.lock().unwrap().clone()
    };
    for log in [None, Some("info".parse().unwrap())] {
        let logged = if log.is_some() { 2 } else { 0 };
        let mut sim = Sim::with_config(SimConfig { record: true, log, ..SimConfig::default() });
        let processes = ["a", "b"].map(|name| sim.client(name, program(main)));
        let report = sim.run();
        for process in processes {
            assert_eq!(report.output::<Vec<Level>>(process).unwrap(), &[Level::INFO, Level::DEBUG]);
        }
        assert_eq!(sim.recording().unwrap().logs().count(), logged);
    }
}

/// Stands for the counters of an instrumented program, which are in this section.
#[test]
fn coverage_of_processes_is_added_to_that_of_the_test() {
    #[unsafe(link_section = "__llvm_prf_cnts")]
    static COUNTER: std::sync::atomic::AtomicU64 = std::sync::atomic::AtomicU64::new(0);
    let mut sim = Sim::new(1);
    let passes = || {
        COUNTER.fetch_add(1, Ordering::Relaxed);
        thread::sleep(Duration::from_secs(2));
    };
    for name in ["a", "b"] {
        let process = sim.client(name, program(passes));
        sim.fault(Fault::restart(process).at(Duration::from_secs(1)));
    }
    drop(sim.run());
    drop(sim);
    assert_eq!(COUNTER.load(Ordering::Relaxed), 4);
}

extern "C" fn never() {
    std::process::abort();
}

/// If one of these functions was registered for the test program, it would abort.
#[test]
fn registrations_of_a_process_end_with_it() {
    unsafe extern "C" {
        fn pthread_atfork(before: extern "C" fn(), parent: extern "C" fn(), child: extern "C" fn()) -> libc::c_int;
    }
    let results = own(|| {
        let mut key = 0;
        // SAFETY: the functions have the required types, and the key is deleted once.
        unsafe {
            let registered = [libc::atexit(never), pthread_atfork(never, never, never)];
            (registered, libc::pthread_key_create(&raw mut key, None), libc::pthread_key_delete(key))
        }
    });
    assert_eq!(results, ([0, 0], 0, 0));
    // SAFETY: the child ends at once.
    let child = unsafe { libc::fork() };
    if child == 0 {
        // SAFETY: ends the child.
        unsafe { libc::_exit(0) };
    }
    let mut status = 0;
    // SAFETY: the child is our own.
    assert_eq!((unsafe { libc::waitpid(child, &raw mut status, 0) }, status), (child, 0));
}

#[test]
fn select_waits_for_descriptors() {
    let select = || {
        let ([reader, writer], fd) = (pipe(0), eventfd(0, 0));
        let select = |millis: i64| {
            // SAFETY: zeroed sets are empty, and the descriptors fit into them.
            unsafe {
                let (mut read, mut write): (libc::fd_set, libc::fd_set) = std::mem::zeroed();
                [reader, fd].into_iter().for_each(|fd| libc::FD_SET(fd, &raw mut read));
                libc::FD_SET(writer, &raw mut write);
                let mut limit = libc::timeval { tv_sec: 0, tv_usec: 1_000 * millis };
                let none = std::ptr::null_mut();
                let writable = if millis == 0 { &raw mut write } else { none };
                let found = result(libc::select(writer.max(fd) + 1, &raw mut read, writable, none, &raw mut limit));
                (found, libc::FD_ISSET(reader, &raw const read), libc::FD_ISSET(fd, &raw const read))
            }
        };
        let before = [select(0), select(5)];
        let other = thread::spawn(move || {
            thread::sleep(Duration::from_millis(20));
            add(fd, 1).unwrap();
        });
        let woken = select(5_000);
        other.join().unwrap();
        (before, woken)
    };
    assert_eq!(own(select), select());
}

#[test]
fn descriptors_begin_at_3_as_on_linux() {
    let fds = own(|| {
        let [reader, writer] = pipe(0);
        close(reader);
        let (a, b) = UnixStream::pair().unwrap();
        [reader, writer, eventfd(0, 0), a.as_raw_fd(), b.as_raw_fd()]
    });
    assert_eq!(fds, [3, 4, 6, 3, 5], "the lowest free number is next");
}

/// `fastrand` seeds its generator in this way.
#[test]
fn time_and_number_of_the_thread_differ_between_processes() {
    let seed = || (std::time::Instant::now(), thread::current().id());
    let mut sim = Sim::new(1);
    let processes = ["a", "b"].map(|name| sim.client(name, program(move || format!("{:?}", seed()))));
    let report = sim.run();
    assert_ne!(report.output::<String>(processes[0]), report.output::<String>(processes[1]));
}
