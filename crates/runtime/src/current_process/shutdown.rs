//! Graceful shutdown of a process.

use super::signal::wait_for;
use tumult_base::Signal;

/// Waits until the current process is asked to shut down. `Fault::shutdown` does so,
/// and kills the process after a grace period; so does a SIGTERM of `Fault::signal`.
///
/// # Panics
/// Panics outside a process.
pub async fn shutdown_requested() {
    wait_for(Signal::Terminate, |p| p.asked_to_end).await;
}
