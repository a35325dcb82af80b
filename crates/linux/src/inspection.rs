//! Notes the crashes and the output of executables for reports, with the stacks of their threads.
//!
//! *Must never* change the run, except by ending it at a crash.

use std::ffi::c_int;
use std::io;
use std::path::Path;
use std::time::Duration;

use tumult_base::{ProcessId, Time};
use tumult_runtime::runtime::executables::{Crash, ForeignStack, LONG_WAITS, Limit};
use tumult_runtime::runtime::incidents::{Death, Manner, PANICKED};
use tumult_runtime::runtime::{self, Moment, ThreadRow};

use crate::process::Process;
use crate::programs::name_in_reports;
use crate::signals;
use crate::thread::{Thread, me};

/// Maximum number of threads whose stacks a crash shows.
const THREADS_MAX: usize = 8;
/// The words by which the path of a log is recognized, and the maximum number of such paths in a run.
const LOG_WORDS: [&str; 8] = ["log", "logs", "logfile", "err", "error", "out", "stderr", "stdout"];
const LOGS_MAX: usize = 256;
/// The signals that report a defect of the process that gets them.
const CRASHES: [c_int; 6] = [libc::SIGSEGV, libc::SIGBUS, libc::SIGILL, libc::SIGFPE, libc::SIGABRT, libc::SIGTRAP];

/// The programs whose stacks show nothing about the script that they run. A version can follow their names.
const INTERPRETERS: [&str; 10] = ["sh", "dash", "bash", "busybox", "python", "node", "java", "ruby", "perl", "php"];

/// Looks into one thread of an executable, which is stopped.
pub trait Inspector {
    /// Returns its stack.
    fn stack(&self) -> Box<dyn ForeignStack>;
    /// Describes the waiting tasks of the runtime of its process.
    fn tasks(&self) -> Vec<ThreadRow>;
    /// Returns its general registers, in the layout of `ptrace`.
    fn registers(&self) -> Vec<u8>;
    /// Writes a core file of its process, whose `threads` have these IDs and registers. Returns the path of the executable.
    ///
    /// # Errors
    /// The file cannot be written, or the process is gone.
    fn write_core(&self, threads: &[(c_int, Vec<u8>)], to: &Path) -> io::Result<String>;
}

/// Sets the inspector of the thread for which the calling proxy stands.
pub fn inspect_by(inspector: Box<dyn Inspector>) {
    me().inspect(|me| drop(me.inspector.replace(Some(inspector))));
}

/// Notes that the process of the calling proxy executes the code of a real file.
pub fn note_file(path: &str) {
    let Some(me) = me() else { return };
    let mut all = runtime::current().executables.borrow_mut();
    all.add_file(me.process.id, path);
    if me.process.is_first() && !all.processes.launched.contains(&me.process.id) {
        all.processes.launched.push(me.process.id);
    }
}

/// Notes that the thread of the calling proxy is about to fail the run at a limit, with its stack. A thread that computes
/// without end may wait for the others, so their stacks are noted too.
pub fn note_failure(limit: Limit) {
    let Some(me) = me() else { return };
    me.process.flush_streams();
    let mut crash = crash(me, "failed the run".to_owned());
    if matches!(limit, Limit::Watchdog(_)) {
        let threads = me.process.threads.borrow().clone();
        let others = threads.iter().filter(|other| other.number != me.number);
        crash.stacks.extend(others.filter_map(|other| named_stack(other)).take(THREADS_MAX - 1));
    }
    let mut all = runtime::current().executables.borrow_mut();
    all.add_crash(crash, false);
    all.limit = Some(limit);
}

/// Notes the frames in which the thread of the calling proxy computes without end.
pub fn note_loop(frames: Box<dyn ForeignStack>) {
    runtime::current().executables.borrow_mut().endless_loop = me().map(|me| (name_in_reports(me), frames));
}

