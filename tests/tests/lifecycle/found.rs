//! The journal of a failing search describes the failing case, also if the search strategy constructed that case.

use std::time::Duration;

use tumult_sim::experiments::Unit;
use tumult_sim::fault::{FaultKind, Plan, Profile};
use tumult_sim::journal::read;
use tumult_sim::search::Replay;
use tumult_sim::{Experiment, Invariant, InvariantInfo, Verdict, violated};

use super::run;

static UP: InvariantInfo = InvariantInfo {
    id: "INV_978",
    title: "one of the two is up",
    tags: &[],
    name: "one_is_up",
    module: module_path!(),
    file: file!(),
    line: line!(),
};
const INV_978: Invariant<[bool; 2]> =
    Invariant { info: &UP, check: |up| if up.contains(&true) { Verdict::Holds } else { violated!("both are down") } };

/// Requires two simultaneous rare faults, which the profile alone does not produce in these seeds.
#[ignore = "planted: another test runs it"]
#[tumult_sim::experiment(seeds = 200)]
fn planted_pair(x: &mut Experiment<'_>) {
    let up = x.observe("up", [true; 2]);
    x.always(INV_978, &up);
    for (n, name) in ["one", "two"].into_iter().enumerate() {
        let up = up.clone();
        x.process(name, move || {
            let up = up.clone();
            async move {
                // After a restart, the process is unavailable for 300 ms.
                if tumult_sim::process::incarnation().0 > 0 {
                    up.update(|up| up[n] = false);
                    tumult_sim::time::sleep(Duration::from_millis(300)).await;
                    up.update(|up| up[n] = true);
                }
                std::future::pending::<()>().await;
            }
        });
    }
    let seen = up.clone();
    x.probe("up", Unit::Gauge, Duration::from_secs(1), move || {
        seen.read(|up| up.iter().map(|up| f64::from(u8::from(*up))).sum::<f64>())
    });
    x.baseline(Duration::from_secs(5)).during(Duration::from_secs(5));
    let rare = Profile::default().only([FaultKind::Restart]).every(Duration::from_secs(20));
    x.draw_faults(rare, Duration::from_secs(10));
}

#[test]
fn failing_search_stores_the_journal_of_the_failing_case() {
    let out = tempfile::tempdir().unwrap();
    let vars = [("TUMULT_OUT", out.path().to_str().unwrap()), ("TUMULT_SEARCH", "portfolio"), ("CI", "true")];
    let said = run(&["--exact", "found::planted_pair"], &vars);
    assert!(said.contains("INV_978"), "{said}");
    let journal = read(&out.path().join("tumult-tests/found-planted_pair/runs/000001")).unwrap();
    let token = journal.replay_token.clone().unwrap();

    // The journal has the token of the original case, not of the shrunk one.
    let shrunk = said.lines().find_map(|line| line.strip_prefix(" REPLAY  TUMULT_REPLAY=")).expect("a REPLAY line");
    let faults = |token: &str| -> usize {
        let replay: Replay = token.parse().unwrap();
        replay.plan.map_or(0, |plan| plan.parse::<Plan>().unwrap().len())
    };
    let left = faults(shrunk.split_once(' ').unwrap().0);
    assert!(journal.faults.len() > left && left == 2, "{token}");

    let again = tempfile::tempdir().unwrap();
    let vars = [("TUMULT_OUT", again.path().to_str().unwrap()), ("TUMULT_REPLAY", &*token)];
    let said = run(&["--exact", "found::planted_pair"], &vars);
    assert!(said.contains("INV_978 one of the two is up: both are down"), "{said}");
    assert!(!said.contains("the token was made from a run with trace"), "{said}");
    let replayed = read(&again.path().join("tumult-tests/found-planted_pair/runs/000001")).unwrap();
    assert_eq!(replayed, journal, "the same run, token and all");
}
