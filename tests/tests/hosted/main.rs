//! Unmodified programs on simulated threads, sockets and files.

#![allow(unused_must_use, reason = "the results of a case are compared between the arms before they are dropped")]
#![allow(clippy::needless_for_each, reason = "threads are joined in one line")]

#[cfg(target_arch = "x86_64")]
mod assumptions;
mod atomics;
mod busy;
mod c11;
#[path = "../common/checked_allocator.rs"]
mod checked_allocator;
#[path = "../common/child.rs"]
mod child;
mod clocks;
mod deadlock;
mod ends;
mod epoll;
#[path = "../common/executable.rs"]
mod executable;
mod extremes;
mod files;
#[cfg(target_arch = "x86_64")]
mod handlers;
mod hints;
mod identity;
mod leaks;
mod libraries;
mod listed_refusals;
mod locks;
mod nagle;
mod names;
mod os;
mod output;
mod overlap;
mod polled;
mod polls;
mod receives;
mod refusals;
mod refused;
mod reuse;
mod schedules;
mod searched;
mod signals;
mod stalls;
mod statics;
mod stdio;
mod strict;
mod table;
mod tcp;
mod threads;
mod timers;
mod tokio_runtime;
mod tokio_sockets;
mod udp;
mod undone;
mod unix;
mod untouched;
mod watchdog;
