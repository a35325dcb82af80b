//! [`Supervisor`]: starts a process again whose start a fault has interrupted, as an orchestrator does.
//!
//! It serves the start-up, and the start of a new release. *Must never* change a run before such a fault, or a deploy.

use std::rc::Weak;
use std::time::Duration;

use super::conditions::Conditions;
use super::last_words;
use super::remains::StartKind;
use crate::fault::Hit;
use crate::process::Readiness;
use crate::sim::{PlannedFaultInternals as _, Process, RunHooks, Sim};
use tumult_base::{Effect, Time, VecMap, VecSet};
use tumult_kernel::process::{Exit, Release, RestartPolicy, State};
use tumult_runtime::runtime::incidents::{Death, Manner};
use tumult_runtime::runtime::{Cause, Run, current};
use tumult_runtime::task::Until;

/// The time between two checks.
pub(super) const INTERVAL: Duration = Duration::from_millis(10);
/// The pause before each attempt. The last one outlasts most leases that an earlier incarnation may hold.
const PAUSES: [Duration; 3] = [Duration::from_secs(1), Duration::from_secs(5), Duration::from_secs(65)];

/// The conditions of the processes that are not ready.
type Waiting = VecMap<Process, Conditions>;

/// The interrupted starts of a run.
#[derive(Default)]
pub(in crate::sim) struct Supervisor {
    declared: VecMap<Process, Readiness>,
    /// Whether it waits for a start that a fault has interrupted, or that a deploy has begun.
    is_active: bool,
    starts: VecMap<Process, Start>,
    /// The start-up keeps its own conditions.
    new_releases: Waiting,
    /// The cue for the checks of the new releases.
    cue: Option<u32>,
    /// Whether a fault has interrupted the start of one.
    has_interrupted_release: bool,
    /// The incarnations whose end it has seen or expects, by the times of their starts.
    handled: VecSet<(Process, Time)>,
}

/// The attempts of one process to become ready.
struct Start {
    required: Readiness,
    /// The policy of the process, which applies again afterwards.
    policy: Option<RestartPolicy>,
    /// The start of the incarnation to which its conditions belong.
    since: Time,
    /// Number of attempts that have failed although no fault has disturbed them.
    failures: usize,
    restarts_at: Option<Time>,
}

impl Supervisor {
    /// Keeps the conditions of the processes, before any of them has held.
    pub(super) fn remember(&mut self, all: &Waiting) {
        self.declared = all.iter().map(|(process, conditions)| (*process, conditions.declared.clone())).collect();
    }

    pub(in crate::sim) const fn is_active(&self) -> bool {
        self.is_active
    }

    /// Returns whether a crash was a failed attempt to start, which the supervisor judges itself. A segfault is a bug anyway.
    pub(in crate::sim) fn has_handled(&self, death: &Death) -> bool {
        death.manner != Manner::Trap && self.handled.contains(&(death.process, death.since))
    }

    /// Begins its work if a fault that has just hit a request interrupts a start.
    pub(in crate::sim) fn notice(&mut self, run: &Run, hooks: &Weak<RunHooks>, hit: Hit<'_>) {
        let Hit { fault, sender, .. } = hit;
        if fault.is_of_startup() {
            let state = |process: &Process| run.world.borrow().processes.get(*process).state;
            let mut started = self.declared.clone();
            started.retain(|process, _| !matches!(state(process), State::Declared | State::Ended(Exit::Finished)));
            for (process, required) in started {
                self.add(run, process, required);
            }
            self.is_active = true;
        } else if self.is_starting_new_release(run, hit) {
            self.has_interrupted_release = true;
            self.watch_release(run, hooks, sender);
        }
    }

    /// Begins its work for a process that starts after the startup. Another release may print other lines.
    pub(in crate::sim) fn watch_release(&mut self, run: &Run, hooks: &Weak<RunHooks>, process: Process) {
        let required = Readiness { texts: vec![], ..self.declared.get(&process).cloned().unwrap_or_default() };
        if self.new_releases.is_empty() {
            self.plan_check(run, hooks);
        }
        if !self.new_releases.contains_key(&process) {
            let mut conditions = Conditions::of(&required);
            conditions.watch_output(run, process);
            // A fault may have killed it already.
            if run.world.borrow().processes.get(process).is_alive() {
                conditions.start_waiting(run, process);
            }
            self.new_releases.insert(process, conditions);
        }
        self.take_over(run, process, required);
    }

