//! Finds the mildest fault that causes a finding: a lost reply before a shutdown, a shutdown before a kill, and a kill before
//! a power loss. Random faults and lost changes are dropped as long as the finding stays. A deploy is not to blame if
//! restarts of the old release do the same harm.

use std::time::Duration;

use super::case::stop_of;
use super::trial::defect_of;
use super::{Auto, Case};
use crate::search::exhaust::requests::DOWNTIME;
use crate::search::findings::{FaultClass, Key, Part, Stop};
use crate::search::padding::Padding;
use crate::search::runner::Runner;
use crate::search::shrink::ddmin;
use tumult_base::VecMap;
use tumult_kernel::disk::{Lost, merged};
use tumult_runtime::runtime::Failure;
use tumult_scenario::audit::Audit;
use tumult_scenario::fault::{ConditionInternals as _, PlannedFault, Rollout, What, When};
use tumult_scenario::sim::{PlannedFaultInternals as _, RunOutcome};

/// Maximum number of runs that drop faults or losses of one finding.
const RUNS_MAX: u32 = 10;
/// Maximum number of kills at other places that are tried instead of a power loss.
const KILLS_MAX: usize = 3;

/// The place of a fault.
#[derive(Clone, Debug)]
pub(in crate::search::exhaust) struct Spot {
    /// The machine whose request it waits for.
    pub(in crate::search::exhaust) sender: Option<String>,
    /// Its moment in words, such as "during POST /orders".
    pub(in crate::search::exhaust) occasion: String,
}

impl Spot {
    /// Describes one of the faults that stop a machine or lose a reply, in words that follow "if".
    pub(super) fn condition(&self, what: &What) -> String {
        let fault = match what {
            What::Shutdown(machine, _) => format!("{machine} shuts down"),
            What::PowerCycle(machine, lost) if lost.is_empty() => format!("{machine} crashes"),
            What::PowerCycle(machine, _) => format!("{machine} loses power"),
            What::Kill(machine) => format!("{machine} is killed"),
            _ => "the connection breaks".into(),
        };
        format!("{fault} {}", self.occasion)
    }
}

impl Auto<'_> {
    /// Returns a milder case with the finding of `case`, and its run. The finding needs this `audit`.
    pub(super) fn mildest(
        &self,
        runner: &Runner<'_>,
        case: &Case,
        audit: Option<Audit>,
        key: &Key,
    ) -> Option<(Case, RunOutcome)> {
        if key.class == Some(FaultClass::Shutdown) {
            return None;
        }
        let run_with = |case: &Case, audit: Option<Audit>| {
            let mut case = case.clone();
            case.config.search.audit = audit;
            let run = runner.run_one(&case.config, false, Padding::NONE);
            let is_same = |failure: &Failure| key.names(failure, defect_of(&run, failure).as_ref());
            run.failure.as_ref().is_some_and(is_same).then_some((case, run))
        };
        let (own_audit, mut left) = (case.config.search.audit, 0..RUNS_MAX);
        let smaller = case.shrunk(&mut |other| left.next().and_then(|_| run_with(other, own_audit)).is_some());
        let identity = |case: &Case| (case.config.plan.clone(), case.config.search.only_flow.clone());
        let mut tried: Vec<_> = self.schedule.cases[..self.done.tried].iter().map(identity).collect();
        let mut confirmed = |other: Case| {
            (!tried.contains(&identity(&other))).then(|| tried.push(identity(&other)))?;
            run_with(&other, own_audit)
                .and_then(|found| if audit == own_audit { Some(found) } else { run_with(&other, audit) })
        };
        let start = smaller.as_ref().unwrap_or(case);
        let found = start.milder(&self.schedule.graces).into_iter().find_map(&mut confirmed).or_else(|| {
            let kill = self.kills_before(start).find_map(&mut confirmed)?;
            kill.0.milder(&self.schedule.graces).into_iter().find_map(&mut confirmed).or(Some(kill))
        });
        found.or_else(|| run_with(&smaller?, audit))
    }

    /// Returns some kills within the work that a power loss follows. One of them may leave the same files.
    fn kills_before(&self, case: &Case) -> impl Iterator<Item = Case> {
        let loss = case.faults().find(|fault| matches!(fault.what, What::PowerLoss(_)));
        let is_kill = move |other: &&Case| {
            let hits = |fault: &PlannedFault| {
                stop_of(fault) == Stop::Kill && loss.is_some_and(|loss| loss.what.processes() == fault.what.processes())
            };
            other.crash.is_some() && other.work == case.work && other.faults().any(hits)
        };
        self.schedule.cases[..self.schedule.first_pass].iter().rev().filter(is_kill).take(KILLS_MAX).cloned()
    }
}

