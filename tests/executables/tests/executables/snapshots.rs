//! Runs that continue from snapshots equal those from zero, and a search without snapshots says why.

use std::collections::BTreeSet;
use std::io::Write as _;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use std::{fs, thread};

use tumult_runner::search::continue_from_drawn_moments;
use tumult_sim::fault::{FaultKind, Profile};
use tumult_sim::process::{self, program};
use tumult_sim::search::{Check, Found, Search};
use tumult_sim::{Bytes, Cause, time};

use super::*;

const STEP: Duration = Duration::from_millis(100);

static STATEFUL: LazyLock<PathBuf> = LazyLock::new(|| compile("stateful", "stateful", &[]));

fn server() -> Command {
    command(&*STATEFUL).ready_on_output("ready")
}

/// Runs a server for a short time, and returns a number that its client has drawn.
fn draw_beside(sim: &mut Sim, server: Command) -> u64 {
    sim.process("server", server);
    let client = sim.client("client", || async { (process::random_below(1 << 40), time::sleep(2 * STEP).await).0 });
    *sim.run().output(client).unwrap()
}

/// Returns a search in which all but four seeds can share a start-up.
fn search(name: &str, seeds: u64) -> Search {
    LazyLock::force(&STATEFUL);
    Search::new(name).varied_rates().seeds(seeds).jobs(1)
}

#[track_caller]
fn assert_passes_with_note(found: &Found, parts: &[&str]) {
    found.assert_held();
    assert_contains(&found.notes().concat(), &[&["runs started from scratch"], parts].concat());
}

#[track_caller]
fn assert_equal_from_drawn_moments(test: fn(&mut Sim)) {
    let hashes = continue_from_drawn_moments(&search("moments", 2), 5, test);
    assert_eq!(hashes.len(), 10);
    assert!(hashes.iter().all(|[from_zero, continued]| from_zero == continued), "{hashes:?}");
}

fn stateful_under_faults(sim: &mut Sim) {
    sim.process("server", server());
    sim.client("client", command(&*STATEFUL));
    let profile = Profile::default().only([FaultKind::Pause, FaultKind::PowerLoss]).spare("client");
    sim.draw_faults(profile.every(10 * STEP).lasting(STEP, 2 * STEP), 20 * STEP);
    sim.run();
}

#[test]
fn each_kind_of_memory_continues_from_drawn_moments() {
    assert_equal_from_drawn_moments(stateful_under_faults);
}

#[test]
fn time_limit_of_the_test_also_ends_a_continued_run() {
    assert_equal_from_drawn_moments(|sim| {
        sim.process("server", server());
        sim.client("client", || time::sleep(20 * STEP));
        sim.time_limit(10 * STEP);
        drop(sim.try_run());
    });
}

#[test]
fn snapshots_need_no_call_that_containers_forbid() {
    container::forbid(&container::FORBIDDEN);
    assert_equal_from_drawn_moments(stateful_under_faults);
}

#[test]
fn threads_of_a_program_end_and_spin_after_a_snapshot() {
    static IS_DONE: AtomicBool = AtomicBool::new(false);
    assert_equal_from_drawn_moments(|sim| {
        let main = || {
            let threads: Vec<_> = (0..40).map(|n| thread::spawn(move || (thread::sleep(n * STEP / 4), n).1)).collect();
            assert!(threads.into_iter().map(|thread| thread.join().unwrap()).eq(0..40));
            // Only the watchdog ends this loop.
            thread::spawn(|| (thread::sleep(STEP / 1000), IS_DONE.store(true, Ordering::Relaxed)));
            while !IS_DONE.load(Ordering::Relaxed) {
                std::hint::spin_loop();
            }
        };
        sim.process("server", server());
        sim.client("client", program(main));
        sim.run();
    });
}

#[test]
fn seeds_continue_from_four_starts_and_draw_their_own_numbers() {
    let file = Path::new(env!("CARGO_TARGET_TMPDIR")).join("numbers-of-shared-starts");
    let found = search("starts", 12).check(Check::All).run(|sim| {
        let line = format!("{}\n", draw_beside(sim, server()));
        fs::File::options().create(true).append(true).open(&file).unwrap().write_all(line.as_bytes()).unwrap();
    });
    let numbers = fs::read_to_string(&file).unwrap();
    fs::remove_file(file).unwrap();
    found.assert_held();
    assert_eq!((found.continued_runs(), found.notes()), (8, &[][..]));
    assert_eq!(numbers.lines().collect::<BTreeSet<_>>().len(), 12);
}

