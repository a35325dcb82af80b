//! Typed identifiers of processes and incarnations.

use serde::{Deserialize, Serialize};

/// Identifies a simulated process. Returned by `Sim::process`, and unchanged by restarts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct ProcessId(#[doc(hidden)] pub u32);

impl ProcessId {
    /// Returns the position of the process in declaration order, from 0.
    #[inline]
    pub const fn index(self) -> usize {
        self.0 as usize
    }
}

/// Counts the incarnations of a process: 0 after the first start, and one more after each restart.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Incarnation(pub u32);
