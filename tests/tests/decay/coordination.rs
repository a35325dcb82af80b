//! These bugs of leases, commits and replication need a pause or a partition.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::time::Duration;

use tumult_sim::disk::{self, File};
use tumult_sim::fault::{FaultKind, Profile};
use tumult_sim::net::{UdpSocket, rpc};
use tumult_sim::time::{Instant, sleep, timeout};
use tumult_sim::{Observed, Sim, task};

use crate::has;

/// The path of each test, and the edits that keep its bug.
pub(crate) const BUGS: &[(&str, [&str; 5])] = &[
    (
        "coordination::paused_lease_holder_cannot_overwrite_its_successor",
        ["longer-lease", "third-worker", "heartbeat", "slower-work", "renamed-workers"],
    ),
    (
        "coordination::partitioned_participant_commits_with_the_others",
        ["begin-message", "decision-log", "third-participant", "shorter-timeout", "slower-start"],
    ),
    (
        "coordination::backup_catches_up_after_a_partition_and_a_kill",
        ["heartbeat", "synced-log", "more-writes", "longer-timeout", "more-fault-kinds"],
    ),
];

/// Returns a profile with faults of these `kinds`, which last between 20 and 400 ms.
fn short_faults(kinds: &[FaultKind], interval: Duration) -> Profile {
    let profile = Profile::default().only(kinds.iter().copied()).every(interval);
    profile.lasting(Duration::from_millis(20), Duration::from_millis(400))
}

async fn send_heartbeats(peer: &str) -> io::Result<()> {
    let socket = UdpSocket::bind("0.0.0.0:0").await?;
    loop {
        socket.send_to(b"alive", (peer, 9)).await?;
        sleep(Duration::from_millis(100)).await;
    }
}

/// Grants a lease with a new token whenever the previous lease has expired.
async fn grant_leases(duration: Duration) -> io::Result<()> {
    let server = rpc::Server::<(), Option<u64>>::bind(80).await?;
    let (mut token, mut expiry) = (0, Instant::now());
    loop {
        let ((), reply) = server.next().await?;
        let expired = Instant::now() >= expiry;
        if expired {
            (token, expiry) = (token + 1, Instant::now() + duration);
        }
        reply.send(&expired.then_some(token))?;
    }
}

/// A store ignores fencing tokens. A worker that is paused beyond its lease overwrites the result of its successor.
#[tumult_sim::test(seeds = 1)]
#[ignore = "planted: another test runs it"]
fn paused_lease_holder_cannot_overwrite_its_successor(sim: &mut Sim) {
    let (fixed, heartbeat) = (has("fix"), has("heartbeat"));
    let lease = Duration::from_millis(if has("longer-lease") { 250 } else { 200 });
    let work = Duration::from_millis(if has("slower-work") { 12 } else { 5 });
    let workers = if has("third-worker") { 3 } else { 2 };
    let role = if has("renamed-workers") { "indexer" } else { "worker" };
    let deadline = Duration::from_millis(50);
    let written = sim.observe("tokens of the writes", Vec::new());

    sim.process("locks", move || grant_leases(lease));
    let stored = written.clone();
    sim.process("store", move || {
        let stored = stored.clone();
        async move {
            let server = rpc::Server::<u64, ()>::bind(80).await?;
            while let Ok((token, reply)) = server.next().await {
                if !fixed || stored.get().last() <= Some(&token) {
                    stored.update(|tokens| tokens.push(token));
                }
                reply.send(&())?;
            }
            io::Result::Ok(())
        }
    });
    for number in 1..=workers {
        sim.client(&format!("{role}-{number}"), move || async move {
            if heartbeat {
                task::spawn(send_heartbeats("locks"));
            }
            let locks = rpc::Client::<(), Option<u64>>::connect("locks:80").await?;
            let store = rpc::Client::<u64, ()>::connect("store:80").await?;
            for _ in 0..12 {
                sleep(Duration::from_millis(70)).await;
                if let Ok(Some(token)) = locks.call(&(), deadline).await {
                    sleep(work).await;
                    store.call(&token, deadline).await.ok();
                }
            }
            io::Result::Ok(())
        });
    }
    sim.draw_faults(short_faults(&[FaultKind::Pause], Duration::from_secs(4)), Duration::from_secs(1));
    sim.run();
    assert!(written.get().is_sorted(), "the store accepted a write under an expired lease");
}

/// Takes part in two-phase commits. A reply is `false` if the transaction has been aborted.
async fn participate(fixed: bool) -> io::Result<()> {
    let server = rpc::Server::<(String, u8), bool>::bind(80).await?;
    let mut committed = BTreeMap::new();
    loop {
        let Ok(request) = timeout(Duration::from_millis(350), server.next()).await else {
            if !fixed {
                committed.retain(|_, is_committed| *is_committed);
            }
            continue;
        };
        let ((step, transaction), reply) = request?;
        if step == "commit" {
            committed.entry(transaction).and_modify(|is_committed| *is_committed = true);
        } else {
            committed.entry(transaction).or_insert(false);
        }
        reply.send(&committed.contains_key(&transaction))?;
    }
}

