//! `ioctl`.

use std::ffi::{c_int, c_uint};

use super::functions::interfaces::{if_indextoname, if_nametoindex};
use crate::errno::Errno;
use crate::memory::Ptr;
use crate::thread::Thread;

/// Sets flags of a descriptor, returns the number of unread bytes, or looks up an interface. As in Linux,
/// only 32 bits of the request count.
pub(crate) fn ioctl(me: &Thread, fd: c_int, request: c_uint, argument: Ptr<c_int>) -> Result<(), Errno> {
    let open = me.process.open_at(fd)?;
    match request.into() {
        request @ (libc::FIONBIO | libc::FIOASYNC) => {
            let flag = if request == libc::FIONBIO { libc::O_NONBLOCK } else { libc::O_ASYNC };
            open.status.set(open.status.get() & !flag | if argument.read(me)? == 0 { 0 } else { flag });
            open.object.set_status(open.status.get());
            Ok(())
        }
        libc::FIONREAD => argument.write(me, c_int::try_from(open.object.unread()?).unwrap_or(c_int::MAX)),
        request @ (libc::FIOCLEX | libc::FIONCLEX) => {
            *me.process.descriptors.borrow_mut().close_on_exec(fd)? = request == libc::FIOCLEX;
            Ok(())
        }
        // An `ifreq` begins with the name of an interface, which its index follows.
        libc::SIOCGIFNAME => {
            let index = argument.add(libc::IFNAMSIZ / size_of::<c_int>()).read(me)?;
            let name = if_indextoname(me, index.cast_unsigned(), argument.cast());
            name.map(drop).map_err(|error| if error == Errno(libc::ENXIO) { Errno(libc::ENODEV) } else { error })
        }
        libc::SIOCGIFINDEX => match if_nametoindex(me, argument.non_null()?.cast())? {
            0 => Err(Errno(libc::ENODEV)),
            index => argument.add(libc::IFNAMSIZ / size_of::<c_int>()).write(me, index as c_int),
        },
        // No simulated object is a terminal.
        libc::TCGETS..=libc::TIOCSPGRP | libc::TIOCGWINSZ | libc::TIOCSWINSZ | libc::TCGETS2 => {
            Err(Errno(libc::ENOTTY))
        }
        _ => Err(Errno::refused(libc::ENOTTY, format!("ioctl with request {request:#x}"))),
    }
}
