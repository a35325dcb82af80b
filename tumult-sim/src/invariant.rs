//! Named invariants over observed state.
//!
//! An [`Observed`] value outlives the processes that update it. The invariants over it, declared with
//! [`always`](crate::Sim::always), [`at_end`](crate::Sim::at_end) or [`eventually`](crate::Sim::eventually), are
//! checked after each change, at phase boundaries and at the end. Checks only read; they consume no random numbers.
//!
//! A system must also recover once the faults have ended: see [`recovers`](crate::Sim::recovers),
//! [`progresses`](crate::Sim::progresses), [`replicas_converge`](crate::Sim::replicas_converge) and
//! [`goodput_recovers`](crate::Sim::goodput_recovers).
//!
//! Sites mark code that a search should reach ([`sometimes!`](crate::sometimes), [`reachable!`](crate::reachable)),
//! code that it must not reach ([`unreachable!`](crate::unreachable)), and code that may misbehave on purpose
//! ([`buggify!`](crate::buggify)). The [`Catalogue`] contains all linked sites, and [`Coverage`] reports those that no
//! run reached.

pub use tumult_scenario::invariant::{
    Catalogue, Coverage, Covered, Gap, Goodput, Invariant, InvariantInfo, Load, LoadRate, Observed, Query, Replicas,
    Request, SiteCount, SiteCounts, SiteInfo, SiteKind, Stuck, Verdict, Violation,
};
