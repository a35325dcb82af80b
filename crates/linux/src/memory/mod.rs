//! The memory of the program that makes a call. Handlers reach it through typed addresses ([`Ptr`], [`Buffers`]), and
//! never dereference a pointer of the caller.
//!
//! Each access ends in one of the few operations of [`Memory`], so only that type knows where the program's memory is.
//! [`Pages`] changes which addresses are mapped.

mod buffers;
mod pages;
mod plain;
mod ptr;
mod remote;

use std::borrow::Cow;
use std::slice;
use std::sync::atomic::{AtomicU32, Ordering};

use crate::errno::Errno;
use crate::remote::Remote;
use crate::thread::Thread;

pub(crate) use buffers::{Buffers, IoVec};
pub use pages::Pages;
pub(crate) use plain::{Plain, zeroed};
pub(crate) use ptr::Ptr;

/// Linux never maps the addresses below this one: a null pointer, and the fields of a structure there.
const LOWEST_ADDRESS: usize = 4096;

/// The address space of a program: that of the simulator, or that of a [`Remote`] process, from and to which all data
/// is copied.
///
/// Its operations are safe functions because each [`Ptr`] comes from the arguments of a call, and the entry of a call
/// is `unsafe`: there the program promises that its pointers are valid for what the call does. Null pointers and
/// impossible lengths fail with EFAULT. Other invalid pointers crash the program, as they do in libc's own functions;
/// in a remote process they fail with EFAULT too.
#[derive(Clone, Copy)]
struct Memory<'t>(Option<&'t dyn Remote>);

impl<'t> Memory<'t> {
    /// Returns the memory of the thread's process.
    #[inline]
    fn of(me: &'t Thread) -> Self {
        Self(me.process.remote.as_deref())
    }

    /// Copies a value out of the program.
    #[inline]
    fn read<T: Plain>(self, from: Ptr<T>) -> Result<T, Errno> {
        check(from.address(), 1, size_of::<T>())?;
        if let Some(remote) = self.0 {
            return remote::read(remote, from);
        }
        // SAFETY: the program has passed this address for a `T`, of which all bit patterns are valid.
        Ok(unsafe { from.as_raw().read_unaligned() })
    }

    /// Reads a word that real threads may change at the same time.
    fn load(self, from: Ptr<u32>) -> Result<u32, Errno> {
        if self.0.is_some() {
            return self.read(from);
        }
        check(from.address(), 1, size_of::<u32>())?;
        assert!(from.as_raw().is_aligned(), "the handler has checked the alignment");
        // SAFETY: the word is aligned, and the program accesses the word of a futex only atomically.
        Ok(unsafe { AtomicU32::from_ptr(from.as_raw()) }.load(Ordering::SeqCst))
    }

    /// Copies values into the program.
    #[inline]
    fn write<T: Plain>(self, into: Ptr<T>, values: &[T]) -> Result<(), Errno> {
        if !values.is_empty() {
            check(into.address(), values.len(), size_of::<T>())?;
            if let Some(remote) = self.0 {
                return remote::write(remote, into, values);
            }
            // SAFETY: the program has passed this address for results. The copy needs no alignment, and allows that
            // `values` are borrowed from the same place.
            unsafe { into.as_raw().cast::<u8>().copy_from(values.as_ptr().cast(), size_of_val(values)) };
        }
        Ok(())
    }

    /// Returns `count` values, without a copy if they are aligned.
    #[inline]
    fn view<'a, T: Plain>(self, from: Ptr<T>, count: usize) -> Result<Cow<'a, [T]>, Errno> {
        if count == 0 {
            return Ok(Cow::Borrowed(&[]));
        }
        check(from.address(), count, size_of::<T>())?;
        if let Some(remote) = self.0 {
            return remote::read_slice(remote, from, count).map(Cow::Owned);
        }
        if !from.as_raw().is_aligned() {
            let mut copy = Vec::new();
            for n in 0..count {
                copy.push(self.read(from.add(n))?);
            }
            return Ok(Cow::Owned(copy));
        }
        // SAFETY: the program has passed `count` values there, and leaves them unchanged until its call returns.
        Ok(Cow::Borrowed(unsafe { slice::from_raw_parts(from.as_raw(), count) }))
    }

    /// Lets `produce` write up to `count` values, and returns the number that it has written. The array must be
    /// aligned.
    #[inline]
    fn fill<T: Plain>(
        self,
        into: Ptr<T>,
        count: usize,
        produce: impl FnOnce(&mut [T]) -> Result<usize, Errno>,
    ) -> Result<usize, Errno> {
        let mut copy = None;
        let written = produce(self.room(into, count, &mut copy)?)?;
        match copy.zip(self.0) {
            None => Ok(written),
            Some((copy, remote)) => remote::write(remote, into, &copy[..written]).map(|()| written),
        }
    }

    /// The part of [`fill`](Self::fill) that does not depend on its closure. For a remote process, the room is a new
    /// `copy`.
    #[inline]
    fn room<T: Plain>(self, into: Ptr<T>, count: usize, copy: &mut Option<Vec<T>>) -> Result<&mut [T], Errno> {
        if count == 0 {
            return Ok(&mut []);
        }
        check(into.address(), count, size_of::<T>())?;
        if self.0.is_some() {
            return Ok(copy.insert(remote::buffer(count)));
        }
        if !into.as_raw().is_aligned() {
            return Err(Errno(libc::EFAULT));
        }
        // SAFETY: the program has passed room for `count` values, and does not use it until its call returns.
        Ok(unsafe { slice::from_raw_parts_mut(into.as_raw(), count) })
    }

    /// Returns the bytes before the first zero, at most `len_max`.
    fn string<'a>(self, from: Ptr<u8>, len_max: usize) -> Result<Cow<'a, [u8]>, Errno> {
        check(from.address(), 1, 1)?;
        if let Some(remote) = self.0 {
            return remote::string(remote, from, len_max).map(Cow::Owned);
        }
        // SAFETY: the program has passed a string that ends with a zero, or has `len_max` bytes.
        self.view(from, unsafe { libc::strnlen(from.as_raw().cast(), len_max) })
    }
}

/// Fails with EFAULT if no program can have `count` values of `size` bytes at `address`.
#[inline]
fn check(address: usize, count: usize, size: usize) -> Result<(), Errno> {
    let fits = isize::try_from(count.saturating_mul(size)).is_ok();
    if address >= LOWEST_ADDRESS && fits { Ok(()) } else { Err(Errno(libc::EFAULT)) }
}
