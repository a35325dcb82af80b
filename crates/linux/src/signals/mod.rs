//! Signals of a hosted process: actions, masks and delivery.
//!
//! A signal is delivered on a thread of the process that does not block it, preferably the main thread, when that
//! thread next waits or is resumed. A signal that a thread sends to itself is delivered before the call returns. The
//! handler runs as ordinary code of the program. As on Linux, an interrupted wait continues or fails with EINTR; sleeps
//! and locks always continue.
//!
//! The handler of a remote process cannot be called. Its signal is *caught*: that ends the wait of the thread, and the
//! proxy starts the handler when the call has returned.

pub(crate) mod input;
mod origin;
pub(crate) mod timers;

use std::cell::{Cell, RefCell};
use std::ffi::{c_int, c_void};
use std::mem::{MaybeUninit, transmute};

use libc::ucontext_t;

use super::calls::ANSWERS;
use super::family::INIT;
use super::process::Process;
use super::termination;
use super::thread::Thread;
use tumult_interpose::{errno, hosting};
use tumult_kernel::task::{Waiter, Waiters};
use tumult_runtime::runtime;

pub use origin::SignalInfo;
pub(crate) use origin::{Origin, name};

/// The highest signal number.
pub(super) const LAST: c_int = 64;
/// The lowest real-time signal.
const FIRST_REAL_TIME: c_int = 32;
/// Signals that can be neither handled nor blocked.
pub(super) const UNSTOPPABLE: u64 = bit(libc::SIGKILL) | bit(libc::SIGSTOP);
/// Signals that are ignored by default.
const IGNORED_BY_DEFAULT: u64 = bit(libc::SIGCHLD) | bit(libc::SIGURG) | bit(libc::SIGWINCH) | bit(libc::SIGCONT);
/// Signals that stop a process by default.
const STOPPING: u64 = bit(libc::SIGSTOP) | bit(libc::SIGTSTP) | bit(libc::SIGTTIN) | bit(libc::SIGTTOU);

/// Returns the bit of a signal in a mask.
pub(super) const fn bit(signal: c_int) -> u64 {
    1 << (signal - 1)
}

/// The action of a process for a signal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Action {
    /// The address of the handler, or `SIG_DFL` or `SIG_IGN`.
    pub(super) handler: usize,
    pub(super) flags: c_int,
    /// Additional signals that are blocked while the handler runs.
    pub(super) mask: u64,
}

pub(super) const DEFAULT: Action = Action { handler: libc::SIG_DFL, flags: 0, mask: 0 };

/// Signals that were sent and not delivered yet. Only a real-time signal can be pending several times.
#[derive(Debug, Default)]
struct Pending {
    set: Cell<u64>,
    origins: RefCell<Vec<(c_int, Origin)>>,
}

impl Pending {
    fn add(&self, signal: c_int, origin: Origin) {
        let mut origins = self.origins.borrow_mut();
        let is_same_timer =
            |other: &Origin| origin.code == libc::SI_TIMER && (other.code, other.id) == (origin.code, origin.id);
        if !origins
            .iter()
            .any(|(number, other)| *number == signal && (signal < FIRST_REAL_TIME || is_same_timer(other)))
        {
            self.set.set(self.set.get() | bit(signal));
            origins.push((signal, origin));
        }
    }

    fn take(&self, signal: c_int) -> Option<Origin> {
        let mut origins = self.origins.borrow_mut();
        let (_, origin) = origins.extract_if(.., |(other, _)| *other == signal).next()?;
        if origins.iter().all(|(other, _)| *other != signal) {
            self.set.set(self.set.get() & !bit(signal));
        }
        Some(origin)
    }
}

/// The signal state of one process.
#[derive(Debug)]
pub(super) struct Signals {
    actions: RefCell<[Action; LAST as usize]>,
    pending: Pending,
    /// The waiters of its signalfds.
    watchers: RefCell<Waiters>,
}

impl Signals {
    pub(super) fn new(is_remote: bool) -> Self {
        let actions = RefCell::new([DEFAULT; LAST as usize]);
        let signals = Self { actions, pending: Pending::default(), watchers: RefCell::default() };
        if !is_remote {
            // std ignores SIGPIPE in every program: a write to a pipe without a reader only returns an error.
            signals.set(libc::SIGPIPE, Action { handler: libc::SIG_IGN, ..DEFAULT });
        }
        signals
    }

    pub(super) fn inherit(&self, parent: &Self) {
        self.actions.replace(*parent.actions.borrow());
    }

