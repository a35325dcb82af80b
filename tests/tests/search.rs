//! Searches from a user's view: environment variables, tokens, reports and output files. The planted tests run in child
//! processes.

#[path = "common/child.rs"]
mod child;

use std::io::{BufRead as _, BufReader, Write as _};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use child::run;
use tumult_sim::{
    Sim,
    search::{Search, Status, Summary},
    time::sleep,
};

#[tumult_sim::test(seeds = 20)]
fn sleeping_process_passes(sim: &mut Sim) {
    sim.client("sleeper", || sleep(Duration::from_millis(3)));
    sim.run();
}

#[ignore = "planted: another test runs it"]
#[tumult_sim::test(seeds = 6)]
fn planted_panic_fails_every_run(sim: &mut Sim) {
    sim.client("loser", || async {
        sleep(Duration::from_millis(7)).await;
        panic!("lost {}", 7);
    });
    sim.run();
}

#[test]
fn replay_token_reproduces_the_failure() {
    let dice = |sim: &mut Sim| {
        let process = sim.client("dice", || async { tumult_sim::process::random_below(8) });
        assert_ne!(sim.run().output::<u64>(process), Some(&0), "a zero");
    };
    let found = Search::new("dice").seeds(200).run(dice);
    let again = Search::new("dice").replay(found.token().unwrap()).unwrap().run(dice);
    assert_eq!((again.runs(), again.seed(), again.failure()), (1, found.seed(), found.failure()));
    for jobs in [1, 2, 5] {
        let other = Search::new("dice").seeds(200).jobs(jobs).run(dice);
        assert_eq!((other.case(), other.runs()), (found.case(), found.case().unwrap() + 1), "the first failing case");
    }
    let message = Search::new("cards").replay(found.token().unwrap()).unwrap_err().to_string();
    assert!(message.contains("the token belongs to the test dice, not to cards"), "{message}");
}

#[test]
fn a_failing_seed_replays_in_a_new_process() {
    let (passed, found) = run("planted_panic_fails_every_run", &[("CI", "true")]);
    assert!(!passed);
    assert_eq!(found.matches("loser panicked: lost 7").count(), 1, "the report is printed once");
    assert!(found.contains("replayed 3 times, one of them in a new process, trace "), "{found}");
    let line = found.lines().find_map(|l| l.strip_prefix(" REPLAY  TUMULT_REPLAY=")).expect("a REPLAY line");
    let (token, command) = line.split_once(' ').unwrap();
    // The command selects the features with which this test was built.
    let features = if cfg!(feature = "slow") { " --features slow" } else { "" };
    assert_eq!(
        command,
        format!("cargo test -p tumult-tests{features} --test search -- --exact planted_panic_fails_every_run")
    );

    let (passed, again) = run("planted_panic_fails_every_run", &[("TUMULT_REPLAY", token)]);
    assert!(!passed);
    let what = |text: &str| {
        let lines = text.lines().skip_while(|l| !l.starts_with(" WHAT")).take_while(|l| !l.starts_with(" SOUND"));
        // A replay does not repeat the explanation.
        let explained = |l: &&str| [" WHY", " TURN", " SCOPE", " SUSPECT"].iter().any(|label| l.starts_with(label));
        lines.filter(|l| !explained(l)).map(str::to_owned).collect::<Vec<_>>()
    };
    assert!(what(&found).len() >= 3, "{found}");
    assert_eq!(what(&found), what(&again));
}

