//! Conditions that wait for a request, and the faults that act on one.

use std::io;
use std::time::Duration;

use tumult_sim::fault::Condition;
use tumult_sim::net::{TcpListener, TcpStream};
use tumult_sim::search::Search;
use tumult_sim::task::spawn;
use tumult_sim::time::sleep;
use tumult_sim::{Fault, Observed, Sim};

const POST: &str = "POST /orders HTTP/1.1\r\n\r\n";

async fn read(stream: &mut TcpStream) -> io::Result<String> {
    let mut bytes = [0; 200];
    let len = stream.read(&mut bytes).await?;
    String::from_utf8_lossy(&bytes[..len]).lines().next().map(String::from).ok_or(io::ErrorKind::UnexpectedEof.into())
}

/// Answers each request with the number of all so far.
async fn server(count: Observed<usize>) {
    let listener = TcpListener::bind("0.0.0.0:1").await.unwrap();
    while let Ok((mut stream, _)) = listener.accept().await {
        let count = count.clone();
        spawn(async move {
            while read(&mut stream).await.is_ok() {
                count.update(|count| *count += 1);
                _ = stream.write_all(count.get().to_string().as_bytes()).await;
            }
        });
    }
}

/// Sends each request on its connection, of two.
async fn client(requests: &[(usize, &str)]) -> String {
    let mut streams = [TcpStream::connect("server:1").await.unwrap(), TcpStream::connect("server:1").await.unwrap()];
    let mut replies = vec![];
    for (connection, request) in requests {
        _ = streams[*connection].write_all(request.as_bytes()).await;
        replies.push(read(&mut streams[*connection]).await.unwrap_or_else(|_| "-".into()));
        sleep(Duration::from_secs(1)).await;
    }
    replies.join(", ")
}

fn run(sim: &mut Sim, requests: &'static [(usize, &str)], fault: &str) -> String {
    let count = sim.observe("count", 0);
    sim.process("server", move || server(count.clone()));
    let app = sim.client("app", move || client(requests));
    sim.fault(Fault::from_planned(&format!("f {fault}").parse().unwrap(), |name| sim.process_named(name)));
    sim.run().output::<String>(app).unwrap().clone()
}

fn replies(requests: &'static [(usize, &str)], fault: &str) -> String {
    run(&mut Sim::new(1), requests, fault)
}

#[test]
fn disconnect_breaks_one_connection_before_or_after_the_effect() {
    let requests = &[(0, "get a"), (0, "put a"), (1, "get a")];
    assert_eq!(replies(requests, r#"on request "PUT" disconnect app"#), "1, -, 2");
    assert_eq!(replies(requests, r#"on reply "PUT" disconnect app"#), "1, -, 3");
}

#[test]
fn each_clause_narrows_the_condition() {
    for (clauses, expected) in [
        ("", "-, -, -, -"),
        ("#2", "1, 2, -, -"),
        (r#"with "4""#, "1, 2, 3, -"),
        (r#"after "put: 2""#, "1, 2, -, -"),
        ("by app to server", "-, -, -, -"),
        ("by server", "1, 2, 3, 4"),
        ("to app", "1, 2, 3, 4"),
    ] {
        let fault = format!(r#"on reply "get" {clauses} disconnect app"#);
        assert_eq!(replies(&[(0, "get a"), (0, "put a"), (0, "get a"), (0, "get a")], &fault), expected, "{clauses}");
    }
    assert_eq!(Condition::request("a").to("db").after("b").with("c").name(), r#"reply "a" with "c" after "b" to db"#);
}

#[test]
fn rejected_request_has_no_effect() {
    let fault = r#"on request "POST /orders" reject app"#;
    assert_eq!(replies(&[(0, POST), (1, POST)], fault), "HTTP/1.1 503 Service Unavailable, 1");
}

#[test]
fn request_is_not_rejected_after_its_effect_or_in_another_protocol() {
    assert_eq!(replies(&[(0, POST)], r#"on reply "POST" reject app"#), "1");
    assert_eq!(replies(&[(0, "POST it")], r#"on request "POST" reject app"#), "1");
}

#[test]
fn unknown_receiver_is_an_error() {
    let found = Search::new("typo").run(|sim: &mut Sim| _ = run(sim, &[], r#"on request "a" to servr kill app"#));
    assert!(found.report().unwrap().contains("unknown process `servr`"));
}

#[test]
fn withheld_reply_arrives_when_the_fault_ends() {
    let mut sim = Sim::new(1);
    assert_eq!(run(&mut sim, &[(0, "get a"), (0, "get b")], r#"on reply "a" withhold app for 5s"#), "1, 2");
    assert_eq!(sim.now().since_start().as_secs(), 7);
}
