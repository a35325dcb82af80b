//! [`Pace`]: how much each client sends in a run of the search.

use std::time::Duration;

use tumult_oracle::Schedule;
use tumult_scenario::audit::{Audit, Pass};
use tumult_scenario::fault::PlannedFault;
use tumult_scenario::sim::{Clients, PlannedFaultInternals as _, SimConfig};
use tumult_sim::{Observed, Time};

use super::expiry;
use crate::experiment_file::results::Results;

/// The passes that a client sends, unless it has a script.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Pace {
    #[default]
    Usual,
    /// See [`Flow::is_hurried`](tumult_scenario::audit::Flow::is_hurried).
    Hurried,
    /// It sends none while the run is about another flow, and that flow recovers alone.
    Resting,
}

/// All clients, each with the number of its process.
pub(super) struct Paced(pub(super) Vec<(u32, Observed<Results>)>);

impl Paced {
    fn any(&self, is_wanted: impl Fn(&Results) -> bool) -> bool {
        self.0.iter().any(|(_, results)| results.read(&is_wanted))
    }
}

impl Clients for Paced {
    /// Gives them their schedules. Lets the others rest if the run has only one flow.
    fn instruct(&self, config: &SimConfig) {
        let search = &config.search;
        // The file may have changed since a token was made.
        let only = search.only_flow.as_deref().filter(|name| self.any(|results| results.client.name == *name));
        let is_disturbed = config.plan.iter().flatten().any(PlannedFault::is_searched);
        for (process, results) in &self.0 {
            let pace = match only {
                Some(name) if results.read(|results| results.client.name != name) => Pace::Resting,
                Some(_) if is_disturbed && search.audit == Some(Audit::Brief) => Pace::Hurried,
                _ => Pace::Usual,
            };
            results.update(|results| results.audit.pace = pace);
            if search.schedule.is_some() {
                expiry::begin(results, *process, search.timing.as_deref());
                results.update(|results| results.audit.is_questioned = true);
            }
        }
        search.schedule.iter().for_each(|schedule| self.follow(schedule));
    }

    fn follow(&self, schedule: &Schedule) {
        for (process, results) in &self.0 {
            let mut script = schedule.clone();
            script.passes.retain(|pass| pass.client == *process);
            results.read(|results| results.audit.script.replace(Some(script)));
        }
    }

    fn wake_after_failure(&self, since: Time) {
        let has_failed = |pass: &Pass| pass.failure.is_some() && pass.sent[0].start > since;
        if self.any(|results| results.last_passes().any(has_failed)) {
            for (_, resting) in self.0.iter().filter(|(_, results)| results.read(Results::rests)) {
                resting.update(|results| results.audit.pace = Pace::Usual);
            }
        }
    }

    fn work_since(&self, since: Time, latency: Duration) -> bool {
        let is_good = |pass: &&Pass| {
            let is_fast = pass.sent.iter().all(|sent| sent.end - sent.start <= latency);
            pass.failure.is_none() && pass.sent[0].start > since && is_fast
        };
        !self.any(|results| !results.rests() && results.last_passes().filter(is_good).count() < results.streak())
    }
}

impl Results {
    /// Returns whether the client leaves out its passes.
    pub(in crate::experiment_file) fn rests(&self) -> bool {
        self.audit.pace == Pace::Resting
    }
}
