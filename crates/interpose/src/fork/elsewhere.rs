//! Stand-ins for platforms on which a run cannot have a process of its own: every operation fails or does nothing.

#![allow(
    missing_docs,
    clippy::pedantic,
    reason = "the items have the signatures and the documentation of the real ones"
)]

use std::io;
use std::process::Command;
use std::time::Duration;

use super::{Ending, Order, OutputTail, Run};

pub fn fix_addresses(_: &mut Command) {}

pub fn fix_heap(_: bool) {}

pub fn addresses_are_fixed() -> bool {
    false
}

/// Returns true, so that the caller waits by reading.
pub fn is_readable_within<F>(_: F, _: Option<Duration>) -> bool {
    true
}

/// Forks no process.
#[derive(Debug)]
pub struct Forks;

impl Forks {
    pub fn new(_: bool) -> Self {
        Self
    }
    pub fn lasting_runs(&self) -> u64 {
        0
    }
    pub fn run_in_child<P>(
        &mut self,
        _: P,
        _: Order<'_>,
        _: &mut OutputTail,
        _: &mut dyn FnMut(&[u8]),
        _: Run<'_>,
    ) -> Ending {
        Ending::ForkFailed(0)
    }
}

/// An empty piece of memory, which is not shared.
#[derive(Clone, Copy, Debug)]
pub struct SharedMemory;

impl SharedMemory {
    pub fn new(_: usize) -> io::Result<Self> {
        Ok(Self)
    }
    pub fn len(self) -> usize {
        0
    }
    pub fn write(self, _: usize, _: &[u8]) {}
    pub fn read(self, _: usize, _: &mut [u8]) {}
}

/// Nothing, as no process is forked.
#[derive(Debug)]
pub struct PremappedCode;

impl PremappedCode {
    pub fn new() -> io::Result<Self> {
        Ok(Self)
    }
    pub fn report(&self) -> io::Result<()> {
        Ok(())
    }
    pub fn map(&self, _: impl Fn(usize)) {}
}
