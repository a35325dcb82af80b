//! Lists of buffers, as `readv`, `writev` and `sendmsg` take them.

use std::borrow::Cow;
use std::ffi::c_int;

use super::Ptr;
use crate::errno::Errno;
use crate::thread::Thread;

/// Maximum number of buffers of one call (`UIO_MAXIOV`).
const COUNT_MAX: usize = 1024;

/// One buffer: C's `iovec`.
#[derive(Clone, Copy, Debug)]
#[repr(C)]
pub(crate) struct IoVec {
    pub(crate) base: Ptr<u8>,
    pub(crate) len: usize,
}

/// The buffers of one call.
#[derive(Debug)]
pub(crate) struct Buffers<'a> {
    me: &'a Thread,
    parts: Cow<'a, [IoVec]>,
    total_len: usize,
}

impl<'a> Buffers<'a> {
    /// Reads a list of `count` buffers. Fails with EINVAL if there are too many, or if their total length overflows.
    pub(crate) fn read(me: &'a Thread, list: Ptr<IoVec>, count: c_int) -> Result<Self, Errno> {
        let count = usize::try_from(count).ok().filter(|count| *count <= COUNT_MAX).ok_or(Errno(libc::EINVAL))?;
        let parts = list.read_slice(me, count)?;
        let total_len = parts.iter().try_fold(0_isize, |total, part| total.checked_add_unsigned(part.len));
        Ok(Self { me, total_len: total_len.ok_or(Errno(libc::EINVAL))?.cast_unsigned(), parts })
    }

    pub(crate) fn parts(&self) -> &[IoVec] {
        &self.parts
    }

    /// Returns the concatenated bytes. A single buffer is not copied.
    pub(crate) fn gather(&self) -> Result<Cow<'a, [u8]>, Errno> {
        if let [part] = self.parts() {
            return part.base.bytes(self.me, part.len);
        }
        let mut whole = Vec::with_capacity(self.total_len);
        for part in self.parts() {
            whole.extend_from_slice(&part.base.bytes(self.me, part.len)?);
        }
        Ok(Cow::Owned(whole))
    }

    /// Calls `produce` once, with room for the total length, and distributes the bytes that it has written over the
    /// buffers. Returns their number. A single buffer is filled directly.
    pub(crate) fn fill(&self, produce: &mut dyn FnMut(&mut [u8]) -> Result<usize, Errno>) -> Result<usize, Errno> {
        if let [part] = self.parts() {
            return part.base.fill(self.me, part.len, produce);
        }
        let mut whole = vec![0; self.total_len];
        let len = produce(&mut whole)?;
        let mut rest = &whole[..len];
        for part in self.parts() {
            let (first, others) = rest.split_at(part.len.min(rest.len()));
            part.base.write_slice(self.me, first)?;
            rest = others;
        }
        Ok(len)
    }

    /// Combines the bits of all addresses and lengths, which direct I/O needs aligned.
    pub(crate) fn bits(&self) -> usize {
        self.parts().iter().filter(|part| part.len > 0).fold(0, |bits, part| bits | part.base.address() | part.len)
    }
}
