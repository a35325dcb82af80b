//! Judges whether the system recovers: waits for the end of the faults or heals a core, then runs until each requirement
//! holds or its time is over.

use super::Sim;
use crate::fault::{Outcome, PlannedFault, Quorum};
use crate::invariant::{Requirement, Window};
use tumult_base::{OrderBy, ProcessId, ProcessSet, Time};
use tumult_kernel::process::{Exit, State};
use tumult_runtime::runtime::{Cause, Stuck};
use tumult_runtime::task::{Stop, Until, run_until};

/// The processes of a healed core, with their names.
type Core = Vec<(ProcessId, String)>;

/// A requirement that does not hold yet.
#[derive(Debug)]
pub(super) struct OpenRequirement {
    requirement: Requirement,
    window: Window,
    /// The activity until the middle of the window.
    activity: Option<Activity>,
}

/// The activity of the run so far.
#[derive(Debug)]
struct Activity {
    /// Number of times that the tasks of each process were polled.
    polls: Vec<u64>,
    packets: u64,
}

impl Sim {
    /// Runs until all requirements of [`recovers`](Self::recovers) and similar methods are decided. Returns whether the
    /// run goes on.
    pub(super) fn judge_recovery(&mut self) -> bool {
        let requirements = std::mem::take(&mut self.liveness.requirements);
        let heals_core = self.liveness.heals_core_at.map(|at| at + self.ready_at().since_start());
        self.liveness.was_required = !requirements.is_empty();
        if let Some(flaw) = self.liveness_flaw(&requirements) {
            self.run.fail(Cause::Setup { message: flaw }, None);
        }
        if self.run.failed.get() || requirements.is_empty() {
            return !self.run.failed.get();
        }
        let mut requirements = requirements;
        let core = match heals_core.map(|at| self.heal_core_at(at)) {
            Some(None) => return false,
            Some(core) => core,
            None => None,
        };
        // Faults that wait for a point in the code can begin at any time. The time to recover then starts again.
        loop {
            let Some(since) = self.end_of_faults(core.is_some()) else { return false };
            let open = self.open_requirements(requirements, since, core.as_ref());
            match self.judge(open, Time::MAX, core.as_ref()) {
                Some(left) if left.is_empty() => return core.is_none() && self.has_clients(),
                Some(left) => requirements = left.into_iter().map(|open| open.requirement).collect(),
                None => return false,
            }
        }
    }

    /// Does a part of the same for an experiment, up to `limit`. The time to recover begins when its last fault is over, which
    /// POST guarantees.
    pub(crate) fn judge_recovery_until(&mut self, limit: Time) {
        if !self.liveness.requirements.is_empty() {
            let hooks = std::rc::Rc::clone(&self.hooks);
            let mut are_over =
                || hooks.injector.borrow().outcomes().iter().all(|it| it.healed_at.is_some() || it.skipped.is_some());
            if are_over() || self.execute(limit, Until::Condition(&mut are_over)) == Stop::Done {
                let all = std::mem::take(&mut self.liveness.requirements);
                (self.liveness.open, self.liveness.was_required) =
                    (self.open_requirements(all, self.now(), None), true);
            }
        }
        let open = std::mem::take(&mut self.liveness.open);
        if !open.is_empty() {
            self.liveness.open = self.judge(open, limit, None).unwrap_or_default();
        }
    }

    /// Returns why the phases of an experiment cannot judge the requirements.
    pub(crate) fn liveness_flaw_in_phases(&self) -> Option<String> {
        let requirements = Some(&self.liveness.requirements).filter(|all| !all.is_empty())?;
        if self.liveness.heals_core_at.is_some() {
            return Some(
                "cannot heal only a core, because POST heals all faults: call `run` in a test or a failure mode".into(),
            );
        }
        self.liveness_flaw(requirements)
    }

    /// Returns why the requirements cannot be judged.
    fn liveness_flaw(&self, requirements: &[Requirement]) -> Option<String> {
        let names = self.process_names();
        if let Some(unknown) = self.liveness.replicas.iter().find(|name| !names.contains(name)) {
            return Some(format!("unknown replica `{unknown}`: expected one of {}", names.join(", ")));
        }
        self.liveness.heals_core_at?;
        let quorums = self.faults.budget.as_ref().map_or(0, |budget| budget.quorums().len());
        if quorums == 0 {
            return Some(
                "cannot heal a core: no quorum is declared; call `sim.budget(Budget::new().quorum([…]))`".into(),
            );
        }
        requirements.is_empty().then(|| {
            "the core has nothing to do after it is healed: call `sim.progresses(…)` or `sim.recovers(…)`".into()
        })
    }

