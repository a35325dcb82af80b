//! The process of a probe or of a client of the workload.

use std::thread;
use std::time::{Duration, Instant};

use tumult_sim::experiments::{Phase, Phases};
use tumult_sim::{Observed, time};

use super::definition::{Client, Request};
use super::request::send;
use super::results::{Ended, ReadBack, Results};

/// The number of times in `post` at which a client with `verify` looks at the phase, or repeats a request that has failed.
const STEPS: u32 = 20;

/// Sends requests until the end of the run. `post` is the duration of POST.
pub(super) fn run(client: &'static Client, results: &Observed<Results>, phases: &Phases, post: Duration) {
    let for_requests = results.clone();
    let requests = thread::spawn(move || send_periodically(client, &for_requests));
    if let Some(verify) = &client.verify {
        while phases.current() != Some(Phase::Post) {
            thread::sleep(post / STEPS);
        }
        results.update(|results| results.read_back = Some(ReadBack::default()));
        // The system gets time to recover: a server that has been cut off may still have data that the others lack.
        thread::sleep(post / 2);
        read_back(verify, results, post / STEPS);
    }
    requests.join().expect("a panic of the thread fails the run");
}

/// Starts a request at each interval. A client that waited for each answer would send few requests during an outage, and
/// so overrate the availability.
fn send_periodically(client: &'static Client, results: &Observed<Results>) {
    let every = client.every.0;
    if results.read(|results| results.begun == 0) {
        for request in &client.setup {
            while let failed @ Ended { value: Err(_), .. } = timed(request, None) {
                results.update(|results| results.ended.push(failed));
                thread::sleep(every);
            }
        }
    }
    // The samples are taken at multiples of the interval, and fast answers should arrive between them.
    let mut next = Instant::now() + every / 2;
    loop {
        thread::sleep(next.saturating_duration_since(Instant::now()));
        next = next.max(Instant::now()) + every;
        results.update(|results| results.begun += 1);
        let (number, results) = (results.read(|results| results.begun), results.clone());
        thread::spawn(move || {
            let ended = timed(&client.request, Some(number));
            // The time is read again, because the list must be sorted by it.
            results.update(|results| results.ended.push(Ended { at: time::now(), ..ended }));
        });
    }
}

fn timed(request: &Request, number: Option<u64>) -> Ended {
    let begun = time::now();
    let value = send(request, number.unwrap_or(1));
    Ended { number, at: time::now(), took: time::now() - begun, value }
}

/// Sends `verify` for each request that has succeeded, until it succeeds too.
fn read_back(verify: &Request, results: &Observed<Results>, pause: Duration) {
    let due = results.read(Results::acknowledged);
    let record = |change: &dyn Fn(&mut ReadBack)| {
        results.update(|results| change(results.read_back.get_or_insert_default()));
    };
    record(&|progress| progress.due.clone_from(&due));
    for number in due {
        while let Err(error) = send(verify, number) {
            record(&|progress| progress.error = Some(error.clone()));
            thread::sleep(pause);
        }
        record(&|progress| (progress.done, progress.error) = (progress.done + 1, None));
    }
}
