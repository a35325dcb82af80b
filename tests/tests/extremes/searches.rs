//! The setters of a search.

use tumult_sim::search::Search;
use tumult_sim::{Fault, Schedule, Sim};

use super::pick::Pick;

type OfSearch = fn(Search, &Pick) -> Search;

const OF_SEARCH: &[(&str, OfSearch)] = &[
    ("seeds", |search, x| search.seeds(x.u64())),
    ("jobs", |search, x| search.jobs(x.usize())),
    ("patience", |search, x| search.patience(x.duration())),
    ("explain", |search, x| search.explain(x.duration())),
    ("time", |search, x| search.time(x.duration())),
    ("schedule", |search, x| search.schedule(Schedule::Pct(x.u32()))),
    ("crash_states", |search, x| search.crash_states(x.u32())),
    ("max_faults", |search, x| search.max_faults(x.u32()).max_crashes(x.u32()).losses_until(x.duration())),
];

/// Fails in each run, which ends a search of any length.
fn failing(sim: &mut Sim) {
    let client = sim.client("client", || async { Err::<(), _>("planted") });
    sim.fault(Fault::clock_step(client, 1));
    sim.run();
}

#[test]
fn searches_accept_or_refuse_extreme_values() {
    super::check(12 * OF_SEARCH.len() as u64, |x| {
        let mut search = Some(Search::new("extreme values").seeds(2).jobs(1));
        x.apply(1, OF_SEARCH, |set| search = search.take().map(|search| set(search, x)));
        let found = search.unwrap().run(failing);
        // Without a time budget, no seed may have run.
        assert!(found.failure().is_none_or(|failure| failure.to_string().contains("planted")), "{:?}", found.failure());
    });
}
