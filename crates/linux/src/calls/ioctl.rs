//! `ioctl`.

use std::ffi::{c_int, c_uint};

use crate::errno::Errno;
use crate::memory::Ptr;
use crate::thread::Thread;

/// Sets flags of a descriptor, or returns the number of unread bytes. As in Linux, only 32 bits of the request count.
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
        // No simulated object is a terminal.
        libc::TCGETS..=libc::TIOCSPGRP | libc::TIOCGWINSZ | libc::TIOCSWINSZ | libc::TCGETS2 => {
            Err(Errno(libc::ENOTTY))
        }
        _ => Err(Errno::refused(libc::ENOTTY, format!("ioctl with request {request:#x}"))),
    }
}
