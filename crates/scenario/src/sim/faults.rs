//! Methods of [`Sim`] that declare, draw, arm and heal faults, and report their outcome.
//!
//! The first letter of a fault's ID tells its origin: `f1` was declared, `g1` was drawn from a profile, `t1` is a
//! trigger of an experiment, `e1` was added by an exhaustive search, and `te1` is both. The times of triggers count from
//! the start of phase DURING. A search has added `se1` at a request of the start-up.
//!
//! Other faults are declared and drawn with times that count from the end of the start-up, but their plan has the
//! times of the trace. They still count from that end if a search moves it: by `se1`, or by the power cycle `e0`.

use std::time::Duration;

use super::startup::crashes::as_start_up_cycle;
use super::triggers::Triggers;
use super::{Process, Sim};
use crate::fault::{Budget, Fault, FaultKind, Moment, Outcome, Plan, PlannedFault, Profile, Style, When, moments};
use tumult_base::{Error, OrPanic, Time};
use tumult_runtime::runtime::Cause;

/// First letter of the IDs of faults declared before the run.
const DECLARED: char = 'f';
/// First letter of the IDs of drawn faults.
pub const DRAWN: char = 'g';
/// First letter of the IDs of faults declared while the run is paused.
const INJECTED: char = 'i';
/// First letter of the IDs of triggers of experiments.
const TRIGGER: char = 't';

/// The faults of a simulation.
#[derive(Debug, Default)]
pub(super) struct Faults {
    pub(super) declared: Plan,
    /// Number of faults declared while the run was paused.
    pub(super) injected: u32,
    pub(super) triggers: Triggers,
    pub(super) period: super::requests::Period,
    /// The clients whose timeout is known, each with that timeout.
    pub(super) timeouts: Vec<(u32, Duration)>,
    /// The arguments of [`Sim::focus`].
    pub(super) focus: Vec<String>,
    /// The result of the inspection, if the run has had one.
    pub(super) inspected: Option<String>,
    pub(super) profiles: Vec<(Profile, Duration)>,
    /// The arguments of [`Sim::spare`].
    pub(super) spared: Vec<Process>,
    /// The faults that the system claims to tolerate.
    pub(super) budget: Option<Budget>,
    /// Every fault that was armed, as planned.
    pub(super) plan: Plan,
    /// The IDs of the declared faults that an option has added.
    offered: Vec<String>,
    /// The number of the first trigger that was drawn, if the test draws triggers itself.
    pub(super) first_drawn_trigger: Option<usize>,
    /// The profile from which it has drawn them.
    pub(super) profile_of_triggers: Option<Profile>,
    /// Whether the test expects that some declared faults cannot be injected.
    pub(super) may_be_skipped: bool,
    /// The results of [`Profile::named_kinds`].
    pub(super) named_kinds: Vec<(FaultKind, u64)>,
}

/// The origin of a fault, which decides whether it must take effect.
#[derive(Clone, Copy, Debug)]
pub(super) enum Origin {
    /// The fault itself must take effect.
    Test,
    /// Some fault of this origin must take effect.
    Seed,
    /// A search or an option has added the fault, without knowing whether it applies.
    Tumult,
}

impl Faults {
    pub(super) fn origin(&self, fault @ PlannedFault { id, .. }: &PlannedFault) -> Origin {
        let trigger: Option<usize> = id.strip_prefix(TRIGGER).and_then(|number| number.parse().ok());
        if self.triggers.plan.is_some() || fault.is_searched() {
            // A shrunk plan may hit only in its pinned run. The failure mode judges it as a whole.
            Origin::Tumult
        } else if id.starts_with(DRAWN)
            || trigger.zip(self.first_drawn_trigger).is_some_and(|(number, first)| number >= first)
        {
            Origin::Seed
        } else if id.starts_with([DECLARED, INJECTED, TRIGGER]) && !self.offered.contains(id) {
            Origin::Test
        } else {
            Origin::Tumult
        }
    }

