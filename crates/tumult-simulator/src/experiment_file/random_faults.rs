//! The table `random_faults`: the profile from which each seed draws faults.

use std::time::Duration;

use serde::Deserialize;
use tumult_sim::fault::{Budget, FaultKind, PlannedFault, Profile, When};
use tumult_sim::trace::Key;
use tumult_sim::{Seed, Time};

use super::check::{is_among, is_positive, require, why_unusable};
use super::definition::Definition;
use super::problem::Problem;
use super::values::{Names, Span};

/// Random faults for the servers and machines, generated from each seed. They never stop a client.
#[derive(Debug, Deserialize, PartialEq)]
#[serde(default, deny_unknown_fields, expecting = "a table with keys such as `kinds`")]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(super) struct RandomFaults {
    /// The kinds of faults. Default: `kill`, `power-loss`, `pause` and `partition`.
    kinds: Names,
    /// The mean time between two faults. Default: 2 s.
    every: Span,
    /// The minimum and maximum duration of a fault. Default: 100 ms and 3 s.
    lasting: [Span; 2],
    /// The grace period of a `shutdown`, which then lasts that much longer. Default: a quarter of its duration.
    grace: Option<Span>,
    /// Ends half of the runs with one fault of up to this duration. DURING is extended by twice the fault's duration.
    pub(super) long_outage: Option<Span>,
    /// The number of machines that can be down at once. Default: 1.
    max_down: usize,
    /// Machines that are exempt from all faults except network faults.
    pub(super) spare: Names,
}

impl Default for RandomFaults {
    fn default() -> Self {
        let kinds = [FaultKind::Kill, FaultKind::PowerLoss, FaultKind::Pause, FaultKind::Partition];
        let [every, shortest, longest] = [2_000, 100, 3_000].map(|ms| Span(Duration::from_millis(ms)));
        let kinds = Names(kinds.map(|kind| kind.to_string()).into());
        Self {
            kinds,
            every,
            lasting: [shortest, longest],
            grace: None,
            long_outage: None,
            max_down: 1,
            spare: Names::default(),
        }
    }
}

/// Returns the kinds that a file can draw. The others need a setting that only a planned fault has.
fn drawable() -> impl Iterator<Item = FaultKind> {
    use FaultKind::{
        Deploy, Disconnect, Failover, KeepBusy, LoseMessage, PowerCycle, Race, Reject, Rollback, Surge, Upgrade,
        Withhold,
    };
    let is_usable = |kind: &FaultKind| {
        ![
            Upgrade,
            Rollback,
            LoseMessage,
            PowerCycle,
            Disconnect,
            Reject,
            Withhold,
            Race,
            Surge,
            Deploy,
            Failover,
            KeepBusy,
        ]
        .contains(kind)
    };
    FaultKind::ALL.into_iter().filter(move |kind| is_usable(kind) && why_unusable(*kind).is_none())
}

impl RandomFaults {
    pub(super) fn check(&self, definition: &Definition) -> Result<(), Problem> {
        let key = |name: &str| format!("random_faults.{name}");
        let known: Vec<String> = drawable().map(|kind| kind.to_string()).collect();
        for kind in &self.kinds.0 {
            is_among(kind, known.iter().map(String::as_str), "random fault", &key("kinds"))?;
        }
        for name in &self.spare.0 {
            is_among(name, definition.machine_names(), "machine", &key("spare"))?;
        }
        is_positive(self.every.0, key("every"))?;
        let is_rare_enough = definition.time_for_faults() <= self.every.0.saturating_mul(10_000);
        require(is_rare_enough, key("every"), "a run would have more than 10000 faults; choose a longer interval")?;
        if let Some(grace) = self.grace {
            let has_shutdowns = [FaultKind::Shutdown, FaultKind::ShutdownAll]
                .iter()
                .any(|kind| self.kinds.0.contains(&kind.to_string()));
            require(has_shutdowns, key("grace"), "the random faults include no shutdown; add `shutdown` to `kinds`")?;
            let reason = "a shutdown this long cannot finish in time; make `phases.during` or the workload several times as long";
            require(grace.0 < definition.time_for_faults(), key("grace"), reason)?;
        }
        let is_longer = self.long_outage.is_none_or(|outage| outage.0 > self.lasting[1].0);
        require(is_longer, key("long_outage"), "expected a duration longer than those in `lasting`, such as \"5min\"")?;
        require(self.lasting[0].0 <= self.lasting[1].0, key("lasting"), "expected the shortest duration first")
    }

    /// Returns the profile, which spares the clients, the one-off commands and these `others` too.
    pub(super) fn profile(&self, definition: &Definition, others: &[String]) -> Profile {
        let one_off = definition.machines.iter().filter(|it| it.one_off).flat_map(|it| &it.name.0);
        let clients = definition
            .clients()
            .map(|(_, client)| &client.name)
            .chain(one_off)
            .chain(others)
            .chain(&definition.spare.0);
        let kinds = drawable().filter(|kind| self.kinds.0.contains(&kind.to_string()));
        let profile = kinds.fold(Profile::none(), |profile, kind| profile.weight(kind, 1));
        let profile = profile.every(self.every.0).lasting(self.lasting[0].0, self.lasting[1].0);
        let profile = self.grace.iter().fold(profile, |profile, period| profile.grace(period.0));
        let profile = definition.tested().into_iter().fold(profile, Profile::spare);
        self.spare.0.iter().chain(clients).fold(profile.budget(Budget::new().max_dead(self.max_down)), Profile::spare)
    }

    /// Returns the duration from which a fault is a long outage.
    pub(super) fn shortest_outage(&self) -> Option<Duration> {
        self.long_outage.map(|longest| (longest.0 / 4).max(self.lasting[1].0))
    }

    /// Draws the long outage of a seed, if it has one. It follows the other faults, which it would otherwise displace.
    pub(super) fn draw_outage(&self, definition: &Definition, seed: Seed) -> Option<PlannedFault> {
        let (key, longest) = (Key::root(seed).child("outage"), self.long_outage?.0);
        let profile = self.profile(definition, &[]).lasting(self.shortest_outage()?, longest).every(longest);
        let names: Vec<&str> = definition.process_names().collect();
        let candidates = profile.draw(&key, &names, 32 * longest).expect("the names were checked");
        let fault = candidates.iter().find(|it| it.lasts.is_some()).filter(|_| key.stream().below(2) == 0)?;
        let at = Time::ZERO + definition.phases.during.0 + Duration::from_millis(1);
        Some(PlannedFault { when: When::At(at), ..fault.clone() })
    }
}
