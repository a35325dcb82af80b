//! Tests of recorded `tracing` events, mostly in native processes.

use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Barrier, Mutex};
use std::time::Duration;

use tracing::span::{Attributes, Id, Record};
use tracing::subscriber::with_default;
use tracing::{Event, Instrument as _, Level, Metadata, Subscriber, debug, error, info, info_span, trace};

use super::{Sim, SimConfig};
use crate::process;
use tumult_base::Time;
use tumult_kernel::trace::{Mark, Recording, RecordingInternals as _, TraceHash};
use tumult_runtime::task::spawn;
use tumult_runtime::time::sleep;

/// A value whose `Debug` implementation reads the clock and spawns a task.
struct SideEffects;

impl fmt::Debug for SideEffects {
    #[expect(clippy::disallowed_methods, reason = "the test shows that the call has no effect")]
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let now = std::time::Instant::now();
        spawn(async { process::note("it was started") });
        write!(f, "meddler {:?}", now.elapsed())
    }
}

fn elect_leaders(sim: &mut Sim) {
    for name in ["a", "b"] {
        sim.client(name, move || async move {
            info!(term = 8, name, "became leader");
            sleep(Duration::from_millis(1 + process::random_below(50))).await;
            debug!(meddler = ?SideEffects, "asks");
            trace!("too much");
            process::note("between");
            error!(target: "other", x = 1.5, ok = true);
        });
    }
}

fn run(log: Option<&str>, record: bool) -> (TraceHash, Option<Recording>) {
    let log = log.map(|filter| filter.parse().unwrap());
    let mut sim = Sim::with_config(SimConfig { record, log, ..SimConfig::default() });
    elect_leaders(&mut sim);
    let hash = sim.run().trace();
    (hash, sim.recording())
}

fn logged(filter: &str) -> Vec<(u32, Level, String, String)> {
    let recording = run(Some(filter), true).1.unwrap();
    recording.logs().map(|l| (l.process.unwrap(), l.level, l.target.to_owned(), l.text.to_owned())).collect()
}

#[test]
fn recording_logs_does_not_change_the_trace_hash() {
    let (hash, _) = run(None, false);
    for (log, record) in [(None, true), (Some("trace"), true), (Some("off"), true), (Some("trace"), false)] {
        let (same, recording) = run(log, record);
        assert_eq!(same, hash, "{log:?} {record}");
        let recorded = recording.is_some_and(|r| r.logs().next().is_some());
        assert_eq!(recorded, record && log == Some("trace"));
    }
}

#[test]
fn log_events_are_recorded_in_order_with_their_fields() {
    let (_, recording) = run(Some("debug"), true);
    let recording = recording.unwrap();
    let logs: Vec<_> = recording.logs().collect();
    assert_eq!(logs.len(), 6);
    let first = logs[0];
    let name = ["a", "b"][first.process.unwrap() as usize];
    assert_eq!((first.level, first.target), (Level::INFO, "tumult_scenario::sim::log_tests"));
    assert_eq!(first.text, format!("became leader term=8 name={name:?}"));
    assert!(first.site.contains("sim/log_tests.rs:"), "{}", first.site);
    assert_eq!(recording.task(first.after - 1, first.task.unwrap()).unwrap().0, "main");
    for log in &logs[2..] {
        assert!(log.at > logs[1].at, "each process has slept");
        if log.level == Level::ERROR {
            assert_eq!((log.target, log.text), ("other", "x=1.5 ok=true"));
            assert_eq!(recording.get(log.after - 1).unwrap().bytes, b"between", "the note comes right before");
        } else {
            assert_eq!((log.level, log.text), (Level::DEBUG, "asks meddler=meddler 0ns"));
            assert_eq!(recording.get(log.after).unwrap().bytes, b"between", "the note comes right after");
        }
    }
    assert!(logs.is_sorted_by_key(|log| (log.at, log.after)));
}

