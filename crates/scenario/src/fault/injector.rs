//! The injector: arms plans in a world, injects faults when they are due, heals them, and records the outcomes.

mod inspect;
mod lifting;
mod operations;
mod programs;
mod replan;
mod requests;
mod shutdowns;

pub(crate) use lifting::LIFTED;
pub(crate) use replan::replaceable_before;
pub(crate) use requests::Hit;

use super::compile::{Action, Compiled, Known, compile};
use super::layers::{self, Layers};
use super::moment::Moment;
use super::outcome::Step;
use super::{Outcome, OutcomeInternals as _, Plan, PlannedFault, What, When};
use crate::audit::Shutdown;
use crate::requests::Log;
use inspect::{is_met_at_once, obstacle, restoring_effect, uses};
use tumult_base::{Effect, Error, Incarnation, LinkChange, ProcessId, Time, VecMap};
use tumult_kernel::trace::{Kind, NO_EVENT};
use tumult_kernel::world::World;

/// Bit that marks the injector's cues. Cues without it belong to other components.
const INJECTOR_CUE: u32 = 1 << 31;
/// Bit that marks a cue to heal a fault.
const HEAL_CUE: u32 = 1 << 30;
/// Bit that marks a cue for a later step of a fault.
const STEP_CUE: u32 = 1 << 29;
/// Bit that marks a cue to heal a lifted fault, if its process has ended.
const LIFT_CUE: u32 = 1 << 28;
/// The cue that follows a write to a connection, while a fault waits for a request.
const WRITE_CUE: u32 = u32::MAX;

/// Injects the faults of plans into a world and records the outcome of each.
#[derive(Debug, Default)]
pub(crate) struct Injector {
    faults: Vec<Armed>,
    /// The injected faults that have not taken effect yet, by index, in ascending order.
    unmet: Vec<usize>,
    /// The later steps of injected faults: the index of the fault, and of its entry in [`Compiled::later`].
    steps: Vec<(usize, usize)>,
    /// A fault of a child or a future that is due, and the event of the point that it has waited for.
    due_in_program: Option<(usize, Option<u32>)>,
    layers: Layers,
    log: Log,
    watches: Vec<requests::Watch>,
    /// A fault that has just hit a request, and [`Hit::was_serving`].
    last_hit: Option<(usize, bool)>,
    /// The shutdowns of a search, by the indexes of their faults.
    shutdowns: VecMap<usize, Shutdown>,
    next_overlay: u32,
    outcomes: Vec<Outcome>,
    /// Number of active faults, and the end of the last one.
    active: usize,
    quiet_at: Time,
    /// Number of begins and ends of faults that are planned for a certain time, and the time of the last one so far.
    planned: usize,
    changed_at: Time,
    /// Whether the faults stay as they are until the end of the run.
    frozen: bool,
    /// Whether a `withhold` of a search also keeps the request from its server.
    pub(crate) loses_withheld_request: bool,
}

#[derive(Debug)]
struct Armed {
    compiled: Compiled,
    /// The incarnation of each process when it was killed or paused. Healing does not affect a later incarnation.
    incarnations: Vec<(ProcessId, Incarnation)>,
    /// The usage counter of the changed clock or disk, from before the injection.
    uses: u64,
    /// The trace event that causes the fault's effects: first its planning, then its injection.
    event: u32,
    /// When the fault begins, if it was drawn.
    moment: Option<Moment>,
    /// The index of the request that has made it due.
    request: Option<usize>,
    /// If it was lifted while its process was stopping: the time at which it is healed at the latest.
    lifted_until: Option<Time>,
}

impl Injector {
    /// Whether a cue belongs to the injector.
    pub(crate) fn owns(cue: u32) -> bool {
        cue & INJECTOR_CUE != 0
    }

    /// Arms a plan. Several plans can be armed, also during the run. Faults whose time has passed occur immediately.
    ///
    /// # Errors
    /// If the plan contains an unknown process, rule or name. Then no fault of the plan is armed.
    pub(crate) fn arm(&mut self, world: &mut World, plan: &Plan) -> Result<(), Error> {
        let mut next_overlay = self.next_overlay;
        let compiled = {
            let known = known(world);
            let numbered = (self.faults.len()..).zip(plan.iter());
            numbered.map(|f| compile_to_arm(f, &known, &mut next_overlay)).collect::<Result<Vec<_>, _>>()?
        };
        self.next_overlay = next_overlay;
        for (fault, compiled) in plan.iter().zip(compiled) {
            let n = self.faults.len();
            let cue = INJECTOR_CUE | n as u32;
            let waits_for_request = compiled.request.is_some();
            match &compiled.when {
                _ if waits_for_request => self.watch(world, n),
                // Faults that are due immediately occur before any other event.
                When::At(at) if *at <= world.now() => world.cue_now(cue),
                When::At(at) => world.cue_at(*at, cue),
                When::On(c) => world.watch(c.by, &c.point, c.nth, cue),
            }
            self.planned += usize::from(matches!(compiled.when, When::At(_)));
            self.faults.push(Armed {
                compiled,
                incarnations: vec![],
                uses: 0,
                event: NO_EVENT,
                moment: None,
                request: None,
                lifted_until: None,
            });
            self.outcomes.push(Outcome::planned(fault.clone()));
            if !waits_for_request {
                self.faults[n].event = world.core.trace.next_event();
                note(world, n, Step::Planned, &fault.to_string());
            }
        }
        Ok(())
    }