    /// Removes the handlers of a program that is replaced. Ignored signals stay ignored.
    pub(super) fn reset_handlers(&self) {
        for action in &mut *self.actions.borrow_mut() {
            *action = Action {
                handler: if action.handler == libc::SIG_IGN { libc::SIG_IGN } else { libc::SIG_DFL },
                ..DEFAULT
            };
        }
    }

    /// Registers a waiter that is woken when the process or one of its threads gets a signal.
    pub(super) fn watch(&self, waiter: Waiter) {
        self.watchers.borrow_mut().add(waiter);
    }

    fn wake_watchers(&self) {
        runtime::with(|w| self.watchers.borrow_mut().wake(|waiter| w.core.wake(waiter)));
    }

    pub(super) fn action(&self, signal: c_int) -> Action {
        self.actions.borrow()[signal as usize - 1]
    }

    pub(super) fn set(&self, signal: c_int, action: Action) {
        self.actions.borrow_mut()[signal as usize - 1] = action;
    }
}

/// The signal state of one thread.
#[derive(Debug, Default)]
pub(super) struct ThreadSignals {
    mask: Cell<u64>,
    pending: Pending,
    /// The signals that the thread waits for in `sigwait`.
    awaited: Cell<u64>,
    /// Number of handlers that have run on this thread, and of those among them without `SA_RESTART`.
    handled: Cell<u64>,
    interrupting: Cell<u64>,
    /// The signal whose handler the proxy must start, with its action and its origin.
    pub(super) caught: Cell<Option<(c_int, Action, Origin)>>,
    /// Whether that signal has interrupted a call that `SA_RESTART` repeats.
    pub(super) is_restartable: Cell<bool>,
    /// Whether the thread of a remote process must end when its call has returned.
    is_dismissed: Cell<bool>,
}

impl ThreadSignals {
    /// Creates the state of a new thread with its parent's mask and no pending signals.
    pub(super) fn inherit(mask: u64) -> Self {
        Self { mask: Cell::new(mask), ..Self::default() }
    }

    pub(super) fn mask(&self) -> u64 {
        self.mask.get()
    }

    pub(super) fn is_dismissed(&self) -> bool {
        self.is_dismissed.get()
    }

    /// Returns how often a wait on this thread has been interrupted: by any handler, or only by one without
    /// `SA_RESTART`.
    pub(super) fn interruptions(&self, by_any: bool) -> u64 {
        if by_any { self.handled.get() } else { self.interrupting.get() }
    }
}

/// Sets the thread's signal mask and delivers the pending signals that it unblocks.
pub(super) fn set_mask(me: &Thread, mask: u64) {
    me.signals.mask.set(mask & !UNSTOPPABLE);
    deliver(me);
}

/// Returns the pending signals of the thread and its process.
pub(super) fn pending(me: &Thread) -> u64 {
    me.signals.pending.set.get() | me.process.signals.pending.set.get()
}

/// Runs `f` with a temporary signal mask, if one is given.
pub(super) fn with_mask<R>(me: &Thread, mask: Option<u64>, f: impl FnOnce() -> R) -> R {
    let Some(mask) = mask else { return f() };
    let before = me.signals.mask.replace(mask & !UNSTOPPABLE);
    let result = f();
    set_mask(me, before);
    result
}

/// Sends a signal to a process of the machine. If that is the sender's own, the sender gets it unless it blocks it.
pub(super) fn send(me: &Thread, to: &Process, signal: c_int, origin: Origin) {
    add(to, &to.signals.pending, signal, origin);
    deliver(me);
    wake_receiver(to, Some(me));
}

/// Sends a signal to one thread.
pub(super) fn send_to(me: &Thread, to: &Thread, signal: c_int, call: &'static str) {
    queue_to(me, to, signal, Origin { code: libc::SI_TKILL, ..Origin::of_user(&me.process, call) });
}

/// Behaves like [`send_to`], with any origin.
pub(super) fn queue_to(me: &Thread, to: &Thread, signal: c_int, origin: Origin) {
    if std::ptr::eq(me, to) {
        add(&me.process, &me.signals.pending, signal, origin);
        deliver(me);
    } else {
        post_to(to, signal, origin);
    }
}

/// Sends a signal to a process, from outside of it.
pub(super) fn post(to: &Process, signal: c_int, origin: Origin) {
    add(to, &to.signals.pending, signal, origin);
    wake_receiver(to, None);
}

