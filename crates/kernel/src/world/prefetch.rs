//! Loads the state that the next events need into the cache, in runs whose state does not fit into it. This exists only
//! for speed, and works on x86-64 only; `docs/contributing/benchmarks.md` has the cost of removing it.
//!
//! An event needs about ten pieces of memory, and most of them contain the address of the next one. While events are
//! applied, the processor waits for each piece. In the short loops of this module it waits for many at once. This *must
//! never* change the run.

use super::World;
use crate::net::Endpoint;
use crate::task::TaskId;
use crate::time::Pending;
use tumult_base::prefetch;

/// The number of events or tasks that are loaded together.
const BATCH: usize = 64;

/// The events and tasks that were loaded last.
#[derive(Debug, Default)]
pub(super) struct Prefetched {
    events: Vec<Pending>,
    /// The number of these events that have not been applied.
    left: usize,
    endpoints: Vec<Endpoint>,
    tasks: Vec<TaskId>,
    /// The number of ranked tasks at the last poll.
    ranked: usize,
}

impl World {
    /// Counts an event that is applied now, and loads the next ones if all that were loaded have been applied.
    #[inline(never)]
    pub(super) fn prefetch_events(&mut self) {
        let Self { prefetched: Prefetched { events, left, endpoints, tasks, .. }, core, net, processes, .. } = self;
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
        for packet in packets {
            net.prefetch_path(packet);
            processes.find(packet.to).inspect(|process| process.prefetch());
        }
        endpoints.clear();
        tasks.clear();
        for what in &*events {
            match *what {
                Pending::Deliver(slot) => endpoints.extend(net.endpoint(net.packets.get(slot))),
                Pending::Stream(end) => endpoints.push(Endpoint::Stream(end)),
                Pending::Timer(slot) => tasks.extend(core.timers.task_of(slot)),
                _ => {}
            }
        }
        for endpoint in &*endpoints {
            net.prefetch_endpoint(*endpoint);
        }
        tasks.extend(endpoints.iter().filter_map(|endpoint| net.only_reader(*endpoint)));
        core.tasks.prefetch(tasks);
        // If one instant wakes more tasks, they are loaded shortly before their polls.
        if tasks.len() <= BATCH {
            core.deferred.agenda.request_prefetch();
        }
    }

    /// Loads the next ready tasks from time to time, if they are many.
    pub(super) fn prefetch_ready_tasks(&mut self) {
        let ready = self.core.tasks.ranked();
        let is_new = std::mem::replace(&mut self.prefetched.ranked, ready.len()) != ready.len();
        if is_new && ready.len().is_multiple_of(BATCH) {
            self.prefetched.tasks.clear();
            self.prefetched.tasks.extend(ready.take(BATCH));
            self.core.tasks.prefetch(&self.prefetched.tasks);
            self.core.deferred.agenda.request_prefetch();
        }
    }

    /// Returns the tasks that were loaded last. The executor loads their futures.
    pub fn prefetched_tasks(&self) -> &[TaskId] {
        &self.prefetched.tasks
    }
}
