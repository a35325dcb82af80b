//! Panics inside a run are caught and become its result. The panic hook stores their messages.

use std::any::Any;
use std::cell::RefCell;
use std::panic::PanicHookInfo;

use super::hook::Hook;
use super::{Moment, Run, within_packages};
use tumult_base::judge::Obligation;
use tumult_kernel::task::TaskId;
use tumult_kernel::trace::{Log, LogInternals as _, Mark};

/// The message and the location of a caught panic.
#[derive(Clone, Debug)]
pub struct Caught {
    /// The message of the panic.
    pub message: String,
    /// The place at which it was raised.
    pub site: String,
}

/// The ends of panic messages that only pass on the panic of another thread: `unwrap` on its payload or on a lock that it
/// has poisoned, and the end of its scope.
const CONSEQUENCES: [&str; 3] = ["Any { .. }", "PoisonError { .. }", "a scoped thread panicked"];

/// The part that is common to the panic messages with which tokio rejects calls outside its runtime.
const NO_TOKIO: &str = "must be called from the context of a Tokio";
/// The fix, which is appended to such a message.
const USE_TOKIO: &str = "; this task runs on the executor of the simulation: for code that uses tokio, declare the \
                         process with `tumult_sim::process::tokio(|| async { … })`, and start its tasks with \
                         `tokio::spawn`";

/// Maximum number of stored panics. Panics do not nest deeper than this.
const CAUGHT_MAX: usize = 16;

thread_local! {
    /// The stored panics, the latest last. A panic that is caught during the unwinding of another is taken before it.
    /// Panics that user code catches are never taken, so the list is bounded.
    static CAUGHT: RefCell<Vec<Caught>> = const { RefCell::new(Vec::new()) };
}

/// Handles a panic on a thread that is in a run.
pub(super) fn on_panic(run: &Run, info: &PanicHookInfo<'_>, before: &Hook) {
    let is_native = !tumult_interpose::is_hosting();
    // Calls of libc in this closure are not those of the simulated program.
    tumult_interpose::outside(|| {
        if !run.is_in_search.get() {
            before(info);
        }
        let mut said = text(info.payload()).unwrap_or("a payload that is no text").to_owned();
        if is_native && said.contains(NO_TOKIO) {
            said.push_str(USE_TOKIO);
        }
        let site = info.location().map_or_else(String::new, |l| format!("{}:{}", l.file(), l.line()));
        run.stop_if(|moment| {
            let Moment::Panic { after, line } = moment else { return false };
            let is_due = run.world.try_borrow().ok().is_none_or(|world| world.core.trace.events() >= after);
            is_due && info.location().is_some_and(|place| place.line() == line)
        });
        log(run, &said, &site);
        if !is_native {
            warn(run, &said, &site);
        }
        note(run, said, site);
    });
}

/// Adds a panic to the log of the run. If the program catches it, as tokio does for its tasks, nothing else shows it.
fn log(run: &Run, text: &str, site: &str) {
    if run.is_listening()
        && run.executes.get()
        && !run.is_inert()
        && let Ok(mut world) = run.world.try_borrow_mut()
        && let Some(actor) = world.actor()
    {
        let (at, process, task) = (world.now(), Some(actor.process.0), actor.task.map(TaskId::index));
        let (level, target, mark) = (tracing::Level::ERROR, Log::PANIC, Mark::Event);
        world.core.trace.log(&Log { at, after: 0, process, task, level, target, text, site, mark });
    }
}

/// Records the panic of an unmodified program. If the run passes, a thread or a runtime has caught it, perhaps for nobody.
/// On the main thread and outside a task, only the program itself can catch it.
fn warn(run: &Run, text: &str, site: &str) {
    if let Ok(world) = run.world.try_borrow()
        && let Some(process) = world.living_actor().map(|id| world.processes.get(id)).filter(|it| !it.survives_panic)
        && (may_be_in_task() || world.actor().is_none_or(|actor| actor.task != process.main))
    {
        let (place, first_line) = (within_packages(site).unwrap_or(site), text.lines().next().unwrap_or_default());
        let why = || format!("{} panicked at {place}, and continued: {first_line}", process.name);
        run.with_ledger(|ledger| ledger.miss(Obligation::Task, &[&process.name, place].join(" "), &why));
    }
}

/// Returns whether the calling thread may be polling a task of tokio.
fn may_be_in_task() -> bool {
    #[cfg(feature = "tokio")]
    return tokio::task::try_id().is_some();
    #[cfg(not(feature = "tokio"))]
    true
}

/// Stores the message of a panic for the code that catches it.
fn note(run: &Run, mut message: String, site: String) {
    let process = run.world.try_borrow().ok().and_then(|world| world.actor().map(|actor| actor.process));
    if !CONSEQUENCES.iter().any(|end| message.ends_with(end)) {
        let place = within_packages(&site).unwrap_or(&site);
        let said = if site.is_empty() { message.clone() } else { format!("{message} ({place})") };
        run.last_panic.replace(Some((process, said)));
    } else if let Some((by, said)) = &*run.last_panic.borrow()
        && *by == process
    {
        let subject = if message.ends_with("panicked") { "" } else { ", of a thread that panicked" };
        message = format!("{message}{subject}: {said}");
    }
    CAUGHT.with_borrow_mut(|said| {
        if said.len() == CAUGHT_MAX {
            said.remove(0);
        }
        said.push(Caught { message, site });
    });
}

/// Returns the text of a payload, if it is a string like those of `panic!`.
fn text(payload: &(dyn Any + Send)) -> Option<&str> {
    payload.downcast_ref::<&str>().copied().or_else(|| payload.downcast_ref::<String>().map(String::as_str))
}

/// Returns the panic that was just caught on this thread.
pub fn take() -> Caught {
    let nothing = || Caught { message: "(no message)".into(), site: String::new() };
    CAUGHT.with_borrow_mut(Vec::pop).unwrap_or_else(nothing)
}

/// Stores a panic that was caught on another thread and is raised again on this one, so that [`take`] returns it.
pub fn repeat(caught: Caught) {
    CAUGHT.with_borrow_mut(|said| said.push(caught));
}

/// Returns the message of the panic that is unwinding on this thread.
pub fn message() -> String {
    CAUGHT.with_borrow(|said| said.last().map_or_else(String::new, |caught| caught.message.clone()))
}