/// Sends a signal to a thread, from outside of it.
fn post_to(to: &Thread, signal: c_int, origin: Origin) {
    add(&to.process, &to.signals.pending, signal, origin);
    to.wake();
}

fn add(process: &Process, pending: &Pending, signal: c_int, origin: Origin) {
    if signal == libc::SIGCONT {
        process.signals.pending.take(libc::SIGSTOP);
        process.resume();
    }
    pending.add(signal, origin);
    process.signals.wake_watchers();
}

/// Wakes a thread that accepts a pending signal of the process, other than the running one.
fn wake_receiver(process: &Process, running: Option<&Thread>) {
    let pending = process.signals.pending.set.get();
    if pending == 0 {
        return;
    }
    let threads = process.threads.borrow();
    let is_other = |t: &Thread| t.is_living() && running.is_none_or(|me| !std::ptr::eq(me, t));
    // Threads that cannot take the signal yet would pass it to each other without end, at one instant.
    let takes = |t: &Thread| pending & accepted(t, !t.signals.mask.get() | t.signals.awaited.get()) != 0;
    if let Some(other) = threads.iter().find(|t| is_other(t) && takes(t)) {
        other.wake();
    }
}

/// Makes the thread of a remote process end: its wait is interrupted, and it gets no more signals.
pub(super) fn dismiss(thread: &Thread) {
    thread.signals.is_dismissed.set(true);
    thread.wake();
    // It may have been woken for a signal of the process.
    wake_receiver(&thread.process, None);
}

/// Receives signals that the simulation has sent. The first thread of the machine is woken for them.
#[cold]
fn receive_from_simulation(me: &Thread) {
    let sent = runtime::with(|w| {
        let process = w.processes.get_mut(me.process.id);
        let sent = process.signals & !process.awaits_signals;
        process.signals &= !sent;
        sent
    });
    for signal in (1..=LAST).filter(|signal| sent & bit(*signal) != 0) {
        add(&me.process, &me.process.signals.pending, signal, Origin::outside_of(me.machine()));
    }
    watch(me);
}

/// Registers the first thread to be woken when the simulation sends a signal.
pub(super) fn watch(me: &Thread) {
    let waiter = me.waiter();
    runtime::with(|w| {
        let waiting = &mut w.processes.get_mut(me.process.id).waits_for_end;
        if !waiting.iter().any(|other| other.same(&waiter)) {
            waiting.push(waiter);
        }
    });
}

/// Delivers the pending signals of a thread that was just resumed.
#[inline]
pub(super) fn on_resume(me: &Thread) {
    if me.is_first() && runtime::with(|w| w.processes.get(me.process.id).signals != 0) {
        receive_from_simulation(me);
    }
    me.process.timers.check_cpu_time(&me.process);
    if pending(me) != 0 {
        deliver(me);
        wake_receiver(&me.process, Some(me));
    }
}

/// Delivers the signals that are due. Returns whether the thread belongs to a remote process and must stop waiting, because
/// it has caught a signal or was dismissed.
#[inline]
pub(super) fn has_caught(me: &Thread) -> bool {
    if pending(me) != 0 {
        deliver(me);
    }
    me.process.remote.is_some() && (me.signals.caught.get().is_some() || me.signals.is_dismissed())
}

/// Behaves like [`has_caught`], for a call that then fails with EINTR, and that `SA_RESTART` may repeat.
#[inline]
pub(super) fn interrupts_call(me: &Thread, is_restartable: bool) -> bool {
    let interrupts = has_caught(me);
    if interrupts {
        me.signals.is_restartable.set(is_restartable);
    }
    interrupts
}

#[cold]
fn deliver(me: &Thread) {
    // The loop is bounded: each round removes one signal. A handler that sends more signals is a loop of the program
    // itself.
    while !me.signals.is_dismissed() {
        let unblocked = !me.signals.mask.get() & !me.signals.awaited.get();
        let Some((signal, origin)) = take_first(me, accepted(me, unblocked)) else { return };
        perform_action(me, signal, origin);
    }
}

/// Returns the signals of `set` that a thread can take now. It looks again when it enters its handler, or is continued.
fn accepted(thread: &Thread, set: u64) -> u64 {
    let must_wait = thread.signals.caught.get().is_some() || thread.process.family.is_stopped();
    if must_wait { bit(libc::SIGKILL) } else { set }
}

