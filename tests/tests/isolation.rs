//! Runs in processes of their own: the statics and the crash of one run do not affect another. The planted tests run in
//! child processes.
#![cfg(all(target_os = "linux", target_env = "gnu"))]

#[path = "common/child.rs"]
mod child;

use std::ptr;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use child::run;
use tumult_runtime::runtime::isolation;
use tumult_scenario::sim::SimInternals as _;
use tumult_sim::process::program;
use tumult_sim::search::{Check, Found, Isolation, Search};
use tumult_sim::time::sleep;
use tumult_sim::{Cause, Sim, fault::Fault};

/// Runs a client that waits for a random time and then notes the text that `what` returns.
fn notes(sim: &mut Sim, what: impl Fn() -> String + Clone + 'static) {
    sim.client("client", move || {
        let what = what.clone();
        async move {
            sleep(Duration::from_micros(tumult_sim::process::random_below(1000))).await;
            tumult_sim::process::note(what());
        }
    });
    sim.run();
}

/// Returns a search that gives each run its own process.
fn search(name: &str) -> Search {
    Search::new(name).isolation(Isolation::Process).check(Check::Off)
}

static RUNS: AtomicU64 = AtomicU64::new(0);

/// A program that keeps state in statics: a counter and a growing list.
fn counts(sim: &mut Sim) {
    static LIST: Mutex<Vec<String>> = Mutex::new(vec![]);
    assert_eq!(RUNS.fetch_add(1, Ordering::Relaxed), 0, "the state of another run is visible");
    notes(sim, || {
        let mut list = LIST.lock().unwrap();
        list.push("x".into());
        format!("{} of {:p}", list.len(), &raw const *list)
    });
}

#[test]
fn statics_are_reset_for_each_run() {
    for jobs in [1, 2] {
        let found = search("pristine").seeds(40).jobs(jobs).run(counts);
        found.assert_held();
        assert_eq!(found.runs(), 40);
    }
    assert_eq!(RUNS.load(Ordering::Relaxed), 0, "this process made none of the runs");
    // Without isolation, the second run sees the state of the first.
    let shared = Search::new("pristine").jobs(1).check(Check::Off).run(counts);
    assert_eq!(shared.case(), Some(1));
}

#[test]
fn run_is_identical_in_every_worker() {
    // Addresses are equal too, compared with a run in this process, which has another heap, and with one in a new
    // process.
    let clean =
        |sim: &mut Sim| notes(sim, || format!("{:p} {}", &raw const RUNS, RUNS.fetch_add(1, Ordering::Relaxed)));
    for jobs in [1, 2] {
        search("same").seeds(10).jobs(jobs).check(Check::All).run(clean).assert_held();
    }
}

/// The variable with the file that the exit handler writes.
const COUNTERS: &str = "TUMULT_TEST_COUNTERS";

/// Stands for the exit handler of an instrumented program, which writes the coverage counters of its process.
extern "C" fn write_counters() {
    std::fs::write(std::env::var_os(COUNTERS).unwrap(), "counters").unwrap();
}

#[ignore = "planted: another test runs it"]
#[tumult_sim::test(seeds = 1, isolated)]
fn planted_measured(sim: &mut Sim) {
    // SAFETY: the handler stays valid until the process ends.
    unsafe { libc::atexit(write_counters) };
    notes(sim, String::new);
}

#[test]
fn isolated_run_writes_its_coverage() {
    let file = std::env::temp_dir().join(format!("tumult-counters-{}", std::process::id()));
    let path = file.to_str().unwrap();
    let vars = [(COUNTERS, path), ("TUMULT_CHECK", "off")];
    assert!(run("planted_measured", &vars).0);
    let is_measured = std::env::var_os("LLVM_PROFILE_FILE").is_some();
    assert_eq!(file.exists(), is_measured, "exit handlers run only if coverage is measured");
    assert!(run("planted_measured", &[vars[0], vars[1], ("LLVM_PROFILE_FILE", "/dev/null")]).0);
    std::fs::remove_file(file).expect("the process of the run writes its counters");
}

/// Runs only in simulated processes. `scripts/checks/coverage.sh` checks that it appears in a coverage report.
fn simulated() -> u32 {
    std::thread::sleep(Duration::from_millis(3));
    7
}

#[tumult_sim::test(seeds = 2)]
fn programs_whose_coverage_is_measured(sim: &mut Sim) {
    let shared = sim.client("shared", program(simulated).shares_statics());
    let own = sim.client("own", program(simulated));
    let report = sim.run();
    assert_eq!([shared, own].map(|process| report.output::<u32>(process)), [Some(&7); 2]);
}

