//! The process of a run that continues from a snapshot. It has only the thread of the run, which therefore receives the request,
//! starts a watchdog and sends the outcome itself.

use std::sync::{Arc, Barrier};
use std::thread;

use super::wire::RunRequest;
use super::{link, wire};
use crate::search::endless::WatchedRun;
use crate::search::starts::seed_of_run;
use tumult_base::Seed;
use tumult_interpose::fork::snapshot;
use tumult_interpose::outside;
use tumult_scenario::sim::{Resume, RunOutcome, SimConfig};

pub(super) const RESUME: Option<Resume> = Some(resume);

fn resume(former: &SimConfig) -> SimConfig {
    outside(|| {
        let request: Option<RunRequest> = snapshot::receive(|mut from| link::receive(&mut from).ok()?);
        let config =
            request.and_then(|request| request.settings(former).ok()).expect("the worker sends a valid request");
        // Executables have limits of their own, and a continued run that hangs is repeated from zero.
        if !tumult_interpose::has_only_executables() {
            start_watchdog(seed_of_run(&config));
        }
        config
    })
}

/// Returns when the watchdog allocates no more, so that the next snapshot finds the heap unlocked.
fn start_watchdog(seed: Seed) {
    let (watched, started) = (WatchedRun::default(), Arc::new(Barrier::new(2)));
    watched.record_start(seed);
    let has_started = Arc::clone(&started);
    thread::spawn(move || {
        has_started.wait();
        watched.until_end(&|time| {
            thread::sleep(time);
            false
        });
        // Without limits there is nothing to watch, but the end of a thread would use the heap.
        loop {
            thread::park();
        }
    });
    started.wait();
}

/// Sends the outcome and ends the process, if the run has continued from a snapshot.
pub(super) fn answer_if_continued(outcome: RunOutcome) -> RunOutcome {
    if snapshot::generation() == 0 {
        return outcome;
    }
    snapshot::finish(|mut to| wire::write(&mut to, outcome).expect("failed to send the outcome of the run"))
}
