//! Deploys and shutdowns of a service that keeps one file for each note. The variable `BUG` chooses its behaviour.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::time::Duration;

use http_body_util::Full;
use hyper::body::{Bytes, Incoming};
use hyper::service::service_fn;
use hyper::{Method, Request, Response};
use hyper_util::rt::TokioIo;
use tokio::net::TcpListener;
use tokio::signal::unix::{SignalKind, signal};
use tokio::task::JoinSet;
use tumult_sim::fault::Signal;
use tumult_sim::{Sim, process};

use crate::notes::send;
use crate::run;

async fn serve(bug: &'static str, is_new: bool) -> io::Result<()> {
    if is_new {
        fs::write("/format", "2")?;
    } else if bug == "refuses" && fs::exists("/format")? {
        return Err(io::Error::other("the data has a newer format"));
    }
    if bug == "volatile" || bug == "forgets" && is_new {
        _ = fs::remove_dir_all("/notes");
    }
    fs::create_dir_all("/notes")?;
    let kind = if bug == "interrupt" { SignalKind::interrupt() } else { SignalKind::terminate() };
    let mut stop = signal(if bug == "no handler" { SignalKind::hangup() } else { kind })?;
    let (listener, mut connections) = (TcpListener::bind("0.0.0.0:80").await?, JoinSet::new());
    let stopping = tokio::sync::watch::Sender::new(());
    loop {
        let (stream, _) = tokio::select! { accepted = listener.accept() => accepted?, _ = stop.recv() => break };
        let handler = service_fn(move |request: Request<Incoming>| async move {
            tokio::time::sleep(Duration::from_millis(100)).await;
            let (status, text) =
                answer(bug, is_new, &request).map_or_else(|_| (404, String::new()), |text| (200, text));
            Response::builder().status(status).body(Full::new(Bytes::from(text)))
        });
        let connection = hyper::server::conn::http1::Builder::new().serve_connection(TokioIo::new(stream), handler);
        let mut stopping = stopping.subscribe();
        connections.spawn(async move {
            let mut connection = std::pin::pin!(connection);
            tokio::select! { result = connection.as_mut() => return result, _ = stopping.changed() => {} }
            if bug != "keeps alive" {
                connection.as_mut().graceful_shutdown();
            }
            connection.await
        });
    }
    drop(listener);
    stopping.send_replace(());
    match bug {
        "exits" => {}
        "lingers" | "lingers in time" => tokio::time::sleep(Duration::from_secs(20)).await,
        _ => drop(connections.join_all().await),
    }
    Ok(())
}

fn answer(bug: &str, is_new: bool, request: &Request<Incoming>) -> io::Result<String> {
    let path = request.uri().path();
    if request.method() == Method::PUT {
        let mut file = File::create(path)?;
        file.write_all(match bug {
            "escapes" if is_new => b"a%20note",
            "prefixes" if is_new => b"1:a note",
            _ => b"a note",
        })?;
        return file.sync_all().map(|()| "saved".into());
    }
    let text = fs::read_to_string(if is_new && bug == "broken" { "/nothing" } else { path })?;
    // The new release also shows the text in another form, which is no bug unless it lacks a part.
    let text = match bug {
        "quotes" if is_new => format!("'{text}'"),
        "prefixes" if is_new => format!("'{}'", &text[2..]),
        "prefixes" => text.replace("1:", ""),
        _ => text,
    };
    // The further field of the new release is no bug.
    Ok(if is_new {
        format!(r#"{{"text":"{}","stars":0}}"#, text.replace("%20", " "))
    } else {
        format!(r#"{{"text":"{text}"}}"#)
    })
}

fn declare(sim: &mut Sim, has_new_release: bool) {
    let bug: &'static str = std::env::var("BUG").unwrap_or_default().leak();
    let notes = sim.process("notes", process::tokio(move || serve(bug, false)).ready_on_port(80));
    if has_new_release {
        sim.new_release(notes, process::tokio(move || serve(bug, true)));
    }
    match bug {
        "interrupt" => sim.stop_signal(notes, Signal::Interrupt),
        "lingers in time" => sim.stop_grace_period(notes, Duration::from_secs(25)),
        _ => {}
    }
    sim.flow("author", async |n| {
        send(Method::PUT, &format!("/notes/{n}"), "").await?;
        if send(Method::GET, &format!("/notes/{n}"), "").await?.is_empty() {
            Err("the note is missing".into())
        } else {
            Ok(())
        }
    });
}

#[tumult_sim::test(search = "auto", seeds = 1)]
#[ignore = "another test runs it"]
fn deployed(sim: &mut Sim) {
    declare(sim, true);
    sim.focus("deploy");
    sim.run();
}

#[tumult_sim::test(search = "auto", seeds = 1)]
#[ignore = "another test runs it"]
fn stopped(sim: &mut Sim) {
    declare(sim, false);
    sim.focus("GET");
    sim.run();
}

#[test]
fn compatible_release_passes_each_deploy() {
    assert!(!run("operations::deployed", "", true, &["operational faults: 3 of 3", "3 deploy"]).contains("warning"));
}

#[test]
fn each_release_must_read_the_data_of_the_other() {
    run(
        "operations::deployed",
        "forgets",
        false,
        &["LOST_EFFECT", "the new release is deployed\n", "notes starts its new release"],
    );
    run(
        "operations::deployed",
        "escapes",
        false,
        &["LOST_EFFECT", "deployed and rolled back", "notes returns to its old release"],
    );
}

#[test]
fn field_that_the_releases_show_differently_must_have_one_of_their_values() {
    run("operations::deployed", "prefixes", false, &["WRONG_EFFECT", "'note'", "the new release is deployed\n"]);
    run("operations::deployed", "quotes", true, &["no new failure mode"]);
}

#[test]
fn deploy_is_not_blamed_for_the_bugs_of_one_release() {
    run("operations::deployed", "volatile", false, &["LOST_EFFECT", "the machines restart in turn"]);
    run(
        "operations::deployed",
        "broken",
        false,
        &["inconclusive", "the new release fails by itself", "the note is missing"],
    );
}

#[test]
fn refused_rollback_is_listed() {
    run("operations::deployed", "refuses", true, &["1 for review", "notes does not start after a rollback"]);
}

#[test]
fn handler_of_the_stop_signal_must_finish_accepted_requests() {
    run("operations::stopped", "exits", false, &["UNCLEAN_STOP notes drops a request", "it handles the signal"]);
    run("operations::stopped", "no handler", true, &["1 for review", "it has no handler for the signal"]);
    for twin in ["", "interrupt"] {
        assert!(!run("operations::stopped", twin, true, &["operational faults: 5 of 5"]).contains("warning"));
    }
}

#[test]
fn server_must_close_a_busy_connection() {
    run("operations::stopped", "keeps alive", false, &["notes has to be killed", "while a connection is busy"]);
}

#[test]
fn handler_must_exit_within_the_grace_period() {
    run("operations::stopped", "lingers", false, &["UNCLEAN_STOP notes has to be killed", "still runs after 10s"]);
    run("operations::stopped", "lingers in time", true, &["no new failure mode"]);
}
