//! The network API of a process: [`TcpStream`], [`UdpSocket`], [`Mailbox`], [`rpc`], names and addresses, packet rules.
//!
//! `tumult_sim::net` lists the public items, and has the documentation for users.

mod addr;
mod bytes;
mod mailbox;
pub mod names;
mod packets;
mod pipe;
pub mod rpc;
mod rule;
mod sender;
mod stub;
mod tcp;
mod topology;
mod udp;
mod wire;

pub use addr::Names;
pub use addr::{Target, address, lookup};
pub use addr::{bindable, is_own, process_for};
pub use mailbox::Mailbox;
pub use names::lookup_host;
pub use packets::{Packets, packets};
pub use pipe::{PipeReader, PipeWriter, UnixStream, pipe};
pub use rule::make as make_rule;
pub use rule::{RuleGuard, rule};
pub use sender::Sender;
pub use stub::{Answer, Stub, StubInternals};
pub use tcp::{OwnedReadHalf, OwnedWriteHalf, ReadHalf, ReuniteError, TcpListener, TcpSocket, TcpStream, WriteHalf};
pub use topology::{Region, Topology, TopologyInternals};
pub use tumult_base::{
    Bandwidth, BurstLoss, LinkChange, NameChange, NameFailure, NameId, OverlayId, Probability, RuleId,
};
pub use tumult_kernel::net::{
    DropReason, Latency, LinkConfig, PacketAction, PacketView, TcpConfig, TcpFlags, UdpConfig,
};
pub use udp::UdpSocket;
pub use wire::{decode, encode};

/// Returns the current process, or `NotConnected` when it has ended.
#[track_caller]
fn current_process() -> std::io::Result<tumult_base::ProcessId> {
    let (actor, acts) = crate::runtime::with(|w| (w.actor(), w.current_process_is_alive()));
    let Some(actor) = actor else {
        panic!("failed to use a socket outside of a process: call this from a process function");
    };
    if acts { Ok(actor.process) } else { Err(std::io::ErrorKind::NotConnected.into()) }
}
