//! A service that keeps notes in files, and a client for it. The variable `BUG` plants a defect in the service.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::sync::atomic::{AtomicBool, Ordering};

use http_body_util::{BodyExt as _, Full};
use hyper::body::{Bytes, Incoming};
use hyper::service::service_fn;
use hyper::{Method, Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use tokio::net::{TcpListener, TcpStream};
use tumult_sim::{Process, Sim, flow, process};

/// Whether this incarnation has found the notes of an earlier one.
static HAS_RESTARTED: AtomicBool = AtomicBool::new(false);

pub(crate) fn declare(sim: &mut Sim) -> Process {
    let bug: &'static str = std::env::var("BUG").unwrap_or_default().leak();
    sim.process("notes", process::tokio(move || serve(bug)).ready_on_port(80))
}

async fn serve(bug: &'static str) -> io::Result<()> {
    fs::create_dir_all("/notes")?;
    // On ext4, the first sync of a note also saves this directory.
    HAS_RESTARTED.store(fs::read_dir("/notes")?.count() > 0, Ordering::Relaxed);
    let listener = TcpListener::bind("0.0.0.0:80").await?;
    loop {
        let (stream, _) = listener.accept().await?;
        let handler = service_fn(move |request: Request<Incoming>| async move {
            let (head, body) = request.into_parts();
            let (status, text) = answer(bug, &head.method, head.uri.path(), &body.collect().await?.to_bytes());
            Ok::<_, hyper::Error>(Response::builder().status(status).body(Full::new(Bytes::from(text))).unwrap())
        });
        tokio::spawn(hyper::server::conn::http1::Builder::new().serve_connection(TokioIo::new(stream), handler));
    }
}

fn answer(bug: &str, method: &Method, path: &str, body: &[u8]) -> (StatusCode, String) {
    let has_restarted = HAS_RESTARTED.load(Ordering::Relaxed);
    let result = match (method.as_str(), path.strip_prefix("/notes")) {
        _ if has_restarted && bug == "stuck" => Err(io::Error::other("the index is stale")),
        // This is no defect: the service says in the body that it has done nothing.
        ("PUT", _) if has_restarted && bug == "busy" && HAS_RESTARTED.swap(false, Ordering::Relaxed) => {
            Ok("busy".into())
        }
        ("PUT", _) if has_restarted && bug == "erases" && HAS_RESTARTED.swap(false, Ordering::Relaxed) => {
            store(bug, path, b"").and(Err(io::Error::other("the note is erased")))
        }
        ("POST", None) if path == "/login" => {
            Ok(format!("token-{:016x}", std::hash::BuildHasher::hash_one(&std::hash::RandomState::new(), 0)))
        }
        ("POST", Some("")) => {
            let id = fs::read_dir("/notes").unwrap().count() + 1;
            store(bug, &format!("/notes/{id}"), body).map(|()| format!(r#"{{"id":{id}}}"#))
        }
        ("PUT", Some(_)) => store(bug, path, body).map(|()| "saved".into()),
        ("GET", Some(rest)) if let Some((name, text)) = rest.split_once("/set/") => {
            store(bug, &format!("/notes{name}"), text.as_bytes()).map(|()| "saved".into())
        }
        ("GET", Some(_)) => fs::read_to_string(path),
        _ => Err(io::ErrorKind::NotFound.into()),
    };
    match result {
        Ok(text) => (StatusCode::OK, text),
        Err(error) if error.kind() == io::ErrorKind::NotFound => (StatusCode::NOT_FOUND, String::new()),
        Err(error) => (StatusCode::SERVICE_UNAVAILABLE, error.to_string()),
    }
}

fn store(bug: &str, path: &str, text: &[u8]) -> io::Result<()> {
    let mut file = File::create(if bug == "in place" { path } else { "/draft" })?;
    file.write_all(text)?;
    file.sync_all()?;
    if bug != "in place" {
        fs::rename("/draft", path)?;
    }
    if bug == "unsynced" { Ok(()) } else { File::open("/notes")?.sync_all() }
}

/// Sends a request, and returns the body of its reply, whatever its status is.
pub(crate) async fn send(method: Method, path: &str, body: &str) -> flow::Result<String> {
    send_as("guest", method, path, body).await
}

pub(crate) async fn send_as(token: &str, method: Method, path: &str, body: &str) -> flow::Result<String> {
    let stream = TokioIo::new(TcpStream::connect("notes:80").await?);
    let (mut sender, connection) = hyper::client::conn::http1::handshake(stream).await?;
    tokio::spawn(connection);
    let request = Request::builder().method(method).uri(path).header("host", "notes").header("authorization", token);
    let reply = sender.send_request(request.body(Full::new(Bytes::from(body.to_owned())))?).await?;
    Ok(String::from_utf8(reply.into_body().collect().await?.to_bytes().into())?)
}