    /// Sets the moments of the faults that were armed last.
    pub(crate) fn set_moments(&mut self, moments: Vec<Option<Moment>>) {
        for (fault, moment) in self.faults.iter_mut().rev().zip(moments.into_iter().rev()) {
            fault.moment = moment;
        }
    }

    /// Handles a cue. Returns `false` if it does not belong to the injector.
    pub(crate) fn cue(&mut self, world: &mut World, cue: u32) -> bool {
        if cue == WRITE_CUE {
            self.read_requests(world);
            return true;
        }
        let n = (cue & !(INJECTOR_CUE | HEAL_CUE | STEP_CUE | LIFT_CUE)) as usize;
        let known = if cue & STEP_CUE == 0 { self.faults.len() } else { self.steps.len() };
        if !Self::owns(cue) || n >= known {
            return false;
        }
        if self.frozen && cue & LIFT_CUE == 0 {
            return true;
        }
        // The effects of this cue may hide those of another fault.
        self.settle(world);
        match cue & (HEAL_CUE | STEP_CUE | LIFT_CUE) {
            0 => self.inject(world, n),
            HEAL_CUE => self.heal(world, n),
            LIFT_CUE => self.heal_once_stopped(world, n),
            _ => self.step(world, n),
        }
        true
    }

    /// Returns the outcome of each fault, in the order of arming. Call [`settle`](Self::settle) first.
    pub(crate) fn outcomes(&self) -> &[Outcome] {
        &self.outcomes
    }

    /// Returns the time since which no fault is active (the start, if there was none yet); `None` while a fault is
    /// active.
    pub(crate) fn quiet_since(&self) -> Option<Time> {
        (self.active == 0).then_some(self.quiet_at)
    }

    /// Returns the time since which the faults no longer change: the last begin or end of a fault so far, or `None` if
    /// another one is planned. Faults that wait for a point in the code count only once they occur.
    pub(crate) fn settled_since(&self) -> Option<Time> {
        (self.planned == 0).then_some(self.changed_at)
    }

    /// Records which active faults have taken effect by now.
    pub(crate) fn settle(&mut self, world: &mut World) {
        let mut unmet = std::mem::take(&mut self.unmet);
        unmet.retain(|&n| {
            let outcome = &self.outcomes[n];
            // The message that an overlay loses may be sent long after the injection.
            let loses = |effect: &Effect| matches!(effect, Effect::Overlay { change: LinkChange::LoseMessage(_), .. });
            if !outcome.is_active() && !self.faults[n].compiled.inject.iter().any(loses) {
                return false;
            }
            let is_met = self.has_taken_effect(world, n);
            if is_met {
                self.outcomes[n].met_at = Some(world.now());
                let event = self.faults[n].event;
                caused_by(world, event, |world| note(world, n, Step::Met, &self.outcomes[n].fault.id));
            }
            !is_met
        });
        self.unmet = unmet;
    }

    fn inject(&mut self, world: &mut World, n: usize) {
        if self.outcomes[n].injected_at.is_some() || self.outcomes[n].skipped.is_some() {
            return;
        }
        if self.faults[n].request.is_some() {
            self.plan_late(world, n);
        }
        if let Some(moment) = self.faults[n].moment.take() {
            self.spare_open_descriptors(world, n);
            if let Moment::Act { nth, until } = moment
                && !self.leaves_locks(world, n)
            {
                let cue = INJECTOR_CUE | n as u32;
                world.await_act(self.faults[n].compiled.processes.clone(), nth, cue);
                self.outcomes[n].fault.when = When::At(until);
                return world.cue_at(until, cue);
            }
        }
        // A fault that waited for a moment is due earlier than at the latest time.
        if let When::At(at) = &mut self.outcomes[n].fault.when {
            *at = (*at).min(world.now());
        }
        // For a fault that waits for a point, reaching the point is a second cause.
        let reached = matches!(self.faults[n].compiled.when, When::On(_)).then_some(world.core.trace.current_cause());
        caused_by(world, self.faults[n].event, |world| self.inject_now(world, n, reached));
    }

