//! Asks for the data of a server at a call, and answers that question in the repeated run.

use std::collections::BTreeSet;
use std::time::Duration;

use tumult_base::{Effect, ProcessId, Time};
use tumult_kernel::net::tcp::StreamId;
use tumult_runner::search::census::DisturbedRun;
use tumult_scenario::requests::{Call, Exchange, Inspection, Listing, Transaction, transactions};
use tumult_scenario::sim::SimInternals as _;
use tumult_sim::Sim;
use tumult_sim::data::{Data, Scope};

use super::attempts::has_kinds_of;
use crate::experiment_file::test_servers::Presets;

/// The time that a server gets beyond that of its original reply, because the repeated run draws other latencies.
const MARGIN: Duration = Duration::from_millis(50);
/// The limit for reading the data.
const TIME_TO_READ: Duration = Duration::from_secs(60);
const FAILED: &str = "the run has failed while the data of its server was read";

/// The data, or the reason for which it is unknown.
type Dump = Result<Data, String>;

/// The requests of a run, and the function that repeats it up to an inspection.
type Run<'a> = (&'a [Exchange], &'a dyn Fn(Inspection) -> Listing);

/// Returns the data if the server never gets the commits of an `attempt`.
pub(super) fn before(run: &DisturbedRun<'_>, attempt: &[&Transaction<'_>]) -> Dump {
    let (first, last) = (attempt[0].end(), attempt[attempt.len() - 1].end());
    dump_of(&repeat((&run.listing.exchanges, run.inspect), [first, last], first.bytes().start))
}

/// Returns the data at the same time, if it gets them.
pub(super) fn after(run: &DisturbedRun<'_>, attempt: &[&Transaction<'_>]) -> Dump {
    after_in((&run.listing.exchanges, run.inspect), attempt).map(|(data, _)| data)
}

/// Returns the data after the counterpart of a `transaction` in the run with another seed, and the date of that run.
pub(super) fn after_varied(run: &DisturbedRun<'_>, transaction: &Transaction<'_>) -> Result<(Data, i64), String> {
    let (ours, theirs, end) = (&run.listing.exchanges, (run.varied)(), transaction.end().exchanges[1]);
    let [own, varied] = [ours, &theirs].map(|exchanges| {
        let is_alike = |other: &Transaction<'_>| {
            other.has_ended()
                && has_kinds_of(other, transaction)
                && exchanges[other.end().exchanges[1]].route() == ours[end].route()
        };
        transactions(exchanges).into_iter().filter(is_alike).collect::<Vec<_>>()
    });
    let earlier = own.iter().filter(|other| other.end().exchanges[1] < end).count();
    let counterpart = varied.get(earlier).or(varied.last());
    let counterpart =
        counterpart.ok_or("a run with another seed and date lacks it, so its generated values are unknown")?;
    after_in((&theirs, run.inspect_varied), &[counterpart])
}

fn after_in(run: Run<'_>, attempt: &[&Transaction<'_>]) -> Result<(Data, i64), String> {
    let last = attempt[attempt.len() - 1];
    let listing = repeat(run, [attempt[0].end(), last.end()], last.end().bytes().end);
    let rows = dump_of(&listing)?;
    let has_ended = transactions(&listing.exchanges).iter().any(|repeated| {
        repeated.connection == last.connection && repeated.end().number == last.end().number && repeated.has_ended()
    });
    has_ended
        .then_some((rows, listing.date))
        .ok_or_else(|| "its effect is unknown, because it waits for another client".into())
}

pub(super) fn before_call(run: &DisturbedRun<'_>, call: &Call<'_>) -> Dump {
    dump_of(&repeat((&run.listing.exchanges, run.inspect), [call; 2], call.bytes().start))
}

/// Repeats a run for the time of some calls, in which the server gets only their connection, up to this length.
fn repeat((exchanges, inspect): Run<'_>, [first, last]: [&Call<'_>; 2], len: usize) -> Listing {
    let [first, last] = [first.exchanges[0], last.exchanges[1]].map(|index| &exchanges[index]);
    inspect(Inspection {
        from: Time::from_nanos(first.sent.as_nanos().saturating_sub(1)),
        server: first.receiver,
        connection: first.connection,
        len: len as u64,
        read_at: last.reply.as_ref().map_or(last.sent, |reply| reply.ended) + MARGIN,
    })
}

fn dump_of(listing: &Listing) -> Dump {
    let json = listing.inspected.as_ref().ok_or(FAILED)?;
    serde_json::from_str(json).expect("the format is our own")
}

/// Makes the inspection before which a run has paused, and returns its result.
pub(crate) fn inspect(
    sim: &mut Sim,
    servers: Presets,
    inspection: Inspection,
    connections: &BTreeSet<(u32, StreamId)>,
) -> String {
    sim.time_limit(inspection.read_at.since_start() + TIME_TO_READ);
    isolate(sim, servers, inspection, connections);
    let dump = sim.read_server(ProcessId(inspection.server), Scope::WithOrder);
    let why =
        sim.inner().failure().map_or("only the data of PostgreSQL, MariaDB and Redis can be compared", |_| FAILED);
    let dump = dump.unwrap_or_else(|| Err(why.into()));
    serde_json::to_string(&dump).expect("rows are serializable")
}

/// Lets the server work on one connection. It loses the others, and with them their locks and their waiting consumers.
fn isolate(sim: &mut Sim, servers: Presets, inspection: Inspection, connections: &BTreeSet<(u32, StreamId)>) {
    let Inspection { connection: own, len, read_at, .. } = inspection;
    let run = std::rc::Rc::clone(sim.inner());
    let abandon = |connection: StreamId| {
        let world = &mut *run.world.borrow_mut();
        world.net.streams(&mut world.core, |tcp, core| tcp.abandon(core, connection));
    };
    // A replica stays connected, because commits can wait for it.
    let mut clients = sim.processes();
    clients.retain(|process| !servers.is_server(&sim.name(*process)));
    for &(client, other) in connections {
        if other != own && clients.contains(&ProcessId(client)) {
            abandon(other);
        }
    }
    run.world.borrow_mut().net.tcp.common.tap.get_or_insert_default().cut = Some((own, len));
    sim.run_until(|| {
        let world = &mut *run.world.borrow_mut();
        let written = world.net.streams(&mut world.core, |tcp, core| tcp.written(core, own));
        written.is_none_or(|written| written >= len) || world.now() >= read_at
    });
    for client in clients {
        run.world.borrow_mut().apply(&Effect::Pause(client));
    }
    sim.run_for(read_at.saturating_since(sim.now()));
    abandon(own);
}
