//! The messages between the processes of the system, and their ports.

use std::net::IpAddr;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::record::{Playbook, Safeguard};
use super::{Kernel, Member, Topic};

/// Orders to the machine of a kernel.
pub(super) const HOST: u16 = 10;
/// Messages to the message bus.
pub(super) const BUS: u16 = 20;
/// Messages from the message bus to its readers.
pub(super) const READER: u16 = 21;
/// The requests that a kernel serves.
pub(super) const SERVICE: u16 = 30;
/// The port at which the control plane notices that a process ends.
pub(super) const LIFELINE: u16 = 40;
/// The requests of operators to the control plane.
pub(super) const OPERATOR: u16 = 41;
/// The reports of safeguards to the control plane.
pub(super) const RECORD: u16 = 42;

/// An order to the machine of a kernel.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Order {
    /// Starts the kernel. If it runs, it is stopped first.
    Start,
    /// Stops the kernel.
    Stop,
    /// Writes to the disk of the machine, this many times a second for this time.
    Stress(u32, Duration),
}

/// A message to or from the message bus, or to a reader.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Message {
    /// Publishes an event. The bus adds the publisher.
    Publish(Topic, Event),
    /// An event for a reader of its topic.
    Deliver(Member, Event),
    /// The bus ignores this address from now on.
    Block(IpAddr),
    /// The kernel postpones its background work for this time.
    Postpone(Duration),
}

/// An event on a topic.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Event {
    /// The publisher runs.
    Heartbeat,
    /// Each kernel should send a heartbeat at once.
    HealthRequest,
    /// A message from this address to this topic was refused.
    AccessViolation(IpAddr, Topic),
}

/// A request to a kernel that repairs others.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum HealerRequest {
    /// Runs a playbook for a subject.
    Run(Playbook, Subject),
    /// Creates a coding task with this title.
    Task(String),
}

/// The cause for which a safeguard fires.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Subject {
    /// A kernel that failed or is silent.
    Kernel(Kernel),
    /// A sender without permission.
    Address(IpAddr),
    /// Anything else, by name.
    Named(String),
}

impl std::fmt::Display for Subject {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Kernel(kernel) => f.write_str(kernel.name()),
            Self::Address(address) => write!(f, "{address}"),
            Self::Named(name) => f.write_str(name),
        }
    }
}

/// A report of a safeguard in a kernel to the control plane.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Fired {
    pub(super) safeguard: Safeguard,
    pub(super) subject: String,
}
