//! The chaos campaign: bursts of writes under twelve classes of faults.
//!
//! Each cycle is an experiment with its own seed: clients write to node 0, a fault begins while writes are in flight,
//! and an auditor compares the nodes after the convergence time. The figures of a class are sums over its cycles.
//!
//! ```
//! use tumult_models::quorum::campaign::{Campaign, FaultClass, Settings};
//!
//! let settings = Settings { cycles: 2, writes: 20, ..Settings::default() };
//! let campaign = Campaign::new(settings, vec![FaultClass::PartitionMinority]).unwrap();
//! let classes = campaign.run(|_| ());
//! assert_eq!(classes[0].lost(), 0);
//! ```

mod artifacts;
mod causes;
mod class;
mod cycle;
mod figures;
mod table;
#[cfg(test)]
mod tests;

pub use artifacts::{Summary, charts, line, lines};
pub use class::FaultClass;
pub use cycle::Cycle;
pub use figures::{AVAILABLE, COUNT_DIFFERENCE, ClassResult, NEARLY_AVAILABLE, OVERLAPPING, Status};
pub use table::table;

use std::hash::{Hash as _, Hasher as _};

use tumult_sim::collections::StableHasher;

use super::{Membership, Policy};
use crate::draws::Draws;

/// The settings of a campaign.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Settings {
    /// Number of nodes, N.
    pub nodes: usize,
    /// Write quorum, W; `None` for a majority.
    pub quorum: Option<usize>,
    /// Number of cycles for each class.
    pub cycles: u64,
    /// Number of writes in each cycle.
    pub writes: u64,
    /// Seed of the campaign, from which the seeds of the cycles are derived.
    pub seed: u64,
    /// The policies of the federation.
    pub policy: Policy,
}

impl Default for Settings {
    fn default() -> Self {
        Self { nodes: 3, quorum: None, cycles: 200, writes: 100, seed: 1, policy: Policy::default() }
    }
}

/// A campaign that can run.
#[derive(Clone, Debug)]
pub struct Campaign {
    settings: Settings,
    classes: Vec<FaultClass>,
}

impl Campaign {
    /// Creates a campaign of the given classes.
    ///
    /// # Errors
    /// Returns an error if a setting is invalid, with the reason.
    pub fn new(settings: Settings, classes: Vec<FaultClass>) -> Result<Self, String> {
        Membership::numbered(settings.nodes, settings.quorum).map_err(|e| e.to_string())?;
        if settings.nodes < 2 {
            return Err("invalid number of nodes 1: the faults of the campaign need at least 2".into());
        }
        if settings.cycles == 0 || settings.writes == 0 {
            return Err("invalid campaign: it needs at least 1 cycle and 1 write".into());
        }
        if classes.is_empty() {
            return Err("invalid campaign: it needs at least one fault class".into());
        }
        Ok(Self { settings, classes })
    }

    /// Returns the settings.
    pub fn settings(&self) -> &Settings {
        &self.settings
    }

    /// Returns the number of cycles of all classes.
    pub fn cycles(&self) -> u64 {
        self.settings.cycles * self.classes.len() as u64
    }

    /// Runs all cycles. Calls `progress` after each one, with its class.
    pub fn run(&self, mut progress: impl FnMut(FaultClass)) -> Vec<ClassResult> {
        self.classes.iter().map(|class| self.run_class(*class, &mut progress)).collect()
    }

    fn run_class(&self, class: FaultClass, progress: &mut impl FnMut(FaultClass)) -> ClassResult {
        let (mut cycles, mut without_retries) = (vec![], (0, 0));
        for number in 0..self.settings.cycles {
            let seed = self.seed_of(class, number);
            cycles.push((seed, self.run_cycle(class, seed)));
            let once = cycle::run(&self.settings, class, seed, false);
            without_retries.0 += once.ok;
            without_retries.1 += once.writes;
            progress(class);
        }
        ClassResult { class, nodes: (self.settings.nodes, self.quorum()), cycles, without_retries }
    }

    /// Returns the seed of a cycle. It has at most 53 bits, so that every program can read it as a number in JSON.
    fn seed_of(&self, class: FaultClass, number: u64) -> u64 {
        let mut hasher = StableHasher::default();
        (self.settings.seed, class.name(), number).hash(&mut hasher);
        Draws::new(hasher.finish()).bits() >> 11
    }

    /// Runs one cycle again, from the seed in its line.
    pub fn run_cycle(&self, class: FaultClass, seed: u64) -> Cycle {
        cycle::run(&self.settings, class, seed, true)
    }

    /// Returns the write quorum that the nodes use.
    fn quorum(&self) -> usize {
        let Settings { nodes, quorum, policy, .. } = &self.settings;
        quorum.unwrap_or(if policy.majority { super::majority(*nodes) } else { nodes.div_ceil(2) })
    }
}