    /// Returns whether the fault ends a process whose locks would stay locked. While it acts, it probably holds some, and
    /// then it could never start again.
    fn leaves_locks(&self, world: &World, n: usize) -> bool {
        self.faults[n].compiled.inject.iter().any(|effect| match effect {
            Effect::Kill(p)
            | Effect::PowerLoss(p)
            | Effect::PowerCycle(p, _)
            | Effect::Shutdown(p, _)
            | Effect::Signal(p, _) => world.processes.get(*p).leaves_locks,
            _ => false,
        })
    }

    /// Adds the number of open descriptors to a drawn limit; for a process that is down, the most that it had. Otherwise
    /// most programs could not even start again.
    fn spare_open_descriptors(&mut self, world: &World, n: usize) {
        if let What::DescriptorLimit(_, planned) = &mut self.outcomes[n].fault.what
            && let [Effect::Descriptors(p, limit)] = &mut self.faults[n].compiled.inject[..]
        {
            let process = world.processes.get(*p);
            *limit += if process.is_alive() { process.descriptors.count() } else { process.descriptors.most() };
            *planned = *limit;
        }
    }

    fn inject_now(&mut self, world: &mut World, n: usize, reached: Option<u32>) {
        let mut done = false;
        match self.faults[n].compiled.action {
            Some(Action::Disconnect(sender)) => {
                let result = self.disconnect(world, n, sender);
                return self.record_action(world, n, reached, result);
            }
            Some(Action::Withhold(sender)) => {
                let result = self.withhold(world, n, sender);
                return self.record_action(world, n, reached, result);
            }
            Some(Action::Reject(sender)) => {
                let result = self.reject(world, n, sender);
                return self.record_action(world, n, reached, result);
            }
            Some(Action::SignalChild { .. } | Action::Cancel(_) | Action::Race | Action::Operate(_)) => {
                self.due_in_program = Some((n, reached));
                return;
            }
            Some(Action::Install(process, release)) => {
                let process = world.processes.get_mut(process);
                if process.release.replace(release) == Some(release) {
                    let why = format!("{} has this release already", process.name);
                    return self.skip(world, n, why);
                }
                done = true;
            }
            Some(Action::ShutDownChildren(_)) => self.due_in_program = Some((n, reached)),
            None => {}
        }
        let effects = self.faults[n].compiled.inject.clone();
        let why_not = effects.first().and_then(|e| obstacle(world, e));
        self.record_state_before(world, n, &effects);
        for effect in &effects {
            let base = restoring_effect(world, effect);
            // If another fault already holds a setting, both faults hold it, even if they set the same value.
            let applied = world.apply(effect) || self.layers.holds(effect);
            if applied {
                self.layers.push(n, effect, || base);
            }
            done |= applied;
        }
        if !done {
            return self.skip(world, n, why_not.unwrap_or_else(|| "it could have no effect as things were".into()));
        }
        self.record_injection(world, n, reached, "");
        self.begin_shutdown(world, n);
    }

    /// Notes the `result` of an action: its detail, or why it is skipped.
    fn record_action(&mut self, world: &mut World, n: usize, reached: Option<u32>, result: Result<String, &str>) {
        match result {
            Ok(detail) => self.record_injection(world, n, reached, &detail),
            Err(why) => self.skip(world, n, why.to_owned()),
        }
    }

    /// Notes that a fault has begun, and plans its later steps and its end. `detail` follows its text in the trace.
    fn record_injection(&mut self, world: &mut World, n: usize, reached: Option<u32>, detail: &str) {
        for (k, (after, _)) in self.faults[n].compiled.later.iter().enumerate() {
            world.cue_at(world.now() + *after, INJECTOR_CUE | STEP_CUE | self.steps.len() as u32);
            self.steps.push((n, k));
        }
        let outcome = &mut self.outcomes[n];
        outcome.injected_at = Some(world.now());
        self.faults[n].event = world.core.trace.next_event();
        note(world, n, Step::Injected, &format!("{} {}{detail}", outcome.fault.id, outcome.fault.what));
        if let Some(reached) = reached {
            world.core.trace.add_cause_of(self.faults[n].event, reached);
        }
        self.changed_at = world.now();
        self.planned -= usize::from(matches!(outcome.fault.when, When::At(_)));
        if let Some(lasts) = outcome.fault.lasts {
            self.planned += 1;
            world.cue_at(world.now() + lasts, INJECTOR_CUE | HEAL_CUE | n as u32);
        } else if !self.faults[n].compiled.needs_healing() {
            outcome.healed_at = Some(world.now());
            self.quiet_at = world.now();
        }
        self.active += usize::from(outcome.is_active());
        let Compiled { inject, action, .. } = &self.faults[n].compiled;
        if action.is_some() || inject.iter().any(is_met_at_once) {
            self.outcomes[n].met_at = Some(world.now());
            note(world, n, Step::Met, &self.outcomes[n].fault.id);
        } else {
            self.unmet.insert(self.unmet.partition_point(|other| *other < n), n);
        }
    }

