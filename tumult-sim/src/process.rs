//! Process functions, and the current process as seen from inside.
//!
//! A process runs a function, which is called again at each restart. There are four kinds:
//!
//! - a model process: any async closure, `|| async { … }` or `async || …`, that uses the time, net and disk modules of
//!   `tumult_sim`;
//! - [`program`]: a plain function of unmodified code, such as a `main`, with threads, sockets and files of std and any
//!   crate;
//! - `tokio_multi_thread` and `tokio` (feature `tokio`): an async closure on a regular tokio runtime, with worker threads
//!   as under `#[tokio::main]`, or with one thread as under `#[tokio::test]`;
//! - `command` (feature `executables`): a Linux executable in any language, or with `image` (feature `images`) a
//!   container image.
//!
//! A function that owns a value, such as the receiver of a channel, can run only once. Pass the future itself to
//! [`Sim::client`](crate::Sim::client), use `tokio_once`, or wrap a plain function in [`once`].
//!
//! Unmodified programs run only on Linux with glibc, and executables only on x86-64. Elsewhere their tests are skipped
//! (docs/reference/platforms.md).

pub use tumult_base::ProcessId;
#[cfg(feature = "images")]
pub use tumult_scenario::process::image;
#[cfg(feature = "executables")]
pub use tumult_scenario::process::{Command, command, require_executables};
pub use tumult_scenario::process::{
    Exit, Incarnation, OrdinaryFault, OrdinaryMachine, Preempting, ProcessFunction, ProcessSet, Program, Restarts,
    RunsOnce, id, incarnation, name, note, once, program, random_below, random_bool, random_bytes, random_duration,
    random_u64, random_unit, shuffle, shutdown_requested, signal,
};
#[cfg(feature = "tokio")]
pub use tumult_scenario::process::{tokio, tokio_multi_thread, tokio_once};