    /// Runs until no fault is due to begin or end, and returns the time at which the system must begin to recover.
    fn end_of_faults(&mut self, core_is_healed: bool) -> Option<Time> {
        if !core_is_healed {
            let hooks = std::rc::Rc::clone(&self.hooks);
            let settled = &mut || hooks.injector.borrow().settled_since().is_some();
            if !self.advance(Until::Condition(settled)) {
                return None;
            }
        }
        Some(self.now())
    }

    /// Starts the time to recover.
    fn open_requirements(&self, all: Vec<Requirement>, since: Time, core: Option<&Core>) -> Vec<OpenRequirement> {
        let trigger = self.fault_outcomes().iter().filter_map(|o| o.injected_at).min();
        let names: Option<Vec<String>> = core.map(|core| core.iter().map(|(_, name)| name.clone()).collect());
        let window = |within| Window { trigger, since, until: since + within, core: names.clone() };
        let open = |requirement: Requirement| OpenRequirement {
            window: window(requirement.within),
            requirement,
            activity: None,
        };
        all.into_iter().map(open).collect()
    }

    /// Runs until all requirements hold. Returns those that are still open at `limit` or when another fault has begun, and
    /// `None` if the run is over.
    fn judge(
        &mut self,
        mut open: Vec<OpenRequirement>,
        limit: Time,
        core: Option<&Core>,
    ) -> Option<Vec<OpenRequirement>> {
        let settled = self.hooks.injector.borrow().settled_since();
        let (run, hooks) = (std::rc::Rc::clone(&self.run), std::rc::Rc::clone(&self.hooks));
        while !open.is_empty() {
            let next = open.iter().map(OpenRequirement::due).fold(limit, Time::min);
            let changed = || core.is_none() && hooks.injector.borrow().settled_since() != settled;
            let mut decided = || {
                let now = run.world.borrow().now();
                open.retain_mut(|open| !(open.requirement.holds)(&open.window, now));
                open.is_empty() || changed()
            };
            match run_until(&run, next, Until::Condition(&mut decided)) {
                Stop::Failed => return None,
                Stop::Done => break,
                Stop::Empty => run.world.borrow_mut().idle_until(next),
                Stop::Reached => {}
            }
            let activity = || Activity::of(&run.world.borrow());
            run.outside_any_process(|| open.retain_mut(|open| !open.holds_when_due(next, activity)));
            if let Some(late) = open.iter().find(|open| open.window.until <= next) {
                self.not_recovered(late, core);
                return None;
            }
            if next == limit {
                break;
            }
        }
        Some(open)
    }

    /// Fails the run, unless faults that never end break a declared quorum.
    fn not_recovered(&mut self, open: &OpenRequirement, core: Option<&Core>) {
        let active: Vec<PlannedFault> =
            self.fault_outcomes().into_iter().filter(Outcome::is_active).map(|o| o.fault).collect();
        if core.is_none()
            && let Some(budget) = self.complete_budget()
            && let Some(excess) = budget.exceeded(&active.iter().collect::<Vec<_>>())
        {
            self.liveness.excused = Some(format!("from {} on {excess}", open.window.since));
            return;
        }
        let states = self.liveness.states.lines();
        let timeline = open.requirement.load.as_ref().map_or_default(|load| load.timeline(&open.window));
        let world = self.run.world.borrow();
        let (before, now) = (open.activity.as_ref(), Activity::of(&world));
        let polls =
            |p: ProcessId| now.polls[p.index()] - before.map_or(0, |b| b.polls.get(p.index()).copied().unwrap_or(0));
        let concerned = world.processes.iter().filter(|(_, p)| open.window.concerns(&p.name));
        let mut busy: Vec<(u64, &str)> = concerned.map(|(p, cell)| (polls(p), &*cell.name)).collect();
        busy.retain(|(polls, _)| *polls > 0);
        busy.order_by(|(polls, _)| std::cmp::Reverse(*polls));
        let (stuck, why) = (open.requirement.why)(&open.window);
        let how = stuck.unwrap_or(if busy.is_empty() { Stuck::Deadlock } else { Stuck::Livelock });
        let ended = match core {
            Some(core) => {
                let names: Vec<&str> = core.iter().map(|(_, name)| &**name).collect();
                format!("{{{}}} were healed", names.join(","))
            }
            None => "the faults ended".into(),
        };
        let half = open.requirement.within / 2;
        let activity = if how == Stuck::Metastable {
            String::new()
        } else if busy.is_empty() {
            format!("; nothing happened in the last {half:?}")
        } else {
            let packets = now.packets - before.map_or(0, |b| b.packets);
            let shown: Vec<String> = busy.iter().take(5).map(|(polls, name)| format!("{name} {polls} times")).collect();
            format!("; in the last {half:?}, {packets} packets were sent, and tasks ran: {}", shown.join(", "))
        };
        let faults: Vec<String> = active.iter().map(|f| format!("{} {}", f.id, f.what)).collect();
        let active = if faults.is_empty() { String::new() } else { format!("; still active: {}", faults.join(", ")) };
        let (within, since) = (open.requirement.within, open.window.since);
        let what = format!("{why} {within:?} after {ended} at {since}{activity}{active}{timeline}{states}");
        let site = open.requirement.site.clone();
        drop(world);
        self.run.fail(Cause::NotRecovered { how, what, site }, None);
    }