/// An idle participant aborts its open transactions, even prepared ones. A long partition makes it miss a commit.
#[tumult_sim::test(seeds = 1)]
#[ignore = "planted: another test runs it"]
fn partitioned_participant_commits_with_the_others(sim: &mut Sim) {
    let (fixed, decision_log) = (has("fix"), has("decision-log"));
    let steps: &[&str] = if has("begin-message") { &["begin", "prepare", "commit"] } else { &["prepare", "commit"] };
    let names: &[&str] = if has("third-participant") { &["orders", "payments", "stock"] } else { &["orders", "stock"] };
    let deadline = Duration::from_millis(if has("shorter-timeout") { 25 } else { 40 });
    let start_up = Duration::from_millis(if has("slower-start") { 130 } else { 10 });

    for name in names {
        sim.process(name, move || participate(fixed));
    }
    sim.client("coordinator", move || async move {
        sleep(start_up).await;
        let mut participants = Vec::new();
        for &name in names {
            participants.push(rpc::Client::<(String, u8), bool>::connect((name, 80)).await?);
        }
        for transaction in 0..5 {
            for &step in steps {
                if decision_log && step == "commit" {
                    let mut log = File::options().create(true).append(true).open("/decisions").await?;
                    log.write_all(&[transaction]).await?;
                    log.sync_data().await?;
                }
                for participant in &participants {
                    let accepted = loop {
                        if let Ok(accepted) = participant.call(&(step.into(), transaction), deadline).await {
                            break accepted;
                        }
                    };
                    assert!(accepted, "a participant aborted a committed transaction");
                }
            }
            sleep(Duration::from_millis(150)).await;
        }
        io::Result::Ok(())
    });
    sim.draw_faults(short_faults(&[FaultKind::Partition], Duration::from_secs(10)), Duration::from_secs(1));
    sim.run();
}

async fn back_up(copies: Observed<BTreeSet<u8>>) -> io::Result<()> {
    let server = rpc::Server::<Vec<u8>, ()>::bind(80).await?;
    loop {
        let (records, reply) = server.next().await?;
        copies.update(|copies| copies.extend(records));
        reply.send(&())?;
    }
}

/// A primary keeps the backlog of an unreachable backup only in memory. A partition fills it, and a kill loses it.
#[tumult_sim::test(seeds = 1)]
#[ignore = "planted: another test runs it"]
fn backup_catches_up_after_a_partition_and_a_kill(sim: &mut Sim) {
    let (fixed, heartbeat, synced_log) = (has("fix"), has("heartbeat"), has("synced-log"));
    let (writes, interval) = if has("more-writes") { (20, 80) } else { (16, 100) };
    let deadline = Duration::from_millis(if has("longer-timeout") { 45 } else { 20 });
    let mut kinds = vec![FaultKind::Partition, FaultKind::Kill];
    kinds.extend(has("more-fault-kinds").then_some(FaultKind::Duplicate));
    let copies = sim.observe("records of the backup", BTreeSet::new());

    sim.process("primary", move || async move {
        if heartbeat {
            task::spawn(send_heartbeats("backup"));
        }
        let mut log = File::options().create(true).append(true).open("/log").await?;
        let mut backlog = if fixed { disk::read("/log").await? } else { Vec::new() };
        let backup = rpc::Client::<Vec<u8>, ()>::connect("backup:80").await?;
        let server = rpc::Server::<u8, ()>::bind(80).await?;
        while let Ok((record, reply)) = server.next().await {
            log.write_all(&[record]).await?;
            if synced_log {
                log.sync_data().await?;
            }
            backlog.push(record);
            if backup.call(&backlog, deadline).await.is_ok() {
                backlog.clear();
            }
            reply.send(&())?;
        }
        io::Result::Ok(())
    });
    let stored = copies.clone();
    sim.process("backup", move || back_up(stored.clone()));
    // The last write follows the end of all faults, so it flushes the backlog.
    sim.client("client", move || async move {
        let primary = rpc::Client::<u8, ()>::connect("primary:80").await?;
        for record in 0..writes {
            sleep(Duration::from_millis(interval)).await;
            while primary.call(&record, Duration::from_millis(80)).await.is_err() {}
        }
        io::Result::Ok(())
    });
    let profile = short_faults(&kinds, Duration::from_secs(5)).spare("client").spare("backup");
    sim.draw_faults(profile, Duration::from_secs(1));
    sim.run();
    assert_eq!(copies.get().len(), usize::from(writes), "the backup lacks an acknowledged record");
}
