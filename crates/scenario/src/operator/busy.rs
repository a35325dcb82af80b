//! A connection that is never idle, as one from a load balancer can be. A server must close it to shut down.

#![expect(clippy::disallowed_methods, reason = "the client is an unmodified program, whose clock is simulated")]

use std::io::{self, BufRead as _, BufReader, Write as _};
use std::net::TcpStream;
use std::sync::Arc;
use std::time::{Duration, Instant};

use super::{Instruction, Operator, name, now};
use tumult_base::{ProcessId, Time};

/// The time for which each request is incomplete.
const PAUSE: Duration = Duration::from_millis(250);
/// The time after which the client gives up. It exceeds the usual grace periods.
const LIMIT: Duration = Duration::from_mins(5);

impl Operator {
    /// Returns the time at which the connection has ended.
    pub(super) async fn keep_busy(&self, server: ProcessId, port: u16) -> Time {
        self.note(server, "gets a connection that stays busy");
        let host = name(server);
        let client: Instruction = Arc::new(move || send_requests(&host, port).map_err(|error| error.to_string()));
        // The server may end the connection in any way.
        _ = self.instruct(&client).await;
        now()
    }
}

/// Asks for a path that no service has, and begins each request as soon as the previous one has its reply.
fn send_requests(host: &str, port: u16) -> io::Result<()> {
    let (mut stream, end) = (TcpStream::connect((host, port))?, Instant::now() + LIMIT);
    stream.set_read_timeout(Some(LIMIT))?;
    let mut lines = BufReader::new(stream.try_clone()?).lines();
    while Instant::now() < end {
        stream.write_all(format!("HEAD /.well-known/tumult HTTP/1.1\r\nHost: {host}\r\n").as_bytes())?;
        std::thread::sleep(PAUSE);
        stream.write_all(b"\r\n")?;
        while !lines.next().ok_or(io::ErrorKind::UnexpectedEof)??.is_empty() {}
    }
    Ok(())
}
