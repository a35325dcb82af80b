//! The members of the system, and the topics of the message bus with their access lists.

use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, SocketAddr};

use serde::{Deserialize, Serialize};
use tumult_sim::net::lookup;
use tumult_sim::process;

use super::{Kernel, Policy};

/// The name of the control plane's process.
pub(super) const CONTROL: &str = "control-plane";

/// A process that belongs to the system under test.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Member {
    /// The control plane.
    ControlPlane,
    /// A kernel.
    Kernel(Kernel),
}

impl Member {
    /// Returns the name of the process.
    pub const fn name(self) -> &'static str {
        match self {
            Self::ControlPlane => CONTROL,
            Self::Kernel(kernel) => kernel.name(),
        }
    }

    /// Returns all members.
    pub fn all() -> impl Iterator<Item = Self> {
        std::iter::once(Self::ControlPlane).chain(Kernel::ALL.map(Self::Kernel))
    }
}

/// The addresses of all members. The sender of a message is identified by its address, which it cannot choose.
#[derive(Debug)]
pub(super) struct Members(BTreeMap<IpAddr, Member>);

impl Members {
    /// Looks up all members.
    pub(super) fn new() -> io::Result<Self> {
        let mut members = BTreeMap::new();
        for member in Member::all() {
            members.insert(lookup(member.name())?, member);
            if process::name() == member.name() {
                members.insert(IpAddr::from([127, 0, 0, 1]), member);
            }
        }
        Ok(Self(members))
    }

    /// Returns the sender of a message, or `None` if it does not belong to the system.
    pub(super) fn at(&self, address: SocketAddr) -> Option<Member> {
        self.0.get(&address.ip()).copied()
    }
}

/// A topic of the message bus.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Topic {
    /// `kernel.heartbeat`: the heartbeats of all kernels.
    Heartbeat,
    /// `system.health`: requests for a heartbeat.
    Health,
    /// `message_bus.acl_violation`: the messages that the bus has refused.
    AccessViolation,
}

impl Topic {
    /// All topics.
    pub const ALL: [Self; 3] = [Self::Heartbeat, Self::Health, Self::AccessViolation];

    /// Returns the name.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Heartbeat => "kernel.heartbeat",
            Self::Health => "system.health",
            Self::AccessViolation => "message_bus.acl_violation",
        }
    }

    /// Returns whether the access list permits messages of `publisher`.
    pub fn permits(self, publisher: Member, policy: &Policy) -> bool {
        match self {
            Self::Heartbeat => matches!(publisher, Member::Kernel(_)),
            Self::Health => match publisher {
                Member::ControlPlane => policy.may_ask_for_health,
                Member::Kernel(kernel) => kernel == Kernel::HealthMonitor,
            },
            Self::AccessViolation => publisher == Member::Kernel(Kernel::MessageBus),
        }
    }

    /// Returns the members that read the topic.
    pub(super) fn readers(self, policy: &Policy) -> Vec<Member> {
        match self {
            Self::Heartbeat if !policy.reads_heartbeats => vec![],
            Self::Heartbeat | Self::AccessViolation => vec![Member::ControlPlane],
            Self::Health => Kernel::ALL.map(Member::Kernel).to_vec(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn control_plane_may_ask_for_health_only_with_the_repaired_access_list() {
        assert!(Topic::Health.permits(Member::ControlPlane, &Policy::FIXED));
        assert!(!Topic::Health.permits(Member::ControlPlane, &Policy::LEGACY));
        assert!(!Topic::Health.permits(Member::Kernel(Kernel::Sandbox), &Policy::FIXED));
    }

    #[test]
    fn only_the_message_bus_reports_violations() {
        let permitted = |member: &Member| Topic::AccessViolation.permits(*member, &Policy::FIXED);
        assert_eq!(Member::all().filter(permitted).collect::<Vec<_>>(), [Member::Kernel(Kernel::MessageBus)]);
    }
}
