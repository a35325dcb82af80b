//! Deterministic simulation testing: runs a distributed system in virtual time and replays any failure from its seed.
//!
//! A [`Sim`] contains processes on separate machines, their network, disks and clocks, and the [`Fault`]s that affect
//! them. A process is an unmodified program, or a model process that uses the sockets and timers of this crate.
//!
//! # Test a tokio service
//!
//! With the `tokio` feature, on Linux with glibc, `process::tokio` runs an async function unchanged. This client gets
//! its reply although packets are lost and the server is down for three seconds:
//!
//! ```
//! # #[cfg(all(feature = "tokio", target_os = "linux", target_env = "gnu"))] {
//! use std::io;
//! use std::time::Duration;
//! use tokio::io::{AsyncReadExt, AsyncWriteExt};
//! use tokio::net::{TcpListener, TcpStream};
//! use tokio::time::sleep;
//! use tumult_sim::{Fault, Sim, process};
//!
//! async fn serve() -> io::Result<()> {
//!     let listener = TcpListener::bind("0.0.0.0:80").await?;
//!     loop {
//!         let (mut stream, _) = listener.accept().await?;
//!         stream.write_u8(42).await?;
//!     }
//! }
//!
//! async fn request() -> io::Result<u8> {
//!     loop {
//!         match TcpStream::connect("server:80").await {
//!             Ok(mut stream) => return stream.read_u8().await,
//!             Err(_) => sleep(Duration::from_millis(100)).await,
//!         }
//!     }
//! }
//!
//! let mut sim = Sim::new(0x5eed);
//! let server = sim.process("server", process::tokio_multi_thread(serve));
//! let client = sim.client("client", process::tokio(async || request().await.unwrap()));
//! sim.link(client, server).loss(0.1);
//! sim.fault(Fault::kill(server).lasting(Duration::from_secs(3)));
//!
//! let report = sim.run();
//! assert_eq!(report.output::<u8>(client), Some(&42));
//! assert!(report.ended_at().as_secs_f64() > 3.0); // virtual time
//! # }
//! ```
//!
//! # Test a model
//!
//! Model processes use [`net`], [`disk`], [`time`] and [`task`]. They run on every platform, and are the fastest:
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
//! # Run many seeds
//!
//! In your own crate, a test is a function `#[tumult_sim::test(seeds = 500)] fn name(sim: &mut Sim)`. It runs once for
//! each seed, and each seed produces different latencies, packet losses and thread orders. The report of a failing seed
//! explains the cause, and contains the command that replays the run. [`test`](macro@test) lists the options.
//!
//! # Modules
//!
//! | module | contents |
//! |---|---|
//! | [`process`] | functions that a process runs; its name, incarnation and random numbers, seen from inside |
//! | [`time`], [`task`] | sleep, timeout, clocks; spawn, join, `select!` |
//! | [`cpu`], [`mem`] | CPU time on cores that processes share; memory limits |
//! | [`net`], [`disk`] | sockets, mailboxes, RPC, packet rules; files that lose unsynced data at a power loss |
//! | [`fault`] | faults, fault plans, and profiles from which faults are generated |
//! | [`invariant`](mod@invariant) | conditions that must hold over observed state; code sites that must be reached |
//! | `flow` | the result of a pass of `Sim::flow` (feature `tokio`) |
//! | `servers` | presets of real servers, such as PostgreSQL (feature `servers`) |
//! | [`data`] | the contents of servers, which searches compare |
//! | `history` | recorded operations of clients, and checks of their consistency (feature `check`) |
//! | [`experiments`], [`journal`] | experiments in six phases, and the evidence that they record |
//! | [`failure_modes`] | failure modes: one scenario, three tests |
//! | [`search`] | runs with many seeds, replay, determinism checks |
//! | [`trace`] | the events of a run, and their hash |
//! | [`collections`] | maps and sets whose iteration order is the same in every run |
//!
//! # Features
//!
//! | feature | effect |
//! |---|---|
//! | `simulated-libc` (default) | on Linux with glibc, simulates libc's time and entropy: `Instant::now()`, `rand`, `HashMap` |
//! | `programs` | runs unmodified programs: [`process::program`] |
//! | `executables` | includes `programs`, and runs Linux executables: `process::command` |
//! | `images` | includes `executables`, and runs container images: `process::image` |
//! | `servers` | includes `executables` and `protocols`, and adds the presets in `servers` |
//! | `tokio` | includes `programs`, adds `process::tokio` and `Sim::flow`, and implements tokio's I/O traits for streams |
//! | `futures-io` | implements the I/O traits of futures-io for streams |
//! | `check` | records histories of clients, and checks them for linearizability and transaction isolation |
//! | `proptest` | generates workloads from proptest strategies |
//! | `regex` | lets hypotheses match text against a pattern |
//! | `protocols` | reports describe the messages of HTTP, gRPC, Redis, PostgreSQL, MySQL, NATS and TLS |
//! | `toon` | also writes journals as TOON |

#[doc(hidden)]
#[path = "private.rs"]
pub mod __private;

pub mod collections;
pub mod cpu;
pub mod data;
pub mod disk;
mod experiment_file;
pub mod experiments;
pub mod failure_modes;
pub mod fault;
#[cfg(feature = "tokio")]
pub mod flow;
#[cfg(feature = "check")]
pub mod history;
pub mod invariant;
pub mod journal;
pub mod mem;
pub mod net;
pub mod process;
pub mod search;
#[cfg(feature = "servers")]
pub mod servers;
pub mod task;
pub mod time;
pub mod trace;
pub mod verdict;

pub use experiment_file::run_file;
#[doc(inline)]
pub use tumult_base::{Bytes, Error, Seed, Time};
#[doc(inline)]
pub use tumult_kernel::task::Schedule;
#[doc(inline)]
pub use tumult_runner::failure_modes::FailureMode;
#[doc(inline)]
pub use tumult_runtime::{runtime::Cause, runtime::Failure, select};
#[doc(inline)]
pub use tumult_scenario::invariant::{Invariant, InvariantInfo, Observed, Verdict};
#[doc(inline)]
pub use tumult_scenario::sim::{AliasSetter, LinkSetter, MachineSetter, Process, Report, Sim, SimConfig, Surprise};
#[doc(inline)]
pub use tumult_scenario::{buggify, reachable, sometimes, unreachable, violated};
#[doc(inline)]
pub use tumult_scenario::{experiments::Experiment, fault::Fault};

// Registered here, so that the feature does not change the build of the parts below the runner.
#[cfg(feature = "protocols")]
#[linkme::distributed_slice(tumult_scenario::requests::DECODERS)]
static DECODER: fn() -> tumult_protocols::Decode = tumult_protocols::decoder;

/// The checkers and the models of recorded histories: the crate `tumult-check`.
#[cfg(feature = "check")]
pub use tumult_check as check;
pub use tumult_kernel::Realism;
pub use tumult_macros::{experiment, failure_mode, invariant, test};
