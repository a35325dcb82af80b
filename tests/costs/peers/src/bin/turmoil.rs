//! The workloads of streams and unmodified programs under turmoil.

use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt, Empty};
use hyper_util::rt::TokioIo;
use hyper_util::service::TowerToHyperService;
use peers::{LATENCY, PAIRS, ROUNDS};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::sleep;
use turmoil::net::{TcpListener, TcpStream, UdpSocket};

fn main() {
    peers::measure(&[("pingpong", pingpong), ("stream", stream), ("http", http)]);
}

fn pingpong() -> u64 {
    let mut sim = simulation();
    for pair in 0..PAIRS {
        sim.host(format!("server{pair}"), || async {
            let socket = UdpSocket::bind(port(9)).await?;
            let mut message = [0u8; 8];
            loop {
                let (length, sender) = socket.recv_from(&mut message).await?;
                socket.send_to(&message[..length], sender).await?;
            }
        });
        sim.client(format!("client{pair}"), async move {
            let socket = UdpSocket::bind(port(9)).await?;
            let mut message = [0u8; 8];
            for _ in 0..ROUNDS {
                socket.send_to(&message, (format!("server{pair}"), 9)).await?;
                socket.recv_from(&mut message).await?;
            }
            Ok(())
        });
    }
    sim.run().unwrap();
    PAIRS * ROUNDS * 2
}

fn stream() -> u64 {
    const BYTES: usize = 64 << 20;
    const CHUNK: usize = 16 << 10;
    let mut sim = simulation();
    sim.host("server", || async {
        let listener = TcpListener::bind(port(80)).await?;
        let (mut stream, _) = listener.accept().await?;
        let (mut chunk, mut received) = (vec![0u8; CHUNK], 0);
        while received < BYTES {
            received += stream.read(&mut chunk).await?;
        }
        stream.write_all(b"k").await?;
        std::future::pending().await
    });
    sim.client("client", async {
        let mut stream = TcpStream::connect(("server", 80)).await?;
        let chunk = vec![7u8; CHUNK];
        for sent in 1..=BYTES / CHUNK {
            stream.write_all(&chunk).await?;
            // The capacity of a link is bounded, so the receiver needs time to empty it.
            if sent % 256 == 0 {
                sleep(Duration::from_millis(2)).await;
            }
        }
        stream.read_u8().await?;
        Ok(())
    });
    sim.run().unwrap();
    BYTES as u64
}

/// Sends requests from hyper to axum over one connection. Each takes 5 ms of virtual time.
fn http() -> u64 {
    const REQUESTS: u64 = 20_000;
    let mut sim = simulation();
    sim.host("server", || async {
        let greet = || async {
            sleep(Duration::from_millis(5)).await;
            "hello"
        };
        let router = axum::Router::new().route("/hi", axum::routing::get(greet));
        let listener = TcpListener::bind(port(80)).await?;
        loop {
            let (stream, _) = listener.accept().await?;
            let service = TowerToHyperService::new(router.clone());
            tokio::spawn(hyper::server::conn::http1::Builder::new().serve_connection(TokioIo::new(stream), service));
        }
    });
    sim.client("client", async {
        let stream = TcpStream::connect("server:80").await?;
        let (mut sender, connection) = hyper::client::conn::http1::handshake(TokioIo::new(stream)).await?;
        tokio::spawn(connection);
        for _ in 0..REQUESTS {
            let request = hyper::Request::get("/hi").header("host", "server").body(Empty::<Bytes>::new())?;
            let body = sender.send_request(request).await?.into_body().collect().await?.to_bytes();
            assert_eq!(&body[..], b"hello");
        }
        Ok(())
    });
    sim.run().unwrap();
    REQUESTS
}

fn simulation() -> turmoil::Sim<'static> {
    turmoil::Builder::new()
        .simulation_duration(Duration::from_secs(86_400))
        .min_message_latency(LATENCY)
        .max_message_latency(LATENCY)
        .udp_capacity(4096)
        .tcp_capacity(4096)
        .rng_seed(1)
        .build()
}

fn port(number: u16) -> SocketAddr {
    (Ipv4Addr::UNSPECIFIED, number).into()
}
