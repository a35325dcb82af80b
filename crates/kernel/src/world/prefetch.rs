//! Loads the state that the next events need into the cache, in runs whose state does not fit into it.
//!
//! An event needs about ten pieces of memory, and most tell where the next one is. While events are applied, the processor
//! waits for each piece. In the short loops of this module it waits for many at once. This *must never* change the run.

use super::World;
use crate::task::TaskId;
use crate::time::Pending;
use tumult_base::prefetch;

/// The number of events or tasks that are loaded together.
const BATCH: usize = 64;

/// The events and tasks that were loaded last.
#[derive(Debug, Default)]
pub(super) struct Ahead {
    events: Vec<Pending>,
    /// The number of these events that have not been applied.
    left: usize,
    tasks: Vec<TaskId>,
    /// The number of ranked tasks at the last poll.
    ranked: usize,
}

impl World {
    /// Counts an event that is applied now, and loads the next ones if all that were loaded have been applied.
    #[inline(never)]
    pub(super) fn load_events(&mut self) {
        let Self { ahead: Ahead { events, left, tasks, .. }, core, net, processes, .. } = self;
        if *left > 0 {
            *left -= 1;
            return;
        }
        events.clear();
        events.extend(core.queue.coming(BATCH).map(|entry| entry.what));
        *left = events.len();
        let slots = events.iter().filter_map(|what| if let Pending::Deliver(slot) = what { Some(*slot) } else { None });
        let packets = slots.map(|slot| net.packets.get(slot));
        packets.clone().for_each(prefetch);
        for packet in packets.clone() {
            net.load_path(packet);
            processes.find(packet.to).inspect(|process| process.load());
        }
        for what in &*events {
            match *what {
                Pending::Deliver(slot) => _ = net.readers(net.packets.get(slot)),
                Pending::Stream(end) => net.tcp.load(end),
                _ => {}
            }
        }
        tasks.clear();
        tasks.extend(events.iter().filter_map(|what| match *what {
            Pending::Timer(slot) => core.timers.task_of(slot),
            Pending::Deliver(slot) => net.readers(net.packets.get(slot))?.only(),
            _ => None,
        }));
        core.tasks.load(tasks);
        // If one instant wakes more, they are loaded shortly before their polls.
        if tasks.len() <= BATCH {
            core.deferred.agenda.load();
        }
    }

    /// Loads the next ready tasks from time to time, if they are many.
    pub(super) fn load_ready_tasks(&mut self) {
        let ready = self.core.tasks.ranked();
        let is_new = std::mem::replace(&mut self.ahead.ranked, ready.len()) != ready.len();
        if is_new && ready.len().is_multiple_of(BATCH) {
            self.ahead.tasks.clear();
            self.ahead.tasks.extend(ready.take(BATCH));
            self.core.tasks.load(&self.ahead.tasks);
            self.core.deferred.agenda.load();
        }
    }

    /// Returns the tasks that were loaded last. The executor loads their futures.
    pub fn tasks_ahead(&self) -> &[TaskId] {
        &self.ahead.tasks
    }
}