/// Returns the recorded log events and span marks, each with its time, its mark and its text.
fn spans_of(log: &str) -> Vec<(Time, Mark, String)> {
    let mut sim = Sim::with_config(SimConfig { record: true, log: log.parse().ok(), ..SimConfig::default() });
    sim.client("a", || async {
        let request = info_span!("request", id = 7);
        let inner = request.clone();
        let work = async {
            sleep(Duration::from_millis(2)).await;
            info!("works");
            drop(inner);
        };
        work.instrument(request).await;
        sleep(Duration::from_millis(1)).await;
        std::mem::forget(tracing::debug_span!("kept"));
    });
    sim.run();
    let recording = sim.recording().unwrap();
    let said = (0..=recording.len())
        .flat_map(|n| recording.logs_and_spans_after(n).map(|l| (l.at, l.mark, l.text.to_owned())));
    said.collect()
}

#[test]
fn spans_are_recorded_with_their_begin_and_end() {
    let at = |ms| Time::ZERO + Duration::from_millis(ms);
    let request = "request{id=7}".to_owned();
    let all = [
        (at(0), Mark::Begins(0), request.clone()),
        (at(2), Mark::Event, "works in request{id=7}".to_owned()),
        (at(2), Mark::Ends(0), request),
        (at(3), Mark::Begins(3), "kept".to_owned()),
    ];
    assert_eq!(spans_of("debug"), all);
    assert_eq!(spans_of("info"), all[..3]);
    assert_eq!(spans_of("off"), []);
    // A subscriber of the user receives the spans that it selects, with its own IDs.
    assert_eq!(with_default(Counts::default(), || spans_of("debug")), all[..3]);
}

#[test]
fn log_filter_selects_by_level_and_target() {
    let own = "tumult_scenario::sim::log_tests";
    assert_eq!(logged("trace").len(), 8);
    assert_eq!(logged("warn").iter().map(|s| &*s.2).collect::<Vec<_>>(), ["other", "other"]);
    assert_eq!(logged(&format!("off,{own}=info")).iter().map(|s| s.1).collect::<Vec<_>>(), [Level::INFO; 2]);
    assert_eq!(logged(&format!("trace,{own}=off")).len(), 2);
}

/// Counts events and spans.
#[derive(Clone, Default)]
struct Counts(Arc<Mutex<(Vec<Level>, u32)>>);

