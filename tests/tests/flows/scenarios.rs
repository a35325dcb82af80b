//! The tests that `main` runs with each defect of the service.

use std::time::Duration;

use hyper::Method;
use tumult_sim::{Experiment, Fault, Sim, flow};

use crate::notes::{declare, send, send_as};

/// Creates a note, edits it, and reads it by the ID that the service has chosen.
async fn edit(n: u64) -> flow::Result {
    let created: serde_json::Value = serde_json::from_str(&send(Method::POST, "/notes", &format!("draft {n}")).await?)?;
    let path = format!("/notes/{}", created["id"]);
    if send(Method::PUT, &path, &format!("final {n}")).await? == "busy" {
        return Err("the service is busy".into());
    }
    send(Method::GET, &path, "").await.map(drop)
}

fn with_flow(sim: &mut Sim, pass: impl AsyncFn(u64) -> flow::Result + 'static) {
    declare(sim);
    sim.flow("author", pass);
    sim.run();
}

#[tumult_sim::test(search = "auto", seeds = 2)]
#[ignore = "another test runs it"]
fn edits(sim: &mut Sim) {
    with_flow(sim, edit);
}

/// Retries its write, and polls until it can read it.
#[tumult_sim::test(search = "auto", seeds = 2)]
#[ignore = "another test runs it"]
fn retries(sim: &mut Sim) {
    with_flow(sim, async |n| {
        let path = format!("/notes/{n}");
        for (method, body, expected) in [(Method::PUT, "text", "saved"), (Method::GET, "", "text")] {
            while send(method.clone(), &path, body).await.as_deref() != Ok(expected) {
                tokio::time::sleep(Duration::from_millis(700)).await;
            }
        }
        Ok(())
    });
}

#[tumult_sim::test(search = "auto", seeds = 2)]
#[ignore = "another test runs it"]
fn asserts(sim: &mut Sim) {
    with_flow(sim, async |n| {
        assert!(send(Method::PUT, &format!("/notes/{n}"), "text").await? != "busy", "the note was not saved");
        Ok(())
    });
}

#[tumult_sim::test(search = "auto", seeds = 2)]
#[ignore = "another test runs it"]
fn has_a_typo(sim: &mut Sim) {
    with_flow(sim, async |_| send(Method::POST, "/note", "text").await.map(drop));
}

#[tumult_sim::test(search = "auto", seeds = 2)]
#[ignore = "another test runs it"]
fn logs_in(sim: &mut Sim) {
    with_flow(sim, async |n| {
        let token = send(Method::POST, "/login", "").await?;
        send_as(&token, Method::PUT, &format!("/notes/{n}"), "text").await.map(drop)
    });
}

#[tumult_sim::test(search = "auto", seeds = 2)]
#[ignore = "another test runs it"]
fn never_works(sim: &mut Sim) {
    with_flow(sim, async |_| Ok(tokio::net::TcpStream::connect("notes:81").await.map(drop)?));
}

#[tumult_sim::test(search = "auto", seeds = 2)]
#[ignore = "another test runs it"]
fn edits_two_at_once(sim: &mut Sim) {
    with_flow(sim, async |n| tokio::try_join!(edit(2 * n), edit(2 * n + 1)).map(drop));
}

#[tumult_sim::test(seeds = 2)]
#[ignore = "another test runs it"]
fn late_restart(sim: &mut Sim) {
    let notes = declare(sim);
    sim.flow("author", edit);
    sim.fault(Fault::kill(notes).at(Duration::from_secs(50)).lasting(Duration::from_secs(5)));
    sim.run();
}

#[tumult_sim::experiment(seeds = 2)]
#[ignore = "another test runs it"]
fn with_phases(x: &mut Experiment<'_>) {
    let notes = declare(x);
    x.flow("author", edit);
    x.trigger(Fault::kill(notes).lasting(Duration::from_secs(5)));
}

#[tumult_sim::test(search = "auto", seeds = 1)]
#[ignore = "another test runs it"]
fn writes_with_get(sim: &mut Sim) {
    declare(sim);
    sim.flow("author", async |n| {
        send(Method::GET, &format!("/notes/{n}/set/text{n}"), "").await?;
        send(Method::GET, &format!("/notes/{n}"), "").await.map(drop)
    });
    sim.run();
}
