//! Pipes within a process: bounded byte buffers between writers and readers.
//!
//! A pipe may make writers wait while it is full and readers while it is empty, and accept only a part of a write that
//! is longer than [`PIPE_BUF`]. It must never lose, change or reorder a byte, split a write of up to [`PIPE_BUF`]
//! bytes, or outlive its process. A pipe uses no link, so network faults do not affect it.

use std::collections::VecDeque;
use std::io;

use super::memory::Writes;
use super::slab::{Id, Slab};
use super::{copy, wait};
use crate::core::Core;
use crate::task::{Waiter, Waiters};
use crate::trace::NO_EVENT;
use tumult_base::ProcessId;

/// The initial capacity of a pipe: 16 pages, as on Linux. That of a Unix socket depends on its writes.
pub(crate) const CAPACITY: usize = 64 << 10;
/// The longest write that is atomic: it is accepted as a whole or not at all. POSIX requires at least 512 bytes; Linux
/// uses one page.
pub const PIPE_BUF: usize = 4096;

/// The id of a pipe.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PipeId(Id);

/// An end of a pipe.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PipeEnd {
    /// The reading end.
    Reader,
    /// The writing end.
    Writer,
}

/// The state of a pipe, as `poll` needs it.
#[expect(clippy::struct_excessive_bools, reason = "they are independent")]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PipeReadiness {
    /// The number of unread bytes.
    pub unread: usize,
    /// The free space in bytes.
    pub room: usize,
    /// Whether `poll` reports the writing end as writable.
    pub writable: bool,
    /// Whether the reading end is open.
    pub reader: bool,
    /// Whether the writing end is open.
    pub writer: bool,
    /// Whether a read fails after the remaining bytes.
    pub failed: bool,
}

#[derive(Debug)]
struct Pipe {
    process: ProcessId,
    /// The unread writes of a Unix socket. A pipe has none: its short writes are atomic, and only its bytes count.
    writes: Option<Writes>,
    bytes: VecDeque<u8>,
    capacity: usize,
    /// The trace event of the last write.
    written: u32,
    /// Whether the reading end and the writing end are open.
    reader: bool,
    writer: bool,
    /// The error that one read returns after the remaining bytes.
    error: Option<io::ErrorKind>,
    readers: Waiters,
    writers: Waiters,
}

impl Pipe {
    fn peek(&self, buffer: &mut [u8]) -> usize {
        let (first, second) = self.bytes.as_slices();
        let n = copy(first, buffer);
        n + copy(second, &mut buffer[n..])
    }
}

/// All pipes of a run.
#[derive(Debug, Default)]
pub struct Pipes(Slab<Pipe>);

impl Pipes {
    /// Opens a pipe for a process, with both ends open. It is `atomic`, or one direction of a Unix socket.
    pub fn open(&mut self, process: ProcessId, atomic: bool) -> PipeId {
        PipeId(self.0.insert(Pipe {
            process,
            writes: (!atomic).then(Writes::default),
            bytes: VecDeque::new(),
            capacity: CAPACITY,
            written: NO_EVENT,
            reader: true,
            writer: true,
            error: None,
            readers: Waiters::default(),
            writers: Waiters::default(),
        }))
    }

    fn get(&mut self, id: PipeId) -> io::Result<&mut Pipe> {
        self.0.get_mut(id.0).ok_or_else(|| io::ErrorKind::NotConnected.into())
    }

    /// Returns the error that a read would report, and clears it.
    pub fn take_error(&mut self, id: PipeId) -> Option<io::ErrorKind> {
        self.get(id).ok()?.error.take()
    }

    /// Reads up to `buffer.len()` bytes. Returns `Some(0)` when the writing end is closed. If the pipe is empty,
    /// `waiter` is registered and `None` is returned.
    pub fn read(
        &mut self,
        core: &mut Core,
        id: PipeId,
        buffer: &mut [u8],
        waiter: impl FnOnce() -> Waiter,
    ) -> io::Result<Option<usize>> {
        let pipe = self.get(id)?;
        if buffer.is_empty() {
            return Ok(Some(0));
        }
        if pipe.bytes.is_empty() {
            return match pipe.error.take() {
                Some(error) => Err(error.into()),
                None if !pipe.writer => Ok(Some(0)),
                None => wait(core, &mut pipe.readers, waiter()),
            };
        }
        let n = pipe.peek(buffer);
        pipe.bytes.drain(..n);
        core.trace.add_cause(pipe.written);
        if let Some(writes) = &mut pipe.writes {
            writes.remove(n);
        }
        if pipe.writes.as_ref().is_none_or(Writes::is_writable) {
            core.wake_all(&mut pipe.writers);
        }
        Ok(Some(n))
    }

