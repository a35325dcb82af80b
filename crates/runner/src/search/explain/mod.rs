//! Explains a failing run: the necessary faults ([`why`]), the event that made it inevitable ([`turn`]), the nearest
//! run that passes ([`near`]), and the other failures of the test ([`scope`]).
//!
//! All statements are measured, on runs of the same seed that differ in one thing, and on runs with the same past and
//! another future.

mod changes;
mod near;
mod scope;
mod turn;
mod why;

use std::cell::RefCell;
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use super::padding::Padding;
use super::runner::Runner;
use super::shrink::Shrunk;
use super::threads::in_parallel;
use tumult_base::{Branch, sort};
use tumult_scenario::sim::SimConfig;

pub(super) use near::Near;
pub(super) use scope::{Other, Scope, scope};

/// The explanation of a failing run, as the report shows it.
#[derive(Debug)]
pub(super) struct Explained {
    pub(super) why: Vec<String>,
    pub(super) turn: String,
    pub(super) near: Option<Near>,
}

/// Explains a shrunk failing run. Starts no further measurement after `until`.
pub(super) fn explain(runner: &Runner<'_>, shrunk: &Shrunk, signature: &str, until: Instant) -> Explained {
    let reruns = Rerunner { runner, signature, until, held: RefCell::new(shrunk.held.clone()) };
    let (why, turn) = (why::why(&reruns, shrunk), turn::turn(&reruns, shrunk));
    let near = near::near(&reruns, shrunk);
    Explained { why, turn, near }
}

/// Makes other runs and classifies their results.
struct Rerunner<'a> {
    runner: &'a Runner<'a>,
    signature: &'a str,
    until: Instant,
    /// Tried runs that passed, in an order that does not depend on thread timing.
    held: RefCell<Vec<SimConfig>>,
}

impl Rerunner<'_> {
    /// Returns how many of these runs fail in the same way.
    fn failing(&self, configs: &[SimConfig]) -> usize {
        let (next, failing, held) = (AtomicUsize::new(0), AtomicUsize::new(0), Mutex::new(vec![]));
        let (runner, signature) = (self.runner, self.signature);
        let work = || {
            loop {
                let n = next.fetch_add(1, Ordering::Relaxed);
                let Some(config) = configs.get(n) else { break };
                match end(runner, config, signature) {
                    End::Same => drop(failing.fetch_add(1, Ordering::Relaxed)),
                    End::Held => held.lock().expect("runs catch their panics").push(n),
                    End::Other => {}
                }
            }
        };
        in_parallel(self.runner.jobs.min(configs.len()), &work);
        let mut held = held.into_inner().expect("runs catch their panics");
        sort::ascending(&mut held);
        self.held.borrow_mut().extend(held.into_iter().map(|n| configs[n].clone()));
        failing.into_inner()
    }

    fn fails(&self, config: &SimConfig) -> bool {
        let end = end(self.runner, config, self.signature);
        if end == End::Held {
            self.held.borrow_mut().push(config.clone());
        }
        end == End::Same
    }

    /// Returns whether the time limit has passed.
    fn is_out_of_time(&self) -> bool {
        Instant::now() >= self.until
    }

    /// Returns the number of runs for measuring a failure rate: `most`, or fewer if they would take more than a
    /// `fraction`th of the remaining time; at least 8. `one` is the duration of a run.
    fn sample(&self, most: usize, one: Duration, fraction: u32) -> usize {
        let left = self.until.saturating_duration_since(Instant::now()) / fraction;
        let fit = left.as_nanos() / one.as_nanos().max(1) * self.runner.jobs as u128;
        most.min(usize::try_from(fit).unwrap_or(most)).max(8)
    }
}

/// The result of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum End {
    Held,
    /// The run failed in the same way.
    Same,
    Other,
}

fn end(runner: &Runner<'_>, config: &SimConfig, signature: &str) -> End {
    match runner.run_one(config, false, Padding::NONE).failure {
        None => End::Held,
        Some(failure) if failure.signature() == signature => End::Same,
        Some(_) => End::Other,
    }
}

/// Returns `n` runs that share the first `event` events of this one and then continue with other random decisions.
fn branches(config: &SimConfig, event: u64, n: usize) -> Vec<SimConfig> {
    let with = |salt| {
        let mut config = config.clone();
        config.choices.branch = Some(Branch { event, salt });
        config
    };
    (1..=n as u64).map(with).collect()
}
