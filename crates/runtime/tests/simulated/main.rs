//! Tests of this crate that need a whole simulation, which higher crates assemble.

mod cpu;
mod descriptors;
mod disk;
mod loopback;
mod mailbox;
mod mem;
mod names;
mod own_thread;
mod pipes;
mod rpc;
mod spawn;
mod stub;
mod tcp;
mod time;
mod udp;
