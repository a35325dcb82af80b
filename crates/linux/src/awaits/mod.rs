//! Tasks of the async runtimes in unmodified programs, such as tokio: what each of them waits for, and at which line.
//!
//! The simulation knows the threads of a program, but not the tasks that a runtime executes on them. A future that waits
//! clones the waker of its task, so the stack of this call leads to the `.await`. This is recorded only in the run that
//! finds source lines for the report of a hang.

mod header;

use std::backtrace::Backtrace;
use std::collections::BTreeMap;
use std::fs::File;
use std::rc::{Rc, Weak};

use super::known_stacks::KnownStacks;
use super::process::Process;
use super::programs::Programs;
use super::thread::{Thread, simulated};
use header::Header;
use tumult_base::{OrderBy, ProcessId, Time, VecMap};
use tumult_interpose::{self as interpose, Assumption, WakerCall, WakerFunction, WakerKind};
use tumult_runtime::runtime::{self, Locator, STUCK_TASK, StackFrame, ThreadRow};

/// The waiting tasks of all processes.
#[derive(Debug, Default)]
pub(super) struct Awaits {
    /// By process and address.
    tasks: BTreeMap<(ProcessId, usize), Task>,
    /// Number of waits so far.
    waits: u64,
    stacks: KnownStacks,
    /// Whether the layout of tokio's tasks is known; `None` until the first one waits.
    knows_headers: Option<bool>,
}

#[derive(Debug)]
struct Task {
    process: Weak<Process>,
    kind: WakerKind,
    /// Only the spawned tasks of tokio have one.
    header: Option<Header>,
    /// Number of clones of its waker that exist.
    wakers: u64,
    /// The number of its last wait among all waits.
    number: u64,
    wait: Call,
    /// Whether it has been woken since that wait began.
    is_woken: bool,
    /// The drop of its last waker, if it was waiting then.
    loss: Option<Call>,
}

/// The circumstances in which a waker was cloned or dropped.
#[derive(Debug)]
struct Call {
    thread: u32,
    /// Unknown if the simulation itself made the call.
    at: Option<Time>,
    stack: Rc<Backtrace>,
}

impl Call {
    fn here(me: &Thread, stacks: &mut KnownStacks) -> Self {
        let at = runtime::current().world.try_borrow().ok().map(|world| world.now());
        Self { thread: me.number, at, stack: stacks.capture() }
    }

    /// Returns its time after these `words`, or nothing.
    fn time(&self, words: &str) -> String {
        self.at.map_or_else(String::new, |at| format!("{words} {at}"))
    }
}

impl Awaits {
    /// Records the waits of all programs from now on.
    pub(super) fn begin() -> Self {
        interpose::outside(|| interpose::observe_wakers(note));
        Self::default()
    }

    /// Notes the wait of a task at the line that the calling thread executes.
    fn add(&mut self, me: &Thread, WakerCall { task, kind, .. }: WakerCall, header: Option<Header>) {
        // Only the task itself can make the first clone of its waker.
        let header = header
            .filter(|it| *self.knows_headers.get_or_insert_with(|| Assumption::TokioTasks.verify(it.is_running())));
        let (at, process) = ((me.process.id, task), Rc::downgrade(&me.process));
        let wakers = self.tasks.get(&at).filter(|it| it.process.ptr_eq(&process)).map_or(0, |it| it.wakers) + 1;
        self.waits += 1;
        let (number, wait) = (self.waits, Call::here(me, &mut self.stacks));
        self.tasks.insert(at, Task { process, kind, header, wakers, number, wait, is_woken: false, loss: None });
    }

    /// Notes that a waker is called or dropped.
    fn end(&mut self, me: &Thread, call: WakerCall, header: Option<Header>) {
        let at = (me.process.id, call.task);
        let Some(task) = self.tasks.get_mut(&at) else { return };
        let is_drop = call.function == WakerFunction::Drop;
        task.is_woken |= !is_drop;
        let had_waker = task.wakers > 0;
        task.wakers -= u64::from(had_waker && call.function != WakerFunction::WakeByRef);
        if task.wakers > 0 {
            return;
        }
        let is_waiting = match task.kind {
            WakerKind::TokioTask => task.header.and(header).is_some_and(Header::is_idle),
            WakerKind::TokioShared => !task.is_woken,
            // Each `block_on` also drops a waker that is no clone.
            WakerKind::TokioParker => !task.is_woken && task.wait.thread != me.number,
            WakerKind::Other(_) => false,
        };
        task.loss = (had_waker && is_drop && is_waiting).then(|| Call::here(me, &mut self.stacks));
        if task.loss.is_none() && task.header.is_none() {
            self.tasks.remove(&at);
        }
    }

