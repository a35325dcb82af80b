//! Clients that record their operations on the log and on the transactional store, for the checkers.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use tumult_sim::check::History as Operations;
use tumult_sim::check::models::{Log, LogInput, LogOutput};
use tumult_sim::check::transactions::{Anomaly, Level, ListOp, check_list_append};
use tumult_sim::history::{History, ListAppend};
use tumult_sim::journal::Phase;
use tumult_sim::net::rpc::Client;
use tumult_sim::process::{random_below, random_duration};
use tumult_sim::task::spawn;
use tumult_sim::time::{SystemTime, now, sleep};
use tumult_sim::{Experiment, Observed};

use super::super::{
    Commit, Entry, INDEXES, Kernel, LogReply, LogRequest, StoreReply, StoreRequest, VectorClock, connect,
};
use super::faults::SECOND;
use super::traffic::Traffic;

/// Number of clients that write to the log, and the pause between two writes.
const LOG_WRITERS: u64 = 3;
const LOG_PAUSE: Duration = Duration::from_millis(700);
/// Number of entries that the reader reads twice.
const OVERLAP: usize = 3;
/// The chain of these entries. Other chains belong to the writers inside of the system.
const CHAIN: u32 = u32::MAX;
/// Number of clients that run transactions.
const WRITERS: u64 = 10;
/// Number of keys that most transactions change.
const HOT: u64 = 2;
/// The time after which transactions use new keys, so that the lists stay short.
const ROTATION: Duration = Duration::from_secs(2);

/// Adds clients that write to the log and read it. The log must behave like one list without gaps and duplicates.
pub(super) fn log_clients(x: &mut Experiment<'_>, traffic: &Observed<Traffic>) {
    let history = x.history::<Log<u64>>("log");
    x.linearizable(&history, Log::new());
    for writer in 0..LOG_WRITERS {
        let (history, traffic) = (history.clone(), traffic.clone());
        x.process(&format!("log-writer-{writer}"), move || append(writer, history.clone(), traffic.clone()));
    }
    x.process("log-reader", move || read(history.clone()));
}

/// Appends entries to the log.
async fn append(writer: u64, history: History<Log<u64>>, traffic: Observed<Traffic>) -> io::Result<()> {
    let log = connect::<LogRequest, LogReply>(Kernel::ImmutableLog).await?;
    let mut value = writer << 32;
    loop {
        sleep(LOG_PAUSE + random_duration(Duration::ZERO, LOG_PAUSE / 5)).await;
        value += 1;
        let (id, clock, written_ns) = (1 << 62 | value, VectorClock::default(), SystemTime::now().unix_nanos());
        let call = history.invoke(LogInput::Append(value));
        let entry = Entry { id, chain: CHAIN, value, clock, written_ns };
        if let LogReply::Offset(offset) = answered(&log, &LogRequest::Append(entry), &traffic).await {
            call.ok(LogOutput::Offset(offset as usize));
        }
    }
}

/// Reads the new entries of the log, and some of those that it has read before.
async fn read(history: History<Log<u64>>) -> io::Result<()> {
    let log = connect::<LogRequest, LogReply>(Kernel::ImmutableLog).await?;
    let mut from = 0;
    loop {
        sleep(2 * SECOND).await;
        let call = history.invoke(LogInput::Read { from });
        let request = LogRequest::Read { chain: CHAIN, from: from as u64 };
        if let Ok(LogReply::Values(values)) = log.call(&request, SECOND).await {
            from = (from + values.len()).saturating_sub(OVERLAP).max(from);
            call.ok(LogOutput::Entries(values));
        }
    }
}

/// Repeats a request each second until it is answered.
async fn answered<Request, Reply>(
    client: &Client<Request, Reply>,
    request: &Request,
    traffic: &Observed<Traffic>,
) -> Reply
where
    Request: serde::Serialize + 'static,
    Reply: serde::de::DeserializeOwned + 'static,
{
    let mut id = 0;
    traffic.update(|t| id = t.begins(1));
    loop {
        if let Ok(reply) = client.call(request, SECOND).await {
            traffic.update(|t| t.ends(id, true));
            return reply;
        }
    }
}

