//! Heartbeats: workers report that they are alive, and the queue assigns no jobs to workers without recent heartbeats.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

use tumult_sim::Process;
use tumult_sim::net::rpc::Client;
use tumult_sim::process::note;
use tumult_sim::time::{Instant, now, sleep};

use super::super::Observers;
use super::super::messages::{PORT, QueueReply, QueueRequest};
use super::{Control, Heartbeats};

/// The port for control traffic that has a separate channel.
pub(in super::super) const CONTROL_PORT: u16 = 7001;

impl Control {
    /// Returns the port to which control traffic is sent.
    pub(in super::super) fn port(self) -> u16 {
        if self == Self::Separate { CONTROL_PORT } else { PORT }
    }
}

/// Sends heartbeats for as long as the worker's process runs.
pub(in super::super) async fn beat(
    worker: String,
    queue: Process,
    control: Control,
    every: Duration,
) -> io::Result<()> {
    let queue = Client::<QueueRequest, QueueReply>::connect((queue, control.port())).await?;
    loop {
        let answer = queue.call(&QueueRequest::Heartbeat { worker: worker.clone() }, every);
        // A late or lost answer does not matter: the next heartbeat follows.
        let _ = answer.await;
        sleep(every).await;
    }
}

/// The workers that the queue has heard from, each with the time of the last heartbeat and whether it counts as alive.
pub(in super::super) struct Members {
    heartbeats: Option<Heartbeats>,
    heard: RefCell<BTreeMap<String, (Instant, bool)>>,
    seen: Observers,
}

impl Members {
    pub(in super::super) fn new(heartbeats: Option<Heartbeats>, seen: Observers) -> Self {
        Self { heartbeats, heard: RefCell::default(), seen }
    }

    /// Records a heartbeat.
    pub(in super::super) fn hears(&self, worker: &str) {
        let before = self.heard.borrow_mut().insert(worker.to_string(), (Instant::now(), true));
        if before.is_some_and(|(_, alive)| !alive) {
            note(format!("queue: {worker} is alive after all"));
        }
    }

    /// Returns whether a worker may get jobs. A worker that never sent a heartbeat has just started and counts as
    /// alive.
    pub(in super::super) fn is_alive(&self, worker: &str) -> bool {
        self.heard.borrow().get(worker).is_none_or(|(_, alive)| *alive)
    }

    /// Declares workers dead whose last heartbeat is too old, and calls `buries` for each. Runs for as long as the
    /// process.
    pub(in super::super) async fn watch(&self, buries: impl Fn(&str)) {
        let Some(heartbeats) = self.heartbeats else { return };
        loop {
            sleep(heartbeats.every / 2).await;
            let mut dead = vec![];
            for (worker, (heard, alive)) in &mut *self.heard.borrow_mut() {
                if *alive && heard.elapsed() > heartbeats.dead_after {
                    *alive = false;
                    dead.push(worker.clone());
                }
            }
            for worker in dead {
                note(format!("queue: {worker} is declared dead"));
                self.seen.control.update(|c| c.declares_dead(&format!("{worker} (heartbeat)"), now()));
                buries(&worker);
            }
        }
    }
}