#[test]
fn failure_after_a_shared_start_replays_from_its_seed_and_its_token() {
    let test = |sim: &mut Sim| {
        let number = draw_beside(sim, server());
        assert!(!number.is_multiple_of(12), "{number}");
    };
    let search = search("replays", 64);
    let found = search.run(test);
    assert!(found.continued_runs() > 0 && matches!(found.failure().unwrap().cause, Cause::Panic { .. }), "{found:?}");
    let (by_seed, by_token) =
        (search.clone().seed(found.seed().unwrap()), search.clone().replay(found.token().unwrap()));
    for other in [by_seed, by_token.unwrap(), search.jobs(2).snapshots(Bytes(0))] {
        let again = other.run(test);
        assert_eq!((again.seed(), again.token(), again.continued_runs()), (found.seed(), found.token(), 0));
    }
}

#[test]
fn explanation_continues_from_snapshots_and_equals_that_from_zero() {
    let test = |sim: &mut Sim| {
        let server = sim.process("server", server());
        sim.client("client", || async {
            time::sleep(STEP).await;
            let is_unlucky = process::random_below(4) == 0;
            time::sleep(STEP).await;
            assert!(!is_unlucky);
        });
        sim.fault(tumult_sim::Fault::pause(server).at(STEP / 2).lasting(STEP));
        sim.run();
    };
    let search = search("explained", 64).explain(Duration::from_secs(3600));
    let [with, from_zero] = [search.clone(), search.snapshots(Bytes(0))].map(|search| search.run(test));
    // The parts WHY and SCOPE depend on real time.
    let after_why = |found: &Found| {
        let (before_scope, _) = found.report().unwrap().split_once(" SCOPE ").unwrap();
        before_scope.split_once(" HOW ").unwrap().1.to_owned()
    };
    assert_contains(&after_why(&with), &[" TURN ", " NEAR "]);
    assert_eq!((after_why(&with), with.notes()), (after_why(&from_zero), &[][..]));
    assert!(with.continued_runs() > 200, "{with:?}");
}

#[test]
fn start_up_is_shrunk_only_if_the_failure_needs_nothing_after_it() {
    let report = |needed_starts: u32| {
        let found = search("cause", 64).explain(Duration::from_secs(3600)).run(move |sim| {
            let (last, starts) = (sim.observe("last", ""), sim.observe("starts", 0));
            for name in ["first", "second"] {
                let last = last.clone();
                sim.process(name, move || {
                    let last = last.clone();
                    async move { last.update(|last| *last = name) }
                });
            }
            sim.process("server", server());
            let client = sim.client("client", move || {
                starts.update(|starts| *starts += 1);
                let fails = last.read(|last| *last == "first") && starts.read(|starts| *starts == needed_starts);
                async move {
                    assert!(!fails);
                    time::sleep(2 * STEP).await;
                }
            });
            sim.fault(tumult_sim::Fault::restart(client).at(STEP));
            sim.run();
        });
        found.report().unwrap().to_owned()
    };
    assert_contains(&report(1), &["no fault needed", "order of tasks random from 0.000s"]);
    assert_contains(&report(2), &["1 fault of 1", "not shrunk: startup"]);
}

#[test]
fn test_that_uses_its_seed_before_the_run_shares_no_start() {
    let uses: [fn(&mut Sim); 2] = [|sim| _ = sim.seed(), |_| _ = process::random_below(2)];
    for use_seed in uses {
        let found = search("own starts", 6).run(|sim| {
            use_seed(sim);
            draw_beside(sim, server());
        });
        assert_eq!((found.failure(), found.continued_runs(), found.notes()), (None, 0, &[][..]));
    }
}

#[test]
fn crash_states_continue_from_their_points() {
    let search = |sync: &str, check: Check| {
        let script =
            format!("test ! -e /f -o -s /f || exit; for n in 1 2 3; do echo $n >/new; {sync} /new; mv /new /f; done");
        Search::new("points").crash_states(3).check(check).run(|sim| {
            sim.client("client", command("sh").args(["-c", &format!("set -e; {script}")]));
            sim.run();
        })
    };
    let durable = search("sync", Check::All);
    assert_eq!((durable.failure(), durable.notes()), (None, &[][..]));
    assert!(durable.continued_runs() > 0, "{durable:?}");
    let lossy = search("cat", Check::Off);
    assert_contains(lossy.report().unwrap(), &["client ended by exit(1)", "power-cycle"]);
}