/// Adds ten clients that run transactions: each one each second, and ten during the faults if `is_busy`. Four of five
/// transactions change the same keys. All of them must be strictly serializable, which includes linearizability.
pub(super) fn transactions(x: &mut Experiment<'_>, is_busy: bool, traffic: &Observed<Traffic>) -> History<ListAppend> {
    let history = x.history::<ListAppend>("transactions");
    x.isolation(&history, Level::StrictSerializable);
    let (phases, recorded, traffic) = (x.phases(), history.clone(), traffic.clone());
    x.process("writers", move || {
        let (phases, history, traffic) = (phases.clone(), recorded.clone(), traffic.clone());
        async move {
            let store = Rc::new(connect::<StoreRequest, StoreReply>(Kernel::MemoryFusion).await?);
            let next = Rc::new(Cell::new(0));
            for _ in 0..WRITERS {
                let writer = Writer { store: Rc::clone(&store), next: Rc::clone(&next), history: history.clone() };
                let (phases, traffic) = (phases.clone(), traffic.clone());
                spawn(async move {
                    loop {
                        let is_busy = is_busy && phases.current() == Some(Phase::During);
                        let pause = if is_busy { SECOND / 10 } else { SECOND };
                        sleep(random_duration(pause / 2, pause * 3 / 2)).await;
                        writer.transaction(&traffic).await;
                    }
                });
            }
            std::future::pending::<io::Result<()>>().await
        }
    });
    history
}

/// A client that runs transactions.
struct Writer {
    store: Rc<Client<StoreRequest, StoreReply>>,
    /// The last value, which is also the ID of its transaction.
    next: Rc<Cell<u64>>,
    history: History<ListAppend>,
}

impl Writer {
    async fn transaction(&self, traffic: &Observed<Traffic>) {
        let id = self.next.get() + 1;
        self.next.set(id);
        let (reads, appends) = plan();
        let read = |key: &u64| ListOp::Read { key: *key, values: None };
        let append = |key: &u64| ListOp::Append { key: *key, value: id };
        let call = self.history.invoke(reads.iter().map(read).chain(appends.iter().map(append)).collect());
        let StoreReply::Lists(lists) = answered(&self.store, &StoreRequest::Read(reads.clone()), traffic).await else {
            return;
        };
        let lengths = reads.iter().copied().zip(lists.iter().map(|list| list.len() as u64)).collect();
        let commit = Commit { id, reads: lengths, appends: appends.iter().map(|key| (*key, id)).collect() };
        match answered(&self.store, &StoreRequest::Commit(commit), traffic).await {
            StoreReply::Committed => {
                let read = |(key, values)| ListOp::Read { key, values: Some(values) };
                call.ok(reads.into_iter().zip(lists).map(read).chain(appends.iter().map(append)).collect());
            }
            _ => call.fail(),
        }
    }
}

/// Returns the keys that a transaction reads, and those to which it appends.
fn plan() -> (Vec<u64>, Vec<u64>) {
    let rotation = now().as_nanos() / ROTATION.as_nanos() as u64 * 1000;
    let is_hot = random_below(10) < 8;
    let key = |n: u64| rotation + n % HOT + if is_hot { 0 } else { HOT * (1 + random_below(400)) };
    let first = random_below(HOT);
    let (one, other) = (key(first), key(first + 1));
    match random_below(5) {
        // Changes a list that it has read.
        0 => (vec![one], vec![one]),
        // Reads two lists and changes one of them.
        1 => (vec![one, other], vec![one]),
        // Reads two ranges and inserts into one of them.
        2 => (vec![INDEXES + one, INDEXES + other], vec![INDEXES + one]),
        // Changes two lists without reading them.
        3 => (vec![], vec![one, other]),
        _ => (vec![one, other], vec![]),
    }
}

/// Returns the names of the anomalies in a history of transactions.
pub fn anomalies(history: &Operations<Vec<ListOp>, Vec<ListOp>>) -> BTreeSet<&'static str> {
    let report = check_list_append(history).expect("each value is written once");
    let reads_index = |transaction: &usize| {
        let operations = &history.operations[*transaction].input;
        operations.iter().any(|operation| matches!(operation, ListOp::Read { key: INDEXES.., .. }))
    };
    let name = |finding: &tumult_sim::check::transactions::Finding| match finding.anomaly {
        Anomaly::LostUpdate => "lost update",
        Anomaly::G0(_) | Anomaly::IncompatibleOrder => "dirty write",
        Anomaly::G2Item(_) | Anomaly::GSingle(_) | Anomaly::GNonadjacent(_) => {
            if finding.transactions.iter().any(reads_index) { "phantom" } else { "write skew" }
        }
        _ => "other",
    };
    report.findings().iter().map(name).collect()
}
