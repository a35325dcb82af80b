//! The read and write halves of a TCP stream.

use std::fmt;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::task::{Context, Poll};

use super::TcpStream;
use crate::net::bytes::{reads, writes};

/// The read half of a borrowed stream.
#[derive(Debug)]
pub struct ReadHalf<'a>(pub(super) &'a TcpStream);

/// The write half of a borrowed stream.
#[derive(Debug)]
pub struct WriteHalf<'a>(pub(super) &'a TcpStream);

/// The owned read half of a stream. The stream is closed when both halves are dropped.
#[derive(Debug)]
pub struct OwnedReadHalf(pub(super) Arc<TcpStream>);

/// The owned write half of a stream. Dropping it shuts down the write direction: the peer reads the end of the stream.
#[derive(Debug)]
pub struct OwnedWriteHalf {
    pub(super) stream: Arc<TcpStream>,
    shuts: bool,
}

/// The error returned by [`OwnedReadHalf::reunite`] for halves of different streams; contains both halves.
#[derive(Debug)]
pub struct ReuniteError(pub OwnedReadHalf, pub OwnedWriteHalf);

impl fmt::Display for ReuniteError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("failed to reunite two halves: they belong to different streams")
    }
}

impl std::error::Error for ReuniteError {}

impl OwnedWriteHalf {
    pub(super) fn new(stream: Arc<TcpStream>) -> Self {
        Self { stream, shuts: true }
    }

    /// Drops the half without shutting down the write direction.
    pub fn forget(mut self) {
        self.shuts = false;
    }
}

impl OwnedReadHalf {
    /// Reunites the two halves into the original stream.
    ///
    /// # Errors
    /// Fails when the halves belong to different streams.
    ///
    /// # Panics
    /// Never panics: no other half exists.
    pub fn reunite(self, mut other: OwnedWriteHalf) -> Result<TcpStream, ReuniteError> {
        if !Arc::ptr_eq(&self.0, &other.stream) {
            return Err(ReuniteError(self, other));
        }
        other.shuts = false;
        drop(other);
        Ok(Arc::into_inner(self.0).expect("the other half is gone"))
    }
}

impl Drop for OwnedWriteHalf {
    fn drop(&mut self) {
        if self.shuts && crate::runtime::try_current().is_some() {
            // The stream may have failed already; then there is nothing to shut down.
            let _ = self.end_writing();
        }
    }
}

/// Methods of all halves.
macro_rules! half {
    ($half:ty, $this:ident => $stream:expr) => {
        impl $half {
            /// Returns the address of the peer, like [`TcpStream::peer_addr`].
            ///
            /// # Errors
            /// Same as [`TcpStream::peer_addr`].
            pub fn peer_addr(&self) -> io::Result<SocketAddr> {
                let $this = self;
                $stream.peer_addr()
            }
        }
    };
}

/// Methods of the read halves.
macro_rules! read_half {
    ($half:ty, $this:ident => $stream:expr) => {
        half!($half, $this => $stream);
        reads!($half, "Same as [`TcpStream::read`].");

        impl $half {
            /// Reads without removing the bytes, like [`TcpStream::peek`].
            ///
            /// # Errors
            /// Same as [`TcpStream::peek`].
            pub async fn peek(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
                let $this = &*self;
                $stream.peek(buffer).await
            }

            #[inline]
            fn poll_read_into(&self, cx: &mut Context<'_>, buffer: &mut [u8]) -> Poll<io::Result<usize>> {
                let $this = self;
                $stream.poll_read_into(cx, buffer)
            }
        }
    };
}

/// Methods of the write halves.
macro_rules! write_half {
    ($half:ty, $this:ident => $stream:expr) => {
        half!($half, $this => $stream);
        writes!($half, "Same as [`TcpStream::write`].");

        impl $half {
            #[inline]
            fn poll_write_from(&self, cx: &mut Context<'_>, data: &[u8]) -> Poll<io::Result<usize>> {
                let $this = self;
                $stream.poll_write_from(cx, data)
            }

            fn end_writing(&self) -> io::Result<()> {
                let $this = self;
                $stream.end_writing()
            }
        }
    };
}

read_half!(ReadHalf<'_>, half => half.0);
read_half!(OwnedReadHalf, half => half.0);
write_half!(WriteHalf<'_>, half => half.0);
write_half!(OwnedWriteHalf, half => half.stream);
