//! Histories with many clients are decided in few steps, and a check ends when it has to.

use std::cell::{Cell, RefCell};

use tumult_check::linearizability::{Decision, Limit, Limits, Monitor, check_monitored, check_within};
use tumult_check::models::{KeyValue, Keyed, Queue, Stack, from_recorded};

use super::loads::{queue, store, with_stale_get};
use super::notation::history;
use super::recording::Load;

fn steps(steps: u64) -> Limits {
    Limits { steps, ..Limits::default() }
}

#[test]
fn store_with_50_clients_is_decided_in_few_steps() {
    for seed in 0..3 {
        let history = store(seed, Load { clients: 50, operations: 2_000, timeouts: seed }, 10);
        assert!(check_within(&KeyValue, &history, steps(100_000)).is_linearizable());
        let verdict = check_within(&KeyValue, &with_stale_get(history), steps(100_000));
        assert!(matches!(&verdict, Decision::Violation(violation) if violation.window.len() <= 4), "{verdict:?}");
    }
}

#[test]
fn correct_queue_is_decided_in_steps_that_grow_linearly() {
    for seed in 0..10 {
        let history = queue(seed, Load { clients: 10, operations: 1_000, timeouts: 0 }, 50 + seed);
        assert!(check_within(&Queue::new(), &history, steps(50_000)).is_linearizable(), "seed {seed}");
    }
}

/// Ends a check after a number of questions, and notes the key of a violation.
#[derive(Default)]
struct Patience {
    questions: Cell<u32>,
    violated: RefCell<Option<String>>,
}

impl Monitor for Patience {
    fn should_stop(&self) -> bool {
        self.questions.replace(self.questions.get() + 1) > 2_000 || self.violated.borrow().is_some()
    }

    fn violation_found(&self, key: Option<&str>) {
        self.violated.replace(key.map(str::to_owned));
    }
}

#[test]
fn hard_key_does_not_hide_an_easy_violation() {
    // The pops fit only the last of the 14! orders that the search tries.
    let events = |event: fn(u32) -> String| (0..14).map(event).collect::<String>();
    let hard =
        events(|n| format!("{n}(a.push={n} ")) + &events(|n| format!("{n}) ")) + &events(|n| format!("0:a.pop>{n} "));
    let check = |text: &str| {
        let (history, monitor) = (from_recorded::<Keyed<Stack<u32>>>(&history(text)).unwrap(), Patience::default());
        (check_monitored(&Keyed(Stack::new()), &history, steps(u64::MAX), &monitor), monitor.violated.take())
    };
    assert_eq!(check(&hard), (Decision::Unknown(Limit::Steps), None));
    let (verdict, announced) = check(&(hard + "0:b.pop>1"));
    assert!(verdict.is_violation() && announced.as_deref() == Some("b"));
}
