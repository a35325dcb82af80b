//! A non-blocking WebSocket client uploads until its socket is full, and then only reads.

use std::net::{TcpListener, TcpStream};
use std::{error::Error, thread::sleep, time::Duration};

use tumult_sim::{Experiment, failure_mode, process};
use tungstenite::{Message, WebSocket, protocol::Role};

fn ping() -> Result<(), Box<dyn Error>> {
    let (stream, _) = TcpListener::bind("0.0.0.0:80")?.accept()?;
    stream.set_read_timeout(Some(Duration::from_secs(10)))?;
    let mut socket = WebSocket::from_raw_socket(stream, Role::Server, None);
    socket.send(Message::Ping(vec![]))?;
    sleep(Duration::from_millis(process::random_below(100)));
    while !socket.read().expect("no pong").is_pong() {}
    Ok(())
}

fn upload() -> std::io::Result<()> {
    let mut socket = WebSocket::from_raw_socket(TcpStream::connect("server:80")?, Role::Client, None);
    socket.get_ref().set_nonblocking(true)?;
    while socket.send(Message::Binary(vec![0; 1 << 18])).is_ok() {}
    loop {
        socket.read().ok();
        sleep(Duration::from_millis(20));
    }
}

/// If the automatic pong met a full socket, later calls of `read` never flushed it.
/// <https://github.com/snapview/tungstenite-rs/pull/393>
#[failure_mode(id = "FM_393", fixed = "0.21.0", bug_version = "tungstenite@0.20.1", symptom = "panicked: no pong")]
fn ping_is_answered(sim: &mut Experiment<'_>) {
    sim.client("server", process::program(ping));
    sim.process("uploader", process::program(upload));
    sim.run();
}
