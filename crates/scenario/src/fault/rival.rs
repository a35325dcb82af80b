//! [`Rival`]: the work that runs while a race holds a request.

use serde::{Deserialize, Serialize};

/// The work that runs while a [race](super::Fault::race) holds a request, a job or a start.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Rival {
    /// A copy of the held request.
    Copy,
    /// A copy of another request of the workload: the one with these [words](super::Condition::request) and this
    /// number among them, starting at 1.
    Request(String, u64),
    /// The next background work that touches the same data.
    Background,
    /// A second instance of the starting process.
    Instance,
}