    pub(super) fn has_random(&self) -> bool {
        !self.profiles.is_empty() || self.first_drawn_trigger.is_some()
    }
}

impl Sim {
    /// Plans a fault for the time or the condition that it contains, see [`Fault::at`] and [`Fault::on`].
    ///
    /// Without either, the fault occurs at the start of the run, or at once if the run is paused after
    /// [`run_for`](Self::run_for) or [`run_until`](Self::run_until).
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use tumult_sim::{Fault, Sim, time::sleep};
    /// # let mut sim = Sim::new(1);
    /// # let server = sim.process("server", || async {});
    /// sim.fault(Fault::kill(server).at(Duration::from_secs(5)).lasting(Duration::from_millis(300)));
    /// # sim.run();
    /// ```
    ///
    /// # Panics
    /// Panics if the fault is invalid, if its time has passed, or if the run is over.
    #[track_caller]
    #[expect(clippy::needless_pass_by_value, reason = "a declaration reads better without `&`")]
    pub fn fault(&mut self, fault: Fault) {
        self.refuse_fault_beside_plan();
        if self.started { self.inject(&fault) } else { self.declare_fault(&fault) }
    }

    /// Declares a fault that need not take effect, for the end of the start-up.
    #[track_caller]
    pub(crate) fn offer_fault(&mut self, fault: &Fault) {
        self.declare_fault(fault);
        self.faults.offered.extend(self.faults.declared.iter().last().map(|planned| planned.id.clone()));
    }

    /// Adds a fault to those that are armed at the end of the start-up.
    #[track_caller]
    fn declare_fault(&mut self, fault: &Fault) {
        let id = format!("{DECLARED}{}", self.faults.declared.len() + 1);
        let fault = fault.planned(id, |p| self.name(p));
        self.faults.declared.push(fault).or_panic();
    }

    /// Arms a fault that is declared while the run is paused.
    #[track_caller]
    fn inject(&mut self, fault: &Fault) {
        assert!(!self.finished, "failed to plan a fault: the run is over; declare the fault before");
        self.faults.injected += 1;
        let id = format!("{INJECTED}{}", self.faults.injected);
        let now = self.now();
        let mut planned = fault.planned(id.clone(), |p| self.name(p));
        match &planned.when {
            _ if !fault.is_timed() => planned.when = When::At(now),
            When::At(at) => assert!(*at >= now, "failed to plan a fault for {at}: it is {now} already"),
            When::On(_) => assert!(
                !planned.is_of_startup(),
                "failed to plan a fault for the startup: it is over; declare the fault before the run"
            ),
        }
        // A replay uses the given plan, from which the fault may have been removed.
        let chosen = match self.given_plan() {
            Some(plan) => plan.iter().find(|f| f.id == id).cloned(),
            None => Some(planned),
        };
        self.arm(chosen.into_iter().collect(), Time::ZERO);
    }

    /// Generates faults from the seed according to `profile`, for the time from the start of the run until `horizon`.
    /// If the run has a [startup](Self::ready_on_port), this time begins at its end.
    ///
    /// Most of them begin just after an affected process has acted, such as between a write and its sync.
    ///
    /// # Panics
    /// Panics if the simulation has started.
    #[track_caller]
    pub fn draw_faults(&mut self, profile: Profile, horizon: Duration) {
        assert!(
            !self.started,
            "failed to add random faults: the simulation has started; call `draw_faults` before the run"
        );
        self.faults.named_kinds.extend(profile.named_kinds());
        self.faults.profiles.push((profile, horizon));
    }

    /// Returns all faults planned so far, declared and random. Most random faults wait until an affected process acts;
    /// after the run, the plan contains the times at which they occurred. The times of `t…` faults count from the start
    /// of phase DURING.
    pub fn plan(&self) -> &Plan {
        // The test now knows the future, so a run with another plan cannot continue from here.
        self.run.world.borrow_mut().core.trace.drop_tape();
        &self.faults.plan
    }

