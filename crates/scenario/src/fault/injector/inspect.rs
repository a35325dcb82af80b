//! Reads the state of the world that an effect concerns.

use super::Injector;
use crate::fault::compile::Action;
use tumult_base::{ClockChange, Effect, ProcessSet};
use tumult_kernel::process::{Exit, State};
use tumult_kernel::world::World;

/// Whether a fault with this effect takes effect by its injection alone.
pub(super) fn is_met_at_once(effect: &Effect) -> bool {
    matches!(
        effect,
        Effect::Kill(_)
            | Effect::PowerLoss(_)
            | Effect::PowerCycle(..)
            | Effect::Shutdown(..)
            | Effect::Signal(..)
            | Effect::ResetStreams(_)
    )
}

/// Returns how often the changed clock, disk, rule, name or resource has been used so far; `None` for effects without
/// such a counter.
pub(super) fn uses(world: &mut World, effect: &Effect) -> Option<u64> {
    Some(match effect {
        Effect::Clock(p, ClockChange::Drift(_)) => world.processes.get(*p).clock.uses(),
        Effect::Clock(p, _) => world.processes.get(*p).clock.wall_reads(),
        Effect::Rule(rule, _) => world.net.rules.hits(*rule),
        Effect::Name(name, change) => world.net.directory.hit_count(*name, change),
        Effect::StealCpu(p, _) => world.machines.cpu(*p).hit_count(),
        Effect::PressMemory(p, _) => world.machines.memory(*p).hit_count(),
        Effect::Disk(p, change) => world.disks.hit_count(*p, change),
        Effect::Descriptors(p, _) => world.processes.get(*p).descriptors.refused(),
        Effect::SlowThreads(p, _) => world.processes.get(*p).slow_threads.as_ref().map_or(0, |slow| slow.stalls),
        Effect::Load(p, _) => world.processes.get(*p).load_reads.into(),
        _ => return None,
    })
}

/// Returns the effect that restores the current value of a setting.
pub(super) fn restoring_effect(world: &mut World, effect: &Effect) -> Effect {
    match effect {
        Effect::Clock(p, ClockChange::Drift(_)) => {
            Effect::Clock(*p, ClockChange::Drift(world.processes.get(*p).clock.drift()))
        }
        Effect::Disk(p, change) => {
            // `apply` returns the previous value, so the change is applied and reverted at once. This has no side
            // effects.
            let disk = world.disks.get_mut(*p);
            let before = disk.apply(change.clone());
            disk.apply(before.clone());
            Effect::Disk(*p, before)
        }
        Effect::StealCpu(p, _) => Effect::StealCpu(*p, world.machines.cpu(*p).stolen_by(*p)),
        Effect::PressMemory(p, _) => Effect::PressMemory(*p, world.machines.memory(*p).pressed_by(*p)),
        Effect::Descriptors(p, _) => Effect::Descriptors(*p, world.processes.get(*p).descriptors.limit()),
        Effect::SlowThreads(p, _) => Effect::SlowThreads(*p, world.processes.get(*p).longest_stall()),
        Effect::Load(p, _) => Effect::Load(*p, world.processes.get(*p).load_factor),
        // Only faults change names.
        Effect::Name(name, change) => Effect::Name(*name, change.sound()),
        other => other.clone(),
    }
}

/// Returns why an effect on a process is impossible.
pub(super) fn obstacle(world: &World, effect: &Effect) -> Option<String> {
    let (Effect::Kill(p)
    | Effect::PowerLoss(p)
    | Effect::PowerCycle(p, _)
    | Effect::Pause(p)
    | Effect::Shutdown(p, _)
    | Effect::Signal(p, _)) = effect
    else {
        return None;
    };
    let process = world.processes.get(*p);
    let is = match process.state {
        State::Declared => "has not been started yet",
        State::Ended(Exit::Finished) => "has finished",
        State::Ended(Exit::Killed) => "has been killed already",
        State::Ended(Exit::PowerLost) => "has lost power already",
        State::Ended(Exit::Panicked) => "has panicked",
        State::Ended(Exit::OutOfMemory) => "has been killed for want of memory already",
        State::Ended(Exit::Exited(_)) => "has exited",
        State::Ended(Exit::Aborted) => "has aborted",
        State::Paused => "is paused already",
        State::Running => "has been asked to end already",
    };
    Some(format!("{} {is}", process.name))
}

impl Injector {
    /// Whether an active fault has affected anything.
    pub(super) fn has_taken_effect(&self, world: &mut World, n: usize) -> bool {
        let armed = &self.faults[n];
        armed.compiled.all().any(|effect| match effect {
            Effect::Overlay { id, .. } => world.net.overlay_hits(*id).is_some_and(|hits| hits > 0),
            Effect::Pause(p) => {
                let process = world.processes.get(*p);
                process.state == State::Paused && world.core.tasks.any_queued(process.tasks)
            }
            _ => uses(world, effect).is_some_and(|uses| uses > armed.uses),
        })
    }

    /// Whether a fault affects a process of `core` itself, and not only links.
    pub(super) fn affects_process_of(&self, n: usize, core: &ProcessSet) -> bool {
        matches!(self.faults[n].compiled.action, Some(Action::Withhold(sender) | Action::Disconnect(sender)) if core.contains(sender))
            || self.faults[n].compiled.all().any(|effect| match effect {
                Effect::Overlay { .. } | Effect::Lift(_) => false,
                // Rules may decide about any packet, and any process may look up a name.
                Effect::Rule(..) | Effect::Name(..) => true,
                Effect::Kill(p)
                | Effect::PowerLoss(p)
                | Effect::Restart(p)
                | Effect::Pause(p)
                | Effect::Resume(p)
                | Effect::Shutdown(p, _)
                | Effect::Signal(p, _)
                | Effect::Clock(p, _)
                | Effect::Disk(p, _)
                | Effect::StealCpu(p, _)
                | Effect::PressMemory(p, _)
                | Effect::Revive(p)
                | Effect::ResetStreams(p)
                | Effect::SlowThreads(p, _)
                | Effect::Load(p, _)
                | Effect::PowerCycle(p, _)
                | Effect::Descriptors(p, _) => core.contains(*p),
            })
    }
}
