//! ureq reads a response that TCP may deliver in pieces.

use std::io::{self, BufRead as _, BufReader, Write as _};
use std::net::TcpListener;

use tumult_sim::{Experiment, failure_mode, process};

fn serve() -> io::Result<()> {
    let (mut stream, _) = TcpListener::bind("0.0.0.0:80")?.accept()?;
    BufReader::new(&stream).lines().map_while(Result::ok).find(String::is_empty);
    stream.write_all(b"HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\nContent-Length: 5\r\n\r\nhello")
}

fn fetch() -> Result<(), ureq::Error> {
    assert_eq!(ureq::get("http://server/").call()?.body_mut().read_to_string()?, "hello");
    Ok(())
}

/// If the first read ended early in the status line, ureq rejected the response instead of reading on.
/// <https://github.com/algesten/ureq/pull/1026>
#[failure_mode(
    id = "FM_1026",
    fixed = "3.0.8", bug_version = ["ureq@3.0.7", "ureq-proto@0.3.2"],
    symptom = "client returned an error: Protocol(MissingResponseVersion)",
    seeds = 300,
)]
fn split_response_is_read(sim: &mut Experiment<'_>) {
    sim.process("server", process::program(serve));
    sim.client("client", process::program(fetch));
    sim.run();
}