    /// Applies a later step of a fault, unless the fault was healed before. The last step ends a fault without a
    /// duration.
    fn step(&mut self, world: &mut World, step: usize) {
        let (n, k) = self.steps[step];
        if !self.outcomes[n].is_active() {
            return;
        }
        let later = &self.faults[n].compiled.later;
        caused_by(world, self.faults[n].event, |world| world.apply(&later[k].1));
        if k + 1 == later.len() && self.outcomes[n].fault.lasts.is_none() {
            self.heal(world, n);
        }
    }

    fn skip(&mut self, world: &mut World, n: usize, why: String) {
        let fault = &self.outcomes[n].fault;
        let event = self.faults[n].event;
        caused_by(world, event, |world| note(world, n, Step::Skipped, &format!("{} {}: {why}", fault.id, fault.what)));
        self.planned -= usize::from(matches!(fault.when, When::At(_)));
        self.outcomes[n].skipped = Some(why);
    }

    fn heal(&mut self, world: &mut World, n: usize) {
        if self.outcomes[n].is_active() {
            caused_by(world, self.faults[n].event, |world| self.heal_now(world, n));
        }
    }

    fn heal_now(&mut self, world: &mut World, n: usize) {
        self.release_reply(world, n);
        self.end_shutdown(world, n);
        let effects = self.faults[n].compiled.heal.clone();
        for effect in &effects {
            if layers::setting(effect).is_some() {
                if let Some(effect) = self.layers.lift(n, effect) {
                    world.apply(&effect);
                }
                continue;
            }
            if let Effect::Kill(p) | Effect::Restart(p) | Effect::Resume(p) = effect
                && self.faults[n]
                    .incarnations
                    .iter()
                    .any(|(q, incarnation)| q == p && *incarnation != world.processes.get(*p).incarnation)
            {
                // The process has started again since. Its state now belongs to another fault.
                continue;
            }
            world.apply(effect);
        }
        let outcome = &mut self.outcomes[n];
        outcome.healed_at = Some(world.now());
        self.active -= 1;
        self.planned -= usize::from(outcome.fault.lasts.is_some());
        (self.quiet_at, self.changed_at) = (world.now(), world.now());
        note(world, n, Step::Healed, &format!("{} {}", outcome.fault.id, outcome.fault.what));
    }

    fn record_state_before(&mut self, world: &mut World, n: usize, effects: &[Effect]) {
        let armed = &mut self.faults[n];
        for effect in effects {
            match effect {
                Effect::Kill(p)
                | Effect::PowerLoss(p)
                | Effect::Pause(p)
                | Effect::Shutdown(p, _)
                | Effect::Signal(p, _) => {
                    armed.incarnations.push((*p, world.processes.get(*p).incarnation));
                }
                _ => armed.uses = uses(world, effect).unwrap_or(armed.uses),
            }
        }
    }
}

/// Compiles a fault. One that waits for a request takes no numbers of overlays yet.
fn compile_to_arm(fault: (usize, &PlannedFault), known: &Known<'_>, next_overlay: &mut u32) -> Result<Compiled, Error> {
    let mut next = *next_overlay;
    let compiled = compile(fault, known, &mut next)?;
    if compiled.request.is_none() {
        *next_overlay = next;
    }
    Ok(compiled)
}

/// Returns the names that a plan can use.
fn known(world: &World) -> Known<'_> {
    Known {
        processes: world.processes.iter().map(|(_, p)| &*p.name).collect(),
        upgradable: world.processes.iter().filter(|(_, p)| p.release.is_some()).map(|(id, _)| id).collect(),
        rules: world.net.rules.names().collect(),
        names: world.net.directory.names().collect(),
    }
}

/// Runs `f` with `event` as the cause of everything that it does, then restores the current cause.
fn caused_by<R>(world: &mut World, event: u32, f: impl FnOnce(&mut World) -> R) -> R {
    let step = world.core.trace.current_cause();
    world.core.set_cause(event);
    let result = f(world);
    world.core.set_cause(step);
    result
}

/// Writes a step of fault `n` to the trace.
fn note(world: &mut World, n: usize, step: Step, text: &str) {
    let now = world.now();
    world.core.trace.note(now, Kind::Fault, n as u64, step as u64, text.as_bytes());
}
