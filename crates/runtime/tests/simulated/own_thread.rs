//! Thread-locals of a run.

use std::cell::Cell;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::rc::Rc;
use std::time::Duration;

use tumult_sim::Sim;
use tumult_sim::time::sleep;

thread_local!(static COUNT: Cell<u32> = const { Cell::new(0) });

fn count() -> u32 {
    COUNT.set(COUNT.get() + 1);
    COUNT.get()
}

#[test]
fn each_run_finds_fresh_thread_locals_and_keeps_them_until_its_end() {
    let counts = || {
        let mut sim = Sim::new(1);
        let client = sim.client("client", || async {
            let first = count();
            sleep(Duration::from_secs(1)).await;
            (first, count())
        });
        sim.run_for(Duration::from_millis(1));
        sim.run().output::<(u32, u32)>(client).copied()
    };
    assert_eq!([counts(), counts(), counts()], [Some((1, 2)); 3]);
    assert_eq!(count(), 3, "the first run shares the thread of the test");
}

#[cfg(answers_libc)]
#[test]
#[expect(clippy::disallowed_types, reason = "its order is under test")]
fn each_run_with_the_same_seed_has_the_same_order_of_maps() {
    let order = || {
        let mut sim = Sim::new(1);
        let client = sim.client("client", || async {
            let set: std::collections::HashSet<u32> = (0..100).collect();
            set.into_iter().collect::<Vec<_>>()
        });
        sim.run().output::<Vec<u32>>(client).cloned()
    };
    assert_eq!(order(), order());
}

#[test]
fn panic_on_the_thread_of_a_run_reaches_the_test() {
    for _ in 0..2 {
        let mut sim = Sim::new(1);
        sim.process("server", || sleep(Duration::from_secs(1)));
        let result = catch_unwind(AssertUnwindSafe(|| sim.run_until(|| panic!("planted"))));
        assert_eq!(result.unwrap_err().downcast_ref(), Some(&"planted"));
    }
}

#[test]
fn destructors_of_a_run_find_its_thread_locals() {
    struct Counts(Rc<Cell<u32>>);
    impl Drop for Counts {
        fn drop(&mut self) {
            self.0.set(count());
        }
    }
    for _ in 0..2 {
        let counted = Rc::new(Cell::new(0));
        let counts = Counts(Rc::clone(&counted));
        let mut sim = Sim::new(1);
        sim.client("client", async move {
            let _counts = counts;
            count();
            std::future::pending::<()>().await;
        });
        sim.run_for(Duration::from_secs(1));
        drop(sim);
        assert_eq!(counted.get(), 2);
    }
}

/// Declares a client that returns the order of a hash set and a thread-local, after a second.
#[expect(clippy::disallowed_types, reason = "its order is under test")]
fn with_client(seed: u64) -> Sim {
    let mut sim = Sim::new(seed);
    sim.client("client", || async {
        sleep(Duration::from_secs(1)).await;
        let order = Vec::from_iter((0..100).collect::<std::collections::HashSet<u32>>());
        (if cfg!(answers_libc) { order } else { vec![] }, count())
    });
    sim
}

#[test]
#[expect(clippy::disallowed_methods, reason = "each case needs a thread without earlier runs")]
fn simulations_of_one_thread_run_in_any_order_as_if_alone() {
    fn output(sim: &mut Sim) -> (Vec<u32>, u32) {
        sim.run().output::<(Vec<u32>, u32)>(sim.process_named("client")).cloned().unwrap()
    }
    let alone = [0, 1, 2].map(|seed| std::thread::spawn(move || output(&mut with_client(seed))).join().unwrap());
    for order in [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]] {
        let alone = alone.clone();
        let case = move || {
            let mut sims = [0, 1, 2].map(|seed| Some(with_client(seed)));
            for n in order {
                sims[n].as_mut().unwrap().run_for(Duration::from_millis(1));
            }
            for n in order {
                assert_eq!(output(&mut sims[n].take().unwrap()), alone[n], "{order:?}");
            }
        };
        std::thread::spawn(case).join().unwrap();
    }
}

#[cfg(answers_libc)]
#[test]
fn thread_is_simulated_until_its_last_simulation_is_dropped() {
    let seconds = || std::time::UNIX_EPOCH.elapsed().unwrap().as_secs();
    let (first, second) = (Sim::new(1), Sim::new(2));
    let simulated = seconds();
    drop(first);
    assert_eq!(seconds(), simulated);
    drop(second);
    assert!(tumult_runtime::runtime::try_current().is_none());
    assert_ne!(seconds(), simulated);
}
