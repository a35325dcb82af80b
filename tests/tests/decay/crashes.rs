//! These bugs need a kill or a power loss at the wrong moment.

use std::io;
use std::time::Duration;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tumult_sim::disk::{self, File};
use tumult_sim::fault::{FaultKind, Profile};
use tumult_sim::net::{decode, encode, rpc};
use tumult_sim::time::sleep;
use tumult_sim::{Sim, process, task};

use crate::has;

/// The path of each test, and the edits that keep its bug.
pub(crate) const BUGS: &[(&str, [&str; 5])] = &[
    (
        "crashes::killed_consumer_counts_each_event_once",
        ["handshake", "progress-log", "slower-start", "more-events", "second-consumer"],
    ),
    (
        "crashes::ids_stay_unique_after_a_power_loss",
        ["pid-file", "audit-log", "wider-records", "health-checks", "longer-timeout"],
    ),
    (
        "crashes::download_from_a_killed_server_is_complete",
        ["greeting", "port-probe", "smaller-chunks", "access-log", "faster-polling"],
    ),
];

/// Draws faults of one `kind` in the first second of the run, for all processes except `spared`.
fn draw_crashes(sim: &mut Sim, kind: FaultKind, interval: Duration, spared: &str) {
    let profile = Profile::default().only([kind]).every(interval).spare(spared);
    sim.draw_faults(profile.lasting(Duration::from_millis(20), Duration::from_millis(200)), Duration::from_secs(1));
}

/// Replaces a file so that a kill leaves the old or the new content.
async fn replace(path: &str, content: &[u8]) -> io::Result<()> {
    disk::write("/new", content).await?;
    disk::rename("/new", path).await
}

/// Reads a file that does not exist before the first start.
async fn load(path: &str) -> Vec<u8> {
    disk::read(path).await.unwrap_or_default()
}

/// A consumer saves its total and its offset in two files. After a kill between them, it counts a batch twice.
#[tumult_sim::test(seeds = 1)]
#[ignore = "planted: another test runs it"]
fn killed_consumer_counts_each_event_once(sim: &mut Sim) {
    let (fixed, handshake, progress_log) = (has("fix"), has("handshake"), has("progress-log"));
    let start_up = Duration::from_millis(if has("slower-start") { 75 } else { 10 });
    let events = if has("more-events") { 45 } else { 30 };
    let timeout = Duration::from_millis(100);

    sim.process("broker", || async {
        task::spawn(rpc::Server::<String, ()>::bind(81).await?.serve(|_group, _| async {}));
        rpc::Server::<u64, u64>::bind(80).await?.serve(|offset, _| async move { offset + 1 }).await
    });
    let consume = move || async move {
        sleep(start_up).await;
        if handshake {
            rpc::Client::<String, ()>::connect("broker:81").await?.call(&"totals".into(), timeout).await?;
        }
        let broker = rpc::Client::<u64, u64>::connect("broker:80").await?;
        let (mut total, mut offset): (u64, u64) = if fixed {
            decode(&load("/checkpoint").await).unwrap_or_default()
        } else {
            (decode(&load("/total").await).unwrap_or(0), decode(&load("/offset").await).unwrap_or(0))
        };
        while offset < events {
            total += broker.call(&offset, timeout).await?;
            offset += 1;
            if offset % 15 == 0 {
                if progress_log {
                    disk::write("/progress", format!("{offset} of {events}\n")).await?;
                }
                if fixed {
                    replace("/checkpoint", &encode(&(total, offset))?).await?;
                } else {
                    replace("/total", &encode(&total)?).await?;
                    replace("/offset", &encode(&offset)?).await?;
                }
            }
            sleep(Duration::from_millis(25)).await;
        }
        assert_eq!(total, (1..=events).sum::<u64>(), "an event was counted twice");
        io::Result::Ok(())
    };
    if has("second-consumer") {
        sim.client("analytics", consume);
    }
    sim.client("billing", consume);
    draw_crashes(sim, FaultKind::Kill, Duration::from_secs(4), "broker");
    sim.run();
}

/// Replaces the records of `journal` by a snapshot of the `last` ID.
async fn compact(journal: &File, last: u64, fixed: bool) -> io::Result<()> {
    let mut snapshot = File::create("/snapshot.new").await?;
    snapshot.write_all(&encode(&last)?).await?;
    snapshot.sync_all().await?;
    disk::rename("/snapshot.new", "/snapshot").await?;
    if fixed {
        disk::sync_dir("/").await?;
    }
    journal.set_len(0).await?;
    journal.sync_all().await?;
    disk::sync_dir("/").await
}

