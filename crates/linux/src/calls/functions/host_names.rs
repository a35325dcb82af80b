//! Name lookups: `getaddrinfo`, `getnameinfo` and related calls.
//!
//! The name of a process is found without delay. For a name that the simulation declares, the delay and the failures
//! are those of [`lookup_host`]. Addresses are IPv4. A program that asks only for IPv6 gets
//! the IPv6 loopback address, and IPv4-mapped addresses if it asks for them.

use std::ffi::c_int;
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use libc::{addrinfo, socklen_t};
use tumult_kernel::net::{address_of, process_at};
use tumult_runtime::net::lookup_host;
use tumult_runtime::runtime::with;

use super::heap::{allocate, allocate_string};
use crate::address::Address;
use crate::calls::sockets::read_address;
use crate::errno::Errno;
use crate::memory::Ptr;
use crate::thread::Thread;
use crate::wait::{block_on, interleave};

/// Looks up a host name and a port. Returns 0 or an `EAI_*` code.
pub(crate) fn getaddrinfo(
    me: &Thread,
    node: Ptr<u8>,
    service: Ptr<u8>,
    hints: Ptr<addrinfo>,
    into: Ptr<Ptr<addrinfo>>,
) -> Result<c_int, Errno> {
    interleave(me);
    let (node, service) = (optional_string(me, node)?, optional_string(me, service)?);
    let hints = Hints::of(hints.read_optional(me)?.as_ref());
    let addresses = match look_up(node.as_deref(), service.as_deref(), &hints) {
        Ok(addresses) => addresses,
        Err(LookupError(code)) => return Ok(code),
    };
    into.non_null()?;
    let canonical = node.as_deref().filter(|_| hints.has(libc::AI_CANONNAME));
    // Built from the last entry to the first.
    let mut list = Ptr::NULL;
    for (n, address) in addresses.iter().enumerate().rev() {
        for (m, socket_type) in hints.socket_types.iter().enumerate().rev() {
            let canonical = canonical.filter(|_| n == 0 && m == 0);
            let Ok(entry) = new_entry(me, *address, *socket_type, canonical, list) else { return Ok(libc::EAI_MEMORY) };
            list = entry;
        }
    }
    into.write(me, list)?;
    Ok(0)
}

/// Frees a list. As in glibc, each entry is one allocation, and its canonical name is another.
pub(crate) fn freeaddrinfo(me: &Thread, mut list: Ptr<addrinfo>) -> Result<(), Errno> {
    while let Some(entry) = list.read_optional(me)? {
        // SAFETY: the program gives up a list of `getaddrinfo`, whose entries and names are blocks of `calloc`.
        unsafe {
            libc::free(entry.ai_canonname.cast());
            libc::free(list.as_raw().cast());
        }
        list = Ptr::from_raw(entry.ai_next);
    }
    Ok(())
}

/// Writes the name of the process that has an address, and the port as a number. Returns 0 or an `EAI_*` code.
#[expect(clippy::too_many_arguments, reason = "POSIX defines the parameters")]
pub(crate) fn getnameinfo(
    me: &Thread,
    address: Ptr<u8>,
    len: socklen_t,
    host: Ptr<u8>,
    host_len: socklen_t,
    service: Ptr<u8>,
    service_len: socklen_t,
    flags: c_int,
) -> Result<c_int, Errno> {
    let Ok(Address::Inet(address)) = read_address(me, address, len) else { return Ok(libc::EAI_FAMILY) };
    let name = if flags & libc::NI_NUMERICHOST == 0 { name_of(address.ip()) } else { None };
    if name.is_none() && flags & libc::NI_NAMEREQD != 0 {
        return Ok(libc::EAI_NONAME);
    }
    let name = name.unwrap_or_else(|| address.ip().to_string());
    for (into, room, text) in [(host, host_len, name), (service, service_len, address.port().to_string())] {
        if into.is_null() || room == 0 {
            continue;
        }
        if text.len() >= room as usize {
            return Ok(libc::EAI_OVERFLOW);
        }
        into.write_string(me, text.as_bytes())?;
    }
    Ok(0)
}

/// The error code of a failed lookup, as `getaddrinfo` returns it.
#[derive(Debug)]
struct LookupError(c_int);

/// The hints of a lookup.
#[derive(Debug)]
struct Hints {
    flags: c_int,
    family: c_int,
    /// Socket type and protocol of each entry for one address.
    socket_types: Vec<(c_int, c_int)>,
}

impl Hints {
    fn of(hints: Option<&addrinfo>) -> Self {
        let (flags, family, socket_type, protocol) =
            hints.map_or((0, libc::AF_UNSPEC, 0, 0), |h| (h.ai_flags, h.ai_family, h.ai_socktype, h.ai_protocol));
        let all = [(libc::SOCK_STREAM, libc::IPPROTO_TCP), (libc::SOCK_DGRAM, libc::IPPROTO_UDP)];
        let fits =
            |&(s, p): &(c_int, c_int)| (socket_type == 0 || socket_type == s) && (protocol == 0 || protocol == p);
        Self { flags, family, socket_types: all.into_iter().filter(fits).collect() }
    }

    fn has(&self, flag: c_int) -> bool {
        self.flags & flag != 0
    }

