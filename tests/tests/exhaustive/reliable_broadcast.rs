//! Reliable broadcast: every process that receives the message relays it. Relaying it once tolerates crashes. Relaying
//! it until it is acknowledged also tolerates lost messages.

use std::time::Duration;

use tumult_sim::net::Mailbox;
use tumult_sim::process;
use tumult_sim::search::{Check, Search};

use crate::broadcast::{Delivered, agreement, deliver, peers};
use crate::{STEP, retrying_broadcast, verdict};

async fn relay_once(delivered: Delivered) {
    let mailbox = Mailbox::<()>::bind(7).await.unwrap();
    let relay = || {
        if deliver(&delivered) {
            for peer in peers() {
                mailbox.send(peer, &()).unwrap();
            }
        }
    };
    if process::name() == "a" {
        relay();
    }
    loop {
        mailbox.recv().await.unwrap();
        relay();
    }
}

#[test]
fn relaying_once_tolerates_crashes() {
    let search = Search::new("relay once, fail-stop").max_faults(2).losses_until(Duration::ZERO);
    assert_eq!(verdict(&search.run(|sim| agreement(sim, relay_once))), (2, String::new()));
}

#[test]
fn relaying_once_fails_with_two_lost_messages() {
    let found = Search::new("relay once").max_faults(2).max_crashes(0).run(|sim| agreement(sim, relay_once));
    let plan = "e1 at 0.000s lose-message a -> b #0\ne2 at 0.000s lose-message a -> c #0\n";
    assert_eq!(verdict(&found), (1, plan.into()));
}

#[test]
fn relaying_until_acknowledged_tolerates_lost_messages_and_a_crash() {
    let search = Search::new("relay until acknowledged").max_faults(2).max_crashes(1).losses_until(STEP * 3);
    let found = search.run(|sim| agreement(sim, |d| retrying_broadcast::node(true, d)));
    assert_eq!(verdict(&found), (2, String::new()));
}

/// Prints the figures of `docs/contributing/benchmarks.md`.
#[test]
#[ignore = "prints figures, and takes longer than other tests"]
fn cost_of_each_further_fault() {
    for faults in 0..4 {
        let search = Search::new("cost").max_faults(faults).max_crashes(1).losses_until(STEP * 3).check(Check::Off);
        let found = search.run(|sim| agreement(sim, |d| retrying_broadcast::node(true, d)));
        println!("| {faults} | {} | {:.1?} |", found.runs(), found.wall_time());
        assert_eq!(found.faults_tolerated(), Some(faults));
    }
}
