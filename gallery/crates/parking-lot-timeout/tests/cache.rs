//! Threads read a cache and refresh it. A refresh gives up if the cache is busy for too long.

use std::thread::{scope, sleep};
use std::time::Duration;

use parking_lot::RwLock;
use tumult_sim::Sim;
use tumult_sim::process::{program, random_below};

fn a_while() -> Duration {
    Duration::from_millis(1 + random_below(2))
}

fn share_a_cache() {
    let cache = RwLock::new(0);
    scope(|threads| {
        for _ in 0..4 {
            threads.spawn(|| {
                for _ in 0..10 {
                    if random_below(2) == 0 {
                        let _version = cache.read();
                        sleep(a_while());
                    } else if let Some(mut version) = cache.try_write_for(a_while()) {
                        *version += 1;
                    }
                }
            });
        }
    });
    assert!(!cache.is_locked(), "the cache is locked without a holder");
}

#[tumult_sim::test]
fn all_threads_get_their_turn(sim: &mut Sim) {
    sim.client("program", program(share_a_cache));
    sim.run();
}
