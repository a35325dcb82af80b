//! The output of an executable guides a search, without marks or instrumentation.

use tumult_sim::search::{Found, Search};

use super::*;

fn search_steps(search: &Search, arguments: &[&str]) -> Found {
    let steps = command(compile("steps", "steps", &[])).args(arguments);
    search.run(|sim| {
        sim.client("client", steps.clone());
        sim.run();
    })
}

/// One plain seed of 7,776 takes all steps.
#[test]
fn defect_behind_five_steps_is_found_and_its_repair_passes() {
    let search = Search::new("steps").guided();
    let found = search_steps(&search.clone().seeds(1_000), &[]);
    assert_contains(found.report().unwrap(), &["SIGABRT", "repairing"]);
    search_steps(&search.seeds(found.runs()), &["repaired"]).assert_held();
}

#[test]
#[ignore = "prints figures, and takes minutes"]
fn guidance_needs_a_fifth_of_the_runs() {
    let [guided, plain] = [Search::guided, Search::varied_rates].map(|strategy| {
        let all = ["a", "b", "c"].map(|name| search_steps(&strategy(Search::new(name).seeds(100_000)), &[]));
        println!("{:?}", all.each_ref().map(|found| (found.runs(), found.wall_time())));
        all.iter().map(Found::runs).sum::<u64>()
    });
    assert!(5 * guided < plain);
}
