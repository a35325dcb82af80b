//! The randomised schedulers of shuttle.

use std::panic::{AssertUnwindSafe, catch_unwind, set_hook, take_hook};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use shuttle::scheduler::{PctScheduler, RandomScheduler, Scheduler, UrwRandomScheduler};
use shuttle::{Config, FailurePersistence, Runner};
use shuttle_tokio as tokio;
use tumult_races::with_shuttle::handlers::{Client, Handler, Replies, Version, cases};
use tumult_races::with_shuttle::programs;

pub(super) const FOR_PROGRAMS: &[super::Scheduler] = &[
    ("random", |index, seed, limit| runs(program, index, RandomScheduler::new_from_seed(seed, limit as usize))),
    ("PCT, depth 2", |index, seed, limit| runs(program, index, PctScheduler::new_from_seed(seed, 2, limit as usize))),
    ("PCT, depth 3", |index, seed, limit| runs(program, index, PctScheduler::new_from_seed(seed, 3, limit as usize))),
    ("URW", |index, seed, limit| runs(program, index, UrwRandomScheduler::new_from_seed(seed, limit as usize))),
];

pub(super) const FOR_HANDLERS: &[super::Scheduler] = &[
    ("random", |index, seed, limit| runs(handlers, index, RandomScheduler::new_from_seed(seed, limit as usize))),
    ("PCT, depth 2", |index, seed, limit| runs(handlers, index, PctScheduler::new_from_seed(seed, 2, limit as usize))),
];

fn program(index: usize) {
    programs::ALL[index].1(false);
}

/// Calls the handlers directly, with one task for each client, because shuttle has no sockets.
fn handlers(index: usize) {
    let case = cases().nth(index).expect("both tools have the same cases");
    shuttle::future::block_on(async {
        let handler = (case.start)(Version::Buggy);
        let tasks: Vec<_> = case.clients.iter().map(|client| tokio::spawn(call(handler.clone(), *client))).collect();
        let mut clients = vec![];
        for task in tasks {
            clients.push(task.await.expect("a client ends"));
        }
        let finals = call(handler, Client::immediate(case.final_requests)).await;
        (case.check)(&Replies { clients, finals });
    });
}

async fn call(handler: Handler, client: Client) -> Vec<String> {
    if !client.delay.is_zero() {
        tokio::time::sleep(client.delay).await;
    }
    let mut replies = vec![];
    for &request in client.requests {
        replies.push(handler(request.into()).await);
    }
    replies
}

/// Returns the number of runs of the `race` with this `index`, up to the first one that fails.
fn runs(race: fn(usize), index: usize, scheduler: impl Scheduler + 'static) -> Option<u64> {
    let mut config = Config::new();
    config.failure_persistence = FailurePersistence::None;
    config.stack_size = 1 << 20;
    let begun = Arc::new(AtomicU64::new(0));
    let counter = Arc::clone(&begun);
    let main = move || {
        counter.fetch_add(1, Ordering::Relaxed);
        race(index);
    };
    let hook = take_hook();
    set_hook(Box::new(|_| ()));
    let outcome = catch_unwind(AssertUnwindSafe(|| Runner::new(scheduler, config).run(main)));
    set_hook(hook);
    outcome.is_err().then(|| begun.load(Ordering::Relaxed))
}
