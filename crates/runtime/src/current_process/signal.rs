//! Signals to native processes.

use std::future::poll_fn;
use std::task::Poll;

use crate::runtime::{waiter, with};
use tumult_base::{Signal, SignalInternals as _};
use tumult_kernel::process::Process;

/// Waits until the current process receives the given signal from `Fault::signal`.
/// Returns at once if the signal arrived since the last call. Several signals that arrive between two calls count as
/// one.
///
/// The first call installs a handler for the signal. An unhandled signal terminates the process.
/// `Fault::shutdown` sends [`Signal::Terminate`].
///
/// # Panics
/// Panics outside a process.
pub async fn signal(signal: Signal) {
    wait_for(signal, |p| {
        let came = p.signals & signal.bit() != 0;
        p.signals &= !signal.bit();
        came
    })
    .await;
}

/// Waits until `taken` returns true for the current process. From now on the process handles `signal`.
pub(super) async fn wait_for(signal: Signal, mut taken: impl FnMut(&mut Process) -> bool) {
    let id = super::id();
    poll_fn(|cx| {
        let waiter = waiter(cx.waker());
        let unused = with(|w| {
            let p = w.processes.get_mut(id);
            p.takes_signals |= signal.bit();
            p.awaits_signals |= signal.bit();
            if taken(p) {
                return Some(waiter);
            }
            if !p.waits_for_end.iter().any(|o| o.same(&waiter)) {
                p.waits_for_end.push(waiter);
            }
            None
        });
        if unused.is_some() { Poll::Ready(()) } else { Poll::Pending }
    })
    .await;
}
