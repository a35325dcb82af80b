//! An OTLP receiver for the tests: prints its port, then one line of JSON for each request that it receives.
//!
//! Run it as `receiver grpc` or `receiver http`. With the second argument `refuses`, it rejects one span of each
//! request; with `rejects-first`, the whole first request; and with `wants-key`, requests without the header `api-key: s e`.
//! With `traces-only`, it has no service for metrics. With `fails 503,429 [SECONDS]`, it answers the first requests with
//! spans with these HTTP or gRPC codes, asks to wait this long, and prints them with the path `failed`.
//! The code `ok` accepts its request.
//! It uses the server code of the protocol's own crates and does not depend on the code under test.

use std::borrow::Cow;
use std::io::{Read as _, Write as _};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use axum::body::Bytes;
use axum::http::{HeaderMap, StatusCode};
use axum::response::IntoResponse as _;
use axum::routing::post;
use flate2::read::GzDecoder;
use opentelemetry_proto::tonic::collector::metrics::v1::metrics_service_server::{
    MetricsService, MetricsServiceServer,
};
use opentelemetry_proto::tonic::collector::metrics::v1::{ExportMetricsServiceRequest, ExportMetricsServiceResponse};
use opentelemetry_proto::tonic::collector::trace::v1::trace_service_server::{TraceService, TraceServiceServer};
use opentelemetry_proto::tonic::collector::trace::v1::{
    ExportTracePartialSuccess, ExportTraceServiceRequest, ExportTraceServiceResponse,
};
use prost::Message;
use tokio::net::TcpListener;
use tonic::codec::CompressionEncoding;
use tonic::{Request, Response, Status};
use tonic_types::{ErrorDetails, StatusExt as _};

struct Receiver;

/// Returns whether the second argument is `mode`.
fn is(mode: &str) -> bool {
    std::env::args().nth(2).as_deref() == Some(mode)
}

/// Returns whether this request with spans is rejected as a whole.
fn rejects() -> bool {
    static FIRST: AtomicBool = AtomicBool::new(true);
    is("rejects-first") && FIRST.swap(false, Ordering::Relaxed)
}

/// Returns the code with which this request with spans fails, and the seconds that the client is asked to wait.
fn fails() -> Option<(u16, Option<u64>)> {
    static REQUESTS: AtomicUsize = AtomicUsize::new(0);
    let codes = std::env::args().nth(3).filter(|_| is("fails"))?;
    let code = codes.split(',').nth(REQUESTS.fetch_add(1, Ordering::Relaxed))?.parse().ok()?;
    Some((code, std::env::args().nth(4).map(|seconds| seconds.parse().expect("the wait is a number"))))
}

/// Returns the response to a request with spans.
fn answer() -> ExportTraceServiceResponse {
    let refuses = is("refuses");
    let part = ExportTracePartialSuccess { rejected_spans: 1, error_message: "too old".to_owned() };
    ExportTraceServiceResponse { partial_success: refuses.then_some(part) }
}

/// Prints a request, and flushes so that the reader gets it at once.
fn print(path: &str, request: &impl serde::Serialize) {
    let line = serde_json::to_string(&(path, request)).expect("a message is JSON");
    let mut out = std::io::stdout().lock();
    writeln!(out, "{line}").and_then(|()| out.flush()).expect("the test reads the output");
}

#[tonic::async_trait]
impl TraceService for Receiver {
    async fn export(
        &self,
        request: Request<ExportTraceServiceRequest>,
    ) -> Result<Response<ExportTraceServiceResponse>, Status> {
        let has = |name: &str, value: &str| request.metadata().get(name).is_some_and(|found| found == value);
        if is("wants-key") && !(has("api-key", "s e") && has("grpc-encoding", "gzip")) {
            return Err(Status::unauthenticated("no key"));
        }
        if rejects() {
            return Err(Status::invalid_argument("bad data"));
        }
        if let Some((code, wait)) = fails() {
            print("failed", request.get_ref());
            let retry = wait.map(|seconds| ErrorDetails::with_retry_info(Some(Duration::from_secs(seconds))));
            return Err(Status::with_error_details(i32::from(code).into(), "\u{1b}[2J", retry.unwrap_or_default()));
        }
        print("/v1/traces", request.get_ref());
        Ok(Response::new(answer()))
    }
}

#[tonic::async_trait]
impl MetricsService for Receiver {
    async fn export(
        &self,
        request: Request<ExportMetricsServiceRequest>,
    ) -> Result<Response<ExportMetricsServiceResponse>, Status> {
        print("/v1/metrics", request.get_ref());
        Ok(Response::new(ExportMetricsServiceResponse::default()))
    }
}

/// Decompresses `body` if it begins with the magic number of gzip (RFC 1952, 2.3.1), as no protobuf message does.
/// Collectors compress the requests that they forward.
fn unpacked(body: &[u8]) -> Cow<'_, [u8]> {
    if !body.starts_with(&[0x1f, 0x8b]) {
        return body.into();
    }
    let mut whole = vec![];
    GzDecoder::new(body).read_to_end(&mut whole).expect("the body is complete gzip data");
    whole.into()
}

/// Decodes and prints a message that arrived by HTTP, and returns the response `answer`.
fn take<M: Message + Default + serde::Serialize>(
    path: &str,
    body: &Bytes,
    answer: &impl Message,
) -> (StatusCode, Vec<u8>) {
    match M::decode(&unpacked(body)[..]) {
        Ok(message) => {
            print(path, &message);
            (StatusCode::OK, answer.encode_to_vec())
        }
        Err(_) => (StatusCode::BAD_REQUEST, vec![]),
    }
}

#[tokio::main(flavor = "current_thread")]
async fn main() {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("loopback has a free port");
    println!("{}", listener.local_addr().expect("the listener is bound").port());
    if std::env::args().nth(1).as_deref() == Some("http") {
        let traces = post(async |headers: HeaderMap, body: Bytes| {
            if is("wants-key") && headers.get("api-key").is_none_or(|key| key != "s e") {
                return (StatusCode::UNAUTHORIZED, "no key").into_response();
            }
            if rejects() {
                return (StatusCode::BAD_REQUEST, "bad data").into_response();
            }
            if let Some((code, wait)) = fails() {
                let _ = take::<ExportTraceServiceRequest>("failed", &body, &answer());
                let status = StatusCode::from_u16(code).expect("it is an HTTP status");
                return (status, wait.map(|seconds| [("retry-after", seconds.to_string())]), ()).into_response();
            }
            take::<ExportTraceServiceRequest>("/v1/traces", &body, &answer()).into_response()
        });
        let metrics = post(async |body: Bytes| {
            take::<ExportMetricsServiceRequest>("/v1/metrics", &body, &ExportMetricsServiceResponse::default())
        });
        let router = axum::Router::new().route("/v1/traces", traces);
        let router = if is("traces-only") { router } else { router.route("/v1/metrics", metrics) };
        axum::serve(listener, router).await.expect("the server runs until it is killed");
    } else {
        let incoming = tonic::transport::server::TcpIncoming::from(listener);
        let metrics = MetricsServiceServer::new(Receiver).accept_compressed(CompressionEncoding::Gzip);
        tonic::transport::Server::builder()
            .add_service(TraceServiceServer::new(Receiver).accept_compressed(CompressionEncoding::Gzip))
            .add_optional_service((!is("traces-only")).then_some(metrics))
            .serve_with_incoming(incoming)
            .await
            .expect("the server runs until it is killed");
    }
}