    /// Returns the tasks that wait, for reports: those that have lost their waker, and then the others in the order in which
    /// their waits began. Tasks of libraries are left out.
    pub(super) fn rows(&self) -> Vec<(ProcessId, ThreadRow)> {
        let locator = Locator::new();
        let memory = interpose::outside(|| File::open("/proc/self/mem").ok());
        let mut tasks: Vec<_> = self.tasks.iter().filter(|((_, at), task)| task.waits(*at, memory.as_ref())).collect();
        tasks.order_by(|(_, task)| (task.loss.is_none(), task.number));
        let (mut places, mut drops) = (BTreeMap::new(), BTreeMap::new());
        let mut rows = vec![];
        for ((process, _), task) in tasks {
            let stack = &task.wait.stack;
            let place = places.entry(Rc::as_ptr(stack)).or_insert_with(|| locator.task(&runtime::stack_frames(stack)));
            let Some((awaited, mut backtrace)) = place.clone() else { continue };
            let (name, waits_for) = if let Some(loss) = &task.loss {
                let lines =
                    drops.entry(Rc::as_ptr(&loss.stack)).or_insert_with(|| describe_drop(&locator, &loss.stack));
                backtrace.push(format!("nothing can wake it: its last waker was dropped{}", loss.time(" at")));
                backtrace.extend(lines.iter().cloned());
                (STUCK_TASK, awaited + &task.wait.time(", since"))
            } else if task.wakers == 0 {
                (STUCK_TASK, format!("a future that keeps no waker, during or after its wait for {awaited}"))
            } else {
                ("task", awaited + &task.wait.time(", since"))
            };
            rows.push((*process, task.kind, ThreadRow { name: name.to_owned(), waits_for, backtrace }));
        }
        without_inner_wakers(rows)
    }
}

impl Task {
    /// Returns whether the task at this `address` still exists, and waits.
    fn waits(&self, address: usize, memory: Option<&File>) -> bool {
        let Some(process) = self.process.upgrade().filter(|process| process.is_alive()) else { return false };
        match self.header.zip(memory) {
            Some((header, memory)) => header.again(address, memory).is_some_and(|now| self.wakers > 0 || now.is_idle()),
            None => self.wakers > 0 || self.header.is_none() && self.blocks_its_thread(&process),
        }
    }

    /// Returns whether the thread of the last wait is still in the `block_on` that has polled this task.
    fn blocks_its_thread(&self, process: &Process) -> bool {
        let callers = |frames: &[StackFrame]| {
            let outermost = frames.iter().rposition(|frame| frame.function.contains("block_on"))?;
            Some(frames[outermost + 1..].iter().map(|it| (it.function.clone(), it.line)).collect::<Vec<_>>())
        };
        let then = runtime::stack_frames(&self.wait.stack);
        // The entries of a `JoinSet` have the same kind of waker, and the set passes it to their handles.
        if then.iter().any(|frame| frame.function.contains("JoinSet") || frame.file.ends_with("/join_set.rs")) {
            return false;
        }
        let thread = process.threads.borrow().iter().find(|thread| thread.number == self.wait.thread).cloned();
        thread.and_then(|thread| callers(&thread.backtrace()?)).is_some_and(|now| Some(now) == callers(&then))
    }
}

/// Names the code that has dropped a waker: the innermost line of each package, up to a line of the user.
fn describe_drop(locator: &Locator, stack: &Backtrace) -> Vec<String> {
    const PACKAGES_MAX: usize = 3;
    let frames = runtime::stack_frames(stack);
    let user = (0..frames.len()).find(|at| locator.task(&frames[*at..=*at]).is_some()).unwrap_or(frames.len());
    let package = |frame: &StackFrame| Some(runtime::within_packages(&frame.file)?.split_once('/')?.0.to_owned());
    let mut called: Vec<StackFrame> = frames[..user].to_vec();
    called.retain(|frame| package(frame).is_some_and(|name| !name.starts_with("tumult-")));
    called.dedup_by_key(|frame| package(frame));
    let of_packages = called.chunks(1).take(PACKAGES_MAX).flat_map(|frame| locator.program_frames(frame));
    let of_user = locator.task(&frames).and_then(|(_, lines)| lines.into_iter().next());
    of_packages.chain(of_user).map(|line| format!("  by {line}")).collect()
}

/// Removes the rows that repeat a task: a combinator such as `FuturesUnordered` gives each of its futures another kind of
/// waker, which waits at the same lines as the task.
fn without_inner_wakers(rows: Vec<(ProcessId, WakerKind, ThreadRow)>) -> Vec<(ProcessId, ThreadRow)> {
    let is_of_tokio = |kind| !matches!(kind, WakerKind::Other(_));
    let mut outer = VecMap::new();
    // A combinator stores the waker of its task before it polls its futures.
    for (process, kind, row) in rows.iter().filter(|(_, kind, _)| is_of_tokio(*kind)).chain(&rows) {
        outer.get_or_insert((*process, row.backtrace.clone()), *kind);
    }
    rows.into_iter()
        .filter(|(process, kind, row)| is_of_tokio(*kind) || outer[&(*process, row.backtrace.clone())] == *kind)
        .map(|(process, _, row)| (process, row))
        .collect()
}

/// Notes the use of a waker.
fn note(call: WakerCall) {
    let Some(me) = simulated() else { return };
    interpose::outside(|| {
        let programs = Programs::of(runtime::current());
        let Some(mut awaits) = programs.awaits.as_ref().map(|it| it.borrow_mut()) else { return };
        // SAFETY: the call has not consumed the waker yet.
        let header = (call.kind == WakerKind::TokioTask).then(|| unsafe { Header::of_waker(call.task) });
        if call.function == WakerFunction::Clone { awaits.add(me, call, header) } else { awaits.end(me, call, header) }
    });
}