    /// Arms the declared and the drawn faults, or those of [`SimConfig::plan`](super::SimConfig::plan) instead.
    pub(super) fn arm_faults(&mut self) {
        if let Some(Err(error)) = self.faults.budget.as_ref().map(|budget| budget.check_names(&self.process_names())) {
            return self.run.fail(Cause::Setup { message: error.to_string() }, None);
        }
        let mut chosen = match self.given_plan() {
            Some(plan) => plan.iter().filter(|f| is_armed_first(f)).cloned().collect(),
            None => self.drawn_and_declared(),
        };
        chosen.retain(|fault| self.is_left_to_arm(fault));
        if self.config.search.budgeted
            && let Err(error) = self.check_budgets(&chosen)
        {
            return self.run.fail(Cause::Setup { message: error.to_string() }, None);
        }
        self.collect_crash_points();
        self.begin_period(false);
        let moments = self.moments(&chosen);
        let before = self.run.world.borrow().core.trace.hash();
        self.arm(chosen, if self.config.moves_start_up() { self.ready_at() } else { Time::ZERO });
        self.hooks.injector.borrow_mut().set_moments(moments);
        self.allow_other_plans(before);
    }

    /// Replaces the armed faults by those of the given plan, which differs only in their future.
    pub(super) fn replan(&mut self) {
        let plan: Vec<PlannedFault> =
            self.config.plan.iter().flatten().filter(|f| is_armed_first(f)).cloned().collect();
        let last = self.config.plan.iter().flatten().last();
        for fault in plan.iter().chain(last) {
            self.faults.plan.replace(fault);
        }
        let result = {
            let (mut injector, mut world) = (self.hooks.injector.borrow_mut(), self.run.world.borrow_mut());
            injector
                .replan(&mut world, &plan)
                .and_then(|()| last.map_or(Ok(()), |it| injector.replace_watching(&world, it)))
        };
        if let Err(error) = result {
            self.run.fail(Cause::Setup { message: error.to_string() }, None);
        }
    }

    /// Draws the moments of drawn faults. The faults of a given plan occur at the times that it contains.
    fn moments(&self, faults: &[PlannedFault]) -> Vec<Option<Moment>> {
        let horizon = self.faults.profiles.iter().map(|(_, horizon)| *horizon).min();
        let (style, key) = (&self.config.search.style, self.run.world.borrow().key.child("plan"));
        // The faults that a continuation has kept have waited already.
        let (kept_until, key) = match style {
            Style::Continued(_, redraw) => (Some(redraw.at), key.numbered(redraw.salt)),
            _ => (None, key),
        };
        let is_drawn = |fault: &PlannedFault| {
            fault.id.starts_with(DRAWN) && !matches!(fault.when, When::At(at) if Some(at) <= kept_until)
        };
        match horizon.filter(|_| self.given_plan().is_none() && !style.is_exact()) {
            Some(horizon) if style.waits() => moments(faults, is_drawn, self.ready_at() + horizon, &key),
            Some(_) => faults.iter().map(|fault| is_drawn(fault).then_some(Moment::Now)).collect(),
            None => vec![],
        }
    }

    /// Replaces the drawn faults of the plan by those that occurred.
    pub(super) fn settle_plan(&mut self) {
        for outcome in self.hooks.injector.borrow().outcomes().iter().filter(|o| o.fault.id.starts_with(DRAWN)) {
            self.faults.plan.replace(&outcome.fault);
        }
    }

    pub(super) fn process_names(&self) -> Vec<String> {
        self.processes().into_iter().map(|p| self.name(p)).collect()
    }

