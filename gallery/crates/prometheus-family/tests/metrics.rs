//! Each visitor requests every page of a site once. The server counts the requests per page.

use std::io;
use std::time::Duration;

use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::sleep;
use tumult_sim::Sim;
use tumult_sim::process::{self, random_below};

const VISITORS: u64 = 4;
const PAGES: u8 = 30;

type Requests = Family<(&'static str, u8), Counter>;

async fn handle(mut stream: TcpStream, requests: Requests) -> io::Result<()> {
    while let Ok(page) = stream.read_u8().await {
        requests.get_or_create(&("page", page)).inc();
        stream.write_u8(page).await?;
    }
    Ok(())
}

/// Serves all visitors, and then checks the metrics.
async fn serve() -> io::Result<()> {
    let listener = TcpListener::bind("0.0.0.0:80").await?;
    let requests = Requests::default();
    let mut handlers = Vec::new();
    for _ in 0..VISITORS {
        let (stream, _) = listener.accept().await?;
        handlers.push(tokio::spawn(handle(stream, requests.clone())));
    }
    for handler in handlers {
        handler.await??;
    }
    for page in 0..PAGES {
        let count = requests.get_or_create(&("page", page)).get();
        assert!(count == VISITORS, "{count} of {VISITORS} requests for page {page} were counted");
    }
    Ok(())
}

async fn visit() -> io::Result<()> {
    let mut stream = TcpStream::connect("server:80").await?;
    for page in 0..PAGES {
        stream.write_u8(page).await?;
        assert_eq!(stream.read_u8().await?, page);
        sleep(Duration::from_millis(random_below(10))).await;
    }
    Ok(())
}

#[tumult_sim::test]
fn every_request_is_counted(sim: &mut Sim) {
    // The server is declared as a client, so that the run waits for its check.
    sim.client("server", process::tokio_multi_thread(async || serve().await));
    for n in 0..VISITORS {
        sim.client(&format!("visitor{n}"), process::tokio(visit));
    }
    sim.run();
}