    pub(in crate::sim) fn expect_end(&mut self, run: &Run, process: Process) {
        self.handled.insert((process, incarnation(run, process).0));
    }

    /// Begins its work for a process that has just lost power during the start-up.
    pub(super) fn take_over(&mut self, run: &Run, process: Process, required: Readiness) {
        self.add(run, process, required);
        self.is_active = true;
    }

    fn is_starting_new_release(&self, run: &Run, Hit { sender, was_serving, .. }: Hit<'_>) -> bool {
        let is_starting = |declared: &Readiness| declared.finishes || !declared.ports.is_empty() && !was_serving;
        self.declared.get(&sender).is_some_and(is_starting)
            && run.world.borrow().processes.get(sender).release == Some(Release::New)
    }

    fn plan_check(&mut self, run: &Run, hooks: &Weak<RunHooks>) {
        let Some(registry) = hooks.upgrade() else { return };
        let hooks = Weak::clone(hooks);
        let cue = *self.cue.get_or_insert_with(|| registry.on_cue(move || check_new_releases(current(), &hooks)));
        let mut world = run.world.borrow_mut();
        let at = world.now() + INTERVAL;
        world.cue_at(at, cue);
    }

    /// Adds the processes of the start-up that have started since the fault, whose aftermath may reach them.
    pub(super) fn adopt(&mut self, run: &Run, waiting: &Waiting) {
        for (process, conditions) in waiting.iter() {
            if conditions.deadline.is_some() && !self.starts.contains_key(process) {
                self.add(run, *process, conditions.declared.clone());
            }
        }
    }

    fn add(&mut self, run: &Run, process: Process, required: Readiness) {
        allow_failure(run, process);
        let mut world = run.world.borrow_mut();
        let now = world.now();
        // The fault may have restarted the process already.
        let ended = world.processes.ended_incarnations().iter().rfind(|it| it.process == process);
        let hit = ended.filter(|it| it.end.is_some_and(|(at, _)| at == now)).map(|it| it.from);
        let cell = world.processes.get_mut(process);
        let (policy, since) = (cell.restart_policy.take(), hit.unwrap_or(cell.since));
        self.starts.get_or_insert(process, Start { required, policy, since, failures: 0, restarts_at: None });
    }

    /// Updates the `waiting` processes, restarts those that have ended, and fails the run if one cannot start. No fault has
    /// been active since `quiet_since`.
    pub(super) fn check(&mut self, run: &Run, waiting: &mut Waiting, quiet_since: Option<Time>) {
        for (&process, start) in self.starts.iter_mut() {
            let Err(why) = start.check(run, process, waiting, &mut self.handled, quiet_since) else { continue };
            let what =
                format!("{} cannot start again after the fault: {why}", run.world.borrow().processes.get(process).name);
            return run.fail(Cause::NotReady { what, said: last_words::of_unready(run, process) }, Some(process));
        }
    }

    /// Ends its work, because all processes are ready.
    pub(super) fn dismiss(&mut self, run: &Run) {
        self.is_active = false;
        for (process, start) in std::mem::take(&mut self.starts) {
            run.world.borrow_mut().processes.get_mut(process).restart_policy = start.policy;
        }
    }
}

