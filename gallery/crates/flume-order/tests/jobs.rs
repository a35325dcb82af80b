//! Workers take jobs from a channel.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use tokio::task::{LocalSet, spawn_local};
use tokio::time::sleep;
use tumult_sim::Sim;
use tumult_sim::process::{program, random_below};

fn up_to_ten_ms() -> Duration {
    Duration::from_millis(random_below(10))
}

async fn work(jobs: flume::Receiver<u64>, started: Rc<RefCell<Vec<u64>>>) {
    while let Ok(job) = jobs.recv_async().await {
        started.borrow_mut().push(job);
        sleep(up_to_ten_ms()).await;
    }
}

#[tokio::main(flavor = "current_thread")]
async fn run_jobs() {
    let (sender, jobs) = flume::bounded(10);
    let started = Rc::default();
    let run = async {
        let workers: Vec<_> = (0..3).map(|_| spawn_local(work(jobs.clone(), Rc::clone(&started)))).collect();
        for job in 0..20 {
            sender.send_async(job).await.expect("the workers run");
            if random_below(3) == 0 {
                sleep(up_to_ten_ms()).await;
            }
        }
        drop(sender);
        for worker in workers {
            worker.await.expect("the worker ends");
        }
    };
    LocalSet::new().run_until(run).await;
    let started = started.take();
    assert!(started.is_sorted(), "the jobs started in the order {started:?}");
}

#[tumult_sim::test]
fn jobs_start_in_order(sim: &mut Sim) {
    sim.client("program", program(run_jobs));
    sim.run();
}
