//! [`Sender`]: the rules for sending a datagram, which native sockets and those of unmodified programs share.

use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::atomic::{AtomicBool, Ordering};

use tumult_base::ProcessId;
use tumult_kernel::net::{DATAGRAM_LEN_MAX, LocalAddress, SocketId, process_at};
use tumult_kernel::world::World;

use super::addr::is_own;

/// The error as Linux numbers it. std has no error kind for it, so programs compare the number.
const EMSGSIZE: i32 = 90;

/// The properties of a socket that matter for sending.
#[derive(Debug)]
pub struct Sender {
    /// The socket.
    pub id: SocketId,
    /// The process that owns the socket.
    pub process: ProcessId,
    /// The address that the socket is bound to.
    pub ip: IpAddr,
    /// The port that the socket is bound to.
    pub port: u16,
    /// Whether the socket may send to the broadcast address.
    pub broadcasts: AtomicBool,
}

impl Sender {
    /// Sends a datagram to one process, to the members of a multicast group, or to all processes.
    ///
    /// # Errors
    /// Returns the pending error of the socket, or the error of Linux for this length or destination.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub fn send(&self, world: &mut World, bytes: &[u8], to: SocketAddr) -> io::Result<()> {
        world.net.udp_sockets.error(self.id)?;
        if bytes.len() > DATAGRAM_LEN_MAX {
            return fail(io::Error::from_raw_os_error(EMSGSIZE));
        }
        let (ip, port) = (to.ip(), to.port());
        // A socket that is bound to the loopback sends only to the loopback.
        if port == 0 || (self.ip.is_loopback() && !is_own(ip)) {
            return fail(io::ErrorKind::InvalidInput.into());
        }
        let process = if let IpAddr::V4(ip) = ip.to_canonical() { process_at(ip) } else { None };
        let Some(process) = process else { return self.send_to_special_address(world, bytes, to) };
        world.net.send(&mut world.core, (self.process, self.port), (process, port), bytes);
        Ok(())
    }

    /// Sends a datagram to an address that no process has: the loopback, a multicast group or the broadcast address.
    #[cold]
    fn send_to_special_address(&self, world: &mut World, bytes: &[u8], to: SocketAddr) -> io::Result<()> {
        let World { net, core, processes, .. } = world;
        let receivers = match to.ip() {
            ip if is_own(ip) => {
                let at = LocalAddress::of(ip);
                net.send_within(core, self.process, [(at.source(self.ip), self.port), (at, to.port())], bytes);
                return Ok(());
            }
            IpAddr::V4(ip) if ip.is_multicast() => net.udp_sockets.members(ip),
            IpAddr::V4(Ipv4Addr::BROADCAST) if self.broadcasts.load(Ordering::Relaxed) => {
                processes.iter().map(|(id, _)| id).collect()
            }
            IpAddr::V4(Ipv4Addr::BROADCAST) => return Err(io::ErrorKind::PermissionDenied.into()),
            _ => return Err(io::ErrorKind::NetworkUnreachable.into()),
        };
        for process in receivers {
            net.send(core, (self.process, self.port), (process, to.port()), bytes);
        }
        Ok(())
    }
}

/// Returns an error, and tells the compiler that errors are rare.
#[cold]
pub(super) fn fail(error: io::Error) -> io::Result<()> {
    Err(error)
}