impl Start {
    /// Checks one process. The error says why its last attempt has failed.
    fn check(
        &mut self,
        run: &Run,
        process: Process,
        waiting: &mut Waiting,
        handled: &mut VecSet<(Process, Time)>,
        quiet_since: Option<Time>,
    ) -> Result<(), String> {
        let now = run.world.borrow().now();
        if self.restarts_at.take_if(|at| *at <= now).is_some() {
            run.world.borrow_mut().apply(&Effect::Restart(process));
        }
        let (since, exit) = incarnation(run, process);
        if std::mem::replace(&mut self.since, since) != since {
            let conditions = self.renew(run, process, waiting);
            if exit.is_none() {
                conditions.start_waiting(run, process);
            }
        }
        if handled.contains(&(process, since)) {
            return Ok(());
        }
        let is_overdue = |unmet: &Conditions| quiet_since.is_some_and(|quiet| now >= quiet.max(since) + unmet.limit());
        let is_over = |unmet: &mut Conditions| {
            unmet.hold(run, process) || (exit.is_some() || is_overdue(unmet)) && unmet.waive(run, process)
        };
        if matches!(exit, None | Some(Exit::Finished)) && waiting.get_mut(&process).is_none_or(is_over) {
            waiting.remove(&process);
            return Ok(());
        }
        let Some(exit) = exit else {
            let unmet = &waiting[&process];
            return if is_overdue(unmet) { Err(unmet.describe(run, process)) } else { Ok(()) };
        };
        handled.insert((process, since));
        let conditions = self.renew(run, process, waiting);
        // A fault restarts the process that it has stopped.
        if quiet_since.is_some() || !matches!(exit, Exit::Killed | Exit::PowerLost) {
            self.failures += usize::from(quiet_since.is_some_and(|quiet| quiet <= since));
            let pause = PAUSES.get(self.failures).ok_or_else(|| conditions.describe(run, process))?;
            self.restarts_at = Some(now + *pause);
        }
        conditions.watch_output(run, process);
        allow_failure(run, process);
        Ok(())
    }

    /// Requires the conditions again, except for the functions that have been true.
    fn renew<'a>(&self, run: &Run, process: Process, waiting: &'a mut Waiting) -> &'a mut Conditions {
        let conditions = waiting.get_or_default(process);
        let (functions, deadline) = (std::mem::take(&mut conditions.functions), Some(run.world.borrow().now()));
        *conditions = Conditions { functions, deadline, ..Conditions::of(&self.required) };
        conditions
    }
}

/// Returns the start of the latest incarnation of a process, and how it has ended.
fn incarnation(run: &Run, process: Process) -> (Time, Option<Exit>) {
    let world = run.world.borrow();
    let cell = world.processes.get(process);
    (cell.since, if let State::Ended(exit) = cell.state { Some(exit) } else { None })
}

/// Lets an error or a panic end only the current attempt, unless the process is ready.
fn allow_failure(run: &Run, process: Process) {
    if let Some(watch) = &mut run.world.borrow_mut().processes.get_mut(process).output {
        watch.may_fail = true;
    }
}

fn check_new_releases(run: &Run, weak: &Weak<RunHooks>) {
    let Some(hooks) = weak.upgrade() else { return };
    let mut supervisor = hooks.supervisor.borrow_mut();
    let mut waiting = std::mem::take(&mut supervisor.new_releases);
    let (quiet_since, settled_since) =
        (hooks.injector.borrow().quiet_beside_operation(), hooks.injector.borrow().settled_since());
    supervisor.check(run, &mut waiting, quiet_since);
    // A fault without an end excuses every attempt, and the checks would keep the run from ending.
    let now = run.world.borrow().now();
    if waiting.is_empty()
        || quiet_since.is_none() && settled_since.is_some_and(|at| now >= at + PAUSES[PAUSES.len() - 1])
    {
        for (process, _) in waiting {
            run.world.borrow_mut().processes.get_mut(process).output = None;
        }
        supervisor.dismiss(run);
    } else {
        supervisor.new_releases = waiting;
        supervisor.plan_check(run, weak);
    }
}

impl Sim {
    /// Prolongs the run until each new release whose start was interrupted is ready, or has failed.
    pub(in crate::sim) fn await_new_releases(&mut self) {
        if self.is_interrupted() && !self.has_failed() {
            let hooks = std::rc::Rc::clone(&self.hooks);
            self.execute(Time::MAX, Until::Condition(&mut || !hooks.supervisor.borrow().is_active()));
        }
        let was_interrupted = self.hooks.supervisor.borrow().has_interrupted_release;
        self.read_remains(StartKind::Upgrade, was_interrupted);
    }
}
