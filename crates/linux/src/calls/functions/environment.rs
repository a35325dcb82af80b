//! The environment variables of a process. Each process has its own, and they are the same on every machine.
//!
//! `environ`, which std's `env::vars` and C code read directly, is a global variable of the whole program. In isolated
//! runs it is the environment of the process. In other runs it stays the real one, because threads outside the
//! simulation read it.

use std::borrow::Cow;
use std::ffi::{CStr, CString, c_char, c_int};

use super::spawn::{Texts, read_texts};
use crate::calls::entry::{Function, by_name};
use crate::calls::handler::handler;
use crate::calls::insta;
use crate::errno::Errno;
use crate::identity::{self, Environment};
use crate::memory::Ptr;
use crate::thread::Thread;

/// The variable in which `OpenSSL`, `BoringSSL` and AWS-LC look for processor features to ignore, when the program starts.
const FEATURES: &CStr = c"OPENSSL_ia32cap";
/// Its value for the instruction `rdrand`, which the simulation cannot answer.
const WITHOUT_RDRAND: &CStr = c"~0x4000000000000000";

/// Returns a variable of the process's own environment. It has no row in the table, because [`FEATURES`] has a default
/// value on all threads.
///
/// # Safety
/// `name` is a C string.
#[unsafe(no_mangle)]
pub(super) unsafe extern "C" fn getenv(name: *const c_char) -> *const c_char {
    static FUNCTION: Function = Function::new(c"getenv", handler!(variable));
    // SAFETY: a C string is the only argument of `getenv`, and is not read if it is null.
    unsafe {
        let found = by_name(&FUNCTION, &[name as usize, 0, 0, 0, 0, 0, 0]) as *const c_char;
        let has_default = found.is_null() && !name.is_null() && CStr::from_ptr(name) == FEATURES;
        if has_default { WITHOUT_RDRAND.as_ptr() } else { found }
    }
}

/// Returns the value of a variable, or null.
pub(super) fn variable(me: &Thread, name: Ptr<u8>) -> Result<Ptr<c_char>, Errno> {
    let (name, identity) = (name.string(me)?, me.process.identity.borrow());
    let value = insta::begin_assertion(me, &name).or_else(|| identity.environment.get(&name));
    Ok(value.map_or(Ptr::NULL, |value| Ptr::from_raw(value.as_ptr())))
}

pub(super) fn setenv(me: &Thread, name: Ptr<u8>, value: Ptr<u8>, overwrite: c_int) -> Result<(), Errno> {
    let name = valid_name(me, name)?;
    if overwrite != 0 || me.process.identity.borrow().environment.get(&name).is_none() {
        let value = value.string(me)?;
        change(me, &|environment| environment.set(&name, CString::new(&*value).unwrap_or_default()));
    }
    Ok(())
}

pub(super) fn unsetenv(me: &Thread, name: Ptr<u8>) -> Result<(), Errno> {
    let name = valid_name(me, name)?;
    change(me, &|environment| environment.unset(&name));
    Ok(())
}

/// Sets a variable to a copy of `text`. Later changes of `text` have no effect.
pub(super) fn putenv(me: &Thread, text: Ptr<u8>) -> Result<(), Errno> {
    let text = text.string(me)?;
    change(me, &|environment| match text.iter().position(|byte| *byte == b'=') {
        Some(at) => environment.set(&text[..at], CString::new(&text[at + 1..]).unwrap_or_default()),
        None => environment.unset(&text),
    });
    Ok(())
}

pub(super) fn clearenv(me: &Thread) -> Result<(), Errno> {
    change(me, &Environment::clear);
    Ok(())
}

/// Reads the variables for a child. If the program has derived them from the real `environ`, the child gets those of the
/// process instead, with the same changes.
pub(super) fn for_child(me: &Thread, list: Texts) -> Result<Vec<Vec<u8>>, Errno> {
    let (own, shown) = (me.process.identity.borrow().environment.texts(), Ptr::from_raw(identity::shown().cast()));
    if list.address() == shown.address() {
        return Ok(own);
    }
    let (passed, shown) = (read_texts(me, list)?, read_texts(me, shown)?);
    let name = |text: &[u8]| text.split(|byte| *byte == b'=').next().map(<[u8]>::to_vec);
    let names = |texts: &[Vec<u8>], text: &[u8]| texts.iter().any(|other| name(other) == name(text));
    if !passed.iter().any(|text| shown.contains(text) && !names(&own, text)) {
        return Ok(passed);
    }
    let set: Vec<_> = passed.iter().filter(|text| !shown.contains(text)).cloned().collect();
    let is_kept = |text: &&Vec<u8>| !names(&set, text) && (names(&passed, text) || !names(&shown, text));
    Ok(own.iter().filter(is_kept).chain(&set).cloned().collect())
}

/// Changes the variables, and updates `environ`.
fn change(me: &Thread, edit: &dyn Fn(&mut Environment)) {
    let environment = &mut me.process.identity.borrow_mut().environment;
    edit(environment);
    environment.show();
}

/// Reads a name. Fails with EINVAL if no variable can have it.
fn valid_name(me: &Thread, name: Ptr<u8>) -> Result<Cow<'_, [u8]>, Errno> {
    name.string(me).ok().filter(|name| !name.is_empty() && !name.contains(&b'=')).ok_or(Errno(libc::EINVAL))
}
