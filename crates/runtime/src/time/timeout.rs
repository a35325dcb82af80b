//! [`timeout`]: a deadline for any future.

use std::fmt;
use std::future::Future;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use super::{Sleep, sleep};

/// Waits for `future`, for at most `duration`.
///
/// ```
/// # use std::time::Duration;
/// # use tumult_sim::{Sim, time};
/// # let mut sim = Sim::new(1);
/// # sim.client("p", || async {
/// let late = time::timeout(Duration::from_secs(1), time::sleep(Duration::from_secs(2))).await;
/// assert!(late.is_err());
/// # });
/// # sim.run();
/// ```
///
/// # Panics
/// Panics outside a simulation.
#[inline]
#[track_caller]
pub fn timeout<F: Future>(duration: Duration, future: F) -> Timeout<F> {
    Timeout { future, deadline: sleep(duration) }
}

/// The future returned by [`timeout`].
#[derive(Debug)]
#[must_use = "a timeout does nothing until it is awaited"]
pub struct Timeout<F> {
    future: F,
    deadline: Sleep,
}

impl<F: Future> Future for Timeout<F> {
    type Output = Result<F::Output, Elapsed>;

    #[cfg_attr(not(debug_assertions), inline(always))]
    fn poll(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        // SAFETY: `future` is pinned with `self`: it is never moved out, and `Timeout` has no `Drop` and no
        // `Unpin` of its own. `deadline` is `Unpin` and is not treated as pinned.
        let (future, deadline) = unsafe {
            let this = self.get_unchecked_mut();
            (Pin::new_unchecked(&mut this.future), &mut this.deadline)
        };
        if let Poll::Ready(output) = future.poll(cx) {
            return Poll::Ready(Ok(output));
        }
        Pin::new(deadline).poll(cx).map(|()| Err(Elapsed(())))
    }
}

/// The error returned by [`timeout`] when its deadline has elapsed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Elapsed(());

impl fmt::Display for Elapsed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("deadline has elapsed")
    }
}

impl std::error::Error for Elapsed {}

impl From<Elapsed> for std::io::Error {
    fn from(_: Elapsed) -> Self {
        std::io::ErrorKind::TimedOut.into()
    }
}
