//! Tasks: [`spawn`], [`JoinHandle`], [`yield_now`], [`select!`](crate::select), and the executor that runs them.

mod executor;
mod join;
mod select;
mod spawn;

pub use crate::runtime::{TaskRow, ThreadRow};
pub use executor::{Stop, Until, before_next_step, deadlock, poll_any, poll_now, run_until, table, threads_of};
pub use join::{JoinError, JoinHandle};
pub use select::start as select_start;
pub use spawn::spawn_in;
pub use spawn::{Builder, YieldNow, spawn, yield_now};
