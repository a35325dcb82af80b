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
