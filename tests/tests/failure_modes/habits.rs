//! Simulation tests together with proptest, insta and `tracing`.

use std::time::Duration;

use tracing::level_filters::LevelFilter;
use tracing::{Event, Metadata, Subscriber, span};
use tumult_sim::search::Search;
use tumult_sim::{Failure, Sim, process};

#[test]
fn report_lists_the_shrunk_operations() {
    let found = Search::new("sizes").explain(Duration::from_secs(60)).run(|sim| {
        let sizes = sim.workload(proptest::collection::vec(0..100, 1..20));
        sim.client("app", async move { assert!(sizes.iter().all(|size| *size < 70)) });
        sim.run();
    });
    let report = found.report().unwrap();
    assert!(report.contains(", 1 operation of ") && report.contains("  operation 1: 70\n"), "{report}");
}

#[tumult_sim::test(seeds = 3)]
fn each_seed_of_a_model_can_assert_the_same_snapshot(sim: &mut Sim) -> Result<(), Failure> {
    let client = sim.client("app", async { 4_u8 });
    let report = sim.try_run()?;
    insta::assert_snapshot!(report.output::<u8>(client).unwrap(), @"4");
    Ok(())
}

/// A subscriber whose filter is as strict as that of `tracing-subscriber` without `RUST_LOG`.
struct OnlyErrors;

impl Subscriber for OnlyErrors {
    fn max_level_hint(&self) -> Option<LevelFilter> {
        Some(LevelFilter::ERROR)
    }
    fn enabled(&self, about: &Metadata<'_>) -> bool {
        *about.level() <= LevelFilter::ERROR
    }
    fn new_span(&self, _: &span::Attributes<'_>) -> span::Id {
        span::Id::from_u64(1)
    }
    fn record(&self, _: &span::Id, _: &span::Record<'_>) {}
    fn record_follows_from(&self, _: &span::Id, _: &span::Id) {}
    fn event(&self, _: &Event<'_>) {}
    fn enter(&self, _: &span::Id) {}
    fn exit(&self, _: &span::Id) {}
}

#[ignore = "planted: another test runs it"]
#[tumult_sim::test]
fn planted_program_has_its_own_subscriber(sim: &mut Sim) {
    let main = || {
        tracing::subscriber::set_global_default(OnlyErrors).unwrap();
        tracing::debug!("opens the shop");
    };
    sim.client("app", process::program(main));
    sim.run();
}

#[test]
fn rust_log_shows_the_events_of_a_program_with_its_own_subscriber() {
    for (filter, shows) in [("debug", true), ("info", false), ("[span{a=1}]=[", false)] {
        let (passed, text) = crate::child::run(
            "habits::planted_program_has_its_own_subscriber",
            &[("RUST_LOG", filter), ("TUMULT_SEED", "1")],
        );
        assert_eq!((passed, text.contains("opens the shop")), (true, shows), "{filter}");
    }
}
