//! A service sends a heartbeat every hour for a month, and renews its keys when they expire.

use std::time::Duration;

use tokio::time::{Instant, interval, sleep};
use tumult_sim::Sim;
use tumult_sim::process::{program, random_below};

const INTERVAL: Duration = Duration::from_secs(3600);
const DAY: Duration = Duration::from_secs(86_400);

#[tokio::main(flavor = "current_thread")]
async fn serve() {
    for _ in 0..3 {
        // Keys are valid for one day to ten years.
        let validity = DAY * (1 + random_below(3650) as u32);
        tokio::spawn(sleep(validity));
    }
    let start = Instant::now();
    let mut beat = interval(INTERVAL);
    for n in 0..30 * 24 {
        beat.tick().await;
        let delay = start.elapsed().saturating_sub(n * INTERVAL);
        assert!(delay < INTERVAL, "heartbeat {n} is {delay:?} late");
    }
}

#[tumult_sim::test]
fn every_heartbeat_is_sent_on_time(sim: &mut Sim) {
    sim.time_limit(60 * DAY);
    sim.client("service", program(serve));
    sim.run();
}
