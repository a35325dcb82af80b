//! The messages between processes: requests, outcomes and search results.
//!
//! Outcomes and results refer to statics of the program, so they have separate serializable types here. A new field
//! there needs a field here too.

mod found;
mod outcome;
mod violation;

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::search::padding::Padding;
use tumult_base::{Choices, Error, Redraw, Seed};
use tumult_interpose::fork::Slots;
use tumult_runtime::runtime::snapshots::Wanted;
use tumult_scenario::fault::Plan;
use tumult_scenario::sim::{SearchOptions, SimConfig};

pub(in crate::search) use found::FoundWire;
#[cfg(unix)]
pub(super) use outcome::{read, write};

/// A request for one run.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(in crate::search) struct RunRequest {
    seed: Seed,
    epoch_ns: i64,
    pub(in crate::search) record: bool,
    pub(in crate::search) padding: Padding,
    schedule: String,
    plan: Option<Plan>,
    choices: Choices,
    time_limit: Duration,
    search: SearchOptions,
    /// Filter for the `tracing` events that the recording keeps.
    log: Option<String>,
    /// Time limit for a run in a forked child; `None` for a run on a thread.
    pub(in crate::search) isolated: Option<Duration>,
    /// Only the worker needs them, and gets them in the [`Head`].
    #[serde(skip)]
    slots: Slots,
}

/// The part of a request that the worker reads itself, without allocating: the time limit of an isolated run, and its slots.
pub(super) type Head = (Option<Duration>, Option<u8>, Option<u8>);

impl RunRequest {
    /// Creates the request for a run with these settings.
    pub(in crate::search) fn new(
        config: &SimConfig,
        record: bool,
        padding: Padding,
        isolated: Option<Duration>,
    ) -> Self {
        let schedule = config.schedule.to_string();
        let (seed, time_limit) = (config.seed, config.time_limit);
        let (plan, choices) = (config.plan.clone(), config.choices.clone());
        let search = SearchOptions { snapshot: None, ..config.search.clone() };
        let log = config.log.as_ref().map(ToString::to_string);
        Self {
            seed,
            epoch_ns: config.epoch_ns,
            record,
            padding,
            schedule,
            plan,
            choices,
            time_limit,
            search,
            log,
            isolated,
            slots: Slots::default(),
        }
    }

    /// Lets the run use these snapshots. `wanted` has the place of a new one, and the bytes that it may keep.
    pub(in crate::search) fn with_snapshots(mut self, slots: Slots, wanted: Option<(Wanted, u64)>) -> Self {
        (self.slots, self.search.snapshot) = (slots, wanted);
        self
    }

    /// Returns the seed that users know the run by.
    pub(super) fn seed_of_run(&self) -> Seed {
        Redraw::seed_of_run(self.seed, &self.search.redraws)
    }

    pub(super) const fn head(&self) -> Head {
        (self.isolated, self.slots.from, self.slots.into)
    }

    /// Returns the same request, recorded.
    pub(super) fn recorded(&self) -> Self {
        Self { record: true, ..self.clone() }.with_snapshots(Slots::default(), None)
    }

    /// Returns the settings of the run, based on `config`, the settings of the search.
    pub(super) fn settings(&self, config: &SimConfig) -> Result<SimConfig, Error> {
        let schedule = self.schedule.parse()?;
        let log = self.log.as_ref().map(|filter| filter.parse()).transpose()?;
        Ok(SimConfig {
            seed: self.seed,
            epoch_ns: self.epoch_ns,
            log,
            schedule,
            plan: self.plan.clone(),
            choices: self.choices.clone(),
            time_limit: self.time_limit,
            search: self.search.clone(),
            ..config.clone()
        })
    }
}

#[cfg(test)]
mod tests {
    use tumult_base::Time;
    use tumult_runtime::runtime::{Cause, Failure, Stuck, TaskRow, ThreadRow};

    use super::*;

    #[test]
    fn every_failure_round_trips() {
        let row = |thread| TaskRow {
            process: "a".into(),
            name: "main",
            site: "a.rs:1".into(),
            wakes: 3,
            ready: true,
            thread,
        };
        let thread = ThreadRow { name: "t".into(), waits_for: "a lock".into(), backtrace: vec!["f".into()] };
        let tasks = vec![row(None), row(Some(thread))];
        let text = || String::from("text");
        for cause in [
            Cause::Violation { id: "INV_001", title: "title", what: text(), site: text() },
            Cause::Unreachable { name: "never", site: text() },
            Cause::Panic { message: text(), site: text() },
            Cause::Error { message: text() },
            Cause::Watchdog { message: text() },
            Cause::Ended { how: text() },
            Cause::Deadlock { tasks: tasks.clone() },
            Cause::Stall { polls: 7, tasks: tasks.clone() },
            Cause::TimeLimit { tasks },
            Cause::NotRecovered { how: Stuck::Livelock, what: text(), site: text() },
            Cause::Tainted { what: text() },
            Cause::Nondeterminism { what: text() },
            Cause::Crashed { how: text(), said: text() },
            Cause::Hung { patience: Duration::from_millis(1_500), said: text() },
            Cause::Undecided { what: text() },
            Cause::Simulator { what: text() },
            Cause::Setup { message: text() },
            Cause::Unsupported { message: text() },
            Cause::NotReady { what: text(), said: text() },
            Cause::EarlyCrash { what: text(), advice: text() },
        ] {
            let failure = Failure { cause, at: Time::from_nanos(u64::MAX), process: Some("a".into()) };
            let bytes = postcard::to_vec(&failure).unwrap();
            let back: Failure = postcard::from_bytes(&bytes).unwrap();
            assert_eq!(back, failure);
        }
    }
}
