//! Graceful shutdown of a process.

use super::signal::wait_for;
use tumult_base::Signal;

/// Waits until the current process is asked to shut down. `Fault::shutdown` does so,
/// and kills the process after a grace period; a SIGTERM sent by `Fault::signal` also counts as such a request.
///
/// # Panics
/// Panics outside a process.
pub async fn shutdown_requested() {
    wait_for(Signal::Terminate, |p| p.asked_to_end).await;
}
