//! The network interfaces of a process: the loopback, and one on the simulated network.

use std::ffi::{CStr, c_int, c_uint};
use std::mem::offset_of;
use std::net::Ipv4Addr;

use libc::{ifaddrs, sockaddr, sockaddr_in};
use tumult_kernel::net::address_of;

use super::heap::allocate;
use crate::address::Address;
use crate::errno::Errno;
use crate::memory::{Ptr, zeroed};
use crate::thread::Thread;

/// Names of the interfaces. Their indices start at 1.
const NAMES: [&CStr; 2] = [c"lo", c"eth0"];
const NETMASK: Ipv4Addr = Ipv4Addr::new(255, 0, 0, 0);
const FLAGS: [c_int; 2] =
    [libc::IFF_UP | libc::IFF_RUNNING | libc::IFF_LOOPBACK, libc::IFF_UP | libc::IFF_RUNNING | libc::IFF_MULTICAST];

/// The layout of an entry of the list. All entries are one allocation, as in glibc, so that one `free` releases them.
#[repr(C)]
struct Interface {
    entry: ifaddrs,
    address: sockaddr_in,
    netmask: sockaddr_in,
}

/// Returns the index of an interface, or 0 if none has this name.
pub(crate) fn if_nametoindex(me: &Thread, name: Ptr<u8>) -> Result<usize, Errno> {
    let Ok(name) = name.string(me) else { return Ok(0) };
    Ok(NAMES.iter().position(|known| known.to_bytes() == &*name).map_or(0, |at| at + 1))
}

/// Returns the name of an interface. Fails with ENXIO if none has this index.
pub(crate) fn if_indextoname(me: &Thread, index: c_uint, into: Ptr<u8>) -> Result<Ptr<u8>, Errno> {
    let name = (index as usize).checked_sub(1).and_then(|at| NAMES.get(at)).ok_or(Errno(libc::ENXIO))?;
    into.write_string(me, name.to_bytes())?;
    Ok(into)
}

/// Returns the interfaces with their addresses.
pub(crate) fn getifaddrs(me: &Thread, into: Ptr<Ptr<ifaddrs>>) -> Result<(), Errno> {
    into.non_null()?;
    let list = allocate(NAMES.len() * size_of::<Interface>())?.cast::<Interface>();
    for (n, ip) in [Ipv4Addr::LOCALHOST, address_of(me.process.id)].into_iter().enumerate() {
        let write_address = |offset: usize, ip: Ipv4Addr| {
            let field = list.add(n).cast::<u8>().add(offset);
            field.write_slice(me, &Address::Inet((ip, 0).into()).bytes()).map(|()| field.cast::<sockaddr>().as_raw())
        };
        let mut entry = zeroed::<ifaddrs>();
        if n + 1 < NAMES.len() {
            entry.ifa_next = list.add(n + 1).cast().as_raw();
        }
        entry.ifa_name = NAMES[n].as_ptr().cast_mut();
        entry.ifa_flags = FLAGS[n].cast_unsigned();
        entry.ifa_addr = write_address(offset_of!(Interface, address), ip)?;
        entry.ifa_netmask = write_address(offset_of!(Interface, netmask), NETMASK)?;
        list.add(n).cast().write(me, entry)?;
    }
    into.write(me, list.cast())
}

/// Frees a list.
pub(crate) fn freeifaddrs(_: &Thread, list: Ptr<ifaddrs>) -> Result<(), Errno> {
    // SAFETY: the program gives up a list of `getifaddrs`, which is one block of `calloc`.
    unsafe { libc::free(list.as_raw().cast()) };
    Ok(())
}
