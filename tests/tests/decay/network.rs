//! These bugs need no fault, only a link that loses or delays packets.

use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tumult_sim::net::{Latency, rpc};
use tumult_sim::time::{Instant, sleep};
use tumult_sim::{Sim, process, task};

use crate::has;

/// The path of each test, and the edits that keep its bug.
pub(crate) const BUGS: &[(&str, [&str; 5])] = &[
    (
        "network::payment_over_a_lossy_link_is_charged_once",
        ["login", "heartbeat", "longer-keys", "shorter-timeout", "more-payments"],
    ),
    (
        "network::late_reply_is_not_taken_for_the_next_one",
        ["handshake", "spare-connection", "json-messages", "longer-timeout", "second-client"],
    ),
];

/// Charges each idempotency key once within `retention`, and replies with the number of all charges.
async fn charge(retention: Duration) -> io::Result<()> {
    task::spawn(rpc::Server::<(), ()>::bind(81).await?.serve(|(), _| async {}));
    let server = rpc::Server::<String, u32>::bind(80).await?;
    let mut recent = BTreeMap::<String, Instant>::new();
    let mut charges = 0;
    loop {
        let (key, reply) = server.next().await?;
        recent.retain(|_, charged| charged.elapsed() < retention);
        recent.entry(key).or_insert_with(|| {
            charges += 1;
            Instant::now()
        });
        reply.send(&charges)?;
    }
}

/// A bank forgets idempotency keys while its client still retries. A lost reply and a lost retry double a charge.
#[tumult_sim::test(seeds = 1)]
#[ignore = "planted: another test runs it"]
fn payment_over_a_lossy_link_is_charged_once(sim: &mut Sim) {
    let (login, heartbeat) = (has("login"), has("heartbeat"));
    let retention = Duration::from_secs(if has("fix") { 1000 } else { 1 });
    let prefix = if has("longer-keys") { "shop/eu-west/payments/" } else { "p" };
    let first_timeout = Duration::from_millis(if has("shorter-timeout") { 400 } else { 500 });
    let payments = if has("more-payments") { 16 } else { 10 };

    let bank = sim.process("bank", move || charge(retention));
    let shop = sim.client("shop", move || async move {
        let session = rpc::Client::<(), ()>::connect("bank:81").await?;
        if login {
            while session.call(&(), first_timeout).await.is_err() {}
        }
        if heartbeat {
            task::spawn(async move {
                loop {
                    sleep(Duration::from_millis(250)).await;
                    session.call(&(), first_timeout).await.ok();
                }
            });
        }
        let bank = rpc::Client::<String, u32>::connect("bank:80").await?;
        for payment in 1..=payments {
            sleep(Duration::from_millis(100)).await;
            let mut timeout = first_timeout;
            let charges = loop {
                match bank.call(&format!("{prefix}{payment}"), timeout).await {
                    Ok(charges) => break charges,
                    Err(_) => timeout *= 2,
                }
            };
            assert_eq!(charges, payment, "a payment was charged twice");
        }
        io::Result::Ok(())
    });
    sim.link(shop, bank).loss(0.02);
    sim.run();
}

/// Replies to each line with a value that names the line.
async fn serve_lookups() -> io::Result<()> {
    let listener = TcpListener::bind("0.0.0.0:80").await?;
    loop {
        let (reader, mut writer) = listener.accept().await?.0.into_split();
        tokio::spawn(async move {
            let mut lines = BufReader::new(reader).lines();
            while let Some(line) = lines.next_line().await? {
                writer.write_all(format!("value of {line}\n").as_bytes()).await?;
            }
            io::Result::Ok(())
        });
    }
}

async fn connect() -> io::Result<BufReader<TcpStream>> {
    TcpStream::connect("cache:80").await.map(BufReader::new)
}

async fn exchange(connection: &mut BufReader<TcpStream>, request: &str) -> io::Result<String> {
    connection.write_all(format!("{request}\n").as_bytes()).await?;
    let mut reply = String::new();
    connection.read_line(&mut reply).await?;
    Ok(reply)
}

/// A tokio client reuses its connection after a timeout. The next request then receives the late reply.
#[tumult_sim::test(seeds = 1)]
#[ignore = "planted: another test runs it"]
fn late_reply_is_not_taken_for_the_next_one(sim: &mut Sim) {
    let (fixed, handshake, json) = (has("fix"), has("handshake"), has("json-messages"));
    let spare_connection = has("spare-connection");
    let timeout = Duration::from_millis(if has("longer-timeout") { 35 } else { 30 });

    let look_up = async move || {
        tokio::time::sleep(Duration::from_millis(10)).await;
        let _spare = if spare_connection { Some(connect().await?) } else { None };
        let mut connection = connect().await?;
        if handshake {
            exchange(&mut connection, "version").await?;
        }
        for key in 0..8 {
            let request = if json { format!(r#"{{"command":"get","key":{key}}}"#) } else { format!("get {key}") };
            match tokio::time::timeout(timeout, exchange(&mut connection, &request)).await {
                Ok(reply) => assert!(reply?.contains(&request), "the reply belongs to another request"),
                Err(_) if fixed => connection = connect().await?,
                Err(_) => {}
            }
        }
        io::Result::Ok(())
    };
    sim.process("cache", process::tokio(serve_lookups));
    if has("second-client") {
        sim.client("admin", process::tokio(look_up));
    }
    sim.client("web", process::tokio(look_up));
    sim.links().latency(Latency::LogNormal { median: Duration::from_millis(1), sigma: 1.0 });
    sim.run();
}