    /// Runs until `at` and heals a core. Returns `None` if the run is over: it has failed, or too few members of a quorum
    /// can be repaired.
    fn heal_core_at(&mut self, at: Time) -> Option<Core> {
        if at > self.now() && !self.advance_to(at) {
            return None;
        }
        match self.choose_core() {
            Ok(core) => {
                let members: ProcessSet = core.iter().map(|(p, _)| *p).collect();
                self.end_period();
                self.hooks.injector.borrow_mut().heal_core(&mut self.run.world.borrow_mut(), &members);
                self.await_lifted_faults().then_some(core)
            }
            Err(lost) => {
                self.liveness.excused = Some(lost);
                None
            }
        }
    }

    /// Chooses a quorum of each declared group, and adds all processes that belong to none.
    fn choose_core(&self) -> Result<Core, String> {
        let budget = self.faults.budget.as_ref().expect("a quorum is declared");
        let key = self.run.world.borrow().key.child("core");
        let mut core: Core = vec![];
        for (n, quorum) in (0..).zip(budget.quorums()) {
            let mut members: Vec<ProcessId> = quorum.members().iter().map(|name| self.process_named(name)).collect();
            // The order does not depend on the faults, so that a shrunk plan leaves the same core if possible.
            key.numbered(n).stream().shuffle(&mut members);
            let lost: Vec<String> = members.iter().filter_map(|p| self.loss_of(*p)).collect();
            members.retain(|p| self.loss_of(*p).is_none());
            if members.len() < quorum.size() {
                return Err(lost_for_good(quorum, &lost));
            }
            core.extend(members.into_iter().take(quorum.size()).map(|p| (p, self.name(p))));
        }
        let in_quorum = |name: &String| budget.quorums().iter().any(|quorum| quorum.members().contains(name));
        let others = self.processes().into_iter().map(|p| (p, self.name(p)));
        core.extend(others.filter(|(_, name)| !in_quorum(name)));
        core.order();
        core.dedup();
        Ok(core)
    }

    /// Returns why a member of a quorum cannot be repaired.
    fn loss_of(&self, process: ProcessId) -> Option<String> {
        let name = self.name(process);
        match self.state(process) {
            State::Declared => return Some(format!("{name} has not been started")),
            State::Ended(Exit::Finished) => return Some(format!("{name} has finished")),
            _ => {}
        }
        let intact = self.faults.budget.as_ref().is_some_and(|budget| budget.has_copies_by_block(&name));
        let damaged = !intact && !self.disk_damage(process).is_empty();
        damaged.then(|| format!("{name} has lost data of its disk"))
    }
}

fn lost_for_good(quorum: &Quorum, lost: &[String]) -> String {
    let (members, size) = (quorum.members().join(","), quorum.size());
    format!("the quorum of {size} among {{{members}}} is lost for good: {}", lost.join(", "))
}

impl OpenRequirement {
    /// Returns the next time at which the requirement must be looked at.
    fn due(&self) -> Time {
        if self.activity.is_none() { self.window.half() } else { self.window.until }
    }

    /// Whether the requirement holds at `now`, if it is due.
    fn holds_when_due(&mut self, now: Time, activity: impl Fn() -> Activity) -> bool {
        if self.due() > now {
            return false;
        }
        self.activity.get_or_insert_with(activity);
        (self.requirement.holds)(&self.window, now)
    }
}

impl Activity {
    fn of(world: &tumult_kernel::world::World) -> Self {
        Self { polls: world.processes.iter().map(|(_, p)| p.polls).collect(), packets: world.net.sent }
    }
}
