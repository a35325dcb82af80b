//! Name lookups: `getaddrinfo`, `getnameinfo` and related calls.
//!
//! The name of a process is found without delay. For a name that the simulation declares, the delay and the failures
//! are those of [`lookup_host`](tumult_runtime::net::lookup_host). Addresses are IPv4. A program that asks only for IPv6 gets
//! the IPv6 loopback address, and IPv4-mapped addresses if it asks for them.

use std::ffi::{CStr, c_char, c_int};
use std::io;
use std::mem::size_of;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::ptr;

use libc::{addrinfo, sockaddr, socklen_t};

use super::libc_calls;
use crate::address::Address;
use crate::errno::Errno;
use crate::wait::{block_on, interleave};
use tumult_kernel::net::{address_of, process_at};
use tumult_runtime::net::lookup_host;
use tumult_runtime::runtime::with;

libc_calls! {
    /// Looks up a host name and a port.
    fn getaddrinfo(
        node: *const c_char,
        service: *const c_char,
        hints: *const addrinfo,
        into: *mut *mut addrinfo,
    ) -> c_int = |me| {
        interleave(me);
        // SAFETY: libc's contract.
        let (node, service, hints) = unsafe { (text(node), text(service), hints.as_ref()) };
        match look_up(node.as_deref(), service.as_deref(), &Wanted::of(hints)) {
            Ok(list) => {
                // SAFETY: libc's contract.
                unsafe { *into = list };
                Ok(0)
            }
            Err(Refused(number)) => Ok(number),
        }
    };

    /// Frees a list. As in glibc, each entry is one allocation, and its canonical name is another.
    fn freeaddrinfo(list: *mut addrinfo) = |_| {
        let mut next = list;
        while !next.is_null() {
            // SAFETY: libc's contract: an entry of a list that `getaddrinfo` returned.
            unsafe {
                let entry = next;
                next = (*entry).ai_next;
                libc::free((*entry).ai_canonname.cast());
                libc::free(entry.cast());
            }
        }
        Ok::<_, Errno>(())
    };

    /// Returns the name of the process that has an address, and the port as a number.
    fn getnameinfo(
        address: *const sockaddr,
        len: socklen_t,
        host: *mut c_char,
        host_len: socklen_t,
        service: *mut c_char,
        service_len: socklen_t,
        flags: c_int,
    ) -> c_int = |_| {
        // SAFETY: libc's contract.
        let Ok(Address::Inet(address)) = (unsafe { Address::read(address, len) }) else { return Ok(libc::EAI_FAMILY) };
        let name = if flags & libc::NI_NUMERICHOST == 0 { name_of(address.ip()) } else { None };
        if name.is_none() && flags & libc::NI_NAMEREQD != 0 {
            return Ok(libc::EAI_NONAME);
        }
        let name = name.unwrap_or_else(|| address.ip().to_string());
        // SAFETY: libc's contract.
        let fits = unsafe {
            put(host, host_len as usize, &name) && put(service, service_len as usize, &address.port().to_string())
        };
        Ok(if fits { 0 } else { libc::EAI_OVERFLOW })
    };
}

/// The error code of a failed lookup, as `getaddrinfo` returns it.
#[derive(Debug)]
struct Refused(c_int);

/// The hints of a lookup.
#[derive(Debug)]
struct Wanted {
    flags: c_int,
    family: c_int,
    /// Socket type and protocol of each entry for one address.
    sorts: Vec<(c_int, c_int)>,
}

