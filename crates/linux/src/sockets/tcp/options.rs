//! Passes the options of a TCP socket to its port, its listener or its stream.

use std::net::SocketAddr;
use std::time::Duration;

use libc::{IPPROTO_IPV6, IPPROTO_TCP, SOL_SOCKET};

use super::{State, TcpSocket};
use crate::errno::Errno;
use crate::object::Object as _;
use crate::sockets::options::SocketOptions;
use crate::sockets::{try_stream, with_stream};
use tumult_kernel::net::Scope;
use tumult_kernel::net::tcp::{Keepalive, Side, StreamOptions};
use tumult_runtime::runtime::with;

impl TcpSocket {
    pub(super) fn reuses(&self) -> bool {
        self.settings.is_on(SOL_SOCKET, libc::SO_REUSEADDR) || self.settings.is_on(SOL_SOCKET, libc::SO_REUSEPORT)
    }

    pub(super) fn options(&self) -> StreamOptions {
        let seconds = |name| Duration::from_secs(self.settings.int(IPPROTO_TCP, name) as u64);
        let keepalive = self.settings.is_on(SOL_SOCKET, libc::SO_KEEPALIVE).then(|| Keepalive {
            idle: seconds(libc::TCP_KEEPIDLE),
            interval: seconds(libc::TCP_KEEPINTVL),
            count: self.settings.int(IPPROTO_TCP, libc::TCP_KEEPCNT) as u32,
        });
        let user_timeout = match self.settings.int(IPPROTO_TCP, libc::TCP_USER_TIMEOUT) {
            0 => None,
            ms => Some(Duration::from_millis(ms as u64)),
        };
        StreamOptions { keepalive, abortive: self.settings.linger() == Some(0), user_timeout }
    }

    /// Applies the options that have no timer.
    pub(super) fn apply_flags(&self, stream: &mut Side<'_>) {
        stream.set_reuse(self.reuses());
        // Linux joins the writes of a corked stream, so they do not wait for each other either.
        let is_on = |name| self.settings.is_on(IPPROTO_TCP, name);
        stream.set_nodelay(is_on(libc::TCP_NODELAY) || is_on(libc::TCP_CORK));
        stream.set_cork(is_on(libc::TCP_CORK));
        stream.set_sizes(self.settings.sizes());
    }

    /// Returns a `tcp_info` with the state, the timeout, the sizes of segments, the round trip and the congestion window.
    pub(super) fn tcp_info(&self) -> Vec<u8> {
        let stream = self.stream().and_then(|id| with_stream(id, |s| (s.readiness(), s.progress())));
        let mut words = [0; 26];
        words[0] = match stream.filter(|(it, _)| !it.closed) {
            None if matches!(self.state.get(), State::Listening(_)) => 10, // LISTEN
            None => 7,                                                     // CLOSE
            Some((it, _)) if it.connecting => 2,                           // SYN_SENT
            Some((it, _)) if it.read_ended => 8 + u64::from(it.ending),    // CLOSE_WAIT, LAST_ACK
            Some((it, sent)) if it.ending => 4 + u64::from(sent.has_ended), // FIN_WAIT1, FIN_WAIT2
            Some(_) => 1,                                                  // ESTABLISHED
        };
        if let Some((_, sent)) = stream {
            (words[2], words[4], words[5]) = (sent.timeout_ns / 1000, sent.segment, sent.segment);
            (words[17], words[20]) = (sent.round_trip_ns / 1000, sent.window / sent.segment);
        }
        words.map(|word| (word as u32).to_ne_bytes()).concat()
    }

    pub(super) fn apply_options(&self) -> Result<(), Errno> {
        if let Some(port) = self.port.get() {
            with(|w| w.net.tcp.common.ports.share(self.process, port, self.reuses()));
        }
        match self.state.get() {
            State::Fresh => {}
            State::Listening(id) => {
                let defers_s = self.settings.int(IPPROTO_TCP, libc::TCP_DEFER_ACCEPT).try_into().unwrap_or(0);
                with(|w| w.net.tcp.set_listener_options(id, self.reuses(), self.settings.sizes(), defers_s));
            }
            State::Stream { id, .. } => try_stream(id, |s| {
                // Setting the options restarts the keepalive timer, so unchanged options are not set.
                let options = self.options();
                if s.options() != options {
                    s.set_options(options);
                }
                self.apply_flags(s);
                Ok(())
            })?,
        }
        Ok(())
    }
}

/// Returns the scope of a socket that is bound to an address. With `IPV6_V6ONLY`, `::` does not stand for the IPv4
/// addresses too.
pub(in crate::sockets) fn scope_of(address: SocketAddr, settings: &SocketOptions) -> Scope {
    match Scope::of(address.ip()) {
        Scope::Any if settings.is_on(IPPROTO_IPV6, libc::IPV6_V6ONLY) => Scope::ONLY_V6,
        scope => scope,
    }
}
