//! Measures the cost of own statics. `cargo bench -p tumult-sim --features programs --bench statics [WORD]` prints each
//! workload, or those with this word, with shared statics, with own statics, their difference and their ratio. Larger test
//! programs cost more.
#![expect(clippy::disallowed_methods, reason = "measures unmodified programs with the machine's clock")]

use std::io::{Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::process::Command;
use std::thread::sleep;
use std::time::{Duration, Instant};

use tumult_sim::process::program;
use tumult_sim::search::{Check, Search};
use tumult_sim::{Fault, Sim};

const MS: Duration = Duration::from_millis(1);
const PROCESSES: u32 = 200;
const RESTARTS: u32 = 2_000;
const MESSAGES: u32 = 200_000;
const RUNS: u32 = 200;
/// Number of runs of a search for which the start of its workers hardly counts.
const MANY_RUNS: u32 = 4_000;

/// Declares a process that keeps its memory until the end of the run.
fn add(sim: &mut Sim, name: &str, has_own: bool, main: impl Fn() + 'static) -> tumult_sim::Process {
    let main = program(main);
    sim.client(name, if has_own { main } else { main.shares_statics() })
}

/// Starts processes that sleep, and returns the resident memory of the benchmark meanwhile, in KiB.
fn processes(has_own: bool, count: u32) -> f64 {
    let mut sim = Sim::new(1);
    for n in 0..count {
        add(&mut sim, &format!("node-{n}"), has_own, || sleep(2 * MS));
    }
    sim.run_for(MS);
    let pages = std::fs::read_to_string("/proc/self/statm").expect("Linux has this file");
    sim.run();
    4.0 * pages.split(' ').nth(1).and_then(|n| n.parse::<f64>().ok()).expect("a number of pages")
}

/// Returns the memory of one process in KiB. Each measurement is a program of its own, because later ones use memory again.
fn memory(has_own: bool) -> f64 {
    let measure = |count: u32| {
        let program = std::env::current_exe().expect("the path is known");
        let output = Command::new(program).args([has_own.to_string(), count.to_string()]).output();
        let text = String::from_utf8(output.expect("the program starts").stdout).expect("a number");
        text.trim().parse::<f64>().expect("a number")
    };
    (measure(PROCESSES) - measure(1)) / f64::from(PROCESSES - 1)
}

fn restarts(has_own: bool) {
    let mut sim = Sim::new(1);
    let node = add(&mut sim, "node", has_own, || sleep(MS * (RESTARTS + 1)));
    for n in 1..=RESTARTS {
        sim.fault(Fault::restart(node).at(MS * n));
    }
    sim.run();
}

/// Pairs of processes exchange `count` messages in total, so that each message switches between two processes.
fn messages(sim: &mut Sim, has_own: bool, pairs: u32, count: u32) {
    (0..pairs).for_each(|n| pair(sim, has_own, n, count / pairs));
    sim.run();
}

fn pair(sim: &mut Sim, has_own: bool, n: u32, count: u32) {
    add(sim, &format!("server{n}"), has_own, || {
        let (mut stream, _) = TcpListener::bind("0.0.0.0:7").and_then(|l| l.accept()).expect("a client");
        let mut byte = [0];
        while stream.read_exact(&mut byte).is_ok() {
            stream.write_all(&byte).expect("the client reads");
        }
    });
    add(sim, &format!("client{n}"), has_own, move || {
        sleep(MS);
        let (mut stream, mut byte) = (TcpStream::connect(format!("server{n}:7")).expect("a server"), [0]);
        for _ in 0..count {
            stream.write_all(&byte).and_then(|()| stream.read_exact(&mut byte)).expect("the server answers");
        }
    });
}

/// A search as in tests, with isolated runs.
fn search(has_own: bool, count: u32, runs: u32, jobs: usize) {
    let search = Search::new("messages").seeds(runs.into()).jobs(jobs).check(Check::Off);
    search.run(|sim| messages(sim, has_own, 1, count)).assert_held();
}

/// Returns the time of a call, divided by `count`, in microseconds.
fn time(count: u32, run: impl Fn()) -> f64 {
    let start = Instant::now();
    run();
    start.elapsed().as_secs_f64() * 1e6 / f64::from(count)
}

/// Returns the CPU time of a call and of the processes that it has waited for, like [`time`].
fn cpu_time(count: u32, run: impl Fn()) -> f64 {
    let used = || {
        let status = std::fs::read_to_string("/proc/self/stat").expect("Linux has this file");
        // These four fields are times in hundredths of a second.
        status.split(' ').skip(13).take(4).map(|ticks| ticks.parse::<f64>().expect("a number") * 1e4).sum::<f64>()
    };
    let before = used();
    run();
    (used() - before) / f64::from(count)
}

/// Measures both alternately, because the speed of the machine may change meanwhile, and prints the medians.
fn compare(workload: &str, unit: &str, rounds: u32, measure: impl Fn(bool) -> f64) {
    if std::env::args().skip(1).any(|word| !word.starts_with('-') && !workload.contains(&word)) {
        return;
    }
    let [mut shared, mut own] = [vec![], vec![]];
    for _ in 0..rounds {
        shared.push(measure(false));
        own.push(measure(true));
    }
    let [shared, own] = [shared, own].map(|mut all| {
        all.sort_by(f64::total_cmp);
        all[all.len() / 2]
    });
    println!("{workload:<28}{shared:>10.1}{own:>10.1}{:>10.1}  {unit}{:>8.2} ×", own - shared, own / shared);
}

fn main() {
    let arguments: Vec<String> = std::env::args().collect();
    if let [_, has_own, count] = &arguments[..]
        && let Ok(has_own) = has_own.parse()
    {
        return println!("{}", processes(has_own, count.parse().expect("a number")));
    }
    println!("{:<28}{:>10}{:>10}{:>10}", "", "shared", "own", "more");
    // A search repeats what precedes it, so it comes first.
    compare("run of a search", "µs", 61, |own| time(RUNS, || search(own, 100, RUNS, 1)));
    compare("CPU time of a short run", "µs", 9, |own| cpu_time(RUNS, || search(own, 5, RUNS, 1)));
    for (workload, jobs) in [("the same in a long search", 1), ("the same with two jobs", 2)] {
        compare(workload, "µs", 5, |own| cpu_time(MANY_RUNS, || search(own, 5, MANY_RUNS, jobs)));
    }
    compare("start and end of a process", "µs", 9, |own| {
        time(PROCESSES, || {
            processes(own, PROCESSES);
        })
    });
    compare("restart", "µs", 9, |own| time(RESTARTS, || restarts(own)));
    for pairs in [2, 200] {
        let workload = format!("round trip, {} processes", 2 * pairs);
        compare(&workload, "µs", 5, |own| time(MESSAGES, || messages(&mut Sim::new(1), own, pairs, MESSAGES)));
    }
    compare("memory of a process", "KiB", 1, memory);
}
