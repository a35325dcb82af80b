//! The kernels that write to the log: `scheduler`, `learning_integration` and `agentic_spine`.
//!
//! A writer answers as soon as the entry is durable in its own outbox, and sends it to the log later. So entries arrive
//! at the log in another order than that in which they depend on each other.

use std::cell::RefCell;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tumult_sim::net::rpc::{Client, Server};
use tumult_sim::process::random_duration;
use tumult_sim::task::spawn;
use tumult_sim::time::{SystemTime, sleep};

use super::Kernel;
use super::durable::Durable;
use super::log::{Entry, LogReply, LogRequest, VectorClock};
use super::messages::SERVICE;

/// The maximum time before an entry is sent to the log.
const DELAY: Duration = Duration::from_millis(200);
/// The time after which an entry is sent again. It doubles with each attempt, up to the second value.
const RETRY: [Duration; 2] = [Duration::from_millis(500), Duration::from_secs(16)];

/// A request to write an entry that depends on earlier ones.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Write {
    /// The ID of the entry.
    pub id: u64,
    /// The chain of the entry.
    pub chain: u32,
    /// The content.
    pub value: u64,
    /// The entries on which this one depends.
    pub after: VectorClock,
}

/// Serves write requests. The answer is the vector clock of the entry.
pub(super) async fn run(kernel: Kernel) -> io::Result<()> {
    let (mut outbox, entries) = Durable::open::<Entry>("/outbox").await?;
    let log = Rc::new(Client::connect((Kernel::ImmutableLog.name(), SERVICE)).await?);
    let clock = RefCell::new(VectorClock::default());
    let mut written = std::collections::BTreeMap::new();
    // The log recognizes entries that it already has.
    for entry in entries {
        clock.borrow_mut().merge(&entry.clock);
        written.insert(entry.id, entry.clock.clone());
        spawn(send(Rc::clone(&log), entry));
    }
    let server = Server::<Write, VectorClock>::bind(SERVICE).await?;
    loop {
        let (Write { id, chain, value, after }, reply) = server.next().await?;
        let clock = if let Some(clock) = written.get(&id) {
            clock.clone()
        } else {
            let clock = {
                let mut clock = clock.borrow_mut();
                clock.merge(&after);
                clock.advance(kernel);
                clock.clone()
            };
            let written_ns = SystemTime::now().unix_nanos();
            let entry = Entry { id, chain, value, clock: clock.clone(), written_ns };
            outbox.append(&entry).await?;
            written.insert(id, clock.clone());
            spawn(send(Rc::clone(&log), entry));
            clock
        };
        reply.send(&clock)?;
    }
}

/// Sends an entry until the log has it.
async fn send(log: Rc<Client<LogRequest, LogReply>>, entry: Entry) {
    sleep(random_duration(Duration::ZERO, DELAY)).await;
    let request = LogRequest::Append(entry);
    let mut patience = RETRY[0];
    while log.call(&request, patience).await.is_err() {
        patience = (patience * 2).min(RETRY[1]);
    }
}
