//! Notes the steps of the threads of executables, in the runs that explain a flaky test.

use std::fs::File;
use std::io::Write as _;

use tumult_base::ProcessId;
use tumult_interpose::outside;
use tumult_runtime::runtime;
use tumult_runtime::runtime::steps::{Act, Caller, Step, ThreadId};

use crate::inspection::stack_of;
use crate::programs::name_in_reports;
use crate::thread::{Thread, me};

/// Number of bytes of a read of random bytes that an explanation can keep or change.
const RANDOM_LEN_MAX: usize = 1024;

/// Returns whether the run still collects calls and accesses.
pub fn are_wanted() -> bool {
    runtime::current().executables.borrow().steps.wants_routine()
}

/// Notes a step of the calling thread, if the run collects them and `act` returns one.
#[inline]
pub fn note(act: impl FnOnce() -> Option<Act>) {
    if runtime::current().executables.borrow().steps.inquiry.observes {
        outside(|| me().zip(act()).map(|(me, act)| add(me, act)));
    }
}

fn add(me: &Thread, act: Act) {
    let all = &runtime::current().executables;
    if all.borrow().steps.wants(&act) && !serves_test(me.process.id) {
        let (at, stack) = (runtime::with(|w| w.now()), stack_of(me));
        let step = Step { thread: id_of(me), name: name_in_reports(me), at, act, caller: Caller::default() };
        all.borrow_mut().steps.add(step, stack);
    }
}

/// Notes the end of a stall, which can come early.
pub(crate) fn end_stall(me: &Thread) {
    runtime::current().executables.borrow_mut().steps.end_stall(id_of(me), runtime::with(|w| w.now()));
}

/// Returns whether a machine is only a server of the test whose steps matter.
pub(crate) fn serves_test(process: ProcessId) -> bool {
    runtime::current().executables.borrow().serves_test(process)
}

pub(crate) fn id_of(thread: &Thread) -> ThreadId {
    (thread.process.pid() - thread.machine().first_pid, thread.number)
}

/// Handles random bytes that the calling thread has just drawn. The inquiry may replace them.
pub(crate) fn on_random(bytes: &mut [u8]) {
    let Some(me) = me().filter(|me| me.process.remote.is_some() && !bytes.is_empty() && !serves_test(me.process.id))
    else {
        return;
    };
    outside(|| {
        let given = &mut runtime::current().executables.borrow_mut().steps.inquiry.random;
        if let Some(index) = given.iter().position(|(thread, _)| *thread == id_of(me)) {
            bytes.iter_mut().zip(given.remove(index).1).for_each(|(byte, new)| *byte = new);
        }
    });
    note(|| Some(Act::Random(bytes[..bytes.len().min(RANDOM_LEN_MAX)].to_vec())));
}

/// Passes on a line of output, if the inquiry asks for that. The run does not depend on the reader.
pub(crate) fn echo(process: ProcessId, stream: u8, line: &[u8]) {
    if let Some(pipe) = &runtime::current().executables.borrow().steps.inquiry.echo
        && !serves_test(process)
    {
        _ = outside(|| File::options().write(true).open(pipe)?.write_all(&[&[stream], line, b"\n"].concat()));
    }
}
