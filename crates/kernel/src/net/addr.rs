//! IP addresses of processes: process n has the address 10.0.0.0 + n + 1. The mapping is arithmetic, so that messages
//! need no table lookup.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use tumult_base::ProcessId;

/// Maximum number of processes with an address.
pub(crate) const HOSTS: u32 = (1 << 24) - 2;

/// Returns the address of a process.
#[inline]
pub fn address_of(process: ProcessId) -> Ipv4Addr {
    Ipv4Addr::from((10 << 24) + process.0 + 1)
}

/// Returns the process that has this address, or `None` if no process can have it.
#[inline]
pub fn process_at(ip: Ipv4Addr) -> Option<ProcessId> {
    let host = u32::from(ip).wrapping_sub((10 << 24) + 1);
    (host < HOSTS).then_some(ProcessId(host))
}

/// An address of a process: the external one, or one of its loopback addresses, which no other process can reach.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct LocalAddress(u32);

impl LocalAddress {
    pub(crate) const EXTERNAL: Self = Self(0);
    const V6_LOOPBACK: Self = Self(1);
    const V4_LOOPBACK: Self = Self(Ipv4Addr::LOCALHOST.to_bits());

    /// Returns the address of its own that a process reaches by `ip`. As on Linux, an unspecified address stands for the
    /// loopback.
    pub const fn of(ip: IpAddr) -> Self {
        match ip.to_canonical() {
            IpAddr::V4(ip) if ip.is_loopback() => Self(ip.to_bits()),
            IpAddr::V4(ip) if ip.is_unspecified() => Self::V4_LOOPBACK,
            IpAddr::V6(ip) if ip.is_loopback() || ip.is_unspecified() => Self::V6_LOOPBACK,
            _ => Self::EXTERNAL,
        }
    }

    /// Returns the address from which a socket sends to this one. `bound` is the address to which the socket is bound.
    pub const fn source(self, bound: IpAddr) -> Self {
        match self {
            _ if bound.is_loopback() => Self::of(bound),
            Self::EXTERNAL | Self::V6_LOOPBACK => self,
            _ => Self::V4_LOOPBACK,
        }
    }

    /// Returns this address of `process` as an IP address.
    #[inline]
    pub fn ip(self, process: ProcessId) -> IpAddr {
        match self {
            Self::EXTERNAL => address_of(process).into(),
            Self::V6_LOOPBACK => Ipv6Addr::LOCALHOST.into(),
            Self(ip) => Ipv4Addr::from(ip).into(),
        }
    }

    /// Returns whether only IPv6 sockets receive what is sent to this address.
    #[inline]
    pub(crate) const fn is_v6(self) -> bool {
        self.0 == Self::V6_LOOPBACK.0
    }
}

/// The local addresses at which a socket is bound.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Scope {
    /// All addresses (`::`).
    Any,
    /// All IPv4 addresses (`0.0.0.0`).
    #[default]
    AnyV4,
    /// A single address.
    One(LocalAddress),
}

impl Scope {
    /// All IPv6 addresses: the network between processes has none.
    pub const ONLY_V6: Self = Self::One(LocalAddress::V6_LOOPBACK);

    /// Returns the scope of a local address.
    pub const fn of(ip: IpAddr) -> Self {
        match ip.to_canonical() {
            IpAddr::V4(ip) if ip.is_unspecified() => Self::AnyV4,
            IpAddr::V6(ip) if ip.is_unspecified() => Self::Any,
            ip => Self::One(LocalAddress::of(ip)),
        }
    }

    /// Returns whether a socket with this scope receives what is sent to an address.
    #[inline]
    pub(crate) fn takes(self, to: LocalAddress) -> bool {
        match self {
            Self::Any => true,
            Self::AnyV4 => !to.is_v6(),
            Self::One(at) => at == to,
        }
    }

    /// Returns the loopback address if the scope has no other address.
    pub(crate) fn loopback(self, process: ProcessId) -> Option<IpAddr> {
        match self {
            Self::One(at) if at != LocalAddress::EXTERNAL => Some(at.ip(process)),
            _ => None,
        }
    }

    /// Returns whether two sockets with these scopes cannot share a port.
    pub(crate) fn overlaps(self, other: Self) -> bool {
        match (self, other) {
            (Self::One(at), scope) | (scope, Self::One(at)) => scope.takes(at),
            _ => true,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn process_at_inverts_address_of() {
        for n in [0, 1, 254, 255, 256, 70_000, HOSTS - 1] {
            assert_eq!(process_at(address_of(ProcessId(n))), Some(ProcessId(n)));
        }
        assert_eq!(address_of(ProcessId(0)), Ipv4Addr::new(10, 0, 0, 1));
        for ip in [Ipv4Addr::LOCALHOST, Ipv4Addr::UNSPECIFIED, Ipv4Addr::new(10, 255, 255, 255)] {
            assert_eq!(process_at(ip), None);
        }
    }
    #[test]
    fn each_loopback_address_is_an_address_of_its_own() {
        let ip = |text: &str| text.parse::<IpAddr>().unwrap();
        let scope = |text| Scope::of(ip(text));
        let takes =
            |text| ["127.0.0.1", "127.0.0.2", "::1", "10.0.0.1"].map(|to| scope(text).takes(LocalAddress::of(ip(to))));
        assert_eq!(takes("::"), [true; 4]);
        assert_eq!(takes("0.0.0.0"), [true, true, false, true]);
        assert_eq!(takes("127.0.0.2"), [false, true, false, false]);
        assert_eq!(takes("::1"), [false, false, true, false]);
        assert_eq!(takes("10.0.0.1"), [false, false, false, true]);
        assert!(scope("::").overlaps(scope("0.0.0.0")) && scope("0.0.0.0").overlaps(scope("127.0.0.2")));
        assert!(!scope("0.0.0.0").overlaps(Scope::ONLY_V6) && !scope("127.0.0.1").overlaps(scope("127.0.0.2")));
        let source = |to, bound| LocalAddress::of(ip(to)).source(ip(bound)).ip(ProcessId(0));
        assert_eq!(source("127.0.0.2", "0.0.0.0"), ip("127.0.0.1"));
        assert_eq!(source("127.0.0.1", "127.0.0.9"), ip("127.0.0.9"));
        assert_eq!((source("::1", "::"), source("10.0.0.7", "0.0.0.0")), (ip("::1"), ip("10.0.0.1")));
    }
}
