//! Named invariants over observed state.
//!
//! An [`Observed`] value outlives the processes that update it. The invariants over it, declared with
//! [`always`](crate::sim::Sim::always), [`at_end`](crate::sim::Sim::at_end) or [`eventually`](crate::sim::Sim::eventually), are
//! checked after each change, at phase boundaries and at the end. Checks only read; they draw no random numbers.
//!
//! A system must also recover once the faults have ended: see [`recovers`](crate::sim::Sim::recovers),
//! [`progresses`](crate::sim::Sim::progresses), [`replicas_converge`](crate::sim::Sim::replicas_converge) and
//! [`goodput_recovers`](crate::sim::Sim::goodput_recovers).
//!
//! Sites mark code that a search should reach ([`sometimes!`](crate::sometimes), [`reachable!`](crate::reachable)),
//! code that it must not reach ([`unreachable!`](crate::unreachable)), and code that may misbehave on purpose
//! ([`buggify!`](crate::buggify)). The [`Catalogue`] contains all linked sites, and [`Coverage`] reports those that no
//! run reached.

mod catalogue;
mod checks;
mod coverage;
#[cfg(all(feature = "executables", target_os = "linux", target_arch = "x86_64", target_pointer_width = "64"))]
pub(crate) mod executables;
mod foreign;
mod goodput;
#[doc(hidden)]
pub mod intern;
mod marks;
mod observed;
mod recovery;
mod replicas;
mod verdict;

pub use catalogue::Catalogue;
#[doc(hidden)]
pub use catalogue::site_of_hash;
pub use checks::Violation;
pub(crate) use checks::{Check, Checks, Deadline, When};
pub use coverage::{Coverage, Covered, Gap, SiteCount, SiteCounts};
pub(crate) use goodput::History;
pub use goodput::{Goodput, Load, LoadRate, Request};
pub use observed::Observed;
pub(crate) use recovery::{Requirement, Window};
pub(crate) use replicas::Logs;
pub use replicas::Replicas;
pub use tumult_marks::site::{SiteInfo, SiteKind};
pub use tumult_runtime::runtime::Stuck;
pub use verdict::{Invariant, InvariantInfo, Verdict};