    /// Checks that the drawn faults among `chosen` keep the budgets of the profiles, and beside declared faults that of the run.
    fn check_budgets(&self, chosen: &[PlannedFault]) -> Result<(), Error> {
        let (names, budget) = (self.process_names(), self.complete_budget());
        let declared = chosen.iter().take_while(|fault| !fault.id.starts_with(DRAWN)).count();
        let exceeds = |n: usize| budget.as_ref().is_some_and(|it| !it.allows_beside(&chosen[..n], &chosen[n]));
        if declared > 0 && (declared..chosen.len()).any(exceeds) {
            return Err(Error::new(tumult_base::Kind::Config, "add a random fault to the declared ones"));
        }
        let drawn: Plan = chosen.iter().filter(|f| f.id.starts_with(DRAWN)).cloned().collect::<Vec<_>>().try_into()?;
        self.faults.profiles.iter().try_for_each(|(profile, _)| self.complete(profile).check_budget(&drawn, &names))
    }

    /// Adds the budget, the names and the zones of the simulation to a profile.
    pub(super) fn complete(&self, profile: &Profile) -> Profile {
        let spared = self.faults.spared.iter().map(|process| self.name(*process));
        let mut profile = spared.fold(self.with_zones(profile), Profile::spare);
        profile.upgradable = self.upgradable();
        self.with_names(match &self.faults.budget {
            Some(budget) => profile.within_budget(budget),
            None => profile,
        })
    }

    fn drawn_and_declared(&self) -> Vec<PlannedFault> {
        let names = self.process_names();
        let mut all: Vec<PlannedFault> = self.faults.declared.iter().cloned().collect();
        let startup = self.ready_at().since_start();
        let budget = self.complete_budget();
        let mut drawn = 0;
        for (n, (profile, horizon)) in self.faults.profiles.iter().enumerate() {
            let key = self.run.world.borrow().key.child("plan").numbered(n as u64);
            let profile = self.complete(profile);
            let plan = match &self.config.search.style {
                Style::Continued(parent, redraw) => {
                    let since_ready = |at: Time| Time::ZERO + at.saturating_since(self.ready_at());
                    let kept = parent.iter().filter(|f| f.id.starts_with(DRAWN)).map(|f| moved(f, since_ready));
                    if self.faults.profiles.len() > 1 {
                        // A plan does not say which profile a fault is from, so all faults stay.
                        all.extend(kept);
                        break;
                    }
                    let parent = (kept.collect(), since_ready(redraw.at));
                    profile.draw_continued(parent, &key.numbered(redraw.salt), &names, *horizon)
                }
                style => profile.draw_as(style, &key, &names, *horizon),
            };
            for fault in &plan.or_panic() {
                drawn += 1;
                let fault = PlannedFault { id: format!("{DRAWN}{drawn}"), ..fault.clone() };
                // The profile knows neither the declared faults nor those of other profiles.
                if budget.as_ref().is_none_or(|budget| budget.allows_beside(&all, &fault)) {
                    all.push(fault);
                }
            }
        }
        all.iter().map(|fault| moved(fault, |at| at + startup)).collect()
    }

    /// Arms the triggers of an experiment, or those of the given plan instead. Their times count from now.
    pub(crate) fn arm_triggers(&mut self, triggers: &[Fault]) {
        let mut chosen = match self.given_plan() {
            Some(plan) => plan.iter().filter(|f| f.id.starts_with(TRIGGER)).cloned().collect(),
            None => self.planned_triggers(triggers),
        };
        chosen.retain(|fault| self.is_left_to_arm(fault));
        self.begin_period(true);
        self.arm(chosen, self.now());
        if let Some(test) = self.startup.deferred.take() {
            self.run.world.borrow_mut().start(test);
        }
    }

    pub(super) fn planned_triggers(&self, triggers: &[Fault]) -> Vec<PlannedFault> {
        (1..).zip(triggers).map(|(n, f)| f.planned(format!("{TRIGGER}{n}"), |p| self.name(p))).collect()
    }

    /// Returns whether the run wants a fault, and has not armed it for its startup.
    fn is_left_to_arm(&self, fault: &PlannedFault) -> bool {
        let is_unwanted = self.config.search.skips_random_faults && matches!(self.faults.origin(fault), Origin::Seed);
        !is_unwanted && !self.faults.plan.get(&fault.id).is_some_and(PlannedFault::is_of_startup)
    }