#[test]
fn invalid_environment_variables_fail_the_test() {
    let (_, found) = run("planted_panic_fails_every_run", &[]);
    let token = found.split_once(" REPLAY  TUMULT_REPLAY=").and_then(|(_, rest)| rest.split(' ').next()).unwrap();
    let (passed, other) = run("sleeping_process_passes", &[("TUMULT_REPLAY", token)]);
    assert!(!passed);
    assert!(
        other.contains("the token belongs to the test tumult-tests::search::planted_panic_fails_every_run, not to "),
        "{other}"
    );
    let (passed, damaged) = run("planted_panic_fails_every_run", &[("TUMULT_REPLAY", &token[..token.len() - 9])]);
    assert!(!passed && damaged.contains("cut off"), "{damaged}");
    let (passed, seeds) = run("sleeping_process_passes", &[("TUMULT_SEEDS", "many")]);
    assert!(!passed && seeds.contains("failed to read the variable TUMULT_SEEDS=`many`"), "{seeds}");
    let (passed, shard) = run("sleeping_process_passes", &[("TUMULT_SHARD", "5/4")]);
    assert!(!passed && shard.contains("failed to read the variable TUMULT_SHARD=`5/4`"), "{shard}");
}

#[test]
fn test_writes_its_summary() {
    let out = std::env::temp_dir().join(format!("tumult-search-{}", std::process::id()));
    let summary = |test: &str| -> Summary {
        let path = out.join("tumult-tests").join(test).join("summary.json");
        serde_json::from_slice(&std::fs::read(path).unwrap()).unwrap()
    };
    let vars = [("TUMULT_OUT", out.to_str().unwrap()), ("TUMULT_SHARD", "2/4"), ("CI", "true")];
    assert!(run("sleeping_process_passes", &vars).0);
    let held = summary("sleeping_process_passes");
    assert_eq!((held.status, held.seeds, held.failures, held.token), (Status::Passed, 5, 0, None));
    assert_eq!(held.virtual_ns, 5 * 3_000_000);
    assert!(!run("planted_panic_fails_every_run", &vars).0);
    let failed = summary("planted_panic_fails_every_run");
    assert_eq!((failed.status, failed.seeds, failed.failures), (Status::Failed, 1, 1));
    assert!(failed.token.is_some_and(|t| t.starts_with("tm1:")));
    std::fs::remove_dir_all(&out).unwrap();

    // The folder was requested but cannot be created.
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("Cargo.toml");
    let (passed, text) = run("sleeping_process_passes", &[("TUMULT_OUT", file.to_str().unwrap())]);
    assert!(!passed && text.contains("set TUMULT_OUT to a writable directory"), "{text}");
    assert!(text.contains("error: failed to write") && !text.contains("panicked"), "{text}");
}

#[ignore = "planted: another test runs it"]
#[tumult_sim::test(seeds = 6)]
fn planted_process_emits_tracing_events(sim: &mut Sim) {
    sim.client("n1", || async {
        tracing::debug!("asleep");
        sleep(Duration::from_millis(1203)).await;
        tracing::info!(target: "raft", term = 8, "became leader");
    });
    sim.run();
}

#[test]
fn log_output_is_printed_for_a_single_run_only() {
    let line = "      1.203s seed 0x5eed n1/main   INFO raft: became leader term=8\n";
    let one = [("TUMULT_SEED", "0x5eed"), ("TUMULT_LOG", "info")];
    let (passed, text) = run("planted_process_emits_tracing_events", &one);
    assert!(passed && text.contains(line) && !text.contains("asleep"), "{text}");
    let (passed, text) = run("planted_process_emits_tracing_events", &[("TUMULT_LOG", "debug")]);
    assert!(passed && !text.contains("became leader"), "{text}");
    let (passed, text) =
        run("planted_process_emits_tracing_events", &[("TUMULT_SEED", "0x5eed"), ("TUMULT_TRACE", "1")]);
    assert!(passed && text.contains("n1  starts") && text.contains("n1   INFO raft: became leader term=8"), "{text}");
    let (passed, text) = run("planted_process_emits_tracing_events", &[("TUMULT_LOG", "raft=loud")]);
    assert!(!passed && text.contains("TUMULT_LOG=`raft=loud`: invalid directive `raft=loud`"), "{text}");
}

