//! The workloads of model processes under madsim, which needs `RUSTFLAGS="--cfg madsim"`.

use std::net::SocketAddr;
use std::time::Duration;

use madsim::net::UdpSocket;
use madsim::runtime::Runtime;
use madsim::task::{JoinHandle, spawn};
use madsim::time::sleep;
use peers::{LATENCY, PAIRS, ROUNDS};

fn main() {
    peers::measure(&[("pingpong", pingpong), ("timers", timers), ("idle", idle), ("seeds", seeds)]);
}

fn pingpong() -> u64 {
    let runtime = runtime(1);
    let pair = |pair: u64| {
        let (server, client) = (address(2 * pair), address(2 * pair + 1));
        echo(&runtime, server);
        runtime.create_node().ip(client.ip()).build().spawn(async move {
            let socket = UdpSocket::bind(client).await.unwrap();
            let mut message = [0u8; 8];
            for _ in 0..ROUNDS {
                socket.send_to(server, &message).await.unwrap();
                socket.recv_from(&mut message).await.unwrap();
            }
        })
    };
    runtime.block_on(join((0..PAIRS).map(pair).collect()));
    PAIRS * ROUNDS * 2
}

fn timers() -> u64 {
    const SLEEPERS: u64 = 1000;
    const SLEEPS: u64 = 500;
    // The xorshift generator gives the durations that tumult's benchmark has.
    let sleeper = async |mut state: u64| {
        for _ in 0..SLEEPS {
            state ^= state << 13;
            state ^= state >> 7;
            state ^= state << 17;
            sleep(Duration::from_millis(1 + state % 999)).await;
        }
    };
    runtime(1).block_on(async move { join((1..=SLEEPERS).map(|seed| spawn(sleeper(seed))).collect()).await });
    SLEEPERS * SLEEPS
}

fn idle() -> u64 {
    const DEVICES: u64 = 100;
    const HALF_HOURS: u64 = 30 * 48;
    let device = async || {
        for _ in 0..HALF_HOURS {
            sleep(Duration::from_secs(1800)).await;
        }
    };
    runtime(1).block_on(async move { join((0..DEVICES).map(|_| spawn(device())).collect()).await });
    DEVICES * HALF_HOURS
}

fn seeds() -> u64 {
    const SEEDS: u64 = 500;
    for seed in 0..SEEDS {
        let runtime = runtime(seed);
        let (servers, client) = ([address(0), address(1)], address(2));
        for server in servers {
            echo(&runtime, server);
        }
        let requests = runtime.create_node().ip(client.ip()).build().spawn(async move {
            let socket = UdpSocket::bind(client).await.unwrap();
            sleep(Duration::from_millis(10)).await;
            let mut message = [0u8; 8];
            for request in 0..100 {
                socket.send_to(servers[request % 2], &message).await.unwrap();
                socket.recv_from(&mut message).await.unwrap();
            }
        });
        runtime.block_on(requests).unwrap();
    }
    SEEDS
}

fn runtime(seed: u64) -> Runtime {
    let mut config = madsim::Config::default();
    config.net.send_latency = LATENCY..LATENCY + Duration::from_nanos(1);
    Runtime::with_seed_and_config(seed, config)
}

fn address(node: u64) -> SocketAddr {
    format!("10.0.0.{}:9", node + 1).parse().unwrap()
}

/// Starts a node that returns each packet to its sender.
fn echo(runtime: &Runtime, address: SocketAddr) {
    runtime.create_node().ip(address.ip()).build().spawn(async move {
        let socket = UdpSocket::bind(address).await.unwrap();
        let mut message = [0u8; 8];
        loop {
            let (length, sender) = socket.recv_from(&mut message).await.unwrap();
            socket.send_to(sender, &message[..length]).await.unwrap();
        }
    });
}

async fn join(tasks: Vec<JoinHandle<()>>) {
    for task in tasks {
        task.await.unwrap();
    }
}
