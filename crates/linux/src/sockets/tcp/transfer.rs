//! Sending and receiving on a connected TCP socket.

use std::time::Duration;

use super::TcpSocket;
use crate::errno::Errno;
use crate::object::{Object, WaitMode};
use crate::ordinary;
use crate::sockets::{Outgoing, ReceiveFlags, Received, is_typical, try_stream, wait_for, with_stream};
use crate::thread::Thread;
use tumult_kernel::net::tcp::StreamId;

impl TcpSocket {
    pub(super) fn send_bytes(&self, me: &Thread, what: &Outgoing<'_>, how: WaitMode) -> Result<usize, Errno> {
        // The destination is ignored, because a stream has a peer.
        let id = self.stream().ok_or(Errno(libc::EPIPE))?;
        ordinary::may_split_write(me);
        let mut done = self.send_some(me, id, what.bytes, how)?;
        // A blocking call writes everything, unless an error occurs. On a typical loopback, each write may have made room.
        while done < what.bytes.len() && (!how.nonblocking || is_typical()) {
            match self.send_some(me, id, &what.bytes[done..], how) {
                Ok(n) => done += n,
                Err(error) => {
                    // The call returns what it has written. As on Linux, the next call reports the error.
                    let error = std::io::Error::from_raw_os_error(error.0).kind();
                    with_stream(id, |s| s.keep_error(error));
                    break;
                }
            }
        }
        if what.more {
            #[expect(
                clippy::redundant_closure_for_method_calls,
                reason = "a method of `Side` is not generic over its lifetime"
            )]
            with_stream(id, |s| s.join_next_write());
        }
        ordinary::count_sent(me, done);
        Ok(done)
    }

    pub(super) fn receive_bytes(
        &self,
        me: &Thread,
        into: &mut [u8],
        what: ReceiveFlags,
        how: WaitMode,
    ) -> Result<Received, Errno> {
        if what.refused {
            return Err(Errno(libc::EAGAIN));
        }
        if into.is_empty() {
            // As on Linux, this waits for data.
            self.receive_stream(me, &mut [0], true, how)?;
            return Ok(Received::stream(0));
        }
        if what.peek && what.all && !how.nonblocking {
            self.wait_for_bytes(me, into.len())?;
        }
        let mut done = self.receive_stream(me, into, what.peek, how)?;
        while what.all && !what.peek && !how.nonblocking && done > 0 && done < into.len() {
            match self.receive_stream(me, &mut into[done..], false, how) {
                Ok(n @ 1..) => done += n,
                Ok(0) | Err(_) => break,
            }
        }
        Ok(Received::stream(done))
    }

    #[inline]
    pub(super) fn receive_stream(
        &self,
        me: &Thread,
        into: &mut [u8],
        peek: bool,
        how: WaitMode,
    ) -> Result<usize, Errno> {
        let id = self.stream().ok_or(Errno(libc::ENOTCONN))?;
        let limit = || self.settings.timeout(libc::SO_RCVTIMEO);
        wait_for(me, "bytes of a TCP stream", how, limit, |waiter| {
            let waiter = || waiter.map(|make| make());
            try_stream(id, |s| if peek { s.peek(into, waiter) } else { s.read(into, waiter) })
        })
    }

    /// Waits until `count` bytes can be read, or until no more arrive.
    fn wait_for_bytes(&self, me: &Thread, count: usize) -> Result<(), Errno> {
        let id = self.stream().ok_or(Errno(libc::ENOTCONN))?;
        let limit = || self.settings.timeout(libc::SO_RCVTIMEO);
        let received = wait_for(me, "bytes of a TCP stream", WaitMode { nonblocking: false }, limit, |waiter| {
            let waits = with_stream(id, |s| {
                let now = s.readiness();
                let waits = now.unread < count as u64 && !(now.read_ended || now.closed || now.failed);
                if let Some(waiter) = waiter.filter(|_| waits) {
                    s.watch(waiter(), true);
                }
                waits
            });
            Ok((waits != Some(true)).then_some(()))
        });
        // At the timeout, the bytes that have arrived are returned.
        if received == Err(Errno(libc::EAGAIN)) { Ok(()) } else { received }
    }

    /// Ends the stream, and waits up to the time of `SO_LINGER` until its data is acknowledged.
    pub(super) fn await_acknowledgement(&self, me: &Thread) {
        let seconds = self.settings.linger().filter(|seconds| *seconds > 0 && is_typical());
        let Some((id, seconds)) = self.stream().zip(seconds) else { return };
        let limit = || Some(Duration::from_secs(seconds as u64));
        // `close` succeeds also at the timeout.
        _ = wait_for(
            me,
            "the acknowledgement of a closing TCP stream",
            WaitMode { nonblocking: false },
            limit,
            |waiter| try_stream(id, |s| s.linger(|| waiter.map(|make| make()))),
        );
    }

    /// Writes once, as much as there is room for.
    #[inline]
    fn send_some(&self, me: &Thread, id: StreamId, from: &[u8], how: WaitMode) -> Result<usize, Errno> {
        let limit = || self.settings.timeout(libc::SO_SNDTIMEO);
        wait_for(me, "room in the buffer of a TCP stream", how, limit, |waiter| {
            try_stream(id, |s| s.write(from, || waiter.map(|make| make())))
        })
    }
}
