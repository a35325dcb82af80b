//! Typed addresses in the memory of the program that makes a call.

use std::borrow::Cow;
use std::fmt;
use std::marker::PhantomData;

use super::{Memory, Plain};
use crate::errno::Errno;
use crate::thread::Thread;

/// Maximum number of bytes that one call transfers, as on Linux. Longer requests are shortened to it.
const TRANSFER_MAX: usize = 0x7fff_f000;

/// The address of a `T` in the memory of the calling program. Each access fails with EFAULT if it is null.
///
/// It has the layout of a C pointer, so it can be a field of a structure that the program passes.
#[repr(transparent)]
pub(crate) struct Ptr<T>(usize, PhantomData<fn() -> T>);

impl<T> Ptr<T> {
    pub(crate) const NULL: Self = Self::new(0);

    /// Gives a type to an address that the program has passed, or that a function returns to it.
    #[inline]
    pub(crate) const fn new(address: usize) -> Self {
        Self(address, PhantomData)
    }

    /// Converts a pointer in a structure of the program, or to memory that a function of libc returns to it.
    #[inline]
    pub(crate) fn from_raw(pointer: *const T) -> Self {
        Self::new(pointer as usize)
    }

    /// Returns the pointer, to pass it on to the real libc. Handlers of system calls do not use it.
    #[inline]
    pub(crate) const fn as_raw(self) -> *mut T {
        self.0 as *mut T
    }

    #[inline]
    pub(crate) const fn address(self) -> usize {
        self.0
    }

    #[inline]
    pub(crate) const fn is_null(self) -> bool {
        self.0 == 0
    }

    /// Fails with EFAULT for null. Calls use it to fail before they have an effect.
    #[inline]
    pub(crate) const fn non_null(self) -> Result<Self, Errno> {
        if self.is_null() { Err(Errno(libc::EFAULT)) } else { Ok(self) }
    }

    #[inline]
    pub(crate) const fn cast<U>(self) -> Ptr<U> {
        Ptr::new(self.0)
    }

    /// Returns the address of the element `index` of an array. Null stays null.
    #[inline]
    pub(crate) const fn add(self, index: usize) -> Self {
        if self.is_null() { self } else { Self::new(self.0.wrapping_add(index.wrapping_mul(size_of::<T>()))) }
    }
}

impl<T: Plain> Ptr<T> {
    #[inline]
    pub(crate) fn read(self, me: &Thread) -> Result<T, Errno> {
        Memory::of(me).read(self)
    }

    /// Reads an optional argument: null gives `None`.
    pub(crate) fn read_optional(self, me: &Thread) -> Result<Option<T>, Errno> {
        if self.is_null() { Ok(None) } else { self.read(me).map(Some) }
    }

    /// Writes a value with its padding. A structure literal leaves data of the simulator there, which differs between
    /// runs, so start from [`zeroed`](super::zeroed) and assign the fields.
    #[inline]
    pub(crate) fn write(self, me: &Thread, value: T) -> Result<(), Errno> {
        Memory::of(me).write(self, &[value])
    }

    /// Writes an optional result: null discards it.
    pub(crate) fn write_optional(self, me: &Thread, value: T) -> Result<(), Errno> {
        if self.is_null() { Ok(()) } else { self.write(me, value) }
    }

    /// Returns an array of `count` values. The address of an empty array may be null.
    #[inline]
    pub(crate) fn read_slice(self, me: &Thread, count: usize) -> Result<Cow<'_, [T]>, Errno> {
        Memory::of(me).view(self, count)
    }

    /// Writes an array. The address of an empty array may be null.
    pub(crate) fn write_slice(self, me: &Thread, values: &[T]) -> Result<(), Errno> {
        Memory::of(me).write(self, values)
    }

    /// Calls `produce` with room for `count` values, whose content is unspecified. It returns how many it has written at
    /// the beginning, which is also the result. It may wait.
    #[inline]
    pub(crate) fn fill_slice(
        self,
        me: &Thread,
        count: usize,
        produce: impl FnOnce(&mut [T]) -> Result<usize, Errno>,
    ) -> Result<usize, Errno> {
        Memory::of(me).fill(self, count, produce)
    }
}

impl Ptr<u32> {
    /// Reads an aligned word atomically.
    pub(crate) fn load(self, me: &Thread) -> Result<u32, Errno> {
        Memory::of(me).load(self)
    }
}

impl Ptr<u8> {
    /// Returns the data of a call such as `write`: `len` bytes, or as many as one call transfers.
    #[inline]
    pub(crate) fn bytes(self, me: &Thread, len: usize) -> Result<Cow<'_, [u8]>, Errno> {
        self.read_slice(me, transfer_len(len)?)
    }

    /// Fills the buffer of a call such as `read`, like [`fill_slice`](Self::fill_slice): with up to `len` bytes, or as
    /// many as one call transfers.
    #[inline]
    pub(crate) fn fill(
        self,
        me: &Thread,
        len: usize,
        produce: impl FnOnce(&mut [u8]) -> Result<usize, Errno>,
    ) -> Result<usize, Errno> {
        self.fill_slice(me, transfer_len(len)?, produce)
    }

    /// Returns a C string, without its zero.
    pub(crate) fn string(self, me: &Thread) -> Result<Cow<'_, [u8]>, Errno> {
        self.string_within(me, isize::MAX as usize)
    }

    /// Returns at most `len_max` bytes of a C string. A string of this length needs no zero.
    pub(crate) fn string_within(self, me: &Thread, len_max: usize) -> Result<Cow<'_, [u8]>, Errno> {
        Memory::of(me).string(self, len_max)
    }

    /// Writes `text` and a zero. The caller has checked that both fit.
    pub(crate) fn write_string(self, me: &Thread, text: &[u8]) -> Result<(), Errno> {
        self.write_slice(me, text)?;
        self.add(text.len()).write(me, 0)
    }
}

#[inline]
fn transfer_len(len: usize) -> Result<usize, Errno> {
    if len.cast_signed() < 0 { Err(Errno(libc::EFAULT)) } else { Ok(len.min(TRANSFER_MAX)) }
}

// A derive would require the same traits of `T`.
impl<T> Clone for Ptr<T> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<T> Copy for Ptr<T> {}

impl<T> fmt::Debug for Ptr<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:#x}", self.0)
    }
}
