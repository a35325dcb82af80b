//! [`once`]: a process function that owns a value and therefore runs only once.

use std::cell::Cell;

/// Turns a plain function that can be called only once into one for [`program`](super::program).
///
/// Use it for a function that consumes a value, such as the receiver of a channel. If a fault restarts the process, the
/// run fails and says why. Async code needs no wrapper: [`Sim::client`](crate::sim::Sim::client) takes a future as well.
///
/// ```
/// use std::sync::mpsc;
/// use tumult_sim::process::once;
///
/// let (sender, receiver) = mpsc::channel();
/// sender.send(7).unwrap();
/// let main = once(move || receiver.recv().unwrap()); // for `sim.client("client", program(main))`
/// assert_eq!(main(), 7);
/// ```
pub fn once<R>(function: impl FnOnce() -> R + 'static) -> impl Fn() -> R + 'static {
    let function = Cell::new(Some(function));
    move || match function.take() {
        Some(function) => function(),
        None => panic!(
            "failed to restart the process: its function can run only once; pass a closure that can be called again, \
             or do not restart this process"
        ),
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use crate::fault::Fault;
    use crate::sim::Sim;

    /// A value that cannot be cloned.
    struct Owned(u32);

    #[test]
    fn process_function_can_own_a_value() {
        let mut sim = Sim::new(1);
        let owned = Owned(1);
        let client = sim.client("client", async move { owned.0 });
        assert_eq!(sim.run().output::<u32>(client), Some(&1));
    }

    #[test]
    fn restarting_a_process_that_runs_once_fails_the_run() {
        let mut sim = Sim::new(1);
        let owned = Owned(1);
        let client = sim.client("client", async move {
            tumult_runtime::time::sleep(Duration::from_secs(2)).await;
            owned.0
        });
        sim.fault(Fault::restart(client).at(Duration::from_secs(1)));
        let failure = sim.try_run().unwrap_err().to_string();
        assert!(failure.contains("client panicked: failed to restart the process"), "{failure}");
    }
}