    /// Converts an address to the requested family. Returns `None` if that is impossible.
    fn convert(&self, ip: IpAddr) -> Option<IpAddr> {
        match (self.family, ip) {
            (libc::AF_INET6, IpAddr::V4(ip)) if ip.is_loopback() => Some(Ipv6Addr::LOCALHOST.into()),
            (libc::AF_INET6, IpAddr::V4(ip)) => self.has(libc::AI_V4MAPPED).then(|| ip.to_ipv6_mapped().into()),
            (libc::AF_INET, IpAddr::V6(_)) => None,
            _ => Some(ip),
        }
    }
}

fn look_up(node: Option<&str>, service: Option<&str>, hints: &Hints) -> Result<Vec<SocketAddr>, LookupError> {
    if !matches!(hints.family, libc::AF_UNSPEC | libc::AF_INET | libc::AF_INET6) {
        return Err(LookupError(libc::EAI_FAMILY));
    }
    if hints.socket_types.is_empty() {
        return Err(LookupError(libc::EAI_SOCKTYPE));
    }
    if node.is_none() && service.is_none() {
        return Err(LookupError(libc::EAI_NONAME));
    }
    let port = service.map_or(Ok(0), port_of)?;
    let addresses = match node {
        None => default_addresses(hints),
        Some(name) => addresses_of(name, hints)?,
    };
    Ok(addresses.into_iter().map(|ip| SocketAddr::new(ip, port)).collect())
}

/// Returns the address for a lookup without a host name: the unspecified address for listening, otherwise the loopback.
fn default_addresses(hints: &Hints) -> Vec<IpAddr> {
    let passive = hints.has(libc::AI_PASSIVE);
    vec![match (hints.family == libc::AF_INET6, passive) {
        (true, true) => Ipv6Addr::UNSPECIFIED.into(),
        (true, false) => Ipv6Addr::LOCALHOST.into(),
        (false, true) => Ipv4Addr::UNSPECIFIED.into(),
        (false, false) => Ipv4Addr::LOCALHOST.into(),
    }]
}

fn addresses_of(name: &str, hints: &Hints) -> Result<Vec<IpAddr>, LookupError> {
    let found = if let Ok(ip) = name.parse::<IpAddr>() {
        vec![ip]
    } else if hints.has(libc::AI_NUMERICHOST) {
        return Err(LookupError(libc::EAI_NONAME));
    } else {
        // A trailing dot marks a fully qualified name.
        let name = name.strip_suffix('.').unwrap_or(name);
        let answer = block_on("a name lookup", lookup_host((name, 0)));
        answer.map_err(|error| lookup_error(&error))?.map(|a| a.ip()).collect()
    };
    let converted: Vec<IpAddr> = found.into_iter().filter_map(|ip| hints.convert(ip)).collect();
    if converted.is_empty() { Err(LookupError(libc::EAI_NODATA)) } else { Ok(converted) }
}

fn lookup_error(error: &io::Error) -> LookupError {
    LookupError(match error.kind() {
        io::ErrorKind::NotFound => libc::EAI_NONAME,
        // There was no answer, or the next attempt may have another one.
        _ => libc::EAI_AGAIN,
    })
}

/// Parses a port number or a well-known service name.
fn port_of(service: &str) -> Result<u16, LookupError> {
    match service {
        "http" => Ok(80),
        "https" => Ok(443),
        "domain" => Ok(53),
        number => number.parse().map_err(|_| LookupError(libc::EAI_SERVICE)),
    }
}

/// Creates an entry of a list. The address follows it in the same allocation.
fn new_entry(
    me: &Thread,
    address: SocketAddr,
    (socket_type, protocol): (c_int, c_int),
    canonical: Option<&str>,
    next: Ptr<addrinfo>,
) -> Result<Ptr<addrinfo>, Errno> {
    let bytes = Address::Inet(address).bytes();
    let block = allocate(size_of::<addrinfo>() + bytes.len())?;
    let behind = block.add(size_of::<addrinfo>());
    behind.write_slice(me, &bytes)?;
    let canonical = canonical.map_or(Ok(Ptr::NULL), |name| allocate_string(me, name, 0))?;
    let entry = addrinfo {
        ai_flags: 0,
        ai_family: if address.is_ipv4() { libc::AF_INET } else { libc::AF_INET6 },
        ai_socktype: socket_type,
        ai_protocol: protocol,
        ai_addrlen: bytes.len() as socklen_t,
        ai_addr: behind.cast().as_raw(),
        ai_canonname: canonical.cast().as_raw(),
        ai_next: next.as_raw(),
    };
    block.cast().write(me, entry)?;
    Ok(block.cast())
}

/// Returns the name of the process that has an address.
fn name_of(ip: IpAddr) -> Option<String> {
    match ip.to_canonical() {
        ip if ip.is_loopback() => Some("localhost".into()),
        IpAddr::V4(ip) => {
            let process = process_at(ip)?;
            debug_assert_eq!(address_of(process), ip);
            with(|w| (process.index() < w.processes.len()).then(|| w.processes.get(process).name.to_string()))
        }
        IpAddr::V6(_) => None,
    }
}

fn optional_string(me: &Thread, at: Ptr<u8>) -> Result<Option<String>, Errno> {
    Ok(if at.is_null() { None } else { Some(String::from_utf8_lossy(&at.string(me)?).into_owned()) })
}
