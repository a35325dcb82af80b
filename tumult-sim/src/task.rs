//! Tasks: [`spawn`], [`JoinHandle`], [`yield_now`] and [`select!`](crate::select).

pub use tumult_runtime::task::{Builder, JoinError, JoinHandle, TaskRow, ThreadRow, YieldNow, spawn, yield_now};
