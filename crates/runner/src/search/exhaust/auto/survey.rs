//! [`Survey`]: the undisturbed run, from which all searches derive their cases, and the limits that its test declares.

use std::time::Duration;

use super::case::{Case, stop_of};
use super::crashes::Pieces;
use super::single_flows::SingleFlow;
use super::{crashes, first_pass, pins, random};
use crate::search::builder::Search;
use crate::search::exhaust::crash_points::Point;
use crate::search::exhaust::requests::audit::flows;
use crate::search::exhaust::requests::{Focus, Oracle, deploys, recoveries};
use crate::search::findings::{Part, Stop};
use crate::search::runner::Runner;
use tumult_base::judge::Obligation;
use tumult_base::{OrderBy, Time, VecMap};
use tumult_scenario::audit::{Flow, Tolerance};
use tumult_scenario::fault::{FaultKind, PlannedFault, What, When};
use tumult_scenario::sim::{RunOutcome, SimConfig};

/// Maximum number of services through which a call is followed back to its client.
const DEPTH_MAX: usize = 8;

pub(in crate::search::exhaust) struct Survey<'a> {
    pub(in crate::search::exhaust) search: &'a Search,
    pub(in crate::search::exhaust) config: &'a SimConfig,
    pub(in crate::search::exhaust) run: &'a RunOutcome,
    pub(in crate::search::exhaust) oracle: Oracle,
    pub(in crate::search::exhaust) focus: Focus<'a>,
    flows: Vec<Flow>,
}

impl<'a> Survey<'a> {
    pub(in crate::search::exhaust) fn new(search: &'a Search, config: &'a SimConfig, run: &'a RunOutcome) -> Self {
        Self {
            search,
            config,
            run,
            oracle: Oracle::of(&search.subject),
            focus: Focus::of(search, run),
            flows: flows::of(run),
        }
    }

    /// Returns all cases, those of each part in their order. This survey has all flows and these crash `points`, and the
    /// `singles` have one each.
    pub(super) fn cases(
        &self,
        runner: &Runner<'_>,
        points: Result<Vec<Point>, String>,
        races: Vec<Case>,
        mut singles: Vec<SingleFlow>,
    ) -> Vec<Case> {
        let own_points: Vec<_> = singles.iter_mut().map(|single| Point::take_all(&mut single.run)).collect();
        let singles: Vec<_> =
            singles.iter().map(|single| Survey::new(self.search, &single.config, &single.run)).collect();
        let [requests, mut operations] = self.search.request_cases(self, &singles);
        operations.splice(..0, deploys::cases(self, runner));
        operations.extend(recoveries::cases(self, runner).into_iter().chain(random::outages(self)));
        let (mut pieces, mut crashes) = (Pieces::new(), vec![]);
        for (single, points) in singles.iter().zip(own_points) {
            crashes.extend(crashes::cases(single, points.unwrap_or_default(), &mut pieces));
        }
        let points =
            points.inspect_err(|name| self.omit(&format!("crash points, since the disk of {name} takes no time")));
        for mut case in crashes::cases(self, points.unwrap_or_default(), &mut pieces) {
            // Among concurrent flows, a change can be ascribed to a read that has none by itself.
            case.aim.take_if(|_| singles.iter().any(|single| single.sends_read(&case.work)));
            crashes.push(case);
        }
        let mut ranked = vec![];
        for list in [requests, races, crashes, operations, random::plans(self), random::seeds(self, runner)] {
            // Three searches take turns within the startup.
            let mut ranks = VecMap::<Part, usize>::new();
            for case in list.into_iter().filter(|case| case.faults().all(|fault| self.tolerates(fault))) {
                let rank = ranks.get_or_default(case.part);
                ranked.push((*rank, case));
                *rank += 1;
            }
        }
        first_pass::choose(ranked.iter_mut().map(|(_, case)| case));
        ranked.order_by(|(rank, case)| (case.part, *rank));
        pins::restrict(self.search, ranked.into_iter().map(|(_, case)| case).collect())
    }

