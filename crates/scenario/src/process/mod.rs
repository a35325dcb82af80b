//! Process functions, and the current process as seen from inside.
//!
//! `tumult_sim::process` lists the public items, and has the documentation for users.

#[cfg(feature = "executables")]
mod command;
#[cfg(feature = "images")]
mod container;
mod error;
mod function;
mod once;
mod ordinary;
mod platform;
#[cfg(feature = "executables")]
pub(crate) mod preparation;
mod program;
mod readiness;

#[cfg(feature = "executables")]
pub use command::{Command, command};
#[cfg(feature = "images")]
pub(crate) use container::or_refuse;
#[cfg(feature = "images")]
pub use container::{ContainerInternals, image, open_image};
pub(crate) use error::{error_of, error_of_any};
pub(crate) use function::{FileSource, InitialFile};
pub use function::{ProcessFunction, Restarts, RunsOnce};
pub use once::once;
pub use ordinary::{OrdinaryFault, OrdinaryMachine};
#[cfg(feature = "executables")]
pub use platform::require_executables;
pub(crate) use platform::require_programs;
#[cfg(feature = "tokio")]
pub(crate) use program::current_thread_runtime;
pub use program::{Program, program};
#[cfg(feature = "tokio")]
pub use program::{tokio, tokio_multi_thread, tokio_once};
pub(crate) use readiness::Readiness;

pub use crate::linux::Preempting;
pub use tumult_base::{Incarnation, ProcessSet};
pub use tumult_kernel::process::Exit;
pub use tumult_runtime::current_process::{
    id, incarnation, name, note, random_below, random_bool, random_bytes, random_duration, random_u64, random_unit,
    shuffle, shutdown_requested, signal,
};
