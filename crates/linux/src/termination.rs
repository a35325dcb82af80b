//! The end of a hosted process by `exit`, `abort` or a signal. Only that process ends, not the test program.

use std::ffi::c_int;

use super::exit_guard;
use super::thread::Thread;
use tumult_base::ProcessId;
use tumult_kernel::process::Exit;
use tumult_runtime::runtime::{self, Cause};

/// Ends the calling thread's process with an exit status. A client process that exits with 0 has finished; with another
/// status, it fails the run.
pub(super) fn exit(me: &Thread, call: &str, status: c_int) -> ! {
    if me.process.shares_statics() && !exit_guard::clear_mark() {
        super::calls::refuse(me, "`exit` with `shares_statics` and an unknown version of Rust");
    }
    // Only the lower eight bits count, as for a parent process.
    match status & 0xff {
        0 => end(me, Exit::Finished, String::new()),
        seen => end(me, Exit::Exited(seen), format!("{call}({status})")),
    }
}

/// Ends the process by a signal, which always fails the run for a client process.
pub(super) fn abort(me: &Thread, call: &str) -> ! {
    end(me, Exit::Aborted, call.to_owned())
}

/// Ends the process by a signal from the simulation, like a fault that kills it.
pub(super) fn killed(me: &Thread) -> ! {
    me.process.flush_streams();
    runtime::with(|w| w.end(me.process.id, Exit::Killed));
    me.stop()
}

fn end(me: &Thread, exit: Exit, how: String) -> ! {
    let process = me.process.id;
    me.process.flush_streams();
    let primary = runtime::with(|w| {
        w.end(process, exit);
        w.processes.get(process).is_client
    });
    if primary && exit != Exit::Finished {
        fail_client(process, how);
    }
    me.stop()
}

/// Fails the run, unless the client is a plain test that may fail.
fn fail_client(process: ProcessId, how: String) {
    let run = runtime::current();
    if run.executables.borrow().tested.process == Some(process) {
        let test = &mut run.executables.borrow_mut().test;
        test.exit = Some(how.clone());
        if test.may_fail {
            return runtime::with(|w| w.clients_left -= 1);
        }
    }
    run.fail(Cause::Ended { how }, Some(process));
}