/// Removes the pending signal of `set` that has the lowest number.
pub(super) fn take_first(me: &Thread, set: u64) -> Option<(c_int, Origin)> {
    let signal = Some(pending(me) & set).filter(|due| *due != 0)?.trailing_zeros() as c_int + 1;
    Some((signal, me.signals.pending.take(signal).or_else(|| me.process.signals.pending.take(signal))?))
}

/// Takes one pending signal of `set`; if there is none, records that the thread waits for `set`.
pub(super) fn accept(me: &Thread, set: u64) -> Option<(c_int, Origin)> {
    let taken = take_first(me, set & !UNSTOPPABLE);
    me.signals.awaited.set(if taken.is_none() { set & !UNSTOPPABLE } else { 0 });
    taken
}

/// Ends the thread's wait in `sigwait`.
pub(super) fn stop_accepting(me: &Thread) {
    me.signals.awaited.set(0);
}

fn perform_action(me: &Thread, signal: c_int, origin: Origin) {
    let action = match me.process.signals.action(signal) {
        DEFAULT => me.process.inherited_action(signal).unwrap_or(DEFAULT),
        action => action,
    };
    if me.process.is_first() && matches!(action.handler, libc::SIG_IGN | libc::SIG_DFL) {
        runtime::with(|world| world.processes.get_mut(me.process.id).unhandled_signals |= bit(signal));
    }
    match action.handler {
        libc::SIG_IGN => {}
        libc::SIG_DFL if bit(signal) & IGNORED_BY_DEFAULT != 0 => {}
        libc::SIG_DFL if me.process.pid() == INIT && !reaches_init(signal, origin) => {}
        libc::SIG_DFL if bit(signal) & STOPPING != 0 && me.process.remote.is_some() => me.process.stop(signal),
        libc::SIG_DFL if bit(signal) & STOPPING != 0 => {
            super::calls::refuse(me, &format!("default action at {}, which stops a process", name(signal)))
        }
        libc::SIG_DFL => {
            if !origin.call.is_empty() {
                crate::inspection::note_end(me, signal);
            }
            if !me.process.is_first() {
                return me.process.begin_end(signal);
            }
            me.process.remote.iter().for_each(|remote| remote.record_end(signal));
            match origin.call {
                "" => termination::killed(me),
                by => termination::abort(me, &format!("{by}({})", name(signal))),
            }
        }
        _ if me.process.remote.is_some() => me.signals.caught.set(Some((signal, action, origin))),
        _ => handle(me, signal, action, origin),
    }
}

/// Returns whether a signal without a handler has its default action in PID 1.
///
/// Linux ignores the signal of `abort` too, so libc then provokes a segfault. Reports and verdicts need the real reason.
fn reaches_init(signal: c_int, origin: Origin) -> bool {
    let is_from_outside = origin.call.is_empty();
    is_from_outside && bit(signal) & UNSTOPPABLE != 0 || signal == libc::SIGABRT && origin.code == libc::SI_TKILL
}

fn handle(me: &Thread, signal: c_int, action: Action, origin: Origin) {
    let of = &me.signals;
    let itself = if action.flags & libc::SA_NODEFER == 0 { bit(signal) } else { 0 };
    let before = of.mask.replace((of.mask.get() | action.mask | itself) & !UNSTOPPABLE);
    if action.flags & libc::SA_RESETHAND != 0 {
        me.process.signals.set(signal, DEFAULT);
    }
    let number = errno::get();
    hosting::enter(&ANSWERS);
    // SAFETY: the program has registered this address as a handler of this kind.
    unsafe { call(signal, action, origin) };
    hosting::leave();
    errno::set(number);
    of.mask.set(before);
    of.handled.set(of.handled.get() + 1);
    if action.flags & libc::SA_RESTART == 0 {
        of.interrupting.set(of.interrupting.get() + 1);
    }
}

/// # Safety
/// `action.handler` must be the address of a handler.
unsafe fn call(signal: c_int, action: Action, origin: Origin) {
    if action.flags & libc::SA_SIGINFO == 0 {
        // SAFETY: without `SA_SIGINFO`, a handler takes only the number.
        return unsafe { transmute::<usize, extern "C" fn(c_int)>(action.handler)(signal) };
    }
    let (mut info, mut machine) = (origin.info(signal), MaybeUninit::<ucontext_t>::zeroed());
    // SAFETY: with `SA_SIGINFO`, a handler takes these three arguments, and both structures outlive the call.
    unsafe {
        let handler = transmute::<usize, extern "C" fn(c_int, *mut SignalInfo, *mut c_void)>(action.handler);
        handler(signal, &raw mut info, (&raw mut machine).cast());
    }
}
