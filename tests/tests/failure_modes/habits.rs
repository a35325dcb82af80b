//! Simulation tests together with proptest, insta and `tracing`.

use std::sync::atomic::{AtomicU32, Ordering::SeqCst};
use std::time::Duration;

use tracing::level_filters::LevelFilter;
use tracing::{Event, Instrument as _, Metadata, Span, Subscriber, info_span, span};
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

#[test]
fn events_name_their_spans_with_later_fields_and_across_tasks() {
    let main = async || {
        let order = info_span!("order", id = 7, total = tracing::field::Empty);
        order.record("total", 40);
        let pay = async {
            tokio::task::yield_now().await;
            info_span!("payment").in_scope(|| tracing::warn!(attempt = 2, "declined"));
        };
        let payment = order.in_scope(|| tokio::spawn(pay.instrument(Span::current())));
        drop(order);
        tracing::info!("waits");
        payment.await.unwrap();
        panic!("unpaid");
    };
    let found = Search::new("spans").seeds(1).run(|sim| {
        sim.client("shop", process::tokio(main));
        sim.run();
    });
    let report = found.report().unwrap();
    assert!(report.contains("declined attempt=2 in order{id=7 total=40}:payment "), "{report}");
    assert!(report.contains("waits  "), "{report}");
}

/// Adds to a counter as a function with `#[instrument]` would: the stack is deeper if its span is enabled.
fn instrumented_add(count: &AtomicU32) {
    let (span, add) = (info_span!("add"), || tracing::info!(before = count.fetch_add(1, SeqCst), "added"));
    if span.is_disabled() {
        add();
    } else {
        span.in_scope(add);
    }
    count.fetch_add(1, SeqCst);
}

#[test]
fn recording_events_does_not_change_where_threads_are_suspended() {
    let main = |has_subscriber| {
        if has_subscriber {
            tracing::subscriber::set_global_default(OnlyErrors).unwrap();
        }
        let count = AtomicU32::new(0);
        std::thread::scope(|scope| {
            for _ in 0..3 {
                scope.spawn(|| (0..20).for_each(|_| instrumented_add(&count)));
            }
        });
        panic!("unpaid");
    };
    for seed in 0..8 {
        let found = Search::new("suspended").seed(seed).run(|sim| {
            sim.client("shop", process::program(move || main(seed % 2 == 1)));
            sim.run();
        });
        let report = found.report().unwrap();
        assert!(!report.contains("are not shown"), "{report}");
    }
}

#[tumult_sim::test(seeds = 2)]
fn program_reaches_its_own_subscribers_and_has_none_before() {
    use tracing::dispatcher::{get_default, has_been_set};
    let is_own = || get_default(tracing::Dispatch::is::<OnlyErrors>);
    assert!(!has_been_set(), "`tracing` would withhold its events from a logger of the crate `log`");
    assert!(tracing::subscriber::with_default(OnlyErrors, is_own));
    tracing::subscriber::set_global_default(OnlyErrors).unwrap();
    assert!(is_own() && std::thread::spawn(is_own).join().unwrap());
}
