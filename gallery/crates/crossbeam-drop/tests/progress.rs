//! Workers report their progress to a listener that may lose interest at any time.

use std::thread::scope;

use tumult_sim::Sim;
use tumult_sim::process::{program, random_below};

fn report_progress() {
    let (sender, reports) = crossbeam_channel::unbounded();
    scope(|threads| {
        for _ in 0..3 {
            threads.spawn(|| (0..2).try_for_each(|step| sender.send(step)));
        }
        for step in reports.iter().take(random_below(2) as usize) {
            assert_eq!(step, 0);
        }
        drop(reports);
    });
}

#[tumult_sim::test(seeds = 1000)]
fn listener_can_leave_at_any_time(sim: &mut Sim) {
    sim.client("program", program(|| (0..5).for_each(|_| report_progress())));
    sim.run();
}