#[test]
fn snapshot_beyond_the_budget_is_not_taken() {
    let found = search("budget", 6).snapshots(Bytes::mib(1)).run(|sim| _ = draw_beside(sim, server()));
    assert_passes_with_note(&found, &["a snapshot needs", "TUMULT_SNAPSHOTS leaves 1 MiB"]);
    assert_eq!(found.continued_runs(), 0);
}

#[test]
fn shared_memory_that_cannot_be_restored_prevents_a_snapshot() {
    let found = search("mappings", 6).run(|sim| _ = draw_beside(sim, server().arg("20")));
    assert_passes_with_note(&found, &["stateful` has more shared mappings"]);
}

fn own_file(name: &str) -> PathBuf {
    Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("{name}-{}", std::process::id()))
}

#[test]
fn test_that_removes_a_real_file_after_its_run_starts_from_zero() {
    let found = search("real file", 6).run(|sim| {
        let file = own_file("removed");
        fs::write(&file, "").unwrap();
        draw_beside(sim, server());
        fs::remove_file(file).expect("the file is gone");
    });
    assert_passes_with_note(&found, &["its own snapshot", "the file is gone"]);
}

/// The first continuation passes, so the search trusts its snapshots at first.
#[test]
fn failure_that_only_continued_runs_have_is_no_failure() {
    let failures: [(fn(), &str); 2] =
        [(|| panic!("third end"), "did not repeat"), (|| std::process::abort(), "signal 6")];
    for (fail, reason) in failures {
        let found = search("third end", 6).run(|sim| {
            let path = own_file("ends");
            let mut ends = fs::File::create(&path).unwrap();
            fs::remove_file(path).unwrap();
            draw_beside(sim, server());
            ends.write_all(b".").unwrap();
            if ends.metadata().unwrap().len() > 2 {
                fail();
            }
        });
        assert_passes_with_note(&found, &[reason]);
    }
}

#[test]
fn run_that_also_differs_from_zero_is_a_failure() {
    let found = search("leak", 6).check(Check::Sample).run(|sim| {
        let real_id = std::process::id();
        draw_beside(
            sim,
            command("sh")
                .args(["-c", &format!("echo {real_id}; {}", STATEFUL.display())])
                .read_only(&*STATEFUL)
                .ready_on_output("ready"),
        );
    });
    assert!(
        found.continued_runs() > 0 && matches!(found.failure().unwrap().cause, Cause::Nondeterminism { .. }),
        "{found:?}"
    );
}

#[test]
fn no_snapshot_survives_its_search() {
    let path = compile("stateful", "stateful-left", &[]);
    let found = search("left", 6).run(|sim| _ = draw_beside(sim, command(&path).ready_on_output("ready")));
    assert_eq!(found.continued_runs(), 2);
    let is_copy = |entry: fs::DirEntry| fs::read_link(entry.path().join("exe")).is_ok_and(|exe| exe == path);
    let are_gone = |_| (thread::sleep(STEP / 10), !fs::read_dir("/proc").unwrap().flatten().any(is_copy)).1;
    assert!((0..1000).any(are_gone));
}

#[test]
fn guided_search_continues_its_runs_from_started_servers() {
    let steps = command(compile("steps", "steps-beside-server", &[]));
    let test = |sim: &mut Sim| {
        sim.process("server", server());
        sim.client("client", steps.clone());
        sim.run();
    };
    // If only new runs used snapshots, about half of all runs would. A search also stays near that share if it continues a
    // run with its own start-up, which depends on the system's libraries. So the test tries several searches.
    let (search, found) = (0..16)
        .map(|number| search(&format!("guided-{number}"), 1_000).guided())
        .map(|search| (search.clone(), search.run(test)))
        .find(|(_, found)| 4 * found.continued_runs() > 3 * found.runs())
        .expect("continuations use the snapshots");
    assert_contains(found.report().unwrap(), &["SIGABRT", "this run continues another one"]);
    assert!(found.notes().is_empty(), "{:?}", found.notes());
    for other in [search.clone().replay(found.token().unwrap()).unwrap(), search.jobs(2).snapshots(Bytes(0))] {
        assert_eq!(other.run(test).token(), found.token());
    }
}
