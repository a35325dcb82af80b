//! `eventfd` and `eventfd2`.

use std::ffi::{c_int, c_uint};
use std::rc::Rc;

use crate::errno::Errno;
use crate::objects::eventfd::EventFd;
use crate::thread::Thread;

pub(super) fn eventfd(me: &Thread, count: c_uint) -> Result<c_int, Errno> {
    eventfd2(me, count, 0)
}

/// Creates an eventfd with the initial value `count`.
pub(super) fn eventfd2(me: &Thread, count: c_uint, flags: c_int) -> Result<c_int, Errno> {
    if flags & !(libc::EFD_CLOEXEC | libc::EFD_NONBLOCK | libc::EFD_SEMAPHORE) != 0 {
        return Err(Errno(libc::EINVAL));
    }
    let semaphore = flags & libc::EFD_SEMAPHORE != 0;
    // All flags except `EFD_SEMAPHORE` have the values of `open`'s flags.
    me.process.install(Rc::new(EventFd::new(count, semaphore)), libc::O_RDWR | flags & !libc::EFD_SEMAPHORE)
}