/// Fails if the run has many more faults than the ten that its profile asks for.
#[ignore = "planted: another test runs it"]
#[tumult_sim::test(seeds = 10)]
fn planted_failure_needs_many_faults(sim: &mut Sim) {
    use tumult_sim::fault::{FaultKind, Profile};
    const MS: Duration = Duration::from_millis(1);
    sim.client("sleeper", || sleep(1_000 * MS));
    sim.draw_faults(Profile::default().only([FaultKind::Pause]).every(100 * MS).lasting(MS, 2 * MS), 1_000 * MS);
    sim.run();
    assert!(sim.plan().len() < 40, "many faults");
}

#[test]
fn tests_vary_the_rate_of_faults_and_replay_by_seed_or_token() {
    let run = |vars: &[(&str, &str)]| {
        run("planted_failure_needs_many_faults", &[vars, &[("TUMULT_EXPLAIN", "off")]].concat())
    };
    assert!(run(&[("TUMULT_SEARCH", "seeds")]).0);
    let (passed, report) = run(&[]);
    assert!(!passed && report.contains("panicked: many faults"), "{report}");
    assert!(report.contains("times as many faults as declared; `search = \"seeds\"`"), "{report}");
    let after = |words: &str| report.split_once(words).unwrap().1.split([' ', ',']).next().unwrap();
    let sound = format!("trace {} each time", after(", trace "));
    assert!(run(&[("TUMULT_SEED", after("FOUND   seed "))]).1.contains(&sound));
    assert!(run(&[("TUMULT_REPLAY", after("TUMULT_REPLAY=")), ("TUMULT_SEARCH", "seeds")]).1.contains(&sound));
}

/// Prints a line in each run. With the variable `UNSTABLE`, each run has another trace.
#[ignore = "planted: another test runs it"]
#[tumult_sim::test(seeds = 1)]
fn planted_failure_counts_its_runs(sim: &mut Sim) {
    static RUNS: AtomicU64 = AtomicU64::new(0);
    let step = u64::from(std::env::var_os("UNSTABLE").is_some());
    let ms = 1 + RUNS.fetch_add(step, Ordering::Relaxed);
    println!("a run begins");
    sim.client("loser", move || async move {
        sleep(Duration::from_millis(ms)).await;
        tracing::info!("about to lose");
        tumult_sim::process::note("last words");
        panic!("lost");
    });
    sim.run();
}

#[test]
fn unexplained_failure_costs_one_run_and_one_replay() {
    let counted = |vars: &[(&str, &str)]| {
        let (passed, text) = run("planted_failure_counts_its_runs", &[&[("TUMULT_EXPLAIN", "off")], vars].concat());
        assert!(!passed, "{text}");
        (text.matches("a run begins").count(), text)
    };
    let (runs, text) = counted(&[]);
    assert!(runs == 2 && text.contains("replayed once, trace ") && text.contains("about to lose"), "{text}");
    assert!(text.lines().any(|line| line.contains("last words") && line.contains("tests/search.rs:")), "{text}");

    // The output of a new process is not shown.
    let (runs, text) = counted(&[("CI", "true")]);
    assert!(runs == 2 && text.contains("replayed 2 times, one of them in a new process"), "{text}");
    let (runs, text) = counted(&[("TUMULT_CHECK", "all")]);
    assert!(runs == 3 && text.contains("replayed 3 times, one of them in a new process"), "{text}");

    let (_, text) = counted(&[("UNSTABLE", "1")]);
    assert!(text.contains("not deterministic") && text.contains(" SOUND   no:"), "{text}");
}

/// Each run waits for a line of input, or for its end.
#[ignore = "planted: another test runs it"]
#[tumult_sim::test(seeds = 3)]
fn planted_failure_waits_for_input(sim: &mut Sim) {
    tumult_interpose::outside(|| std::io::stdin().read_line(&mut String::new())).unwrap();
    sim.client("loser", || async { panic!("lost") });
    sim.run();
}