impl Case {
    /// Returns a case that still `fails`, but has fewer random faults or a smaller loss.
    fn shrunk(&self, fails: &mut dyn FnMut(&Self) -> bool) -> Option<Self> {
        let faults: Vec<PlannedFault> = self.faults().cloned().collect();
        let fewer = match (&self.crash, &faults[..]) {
            (Some(pending), [fault @ PlannedFault { what: What::PowerCycle(process, lost), .. }]) => {
                let losing = |operations: &[Vec<u32>]| {
                    let lost = merged(operations.iter().flatten().map(|part| *part..part + 1));
                    vec![PlannedFault { what: What::PowerCycle(process.clone(), lost), ..fault.clone() }]
                };
                losing(&ddmin(pending.by_operation(lost), &mut |some| fails(&self.with(&losing(some)))))
            }
            _ if self.part == Part::Random => {
                ddmin(faults.clone(), &mut |some| !some.is_empty() && fails(&self.with(some)))
            }
            _ => return None,
        };
        (fewer != faults).then(|| self.with(&fewer))
    }

    /// Returns the cases with a milder fault at the same spot, the mildest first.
    fn milder(&self, graces: &VecMap<String, Duration>) -> Vec<Self> {
        if let [deploy @ PlannedFault { what: What::Deploy(machines, _), .. }] = self.faults().collect::<Vec<_>>()[..] {
            let restarts = PlannedFault { what: What::Deploy(machines.clone(), Rollout::Unchanged), ..deploy.clone() };
            return vec![Self { condition: "the machines restart in turn".into(), ..self.with(&[restarts]) }];
        }
        let (Some(spot), Some(fault)) = (&self.spot, self.faults().next()) else { return vec![] };
        let Some(machine) = fault.what.processes().first().copied().cloned() else { return vec![] };
        let (mut when, mut kill) = (fault.when.clone(), (What::Kill(machine.clone()), Some(DOWNTIME)));
        if let (What::PowerCycle(_, lost), Some(pending)) = (&fault.what, &self.crash) {
            // The loss of the last changes leaves the same files as a kill before them.
            when = pending.first_loss(lost).map_or(when, When::At);
            kill = (What::PowerCycle(machine.clone(), Lost::new()), None);
        }
        let has_reply =
            matches!(&when, When::On(condition) if condition.pattern().is_some_and(|pattern| pattern.reply.is_some()));
        let lost_reply = spot.sender.clone().filter(|_| has_reply).map(|sender| (What::Disconnect(sender), None));
        // Nobody shuts down a server that has not started.
        let grace = graces.get(&machine).copied().filter(|_| self.part != Part::Startup);
        let shutdown = grace.map(|grace| (What::Shutdown(machine, grace), Some(grace + DOWNTIME)));
        let all = [lost_reply, shutdown, Some(kill)].into_iter().flatten();
        let faults = all.map(|(what, lasts)| PlannedFault { id: fault.id.clone(), when: when.clone(), what, lasts });
        faults.filter(|other| stop_of(other) < stop_of(fault)).map(|other| self.with(&[other])).collect()
    }

    /// Returns the case whose faults of the search are replaced by those with the same IDs, or else removed.
    fn with(&self, kept: &[PlannedFault]) -> Self {
        let replaced = |fault: &PlannedFault| {
            if fault.is_searched() {
                kept.iter().find(|kept| kept.id == fault.id).cloned()
            } else {
                Some(fault.clone())
            }
        };
        let mut case = self.clone();
        case.config.plan = self.config.plan.iter().flatten().filter_map(replaced).collect::<Vec<_>>().try_into().ok();
        if let (Some(spot), [only]) = (&self.spot, kept) {
            case.condition = spot.condition(&only.what);
        }
        case
    }
}
