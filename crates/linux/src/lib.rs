//! Unmodified programs: code that calls libc, with simulated threads, sockets, files and clocks.
//!
//! In this crate, a *hosted* process runs an unmodified program, and its threads are hosted threads. A hosted thread
//! is a pthread whose own kernel thread stays parked ([`thread`]); it is also a task of the run. Polling the task
//! switches to the thread's stack and thread pointer. Where the thread would block, it registers a waiter for its task
//! and switches back ([`wait`]). So scheduling, kills, pauses and the trace treat it like any other task. It can use
//! all resources of the kernel directly, and it can wait for any native future.
//!
//! - [`machine`]: one incarnation of a hosted process, with the state that its Linux processes share
//! - [`process`]: one Linux process: its threads, descriptors and signals; [`family`]: parents and children
//! - [`descriptors`]: descriptor numbers; [`object`]: the trait of the objects that they refer to
//! - [`pairs`]: socket pairs that libraries keep in statics
//! - [`objects`]: pipes, terminals, event counters, timers and epoll instances
//! - [`address`], [`control`], [`sockets`]: addresses and control messages in their C layout; the kinds of sockets, and
//!   their options
//! - [`files`]: files and directories of the process's disk, and other targets of a path
//! - [`streams`]: the standard streams, whose lines go into the trace
//! - [`termination`]: `exit` and `abort`
//! - [`statics`]: statics of their own for processes
//! - [`loader`]: shared libraries that a process loads from its disk
//! - [`identity`]: the environment, limits and other properties that a process can query; [`credentials`]: its user
//! - [`interfaces`]: the network interfaces of a machine
//! - [`signals`]: signal actions, masks and delivery, and timers that send signals
//! - [`wakers`]: wakers of a process that the simulation stores, such as those of a tokio runtime
//! - [`awaits`]: what the tasks of an async runtime wait for
//! - [`footprint`]: changes to the operating system process while programs run
//! - [`undo`]: preparations for runs that can be undone; [`snapshots`]: for runs that are copied
//! - [`programs`]: state that all hosted processes of a run share, and the reports about their threads
//! - [`busy`]: the time that passes for threads that never wait
//! - [`ordinary`]: machines for tests that were not written for a simulation
//! - [`watchdog`]: detects a thread that never yields
//! - [`races`]: switches of threads at atomic operations; [`allocator`]: at allocations
//! - [`instrumentation`]: preemption at the loads and stores of an instrumented build
//! - [`calls`]: the table of system calls, their handlers, and the other functions of libc
//! - [`remote`]: programs in another address space, whose calls are made by proxy threads
//! - [`inspection`]: their crashes and their output, for reports
//! - [`arch`]: assembly and traps, for each processor
//! - [`memory`]: typed addresses, through which handlers reach the memory of the caller
//!
//! `docs/reference/calls.md` lists the functions.
//!
//! This crate is a part of [tumult-sim](https://docs.rs/tumult-sim), and has no stable interface of its own.

#![cfg(answers_libc)]
#![allow(rustdoc::private_intra_doc_links, reason = "only contributors read these pages, with private items")]
#![allow(clippy::many_single_char_names, reason = "parameters of system calls keep their conventional names")]

mod address;
mod allocator;
mod arch;
mod awaits;
mod busy;
mod calls;
mod control;
mod credentials;
mod descriptors;
mod errno;
mod exit_guard;
mod family;
mod files;
mod footprint;
mod gaps;
mod holders;
mod identity;
pub mod inspection;
mod instrumentation;
mod interfaces;
mod known_stacks;
mod loader;
mod machine;
mod memory;
mod object;
mod objects;
mod ordinary;
mod pairs;
mod process;
mod programs;
mod races;
pub mod remote;
mod signals;
pub mod snapshots;
mod sockets;
mod stalls;
mod statics;
pub mod steps;
mod streams;
mod termination;
mod thread;
pub mod undo;
mod wait;
mod wakers;
mod watchdog;

pub use allocator::Preempting;
pub use allocator::is_in_use;
pub use calls::check;
pub use credentials::USERS;
pub use files::{SYSTEM, copy_to_disk, restore_container, save_container, set_root};
pub use ordinary::{import_working_directory, make_ordinary};
pub use races::{Access, before_access, prepare};
pub use statics::{Main, adopt_code, allows_own_statics, code_descriptor, prepare_image};
pub use thread::start_main;
pub use watchdog::check_threads;

/// Whether this build can run unmodified programs.
pub const IS_AVAILABLE: bool = true;

/// The path of the file to which the SDKs of Antithesis write.
pub const ASSERTIONS: &str = "/dev/antithesis";
