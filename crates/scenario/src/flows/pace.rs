//! [`Pace`]: how much each client sends in a run of the search.

use std::rc::Rc;
use std::time::Duration;

use super::{Client, Record, expiry, read, update};
use crate::audit::{Audit, Pass};
use crate::fault::PlannedFault;
use crate::invariant::Observed;
use crate::sim::{Clients, PlannedFaultInternals as _, Sim, SimConfig, SimInternals as _};
use tumult_base::Time;
use tumult_oracle::Schedule;

/// The passes that a client sends, unless it has a script.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Pace {
    Usual,
    /// See [`Flow::is_hurried`](crate::audit::Flow::is_hurried).
    Hurried,
    /// It sends none while the run is about another flow, and that flow recovers alone.
    Resting,
}

/// Lets the search instruct these clients.
pub fn declare<C: Client>(sim: &mut Sim, clients: &[Observed<C>]) {
    let with_name = |client: &Observed<C>| (sim.name(read(client, |record| record.process)), client.clone());
    let clients = Paced(clients.iter().map(with_name).collect());
    sim.audit_state().clients = Some(Rc::new(clients));
}

/// All clients, each with its name.
struct Paced<C>(Vec<(String, Observed<C>)>);

impl<C: Client> Paced<C> {
    fn any(&self, is_wanted: impl Fn(&Record<C::Pass>) -> bool) -> bool {
        self.0.iter().any(|(_, client)| read(client, &is_wanted))
    }
}

impl<C: Client> Clients for Paced<C> {
    /// Gives them their schedules. Lets the others rest if the run has only one flow.
    fn instruct(&self, config: &SimConfig) {
        let search = &config.search;
        // The test may have changed since a token was made.
        let only = search.only_flow.as_ref().filter(|only| self.0.iter().any(|(name, _)| name == *only));
        let is_disturbed = config.plan.iter().flatten().any(PlannedFault::is_searched);
        for (name, client) in &self.0 {
            let pace = match only {
                Some(only) if name != only => Pace::Resting,
                Some(_) if is_disturbed && search.audit == Some(Audit::Brief) => Pace::Hurried,
                _ => Pace::Usual,
            };
            update(client, |record| record.pace = pace);
            if search.schedule.is_some() {
                expiry::begin(client, search.timing.as_deref());
                update(client, |record| record.is_questioned = true);
            }
        }
        search.schedule.iter().for_each(|schedule| self.follow(schedule));
    }

    fn follow(&self, schedule: &Schedule) {
        for (_, client) in &self.0 {
            read(client, |record| {
                let mut script = schedule.clone();
                script.passes.retain(|pass| pass.client == record.process.0);
                record.script.replace(Some(script));
            });
        }
    }

    fn have_failed_since(&self, since: Time) -> bool {
        let has_failed = |pass: &Pass| pass.failure.is_some() && pass.sent[0].start > since;
        self.any(|record| record.last_passes().any(has_failed))
    }

    fn wake_after_failure(&self, since: Time) {
        if self.have_failed_since(since) {
            for (_, resting) in self.0.iter().filter(|(_, client)| read(client, Record::rests)) {
                update(resting, |record| record.pace = Pace::Usual);
            }
        }
    }

    fn work_since(&self, since: Time, latency: Duration) -> bool {
        let is_good = |pass: &&Pass| {
            let is_fast = pass.sent.iter().all(|sent| sent.end - sent.start <= latency);
            pass.failure.is_none() && pass.sent[0].start > since && is_fast
        };
        !self.any(|record| !record.rests() && record.last_passes().filter(is_good).count() < record.streak())
    }
}

impl<P> Record<P> {
    /// Returns whether the client leaves out its passes.
    pub(super) fn rests(&self) -> bool {
        self.pace == Pace::Resting
    }
}