#[test]
fn run_that_requests_isolation_gets_its_own_process() {
    let asks = |sim: &mut Sim| {
        sim.isolate();
        assert!(isolation::isolated());
        counts(sim);
    };
    for jobs in [1, 2] {
        Search::new("asks").seeds(10).jobs(jobs).check(Check::All).run(asks).assert_held();
    }
    let here = |sim: &mut Sim| {
        sim.isolate();
        assert!(!isolation::isolated());
        sim.run();
    };
    Search::new("here").seeds(10).jobs(2).isolation(Isolation::None).run(here).assert_held();
}

#[test]
fn unmodified_programs_run_in_their_own_process() {
    static PROGRAMS: AtomicU64 = AtomicU64::new(0);
    let hosted = |sim: &mut Sim| {
        sim.client(
            "program",
            program(|| {
                assert_eq!(PROGRAMS.fetch_add(1, Ordering::Relaxed), 0, "the state of another run is visible");
                std::thread::spawn(|| std::thread::sleep(Duration::from_millis(3))).join().unwrap();
                assert!(isolation::isolated());
            }),
        );
        sim.run();
    };
    Search::new("hosted").seeds(10).jobs(2).check(Check::All).run(hosted).assert_held();
    assert_eq!(PROGRAMS.load(Ordering::Relaxed), 0, "this process made none of the runs");
}

/// Searches until `end` terminates a run early, in about one seed of eight, and checks the report.
fn cut_short(name: &str, end: fn()) -> Found {
    let found = search(name).seeds(60).run(move |sim| {
        notes(sim, move || {
            if tumult_sim::process::random_below(8) == 0 {
                eprintln!("last words");
                tumult_sim::process::note("about to end");
                end();
            }
            "goes on".to_owned()
        });
    });
    let report = found.report().expect("no run was cut short");
    println!("{report}");
    assert_eq!(Some(found.runs()), found.case().map(|case| case + 1), "the others ran");
    for word in [
        &*format!("seed {}", found.seed().unwrap()),
        "client",
        "notes \"about to end\"",
        "last words",
        "replayed 3 times",
    ] {
        assert!(report.contains(word), "`{word}` is missing in\n{report}");
    }
    found
}

fn assert_crashed(found: &Found, how: &str) {
    let failure = found.failure().unwrap();
    assert!(matches!(&failure.cause, Cause::Crashed { how: h, .. } if h == how), "{failure}");
    assert!(failure.at > tumult_sim::Time::ZERO, "{failure}");
}

#[test]
fn an_abort_is_reported() {
    assert_crashed(&cut_short("abort", || std::process::abort()), "was killed by signal 6 (abort)");
}

#[test]
fn a_segmentation_fault_is_reported() {
    // SAFETY: deliberately violated; the write must crash.
    let found = cut_short("segv", || unsafe { ptr::write_volatile(ptr::without_provenance_mut::<u8>(8), 1) });
    assert_crashed(&found, "was killed by signal 11 (segmentation fault)");
}

#[test]
fn a_segmentation_fault_of_an_unmodified_program_is_reported() {
    let found = search("hosted segv").seeds(1).run(|sim| {
        let crash = || {
            std::thread::sleep(Duration::from_millis(1));
            // SAFETY: deliberately violated; the write must crash.
            unsafe { ptr::write_volatile(ptr::without_provenance_mut::<u8>(8), 1) };
        };
        sim.client("program", program(crash));
        sim.run();
    });
    assert_crashed(&found, "was killed by signal 11 (segmentation fault)");
}

#[test]
fn a_stack_overflow_is_reported() {
    fn deeper(n: u64) -> u64 {
        let here = std::hint::black_box([n; 64]);
        if n == 0 { 0 } else { deeper(n - 1) + here[n as usize % 64] }
    }
    let found = cut_short("stack", || {
        std::hint::black_box(deeper(u64::MAX));
    });
    assert_crashed(&found, "was killed by signal 6 (abort)");
    assert!(found.report().unwrap().contains("overflowed its stack"), "{}", found.report().unwrap());
}

#[test]
fn an_exit_is_reported() {
    let found = cut_short("exit", || std::process::exit(3));
    assert_crashed(&found, "exited with code 3 before the end of the run");
    assert_crashed(&cut_short("exit 0", || std::process::exit(0)), "exited with code 0 before the end of the run");
}

