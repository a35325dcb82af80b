//! Unwinding in all images: panics, and backtraces with the same addresses in each.
//!
//! The unwinder asks the dynamic linker for the tables of the code at an address, and the dynamic linker does not know
//! the images. So the functions with which it asks are defined here. The definitions of the unwinder's own functions
//! correct what Rust's runtime does with addresses.

use std::cell::Cell;
use std::ffi::{c_int, c_void};
use std::panic::{catch_unwind, resume_unwind};

use libc::dl_phdr_info;

use super::area::{Area, distance_of};
use super::executable::{Executable, load};
use super::original::{self, call_at};
use crate::linux::heap::file_of;
use crate::linux::objects::{Iterate, Visit, visit_objects};
use crate::linux::real::{Real, next};
use crate::{Assumption, in_original};

/// glibc's `struct dl_find_object`.
#[repr(C)]
pub(super) struct DlFindObject {
    flags: u64,
    begin: usize,
    end: usize,
    object: usize,
    frames: usize,
    reserved: [u64; 7],
}

type Find = unsafe extern "C" fn(usize, *mut DlFindObject) -> c_int;
// SAFETY: `Find` is the C signature of `_dl_find_object`.
static FIND: Real<Find> = unsafe { Real::new(c"_dl_find_object") };

/// Finds the object that contains the code at `pc`. The unwinder of GCC 12 and later asks this function.
///
/// # Safety
/// Same as for libc's function.
#[unsafe(no_mangle)]
unsafe extern "C" fn _dl_find_object(pc: usize, into: *mut DlFindObject) -> c_int {
    in_original!(_dl_find_object(pc, into): Find);
    let distance = distance_of(pc);
    let Some(area) = Area::existing().filter(|_| distance != 0) else {
        // SAFETY: glibc's `_dl_find_object` gets the caller's own arguments, and has the same contract.
        return FIND.get().map_or(-1, |real| unsafe { real(pc, into) });
    };
    let Executable { pages, frames, .. } = &area.executable;
    let (begin, end) = (pages.start + distance, pages.end + distance);
    let found = DlFindObject { flags: 0, begin, end, object: 0, frames: frames + distance, reserved: [0; 7] };
    // SAFETY: the unwinder passes room for the result.
    unsafe { into.write(found) };
    0
}

/// Visits all objects. Before glibc 2.35, the unwinder asks this function. Only then the objects include the images.
///
/// # Safety
/// Same as for libc's function.
#[unsafe(no_mangle)]
unsafe extern "C" fn dl_iterate_phdr(visit: Visit, argument: *mut c_void) -> c_int {
    in_original!(dl_iterate_phdr(visit, argument): Iterate);
    // SAFETY: the caller passes a visitor together with the argument that it expects.
    let result = unsafe { visit_objects(visit, argument) };
    match Area::existing() {
        // SAFETY: the images are described to the same visitor as the loader's objects.
        Some(area) if area.is_old_libc && result == 0 => unsafe { visit_images(area, visit, argument) },
        _ => result,
    }
}

/// Visits the images until a result is not 0, and returns it.
///
/// # Safety
/// Same as for [`dl_iterate_phdr`].
unsafe fn visit_images(area: &Area, visit: Visit, argument: *mut c_void) -> c_int {
    for distance in area.mapped() {
        // SAFETY: all zero bits are a valid value.
        let mut info: dl_phdr_info = unsafe { std::mem::zeroed() };
        info.dlpi_addr = (area.executable.base + distance) as u64;
        info.dlpi_name = c"".as_ptr();
        info.dlpi_phdr = area.executable.headers.as_ptr();
        info.dlpi_phnum = area.executable.headers.len() as u16;
        // SAFETY: the description outlives the call, and has the size that is passed with it.
        let result = unsafe { visit(&raw mut info, size_of::<dl_phdr_info>(), argument) };
        if result != 0 {
            return result;
        }
    }
    0
}

type GetIp = unsafe extern "C" fn(*mut c_void) -> usize;
// SAFETY: `GetIp` is the C signature of `_Unwind_GetIP`.
static GET_IP: Real<GetIp> = unsafe { Real::new(c"_Unwind_GetIP") };

/// Returns the address of a stack frame for a backtrace: that in the original, which has a name and does not depend on
/// the image. Unwinding itself uses `_Unwind_GetIPInfo`.
///
/// # Safety
/// Same as for the unwinder's function.
#[unsafe(no_mangle)]
unsafe extern "C" fn _Unwind_GetIP(frame: *mut c_void) -> usize {
    in_original!(_Unwind_GetIP(frame): GetIp);
    // SAFETY: the caller passes a frame of an unwinding in progress, as the real function requires.
    GET_IP.get().map_or(0, |real| original::address(unsafe { real(frame) }))
}

