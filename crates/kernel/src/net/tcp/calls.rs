//! The calls of a program on a stream. A call that cannot proceed returns `None`, and registers the waiter that its
//! argument `waiter` returns, if any.

use std::io;
use std::net::Shutdown;

use super::config::FIN_WAIT;
use super::end::State;
use super::{ACK, Address, Side, StreamOptions};
use crate::net::{copy, wait};
use crate::task::Waiter;
use crate::trace::Hint;
use tumult_base::Time;

impl Side<'_> {
    /// Returns the addresses of this end and of its peer.
    pub const fn addresses(&self) -> [Address; 2] {
        [self.end.address(), self.peer.address()]
    }

    /// Reports the pending error, and clears it.
    #[inline]
    pub fn take_error(&mut self) -> Result<(), io::ErrorKind> {
        self.end.error.take().map_or(Ok(()), Err)
    }

    /// Stores an error of the connection again, so that the next call reports it. Other errors are ignored.
    pub const fn keep_error(&mut self, error: io::ErrorKind) {
        if matches!(error, io::ErrorKind::TimedOut | io::ErrorKind::ConnectionReset | io::ErrorKind::HostUnreachable) {
            self.end.error = Some(error);
        }
    }

    /// Returns `Some` when the handshake is complete.
    pub fn connected(&mut self, waiter: impl FnOnce() -> Waiter) -> io::Result<Option<()>> {
        self.take_error()?;
        if self.end.state == State::Connecting {
            wait(self.core, &mut self.end.writers, waiter())
        } else {
            Ok(Some(()))
        }
    }

    // ---- reading

    /// Reads up to `buffer.len()` bytes. Returns `Some(0)` at the end of the stream.
    #[inline]
    pub fn read<W: Into<Option<Waiter>>>(
        &mut self,
        buffer: &mut [u8],
        waiter: impl FnOnce() -> W,
    ) -> io::Result<Option<usize>> {
        let n = self.peek(buffer, waiter)?;
        if let Some(n @ 1..) = n {
            self.end.read += n as u64;
            if self.common.realism == crate::Realism::Typical {
                self.tune_sizes(n as u64);
            }
            let end = &*self.end;
            self.peer.release(end);
            // The peer learns of the free space when it is half of the buffer.
            if end.window_end() - end.advertised >= end.receive_buffer / 2 && end.is_live() && !end.finished {
                self.send_control(ACK);
            }
        }
        Ok(n)
    }

    /// Reads as [`read`](Self::read) does, but leaves the data in the buffer.
    #[inline]
    pub fn peek<W: Into<Option<Waiter>>>(
        &mut self,
        buffer: &mut [u8],
        waiter: impl FnOnce() -> W,
    ) -> io::Result<Option<usize>> {
        if self.end.readable() > 0 {
            self.core.trace.record_stream_read(self.id.end);
            if self.end.in_pieces && self.end.readable() < buffer.len() as u64 {
                self.core.trace.hint(self.core.now, self.end.process(), Hint::ShortRead);
            }
            return Ok(Some(copy(self.peer.buffer.get(self.end.read, self.end.received), buffer)));
        }
        // The end of the peer's stream takes precedence over an error. A local shutdown for reading does not, and data
        // that arrives after it can still be read.
        if self.end.finished || buffer.is_empty() {
            return Ok(Some(0));
        }
        self.take_error()?;
        if self.end.awaits_data() { wait(self.core, &mut self.end.readers, waiter()) } else { Ok(Some(0)) }
    }

    /// Returns `Some` if a read would return data, the end of the stream or an error. The error is not cleared.
    pub fn readable(&mut self, waiter: impl FnOnce() -> Waiter) -> io::Result<Option<()>> {
        let waits = self.end.readable() == 0 && self.end.error.is_none() && self.end.awaits_data();
        if waits { wait(self.core, &mut self.end.readers, waiter()) } else { Ok(Some(())) }
    }

    // ---- writing

    /// Writes as many bytes as fit into the send buffer.
    #[inline]
    pub fn write<W: Into<Option<Waiter>>>(
        &mut self,
        data: &[u8],
        waiter: impl FnOnce() -> W,
    ) -> io::Result<Option<usize>> {
        self.take_error()?;
        let end = &mut *self.end;
        if !end.takes_data() {
            return Err(io::ErrorKind::BrokenPipe.into());
        }
        if data.is_empty() {
            return Ok(Some(0));
        }
        let room = end.send_buffer.saturating_sub(end.queued());
        end.starved |= data.len() as u64 > room;
        if room == 0 || end.state == State::Connecting {
            return wait(self.core, &mut end.writers, waiter());
        }
        let n = data.len().min(room as usize);
        if self.common.tap.is_some() {
            self.write_tapped(&data[..n]);
        } else {
            end.buffer.write(&data[..n]);
        }
        self.output();
        if self.common.config.nagle {
            self.record_write();
        }
        Ok(Some(n))
    }

    /// Returns `Some` if a write would accept data or fail immediately.
    pub fn writable(&mut self, waiter: impl FnOnce() -> Waiter) -> io::Result<Option<()>> {
        let is_full = self.end.error.is_none() && self.end.takes_data() && self.end.queued() >= self.end.send_buffer;
        let waits = is_full || self.end.state == State::Connecting;
        if waits { wait(self.core, &mut self.end.writers, waiter()) } else { Ok(Some(())) }
    }

    // ---- ending

    /// Shuts down reading, writing or both.
    pub fn shutdown(&mut self, what: Shutdown) -> io::Result<()> {
        if self.end.state != State::Open {
            return Err(io::ErrorKind::NotConnected.into());
        }
        self.end.read_shut |= what != Shutdown::Write;
        if what != Shutdown::Read {
            self.end.ending = true;
            self.output();
        }
        self.wake();
        Ok(())
    }

    /// Ends the stream before a [`close`](Self::close), and returns `Some` once that has no data to wait for.
    pub fn linger(&mut self, waiter: impl FnOnce() -> Option<Waiter>) -> io::Result<Option<()>> {
        if self.end.state != State::Open || self.end.queued() == 0 || self.end.readable() > 0 {
            return Ok(Some(()));
        }
        self.end.ending = true;
        self.output();
        wait(self.core, &mut self.end.writers, waiter())
    }

    /// Closes the program's end. The machine sends the remaining data and ends the stream, or resets the connection if
    /// received data was not read.
    pub fn close(&mut self) {
        self.disown();
        let end = &mut *self.end;
        match end.state {
            State::Absent | State::TimeWait | State::Closed => {}
            // If the peer still accepts the connection, it gets a reset.
            State::Connecting => self.finish(State::Closed, None),
            _ if end.readable() > 0 || !end.ahead.is_empty() || end.options.abortive => self.abort(None),
            _ => {
                end.alive_at = if end.has_ended() { self.core.now + FIN_WAIT } else { Time::MAX };
                end.ending = true;
                self.output();
            }
        }
    }

    /// Takes the end from its program. No program is left to be notified of a silent peer, so keepalive stops.
    /// Remaining data is sent with its own retransmission limit.
    pub(super) fn disown(&mut self) {
        (self.end.owned, self.end.options.keepalive) = (false, None);
        for waiters in [&mut self.end.readers, &mut self.end.writers, &mut self.end.watchers] {
            self.core.discard(waiters.take());
        }
    }

    // ---- options

    /// Returns the options that the program has set.
    pub const fn options(&self) -> StreamOptions {
        self.end.options
    }

    /// Sets `SO_REUSEADDR`: whether other sockets with this option may bind the port of this end.
    pub fn set_reuse(&mut self, reuse: bool) {
        let (end, ports) = (&mut *self.end, &mut self.common.ports);
        if end.is_live() && end.reuse != reuse {
            ports.release(end.process(), end.claim());
            end.reuse = reuse;
            ports.take(end.process(), end.claim());
        }
    }

    /// Sets the options, and restarts the keepalive timer.
    pub fn set_options(&mut self, options: StreamOptions) {
        self.end.options = options;
        self.end.keep_alive(self.core.now);
        self.arm();
    }
}
