//! Explains a failing run: the necessary faults ([`why`]), the event that made it inevitable ([`turn`]), the nearest
//! run that passes ([`near`]), and the other failures of the test ([`scope`]). For an ordinary test, [`source`] names what
//! varies between its failing and its passing runs.
//!
//! All statements are measured, on runs of the same seed that differ in one thing, and on runs with the same past and
//! another future.

mod changes;
mod near;
mod order;
mod scope;
pub(super) mod source;
pub(super) mod suspects;
mod turn;
mod why;

use std::cell::RefCell;
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};

use super::padding::Padding;
use super::runner::Runner;
use super::shrink::{Cutoff, Shrunk};
use super::starts::after_start_up;
use super::threads::in_parallel;
use super::time_limit::TimeLimit;
use tumult_base::{Branch, OrderBy, Seed};
use tumult_scenario::sim::{RunOutcome, SimConfig};

pub(super) use near::Near;
pub(super) use scope::{Other, Scope, scope};

/// The explanation of a failing run, as the report shows it.
#[derive(Debug, Default)]
pub(super) struct Explained {
    pub(super) why: Vec<String>,
    pub(super) turn: String,
    pub(super) near: Option<Near>,
}

/// Explains a shrunk failing run. Omits the measurements for which the `limit` leaves no time.
pub(super) fn explain(runner: &Runner<'_>, shrunk: &Shrunk, signature: &str, limit: &TimeLimit<'_>) -> Explained {
    let reruns = Rerunner { runner, signature, limit, cutoff: shrunk.cutoff, held: RefCell::new(shrunk.held.clone()) };
    let (why, turn) = (why::why(&reruns, shrunk), turn::turn(&reruns, shrunk).unwrap_or_default());
    let near = near::near(&reruns, shrunk);
    Explained { why, turn, near }
}

/// Makes other runs and classifies their results.
struct Rerunner<'a> {
    runner: &'a Runner<'a>,
    signature: &'a str,
    limit: &'a TimeLimit<'a>,
    cutoff: Cutoff,
    /// Tried runs that passed, in an order that does not depend on thread timing.
    held: RefCell<Vec<SimConfig>>,
}

impl Rerunner<'_> {
    /// Makes these runs, as far as the time allows, and counts those that fail in the same way.
    fn failing(&self, configs: &[SimConfig]) -> Rate {
        let (next, ends) = (AtomicUsize::new(0), Mutex::new(vec![]));
        let Self { runner, signature, limit, cutoff, .. } = *self;
        let work = || {
            while limit.allows(1) {
                let n = next.fetch_add(1, Ordering::Relaxed);
                let Some(config) = configs.get(n) else { break };
                let end = end(runner, limit, cutoff, config, signature);
                ends.lock().expect("runs catch their panics").push((n, end));
            }
        };
        in_parallel(self.runner.jobs.min(configs.len()), &work);
        let ends = ends.into_inner().expect("runs catch their panics");
        let with = |wanted: End| ends.iter().filter(move |(_, end)| *end == wanted).map(|(n, _)| *n);
        let mut held: Vec<usize> = with(End::Held).collect();
        held.order();
        self.held.borrow_mut().extend(held.into_iter().map(|n| configs[n].clone()));
        Rate { failing: with(End::Same).count(), runs: ends.len() }
    }

    fn fails(&self, config: &SimConfig) -> bool {
        let end = end(self.runner, self.limit, self.cutoff, config, self.signature);
        if end == End::Held {
            self.held.borrow_mut().push(config.clone());
        }
        end == End::Same
    }

    /// Returns whether another run would end after the time limit.
    fn is_out_of_time(&self) -> bool {
        !self.limit.allows(1)
    }

    /// Returns the number of runs for measuring a failure rate: `most`, or fewer if they would take more than a
    /// `fraction`th of the remaining time; at least `least`.
    fn sample(&self, least: usize, most: usize, fraction: u32) -> usize {
        let left = self.limit.left_after(0) / fraction;
        let fit = left.as_nanos() / self.limit.time_per_run().as_nanos().max(1) * self.runner.jobs as u128;
        usize::try_from(fit).unwrap_or(most).clamp(least, most)
    }
}

/// The number of runs that were made, and of those that failed in the same way.
#[derive(Clone, Copy, Debug)]
struct Rate {
    failing: usize,
    runs: usize,
}

/// The result of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum End {
    Held,
    /// The run failed in the same way.
    Same,
    Other,
}

fn progress() -> String {
    "explaining".to_owned()
}

fn end(runner: &Runner<'_>, limit: &TimeLimit<'_>, cutoff: Cutoff, config: &SimConfig, signature: &str) -> End {
    let run = limit.run(&progress, || runner.run_one(&cutoff.apply(config), false, Padding::NONE));
    match &run.failure {
        _ if cutoff.has_stopped(&run) => End::Other,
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

/// Returns `n` runs with other random decisions. They keep the start-up of the servers in `run`, and so can continue from
/// its snapshot.
pub(super) fn other_runs(config: &SimConfig, run: &RunOutcome, n: usize) -> Vec<SimConfig> {
    let first_event = run.executables.first_event;
    let runs = (1..).zip(branches(config, first_event, n));
    runs.map(|(salt, run)| if first_event > 0 { after_start_up(run, Seed(salt)) } else { run }).collect()
}