/// Notes that the process of `me` is about to end with a status in the format of `waitpid`. Children exit with an error, or
/// get a signal to end, in the normal course of many programs.
pub(crate) fn note_end(me: &Thread, status: c_int) {
    crate::files::accesses::note_end(me, status);
    let (signal, code) = (libc::WTERMSIG(status), libc::WEXITSTATUS(status));
    let is_notable = CRASHES.contains(&signal) || code == PANICKED || status != 0 && me.process.is_first();
    let failed_child = me.process.family.failed_child.take().filter(|(of_child, _)| *of_child == status);
    let failed_child = failed_child.map(|(_, command)| command);
    // The last thread of a child ends it once more.
    if runtime::current().finds_lines()
        && me.process.family.coming_status().is_none()
        && let Some(parent) = me.machine().process(me.process.family.parent.get())
    {
        // A script that only passes on the status of its command has failed there.
        let failure = || Some((status, failed_child.clone().or_else(|| command_of(&me.process))?));
        *parent.family.failed_child.borrow_mut() = (status != 0).then(failure).flatten();
    }
    if me.process.is_first()
        && let Some(programs) = &*runtime::current().programs.borrow()
    {
        let commands = programs.children(me.process.id).into_iter().map(|(_, command)| command).collect();
        runtime::current().executables.borrow_mut().processes.orphans = commands;
    }
    if me.process.remote.is_some() && is_notable {
        me.process.flush_streams();
        let how = if signal == 0 { format!("exit({code})") } else { signals::name(signal) };
        let mut crash = Crash { failed_child, ..crash(me, format!("ended by {how}")) };
        if signal == 0 && is_interpreter(&me.process) {
            crash.stacks.clear();
        }
        let manner = match signal {
            0 => Manner::of_exit(code),
            libc::SIGSEGV | libc::SIGBUS | libc::SIGILL | libc::SIGFPE => Manner::Trap,
            _ => Manner::Abort,
        };
        let Crash { process, at, since, .. } = crash;
        let mut all = runtime::current().executables.borrow_mut();
        let what = all.add_crash(crash, code == PANICKED || signal == libc::SIGABRT).sentence();
        all.incidents.panics.remove(&what);
        let death = Death { process, is_of_child: !me.process.is_first(), at, since, what, manner };
        all.incidents.deaths.push(death.clone());
        drop(all);
        let hooks = runtime::current().hooks.borrow().clone();
        hooks.inspect(|hooks| hooks.crash(&death));
    }
}

/// Notes that the calling thread begins to connect to a port of another machine, if it belongs to an executable.
pub(crate) fn note_connection(to: ProcessId, port: u16) {
    let Some(me) = me().filter(|me| me.process.remote.is_some()) else { return };
    let (is_listening, now) =
        runtime::with(|world| (world.net.tcp.common.ports.listening(to).any(|open| open == port), world.now()));
    runtime::current().executables.borrow_mut().incidents.add_connection((me.process.id, to, port), is_listening, now);
}

/// Notes a file that an executable has opened for writing, if it `appends` to it or if the name is that of a log.
pub(crate) fn note_output_file(me: &Thread, path: &str, appends: bool) {
    if me.process.remote.is_some() && (appends || has_name_of_log(path)) {
        let logs = &mut runtime::current().executables.borrow_mut().file_use.logs;
        if logs.len() < LOGS_MAX {
            logs.insert((me.process.id, path.to_owned()));
        }
    }
}

fn has_name_of_log(path: &str) -> bool {
    path.split(|c: char| !c.is_ascii_alphabetic())
        .any(|word| LOG_WORDS.iter().any(|log| word.eq_ignore_ascii_case(log)))
}

pub(crate) fn is_interpreter(process: &Process) -> bool {
    let is_of_version = |c: char| c.is_ascii_digit() || c == '.';
    process.program_name().is_some_and(|name| INTERPRETERS.contains(&name.trim_end_matches(is_of_version)))
}

/// Returns the command line of an executable.
pub(crate) fn command_of(process: &Process) -> Option<String> {
    let line = String::from_utf8_lossy(&process.remote.as_ref()?.command_line()).replace(['\0', '\n'], " ");
    Some(line.trim().to_owned())
}

/// Returns the name by which an executable was started, or the script or the module of an interpreter.
pub(crate) fn program_of(process: &Process) -> Option<String> {
    let line = String::from_utf8_lossy(&process.remote.as_ref()?.command_line()).into_owned();
    line.split('\0').skip(is_interpreter(process).into()).find(|word| !word.starts_with('-')).map(str::to_owned)
}

/// A wait of a test's own thread that lasts long, but has an end. The test does not hang meanwhile.
pub(crate) struct LongWait;

impl LongWait {
    pub(crate) fn begin(me: &Thread, limit: Duration) -> Option<Self> {
        let may_run_test = || runtime::current().executables.borrow().harness.may_run_test(me.number);
        (LONG_WAITS.contains(&limit)
            && may_run_test()
            && me.process.is_first()
            && !crate::steps::serves_test(me.process.id))
        .then(|| {
            runtime::current().executables.borrow_mut().counters.long_waits_begun += 1;
            Self
        })
    }
}