    /// Writes as many bytes as fit. If there is no space, or too little for an atomic write, `waiter` is registered and
    /// `None` is returned.
    pub fn write(
        &mut self,
        core: &mut Core,
        id: PipeId,
        data: &[u8],
        waiter: impl FnOnce() -> Waiter,
    ) -> io::Result<Option<usize>> {
        let pipe = self.get(id)?;
        if !pipe.reader || !pipe.writer {
            return Err(io::ErrorKind::BrokenPipe.into());
        }
        let room = pipe.capacity.saturating_sub(pipe.bytes.len());
        let n = match &mut pipe.writes {
            Some(writes) => writes.add(data.len()),
            None if data.len() <= PIPE_BUF && data.len() > room => 0,
            None => data.len().min(room),
        };
        if n == 0 && !data.is_empty() {
            return wait(core, &mut pipe.writers, waiter());
        }
        pipe.bytes.extend(&data[..n]);
        pipe.written = core.trace.current_cause();
        if n > 0 {
            core.wake_all(&mut pipe.readers);
        }
        Ok(Some(n))
    }

    /// Returns the state of a pipe. If its process has ended, both ends are closed.
    pub fn readiness(&mut self, id: PipeId) -> PipeReadiness {
        let Ok(pipe) = self.get(id) else { return PipeReadiness::default() };
        let unread = pipe.bytes.len();
        let left = pipe.capacity.saturating_sub(unread);
        // A pipe is writable if a write of `PIPE_BUF` bytes would succeed without waiting.
        let (room, writable) = pipe.writes.as_ref().map_or((left, left >= PIPE_BUF), |w| (w.room(), w.is_writable()));
        PipeReadiness { unread, room, writable, reader: pipe.reader, writer: pipe.writer, failed: pipe.error.is_some() }
    }

    /// Sets the capacity of a pipe, unless it has more bytes. Returns whether that has succeeded.
    pub fn resize(&mut self, core: &mut Core, id: PipeId, capacity: usize) -> bool {
        let Some(pipe) = self.get(id).ok().filter(|pipe| pipe.bytes.len() <= capacity) else { return false };
        pipe.capacity = capacity;
        core.wake_all(&mut pipe.writers);
        true
    }

    /// Copies bytes without removing them from the pipe, and returns their number.
    pub fn peek(&mut self, id: PipeId, buffer: &mut [u8]) -> usize {
        self.get(id).map_or(0, |pipe| pipe.peek(buffer))
    }

    /// Registers `waiter` to be woken at the next change that concerns this end, whatever the current state.
    pub fn watch(&mut self, core: &mut Core, id: PipeId, end: PipeEnd, waiter: Waiter) {
        let Ok(pipe) = self.get(id) else { return core.discard(vec![waiter]) };
        core.register(if end == PipeEnd::Reader { &mut pipe.readers } else { &mut pipe.writers }, waiter);
    }

    /// Makes one read fail with `error` after the remaining bytes.
    pub fn fail(&mut self, id: PipeId, error: io::ErrorKind) {
        if let Ok(pipe) = self.get(id) {
            pipe.error = Some(error);
        }
    }

    /// Closes one end and wakes the waiters of both. Closing the reading end discards the unread bytes.
    pub fn close(&mut self, core: &mut Core, id: PipeId, end: PipeEnd) {
        let Ok(pipe) = self.get(id) else { return };
        match end {
            PipeEnd::Reader => pipe.reader = false,
            PipeEnd::Writer => pipe.writer = false,
        }
        if !pipe.reader {
            pipe.bytes = VecDeque::new();
        }
        core.wake_all(&mut pipe.readers);
        core.wake_all(&mut pipe.writers);
        if !pipe.reader && !pipe.writer {
            self.0.remove(id.0.slot);
        }
    }

    /// Sets which ends of a named pipe are open, and wakes the waiters of both. It keeps its bytes until both are closed.
    pub fn set_ends(&mut self, core: &mut Core, id: PipeId, reader: bool, writer: bool) {
        let Ok(pipe) = self.get(id) else { return };
        (pipe.reader, pipe.writer) = (reader, writer);
        core.wake_all(&mut pipe.readers);
        core.wake_all(&mut pipe.writers);
        if !reader && !writer {
            self.close(core, id, PipeEnd::Reader);
        }
    }

