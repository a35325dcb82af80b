//! Compares the search of requests with random faults, on one thread: `cargo run -p tumult-defects --example requests`.

use std::time::{Duration, Instant};

use tumult_defects::requests::{Bug, WORKLOAD};
use tumult_sim::Sim;
use tumult_sim::fault::Profile;
use tumult_sim::search::Search;

/// Number of searches of each kind, whose median counts.
const SEARCHES: usize = 3;
/// The number of seeds after which random faults give up, and count with their cost so far.
const SEEDS: u64 = 3_000;

/// Returns the number of runs up to a shrunk cause, and the milliseconds up to the end of the report.
fn measure(bug: Bug, is_random: bool) -> (f64, f64) {
    let once = |number: usize| {
        let search = Search::new(&format!("{bug:?} {number}")).jobs(1);
        // These are the defaults of a test.
        let search = if is_random {
            search.varied_rates().seeds(SEEDS).explain(Duration::from_secs(20))
        } else {
            search.requests().fail_fast()
        };
        let begun = Instant::now();
        let found = search.run(|sim: &mut Sim| {
            bug.install(sim, false);
            if is_random {
                sim.draw_faults(Profile::default().spare("judge"), WORKLOAD);
            }
            sim.run();
        });
        assert!(
            found.report().map_or(is_random, |it| it.contains("each job is done once")),
            "{bug:?} {:?}",
            found.failure()
        );
        let replays = found
            .report()
            .and_then(|it| it.split_once(" WHY ")?.1.split_once(" replay")?.0.rsplit_once('(')?.1.parse::<u64>().ok());
        ((found.runs() + replays.unwrap_or(0)) as f64, begun.elapsed().as_secs_f64() * 1e3)
    };
    let median = |mut all: Vec<f64>| *all.select_nth_unstable_by(SEARCHES / 2, f64::total_cmp).1;
    let (runs, times) = (0..SEARCHES).map(once).unzip();
    (median(runs), median(times))
}

fn main() {
    let mut sums_of_logs = [0.0; 2];
    println!("| bug | random: runs | time | requests: runs | time |\n|---|--:|--:|--:|--:|");
    for bug in Bug::ALL {
        let [(seeds, random), (runs, searched)] = [true, false].map(|is_random| measure(bug, is_random));
        println!("| `{bug:?}` | {seeds} | {random:.0} ms | {runs} | {searched:.0} ms |");
        sums_of_logs = [sums_of_logs[0] + (runs / seeds).ln(), sums_of_logs[1] + (searched / random).ln()];
    }
    let [runs, time] = sums_of_logs.map(|sum| (sum / Bug::ALL.len() as f64).exp());
    println!("| geometric mean, relative | 1 | 1 | {runs:.2} | {time:.2} |");
}
