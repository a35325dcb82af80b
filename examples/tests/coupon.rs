//! Two customers redeem the same coupon at an axum service, whose handler releases its lock between the check and the update.

#![cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]

use std::io;
use std::sync::Arc;

use axum::Router;
use axum::body::Body;
use axum::http::{Request, StatusCode};
use axum::routing::post;
use hyper_util::client::legacy::Client;
use hyper_util::rt::TokioExecutor;
use tokio::net::TcpListener;
use tokio::sync::RwLock;
use tumult_sim::search::Search;
use tumult_sim::{Sim, process};

async fn redeem(is_used: Arc<RwLock<bool>>, checks_again: bool) -> StatusCode {
    if *is_used.read().await {
        return StatusCode::CONFLICT;
    }
    let was_used = std::mem::replace(&mut *is_used.write().await, true);
    if checks_again && was_used { StatusCode::CONFLICT } else { StatusCode::OK }
}

async fn serve(checks_again: bool) -> io::Result<()> {
    let is_used = Arc::default();
    let app = Router::new().route("/redeem", post(move || redeem(is_used, checks_again)));
    axum::serve(TcpListener::bind("0.0.0.0:80").await?, app).await
}

async fn redeem_coupon() -> bool {
    let request = Request::post("http://shop/redeem").body(Body::empty()).unwrap();
    Client::builder(TokioExecutor::new()).build_http().request(request).await.unwrap().status().is_success()
}

fn two_customers(sim: &mut Sim, checks_again: bool) {
    sim.process("shop", process::tokio_multi_thread(async move || serve(checks_again).await));
    let customers = ["ann", "bob"].map(|name| sim.client(name, process::tokio(redeem_coupon)));
    let report = sim.run();
    let winners = customers.iter().filter(|customer| report.output::<bool>(**customer) == Some(&true));
    assert!(winners.count() == 1, "the coupon was not redeemed exactly once");
}

#[tumult_sim::test]
fn coupon_is_redeemed_once(sim: &mut Sim) {
    two_customers(sim, true);
}

#[test]
fn coupon_is_redeemed_twice_without_the_second_check() {
    let found = Search::new("coupon").seeds(500).run(|sim| two_customers(sim, false));
    assert!(found.report().is_some_and(|report| report.contains("not redeemed exactly once")));
}
