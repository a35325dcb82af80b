//! Decisions that override those of the seed: explicitly chosen ones, and a branch that continues a run with other
//! random keys.

use super::World;
use crate::net::chosen::DrawSelection;
use crate::process::Process;
use crate::time::Pending;
use crate::trace::TraceHash;
use tumult_base::{Branch, Choices, ChoicesInternals as _, Drawn, Time, VariedChoices as _};

/// A branch that is never taken: no run has `u64::MAX` events.
pub(super) const NO_BRANCH: Branch = Branch { event: u64::MAX, salt: 0 };

impl World {
    /// Applies `choices`. Call it once, before the run starts and after all processes that `choices` names are
    /// declared.
    ///
    /// # Errors
    /// Returns the first name that belongs to no process.
    pub fn choose(&mut self, choices: &Choices) -> Result<(), String> {
        self.choose_draws(choices)?;
        self.plan_branch(choices.branch);
        // The run does not wait for absent client processes.
        let is_absent = |process: &Process| choices.absent.iter().any(|name| *name == *process.name);
        self.clients_left -= self.processes.iter().filter(|(_, p)| p.is_client && is_absent(p)).count();
        Ok(())
    }

    /// Applies the `choices` about messages, sites and the order of tasks from now on, unless the run has branched.
    ///
    /// # Errors
    /// Same as for [`choose`](Self::choose).
    pub fn choose_draws(&mut self, choices: &Choices) -> Result<(), String> {
        if let Some(unknown) = choices.names().find(|name| self.processes.named(name).is_none()) {
            return Err(unknown.to_owned());
        }
        if self.branched {
            return Ok(());
        }
        let id = |name: &str| self.processes.named(name).expect("checked above");
        let messages =
            choices.messages.as_ref().map(|those| those.iter().map(|m| (id(&m.from), id(&m.to), m.number)).collect());
        if messages.is_some() || choices.edges || choices.latency != Drawn::Always {
            let (latency, edges) = (choices.latency, choices.edges);
            self.net.choose(Some(DrawSelection { messages, latency, edges }));
        }
        self.sites.chosen = choices.allowed_hits().cloned();
        if choices.schedule != Drawn::Always {
            self.core.tasks.draw_order(choices.schedule.at(self.core.now));
        }
        if let Drawn::Within(from, until) = choices.schedule {
            self.core.queue.push(from.max(self.core.now), Pending::DrawnOrder);
            self.core.queue.push(until.max(self.core.now), Pending::FixedOrder);
        }
        Ok(())
    }

    /// Sets the branch that the run will take.
    pub fn plan_branch(&mut self, branch: Option<Branch>) {
        self.branch = branch.unwrap_or(NO_BRANCH);
        self.core.deferred.agenda.await_branch(branch.is_some());
    }

    /// Lets a cue come up at another time, as if it had been scheduled for that one.
    pub fn move_cue(&mut self, cue: u32, to: Time) {
        self.core.queue.reschedule(Pending::Cue(cue), to);
    }

    /// Allows the trace to rewrite the events since its hash was `start`.
    pub fn start_tape(&mut self, start: TraceHash) {
        self.core.trace.start_tape(start);
        self.update_observes_polls();
    }

    /// Returns whether the test has drawn a random number outside any process.
    pub fn has_test_drawn(&self) -> bool {
        self.setup.clone().bits() != self.key.child("setup").stream().bits()
    }

    /// Replaces the random keys of everything that is drawn after this event. Values that were drawn before stay: the
    /// fault plan, the workload, and packets in flight. Decisions that were fixed by `choices` are drawn from now on,
    /// so that each salt shows one possible continuation of the run.
    #[cold]
    pub(super) fn take_branch(&mut self) {
        let salt = self.branch.salt;
        self.plan_branch(None);
        self.branched = true;
        self.net.choose(None);
        self.sites.chosen = None;
        self.core.tasks.draw_order(true);
        self.replace_keys(salt);
    }

    /// Replaces the random keys of everything that is drawn from now on.
    pub fn replace_keys(&mut self, salt: u64) {
        self.key = self.key.numbered(salt);
        self.setup = self.key.child("setup").stream();
        self.core.tasks.branch(salt);
        self.processes.branch(salt);
        self.net.branch(salt);
        self.disks.branch(salt);
        self.sites.branch(salt);
    }
}
