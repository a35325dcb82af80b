//! Process functions, and the current process as seen from inside.
//!
//! A process runs a function, which is called again at each restart. There are four kinds:
//!
//! - native: any async closure, `|| async { … }` or `async || …`, that uses the time, net and disk modules of
//!   `tumult_sim`;
//! - [`program`]: a plain function of unmodified code, such as a `main`, with threads, sockets and files of std and any
//!   crate;
//! - `tokio` (feature `tokio`): an async closure on a regular tokio runtime, like a program whose `main` is a
//!   `block_on`;
//! - `command` (feature `executables`): a Linux executable in any language.
//!
//! A function that owns a value, such as the receiver of a channel, can run only once. Pass the future itself to
//! [`Sim::client`](crate::sim::Sim::client), use `tokio_once`, or wrap a plain function in [`once`].
//!
//! Unmodified programs run only on Linux with glibc (docs/reference/limits.md).

#[cfg(feature = "executables")]
mod command;
mod error;
mod function;
mod once;
mod ordinary;
#[cfg(feature = "executables")]
pub(crate) mod preparation;
mod program;
mod readiness;

#[cfg(feature = "executables")]
pub use command::{Command, command};
pub(crate) use error::{error_of, error_of_any};
pub(crate) use function::{FileSource, InitialFile};
pub use function::{ProcessFunction, Restarts, RunsOnce};
pub use once::once;
pub use ordinary::{OrdinaryFault, OrdinaryMachine};
#[cfg(feature = "tokio")]
#[doc(hidden)]
pub use program::tokio_sharing;
pub use program::{Program, program};
#[cfg(feature = "tokio")]
pub use program::{tokio, tokio_once};
pub(crate) use readiness::Readiness;

pub use crate::linux::Preempting;
pub use tumult_base::{Incarnation, ProcessSet};
pub use tumult_kernel::process::Exit;
pub use tumult_runtime::current_process::{
    id, incarnation, name, note, random_below, random_bool, random_bytes, random_duration, random_u64, random_unit,
    shuffle, shutdown_requested, signal,
};
