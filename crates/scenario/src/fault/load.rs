//! Tells a client how much load a surge asks for.

use tumult_runtime::runtime::with;

/// Returns the multiple of its usual load that the calling process should send: 1, except during a
/// [surge](super::Fault::surge). `search = "auto"` gives a surge to each process that calls this function.
///
/// ```
/// use std::time::Duration;
/// use tumult_sim::{Sim, fault::{Fault, load_factor}, time::sleep};
///
/// let mut sim = Sim::new(1);
/// let client = sim.client("client", || async {
///     for _ in 0..11 {
///         sleep(Duration::from_secs(1) / load_factor()).await;
///     }
/// });
/// sim.fault(Fault::surge(client, 10).at(Duration::from_millis(500)));
/// assert_eq!(sim.run().ended_at().since_start().as_secs(), 2);
/// ```
///
/// # Panics
/// Panics if called outside a simulation.
#[track_caller]
pub fn load_factor() -> u32 {
    with(|world| {
        let Some(process) = world.living_actor() else { return 1 };
        let process = world.processes.get_mut(process);
        process.load_reads = process.load_reads.saturating_add(1);
        process.load_factor
    })
}
