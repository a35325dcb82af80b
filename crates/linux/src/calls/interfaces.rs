//! The network interfaces of a process: the loopback, and one on the simulated network.

use std::ffi::{CStr, c_char, c_int, c_uint};
use std::mem::size_of;
use std::net::Ipv4Addr;
use std::ptr;

use libc::{ifaddrs, sockaddr, sockaddr_in};

use super::libc_calls;
use crate::address::Address;
use crate::errno::Errno;
use tumult_kernel::net::address_of;

/// Names of the interfaces. Their indices start at 1.
const NAMES: [&CStr; 2] = [c"lo", c"eth0"];
/// Netmasks of the interfaces.
const MASKS: [Ipv4Addr; 2] = [Ipv4Addr::new(255, 0, 0, 0); 2];
const FLAGS: [c_int; 2] =
    [libc::IFF_UP | libc::IFF_RUNNING | libc::IFF_LOOPBACK, libc::IFF_UP | libc::IFF_RUNNING | libc::IFF_MULTICAST];

/// The whole list in one allocation, as in glibc, so that one `free` releases it.
#[repr(C)]
struct Block {
    entries: [ifaddrs; 2],
    addresses: [sockaddr_in; 2],
    masks: [sockaddr_in; 2],
}

libc_calls! {
    /// Returns the index of an interface, or 0 if none has this name.
    fn if_nametoindex(name: *const c_char) -> c_uint = |_| {
        // SAFETY: libc's contract.
        let name = unsafe { CStr::from_ptr(name) };
        Ok::<_, Errno>(NAMES.iter().position(|i| *i == name).map_or(0, |at| at as c_uint + 1))
    };

    /// Returns the name of an interface. Fails with ENXIO if none has this index.
    fn if_indextoname(index: c_uint, into: *mut c_char) -> *mut c_char = |_| {
        let name = (index as usize).checked_sub(1).and_then(|at| NAMES.get(at)).ok_or(Errno(libc::ENXIO))?;
        // SAFETY: libc's contract: there is room for the longest name.
        unsafe { into.copy_from_nonoverlapping(name.as_ptr(), name.count_bytes() + 1) };
        Ok(into)
    };

    /// Returns the interfaces with their addresses.
    fn getifaddrs(into: *mut *mut ifaddrs) -> c_int = |me| {
        // SAFETY: the size is that of the type written below; all zeros are a valid value of it.
        let block: *mut Block = unsafe { libc::calloc(1, size_of::<Block>()) }.cast();
        if block.is_null() {
            return Err(Errno(libc::ENOMEM));
        }
        let addresses = [Ipv4Addr::LOCALHOST, address_of(me.life.process)];
        for n in 0..2 {
            // SAFETY: the block is as large as its type, and no one else has a pointer to it yet.
            unsafe {
                (*block).addresses[n] = raw(addresses[n]);
                (*block).masks[n] = raw(MASKS[n]);
                let next = if n == 0 { &raw mut (*block).entries[1] } else { ptr::null_mut() };
                let entry = &mut (*block).entries[n];
                entry.ifa_next = next;
                entry.ifa_name = NAMES[n].as_ptr().cast_mut();
                entry.ifa_flags = FLAGS[n].cast_unsigned();
                entry.ifa_addr = (&raw mut (*block).addresses[n]).cast::<sockaddr>();
                entry.ifa_netmask = (&raw mut (*block).masks[n]).cast::<sockaddr>();
            }
        }
        // SAFETY: libc's contract; the first entry is at the start of the block.
        unsafe { *into = block.cast() };
        Ok(0)
    };

    /// Frees a list.
    fn freeifaddrs(list: *mut ifaddrs) = |_| {
        // SAFETY: libc's contract: `getifaddrs` returned the list, which is one allocation.
        unsafe { libc::free(list.cast()) };
        Ok::<_, Errno>(())
    };
}

fn raw(ip: Ipv4Addr) -> sockaddr_in {
    let bytes = Address::Inet((ip, 0).into()).bytes();
    // SAFETY: these are the bytes of a `sockaddr_in`.
    unsafe { bytes.as_ptr().cast::<sockaddr_in>().read_unaligned() }
}
