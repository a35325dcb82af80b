//! `pipe` and `pipe2`.

use std::ffi::c_int;
use std::rc::Rc;

use crate::errno::Errno;
use crate::memory::Ptr;
use crate::objects::pipe::End;
use crate::thread::Thread;

pub(super) fn pipe(me: &Thread, into: Ptr<[c_int; 2]>) -> Result<(), Errno> {
    pipe2(me, into, 0)
}

/// Creates a pipe, and returns the descriptors of its read end and of its write end.
pub(super) fn pipe2(me: &Thread, into: Ptr<[c_int; 2]>, flags: c_int) -> Result<(), Errno> {
    if flags & !(libc::O_CLOEXEC | libc::O_NONBLOCK | libc::O_DIRECT) != 0 {
        return Err(Errno(libc::EINVAL));
    }
    if flags & libc::O_DIRECT != 0 {
        super::refuse(me, "`pipe2` with O_DIRECT");
    }
    into.non_null()?;
    let (reader, writer) = End::pair(me);
    let reader = me.process.install(Rc::new(reader), libc::O_RDONLY | flags)?;
    match me.process.install(Rc::new(writer), libc::O_WRONLY | flags) {
        Ok(writer) => into.write(me, [reader, writer]),
        Err(error) => me.process.close(reader).and(Err(error)),
    }
}
