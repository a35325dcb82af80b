//! Compares the search of requests with random faults, on one thread: `cargo run -p tumult-defects --example requests`.

use std::time::{Duration, Instant};

use tumult_defects::requests::{Bug, WORKLOAD};
use tumult_sim::Sim;
use tumult_sim::fault::Profile;
use tumult_sim::search::Search;

/// Number of searches of each kind, whose median counts.
const SEARCHES: usize = 9;

/// Returns the number of runs before the report, and the milliseconds up to its end.
fn measure(bug: Bug, is_random: bool) -> (f64, f64) {
    let once = |number: usize| {
        let search = Search::new(&format!("{bug:?} {number}")).jobs(1);
        // These are the defaults of a test.
        let search = if is_random {
            search.varied_rates().seeds(100_000).explain(Duration::from_secs(20))
        } else {
            search.requests()
        };
        let begun = Instant::now();
        let found = search.run(|sim: &mut Sim| {
            bug.install(sim, false);
            if is_random {
                sim.draw_faults(Profile::default().spare("judge"), WORKLOAD);
            }
            sim.run();
        });
        assert!(found.report().is_some_and(|it| it.contains("each job is done once")), "{bug:?} {:?}", found.failure());
        (found.runs() as f64, begun.elapsed().as_secs_f64() * 1e3)
    };
    let median = |mut all: Vec<f64>| *all.select_nth_unstable_by(SEARCHES / 2, f64::total_cmp).1;
    let (runs, times) = (0..SEARCHES).map(once).unzip();
    (median(runs), median(times))
}

fn main() {
    let mut sum_of_logs = 0.0;
    println!("| defect | random: runs | time | requests: runs | time | ratio |\n|---|--:|--:|--:|--:|--:|");
    for bug in Bug::ALL {
        let [(seeds, random), (runs, searched)] = [true, false].map(|is_random| measure(bug, is_random));
        println!("| `{bug:?}` | {seeds} | {random:.0} ms | {runs} | {searched:.0} ms | {:.2} |", searched / random);
        sum_of_logs += (searched / random).ln();
    }
    println!("| geometric mean | | | | | {:.2} |", (sum_of_logs / Bug::ALL.len() as f64).exp());
}
