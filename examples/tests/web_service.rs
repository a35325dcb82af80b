//! An axum service and an HTTP client run as in production, while packets are lost and the server restarts.

use std::error::Error;
use std::io;
use std::time::Duration;

use axum::Router;
use axum::body::{Body, to_bytes};
use axum::extract::Path;
use axum::routing::get;
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::TokioExecutor;
use tokio::net::TcpListener;
use tokio::time::{sleep, timeout};
use tumult_sim::{Fault, Sim, process};

/// The service: `GET /square/7` returns 49.
async fn serve() -> io::Result<()> {
    let square = |Path(n): Path<u64>| async move { (n * n).to_string() };
    let app = Router::new().route("/square/{n}", get(square));
    axum::serve(TcpListener::bind("0.0.0.0:80").await?, app).await
}

/// Sends one request, which fails while the server is down.
async fn square(client: &Client<HttpConnector, Body>, n: u64) -> Result<String, Box<dyn Error + Send + Sync>> {
    let response = client.get(format!("http://server/square/{n}").parse()?).await?;
    let body = to_bytes(Body::new(response.into_body()), 1024).await?;
    Ok(String::from_utf8(body.to_vec())?)
}

/// Requests five squares. Repeats each request until it succeeds.
async fn request_squares() -> Vec<String> {
    let client = Client::builder(TokioExecutor::new()).build_http();
    let mut squares = vec![];
    while squares.len() < 5 {
        if let Ok(Ok(square)) = timeout(Duration::from_secs(1), square(&client, squares.len() as u64)).await {
            squares.push(square);
        }
        sleep(Duration::from_millis(100)).await;
    }
    squares
}

#[tumult_sim::test(seeds = 20)]
fn client_gets_every_answer_although_the_server_restarts(sim: &mut Sim) {
    let server = sim.process("server", process::tokio_multi_thread(serve));
    let client = sim.client("client", process::tokio(request_squares));
    sim.link(client, server).loss(0.01);
    sim.fault(Fault::kill(server).at(Duration::from_millis(250)).lasting(Duration::from_secs(2)));

    let report = sim.run();
    assert_eq!(report.output::<Vec<String>>(client).unwrap(), &["0", "1", "4", "9", "16"]);
    assert!(report.ended_at().as_secs_f64() > 2.25, "the client waited for the server");
}