impl Drop for LongWait {
    fn drop(&mut self) {
        runtime::try_current().inspect(|run| run.executables.borrow_mut().counters.long_waits_ended += 1);
    }
}

/// Notes a line of output. The stack of a Rust program shows the place of a panic only while it prints the message.
pub(crate) fn note_line(process: ProcessId, line: &[u8]) {
    let run = runtime::current();
    let now = run.world.borrow().now();
    run.executables.borrow_mut().add_line(process, now, line);
    if let Some(me) = me().filter(|me| me.process.remote.is_some() && line.starts_with(b"thread '"))
        && let Some((_, place)) = String::from_utf8_lossy(line).split_once(" panicked at ")
        && !follows_panic_of_test(me, now)
    {
        let panic = crash(me, format!("panicked at {}", place.trim_end_matches(':')));
        let mut all = run.executables.borrow_mut();
        all.incidents.panics.entry(panic.sentence()).or_insert_with(|| stack_of(me));
        all.add_panic(panic);
    }
}

/// Notes the time of a panic of a test's own thread, and returns whether the panic of another one has just followed it. The end
/// of a test closes the channels and sockets of its threads, whose panics must not replace the cause.
fn follows_panic_of_test(me: &Thread, now: Time) -> bool {
    let window = runtime::current().executables.borrow().panic_window(Duration::from_millis(1));
    let last = &mut runtime::current().executables.borrow_mut().tested.panicked_at;
    match me.number {
        _ if me.machine().ordinary.is_none() || !me.process.is_first() => false,
        0 => false,
        1 => {
            *last = Some(now);
            false
        }
        _ => last.is_some_and(|at| now.saturating_since(at) < window),
    }
}

/// Returns the stack of the thread of an executable for which `thread` stands.
pub(crate) fn stack_of(thread: &Thread) -> Option<Box<dyn ForeignStack>> {
    tumult_interpose::outside(|| Some(thread.inspector.borrow().as_ref()?.stack()))
}

/// Writes a core file of a process, if it is an executable. A debugger shows the calling thread first.
pub(crate) fn write_core(process: &Process, to: &Path) -> Option<io::Result<String>> {
    let mut threads = process.threads.borrow().clone();
    threads.retain(|thread| thread.inspector.borrow().is_some());
    if let Some(calling) =
        threads.iter().position(|thread| me().is_some_and(|me| std::ptr::eq(me, std::rc::Rc::as_ptr(thread))))
    {
        threads[..=calling].rotate_right(1);
    }
    let state = |thread: &Thread| Some((thread.tid.get(), thread.inspector.borrow().as_ref()?.registers()));
    let states: Vec<_> = threads.iter().filter_map(|thread| state(thread)).collect();
    Some(threads.first()?.inspector.borrow().as_ref()?.write_core(&states, to))
}

/// Describes the waiting tasks of a process, if `thread` stands for its main thread.
pub(crate) fn tasks_of(thread: &Thread) -> Vec<ThreadRow> {
    let inspector = thread.inspector.borrow();
    let inspector = inspector.as_ref().filter(|_| thread.number == 0 && runtime::current().finds_lines());
    tumult_interpose::outside(|| inspector.map_or_default(|inspector| inspector.tasks()))
}

fn named_stack(thread: &Thread) -> Option<(String, Box<dyn ForeignStack>)> {
    let stack = runtime::current().finds_lines().then(|| stack_of(thread))??;
    Some((name_in_reports(thread), stack))
}

fn crash(me: &Thread, what: String) -> Crash {
    let process = &me.process;
    let (who, at) = (name_of(process), runtime::with(|w| w.now()));
    runtime::current().stop_if(|moment| moment == Moment::Crash(process.id.0, at));
    let (since, stacks) = (runtime::with(|w| w.processes.get(process.id).since), named_stack(me).into_iter().collect());
    Crash { process: process.id, pid: process.pid(), at, since, failed_child: None, who, what, stacks }
}

fn name_of(process: &Process) -> String {
    let machine = runtime::with(|w| w.processes.get(process.id).name.to_string());
    match process.program_name() {
        Some(program) if !process.is_first() => format!("`{program}` on {machine}"),
        _ => machine,
    }
}

/// Returns the name of the calling thread and of its process.
pub fn full_name() -> String {
    me().map_or_default(|me| format!("{} of {}", name_in_reports(me), name_of(&me.process)))
}