impl Subscriber for Counts {
    fn enabled(&self, about: &Metadata<'_>) -> bool {
        *about.level() <= Level::INFO
    }
    fn new_span(&self, _: &Attributes<'_>) -> Id {
        Id::from_u64(7)
    }
    fn record(&self, _: &Id, _: &Record<'_>) {}
    fn record_follows_from(&self, _: &Id, _: &Id) {}
    fn event(&self, event: &Event<'_>) {
        self.0.lock().unwrap().0.push(*event.metadata().level());
    }
    fn enter(&self, span: &Id) {
        assert_eq!(*span, Id::from_u64(7));
        self.0.lock().unwrap().1 += 1;
    }
    fn exit(&self, _: &Id) {}
}

#[test]
fn recording_logs_does_not_change_what_a_user_subscriber_receives() {
    let counted = |log: Option<&str>| {
        let counts = Counts::default();
        with_default(counts.clone(), || {
            info_span!("around").in_scope(|| run(log, true));
            info!("afterwards");
        });
        counts.0.lock().unwrap().clone()
    };
    let without = counted(None);
    assert_eq!((without.0.len(), without.1), (5, 1), "four events of the run, one after it");
    for log in ["trace", "off", "error"] {
        assert_eq!(counted(Some(log)), without, "{log}");
    }
}

#[test]
fn log_events_outside_the_run_are_not_recorded() {
    let mut sim = Sim::with_config(SimConfig { record: true, log: "trace".parse().ok(), ..SimConfig::default() });
    let counts = Counts::default();
    let elsewhere = counts.clone();
    sim.client("a", || async { info!("inside") });
    #[expect(clippy::disallowed_methods, reason = "a thread outside the run")]
    let thread = std::thread::spawn(move || {
        info!("without a subscriber");
        with_default(elsewhere, || info!("with a subscriber"));
    });
    thread.join().unwrap();
    sim.run();
    let recording = sim.recording().unwrap();
    assert_eq!(recording.logs().map(|l| l.text.to_owned()).collect::<Vec<_>>(), ["inside"]);
    assert_eq!(counts.0.lock().unwrap().0, [Level::INFO]);
    drop(sim);
    info!("after the run, without a subscriber");
}

#[test]
#[expect(clippy::disallowed_methods, reason = "a thread outside the run")]
fn subscriber_of_another_thread_does_not_change_the_run() {
    let evaluations = |sim: &mut Sim| {
        let evaluated = Arc::new(AtomicU64::new(0));
        let count = evaluated.clone();
        sim.client("a", move || {
            let count = count.clone();
            async move { info!(before = count.fetch_add(1, Ordering::Relaxed), "counts") }
        });
        sim.run();
        evaluated.load(Ordering::Relaxed)
    };
    let with = with_default(Counts::default(), || evaluations(&mut Sim::new(1)));
    let barrier = Arc::new(Barrier::new(2));
    let other = barrier.clone();
    let thread = std::thread::spawn(move || {
        with_default(Counts::default(), || {
            other.wait();
            other.wait();
        });
    });
    barrier.wait();
    let without = evaluations(&mut Sim::new(1));
    barrier.wait();
    thread.join().unwrap();
    assert_eq!((without, with), (0, 1));
}

/// An unmodified program with two threads that share a lock, sleep, and log.
#[cfg(all(answers_libc, feature = "programs"))]
#[expect(clippy::disallowed_methods, reason = "an unmodified program")]
fn hosts(sim: &mut Sim) {
    let body = || {
        let count = Arc::new(Mutex::new(0));
        let thread = |n: u64| {
            let count = Arc::clone(&count);
            std::thread::spawn(move || {
                for _ in 0..3 {
                    let mut held = count.lock().unwrap();
                    std::thread::sleep(Duration::from_millis(n));
                    *held += 1;
                    info!(count = *held, at = ?std::time::Instant::now().elapsed(), "counted");
                }
            })
        };
        let threads = [thread(1), thread(2)];
        for thread in threads {
            thread.join().unwrap();
        }
        info!(total = *count.lock().unwrap(), "done");
    };
    sim.client("hosted", crate::process::program(body));
}

#[cfg(all(answers_libc, feature = "programs"))]
#[test]
fn log_events_of_all_threads_of_unmodified_programs_are_recorded() {
    let run = |log: Option<&str>, record| {
        let log = log.map(|filter| filter.parse().unwrap());
        let mut sim = Sim::with_config(SimConfig { record, log, ..SimConfig::default() });
        hosts(&mut sim);
        let hash = sim.run().trace();
        (hash, sim.recording())
    };
    let (hash, _) = run(None, false);
    assert_eq!(run(Some("off"), true).0, hash);
    let (same, recording) = run(Some("trace"), true);
    assert_eq!(same, hash);
    let recording = recording.unwrap();
    let own = recording.logs().filter(|log| log.target.ends_with("log_tests"));
    let said: Vec<_> = own.map(|log| (log.at, log.process, log.task.unwrap(), log.text.to_owned())).collect();
    let counted = |s: &&(_, _, _, String)| s.3.starts_with("counted count=");
    assert_eq!((said.len(), said.iter().filter(counted).count()), (7, 6), "{said:?}");
    assert_eq!(said.last().unwrap().3, "done total=6");
    assert!(said.is_sorted_by_key(|s| s.0) && said[0].0 >= tumult_base::Time::from_nanos(1_000_000));
    let threads: std::collections::BTreeSet<u32> = said.iter().map(|s| s.2).collect();
    assert_eq!(threads.len(), 3);
    assert!(said.iter().all(|s| s.1 == Some(0)));
}