type SetIp = unsafe extern "C" fn(*mut c_void, usize);
// SAFETY: `SetIp` is the C signature of `_Unwind_SetIP`.
static SET_IP: Real<SetIp> = unsafe { Real::new(c"_Unwind_SetIP") };

unsafe extern "C" {
    fn _Unwind_GetGR(frame: *mut c_void, register: c_int) -> usize;
}

/// Selects the destructor or the `catch_unwind` at which a panicking thread continues. A panic that enters another image
/// is handed over to it.
///
/// # Safety
/// Same as for the unwinder's function.
#[unsafe(no_mangle)]
unsafe extern "C" fn _Unwind_SetIP(frame: *mut c_void, to: usize) {
    in_original!(_Unwind_SetIP(frame, to): SetIp);
    // SAFETY: the caller has stored the exception in the first register.
    unsafe { hand_over(_Unwind_GetGR(frame, 0), distance_of(to)) };
    if let Some(real) = SET_IP.get() {
        // SAFETY: the real function gets the frame and the landing pad that the personality routine has chosen.
        unsafe { real(frame, to) };
    }
}

/// Returns whether the program uses the definitions of this file. The call keeps them in the program.
#[expect(clippy::used_underscore_items, reason = "the names are those of libgcc and glibc")]
pub(super) fn is_defined_here() -> bool {
    let own = [
        (c"dl_iterate_phdr", dl_iterate_phdr as *const c_void),
        (c"_Unwind_GetIP", _Unwind_GetIP as *const c_void),
        (c"_Unwind_SetIP", _Unwind_SetIP as *const c_void),
        (c"_dl_find_object", _dl_find_object as *const c_void),
    ];
    own.iter().all(|(name, own)| {
        // SAFETY: the name ends with a zero byte.
        let used = unsafe { libc::dlsym(libc::RTLD_DEFAULT, name.as_ptr()) };
        // An older glibc does not have the last one.
        used.cast_const() == *own || next(name).is_null()
    })
}

/// Returns whether libc lacks the function that newer unwinders ask.
pub(super) fn is_old_libc() -> bool {
    next(c"_dl_find_object").is_null()
}

/// The class of exceptions that are panics of Rust.
const RUST_EXCEPTION_CLASS: [u8; 8] = *b"MOZ\0RUST";
/// The offset of a field in which std stores the address of one of its statics. A `catch_unwind` aborts the program if
/// the address belongs to another image.
const CANARY_OFFSET: usize = 32;

thread_local! {
    /// Whether the panic of [`hand_over`] itself is unwinding.
    static IS_HANDING_OVER: Cell<bool> = const { Cell::new(false) };
    /// The canary of the last panic.
    static LAST_CANARY: Cell<usize> = const { Cell::new(0) };
}

/// Examines whether a panic has its canary at the expected place, if this module sees panics at all.
pub fn verify_panics() {
    if cfg!(panic = "unwind") && is_defined_here() {
        drop(catch_unwind(|| resume_unwind(Box::new(()))));
        Assumption::PanicLayout.verify(file_of(LAST_CANARY.get() as _) == file_of(verify_panics as _));
    }
}

/// Makes a panic belong to the image with the distance `to`.
///
/// # Safety
/// `exception` is the address of an exception.
unsafe fn hand_over(exception: usize, to: usize) {
    // SAFETY: the first word of every exception is its class.
    let canary = unsafe {
        if load(exception).to_ne_bytes() != RUST_EXCEPTION_CLASS {
            return;
        }
        (exception + CANARY_OFFSET) as *mut usize
    };
    // SAFETY: the exception is a panic of Rust, so it has the canary.
    LAST_CANARY.set(unsafe { canary.read() });
    let from = distance_of(LAST_CANARY.get());
    if from == to {
        return;
    }
    // SAFETY: the exception belongs to the unwinding thread, and each image has std's static at the same offset.
    unsafe { canary.write(canary.read() - from + to) };
    // std counts the panics of an image that were not caught. A second panic, from the new image to the old one, moves
    // this one from one count to the other.
    if !IS_HANDING_OVER.replace(true) {
        let raise = || call_at(to, || resume_unwind(Box::new(())));
        let caught = call_at(from, || catch_unwind(raise));
        debug_assert!(caught.is_err());
        IS_HANDING_OVER.set(false);
    }
}
