//! Unix sockets, which connect only within a machine. Streams use simulated pipes; datagrams use queues.
//!
//! A name belongs to one machine. A path gets a file on its disk, which exists until the program removes it.

pub(crate) mod datagram;
mod passed;
pub(crate) mod stream;

use std::cell::RefCell;
use std::ffi::c_int;
use std::rc::{Rc, Weak};

use crate::address::Address;
use crate::errno::Errno;
use crate::files::names::to_text;
use crate::files::{perform_at_path, permissions, resolve_path, with_disk};
use crate::process::Process;
use crate::sockets::Sender;
use crate::sockets::options::SocketOptions;
use crate::thread::Thread;
use datagram::Inbox;
use stream::Queue;
use tumult_base::VecMap;
use tumult_kernel::disk::{Action, Last, OpenOptions};

/// The socket that a name refers to.
#[derive(Clone, Debug)]
pub(crate) enum BoundSocket {
    Stream(Weak<Queue>),
    Datagram(Weak<Inbox>),
}

/// The socket names of one machine.
#[derive(Debug, Default)]
pub(crate) struct Names {
    /// Abstract names, which are not in the file system.
    by_abstract_name: VecMap<Vec<u8>, BoundSocket>,
    /// Sockets by the inode number of their file.
    by_file: VecMap<u64, BoundSocket>,
    /// Number of generated names. As on Linux, a generated name is a zero and five digits.
    generated: u32,
}

/// Returns the path in a name, or `None` for an abstract name.
fn path_of(me: &Thread, name: &[u8], last: Last) -> Result<Option<String>, Errno> {
    if name.first().is_none_or(|first| *first == 0) {
        return Ok(None);
    }
    resolve_path(me, libc::AT_FDCWD, &to_text(name), last)?.writable().map(Some)
}

/// Binds a socket to `name`, or to a generated name if `name` is empty. Returns the name. A path gets a file, which
/// stays when the socket is closed.
///
/// # Errors
/// EADDRINUSE if the path exists, or an existing socket has the name.
fn bind(
    me: &Thread,
    names: &RefCell<Names>,
    name: &[u8],
    what: BoundSocket,
    options: &SocketOptions,
) -> Result<Vec<u8>, Errno> {
    let Some(path) = path_of(me, name, Last::Entry)? else { return names.borrow_mut().bind(name, what) };
    let mode = libc::S_IFSOCK | options.mode.get().unwrap_or(0o777) & !me.process.files.umask.get();
    permissions::check_creation(me, &path)?;
    let file = perform_at_path(me, &path, Action::Open, |d, now| {
        if d.metadata_as(&path, Last::Entry).is_ok() {
            return Ok(None);
        }
        let options = OpenOptions { write: true, create_new: true, ..OpenOptions::default() };
        let fd = d.open(&path, options, now)?;
        permissions::initialise(me, d, &path, mode);
        let file = d.metadata_of(fd)?.ino;
        d.close(fd)?;
        Ok(Some(file))
    })?;
    let file = file.ok_or(Errno(libc::EADDRINUSE))?;
    me.machine().files.watches.report_change(&path, libc::IN_CREATE);
    names.borrow_mut().by_file.insert(file, what);
    Ok(name.to_vec())
}

/// Returns the socket that has a name.
///
/// # Errors
/// ENOENT if a path does not exist; ECONNREFUSED if no socket has the name.
fn find(me: &Thread, names: &RefCell<Names>, name: &[u8]) -> Result<BoundSocket, Errno> {
    let named = match path_of(me, name, Last::Followed)? {
        None => names.borrow().by_abstract_name.get(name).cloned(),
        Some(path) => {
            permissions::check(me, &path, libc::W_OK)?;
            let file = with_disk(me, |d| d.metadata(&path)).map_err(std::io::Error::from)?;
            names.borrow().by_file.get(&file.ino).cloned()
        }
    };
    named.filter(BoundSocket::is_open).ok_or(Errno(libc::ECONNREFUSED))
}

impl BoundSocket {
    fn is_open(&self) -> bool {
        match self {
            Self::Stream(queue) => queue.strong_count() > 0,
            Self::Datagram(inbox) => inbox.strong_count() > 0,
        }
    }
}

impl Names {
    fn bind(&mut self, name: &[u8], what: BoundSocket) -> Result<Vec<u8>, Errno> {
        let mut name = name.to_vec();
        if name.is_empty() {
            self.generated += 1;
            name = format!("\0{:05x}", self.generated).into_bytes();
        }
        if self.by_abstract_name.get(&name).is_some_and(BoundSocket::is_open) {
            return Err(Errno(libc::EADDRINUSE));
        }
        self.by_abstract_name.insert(name.clone(), what);
        Ok(name)
    }

    fn forget(&mut self, name: &[u8]) {
        self.by_abstract_name.remove(name);
        self.by_file.retain(|_, named| named.is_open());
    }
}

/// Returns the name in a Unix address.
fn name_in(address: &Address) -> Result<&[u8], Errno> {
    match address {
        Address::Unix(name) => Ok(name),
        _ => Err(Errno(libc::EINVAL)),
    }
}

const fn kind(socket_type: c_int) -> (c_int, c_int, c_int) {
    (libc::AF_UNIX, socket_type, 0)
}

/// Returns the Unix address for a name.
fn named(name: &[u8]) -> Address {
    Address::Unix(name.to_vec())
}

/// Returns the object, or ECONNREFUSED if it no longer exists.
fn alive<T>(weak: &Weak<T>) -> Result<Rc<T>, Errno> {
    weak.upgrade().ok_or(Errno(libc::ECONNREFUSED))
}

/// Returns a process as `SO_PEERCRED` describes it.
fn as_peer(process: &Process) -> Sender {
    let (user, group) = process.owner();
    [process.pid().cast_unsigned(), user, group]
}
