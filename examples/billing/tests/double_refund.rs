//! `FM_002`: a race search finds a double refund in the service `billing`, from one sequential client and no invariant.

use axum::body::Body;
use axum::http::Request;
use hyper_util::client::legacy::Client;
use hyper_util::rt::TokioExecutor;
use tumult_sim::servers::Postgres;
use tumult_sim::{Experiment, failure_mode, process};

/// Two requests both find no refund, so the customer gets the money twice.
#[failure_mode(id = "FM_002", symptom = "DUPLICATED", search = "races")]
fn double_refund(x: &mut Experiment<'_>) {
    let db = Postgres::new("db").migrations("migrations").declare(x);
    let service = process::command(env!("CARGO_BIN_EXE_billing")).env("DATABASE_URL", db.url());
    let service = service.envs(x.guarded().then_some(("LOCK_CHARGES", "1")));
    x.process("billing", service.ready_on_port(8080));
    x.client("shop", process::tokio(charge_and_refund));
    x.run();
}

async fn charge_and_refund() {
    let client = Client::builder(TokioExecutor::new()).build_http();
    for step in ["charges", "refunds"] {
        let request = Request::post(format!("http://billing:8080/orders/1/{step}")).body(Body::empty());
        assert!(client.request(request.unwrap()).await.unwrap().status().is_success());
    }
}
