//! The advice and the summary of a search of requests differ from those of a search of seeds.

use std::time::Duration;

use tumult_sim::{Sim, fault::cancellable, time::sleep};

use super::child;

#[tumult_sim::test(seeds = 3)]
#[ignore = "planted: another test runs it in a separate process"]
fn planted_nap(sim: &mut Sim) {
    sim.client("app", async || cancellable("nap", sleep(Duration::from_secs(1))).await.unwrap());
    sim.run();
}

#[test]
fn search_of_requests_is_named_in_the_advice_and_counts_runs() {
    let folder = tempfile::tempdir().unwrap();
    let run = |more| {
        let (_, text) = child::run(
            "requests::planted_nap",
            &[("TUMULT_OUT", folder.path().to_str().unwrap()), ("TUMULT_EXPLAIN", "10m"), more],
        );
        let summary = std::fs::read_to_string(folder.path().join("tumult-tests/requests-planted_nap/summary.json"));
        (text.contains(" --search requests --instrument`"), summary.unwrap().contains("\"counts_runs\": true"))
    };
    assert_eq!(run(("TUMULT_SEARCH", "requests")), (cfg!(all(target_os = "linux", target_arch = "x86_64")), true));
    assert_eq!(run(("TUMULT_SEEDS", "2")), (false, false));
}
