//! Shrinks the sequences of proptest-state-machine. In the main workspace, that crate would change the features of proptest.

use std::time::Duration;

use proptest::prelude::*;
use proptest_state_machine::ReferenceStateMachine;
use tumult_sim::search::Search;

/// A stack whose transitions are pushes and pops.
struct Stack;

impl ReferenceStateMachine for Stack {
    type State = u8;
    type Transition = i8;

    fn init_state() -> BoxedStrategy<u8> {
        Just(0).boxed()
    }

    fn transitions(_: &u8) -> BoxedStrategy<i8> {
        prop_oneof![Just(1), Just(-1)].boxed()
    }

    fn preconditions(depth: &u8, change: &i8) -> bool {
        depth.checked_add_signed(*change).is_some()
    }

    fn apply(depth: u8, change: &i8) -> u8 {
        depth.checked_add_signed(*change).unwrap()
    }
}

#[test]
fn transitions_of_a_state_machine_are_shrunk_and_listed() {
    let found = Search::new("stack").explain(Duration::from_secs(60)).run(|sim| {
        let changes = sim.workload(Stack::sequential_strategy(20..40).prop_map(|(_, changes, _)| changes));
        sim.client("app", async move {
            changes
                .iter()
                .fold(0, |depth, change| Some(Stack::apply(depth, change)).filter(|it| *it < 3).expect("too deep"))
        });
        sim.run();
    });
    let report = found.report().unwrap();
    assert!(report.contains(", 3 operations of ") && report.contains("  operation 3: 1\n"), "{report}");
}
