//! Further images of the test program, so that simulated processes have statics of their own.
//!
//! An image is the code, the constants and the variables of the executable in memory. The kernel maps the *original*
//! when the test program starts, and this module maps others at higher addresses. Code addresses statics relative to
//! itself, so the code of an image uses the statics of this image. All images share the heap, thread-locals and the
//! shared libraries, including libc.
//!
//! - A function runs in an image when it is [called](Image::call) there, or when code of the image calls it by name. A
//!   pointer to a function leads to the image in which it was created.
//! - The simulator's own statics are in the original. Definitions of libc's functions begin with [`in_original!`](crate::in_original).
//! - Panics and backtraces cross the border between two images ([`unwind`]).
//!
//! - [`executable`]: the contents of an image, and the words that depend on its address
//! - [`area`]: the memory of the images
//! - [`atomics`]: changes of the code, with which a thread watches its atomic operations
//! - [`functions`]: finds functions on the stack by their symbols
//! - [`wakers`]: observation of async tasks, in all images

mod area;
pub mod atomics;
mod counters;
mod executable;
mod file;
mod functions;
mod original;
mod unwind;
mod wakers;

use std::ffi::{CString, c_char, c_int};

use area::Area;
pub use file::has_symbols;
pub use functions::Functions;
pub use original::{original_function, original_static};
pub use unwind::verify_panics;
pub use wakers::{WakerCall, WakerFunction, WakerKind, observe_wakers};

use tumult_base::{Error, Kind};

/// An image of the test program. Drop it only when no code runs there any more: another image may then use its memory.
#[derive(Debug)]
pub struct Image {
    area: &'static Area,
    slot: usize,
    /// The difference between an address in this image and the same one in the original.
    distance: usize,
}

impl Image {
    /// Maps an image.
    ///
    /// # Errors
    /// The message names the reason, such as an executable that can run at one address only, and the alternative.
    pub fn new() -> Result<Self, Error> {
        let refused = |reason: &str| {
            let message = format!(
                "give a simulated process its own statics: {reason}; or call `.shares_statics()` on its `program` or \
                 `tokio` function"
            );
            Error::new(Kind::Config, message)
        };
        let area = Area::get_or_create().map_err(refused)?;
        let slot = area.take().map_err(|reason| refused(&reason))?;
        Ok(Self { area, slot, distance: area.distance(slot) })
    }

    /// Gives all statics the values that they have at program start.
    ///
    /// # Errors
    /// Fails if the kernel refuses memory.
    ///
    /// # Safety
    /// No thread runs in the image, and none that has run there continues.
    pub unsafe fn reset(&self) -> Result<(), Error> {
        // SAFETY: this image owns the slot, and none of its threads will run again.
        unsafe { self.area.reset(self.slot) }.map_err(|reason| Error::new(Kind::Io, format!("reset statics: {reason}")))
    }

    /// Runs the functions that precede `main`, such as those of the crate `ctor`. The arguments of the program are its
    /// path and `others`. The program keeps pointers to `others` and to the result, so both must outlive it.
    #[must_use]
    pub fn construct(&self, others: &[CString]) -> Vec<usize> {
        unsafe extern "C" {
            static environ: *const *const c_char;
        }
        let [path, end] = self.area.arguments;
        let arguments: Vec<_> =
            [path].into_iter().chain(others.iter().map(|text| text.as_ptr() as usize)).chain([end]).collect();
        for constructor in &self.area.executable.constructors {
            let constructor = constructor.wrapping_add(self.distance);
            // SAFETY: these are functions of the image, and the dynamic linker passes them the same arguments.
            unsafe {
                let call: extern "C" fn(c_int, *const usize, *const *const c_char) = std::mem::transmute(constructor);
                call(1 + others.len() as c_int, arguments.as_ptr(), environ);
            }
        }
        arguments
    }

