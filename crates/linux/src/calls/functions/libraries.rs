//! `dlopen`, `dlclose` and `dlerror`. `dlsym` needs no simulation, because the handles are real.
//!
//! They are stubs, so that on other threads the real `dlopen` sees its caller, whose directories it searches.

use std::ffi::{c_char, c_int, c_void};

use super::stubs::{Answer, Stub, stubs};
use crate::calls::counted;
use crate::calls::handler::Callback;
use crate::loader::Loader;
use crate::memory::Ptr;
use crate::thread::{Thread, me};
use tumult_interpose::{in_original, original_static};

stubs! {
    Answer::By(|| open as *const ()) => dlopen;
    Answer::By(|| close as *const ()) => dlclose;
    Answer::By(|| error as *const ()) => dlerror;
    Answer::Refuse("use `dlopen`, which gives each process its own copy of a library") => dlmopen;
}

/// Looks up the real `dlerror` at the start of the program. At its first call, the lookup would erase the message.
#[used]
#[unsafe(link_section = ".init_array")]
static PREPARE: extern "C" fn() = {
    extern "C" fn prepare() {
        original_static(&statics::dlerror).look_up();
    }
    prepare
};

/// Calls `f` in the simulator, with the loader of the process.
fn with<R: Default>(f: impl FnOnce(&Loader, &Thread) -> R) -> R {
    let me = me().expect("the stubs lead only simulated threads here");
    counted(me, || Ok(f(Loader::of(me), me))).unwrap_or_default()
}

/// Loads a library, and runs its constructors as code of the program.
///
/// # Safety
/// The contract of `dlopen` applies.
unsafe extern "C" fn open(name: *const c_char, flags: c_int) -> *mut c_void {
    unsafe extern "C" {
        static environ: *const *const c_char;
    }
    /// An empty list of arguments, which a library may keep.
    static ARGUMENTS: usize = 0;
    in_original!(open(name, flags): unsafe extern "C" fn(*const c_char, c_int) -> *mut c_void);
    let mut constructors = vec![];
    let handle = with(|loader, me| {
        // Null stands for the program itself, like an empty name.
        let name = Ptr::from_raw(name).cast::<u8>().string(me).unwrap_or_default();
        loader.lock(me);
        loader.open(me, &String::from_utf8_lossy(&name), flags, &mut constructors)
    });
    for constructor in constructors {
        // SAFETY: no other thread of the simulation runs, and real ones do not change the environment during a test.
        let environment = unsafe { environ };
        Callback(constructor).call([0, &raw const ARGUMENTS as usize, environment as usize]);
    }
    with(|loader, _| loader.unlock());
    handle
}

/// Closes a library. At its last use, runs its destructors as code of the program, and closes those that it needs.
///
/// # Safety
/// The contract of `dlclose` applies.
unsafe extern "C" fn close(handle: *mut c_void) -> c_int {
    in_original!(close(handle): unsafe extern "C" fn(*mut c_void) -> c_int);
    with(Loader::lock);
    let mut handles = vec![handle];
    while let Some(handle) = handles.pop() {
        let Some(destructors) = with(|loader, _| loader.close(handle)) else { continue };
        for (destructor, argument) in destructors {
            Callback(destructor).call([argument as usize, 0, 0]);
        }
        handles.extend(with(|loader, _| loader.unload(handle)));
    }
    with(|loader, _| loader.unlock());
    0
}

/// Returns the message about the thread's last failure of a function of the loader, once.
extern "C" fn error() -> *const c_char {
    in_original!(error(): extern "C" fn() -> *const c_char);
    with(Loader::error)
}
