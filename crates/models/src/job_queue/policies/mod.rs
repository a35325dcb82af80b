//! Policies that keep the queue available under load and failures, one in each file. Each can be removed.
//!
//! | file | policy | protects |
//! |---|---|---|
//! | `retire` | lease expiry, dead letter, dropping jobs after their deadline | `INV_006` |
//! | `backoff` | exponential backoff with jitter | `INV_007` |
//! | `tokens` | retry budget: retries in proportion to successful calls | `INV_007` |
//! | `breaker` | circuit breaker with a half-open probe | `INV_007` |
//! | `admission` | admission control: a limit on open jobs | `INV_010` |
//! | `inbox` | bounded inbox, control traffic before work | `INV_009`, `INV_010` |
//! | `heartbeat` | detection of dead workers; optional separate channel for heartbeats and lease requests | `INV_009` |
//!
//! `guards` contains their settings; `calls` combines the policies of a caller.

mod admission;
mod backoff;
mod breaker;
mod calls;
mod guards;
mod heartbeat;
mod inbox;
mod retire;
mod surroundings;
mod tokens;

pub use backoff::Backoff;
pub use breaker::Breaker;
pub use guards::{Control, Guards, Heartbeats};
pub use surroundings::Surroundings;
pub use tokens::RetryBudget;

pub(super) use calls::Calls;
pub(super) use heartbeat::{Members, beat};
pub(super) use inbox::Inbox;
pub(super) use retire::SHED;
