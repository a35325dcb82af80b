//! Stored data of earlier versions stays readable and gives the same result: journals, run records, summaries, tokens and
//! pinned runs. `tests/golden/stored/` contains them as version 0.1.0 wrote them; they are never written again.

#[path = "common/child.rs"]
mod child;

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use child::run;
use tumult_sim::experiments::{Estimate, Unit};
use tumult_sim::fault::{Fault, Profile};
use tumult_sim::journal::{Journal, history};
use tumult_sim::net::rpc;
use tumult_sim::search::{Replay, Status, Summary};
use tumult_sim::time::{Instant, sleep};
use tumult_sim::{Experiment, Sim};

const MS: fn(u64) -> Duration = Duration::from_millis;

/// Declares a server that is killed once, and a client that must get each answer in time.
fn service(sim: &mut Sim) {
    let server = sim.process("server", || async {
        rpc::Server::<u64, u64>::bind(80).await?.serve(|n, _from| async move { n }).await
    });
    let client = sim.client("client", || async {
        let server = rpc::Client::<u64, u64>::connect("server:80").await.unwrap();
        for n in 0..20 {
            let begun = Instant::now();
            while server.call(&n, MS(100)).await.is_err() {}
            assert!(begun.elapsed() < MS(390), "an answer is late");
            sleep(MS(tumult_sim::process::random_below(50))).await;
        }
    });
    sim.link(client, server).loss(0.1);
    sim.fault(Fault::kill(server).lasting(MS(150)).at(MS(300)));
    sim.run();
}

#[ignore = "planted: other tests run it"]
#[tumult_sim::test(seeds = 1)]
fn planted_service(sim: &mut Sim) {
    service(sim);
}

#[ignore = "planted: other tests run it"]
#[tumult_sim::test(seeds = 1, search = "portfolio", schedule = "pct(3)")]
fn planted_portfolio(sim: &mut Sim) {
    service(sim);
}

#[ignore = "planted: other tests run it"]
#[tumult_sim::test(seeds = 20)]
fn planted_drawn_faults(sim: &mut Sim) {
    sim.draw_faults(Profile::default().every(MS(100)).spare("client"), MS(1000));
    service(sim);
}

#[ignore = "planted: other tests run it"]
#[tumult_sim::experiment(seeds = 3)]
fn planted_experiment(x: &mut Experiment<'_>) {
    let served = x.observe("served", 0_u64);
    let read = served.clone();
    let server = x.process("server", move || {
        let served = served.clone();
        async move {
            loop {
                sleep(MS(50)).await;
                served.update(|n| *n += 1);
            }
        }
    });
    let last = std::cell::Cell::new(0);
    let alive = move || Some(if last.replace(read.get()) < read.get() { 1.0 } else { 0.0 });
    x.probe("alive", Unit::Ratio, MS(100), alive).availability().tolerance(0.0);
    x.target("server").tag("team", "core").baseline(MS(5000)).during(MS(5000));
    x.estimate(Estimate::full_outage().recovery(MS(1000)).confidence(0.9));
    x.trigger(Fault::pause(server).at(MS(1000)).lasting(MS(2000)));
}

fn stored() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("golden/stored")
}

fn summary(test: &str) -> Summary {
    let text = fs::read_to_string(stored().join("out/tumult-tests").join(test).join("summary.json")).unwrap();
    serde_json::from_str(&text).unwrap()
}

#[test]
fn tokens_reproduce_their_failures() {
    for test in ["planted_service", "planted_portfolio", "planted_drawn_faults"] {
        let summary = summary(test);
        assert_eq!((summary.status, summary.failures), (Status::Failed, 1));
        let token = summary.token.unwrap();
        let replay: Replay = token.parse().unwrap();
        assert_eq!((&*replay.path, &*replay.token), (test, &*token));
        assert!(matches!(&replay.warnings[..], [only] if only.contains("made by tumult 0.1.0")), "{replay:?}");
        let (passed, text) = run(test, &[("TUMULT_REPLAY", &token)]);
        assert!(!passed && text.contains("client panicked: an answer is late"), "{text}");
        assert!(!text.contains(" NOTE    the token was made from a run with trace "), "{text}");
    }
}

#[test]
fn pinned_runs_fail_their_test_as_before() {
    let folder = stored().join("regressions");
    let (passed, text) = run("planted_service", &[("TUMULT_REGRESSIONS", folder.to_str().unwrap())]);
    assert!(!passed && text.contains(", pinned in ") && text.contains("an answer is late"), "{text}");
}

#[test]
fn journals_and_run_records_are_read_and_repeated() {
    let all = history(&stored().join("out"));
    assert!(all.skipped.is_empty(), "{:?}", all.skipped);
    let [old] = &all.runs[..] else { panic!("{} runs", all.runs.len()) };
    assert_eq!((old.run.run_number, old.run.target.as_deref()), (1, Some("server")));

    let out = tempfile::tempdir().unwrap();
    assert!(run("planted_experiment", &[("TUMULT_OUT", out.path().to_str().unwrap())]).0);
    let new = &history(out.path()).runs[0];
    let without_token = |journal: &Journal| {
        let mut journal = journal.clone();
        journal.replay_token = None;
        journal
    };
    assert_eq!(without_token(&new.journal), without_token(&old.journal), "the same seed gives the same journal");
    // A token also names the version that has made it.
    let [new, old] = [new, old].map(|it| it.journal.replay_token.as_ref().unwrap().parse::<Replay>().unwrap());
    assert_eq!((new.test, new.seed, new.plan), (old.test, old.seed, old.plan));
}
