//! TCP: [`TcpListener`], [`TcpStream`] and its halves, and [`TcpSocket`] for options.
//!
//! They behave like tokio's types on Linux. With the feature `tokio` they implement tokio's `AsyncRead` and
//! `AsyncWrite`, with `futures-io` the traits of `futures-io`, so code that is generic over these traits works with
//! them.

mod listener;
mod socket;
mod split;
mod stream;

pub use listener::TcpListener;
pub use socket::TcpSocket;
pub use split::{OwnedReadHalf, OwnedWriteHalf, ReadHalf, ReuniteError, WriteHalf};
pub use stream::TcpStream;

use crate::runtime::{try_current, with};
use tumult_kernel::core::Core;
use tumult_kernel::net::tcp::Tcp;

/// Calls the TCP state of the run, then sends the packets that the call produced.
#[inline]
fn call<R>(f: impl FnOnce(&mut Tcp, &mut Core) -> R) -> R {
    with(|w| w.net.streams(&mut w.core, f))
}

/// Same as [`call`], for destructors: does nothing outside of a run.
fn call_if_running(f: impl FnOnce(&mut Tcp, &mut Core)) {
    if try_current().is_some() {
        call(f);
    }
}
