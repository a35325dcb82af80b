//! Tasks send batches of readings over a channel. The receiver closes it and processes the remaining ones.

use std::time::Duration;

use tokio::sync::mpsc;
use tokio::time::sleep;
use tumult_sim::Sim;
use tumult_sim::process::{program, random_below};

async fn measure(readings: mpsc::Sender<u64>) {
    loop {
        let count = 1 + random_below(8) as usize;
        let Ok(batch) = readings.reserve_many(count).await else { return };
        for place in batch {
            place.send(random_below(100));
        }
        sleep(Duration::from_millis(random_below(10))).await;
    }
}

#[tokio::main(flavor = "current_thread")]
async fn collect() {
    let (sender, mut readings) = mpsc::channel(8);
    for _ in 0..3 {
        tokio::spawn(measure(sender.clone()));
    }
    for _ in 0..100 {
        readings.recv().await.expect("the channel is open");
    }
    readings.close();
    while readings.recv().await.is_some() {}
}

#[tumult_sim::test]
fn closed_channel_ends(sim: &mut Sim) {
    sim.client("collector", program(collect));
    sim.run();
}
