//! The values of socket options. [`table`] says which exist, and which of them take effect.

pub(crate) mod table;

use std::cell::{Cell, RefCell};
use std::ffi::c_int;
use std::time::Duration;

use libc::{IPPROTO_IP, IPPROTO_IPV6, IPPROTO_TCP, SOL_SOCKET, SOL_UDP};

use super::Sender;
use crate::calls::rows::Level;
use crate::errno::{Errno, note_ignored};
use table::Value;
use tumult_base::VecMap;
use tumult_kernel::net::tcp::Sizes;

/// The names of the algorithms of Linux.
const CONGESTION_CONTROLS: &str =
    "bbr bic cdg cubic dctcp highspeed htcp hybla illinois lp nv reno scalable vegas veno westwood yeah";

/// The largest buffer that a program can ask for (`net.core.rmem_max` and `wmem_max` of a current Linux).
const BUFFER_MAX: c_int = 4 << 20;

/// The options that were set on a socket.
#[derive(Clone, Debug, Default)]
pub(crate) struct SocketOptions {
    /// By level and name, as bytes in C's format.
    values: RefCell<VecMap<(c_int, c_int), Vec<u8>>>,
    /// The permissions of `fchmod`, which the file of a Unix socket gets.
    pub(crate) mode: Cell<Option<libc::mode_t>>,
    /// The process that has created the other end of a Unix socket.
    pub(crate) peer: Cell<Option<Sender>>,
}

impl SocketOptions {
    /// Sets an option of a socket. `kind` is the family and the type of the socket.
    ///
    /// # Errors
    /// ENOPROTOOPT for an unknown option, EINVAL for a value that is too short or out of range, EDOM for an invalid
    /// time.
    pub(crate) fn set(&self, kind: (c_int, c_int), of: (c_int, c_int), value: &[u8]) -> Result<(), Errno> {
        let known = find(kind, of)?;
        let value = match known {
            Value::Text => value.iter().copied().take_while(|b| *b != 0).collect(),
            Value::State => return Err(Errno(libc::ENOPROTOOPT)),
            Value::Int(_) => {
                let n = int(value).ok_or(Errno(libc::EINVAL))?;
                checked(of, n)?.to_ne_bytes().to_vec()
            }
            Value::Time => {
                let whole = value.get(..16).ok_or(Errno(libc::EINVAL))?;
                if !(0..1_000_000).contains(&long(whole, 8)) {
                    return Err(Errno(libc::EDOM));
                }
                whole.to_vec()
            }
            Value::Linger => value.get(..8).ok_or(Errno(libc::EINVAL))?.to_vec(),
        };
        if of == (IPPROTO_TCP, libc::TCP_CONGESTION)
            && !CONGESTION_CONTROLS.split(' ').any(|name| name.as_bytes() == value)
        {
            return Err(Errno(libc::ENOENT));
        }
        if let Some(row) = table::row(of).filter(|row| matches!(row.level, Level::Ignored(_)))
            && value != self.get(kind, of)?
        {
            note_ignored(row.name);
        }
        self.values.borrow_mut().insert(of, value);
        Ok(())
    }

    /// Returns the value of an option as bytes.
    ///
    /// # Errors
    /// ENOPROTOOPT for an unknown option.
    pub(crate) fn get(&self, kind: (c_int, c_int), of: (c_int, c_int)) -> Result<Vec<u8>, Errno> {
        let known = find(kind, of)?;
        let set = self.values.borrow().get(&of).cloned();
        Ok(set.unwrap_or_else(|| match known {
            Value::Int(default) => default.to_ne_bytes().to_vec(),
            Value::Time => vec![0; 16],
            Value::Linger => vec![0; 8],
            Value::Text if of == (IPPROTO_TCP, libc::TCP_CONGESTION) => b"reno\0".to_vec(),
            Value::Text | Value::State => vec![],
        }))
    }