impl Wanted {
    fn of(hints: Option<&addrinfo>) -> Self {
        let (flags, family, sort, protocol) =
            hints.map_or((0, libc::AF_UNSPEC, 0, 0), |h| (h.ai_flags, h.ai_family, h.ai_socktype, h.ai_protocol));
        let all = [(libc::SOCK_STREAM, libc::IPPROTO_TCP), (libc::SOCK_DGRAM, libc::IPPROTO_UDP)];
        let fits = |&(s, p): &(c_int, c_int)| (sort == 0 || sort == s) && (protocol == 0 || protocol == p);
        Self { flags, family, sorts: all.into_iter().filter(fits).collect() }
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

fn look_up(node: Option<&str>, service: Option<&str>, wanted: &Wanted) -> Result<*mut addrinfo, Refused> {
    if !matches!(wanted.family, libc::AF_UNSPEC | libc::AF_INET | libc::AF_INET6) {
        return Err(Refused(libc::EAI_FAMILY));
    }
    if wanted.sorts.is_empty() {
        return Err(Refused(libc::EAI_SOCKTYPE));
    }
    if node.is_none() && service.is_none() {
        return Err(Refused(libc::EAI_NONAME));
    }
    let port = service.map_or(Ok(0), port_of)?;
    let addresses = match node {
        None => default_addresses(wanted),
        Some(name) => addresses_of(name, wanted)?,
    };
    let canonical = node.filter(|_| wanted.has(libc::AI_CANONNAME));
    // Built from the last entry to the first.
    let mut list = ptr::null_mut();
    for (n, ip) in addresses.iter().enumerate().rev() {
        for (m, sort) in wanted.sorts.iter().enumerate().rev() {
            let canonical = canonical.filter(|_| n == 0 && m == 0);
            list = entry(SocketAddr::new(*ip, port), *sort, canonical, list)?;
        }
    }
    Ok(list)
}

/// Returns the address for a lookup without a host name: the unspecified address for listening, otherwise the loopback.
fn default_addresses(wanted: &Wanted) -> Vec<IpAddr> {
    let passive = wanted.has(libc::AI_PASSIVE);
    vec![match (wanted.family == libc::AF_INET6, passive) {
        (true, true) => Ipv6Addr::UNSPECIFIED.into(),
        (true, false) => Ipv6Addr::LOCALHOST.into(),
        (false, true) => Ipv4Addr::UNSPECIFIED.into(),
        (false, false) => Ipv4Addr::LOCALHOST.into(),
    }]
}

fn addresses_of(name: &str, wanted: &Wanted) -> Result<Vec<IpAddr>, Refused> {
    let found = if let Ok(ip) = name.parse::<IpAddr>() {
        vec![ip]
    } else if wanted.has(libc::AI_NUMERICHOST) {
        return Err(Refused(libc::EAI_NONAME));
    } else {
        // A trailing dot marks a fully qualified name.
        let name = name.strip_suffix('.').unwrap_or(name);
        let answer = block_on("a name lookup", lookup_host((name, 0)));
        answer.map_err(|error| refusal(&error))?.map(|a| a.ip()).collect()
    };
    let converted: Vec<IpAddr> = found.into_iter().filter_map(|ip| wanted.convert(ip)).collect();
    if converted.is_empty() { Err(Refused(libc::EAI_NODATA)) } else { Ok(converted) }
}

fn refusal(error: &io::Error) -> Refused {
    Refused(match error.kind() {
        io::ErrorKind::NotFound => libc::EAI_NONAME,
        // There was no answer, or the next attempt may have another one.
        _ => libc::EAI_AGAIN,
    })
}

/// Parses a port number or a well-known service name.
fn port_of(service: &str) -> Result<u16, Refused> {
    match service {
        "http" => Ok(80),
        "https" => Ok(443),
        "domain" => Ok(53),
        number => number.parse().map_err(|_| Refused(libc::EAI_SERVICE)),
    }
}

/// Creates an entry of a list. The address follows it in the same allocation.
fn entry(
    address: SocketAddr,
    (sort, protocol): (c_int, c_int),
    canonical: Option<&str>,
    next: *mut addrinfo,
) -> Result<*mut addrinfo, Refused> {
    let address = Address::Inet(address).bytes();
    // SAFETY: the size covers everything that is written below.
    let block: *mut addrinfo = unsafe { libc::calloc(1, size_of::<addrinfo>() + address.len()) }.cast();
    if block.is_null() {
        return Err(Refused(libc::EAI_MEMORY));
    }
    let family = if address.len() == size_of::<libc::sockaddr_in>() { libc::AF_INET } else { libc::AF_INET6 };
    // SAFETY: the block has room for both, and is aligned for the first.
    unsafe {
        let behind: *mut sockaddr = block.add(1).cast();
        ptr::copy_nonoverlapping(address.as_ptr(), behind.cast(), address.len());
        block.write(addrinfo {
            ai_flags: 0,
            ai_family: family,
            ai_socktype: sort,
            ai_protocol: protocol,
            ai_addrlen: address.len() as socklen_t,
            ai_addr: behind,
            ai_canonname: canonical.map_or(ptr::null_mut(), copied),
            ai_next: next,
        });
    }
    Ok(block)
}

/// Returns a copy of `text` that C code can free.
fn copied(text: &str) -> *mut c_char {
    // SAFETY: the allocation has room for the text and its terminating zero.
    unsafe {
        let copy: *mut u8 = libc::calloc(1, text.len() + 1).cast();
        if !copy.is_null() {
            ptr::copy_nonoverlapping(text.as_ptr(), copy, text.len());
        }
        copy.cast()
    }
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

/// # Safety
/// `at` is null or a C string.
unsafe fn text(at: *const c_char) -> Option<String> {
    // SAFETY: guaranteed by the caller.
    (!at.is_null()).then(|| unsafe { CStr::from_ptr(at) }.to_string_lossy().into_owned())
}

/// Copies `text` and a terminating zero to `into`. Returns false if `room` is too small. Writes nothing if `into` is
/// null or `room` is 0.
///
/// # Safety
/// `into` is null, or `room` bytes can be written there.
unsafe fn put(into: *mut c_char, room: usize, text: &str) -> bool {
    if into.is_null() || room == 0 {
        return true;
    }
    if text.len() >= room {
        return false;
    }
    // SAFETY: guaranteed by the caller.
    unsafe {
        ptr::copy_nonoverlapping(text.as_ptr(), into.cast(), text.len());
        into.add(text.len()).write(0);
    }
    true
}
