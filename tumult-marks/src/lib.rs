//! Annotations for production code that take effect in [tumult-sim](https://docs.rs/tumult-sim) simulations.
//!
//! Make this crate a dependency, and the same version of `tumult-sim` a dev-dependency. In a production build, this crate
//! has no dependencies and defines no statics: a mark evaluates its arguments and does nothing else.
//!
//! | mark | effect in a simulation |
//! |---|---|
//! | [`sometimes!`], [`reachable!`] | the search reports a condition that never held, or code that never ran |
//! | [`unreachable!`] | fails the run |
//! | [`buggify!`] | sometimes returns true, so that the code misbehaves in a permitted way |
//! | [`point`], [`blocking_point`] | a fault can occur exactly here |
//!
//! The marks also work in an executable that a simulation runs as a process, if `cargo test` has built it. For another
//! build, enable the `executables` feature of this crate. Outside a simulation, each mark then reads one byte.
//!
//! `tumult-sim` re-exports all of them, for code that only tests compile.

#![no_std]

mod macros;
#[doc(hidden)]
#[cfg_attr(not(feature = "simulated"), path = "production.rs")]
pub mod site;
#[doc(hidden)]
#[cfg_attr(
    not(all(feature = "executables", target_os = "linux", target_arch = "x86_64", target_pointer_width = "64")),
    path = "untraced.rs"
)]
pub mod traced;

use core::task::Poll;

/// Marks that the code has reached the point `name`. A fault that waits for this point occurs here, before the next
/// line runs: a pause suspends the process at this line, and a kill ends it here.
///
/// If no fault waits for the point, the call only writes an entry to the trace. It does not yield, so adding a point
/// does not change the schedule. Outside a simulation the call does nothing.
///
/// ```
/// # async fn lease() {}
/// # async fn work() {}
/// # async fn worker() {
/// lease().await;
/// tumult_marks::point("worker.leased").await;
/// work().await; // not reached while a fault `on point worker.leased` keeps the process paused
/// # }
/// ```
pub async fn point(name: &str) {
    let mut must_yield = traced::reach_point(name);
    core::future::poll_fn(|cx| {
        if core::mem::take(&mut must_yield) {
            cx.waker().wake_by_ref();
            return Poll::Pending;
        }
        Poll::Ready(())
    })
    .await;
}

/// Marks a [`point`] in synchronous code.
///
/// In an unmodified program or an executable, the fault occurs before the next line runs. A task on the simulation's
/// executor cannot stop here, so its fault occurs when the task next yields.
pub fn blocking_point(name: &str) {
    traced::reach_point(name);
}