    /// Makes the thread-locals of the calling thread, which no code has used yet, refer to this image.
    pub fn adopt_thread(&self) {
        let executable = &self.area.executable;
        // SAFETY: `pthread_self` only reads the thread pointer.
        let begin = (unsafe { libc::pthread_self() } as usize).wrapping_sub(executable.thread_locals);
        for (offset, initial) in &executable.thread_pointers {
            let word = (begin + offset) as *mut usize;
            // SAFETY: the word is in the calling thread's own thread-locals.
            unsafe {
                if word.read_unaligned() == *initial {
                    word.write_unaligned(initial.wrapping_add(self.distance));
                }
            }
        }
    }

    /// Calls `f` in this image. It can panic.
    pub fn call<F: FnOnce() -> R, R>(&self, f: F) -> R {
        original::call_at(self.distance, f)
    }

    /// Returns whether an address is in this image, and not in a shared library or in another image.
    pub fn contains(&self, address: usize) -> bool {
        area::distance_of(address) == self.distance
    }

    /// Returns whether a function belongs to the original, and so uses its statics.
    pub fn is_of_original(&self, function: usize) -> bool {
        self.area.executable.is_code_or_methods(function)
    }

    /// Converts the address of a static in the original to that in this image.
    pub fn at<T>(&self, original: *const T) -> *const T {
        original.wrapping_byte_add(self.distance)
    }

    /// Converts the address of a static in this image to that in the original.
    pub fn original<T>(&self, own: *const T) -> *const T {
        own.wrapping_byte_sub(self.distance)
    }

    /// Makes function pointers and trait objects that `value` itself contains refer to this image. Those behind another
    /// pointer, such as the elements of a vector, stay as they are.
    ///
    /// Pointers are recognized by their values. A short field looks like one if the padding after it contains the rest
    /// of an old pointer. It keeps its value, because the distance of an image changes only the upper half of a word; if
    /// the address space is limited, also the byte below.
    ///
    /// # Safety
    /// Nothing else uses the value meanwhile.
    #[expect(clippy::cast_ptr_alignment, reason = "the first word is aligned, and so are the others")]
    pub unsafe fn redirect<T>(&self, value: *mut T) {
        let begin = value.cast::<u8>();
        let first = begin.align_offset(size_of::<usize>());
        for at in (first..(size_of::<T>() + 1).saturating_sub(size_of::<usize>())).step_by(size_of::<usize>()) {
            // SAFETY: the word is within the value. It may be padding, so it is read like memory of a device.
            unsafe {
                let word = begin.add(at).cast::<usize>();
                let there = word.read_volatile();
                if self.area.executable.is_code_or_methods(there) {
                    word.write_volatile(there.wrapping_add(self.distance));
                }
            }
        }
    }
}

impl Drop for Image {
    fn drop(&mut self) {
        // SAFETY: the image belongs to one run, which has ended.
        unsafe { self.area.release(self.slot) };
    }
}

/// Reads the executable, so that this process and those that it forks map images faster, and gives the original the stubs
/// for [`atomics`] too. An error is reported when an image is created.
///
/// All other threads must wait in a call meanwhile, because the jump to a stub replaces several instructions.
pub fn prepare() {
    if let Some(code) = Area::get_or_create().ok().and_then(|area| area.code.as_ref()) {
        code.map_original();
    }
}

/// Maps the image that contains an address in advance, so that processes that are forked later need not do it. Does
/// nothing if the address is not in the memory of the images.
pub fn prepare_image(address: usize) {
    if let Some(area) = Area::existing() {
        area.prepare(address);
    }
}

/// Returns whether an address is in a stub for [`atomics`], of any image.
pub fn is_in_stub(address: usize) -> bool {
    Area::existing()
        .and_then(|area| area.code.as_ref())
        .is_some_and(|code| code.stubs.contains(&original::address(address)))
}

/// Returns the offset of an address from the start of its image.
pub fn offset_in_program(address: usize) -> usize {
    unsafe extern "C" {
        // The linker defines this symbol.
        static __executable_start: u8;
    }
    original::address(address).wrapping_sub((&raw const __executable_start).addr())
}

/// Returns whether an address is in the memory of the images.
pub fn is_in_image(address: usize) -> bool {
    area::distance_of(address) != 0
}
