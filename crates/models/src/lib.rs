//! Small working systems on which failure modes are demonstrated. They use only the public API of `tumult_sim`.
//!
//! | module | system |
//! |---|---|
//! | [`artifacts`] | the files and the printed results of campaigns |
//! | [`fleet`] | a control plane that rolls versions out to devices: HTTP API, store, audit log, promoter |
//! | [`job_queue`] | a job queue: leases, workers, a store with a write-ahead log, an external ledger |
//! | [`quorum`] | a replicated store: quorum writes, a merge, a sync daemon, and a campaign of faults |
//! | [`supervisor`] | a control plane that supervises twenty kernels, and a campaign of eleven scenarios |

pub mod artifacts;
mod bell;
mod draws;
pub mod fleet;
mod frame;
pub mod job_queue;
pub mod quorum;
pub mod supervisor;
