//! The seed decides everything that an executable sees.

use tumult_sim::process::command;

use super::*;

/// Returns the trace hashes of programs that print their clocks, random numbers and addresses, and of runs with faults.
pub(crate) fn hashes() -> String {
    let hash = |seed| {
        let mut sim = Sim::new(seed);
        sim.client("rust", probe("entropy"));
        for linking in 0..LINKINGS.len() {
            sim.client(&format!("c{linking}"), command(c_program(linking)).arg("entropy"));
        }
        let first = sim.run().trace();
        let mut faulty = Sim::new(seed);
        faults::orders(&mut faulty, &[]);
        format!("{first} {} ", faulty.run().trace())
    };
    (1..=2).map(hash).collect()
}

#[test]
#[ignore = "another test runs it in a child process"]
fn prints_hashes() {
    println!("{}", hashes());
}

#[test]
fn same_seed_gives_the_same_hash_in_another_process_with_another_environment() {
    let here = hashes();
    let (passed, there) =
        child::run("determinism::prints_hashes", &[("PADDING", &"x".repeat(5000)), ("TZ", "Asia/Tokyo")]);
    assert!(passed);
    assert_contains(&there, &[&here]);
}

#[test]
fn executables_that_start_together_read_different_times() {
    let mut sim = recorded(1);
    sim.client("a", probe("time"));
    sim.client("b", probe("time"));
    sim.run();
    let times = output_of(&mut sim);
    assert_ne!(times[0], times[1]);
}

#[test]
fn other_seed_gives_other_random_numbers_and_another_order_of_threads() {
    let [first, second] = [1, 2].map(|seed| printed(seed, probe("entropy")));
    assert_ne!(first[0], second[0], "the order of a `HashSet`");
    assert_ne!(first[3], second[3], "the order of threads");
    assert_contains(&first[1], &["tv_sec: 1767225600"]);
    let [first, second] = [1, 2].map(|seed| printed(seed, c_probe("entropy")));
    assert_ne!(first[0], second[0], "`AT_RANDOM`");
    assert_eq!(first[2], second[2], "the addresses");
}

#[test]
fn loop_that_waits_without_calls_lets_other_threads_run_at_the_same_place_each_time() {
    let run = || {
        let mut sim = recorded(1);
        sim.client("client", c_probe("loops"));
        (sim.run().trace(), output_of(&mut sim))
    };
    let first = run();
    assert_eq!(first.1, ["counted", "waited"]);
    assert_eq!([run(), run()], [first.clone(), first]);
    assert_contains(&failure(c_probe("wait")), &["time limit", "a spinning thread"]);
}

#[test]
fn loop_that_only_waits_for_the_counter_needs_few_reads_and_lets_other_threads_run() {
    let run = || {
        let mut sim = recorded(1);
        sim.client("client", c_probe("counter"));
        (sim.run().trace(), output_of(&mut sim))
    };
    let first = run();
    let numbers: Vec<u64> = first.1.iter().map(|line| line.parse().unwrap()).collect();
    let [work_ns, timeout_ns, rounds, yielding_ns, yields, flag_ns] = numbers[..] else { panic!("{numbers:?}") };
    assert!(work_ns < 10_000_000, "each of 8,000 reads in a loop that works takes about 1 µs: {work_ns}");
    for (timeout_ns, rounds) in [(timeout_ns, rounds), (yielding_ns, yields)] {
        assert!((1 << 28..=(1 << 28) * 9 / 8).contains(&timeout_ns) && rounds < 10_000, "{numbers:?}");
    }
    assert!((1_000_000..2_000_000).contains(&flag_ns), "the other thread sleeps for 1 ms: {flag_ns}");
    assert_eq!(run(), first);
}
