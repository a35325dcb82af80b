//! Named invariants over observed state.
//!
//! `tumult_sim::invariant` lists the public items, and has the documentation for users.

mod catalogue;
mod checks;
mod coverage;
#[cfg(all(feature = "executables", target_os = "linux", target_arch = "x86_64", target_pointer_width = "64"))]
pub(crate) mod executables;
mod foreign;
mod goodput;
pub mod intern;
mod marks;
mod observed;
mod query;
mod recovery;
mod replicas;
mod verdict;

pub use catalogue::Catalogue;
pub use catalogue::site_of_hash;
pub(crate) use checks::{Check, Checks, Deadline, OpenDeadline, When};
pub use checks::{Violation, ViolationInternals};
pub use coverage::{Coverage, CoverageInternals, Covered, Gap, SiteCount, SiteCounts};
pub(crate) use goodput::History;
pub use goodput::{Goodput, Load, LoadRate, Request};
pub(crate) use marks::reach_point;
pub use observed::Observed;
pub use query::Query;
pub(crate) use recovery::{Requirement, Window};
pub(crate) use replicas::Logs;
pub use replicas::Replicas;
pub use tumult_marks::site::{SiteInfo, SiteKind};
pub use tumult_runtime::runtime::Stuck;
pub use verdict::{Invariant, InvariantInfo, Verdict};
