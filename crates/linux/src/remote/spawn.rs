//! Children of programs in the address space of the simulator. Such a program cannot be copied by `fork`, so its child begins
//! as a remote process with an empty address space.

use std::cell::Cell;
use std::ffi::c_int;
use std::path::PathBuf;
use std::rc::Rc;
use std::sync::OnceLock;

use libc::pid_t;

use super::proxy::spawn_main;
use super::{Body, Proxy, Remote, check_handover};
use crate::arch::HAS_EXECUTABLES;
use crate::errno::Errno;
use crate::thread::{self, Thread};
use crate::wait;
use tumult_runtime::runtime::{self, Cause};

/// A remote process that has no program yet.
pub trait Blank: Remote {
    /// Returns the real paths that each program can read.
    fn readable(&self) -> Vec<PathBuf>;

    /// Loads a program like `execve`, and returns the code that runs it.
    ///
    /// # Errors
    /// The error number of `execve`. The process is then unchanged.
    fn load(self: Rc<Self>, proxy: &Proxy, path: &str, inputs: &Inputs) -> Result<Body, c_int>;
}

/// The texts that a new program gets, without their zeros.
#[derive(Debug)]
pub struct Inputs {
    /// The arguments, of which the first names the program.
    pub arguments: Vec<Vec<u8>>,
    /// The variables, as `NAME=value`.
    pub environment: Vec<Vec<u8>>,
}

/// Starts a blank process, or says why it cannot.
pub type StartBlank = fn() -> Result<Rc<dyn Blank>, String>;

static START_BLANK: OnceLock<StartBlank> = OnceLock::new();

/// Lets programs start children. The crate that provides their address spaces depends on this one.
pub fn allow_children(start: StartBlank) {
    START_BLANK.get_or_init(|| start);
}

/// Changes the state that a child has inherited. It runs on the thread of the child.
pub(crate) type Prepare = Box<dyn FnOnce(&Thread) -> Result<(), Errno>>;

/// Starts a child that runs the first executable among `paths`, and returns its ID. `call` names the function in errors.
///
/// # Errors
/// Those of `prepare` and of `execve`. No child remains then.
pub(crate) fn spawn(call: &str, paths: Vec<String>, inputs: Inputs, prepare: Prepare) -> Result<pid_t, Errno> {
    let parent = Proxy(thread::me().expect("a simulated thread makes the call"));
    parent.check_room_for_child().map_err(Errno)?;
    if !HAS_EXECUTABLES {
        let message = runtime::unsupported("the children of a program need x86-64 Linux with glibc");
        parent.fail_with(Cause::Unsupported { message });
    }
    let start = START_BLANK.get().ok_or_else(|| {
        "enable the feature `executables` of tumult-sim, or declare the other program as a process of \
         the simulation, with `process::program`"
            .to_owned()
    });
    let blank = start.and_then(|start| check_handover().map_err(|error| error.to_string()).and_then(|()| start()));
    let blank =
        blank.unwrap_or_else(|why| parent.fail(format!("the program cannot start a child with `{call}`: {why}")));
    parent.mount(&blank.readable());

    let (child, failure) = (parent.0.process.fork(Rc::clone(&blank) as _), Rc::new(Cell::new(None)));
    let reported = Rc::clone(&failure);
    let main = move |proxy: Proxy| match prepare(proxy.0).and_then(|()| load_first(&blank, &proxy, &paths, &inputs)) {
        Ok(run) => run(proxy),
        Err(error) => reported.set(Some(error)),
    };
    spawn_main(&child, Box::new(main)).map_err(Errno)?;
    parent.wait_for_program_of(child.pid());
    if let Some(error) = failure.get() {
        child.reap();
        return Err(error);
    }
    wait::interleave(parent.0);
    Ok(child.pid())
}

/// Tries the paths in order, with the errors of `execvp`.
fn load_first(blank: &Rc<dyn Blank>, proxy: &Proxy, paths: &[String], inputs: &Inputs) -> Result<Body, Errno> {
    let mut error = libc::ENOENT;
    for path in paths {
        match Rc::clone(blank).load(proxy, path, inputs) {
            Err(libc::ENOENT | libc::ENOTDIR) if paths.len() > 1 => {}
            Err(libc::EACCES) => error = libc::EACCES,
            result => return result.map_err(Errno),
        }
    }
    Err(Errno(error))
}
