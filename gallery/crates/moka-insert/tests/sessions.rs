//! Users log in and out. A cache keeps at most three of their sessions.

use moka::sync::Cache;
use tumult_sim::Sim;
use tumult_sim::process::{program, random_below};

fn log_in_and_out() {
    let sessions = Cache::new(3);
    for n in 0..100 {
        for _ in 0..random_below(10) {
            let user = random_below(5);
            if random_below(2) == 0 {
                sessions.insert(user, n);
            } else {
                sessions.invalidate(&user);
            }
        }
        // All users log out, and one logs in again.
        (0..5).for_each(|user| sessions.invalidate(&user));
        let user = random_below(5);
        sessions.insert(user, n);
        sessions.run_pending_tasks();
        assert_eq!(sessions.get(&user), Some(n), "the only session");
    }
}

#[tumult_sim::test]
fn only_session_is_kept(sim: &mut Sim) {
    sim.client("program", program(log_in_and_out));
    sim.run();
}