    fn sends_read(&self, words: &str) -> bool {
        let steps = self.flows.iter().filter(|flow| !flow.passes.is_empty()).flat_map(|flow| &flow.steps);
        steps.filter(|step| step.is_read).any(|step| step.words == words)
    }

    pub(in crate::search::exhaust) fn omit(&self, what: &str) {
        self.search.state.ledger().meet(Obligation::Omissions, what, 1);
    }

    pub(in crate::search::exhaust) const fn tolerance(&self) -> Option<&Tolerance> {
        self.run.listing.observations.tolerance.as_ref()
    }

    /// Returns whether the declared random faults leave a machine alone. They also do that with a command that has finished.
    fn is_spared(&self, name: &String) -> bool {
        self.tolerance().is_some_and(|it| it.spared.contains(name))
            && self.run.roles.running.iter().any(|process| self.name(*process) == *name)
    }

    fn tolerates(&self, fault: &PlannedFault) -> bool {
        let (stop, kind) = (stop_of(fault), fault.what.kind());
        if self.tolerance().is_some_and(|it| stop > it.stop) {
            self.omit(&format!("`{kind}` (harsher than the declared random faults)"));
            return false;
        }
        stop == Stop::None && kind != FaultKind::Pause
            || !fault.what.processes().into_iter().any(|it| self.is_spared(it))
    }

    /// Returns whether a fault can stop a machine while the clients work.
    pub(in crate::search::exhaust) fn can_stop(&self, process: u32) -> bool {
        self.oracle.can_stop(self.run, process)
            && !self.run.listing.observations.down.contains_key(&process)
            && !self.is_spared(&self.name(process))
    }

    /// Returns the grace period of each machine, by its name.
    pub(super) fn graces(&self) -> VecMap<String, Duration> {
        let machines = self.run.listing.observations.machines.iter();
        machines.map(|(process, machine)| (self.name(*process), machine.grace)).collect()
    }

    /// Returns a case with these faults. Their times count from the beginning of the period for faults.
    pub(in crate::search::exhaust) fn timed_case(
        &self,
        part: Part,
        work: &str,
        condition: String,
        faults: Vec<(Duration, What, Option<Duration>)>,
    ) -> Case {
        let (listing, mut config) = (&self.run.listing, self.config.clone());
        let (origin, start) =
            if listing.begins_with_triggers { ("t", Time::ZERO) } else { ("", listing.observations.period.start) };
        for (number, (after, what, lasts)) in (1..).zip(faults) {
            let fault = PlannedFault { id: format!("{origin}e{number}"), when: When::At(start + after), what, lasts };
            config.plan.get_or_insert_default().push(fault).expect("each fault has a new ID");
        }
        Case::new(part, work.into(), condition, config)
    }

    /// Returns the length of the time for faults.
    pub(in crate::search::exhaust) fn duration(&self) -> Duration {
        let period = &self.run.listing.observations.period;
        period.end.saturating_since(period.start)
    }

    pub(in crate::search::exhaust) fn name(&self, process: u32) -> String {
        self.run.process_names[process as usize].clone()
    }

    /// Names the work of a process at a time: the request of a client that has led to it, a start, or background work.
    pub(in crate::search::exhaust) fn work_of(&self, process: u32, at: Option<Time>) -> String {
        let Some(at) = at else { return format!("the work of {}", self.name(process)) };
        let listing = &self.run.listing;
        let caller = |process: &u32| Some(listing.exchanges[listing.handled_by(*process, at)?].sender);
        let origin = std::iter::successors(Some(process), caller).take(DEPTH_MAX).last().unwrap_or(process);
        let flows = self.flows.iter().filter(|flow| flow.client == origin);
        let sent = flows.flat_map(|flow| flow.passes.iter().flat_map(|pass| flow.steps.iter().zip(&pass.sent)));
        match sent.filter(|(_, time)| time.start <= at).max_by_key(|(_, time)| time.start) {
            Some((step, _)) => step.words.clone(),
            None if at < self.run.executables.ready_at => format!("the start of {}", self.name(origin)),
            None => format!("the work of {}", self.name(origin)),
        }
    }
}
