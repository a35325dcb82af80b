//! Deterministic simulation testing: runs a distributed system in virtual time and replays any failure from its seed.
//!
//! ```
//! use std::time::Duration;
//! use tumult_sim::{Fault, Sim, net::rpc};
//!
//! let mut sim = Sim::new(0x5eed);
//! let server = sim.process("server", || async {
//!     rpc::Server::<u64, u64>::bind(80).await?.serve(|n, _from| async move { 2 * n }).await
//! });
//! let client = sim.client("client", || async {
//!     let server = rpc::Client::<u64, u64>::connect("server:80").await.unwrap();
//!     while server.call(&21, Duration::from_millis(100)).await.is_err() {} // retry while the server is down
//! });
//! sim.link(client, server).loss(0.1);
//! sim.fault(Fault::kill(server).lasting(Duration::from_millis(300)));
//! assert!(sim.run().ended_at().as_secs_f64() > 0.3);
//! ```
//!
//! In your own crate, a test is a function `#[tumult_sim::test(seeds = 500)] fn name(sim: &mut Sim)`. It runs once for
//! each seed. The report of a failing seed contains the command that replays it.
//!
//! | module | contents |
//! |---|---|
//! | [`process`] | functions that a process runs; its name, incarnation and random numbers, seen from inside |
//! | [`time`], [`task`] | sleep, timeout, clocks; spawn, join, `select!` |
//! | [`cpu`], [`mem`] | CPU time on cores that processes share; memory limits |
//! | [`net`], [`disk`] | sockets, mailboxes, RPC, packet rules; files that lose unsynced data at a power loss |
//! | [`fault`] | faults, fault plans, and profiles from which faults are drawn |
//! | [`invariant`](mod@invariant) | conditions that must hold over observed state; code sites that must be reached |
//! | `history` | recorded operations of clients, and checks of their consistency (feature `check`) |
//! | [`phase`], [`journal`] | experiments in six phases, and the evidence that they record |
//! | [`lab`] | failure modes: one scenario, three tests |
//! | [`search`] | runs with many seeds, replay, determinism checks |
//! | [`trace`] | the events of a run, and their hash |
//! | [`collections`] | maps and sets whose iteration order is the same in every run |
//!
//! Feature `host` (default): on Linux with glibc, the simulation answers libc calls for the time and for entropy
//! (`Instant::now()`, `rand`, the keys of `HashMap`) that simulated code makes. On other platforms it has no effect.
//!
//! Feature `hosting`: processes can run unmodified programs, see [`process::program`]. Feature `tokio` includes it and
//! adds processes that run on a tokio runtime.
//!
//! Feature `check`: [`Sim`] records histories of clients and checks them for linearizability and transaction isolation.
//!
//! Feature `toon`: journals are also written as TOON. Feature `regex`: hypotheses can match text against a pattern.

#![cfg_attr(
    not(all(hosts_programs, target_arch = "x86_64")),
    allow(
        dead_code,
        unused_imports,
        reason = "parts of the kernel are used by unmodified programs only, some on x86-64"
    )
)]

#[doc(hidden)]
#[path = "private.rs"]
pub mod __private;
mod base;
pub mod collections;
mod context;
pub mod cpu;
mod current;
pub mod disk;
pub mod fault;
#[cfg(feature = "check")]
pub mod history;
mod host;
#[cfg_attr(not(hosts_programs), path = "hosted/elsewhere.rs")]
#[allow(clippy::many_single_char_names, reason = "parameters of system calls keep their conventional names")]
mod hosted;
pub mod invariant;
pub mod journal;
mod kernel;
pub mod lab;
pub mod mem;
pub mod net;
pub mod phase;
pub mod process;
mod report;
pub mod search;
mod sim;
pub mod task;
pub mod time;
pub mod trace;

pub use base::{Bytes, Error, Seed, Time};
pub use context::{Cause, Failure};
#[doc(inline)]
pub use fault::Fault;
#[doc(inline)]
pub use invariant::{Invariant, InvariantInfo, Observed, Verdict};
pub use kernel::task::Schedule;
#[doc(inline)]
pub use lab::FailureMode;
#[doc(inline)]
pub use phase::Experiment;
pub use sim::{AliasSetter, LinkSetter, MachineSetter, Process, Report, Sim, SimConfig};
/// The checkers and the models of recorded histories: the crate `tumult-check`.
#[cfg(feature = "check")]
pub use tumult_check as check;
pub use tumult_macros::{experiment, failure_mode, invariant, test};

// Types that are now in the module they belong to. They stay available here.
#[doc(hidden)]
pub use base::{
    Bandwidth, BurstLoss, Choices, ClockChange, Counter, DiskChange, Effect, Incarnation, Key, Latent, LinkChange,
    NameChange, NameFailure, NameId, OverlayId, Part, Probability, ProcessId, ProcessSet, Reach, RuleId, Site, Stream,
    Zone,
};
#[doc(hidden)]
pub use context::{TaskRow, ThreadRow};
#[doc(hidden)]
pub use kernel::process::Exit;

/// The former name of [`process`]. Its programs share the statics of the test, as they always have.
#[doc(hidden)]
#[deprecated(
    note = "use `tumult_sim::process`, whose programs have their own statics unless `.shares_statics()` is called"
)]
pub mod body {
    pub use crate::process::{Preempting, ProcessFunction as Body, Program};

    /// Runs a plain function like [`process::program`](crate::process::program), with the statics of the test.
    pub const fn program<F: Fn() -> T + 'static, T: 'static>(main: F) -> Program<F> {
        Program::sharing(main)
    }

    /// Runs an async closure like [`process::tokio`](crate::process::tokio), with the statics of the test.
    #[cfg(feature = "tokio")]
    pub fn tokio<F: AsyncFn() -> T + 'static, T: 'static>(main: F) -> Program<impl Fn() -> T + 'static> {
        Program::sharing(move || crate::process::runtime().block_on(main()))
    }
}

/// Hooks for this project's own tests of isolation; not part of the public API.
#[doc(hidden)]
pub mod __isolation_test {
    /// Acts like the declaration of a process that needs an operating system process for itself.
    pub fn declare(sim: &mut crate::Sim) {
        sim.isolate();
    }

    /// Returns whether this operating system process serves isolated runs.
    pub fn isolated() -> bool {
        crate::context::isolation::isolated()
    }
}

/// Hooks for this project's own tests of the libc interface from outside the crate; not part of the public API.
#[doc(hidden)]
pub mod __host_test {
    pub use crate::host::{ANSWERED, Guard, Hooks, enter, outside, refuse_sleep, take_panic};
}
