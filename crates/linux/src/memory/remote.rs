//! Copies from and to the memory of a remote process. They are functions of their own, so that the accesses of other
//! programs stay small.

use std::alloc::{Layout, alloc_zeroed, handle_alloc_error};
use std::ptr::NonNull;
use std::slice;

use super::{Plain, Ptr, zeroed};
use crate::errno::Errno;
use crate::files::PAGE;
use crate::remote::Remote;

#[cold]
pub(super) fn read<T: Plain>(remote: &dyn Remote, from: Ptr<T>) -> Result<T, Errno> {
    let mut value = zeroed();
    read_into(remote, from, slice::from_mut(&mut value))?;
    Ok(value)
}

#[cold]
pub(super) fn read_slice<T: Plain>(remote: &dyn Remote, from: Ptr<T>, count: usize) -> Result<Vec<T>, Errno> {
    let mut values = buffer(count);
    read_into(remote, from, &mut values)?;
    Ok(values)
}

#[cold]
pub(super) fn write<T: Plain>(remote: &dyn Remote, into: Ptr<T>, values: &[T]) -> Result<(), Errno> {
    // SAFETY: these are the bytes of the slice, and `MaybeUninit` allows its padding.
    let bytes = unsafe { slice::from_raw_parts(values.as_ptr().cast(), size_of_val(values)) };
    Ok(remote.write(into.address(), bytes)?)
}

#[cold]
pub(super) fn buffer<T: Plain>(count: usize) -> Vec<T> {
    // `vec!` would write one structure at a time, and servers pass thousands to each `epoll_wait`.
    let Some(layout) = Layout::array::<T>(count).ok().filter(|layout| layout.size() > 0) else { return vec![] };
    // SAFETY: the size is not zero.
    let values = NonNull::new(unsafe { alloc_zeroed(layout) }).unwrap_or_else(|| handle_alloc_error(layout));
    // SAFETY: the global allocator has returned room for `count` values, and zeros are a valid `T`.
    unsafe { Box::from_raw(NonNull::slice_from_raw_parts(values.cast::<T>(), count).as_ptr()) }.into_vec()
}

/// Returns the bytes before the first zero, at most `len_max`. It reads no page after the one with the zero.
#[cold]
pub(super) fn string(remote: &dyn Remote, from: Ptr<u8>, len_max: usize) -> Result<Vec<u8>, Errno> {
    let mut text = vec![];
    while text.len() < len_max {
        let next = from.add(text.len());
        let len = (PAGE as usize - next.address() % PAGE as usize).min(len_max - text.len());
        let part = read_slice(remote, next, len)?;
        let end = part.iter().position(|byte| *byte == 0);
        text.extend_from_slice(&part[..end.unwrap_or(len)]);
        if end.is_some() {
            break;
        }
    }
    Ok(text)
}

fn read_into<T: Plain>(remote: &dyn Remote, from: Ptr<T>, values: &mut [T]) -> Result<(), Errno> {
    // SAFETY: these are the bytes of the slice. `Remote::read` writes only initialised ones, and each bit pattern is a
    // valid `T`.
    let bytes = unsafe { slice::from_raw_parts_mut(values.as_mut_ptr().cast(), size_of_val(values)) };
    Ok(remote.read(from.address(), bytes)?)
}
