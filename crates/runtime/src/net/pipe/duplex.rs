//! Connected pairs of streams within a process.

use std::io;
use std::task::{Context, Poll};

use super::{call, open, poll_read, poll_write};
use crate::current_process::Descriptor;
use crate::net::bytes::{reads, writes};
use crate::runtime::try_current;
use tumult_kernel::net::{PipeEnd, PipeId};

/// One of two connected streams of a process, as Unix's `socketpair` creates them: data written to one is read from the
/// other.
///
/// Each direction buffers 64 KiB. Dropping a stream ends both directions. The other stream then reads the remaining
/// data and the end of the stream, or `ConnectionReset` when the dropped stream had unread data; its writes fail with
/// `BrokenPipe`.
#[derive(Debug)]
pub struct UnixStream {
    reads: PipeId,
    writes: PipeId,
    _place: Descriptor,
}

impl UnixStream {
    /// Creates a pair of connected streams.
    ///
    /// ```
    /// use tumult_sim::{Sim, net::UnixStream};
    /// # let mut sim = Sim::new(1);
    /// # sim.client("p", || async {
    /// let (mut here, mut there) = UnixStream::pair()?;
    /// here.write_all(b"ping").await?;
    /// let mut said = [0; 4];
    /// there.read_exact(&mut said).await?;
    /// assert_eq!(&said, b"ping");
    /// # Ok::<_, std::io::Error>(()) });
    /// # sim.run();
    /// ```
    ///
    /// # Errors
    /// EMFILE when the process is at its limit of open files and sockets; `NotConnected` when it has ended.
    ///
    /// # Panics
    /// Panics outside of a process.
    pub fn pair() -> io::Result<(Self, Self)> {
        let me = crate::net::current_process()?;
        let places = (Descriptor::for_socket(me)?, Descriptor::for_socket(me)?);
        let (there, back) = (open(me, false), open(me, false));
        Ok((
            Self { reads: back, writes: there, _place: places.0 },
            Self { reads: there, writes: back, _place: places.1 },
        ))
    }

    #[expect(clippy::unnecessary_wraps, reason = "the macros expect the signature of streams that can fail")]
    fn end_writing(&self) -> io::Result<()> {
        call(|pipes, core| pipes.close(core, self.writes, PipeEnd::Writer));
        Ok(())
    }

    fn poll_read_into(&self, cx: &mut Context<'_>, buffer: &mut [u8]) -> Poll<io::Result<usize>> {
        poll_read(self.reads, cx, buffer)
    }

    fn poll_write_from(&self, cx: &mut Context<'_>, data: &[u8]) -> Poll<io::Result<usize>> {
        poll_write(self.writes, cx, data)
    }
}

reads!(
    UnixStream,
    "Fails when the process has ended; `ConnectionReset` once when the other end was dropped with unread data."
);
writes!(UnixStream, "`BrokenPipe` when the other end was dropped; also fails when the process has ended.");

impl Drop for UnixStream {
    fn drop(&mut self) {
        if try_current().is_none() {
            return;
        }
        call(|pipes, core| {
            if pipes.readiness(self.reads).unread > 0 {
                pipes.fail(self.writes, io::ErrorKind::ConnectionReset);
            }
            pipes.close(core, self.writes, PipeEnd::Writer);
            pipes.close(core, self.reads, PipeEnd::Reader);
        });
    }
}