/// An ID allocator empties its journal before the name of its snapshot is durable. A power loss then loses both.
#[tumult_sim::test(seeds = 1)]
#[ignore = "planted: another test runs it"]
fn ids_stay_unique_after_a_power_loss(sim: &mut Sim) {
    let (fixed, pid_file, audit_log) = (has("fix"), has("pid-file"), has("audit-log"));
    let health_checks = has("health-checks");
    let record_size = if has("wider-records") { 128 } else { 8 };
    let timeout = Duration::from_millis(if has("longer-timeout") { 120 } else { 50 });

    sim.process("allocator", move || async move {
        if pid_file {
            disk::write("/pid", "1\n").await?;
        }
        let mut journal = File::options().create(true).append(true).open("/journal").await?;
        disk::sync_dir("/").await?;
        let snapshot = decode(&load("/snapshot").await).unwrap_or(0);
        let records = load("/journal").await;
        let ids = records.chunks(record_size).filter_map(|record| record.first_chunk().copied());
        let mut last = ids.map(u64::from_le_bytes).fold(snapshot, u64::max);
        task::spawn(rpc::Server::<(), ()>::bind(81).await?.serve(|(), _| async {}));
        let server = rpc::Server::<(), u64>::bind(80).await?;
        while let Ok(((), reply)) = server.next().await {
            last += 1;
            if audit_log {
                let mut log = File::options().create(true).append(true).open("/audit").await?;
                log.write_all(format!("{last} for {}\n", reply.from()).as_bytes()).await?;
            }
            let mut record = last.to_le_bytes().to_vec();
            record.resize(record_size, 0);
            journal.write_all(&record).await?;
            journal.sync_data().await?;
            reply.send(&last)?;
            if last % 8 == 0 {
                compact(&journal, last, fixed).await?;
            }
        }
        io::Result::Ok(())
    });
    sim.client("client", move || async move {
        if health_checks {
            let health = rpc::Client::<(), ()>::connect("allocator:81").await?;
            task::spawn(async move {
                loop {
                    sleep(Duration::from_millis(90)).await;
                    health.call(&(), timeout).await.ok();
                }
            });
        }
        let allocator = rpc::Client::<(), u64>::connect("allocator:80").await?;
        let mut last = 0;
        while last < 20 {
            sleep(Duration::from_millis(40)).await;
            if let Ok(id) = allocator.call(&(), timeout).await {
                assert!(id > last, "an ID was allocated twice");
                last = id;
            }
        }
        io::Result::Ok(())
    });
    draw_crashes(sim, FaultKind::PowerLoss, Duration::from_secs(4), "client");
    sim.run();
}

/// A tokio client takes the end of a stream for the end of a report. A kill of the server truncates the report.
#[tumult_sim::test(seeds = 1)]
#[ignore = "planted: another test runs it"]
fn download_from_a_killed_server_is_complete(sim: &mut Sim) {
    const REPORT: [u8; 600] = [b'x'; 600];
    let (fixed, greeting, port_probe, access_log) = (has("fix"), has("greeting"), has("port-probe"), has("access-log"));
    let chunk_size = if has("smaller-chunks") { 200 } else { 300 };
    let interval = Duration::from_millis(if has("faster-polling") { 110 } else { 150 });

    // Until the report is `ready`, the server closes each connection without a reply.
    let respond = async move |mut stream: TcpStream, ready: bool| {
        if greeting {
            stream.write_u8(1).await?;
        }
        let report = stream.read_u8().await?;
        if access_log {
            std::fs::write("/access.log", format!("report {report}\n"))?;
        }
        if ready {
            stream.write_u64(REPORT.len() as u64).await?;
            for chunk in REPORT.chunks(chunk_size) {
                tokio::time::sleep(Duration::from_millis(1)).await;
                stream.write_all(chunk).await?;
            }
        }
        io::Result::Ok(())
    };
    let serve = async move || -> io::Result<()> {
        let started = tokio::time::Instant::now();
        let listener = TcpListener::bind("0.0.0.0:80").await?;
        loop {
            let (stream, _) = listener.accept().await?;
            respond(stream, started.elapsed() > Duration::from_millis(500)).await.ok();
        }
    };
    let download = async move || {
        if port_probe {
            TcpStream::connect("server:80").await?;
        }
        let mut stream = TcpStream::connect("server:80").await?;
        if greeting {
            stream.read_u8().await?;
        }
        stream.write_u8(7).await?;
        let length = stream.read_u64().await?;
        let mut report = Vec::new();
        stream.take(length).read_to_end(&mut report).await?;
        if fixed && report.len() as u64 != length {
            return Err(io::Error::from(io::ErrorKind::UnexpectedEof));
        }
        Ok(report)
    };
    let poll = async move || {
        loop {
            tokio::time::sleep(interval).await;
            if let Ok(report) = download().await {
                assert_eq!(report.len(), REPORT.len(), "the report is truncated");
                break;
            }
        }
    };
    sim.process("server", process::tokio(serve));
    sim.client("client", process::tokio(poll));
    draw_crashes(sim, FaultKind::Kill, Duration::from_secs(16), "client");
    sim.run();
}
