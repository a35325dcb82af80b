//! Compiles a planned fault into the effects that inject and heal it.

use std::time::Duration;

use super::{Between, PlannedFault, Rollout, When};
use crate::operator::Operation;
use crate::requests::Pattern;
use tumult_base::{
    DiskChange, DiskChangeInternals as _, Effect, Error, Kind, LinkChange, NameChange, NameId, OverlayId, ProcessId,
    ProcessSet, Reach, RuleId,
};
use tumult_kernel::process::Release;

/// A fault as effects on a [`World`](tumult_kernel::world::World).
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Compiled {
    pub(super) when: When<ProcessId>,
    /// The receiver and the words of the request that it waits for.
    pub(super) request: Option<(Option<ProcessId>, Pattern)>,
    /// The processes that the fault affects.
    pub(super) processes: ProcessSet,
    /// The change that precedes the effects of the injection.
    pub(super) action: Option<Action>,
    pub(super) inject: Vec<Effect>,
    /// Effects that follow the injection, each with its delay.
    pub(super) later: Vec<(Duration, Effect)>,
    /// The effects that undo the fault if no other fault is active. The injector restores earlier values if there are
    /// several.
    pub(super) heal: Vec<Effect>,
}

/// A change that is no effect on the world, because it concerns the programs of a process.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Action {
    /// Selects the release that the process runs from its next start on.
    Install(ProcessId, Release),
    /// Sends the signal with this number to one child whose command line contains `name`.
    SignalChild { machine: ProcessId, name: String, signal: i32 },
    /// Sends the stop signal of a machine to all of its children.
    ShutDownChildren(ProcessId),
    /// Hands the fault to an operator, which also ends it.
    Operate(Operation),
    /// Resets the connection of the request for which the fault has waited.
    Disconnect(ProcessId),
    /// Answers that request with an error.
    Reject(ProcessId),
    /// Holds back its reply until the fault is healed.
    Withhold(ProcessId),
    /// Drops the future that is at a suspension point.
    Cancel(ProcessId),
    /// Only names the call at which the [script](crate::races::Script) of the run stages a race.
    Race,
}

impl Compiled {
    /// Returns whether the fault stays active until it is healed.
    pub(super) fn needs_healing(&self) -> bool {
        !self.heal.is_empty() || matches!(self.action, Some(Action::Withhold(_))) || self.is_operation()
    }

    pub(super) const fn is_operation(&self) -> bool {
        matches!(self.action, Some(Action::Operate(_)))
    }

    /// Returns all effects of the fault until it is healed.
    pub(super) fn all(&self) -> impl Iterator<Item = &Effect> {
        self.inject.iter().chain(self.later.iter().map(|later| &later.1))
    }
}

/// The names that a plan can refer to.
#[derive(Clone, Debug, Default)]
pub(super) struct Known<'a> {
    /// The process names, ordered by ID.
    pub(super) processes: Vec<&'a str>,
    /// The processes that have a new release.
    pub(super) upgradable: ProcessSet,
    pub(super) rules: Vec<&'a str>,
    pub(super) names: Vec<&'a str>,
}

/// Compiles the fault with this number among all of the run. The IDs of its overlays start at `next_overlay`.
pub(super) fn compile(
    (number, fault): (usize, &PlannedFault),
    known: &Known<'_>,
    next_overlay: &mut u32,
) -> Result<Compiled, Error> {
    let mut unknown = None;
    let mut find_process = |name: &String| {
        ProcessId(find(fault, "process", &known.processes, name).unwrap_or_else(|error| {
            unknown.get_or_insert(error);
            u32::MAX
        }))
    };
    let (when, what) = (fault.when.map(&mut find_process), fault.what.map(&mut find_process));
    let request = fault.when.pattern().map(|pattern| (pattern.to.as_ref().map(find_process), pattern));
    if let Some(error) = unknown {
        return Err(error);
    }
    let number = number as u32;
    let mut builder =
        EffectBuilder { fault, known, number, next_overlay, action: None, inject: vec![], later: vec![], heal: vec![] };
    what.add_effects(&mut builder)?;
    let named = what.processes();
    let processes = if named.is_empty() { builder.all().collect() } else { named.into_iter().copied().collect() };
    let EffectBuilder { action, inject, later, heal, .. } = builder;
    Ok(Compiled { when, request, processes, action, inject, later, heal })
}

