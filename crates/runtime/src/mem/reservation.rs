//! [`Reservation`] and [`OutOfMemory`].

use std::fmt;
use std::future::poll_fn;
use std::task::Poll;

use super::caller;
use crate::runtime::{try_current, with};
use tumult_base::{Bytes, Incarnation, ProcessId};

/// Reserves memory for the current process, like an allocation that is written to. If there is not enough, a process is
/// killed: either the current one, which then does not continue, or another one on its machine that holds more.
///
/// # Panics
/// Panics outside a process.
pub async fn reserve(bytes: Bytes) -> Reservation {
    let process = caller();
    poll_fn(|_| {
        with(|w| {
            // A reservation by a process that has ended stays pending.
            let living = w.living_actor() == Some(process);
            if living && w.reserve(process, bytes) {
                let life = w.processes.get(process).incarnation;
                Poll::Ready(Reservation { process, life, bytes })
            } else {
                Poll::Pending
            }
        })
    })
    .await
}

/// Reserves memory for the current process if enough is available.
///
/// # Errors
/// Returns an error if there is not enough memory.
///
/// # Panics
/// Panics outside a process.
#[track_caller]
pub fn try_reserve(bytes: Bytes) -> Result<Reservation, OutOfMemory> {
    let process = caller();
    with(|w| {
        if w.living_actor() == Some(process) && w.try_reserve(process, bytes) {
            let life = w.processes.get(process).incarnation;
            Ok(Reservation { process, life, bytes })
        } else {
            Err(OutOfMemory { asked: bytes, available: w.machines.memory(process).available_to(process) })
        }
    })
}

/// Memory that a process holds until this value is dropped or the process ends.
#[derive(Debug)]
#[must_use = "a reservation is released as soon as it is dropped"]
pub struct Reservation {
    process: ProcessId,
    life: Incarnation,
    bytes: Bytes,
}

impl Reservation {
    /// Returns the size of the reservation.
    pub const fn bytes(&self) -> Bytes {
        self.bytes
    }

    /// Grows the reservation by `by` if enough memory is available.
    ///
    /// # Errors
    /// Returns an error if there is not enough memory. In that case, the reservation is unchanged.
    ///
    /// # Panics
    /// Panics outside a process.
    #[track_caller]
    pub fn try_grow(&mut self, by: Bytes) -> Result<(), OutOfMemory> {
        self.absorb(try_reserve(by)?);
        Ok(())
    }

    /// Grows the reservation by `by`. If there is not enough memory, a process is killed, as by [`reserve`].
    ///
    /// # Panics
    /// Panics outside a process.
    pub async fn grow(&mut self, by: Bytes) {
        self.absorb(reserve(by).await);
    }

    fn absorb(&mut self, mut more: Self) {
        self.bytes.0 += std::mem::take(&mut more.bytes.0);
    }

    /// Releases `by` of the reservation, or all of it if it is smaller.
    pub fn shrink(&mut self, by: Bytes) {
        let by = Bytes(by.0.min(self.bytes.0));
        self.bytes.0 -= by.0;
        self.release(by);
    }

    fn release(&self, bytes: Bytes) {
        if bytes.0 == 0 {
            return;
        }
        let Some(run) = try_current() else { return };
        let mut world = run.world.borrow_mut();
        let p = world.processes.get(self.process);
        // The memory of an ended incarnation was released when it ended.
        if p.is_alive() && p.incarnation == self.life {
            world.release(self.process, bytes);
        }
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        self.release(self.bytes);
    }
}

/// The error returned when a reservation exceeds the available memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OutOfMemory {
    asked: Bytes,
    available: Bytes,
}

impl OutOfMemory {
    /// Returns the requested memory.
    pub const fn asked(&self) -> Bytes {
        self.asked
    }

    /// Returns the memory that was available.
    pub const fn available(&self) -> Bytes {
        self.available
    }
}

impl fmt::Display for OutOfMemory {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "failed to reserve {} bytes of memory: {} are left", self.asked.0, self.available.0)
    }
}

impl std::error::Error for OutOfMemory {}

impl From<OutOfMemory> for std::io::Error {
    fn from(error: OutOfMemory) -> Self {
        Self::new(std::io::ErrorKind::OutOfMemory, error)
    }
}
