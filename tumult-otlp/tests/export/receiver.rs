//! Runs `examples/receiver.rs` in a separate process.

use std::io::{BufRead as _, BufReader};
use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::thread::{self, JoinHandle};

use serde_json::Value;
use socket2::{Domain, Socket, Type};

/// A running receiver. It is killed when this value is dropped.
pub(crate) struct Receiver {
    child: Child,
    /// A thread that reads the output continuously, since a full pipe would block the receiver.
    lines: Option<JoinHandle<Vec<String>>>,
    pub(crate) port: u16,
}

impl Receiver {
    pub(crate) fn start(protocol: &str) -> Self {
        Self::with(&[protocol])
    }

    /// Starts a receiver with the arguments of `examples/receiver.rs`.
    pub(crate) fn with(args: &[&str]) -> Self {
        let mut child =
            Command::new(program()).args(args).stdout(Stdio::piped()).spawn().expect("cargo builds examples for tests");
        let mut lines = BufReader::new(child.stdout.take().expect("it is piped"));
        let mut port = String::new();
        lines.read_line(&mut port).unwrap();
        let lines = thread::spawn(|| lines.lines().map(Result::unwrap).collect());
        Self { child, lines: Some(lines), port: port.trim().parse().expect("the first line is the port") }
    }

    pub(crate) fn endpoint(&self) -> String {
        format!("http://127.0.0.1:{}", self.port)
    }

    /// Stops the receiver and returns the paths and requests that it received. It prints each request before it
    /// answers.
    pub(crate) fn stop(mut self) -> Vec<(String, Value)> {
        self.child.kill().unwrap();
        let lines = self.lines.take().expect("it is stopped once").join().unwrap();
        lines.iter().map(|line| serde_json::from_str(line).unwrap()).collect()
    }
}

impl Drop for Receiver {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// A port of this process that refuses all connections: it is bound, and nothing listens there.
pub(crate) struct Closed(Socket);

impl Closed {
    pub(crate) fn new() -> Self {
        let socket = Socket::new(Domain::IPV4, Type::STREAM, None).unwrap();
        socket.bind(&SocketAddr::from(([127, 0, 0, 1], 0)).into()).unwrap();
        Self(socket)
    }

    pub(crate) fn endpoint(&self) -> String {
        format!("http://{}", self.0.local_addr().unwrap().as_socket().unwrap())
    }
}

/// Returns the path of the example, which cargo builds in the same profile as this test.
fn program() -> PathBuf {
    let this = std::env::current_exe().unwrap();
    let folder = this.ancestors().nth(5).expect("it is build/PACKAGE/HASH/out/NAME in the folder of the profile");
    folder.join("examples/receiver").with_extension(std::env::consts::EXE_EXTENSION)
}
