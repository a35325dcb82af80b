//! Tests of the search itself: the plans that it runs, its report, its continuation after an interruption, and errors.

use std::collections::BTreeSet;
use std::sync::Mutex;
use std::time::Duration;

use tumult_sim::Sim;
use tumult_sim::net::{Latency, Mailbox};
use tumult_sim::search::{Check, Found, Search};
use tumult_sim::time::{sleep, timeout};

use crate::{STEP, verdict};

/// A sender sends four messages, one in each step. Returns the number that arrives at each of two receivers.
fn four_messages(sim: &mut Sim) -> [usize; 2] {
    sim.process("sender", || async {
        let mailbox = Mailbox::bind(7).await.unwrap();
        for n in 0..4_u8 {
            sleep(STEP).await;
            mailbox.send(if n % 2 == 0 { "even:7" } else { "odd:7" }, &n).unwrap();
        }
    });
    let receivers = ["even", "odd"].map(|name| {
        sim.client(name, || async {
            let mailbox = Mailbox::<u8>::bind(7).await.unwrap();
            let mut received = 0_usize;
            while timeout(STEP * 9, mailbox.recv()).await.is_ok() {
                received += 1;
            }
            received
        })
    });
    sim.links().latency(Latency::Constant(STEP));
    let report = sim.run();
    receivers.map(|receiver| *report.output::<usize>(receiver).unwrap())
}

/// Returns the plans that the search runs, and their number.
fn plans(search: &Search) -> (BTreeSet<String>, u64) {
    let seen = Mutex::new(BTreeSet::new());
    let found = search.clone().check(Check::Off).run(|sim| {
        four_messages(sim);
        seen.lock().unwrap().insert(sim.plan().to_string());
    });
    assert!(found.failure().is_none(), "{found:?}");
    (seen.into_inner().unwrap(), found.runs())
}

#[test]
fn each_plan_runs_once() {
    // All subsets with up to two of four lost messages.
    let (seen, runs) = plans(&Search::new("plans").max_faults(2).max_crashes(0));
    assert_eq!((seen.len(), runs), (1 + 4 + 6, 11));
    assert!(seen.contains("e1 at 0.010s lose-message sender -> even #0\ne2 at 0.040s lose-message sender -> odd #1\n"));
    // The sender runs at 0, 10, 20, 30 and 40 ms, and then ends.
    let (seen, runs) = plans(&Search::new("crashes").max_faults(2).max_crashes(1).losses_until(Duration::ZERO));
    assert_eq!((seen.len(), runs), (1 + 5, 6));
    // A message is lost before the crash: 0, 0, 1, 2 and 3 messages precede the five crashes.
    let (seen, runs) = plans(&Search::new("both").max_faults(2).max_crashes(1));
    assert_eq!((seen.len(), runs), (1 + 4 + 5 + 6 + (1 + 2 + 3), 22));
    let (seen, _) = plans(&Search::new("early").max_faults(4).max_crashes(0).losses_until(STEP * 3));
    assert_eq!(seen.len(), 4, "messages that are sent at 10 and 20 ms");
}

#[test]
fn counterexample_is_minimal_and_replays_for_any_number_of_jobs() {
    let test = |sim: &mut Sim| assert_ne!(four_messages(sim), [0, 1], "both even messages and an odd one are missing");
    let search = Search::new("three are missing").max_faults(4).max_crashes(0);
    let [one, four] = [1, 4].map(|jobs| search.clone().jobs(jobs).run(test));
    let (tolerated, plan) = verdict(&one);
    assert_eq!((tolerated, plan.lines().count()), (2, 3));
    assert_eq!(one.token(), four.token());
    let report = one.report().unwrap();
    assert!(report.contains("this counterexample is minimal: every plan with at most 2 faults passes"), "{report}");
    let replayed = Search::new("three are missing").replay(one.token().unwrap()).unwrap().run(test);
    assert_eq!(replayed.failure().unwrap().to_string(), one.failure().unwrap().to_string());
    assert_eq!(replayed.runs(), 1);
}

#[test]
fn failure_without_faults_has_no_tolerated_number() {
    let found = Search::new("always").max_faults(2).run(|sim| assert_eq!(four_messages(sim), [0, 0]));
    assert_eq!((found.faults_tolerated(), found.runs()), (None, 1));
    assert!(found.report().unwrap().contains("the run fails without any fault of the search"));
}

#[test]
fn interrupted_search_continues_unless_its_bounds_have_changed() {
    let folder = tempfile::tempdir().unwrap();
    let search = |faults| Search::new("interrupted").max_faults(faults).max_crashes(0).jobs(1).out(folder.path());
    let run = |search: Search| search.check(Check::Off).run(|sim| assert!(four_messages(sim)[0] <= 2));
    let interrupt = || run(search(1).time(Duration::from_nanos(1)));
    let result = |found: &Found| (found.runs(), found.faults_tolerated());
    // The plan without faults and the first of four plans with one fault always run.
    assert_eq!(result(&interrupt()), (2, Some(0)));
    assert_eq!(result(&run(search(1))), (1 + 3, Some(1)), "one plan is not run again");
    assert_eq!(result(&run(search(1))), (1 + 4, Some(1)), "a finished search is not continued");
    assert_eq!(result(&interrupt()), (2, Some(0)));
    assert_eq!(result(&run(search(2))), (11, Some(2)), "other bounds");
    assert_eq!([(); 4].map(|()| interrupt().faults_tolerated()), [0, 0, 0, 1].map(Some), "each start advances");
}

#[test]
fn symmetric_processes_halve_the_search_and_must_behave_alike() {
    let run = |is_symmetric: bool, second: u8| {
        Search::new("symmetric").max_faults(1).max_crashes(0).run(move |sim| {
            let senders = [("a", 1), ("b", second)].map(|(name, messages)| {
                sim.process(name, move || async move {
                    let mailbox = Mailbox::bind(7).await.unwrap();
                    (0..messages).for_each(|n| mailbox.send("receiver:7", &n).unwrap());
                })
            });
            sim.client("receiver", || async {
                let mailbox = Mailbox::<u8>::bind(7).await.unwrap();
                while timeout(STEP, mailbox.recv()).await.is_ok() {}
            });
            if is_symmetric {
                sim.symmetric(senders);
            }
            sim.run();
        })
    };
    assert_eq!([run(false, 1).runs(), run(true, 1).runs()], [3, 2]);
    let refusal = std::panic::catch_unwind(|| run(true, 2)).unwrap_err();
    let message = refusal.downcast_ref::<String>().unwrap();
    assert!(
        message.contains("`a` and `b` are declared as symmetric, but without faults they send 1 and 2"),
        "{message}"
    );
}

#[test]
#[should_panic(expected = "add `max_faults`")]
fn bounds_without_a_number_of_faults_are_refused() {
    Search::new("bounds").max_crashes(1).run(|sim| drop(sim.run()));
}

/// The attribute has the same settings.
#[tumult_sim::test(max_faults = 1, max_crashes = 0, losses_until = "25ms")]
fn attribute_searches_exhaustively(sim: &mut Sim) {
    let received = four_messages(sim);
    assert!(sim.plan().len() <= 1 && received.iter().sum::<usize>() >= 3);
}