#[test]
fn allocation_failure_is_reported() {
    let found = cut_short("memory", || {
        drop(std::hint::black_box(Vec::<u8>::with_capacity(1 << 60)));
    });
    assert_crashed(&found, "was killed by signal 6 (abort)");
    assert!(found.report().unwrap().contains("memory allocation of"), "{}", found.report().unwrap());
}

#[test]
fn hanging_run_is_terminated_and_reported() {
    let found = search("hangs").seeds(60).patience(Duration::from_millis(1500)).run(|sim| {
        notes(sim, || {
            if tumult_sim::process::random_below(8) == 0 {
                tumult_sim::process::note("about to hang");
                eprintln!("last words");
                loop {
                    std::hint::spin_loop();
                }
            }
            "goes on".to_owned()
        });
    });
    let failure = found.failure().unwrap();
    let Cause::Hung { said, .. } = &failure.cause else { panic!("{failure}") };
    assert!(said.starts_with("last words\nprocess `") && said.contains(" tests/tests/isolation.rs:"), "{failure}");
    let report = found.report().unwrap();
    println!("{report}");
    for word in ["did not end within 1 s of real time", "notes \"about to hang\"", "not replayed"] {
        assert!(report.contains(word), "`{word}` is missing in\n{report}");
    }
}

/// The threads make calls and let time pass, so that only the limit of real time ends the run.
#[test]
fn run_that_does_not_end_is_reported_with_its_busy_threads() {
    let work = || {
        loop {
            (0..100_000).for_each(|n| _ = std::hint::black_box(n));
            std::thread::sleep(Duration::from_nanos(1));
        }
    };
    // The first and the last second of a limit count fully, also on a machine that is too busy to start the thread.
    let found = search("busy").seeds(1).patience(Duration::from_secs(3)).run(|sim| {
        let main = move || {
            std::thread::Builder::new().name("worker".into()).spawn(work).unwrap().join().unwrap();
        };
        sim.client("app", tumult_sim::process::program(main));
        sim.run();
    });
    let report = found.report().unwrap();
    assert!(report.contains("thread 1 `worker` of process `app` computes at"), "{report}");
    assert!(report.contains("the run has reached ") && !report.contains("reached 0.000s"), "{report}");
    let line = include_str!("isolation.rs").lines().position(|line| line.trim().starts_with("(0..100_000).for_each"));
    // Real time decides at which of the loop's three lines the thread is when the run ends.
    let first = line.unwrap();
    assert!((first..first + 3).any(|line| report.contains(&format!("tests/tests/isolation.rs:{line}"))), "{report}");
}

/// Only the first run is killed, as by a defect of the simulator or by a lack of memory.
#[test]
fn kill_that_does_not_repeat_is_not_blamed_on_the_program() {
    let id = std::env::var("TUMULT_CHILD").map_or(std::process::id(), |parent| parent.parse().unwrap());
    let mark = std::path::Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("killed-once-{id}"));
    let found = search("killed once").seeds(1).run(|sim| {
        if std::fs::File::create_new(&mark).is_ok() {
            // SAFETY: the signal ends the process of this run.
            unsafe { libc::raise(libc::SIGKILL) };
        }
        sim.client("app", || sleep(Duration::from_millis(1)));
        sim.run();
    });
    std::fs::remove_file(mark).unwrap();
    let failure = found.failure().unwrap();
    assert!(matches!(&failure.cause, Cause::Simulator { what } if what.contains("signal 9")), "{failure}");
    assert!(!found.report().unwrap().contains("static"), "{failure}");
}

#[test]
fn isolation_does_not_change_the_report() {
    let test = |sim: &mut Sim| {
        let server = sim.process("server", || sleep(Duration::from_secs(60)));
        let client = sim.client("client", || async {
            for _ in 0..20 {
                sleep(Duration::from_millis(30)).await;
                tumult_sim::sometimes!("isolation: a step", tumult_sim::process::random_below(2) == 0);
            }
            assert_ne!(tumult_sim::process::random_below(20), 0, "a zero");
        });
        sim.link(server, client).loss(0.1);
        sim.fault(Fault::pause(client).lasting(Duration::from_millis(100)));
        sim.run();
    };
    let said = |isolation| {
        let found = Search::new("says").seeds(200).isolation(isolation).check(Check::Off).run(test);
        let report = found.report().expect("200 dice without a zero");
        let report: Vec<String> = report.lines().skip(1).map(str::to_owned).collect();
        println!("{}", report.join("\n"));
        let covered = found.coverage().rows().iter().map(|r| (r.site.name(), r.count, r.runs)).collect::<Vec<_>>();
        (
            found.case(),
            found.failure().cloned(),
            found.token().map(str::to_owned),
            report,
            covered,
            found.virtual_time(),
        )
    };
    assert_eq!(said(Isolation::Process), said(Isolation::None));
}

