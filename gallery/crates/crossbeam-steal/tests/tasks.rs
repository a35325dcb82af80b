//! A worker spawns and runs tasks, while other threads steal some. Each task runs once.

use std::thread::{scope, yield_now};

use crossbeam_deque::Worker;
use tumult_sim::Sim;
use tumult_sim::process::{program, random_below};

fn run_tasks() {
    let queue = if random_below(2) == 0 { Worker::new_fifo() } else { Worker::new_lifo() };
    let (mut spawned, mut done) = (0, vec![]);
    scope(|threads| {
        let thieves = [queue.stealer(), queue.stealer()].map(|stealer| {
            threads.spawn(move || {
                let own = Worker::new_lifo();
                let mut done = vec![];
                for _ in 0..10 {
                    let stolen = if random_below(2) == 0 { stealer.steal() } else { stealer.steal_batch_and_pop(&own) };
                    done.extend(stolen.success().into_iter().chain(std::iter::from_fn(|| own.pop())));
                    yield_now();
                }
                done
            })
        });
        for _ in 0..10 {
            for _ in 0..1 << random_below(8) {
                queue.push(spawned);
                spawned += 1;
            }
            done.extend(std::iter::from_fn(|| queue.pop()).take(1 << random_below(9)));
            yield_now();
        }
        done.extend(thieves.into_iter().flat_map(|thief| thief.join().unwrap()));
    });
    done.extend(std::iter::from_fn(|| queue.pop()));
    done.sort_unstable();
    assert!(done.into_iter().eq(0..spawned), "a task has run twice or never");
}

#[tumult_sim::test(seeds = 1000)]
fn each_task_runs_once(sim: &mut Sim) {
    sim.client("program", program(run_tasks));
    sim.run();
}