    pub(super) fn arm(&mut self, faults: Vec<PlannedFault>, from: Time) {
        let mut armed = Plan::new();
        for fault in faults {
            let shifted = moved(&fault, |at| at + from.since_start());
            if let Err(error) = self.faults.plan.push(fault).and_then(|()| armed.push(shifted)) {
                return self.run.fail(Cause::Setup { message: error.to_string() }, None);
            }
        }
        self.hooks.injector.borrow_mut().loses_withheld_request = self.config.search.loses_withheld_request;
        let result = self.hooks.injector.borrow_mut().arm(&mut self.run.world.borrow_mut(), &armed);
        if let Err(error) = result {
            self.run.fail(Cause::Setup { message: error.to_string() }, None);
        }
    }

    /// Ends every active fault and cancels the pending ones. Some [may take longer](Self::is_lifting_faults).
    pub(crate) fn heal_faults(&mut self) {
        self.end_period();
        self.hooks.injector.borrow_mut().heal_all(&mut self.run.world.borrow_mut());
    }

    /// Returns whether a fault that should end still waits for its process to stop.
    pub(crate) fn is_lifting_faults(&self) -> bool {
        self.hooks.injector.borrow().is_lifting()
    }

    /// Runs until no such fault is left. Returns whether the run goes on.
    pub(super) fn await_lifted_faults(&mut self) -> bool {
        while self.is_lifting_faults() {
            if !self.advance_to(self.now() + Duration::from_millis(100)) {
                return false;
            }
        }
        true
    }

    /// Returns the outcome of each fault.
    pub(crate) fn fault_outcomes(&self) -> Vec<Outcome> {
        let mut injector = self.hooks.injector.borrow_mut();
        injector.settle(&mut self.run.world.borrow_mut());
        injector.outcomes().to_vec()
    }
}

/// The parts of [`PlannedFault`] that only tumult's own crates use.
#[doc(hidden)]
pub trait PlannedFaultInternals {
    /// Returns whether this is a trigger of an experiment, whose time counts from the start of phase DURING.
    fn is_trigger(&self) -> bool;
    /// Returns whether an exhaustive search has added it.
    fn is_searched(&self) -> bool;
    /// Returns whether it waits for a request of the start-up, and so is armed before that.
    fn is_of_startup(&self) -> bool;
}

impl PlannedFaultInternals for PlannedFault {
    fn is_trigger(&self) -> bool {
        self.id.starts_with(TRIGGER)
    }

    fn is_searched(&self) -> bool {
        let id = self.id.strip_prefix([TRIGGER, 's']).unwrap_or(&self.id);
        id.strip_prefix('e').is_some_and(|number| number.parse::<u32>().is_ok())
    }

    fn is_of_startup(&self) -> bool {
        self.when.pattern().is_some_and(|pattern| pattern.is_of_startup)
    }
}

/// Returns whether a fault is armed at the end of the start-up.
pub(super) fn is_armed_first(fault: &PlannedFault) -> bool {
    !fault.id.starts_with([TRIGGER, INJECTED]) && as_start_up_cycle(fault).is_none() && !fault.is_of_startup()
}

/// Returns a fault of a run that was ready at `ready_at`, for a plan in which a search disturbs the start-up.
pub fn since_start_up(fault: &PlannedFault, ready_at: Time) -> PlannedFault {
    moved(fault, |at| if is_armed_first(fault) { Time::ZERO + at.saturating_since(ready_at) } else { at })
}

/// Returns the fault at another time, unless it waits for a condition.
fn moved(fault: &PlannedFault, to: impl Fn(Time) -> Time) -> PlannedFault {
    match fault.when {
        When::At(at) => PlannedFault { when: When::At(to(at)), ..fault.clone() },
        When::On(_) => fault.clone(),
    }
}