    /// Returns the value of an option that is a number.
    pub(crate) fn int(&self, level: c_int, name: c_int) -> c_int {
        let set = self.values.borrow().get(&(level, name)).and_then(|v| int(v));
        set.unwrap_or_else(|| match table::row((level, name)).map(|row| row.level) {
            Some(Level::Simulated(Value::Int(default))) => default,
            _ => 0,
        })
    }

    pub(crate) fn is_on(&self, level: c_int, name: c_int) -> bool {
        self.int(level, name) != 0
    }

    /// Returns the timeout of blocking calls, or `None` if they wait without a limit.
    pub(crate) fn timeout(&self, name: c_int) -> Option<Duration> {
        let all = self.values.borrow();
        let value = all.get(&(SOL_SOCKET, name))?;
        let (seconds, micros) = (long(value, 0), long(value, 8));
        let time = Duration::from_secs(u64::try_from(seconds).ok()?) + Duration::from_micros(micros as u64);
        (!time.is_zero()).then_some(time)
    }

    /// Returns the sizes of the buffers, as far as the program has set them.
    pub(crate) fn sizes(&self) -> Sizes {
        let size = |name| int(self.values.borrow().get(&(SOL_SOCKET, name))?).map(|bytes| bytes as u64);
        Sizes { send: size(libc::SO_SNDBUF), receive: size(libc::SO_RCVBUF) }
    }

    /// Returns the time in seconds that `SO_LINGER` sets, or `None` if it is off.
    pub(crate) fn linger(&self) -> Option<c_int> {
        let all = self.values.borrow();
        let value = all.get(&(SOL_SOCKET, libc::SO_LINGER))?;
        (int(value)? != 0).then(|| int(&value[4..]).unwrap_or(0))
    }
}

/// Returns the option if sockets of this family and type support it.
fn find((family, socket_type): (c_int, c_int), (level, name): (c_int, c_int)) -> Result<Value, Errno> {
    let is_inet = [libc::AF_INET, libc::AF_INET6].contains(&family);
    let has = match level {
        SOL_SOCKET => true,
        _ if family == libc::AF_UNIX => return Err(Errno(libc::EOPNOTSUPP)),
        IPPROTO_TCP => is_inet && socket_type == libc::SOCK_STREAM,
        SOL_UDP => is_inet && socket_type == libc::SOCK_DGRAM,
        IPPROTO_IP => is_inet,
        IPPROTO_IPV6 => family == libc::AF_INET6,
        _ => family == libc::AF_NETLINK,
    };
    table::of_level(level).filter(|_| has).ok_or(Errno(libc::ENOPROTOOPT))?.admit(name.cast_unsigned())
}

/// Checks a number like Linux, and returns the value that `getsockopt` will return.
fn checked(of: (c_int, c_int), n: c_int) -> Result<c_int, Errno> {
    let positive = |n: c_int| if n > 0 { Ok(n) } else { Err(Errno(libc::EINVAL)) };
    match of {
        // Linux doubles the requested size, to account for the overhead of each packet.
        (SOL_SOCKET, libc::SO_SNDBUF | libc::SO_RCVBUF) => Ok(n.clamp(1152, BUFFER_MAX) * 2),
        (IPPROTO_TCP, libc::TCP_KEEPIDLE | libc::TCP_KEEPINTVL) if n > 32_767 => Err(Errno(libc::EINVAL)),
        (IPPROTO_TCP, libc::TCP_KEEPCNT) if n > 127 => Err(Errno(libc::EINVAL)),
        (IPPROTO_IP, libc::IP_TTL) | (IPPROTO_IPV6, libc::IPV6_UNICAST_HOPS) if n == -1 => Ok(64),
        (IPPROTO_IPV6, libc::IPV6_TCLASS) if n == -1 => Ok(0),
        (IPPROTO_IP, libc::IP_TTL) if n > 255 => Err(Errno(libc::EINVAL)),
        (IPPROTO_TCP, libc::TCP_KEEPIDLE | libc::TCP_KEEPINTVL | libc::TCP_KEEPCNT) | (IPPROTO_IP, libc::IP_TTL) => {
            positive(n)
        }
        (IPPROTO_TCP, libc::TCP_USER_TIMEOUT) | (SOL_UDP, libc::UDP_SEGMENT) if n < 0 => Err(Errno(libc::EINVAL)),
        _ => Ok(n),
    }
}

