//! Seven nodes on several continents store entries with Raft, while partitions separate them at times.

use std::collections::BTreeSet;
use std::error::Error;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use openraft::error::{InstallSnapshotError, RPCError, RaftError, Unreachable};
use openraft::network::{RPCOption, RaftNetwork, RaftNetworkFactory};
use openraft::raft::{
    AppendEntriesRequest, AppendEntriesResponse, InstallSnapshotRequest, InstallSnapshotResponse, VoteRequest,
    VoteResponse,
};
use openraft::storage::Adaptor;
use openraft::{Config, Raft};
use openraft_memstore::{ClientRequest, MemStore, TypeConfig};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{Instant, sleep, timeout};
use tumult_sim::fault::{FaultKind, Profile};
use tumult_sim::net::Latency;
use tumult_sim::process::program;
use tumult_sim::{Observed, Sim};

const NODES: u64 = 7;

const fn ms(count: u64) -> Duration {
    Duration::from_millis(count)
}

#[derive(Serialize, Deserialize)]
enum Request {
    Append(AppendEntriesRequest<TypeConfig>),
    Vote(VoteRequest<u64>),
    Install(InstallSnapshotRequest<TypeConfig>),
}

/// Answers a request, which is a line of JSON, with another line.
async fn answer(raft: Raft<TypeConfig>, stream: TcpStream) -> Result<(), Box<dyn Error + Send + Sync>> {
    let (mut stream, mut line) = (BufReader::new(stream), String::new());
    stream.read_line(&mut line).await?;
    let answer = match serde_json::from_str(&line)? {
        Request::Append(request) => serde_json::to_string(&raft.append_entries(request).await?)?,
        Request::Vote(request) => serde_json::to_string(&raft.vote(request).await?)?,
        Request::Install(request) => serde_json::to_string(&raft.install_snapshot(request).await?)?,
    };
    Ok(stream.write_all(format!("{answer}\n").as_bytes()).await?)
}

struct Peer(u64);

impl Peer {
    async fn ask<T: DeserializeOwned, E: Error>(&self, request: Request) -> Result<T, RPCError<u64, (), E>> {
        let answer = async {
            let mut stream = BufReader::new(TcpStream::connect(format!("n{}:80", self.0)).await?);
            stream.write_all(format!("{}\n", serde_json::to_string(&request)?).as_bytes()).await?;
            let mut line = String::new();
            stream.read_line(&mut line).await?;
            io::Result::Ok(serde_json::from_str(&line)?)
        };
        answer.await.map_err(|error| RPCError::Unreachable(Unreachable::new(&error)))
    }
}

impl RaftNetwork<TypeConfig> for Peer {
    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<TypeConfig>,
        _: RPCOption,
    ) -> Result<AppendEntriesResponse<u64>, RPCError<u64, (), RaftError<u64>>> {
        self.ask(Request::Append(request)).await
    }

    async fn install_snapshot(
        &mut self,
        request: InstallSnapshotRequest<TypeConfig>,
        _: RPCOption,
    ) -> Result<InstallSnapshotResponse<u64>, RPCError<u64, (), RaftError<u64, InstallSnapshotError>>> {
        self.ask(Request::Install(request)).await
    }

    async fn vote(
        &mut self,
        request: VoteRequest<u64>,
        _: RPCOption,
    ) -> Result<VoteResponse<u64>, RPCError<u64, (), RaftError<u64>>> {
        self.ask(Request::Vote(request)).await
    }
}

struct Peers;

impl RaftNetworkFactory<TypeConfig> for Peers {
    type Network = Peer;

    async fn new_client(&mut self, id: u64, (): &()) -> Peer {
        Peer(id)
    }
}

/// Stores entries until the last partition has ended.
async fn write(raft: Raft<TypeConfig>, name: String, stored: Observed<BTreeSet<(u64, String)>>) {
    let start = Instant::now();
    for serial in (0..).take_while(|_| start.elapsed() < ms(12_000)) {
        let client = format!("{name}-{serial}");
        let entry = ClientRequest { client: client.clone(), serial, status: String::new() };
        match timeout(ms(1000), raft.client_write(entry)).await {
            Ok(Ok(answer)) => stored.update(|stored| stored.extend([(answer.log_id.index, client)])),
            // Another node is the leader.
            _ => sleep(ms(100)).await,
        }
    }
}

#[tokio::main(flavor = "current_thread")]
async fn serve(id: u64, stored: &Observed<BTreeSet<(u64, String)>>) -> Result<(), Box<dyn Error>> {
    let config =
        Config { heartbeat_interval: 200, election_timeout_min: 600, election_timeout_max: 1200, ..Config::default() };
    let entries = Arc::new(MemStore::new());
    let (log, machine) = Adaptor::new(Arc::clone(&entries));
    let raft = Raft::new(id, Arc::new(config.validate()?), Peers, log, machine).await?;
    let listener = TcpListener::bind("0.0.0.0:80").await?;
    let server = raft.clone();
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            tokio::spawn(answer(server.clone(), stream));
        }
    });
    if id == 0 {
        raft.initialize((0..NODES).collect::<BTreeSet<_>>()).await?;
    }
    for client in 0..10 {
        tokio::spawn(write(raft.clone(), format!("{id}-{client}"), stored.clone()));
    }
    sleep(ms(20_000)).await;
    raft.metrics().borrow().running_state.clone()?;
    // A node may lag behind, but it must have each confirmed entry up to the last one that it has applied.
    let state = entries.get_state_machine().await;
    let applied = state.last_applied_log.map_or(0, |last| last.index);
    let mut lost = stored.get();
    lost.retain(|(index, client)| *index <= applied && !state.client_status.contains_key(client));
    assert!(lost.is_empty(), "lost entries: {lost:?}");
    Ok(())
}

// With more partitions, the cluster seldom has a leader.
#[tumult_sim::test(search = "seeds", seeds = 200)]
fn stored_entries_are_kept(sim: &mut Sim) {
    let stored = sim.observe("stored entries", BTreeSet::new());
    for id in 0..NODES {
        let stored = stored.clone();
        sim.client(&format!("n{id}"), program(move || serve(id, &stored)));
    }
    sim.links().latency(Latency::uniform_ms(1.0, 100.0));
    let network = Profile::default().only([FaultKind::Partition]);
    sim.draw_faults(network.every(ms(1500)).lasting(ms(1000), ms(3000)), ms(9000));
    sim.run();
}
