//! Threads send jobs to a worker that quits. Each job is either done or dropped.

use std::sync::Arc;
use std::thread::{scope, yield_now};

use futures_channel::mpsc;
use tumult_sim::Sim;
use tumult_sim::process::{program, random_below};

fn work_and_quit() {
    let resource = Arc::new(());
    let (sender, mut jobs) = mpsc::unbounded();
    scope(|threads| {
        for _ in 0..3 {
            threads.spawn(|| (0..3).try_for_each(|_| sender.unbounded_send(Arc::clone(&resource)).map_err(drop)));
        }
        for _ in 0..random_below(5) {
            while jobs.try_next().is_err() {
                yield_now();
            }
        }
        drop(jobs);
    });
    assert_eq!(Arc::strong_count(&resource), 1, "a job has outlived the receiver");
}

#[tumult_sim::test]
fn jobs_end_with_their_receiver(sim: &mut Sim) {
    sim.client("program", program(work_and_quit));
    sim.run();
}
