//! The children of programs that run in the address space of the simulator.

use std::ffi::c_int;
use std::path::PathBuf;
use std::rc::Rc;

use tumult_linux::SYSTEM;
use tumult_linux::remote::{self, Blank, Body, Inputs, Proxy};

use crate::image::Image;
use crate::loader;
use crate::process::Process;
use crate::program::{self, INPUTS_LEN_MAX, Program};
use crate::thread::Thread;
use crate::tracee::Context;

/// Lets unmodified programs start executables, with `posix_spawn`.
pub fn allow_children() {
    remote::allow_children(|| Ok(Process::new(Image::blank("/proc/self/exe")?, None)));
}

impl Blank for Process {
    fn readable(&self) -> Vec<PathBuf> {
        SYSTEM.map(PathBuf::from).into()
    }

    fn load(self: Rc<Self>, proxy: &Proxy, path: &str, inputs: &Inputs) -> Result<Body, c_int> {
        let texts = inputs.arguments.iter().chain(&inputs.environment);
        if texts.map(|text| text.len() + 1 + size_of::<usize>()).sum::<usize>() > INPUTS_LEN_MAX {
            return Err(libc::E2BIG);
        }
        let environment = program::block(&inputs.environment);
        let program = Program::open(proxy, (libc::AT_FDCWD, path), inputs.arguments.clone(), environment);
        let program = program.map_err(|error| error.raw_os_error().unwrap_or(libc::ENOEXEC))?;
        Ok(Box::new(move |proxy| {
            let thread = Thread::new(self, proxy, Rc::new(Context::empty()));
            if thread.proxy.begin_program(&program.name) {
                match loader::load(&thread.process, &thread.proxy, &program, &thread.context) {
                    Ok(()) => thread.run(),
                    Err(_) => thread.proxy.crash(libc::SIGSEGV, &format!("while `{}` was loaded", program.name)),
                }
            }
        }))
    }
}