#[test]
fn replay_of_an_isolated_run_finds_the_same_failure() {
    let dice = |sim: &mut Sim| {
        sim.isolate();
        let process = sim.client("dice", || async { tumult_sim::process::random_below(8) });
        assert_ne!(sim.run().output::<u64>(process), Some(&0), "a zero");
    };
    let native = Search::new("native").seeds(3).run(|sim| drop(sim.run()));
    assert_eq!(native.runs(), 3);
    let found = Search::new("dice").seeds(200).run(dice);
    let again = Search::new("dice").replay(found.token().unwrap()).unwrap().run(dice);
    assert_eq!((again.runs(), again.seed(), again.failure()), (1, found.seed(), found.failure()));
}

#[test]
fn difference_between_isolated_runs_is_detected() {
    let found =
        search("pid").seeds(6).check(Check::Light).seeds(20).run(|sim| notes(sim, || std::process::id().to_string()));
    let failure = found.failure().expect("the difference was not detected");
    assert!(matches!(failure.cause, Cause::Nondeterminism { .. }), "{failure}");
    assert!(found.report().unwrap().contains("notes \""), "{}", found.report().unwrap());
}

#[test]
fn search_on_a_thread_without_a_test_fails() {
    let found = std::thread::spawn(|| search("lost").seeds(2).run(counts)).join().unwrap();
    let failure = found.failure().unwrap().to_string();
    assert!(
        failure.contains("on a thread that belongs to no test") && failure.contains("TUMULT_ISOLATION=none"),
        "{failure}"
    );
}

// ---- options from the environment

#[ignore = "planted: another test runs it"]
#[tumult_sim::test(seeds = 12)]
fn planted_static_survives_without_isolation(sim: &mut Sim) {
    counts(sim);
}

#[ignore = "planted: another test runs it"]
#[tumult_sim::test(seeds = 12)]
fn planted_program_aborts_in_some_runs(sim: &mut Sim) {
    notes(sim, || if tumult_sim::process::random_below(4) == 0 { std::process::abort() } else { "goes on".to_owned() });
}

#[tumult_sim::test(seeds = 12, isolated)]
fn isolated_attribute_gives_each_run_a_process(sim: &mut Sim) {
    static CALLS: AtomicU64 = AtomicU64::new(0);
    assert_eq!(CALLS.fetch_add(1, Ordering::Relaxed), 0, "the state of another run is visible");
    assert!(isolation::isolated());
    sim.run();
}

#[test]
fn tumult_isolation_variable_overrides_the_attribute() {
    assert!(!run("isolated_attribute_gives_each_run_a_process", &[("TUMULT_ISOLATION", "none")]).0);
    for (jobs, check) in [("1", "all"), ("2", "sample")] {
        let vars = [("TUMULT_ISOLATION", "process"), ("TUMULT_JOBS", jobs), ("TUMULT_CHECK", check)];
        assert!(run("planted_static_survives_without_isolation", &vars).0);
    }
    assert!(!run("planted_static_survives_without_isolation", &[("TUMULT_ISOLATION", "none"), ("TUMULT_JOBS", "1")]).0);
    let (passed, text) = run("planted_static_survives_without_isolation", &[("TUMULT_ISOLATION", "some")]);
    assert!(!passed && text.contains("TUMULT_ISOLATION=`some`: expected `process` or `none`"), "{text}");
}

#[test]
fn a_crash_replays_from_its_token() {
    let (passed, text) = run("planted_program_aborts_in_some_runs", &[("TUMULT_ISOLATION", "process"), ("CI", "true")]);
    assert!(!passed);
    assert!(text.contains("replayed 3 times, one of them in a new process, trace "), "{text}");
    let token = text.split_once(" REPLAY  TUMULT_REPLAY=").and_then(|(_, rest)| rest.split(' ').next()).unwrap();
    let (passed, again) =
        run("planted_program_aborts_in_some_runs", &[("TUMULT_ISOLATION", "process"), ("TUMULT_REPLAY", token)]);
    assert!(!passed && again.contains("was killed by signal 6 (abort)"), "{again}");
}