    /// Closes the pipes of a process that has ended, and discards their bytes.
    pub(crate) fn end_process(&mut self, core: &mut Core, process: ProcessId) {
        for id in self.0.find(|p| p.process == process) {
            let pipe = self.0.remove(id.slot);
            pipe.bytes = VecDeque::new();
            core.discard(pipe.readers.take());
            core.discard(pipe.writers.take());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::task::Schedule;
    use tumult_base::{Key, Seed};

    const P: ProcessId = ProcessId(0);

    fn core() -> Core {
        Core::new(Schedule::Random, &Key::root(Seed(1)), false)
    }

    fn waiter() -> Waiter {
        Waiter::Foreign(std::task::Waker::noop().clone())
    }

    #[test]
    fn short_pipe_writes_are_atomic_and_long_ones_may_be_split() {
        let (mut pipes, mut core) = (Pipes::default(), core());
        let id = pipes.open(P, true);
        assert_eq!(pipes.write(&mut core, id, &vec![1; CAPACITY - 100], waiter).unwrap(), Some(CAPACITY - 100));
        assert_eq!(pipes.write(&mut core, id, &[2; 101], waiter).unwrap(), None, "a short write is not split");
        assert_eq!(pipes.write(&mut core, id, &[3; PIPE_BUF + 1], waiter).unwrap(), Some(100), "a long write is split");
        assert_eq!(pipes.write(&mut core, id, &[], waiter).unwrap(), Some(0));
        let mut buffer = vec![0; 2 * CAPACITY];
        assert_eq!(pipes.read(&mut core, id, &mut buffer, waiter).unwrap(), Some(CAPACITY));
        assert_eq!((buffer[CAPACITY - 101], buffer[CAPACITY - 100]), (1, 3));
        let socket = pipes.open(P, false);
        assert_eq!(pipes.write(&mut core, socket, &vec![1; 212_992], waiter).unwrap(), Some(212_992));
        assert_eq!(pipes.write(&mut core, socket, &[2; 9], waiter).unwrap(), None);
        assert_eq!(pipes.read(&mut core, socket, &mut buffer, waiter).unwrap(), Some(2 * CAPACITY));
        assert!(!pipes.readiness(socket).writable, "a socket is writable again when a quarter of its buffer is in use");
        assert_eq!(pipes.write(&mut core, socket, &[2; 9], waiter).unwrap(), Some(9));
    }

    #[test]
    fn closing_one_pipe_end_is_reported_at_the_other() {
        let (mut pipes, mut core) = (Pipes::default(), core());
        let id = pipes.open(P, true);
        assert_eq!(pipes.read(&mut core, id, &mut [0; 9], waiter).unwrap(), None);
        pipes.write(&mut core, id, b"rest", waiter).unwrap();
        assert_eq!(core.deferred.wakes.len(), 1, "the write wakes the reader");
        pipes.close(&mut core, id, PipeEnd::Writer);
        assert_eq!(pipes.read(&mut core, id, &mut [0; 9], waiter).unwrap(), Some(4), "written bytes are still read");
        assert_eq!(pipes.read(&mut core, id, &mut [0; 9], waiter).unwrap(), Some(0));
        let id = pipes.open(P, true);
        pipes.close(&mut core, id, PipeEnd::Reader);
        assert_eq!(pipes.write(&mut core, id, b"x", waiter).unwrap_err().kind(), io::ErrorKind::BrokenPipe);
    }

    #[test]
    fn pipe_closes_with_its_process_and_its_id_becomes_invalid() {
        let (mut pipes, mut core) = (Pipes::default(), core());
        let (old, others) = (pipes.open(P, true), pipes.open(ProcessId(1), true));
        pipes.write(&mut core, old, b"x", waiter).unwrap();
        pipes.write(&mut core, others, b"y", waiter).unwrap();
        pipes.end_process(&mut core, P);
        let new = pipes.open(P, true);
        assert_eq!(pipes.read(&mut core, old, &mut [0; 9], waiter).unwrap_err().kind(), io::ErrorKind::NotConnected);
        pipes.close(&mut core, old, PipeEnd::Reader);
        assert_eq!(pipes.write(&mut core, new, b"z", waiter).unwrap(), Some(1), "the old id closed the new pipe");
        assert_eq!(pipes.readiness(others).unread, 1);
    }
}
