//! The messages between processes: orders, outcomes and search results.
//!
//! Outcomes and failures refer to statics of the program, so they have separate serializable types here. A new field
//! there needs a field here too.

mod failure;
mod found;
mod outcome;

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::search::padding::Padding;
use tumult_base::{Choices, Error, Seed};
use tumult_scenario::fault::Plan;
use tumult_scenario::sim::{Manner, SimConfig};

pub(in crate::search) use found::FoundWire;
pub(super) use outcome::{read, write};

/// A request for one run.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(in crate::search) struct Order {
    pub(in crate::search) seed: Seed,
    pub(in crate::search) record: bool,
    pub(in crate::search) padding: Padding,
    schedule: String,
    plan: Option<Plan>,
    choices: Choices,
    manner: Manner,
    /// Filter for the `tracing` events that the recording keeps.
    log: Option<String>,
    /// Time limit for a run in a forked child; `None` for a run on a thread.
    pub(in crate::search) isolated: Option<Duration>,
}

impl Order {
    /// Creates the order for a run with these settings.
    pub(in crate::search) fn new(
        config: &SimConfig,
        record: bool,
        padding: Padding,
        isolated: Option<Duration>,
    ) -> Self {
        let schedule = config.schedule.to_string();
        let seed = config.seed;
        let (plan, choices, manner) = (config.plan.clone(), config.choices.clone(), config.manner.clone());
        let log = config.log.as_ref().map(ToString::to_string);
        Self { seed, record, padding, schedule, plan, choices, manner, log, isolated }
    }

    /// Returns the same order, recorded.
    pub(super) fn recorded(&self) -> Self {
        Self { record: true, ..self.clone() }
    }

    /// Returns the settings of the run, based on `config`, the settings of the search.
    pub(super) fn settings(&self, config: &SimConfig) -> Result<SimConfig, Error> {
        let schedule = self.schedule.parse()?;
        let log = self.log.as_ref().map(|filter| filter.parse()).transpose()?;
        Ok(SimConfig {
            seed: self.seed,
            log,
            schedule,
            plan: self.plan.clone(),
            choices: self.choices.clone(),
            manner: self.manner.clone(),
            ..config.clone()
        })
    }
}
