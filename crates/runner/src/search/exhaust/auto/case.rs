//! [`Case`]: one run that a search proposes.

use std::sync::Arc;

use super::{Aim, Spot};
use crate::search::exhaust::requests::SHORT;
use crate::search::findings::{Finding, Part, Stop};
use crate::search::token::Token;
use tumult_kernel::disk::PendingParts;
use tumult_scenario::fault::{PlannedFault, Rival, What};
use tumult_scenario::sim::{FaultSite, PlannedFaultInternals as _, START_UP_CYCLE, SimConfig};

/// The work of a case whose faults are aimed at none.
pub(super) const ANY_WORK: &str = "any work";

#[derive(Clone, Debug)]
pub(in crate::search::exhaust) struct Case {
    pub(super) part: Part,
    /// The request of a client, or the start or the background work of a machine, that its fault disturbs.
    pub(super) work: String,
    /// Its fault, in words that follow "if".
    pub(super) condition: String,
    /// Equal for the faults that disturb their work in a similar way.
    pub(super) likeness: String,
    pub(in crate::search::exhaust) config: SimConfig,
    /// At a crash point, the parts that its disk may lose.
    pub(super) crash: Option<Arc<PendingParts>>,
    /// Set if a milder fault can take the place of its own.
    pub(super) spot: Option<Spot>,
    /// Set if it is a candidate for the first pass.
    pub(super) aim: Option<Aim>,
    pub(super) is_in_first_pass: bool,
}

impl Case {
    pub(in crate::search::exhaust) fn new(part: Part, work: String, condition: String, config: SimConfig) -> Self {
        let likeness = config
            .plan
            .iter()
            .flatten()
            .last()
            .map_or_default(|fault| format!("{} {:?}", fault.what.kind(), stop_of(fault)));
        let mut case = Self {
            part,
            work,
            condition,
            likeness,
            config,
            crash: None,
            spot: None,
            aim: None,
            is_in_first_pass: false,
        };
        if case.faults().any(|fault| fault.is_of_startup() || fault.id == START_UP_CYCLE) {
            case.part = Part::Startup;
        }
        let (part, work) = (case.part.name().to_owned(), case.work.clone());
        case.config.search.site = Some(FaultSite { part, work, follows_rewrite: false });
        case
    }

    /// Gives it the two facts by which it is chosen for the first pass, and ordered within the second.
    pub(in crate::search::exhaust) fn ranked_by(self, aim: Option<Aim>, likeness: String) -> Self {
        Self { likeness, aim, ..self }
    }

    pub(in crate::search::exhaust) fn at(self, spot: Spot) -> Self {
        Self { spot: Some(spot), ..self }
    }

    /// Says that its fault follows that of an `earlier` case, so that no milder one can replace both.
    pub(in crate::search::exhaust) fn following(mut self, earlier: &Self) -> Self {
        self.aim.iter_mut().for_each(|aim| _ = aim.data.insert(earlier.condition.clone()));
        Self { condition: format!("{}, and then {}", earlier.condition, self.condition), spot: None, ..self }
    }

    /// Keeps it out of the first pass.
    pub(in crate::search::exhaust) fn without_aim(self) -> Self {
        Self { aim: None, ..self }
    }

    /// Returns the case of a token, based on `config`, the settings of the search.
    pub(super) fn of_token(token: &Token, config: &SimConfig) -> Self {
        let config = token.settings(config).expect("its plan was checked");
        Self {
            part: Part::Pins,
            work: ANY_WORK.into(),
            condition: "the pinned run is repeated".into(),
            likeness: String::new(),
            config,
            crash: None,
            spot: None,
            aim: None,
            is_in_first_pass: true,
        }
    }

    pub(super) fn of_finding(finding: &Finding, config: &SimConfig) -> Self {
        let case = Self::of_token(&finding.token.parse().expect("this search has made the token"), config);
        let work = finding.key.work.clone().unwrap_or(case.work);
        Self { part: finding.part, work, condition: finding.condition.clone(), ..case }
    }

    /// Returns the faults that the search has added.
    pub(super) fn faults(&self) -> impl Iterator<Item = &PlannedFault> {
        self.config.plan.iter().flatten().filter(|fault| fault.is_searched())
    }

    /// Estimates its real time with its references, in that of a race. The weights are rough estimates. They only
    /// order the cases, and scale the estimate of the remaining time.
    pub(super) fn cost(&self) -> u32 {
        /// The cost of starting one machine, and the factor by which a long fault prolongs the workload.
        const START: u32 = 10;
        const LONG_FAULT: u32 = 4;
        let workload = match (self.part, &self.config.search.only_flow) {
            (Part::Races, _) => 1,
            (_, Some(_)) => 3,
            (_, None) => 8,
        };
        let is_long = self.faults().any(|fault| fault.lasts > Some(SHORT));
        let stops = self.faults().filter(|fault| stop_of(fault) != Stop::None).count() as u32;
        let adds_instance = self.faults().any(|fault| matches!(fault.what, What::Race(_, Rival::Instance, _)));
        let deployed =
            |fault: &PlannedFault| if let What::Deploy(machines, _) = &fault.what { machines.len() as u32 } else { 0 };
        let starts = stops
            + self.faults().map(deployed).sum::<u32>()
            + u32::from(self.part == Part::Startup)
            + u32::from(adds_instance);
        workload * if is_long { LONG_FAULT } else { 1 } + START * starts
    }

    /// Returns whether its fault disturbs no other work.
    pub(super) fn is_aimed(&self) -> bool {
        use What::{Cancel, Disconnect, Race, Reject, Reset, Withhold};
        self.faults()
            .any(|it| matches!(it.what, Cancel(_) | Disconnect(_) | Race(..) | Reject(_) | Reset(_) | Withhold(_)))
    }
}

pub(super) fn stop_of(fault: &PlannedFault) -> Stop {
    match &fault.what {
        What::PowerCycle(_, lost) if lost.is_empty() => Stop::Kill,
        what => what.kind().into(),
    }
}
