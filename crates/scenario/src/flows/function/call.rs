//! [`Call`]: a request of HTTP/1.1 that a flow has sent, and that can be sent again.

use std::io::{self, Read as _, Write as _};
use std::net::TcpStream;
use std::ops::Range;
use std::time::Duration;

use crate::audit::{Answer, Reading};
use crate::requests::{Exchange, Route, http};
use tumult_base::{ProcessId, Time, shortened};
use tumult_runtime::runtime::with;

/// The time for which a repeated request waits for each part of its reply.
const TIMEOUT: Duration = Duration::from_secs(10);
/// Number of characters of a reply that a failure quotes.
const QUOTED: usize = 200;

#[derive(Clone, Debug)]
pub(super) struct Call {
    pub(super) route: Route,
    pub(super) request: Vec<u8>,
    /// The bytes of the reply that the server has written.
    pub(super) reply: Vec<u8>,
    /// From its first attempt to the last of these bytes.
    pub(super) time: Range<Time>,
}

impl Call {
    pub(super) fn of(exchange: &Exchange) -> Self {
        let time = exchange.sent..exchange.sent;
        Self { route: exchange.route(), request: exchange.bytes.clone(), reply: vec![], time }
    }

    /// Returns its method and its target.
    pub(super) fn line(&self) -> [&str; 2] {
        let mut words = self.request.split(|byte| *byte == b' ').map(|word| str::from_utf8(word).unwrap_or_default());
        [(); 2].map(|()| words.next().unwrap_or_default())
    }

    pub(super) fn is_read(&self) -> bool {
        http::is_safe(&self.request)
    }

    /// Returns whether it asks for the same as another call, whatever its headers and its machine are.
    pub(super) fn repeats(&self, other: &Self) -> bool {
        self.line() == other.line() && self.body() == other.body()
    }

    pub(super) fn body(&self) -> &[u8] {
        http::split(&self.request)[2]
    }

    pub(super) fn status(&self) -> Option<u16> {
        http::status(&self.reply)
    }

    /// Returns its failure, unless its status is like the `usual` one. Without that, any status below 500 is good.
    pub(super) fn failure(&self, usual: Option<u16>) -> Option<Reading> {
        let Some(status) = self.status() else {
            return Some(Reading { answer: Answer::Error, text: "no reply".into() });
        };
        let is_good = match usual {
            Some(usual @ 400..) => status == usual,
            Some(usual) => status / 100 == usual / 100,
            None => status < 500,
        };
        (!is_good).then(|| {
            let body = shortened(&http::body(&self.reply), QUOTED).replace(char::is_control, " ");
            let text =
                if body.is_empty() { format!("status {status}") } else { format!("status {status} with `{body}`") };
            Reading { answer: Answer::Status(status), text }
        })
    }

    /// Sends it on a new connection, and keeps the reply. Returns its body, or its failure.
    pub(super) fn send(&mut self, usual: u16) -> Reading {
        self.reply.clear();
        if let Err(error) = self.exchange() {
            return Reading { answer: Answer::Error, text: error.to_string() };
        }
        let text = || format!("{} {}", http::redirect(&self.reply), http::body(&self.reply)).trim().to_owned();
        self.failure(Some(usual)).unwrap_or_else(|| Reading { answer: Answer::Expected, text: text() })
    }

    fn exchange(&mut self) -> io::Result<()> {
        let host = with(|world| world.processes.get(ProcessId(self.route.receiver)).name.clone());
        let mut stream = TcpStream::connect((&*host, self.route.port))?;
        stream.set_read_timeout(Some(TIMEOUT))?;
        stream.write_all(&http::last_on_connection(&self.request))?;
        stream.read_to_end(&mut self.reply).map(drop)
    }
}
