//! The environment variables of a process. Each process has its own, and they are the same on every machine.
//!
//! `environ`, which std's `env::vars` and C code read directly, is a global variable of the whole program. In isolated
//! runs it is the environment of the process. In other runs it stays the real one, because threads outside the
//! simulation read it.

use std::ffi::{CStr, CString, c_char, c_int, c_void};

use super::{answer, libc_calls};
use crate::errno::Errno;
use crate::thread::{Thread, simulated};
use tumult_interpose::{Real, in_original};

libc_calls! {
    /// Behaves like `getenv`: no simulated process is privileged.
    fn secure_getenv(name: *const c_char) -> *mut c_char = |me| Ok(find(me, name));

    /// Sets a variable.
    fn setenv(name: *const c_char, value: *const c_char, overwrite: c_int) -> c_int = |me| {
        let name = name_of(name)?;
        let environment = &mut me.life.identity.borrow_mut().environment;
        if overwrite != 0 || environment.get(name).is_none() {
            // SAFETY: libc's contract.
            environment.set(name, unsafe { CStr::from_ptr(value) }.to_owned());
            environment.show();
        }
        Ok(0)
    };

    /// Removes a variable.
    fn unsetenv(name: *const c_char) -> c_int = |me| {
        let environment = &mut me.life.identity.borrow_mut().environment;
        environment.unset(name_of(name)?);
        environment.show();
        Ok(0)
    };

    /// Sets a variable to a copy of `text`. Later changes of `text` have no effect.
    fn putenv(text: *mut c_char) -> c_int = |me| {
        // SAFETY: libc's contract.
        let text = unsafe { CStr::from_ptr(text) }.to_bytes();
        let environment = &mut me.life.identity.borrow_mut().environment;
        match text.iter().position(|byte| *byte == b'=') {
            Some(at) => environment.set(&text[..at], CString::new(&text[at + 1..]).unwrap_or_default()),
            None => environment.unset(text),
        }
        environment.show();
        Ok(0)
    };

    /// Removes all variables.
    fn clearenv() -> c_int = |me| {
        let environment = &mut me.life.identity.borrow_mut().environment;
        environment.clear();
        environment.show();
        Ok(0)
    };
}

/// The variable in which `OpenSSL`, `BoringSSL` and AWS-LC look for processor features to ignore, when the program
/// starts, and its value for the instruction `rdrand`. The simulation cannot answer this instruction.
const FEATURES: (&CStr, &CStr) = (c"OPENSSL_ia32cap", c"~0x4000000000000000");

/// Returns a variable of the process's own environment.
///
/// # Safety
/// The contract of libc's function applies.
#[unsafe(no_mangle)]
unsafe extern "C" fn getenv(name: *const c_char) -> *mut c_char {
    type Getenv = unsafe extern "C" fn(*const c_char) -> *mut c_char;
    // SAFETY: the type matches the function's signature.
    static REAL: Real<Getenv> = unsafe { Real::new(c"getenv") };
    in_original!(getenv(name): Getenv);
    let found = if let Some(me) = simulated() {
        me.calls(c"getenv");
        answer(|me| Ok(find(me, name)))
    } else {
        // SAFETY: the caller keeps libc's contract.
        REAL.get().map_or(std::ptr::null_mut(), |real| unsafe { real(name) })
    };
    // SAFETY: libc's contract.
    if found.is_null() && unsafe { CStr::from_ptr(name) } == FEATURES.0 {
        FEATURES.1.as_ptr().cast_mut()
    } else {
        found
    }
}

/// Returns all functions of this file, including the one that the macro does not define.
pub(super) fn all() -> Vec<(&'static CStr, *const c_void)> {
    let mut all = defined();
    all.push((c"getenv", getenv as *const c_void));
    all
}

fn find(me: &Thread, name: *const c_char) -> *mut c_char {
    // SAFETY: libc's contract.
    let name = unsafe { CStr::from_ptr(name) }.to_bytes();
    let identity = me.life.identity.borrow();
    identity.environment.get(name).map_or(std::ptr::null_mut(), |value| value.as_ptr().cast_mut())
}

/// Returns the name as bytes. Fails with EINVAL if no variable can have this name.
fn name_of<'a>(name: *const c_char) -> Result<&'a [u8], Errno> {
    if name.is_null() {
        return Err(Errno(libc::EINVAL));
    }
    // SAFETY: libc's contract.
    let name = unsafe { CStr::from_ptr(name) }.to_bytes();
    if name.is_empty() || name.contains(&b'=') { Err(Errno(libc::EINVAL)) } else { Ok(name) }
}
