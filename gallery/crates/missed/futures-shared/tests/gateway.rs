//! A gateway shares one download among all requests for a file. Some requests have a timeout.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures_util::future::{BoxFuture, FutureExt as _, Shared};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{sleep, timeout};
use tumult_sim::Sim;
use tumult_sim::process::{self, random_below};

const NO_TIMEOUT: u8 = 0;
const TIMED_OUT: u8 = u8::MAX;

type Downloads = Arc<Mutex<BTreeMap<u8, Shared<BoxFuture<'static, u8>>>>>;

async fn origin() -> io::Result<()> {
    let listener = TcpListener::bind("0.0.0.0:80").await?;
    loop {
        let (mut stream, _) = listener.accept().await?;
        tokio::spawn(async move {
            let file = stream.read_u8().await?;
            stream.write_u8(file).await
        });
    }
}

async fn fetch(file: u8) -> io::Result<u8> {
    let mut stream = TcpStream::connect("origin:80").await?;
    stream.write_u8(file).await?;
    stream.read_u8().await
}

async fn handle(mut stream: TcpStream, downloads: Downloads) -> io::Result<()> {
    loop {
        let [file, timeout_ms] = stream.read_u16().await?.to_be_bytes();
        let start = || fetch(file).map(|content| content.expect("the origin replies")).boxed().shared();
        let download = downloads.lock().unwrap().entry(file).or_insert_with(start).clone();
        let reply = match timeout_ms {
            NO_TIMEOUT => download.await,
            _ => timeout(Duration::from_millis(timeout_ms.into()), download).await.unwrap_or(TIMED_OUT),
        };
        stream.write_u8(reply).await?;
    }
}

async fn gateway() -> io::Result<()> {
    let listener = TcpListener::bind("0.0.0.0:80").await?;
    let downloads = Downloads::default();
    loop {
        let (stream, _) = listener.accept().await?;
        tokio::spawn(handle(stream, Arc::clone(&downloads)));
    }
}

async fn request_files() -> io::Result<()> {
    let mut stream = TcpStream::connect("gateway:80").await?;
    for file in 0..30 {
        let timeout_ms = if random_below(2) == 0 { NO_TIMEOUT } else { 1 + random_below(10) as u8 };
        stream.write_all(&[file, timeout_ms]).await?;
        let reply = stream.read_u8().await?;
        assert!(reply == file || reply == TIMED_OUT, "requested file {file}, but received {reply}");
        sleep(Duration::from_millis(random_below(10))).await;
    }
    Ok(())
}

#[tumult_sim::test]
fn every_request_gets_a_reply(sim: &mut Sim) {
    sim.process("origin", process::tokio(origin));
    sim.process("gateway", process::tokio_multi_thread(async || gateway().await));
    for n in 0..2 {
        sim.client(&format!("client{n}"), process::tokio(request_files));
    }
    sim.run();
}
