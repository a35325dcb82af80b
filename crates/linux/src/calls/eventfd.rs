//! `eventfd`, `eventfd_read` and `eventfd_write`.

use std::ffi::{c_int, c_uint};
use std::rc::Rc;

use super::libc_calls;
use crate::errno::Errno;
use crate::objects::eventfd::EventFd;
use crate::thread::Thread;

libc_calls! {
    /// Creates an eventfd with the initial value `count`.
    fn eventfd(count: c_uint, flags: c_int) -> c_int = |me| create(me, count, flags);

    /// Returns the counter and resets it to 0. In semaphore mode, decrements it by 1 instead.
    fn eventfd_read(fd: c_int, into: *mut u64) -> c_int = |me| {
        let open = me.life.open_at(fd)?;
        let mut bytes = [0; size_of::<u64>()];
        open.object.read(me, &mut bytes, open.how())?;
        // SAFETY: libc's contract: it can be written to.
        unsafe { into.write(u64::from_ne_bytes(bytes)) };
        Ok(0)
    };

    /// Adds `more` to the counter.
    fn eventfd_write(fd: c_int, more: u64) -> c_int = |me| {
        let open = me.life.open_at(fd)?;
        open.object.write(me, &more.to_ne_bytes(), open.how())?;
        Ok(0)
    };
}

/// Creates an eventfd and returns its descriptor.
pub(super) fn create(me: &Thread, count: c_uint, flags: c_int) -> Result<c_int, Errno> {
    if flags & !(libc::EFD_CLOEXEC | libc::EFD_NONBLOCK | libc::EFD_SEMAPHORE) != 0 {
        return Err(Errno(libc::EINVAL));
    }
    let semaphore = flags & libc::EFD_SEMAPHORE != 0;
    // All flags except `EFD_SEMAPHORE` have the values of `open`'s flags.
    me.life.install(Rc::new(EventFd::new(count, semaphore)), libc::O_RDWR | flags & !libc::EFD_SEMAPHORE)
}