/// Reads a number of one or four bytes. Options of IP may have one byte.
pub(crate) fn int(value: &[u8]) -> Option<c_int> {
    match value {
        [one] => Some((*one).into()),
        _ => value.first_chunk().map(|four| c_int::from_ne_bytes(*four)),
    }
}

fn long(value: &[u8], at: usize) -> i64 {
    value[at..].first_chunk().map_or(0, |eight| i64::from_ne_bytes(*eight))
}

#[cfg(test)]
mod tests {
    use super::*;

    const TCP: (c_int, c_int) = (libc::AF_INET, libc::SOCK_STREAM);
    const UDP: (c_int, c_int) = (libc::AF_INET, libc::SOCK_DGRAM);

    #[test]
    fn set_options_are_returned_and_unknown_options_fail() {
        let settings = SocketOptions::default();
        let nodelay = (IPPROTO_TCP, libc::TCP_NODELAY);
        assert_eq!(settings.get(TCP, nodelay), Ok(vec![0; 4]));
        settings.set(TCP, nodelay, &1_i32.to_ne_bytes()).unwrap();
        assert!(settings.is_on(nodelay.0, nodelay.1));
        assert_eq!(settings.set(TCP, nodelay, &[1, 2]), Err(Errno(libc::EINVAL)));
        assert_eq!(settings.set(UDP, nodelay, &[1; 4]), Err(Errno(libc::ENOPROTOOPT)));
        assert_eq!(settings.set(TCP, (SOL_SOCKET, 999), &[1; 4]), Err(Errno(libc::ENOPROTOOPT)));
        assert_eq!(settings.get(UDP, (SOL_UDP, libc::UDP_GRO)), Err(Errno(libc::ENOPROTOOPT)));
    }

    #[test]
    fn invalid_option_values_fail_as_on_linux() {
        let settings = SocketOptions::default();
        let time = |s: i64, us: i64| [s.to_ne_bytes(), us.to_ne_bytes()].concat();
        let timeout = (SOL_SOCKET, libc::SO_RCVTIMEO);
        assert_eq!(settings.timeout(libc::SO_RCVTIMEO), None);
        settings.set(TCP, timeout, &time(2, 500_000)).unwrap();
        assert_eq!(settings.timeout(libc::SO_RCVTIMEO), Some(Duration::from_millis(2500)));
        assert_eq!(settings.set(TCP, timeout, &time(0, 1_000_000)), Err(Errno(libc::EDOM)));
        settings.set(TCP, timeout, &time(0, 0)).unwrap();
        assert_eq!(settings.timeout(libc::SO_RCVTIMEO), None);
        settings.set(TCP, (SOL_SOCKET, libc::SO_LINGER), &[1, 0, 0, 0, 0, 0, 0, 0]).unwrap();
        assert_eq!(settings.linger(), Some(0));
        settings.set(TCP, (SOL_SOCKET, libc::SO_RCVBUF), &5000_i32.to_ne_bytes()).unwrap();
        assert_eq!(settings.int(SOL_SOCKET, libc::SO_RCVBUF), 10_000);
        settings.set(UDP, (IPPROTO_IP, libc::IP_TTL), &[9]).unwrap();
        assert_eq!(settings.int(IPPROTO_IP, libc::IP_TTL), 9);
        assert_eq!(settings.set(UDP, (IPPROTO_IP, libc::IP_TTL), &[0]), Err(Errno(libc::EINVAL)));
    }
}