/// Each run waits for a line of input, and then passes.
#[ignore = "reads standard input: another test runs it"]
#[tumult_sim::test(seeds = 3)]
fn passing_run_waits_for_input(sim: &mut Sim) {
    tumult_interpose::outside(|| std::io::stdin().read_line(&mut String::new())).unwrap();
    sim.run();
}

/// Starts `test` in a child process, with `TUMULT_CHECK` set to `check`. The returned closure waits for a line of
/// progress that begins with its argument, and returns the rest of that line.
fn start_with_progress(test: &'static str, check: &str) -> (Child, impl FnMut(&str) -> String + use<>) {
    let mut command = Command::new(std::env::current_exe().unwrap());
    command.args(["--exact", test, "--ignored"]).envs([("TUMULT_PROGRESS", "20ms"), ("TUMULT_JOBS", "1")]);
    command.envs([("TUMULT_CHECK", check), ("TUMULT_SEEDS", "3")]);
    command.env("TUMULT_OUT", concat!(env!("CARGO_TARGET_TMPDIR"), "/planted"));
    let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(child.stderr.take().unwrap()).lines().map(Result::unwrap);
    let wait_for = move |start: &str| {
        let start = format!("progress: {test}: {start}");
        lines.find_map(|line| line.strip_prefix(&start).map(str::to_owned)).expect(&start)
    };
    (child, wait_for)
}

#[test]
fn progress_names_the_check_of_determinism() {
    let (mut child, mut wait_for) = start_with_progress("passing_run_waits_for_input", "all");
    write!(child.stdin.as_ref().unwrap(), "\n\n").unwrap();
    wait_for("2 of 3 seeds done after ");
    writeln!(child.stdin.as_ref().unwrap()).unwrap();
    wait_for("checking determinism after ");
    child.kill().unwrap();
    child.wait().unwrap();
}

#[test]
fn progress_and_failure_are_printed_before_the_report() {
    const TEST: &str = "planted_failure_waits_for_input";
    let (child, mut wait_for) = start_with_progress(TEST, "off");
    wait_for("0 of 3 seeds done after ");
    // Only the first run can end, so the report cannot be ready.
    writeln!(child.stdin.as_ref().unwrap()).unwrap();
    assert!(wait_for("WHAT: seed 0x").ends_with(": lost"));
    let replay = wait_for("REPLAY: TUMULT_REPLAY=");
    wait_for("examining the failure after ");
    drop(wait_for);
    let report = String::from_utf8(child.wait_with_output().unwrap().stdout).unwrap();
    assert!(report.contains(" WHAT    loser panicked: lost"), "{report}");

    let token = replay.split(' ').next().unwrap();
    for interval in ["off", "10h"] {
        // A new process for the check of determinism would wait for input.
        let (passed, text) =
            run(TEST, &[("TUMULT_REPLAY", token), ("TUMULT_CHECK", "off"), ("TUMULT_PROGRESS", interval)]);
        assert!(!passed && text.contains(" WHY ") && !text.contains("progress: "), "{text}");
    }
}

#[test]
fn passing_runs_print_their_hashes_on_request() {
    let hashes = |vars: &[(&str, &str)]| {
        let (passed, text) = run("sleeping_process_passes", vars);
        assert!(passed && !text.contains("sleeper"), "{text}");
        text.lines().filter_map(|line| Some(line.split_once(" passes with trace ")?.1.to_owned())).collect::<Vec<_>>()
    };
    let mut sim = Sim::new(7);
    sim.client("sleeper", || sleep(Duration::from_millis(3)));
    let expected = sim.run().trace().to_string();
    drop(sim);
    assert_eq!(hashes(&[("TUMULT_SEED", "7"), ("TUMULT_TRACE", "hash")]), [expected]);
    assert_eq!(hashes(&[("TUMULT_TRACE", "hash")]).len(), 20);
    assert!(hashes(&[("TUMULT_SEED", "7")]).is_empty());
}
