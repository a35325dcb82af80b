//! The threads of runs. Each run gets a new one, named after its seed, so that no run sees the thread-locals of another.

use std::panic::resume_unwind;
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::thread;
use std::time::Duration;

#[cfg(answers_libc)]
use super::endless::Watched;
use tumult_base::Seed;
use tumult_interpose::Lane;

/// Calls `step` on a new thread for the seed `first`, and again for each seed that it returns. With a lane, these threads
/// share its kernel thread.
pub(super) fn in_series(lane: Option<&Lane>, first: Seed, step: &mut (dyn FnMut() -> Option<Seed> + Send)) {
    let name = |seed: Seed| format!("seed {seed}");
    let (watched, mut seed) = (Watched::default(), first);
    let mut step = || {
        watched.begins(seed);
        seed = step()?;
        Some(name(seed))
    };
    let watch = |has_ended: &dyn Fn(Duration) -> bool| watched.until_end(has_ended);
    if let Some(lane) = lane {
        return lane.run(name(first), &mut step, &watch);
    }
    let mut next = Some(name(first));
    while let Some(name) = next {
        let (running, ended) = channel::<()>();
        let run = || {
            let _running = running;
            step()
        };
        next = thread::scope(|scope| match thread::Builder::new().name(name.clone()).spawn_scoped(scope, run) {
            // A run catches the panics of its test, so a panic that arrives here is a defect of this library.
            Ok(handle) => {
                watch(&|time| ended.recv_timeout(time) != Err(RecvTimeoutError::Timeout));
                handle.join().unwrap_or_else(|payload| resume_unwind(payload))
            }
            Err(error) => panic!("failed to start a thread for {name}: {error}; lower TUMULT_JOBS"),
        });
    }
}

/// Does nothing, as no thread can be interrupted.
#[cfg(not(answers_libc))]
#[derive(Default)]
struct Watched {}

#[cfg(not(answers_libc))]
#[expect(clippy::unused_self, reason = "a stand-in")]
impl Watched {
    fn begins(&self, _: Seed) {}
    fn until_end(&self, _: &dyn Fn(Duration) -> bool) {}
}