/// Returns the index of `name` in `names`. The error lists the known names.
fn find(fault: &PlannedFault, kind: &str, names: &[&str], name: &str) -> Result<u32, Error> {
    let at = names.iter().position(|n| *n == name);
    at.map(|n| n as u32).ok_or_else(|| {
        let known = match names {
            [] => format!("no {kind} is declared"),
            _ if names.len() <= 20 => format!("expected one of {}", names.join(", ")),
            _ => format!("expected one of {} and {} more", names[..20].join(", "), names.len() - 20),
        };
        Error::new(Kind::Plan, format!("compile the plan, `{fault}`: unknown {kind} `{name}`; {known}"))
    })
}

/// Collects the effects of one fault. See [`Compiled`] for the three lists.
pub(super) struct EffectBuilder<'a> {
    fault: &'a PlannedFault,
    known: &'a Known<'a>,
    /// The number of the fault among all of the run.
    pub(super) number: u32,
    next_overlay: &'a mut u32,
    pub(super) action: Option<Action>,
    pub(super) inject: Vec<Effect>,
    pub(super) later: Vec<(Duration, Effect)>,
    pub(super) heal: Vec<Effect>,
}

impl EffectBuilder<'_> {
    /// Adds an effect and its inverse.
    pub(super) fn pair(&mut self, inject: Effect, heal: Effect) {
        self.inject.push(inject);
        self.heal.push(heal);
    }

    /// Changes the disk of a process.
    pub(super) fn disk(&mut self, p: ProcessId, change: DiskChange) {
        let sound = change.sound();
        self.pair(Effect::Disk(p, change), Effect::Disk(p, sound));
    }

    /// Changes the lookups of a name. Fails if the name is not declared.
    pub(super) fn name(&mut self, name: &str, change: NameChange) -> Result<(), Error> {
        let id = NameId(find(self.fault, "name", &self.known.names, name)?);
        let sound = change.sound();
        self.pair(Effect::Name(id, change), Effect::Name(id, sound));
        Ok(())
    }

    /// Activates a rule. Fails if the rule is not declared.
    pub(super) fn rule(&mut self, name: &str) -> Result<(), Error> {
        let id = RuleId(find(self.fault, "rule", &self.known.rules, name)?);
        self.pair(Effect::Rule(id, true), Effect::Rule(id, false));
        Ok(())
    }

    fn require_new_release(&self, p: ProcessId) -> Result<(), Error> {
        if self.known.upgradable.contains(p) {
            return Ok(());
        }
        let (fault, name) = (self.fault, self.known.processes[p.index()]);
        let message = format!("compile the plan, `{fault}`: `{name}` has one release; call `sim.new_release` for it");
        Err(Error::new(Kind::Plan, message))
    }

    /// Deploys to these processes. Fails if one of them lacks the release.
    pub(super) fn deploy(&mut self, processes: &[ProcessId], rollout: Rollout) -> Result<(), Error> {
        if rollout != Rollout::Unchanged {
            processes.iter().try_for_each(|p| self.require_new_release(*p))?;
        }
        self.action = Some(Action::Operate(Operation::Deploy(processes.to_vec(), rollout)));
        Ok(())
    }

    /// Stops a process, and starts it with another release. Fails if it has only one.
    pub(super) fn install(&mut self, p: ProcessId, release: Release) -> Result<(), Error> {
        self.require_new_release(p)?;
        self.action = Some(Action::Install(p, release));
        match self.fault.lasts {
            Some(grace) => self.shut_down(p, grace),
            None => self.inject.extend([Effect::Kill(p), Effect::Restart(p)]),
        }
        Ok(())
    }

    /// Asks a process to exit. Healing starts it again, even if it has not exited yet.
    pub(super) fn shut_down(&mut self, p: ProcessId, grace: Duration) {
        self.inject.push(Effect::Shutdown(p, grace));
        self.heal.extend([Effect::Kill(p), Effect::Restart(p)]);
    }

    /// Sends the signal with this number to one child of a machine.
    pub(super) fn signal_child(&mut self, machine: ProcessId, name: &str, signal: u32) {
        self.action = Some(Action::SignalChild { machine, name: name.to_owned(), signal: signal as i32 });
    }

    fn all(&self) -> impl Iterator<Item = ProcessId> + use<> {
        (0..self.known.processes.len() as u32).map(ProcessId)
    }

    /// Cuts the links between the groups.
    pub(super) fn separate(&mut self, groups: &[Vec<ProcessId>]) {
        for (n, one) in groups.iter().enumerate() {
            for other in &groups[n + 1..] {
                self.overlay(one.iter().copied(), other.iter().copied(), true, LinkChange::Cut);
            }
        }
    }

    /// Changes all links of a process.
    pub(super) fn around(&mut self, p: ProcessId, change: LinkChange) {
        self.overlay([p], self.all().filter(move |other| *other != p), true, change);
    }

    /// Changes one link in both directions, or all links.
    pub(super) fn between(&mut self, between: &Between<ProcessId>, change: LinkChange) {
        match between {
            Between::Two(a, b) => self.overlay([*a], [*b], true, change),
            Between::Everyone => self.overlay(self.all(), self.all(), false, change),
        }
    }

    /// Changes the links from one set of processes to another.
    pub(super) fn overlay(
        &mut self,
        from: impl IntoIterator<Item = ProcessId>,
        to: impl IntoIterator<Item = ProcessId>,
        both_ways: bool,
        change: LinkChange,
    ) {
        let id = OverlayId(*self.next_overlay);
        *self.next_overlay += 1;
        let set = |processes: &mut dyn Iterator<Item = ProcessId>| -> ProcessSet { processes.collect() };
        let reach = Reach { from: set(&mut from.into_iter()), to: set(&mut to.into_iter()), both_ways };
        self.pair(Effect::Overlay { id, reach, change }, Effect::Lift(id));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tumult_base::ClockChange;

    const A: ProcessId = ProcessId(0);
    const B: ProcessId = ProcessId(1);
    const C: ProcessId = ProcessId(2);

    fn compiled(line: &str) -> Result<Compiled, Error> {
        let known = Known {
            processes: vec!["a", "b", "c"],
            rules: vec!["lose acks", "late votes"],
            names: vec!["db"],
            ..Known::default()
        };
        compile((0, &line.parse().unwrap()), &known, &mut 7)
    }

    fn effects(line: &str) -> (Vec<Effect>, Vec<Effect>) {
        let c = compiled(line).unwrap();
        (c.inject, c.heal)
    }

    fn reaches(effect: &Effect) -> Vec<(u32, u32)> {
        let Effect::Overlay { reach, .. } = effect else { panic!("{effect:?}") };
        let all = [A, B, C].into_iter().flat_map(|p| [A, B, C].map(|q| (p, q)));
        all.filter(|(p, q)| p != q && reach.covers(*p, *q)).map(|(p, q)| (p.0, q.0)).collect()
    }

    #[test]
    fn process_and_clock_faults_compile_to_an_effect_and_its_inverse() {
        assert_eq!(effects("f at 0s kill b"), (vec![Effect::Kill(B)], vec![Effect::Restart(B)]));
        assert_eq!(effects("f at 0s pause a"), (vec![Effect::Pause(A)], vec![Effect::Resume(A)]));
        assert_eq!(effects("f at 0s restart a"), (vec![Effect::Kill(A), Effect::Restart(A)], vec![]));
        let clock = |change| vec![Effect::Clock(C, change)];
        assert_eq!(
            effects("f at 0s clock c -800ms"),
            (clock(ClockChange::Step(-800_000_000)), clock(ClockChange::Step(800_000_000)))
        );
        assert_eq!(
            effects("f at 0s drift c +200ppm"),
            (clock(ClockChange::Drift(200_000)), clock(ClockChange::Drift(0)))
        );
        assert_eq!(
            effects("f at 0s disk-stall c"),
            (vec![Effect::Disk(C, DiskChange::Stall(true))], vec![Effect::Disk(C, DiskChange::Stall(false))])
        );
    }

    #[test]
    fn network_faults_compile_to_overlays_with_unique_ids() {
        let (inject, heal) = effects("f at 0s partition {a} | {b} | {c}");
        assert_eq!(heal, [7, 8, 9].map(|n| Effect::Lift(OverlayId(n))));
        assert_eq!(inject.iter().map(|e| reaches(e)[0]).collect::<Vec<_>>(), [(0, 1), (0, 2), (1, 2)]);
        assert_eq!(reaches(&effects("f at 0s partition {a} | {b,c}").0[0]), [(0, 1), (0, 2), (1, 0), (2, 0)]);
        assert_eq!(reaches(&effects("f at 0s partition {a} | {b}").0[0]), [(0, 1), (1, 0)], "c is unaffected");
        assert_eq!(reaches(&effects("f at 0s isolate b").0[0]), [(0, 1), (1, 0), (1, 2), (2, 1)]);
        assert_eq!(reaches(&effects("f at 0s cut c -> a").0[0]), [(2, 0)]);
        assert_eq!(reaches(&effects("f at 0s hold c <-> a").0[0]), [(0, 2), (2, 0)]);
        assert_eq!(reaches(&effects("f at 0s loss everyone 0.5").0[0]).len(), 6);
    }

    #[test]
    fn bridge_partitions_all_processes_except_one() {
        let (inject, heal) = effects("f at 0s bridge b {a} | {c}");
        assert_eq!((reaches(&inject[0]), heal.len()), (vec![(0, 2), (2, 0)], 1));
    }

    #[test]
    fn swizzle_holds_processes_in_turn_and_releases_them_in_the_second_order() {
        let made = compiled("f at 0s swizzle {a,b,c} back {b,c,a} every 1s").unwrap();
        let [first] = &made.inject[..] else { panic!("{made:?}") };
        assert_eq!(reaches(first), [(0, 1), (0, 2), (1, 0), (2, 0)]);
        let after: Vec<u64> = made.later.iter().map(|(after, _)| after.as_secs()).collect();
        assert_eq!(after, [1, 2, 3, 4, 5]);
        assert_eq!(reaches(&made.later[0].1), [(0, 1), (1, 0), (1, 2), (2, 1)]);
        let lifts: Vec<&Effect> = made.later[2..].iter().map(|(_, e)| e).collect();
        assert_eq!(lifts, [8, 9, 7].map(|n| Effect::Lift(OverlayId(n))).iter().collect::<Vec<_>>());
        assert_eq!(made.heal, [7, 8, 9].map(|n| Effect::Lift(OverlayId(n))));
    }

    #[test]
    fn rule_is_looked_up_by_name() {
        let rule = |on| vec![Effect::Rule(RuleId(1), on)];
        assert_eq!(effects("f at 0s rule \"late votes\""), (rule(true), rule(false)));
        let message = compiled("f1 at 0s rule \"late vote\"").unwrap_err().to_string();
        assert!(message.contains("unknown rule `late vote`; expected one of lose acks, late votes"), "{message}");
    }

    #[test]
    fn name_fault_compiles_to_a_change_and_its_inverse() {
        let name = |change| vec![Effect::Name(NameId(0), change)];
        let (stale, fresh) = (NameChange::Stale(true), NameChange::Stale(false));
        assert_eq!(effects("f at 0s stale-name db"), (name(stale), name(fresh)));
        let (instead, itself) = (NameChange::Instead(Some(vec![C, A])), NameChange::Instead(None));
        assert_eq!(effects("f at 0s name-change db {c,a}"), (name(instead), name(itself)));
        let message = compiled("f1 at 0s name-failure dbb timeout").unwrap_err().to_string();
        assert!(message.contains("unknown name `dbb`; expected one of db"), "{message}");
    }

    #[test]
    fn unknown_process_fails_listing_the_known_ones() {
        for line in ["f1 at 1s kill ghost", "f1 on point x by ghost kill a", "f1 at 1s partition {a} | {ghost}"] {
            let error = compiled(line).unwrap_err();
            assert!(error.is_plan());
            let message = error.to_string();
            let fault = line.parse::<PlannedFault>().unwrap().to_string();
            assert!(message.contains(&fault) && message.contains("unknown process `ghost`"), "{message}");
            assert!(message.contains("expected one of a, b, c"), "{message}");
        }
    }
}
