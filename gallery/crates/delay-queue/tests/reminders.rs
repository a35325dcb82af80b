//! A task sends reminders when they are due. Others cancel some of them. The program ends when none is left.

use std::future::poll_fn;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::time::sleep;
use tokio_util::time::DelayQueue;
use tumult_sim::Sim;
use tumult_sim::process::{program, random_below};

fn up_to_a_minute() -> Duration {
    Duration::from_millis(random_below(60_000))
}

#[tokio::main(flavor = "current_thread")]
async fn remind() {
    let mut reminders = DelayQueue::new();
    let keys: Vec<_> = (0..5).map(|n| reminders.insert(n, up_to_a_minute())).collect();
    let reminders = Arc::new(Mutex::new(reminders));
    for key in keys {
        let reminders = Arc::clone(&reminders);
        tokio::spawn(async move {
            sleep(up_to_a_minute()).await;
            reminders.lock().unwrap().try_remove(&key);
        });
    }
    while let Some(due) = poll_fn(|context| reminders.lock().unwrap().poll_expired(context)).await {
        println!("reminder {}", due.into_inner());
    }
}

#[tumult_sim::test]
fn program_ends_after_the_last_reminder(sim: &mut Sim) {
    sim.client("program", program(remind));
    sim.run();
}
