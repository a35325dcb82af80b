//! The operations on [`What`] that are the same for all kinds. `P` identifies processes: by ID in code, by name in a
//! plan.

use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{Rival, What};
use tumult_base::{Bandwidth, Bytes, Latent, NameFailure, Probability, Signal, Zone};

/// The links that a network fault affects.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Between<P = String> {
    /// The link between two processes, in both directions.
    Two(P, P),
    /// All links.
    Everyone,
}

impl<P> What<P> {
    /// Returns the processes in all fields, in order.
    pub(super) fn processes_of_fields(&self) -> Vec<&P> {
        let mut named = vec![];
        self.map(&mut |process| named.push(process));
        named
    }

    /// Returns why the fault is invalid and how to correct it.
    pub(crate) fn flaw(&self, lasts: Option<Duration>) -> Option<&'static str>
    where
        P: PartialEq,
    {
        lasts.and(self.kind().flaw_of_lasting()).or_else(|| self.flaw_of_fields(lasts)).or_else(|| {
            let named = self.processes();
            let twice = named.iter().enumerate().any(|(n, p)| named[..n].contains(p));
            twice.then_some("a process is named twice; each may be on one side only")
        })
    }
}

/// A field of [`What`] whose processes can be converted from `P` to `Q`.
///
/// The compiler infers `Shape`. Without it the implementations would overlap, because `P` can be any type.
pub(super) trait Field<P, Q, Shape> {
    type Mapped;

    /// Converts the process identifiers with `f`.
    fn map<'a>(&'a self, f: &mut dyn FnMut(&'a P) -> Q) -> Self::Mapped;
}

/// The shape of a field that is a process.
pub(super) struct Process;

impl<P, Q> Field<P, Q, Process> for P {
    type Mapped = Q;

    fn map<'a>(&'a self, f: &mut dyn FnMut(&'a P) -> Q) -> Q {
        f(self)
    }
}

impl<P, Q> Field<P, Q, Between<Process>> for Between<P> {
    type Mapped = Between<Q>;

    fn map<'a>(&'a self, f: &mut dyn FnMut(&'a P) -> Q) -> Between<Q> {
        match self {
            Self::Two(a, b) => Between::Two(f(a), f(b)),
            Self::Everyone => Between::Everyone,
        }
    }
}

impl<P, Q, Shape, T: Field<P, Q, Shape>> Field<P, Q, Vec<Shape>> for Vec<T> {
    type Mapped = Vec<T::Mapped>;

    fn map<'a>(&'a self, f: &mut dyn FnMut(&'a P) -> Q) -> Self::Mapped {
        self.iter().map(|item| item.map(f)).collect()
    }
}

impl<P, Q, T: Plain> Field<P, Q, ()> for T {
    type Mapped = T;

    fn map<'a>(&'a self, _: &mut dyn FnMut(&'a P) -> Q) -> T {
        self.clone()
    }
}

/// A type of field that contains no process.
pub(super) trait Plain: Clone {}

impl Plain for Bandwidth {}
impl Plain for Bytes {}
impl Plain for Duration {}
impl Plain for Latent {}
impl Plain for NameFailure {}
impl Plain for super::OldPrimary {}
impl Plain for Probability {}
impl Plain for RangeInclusive<u32> {}
impl Plain for Rival {}
impl Plain for super::Rollout {}
impl Plain for Signal {}
impl Plain for String {}
impl Plain for Zone {}
impl Plain for bool {}
impl Plain for i64 {}
impl Plain for u16 {}
impl Plain for u32 {}
impl Plain for u64 {}
