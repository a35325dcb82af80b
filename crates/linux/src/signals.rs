//! Signals of a hosted process: actions, masks and delivery.
//!
//! A signal is delivered on a thread of the process that does not block it, preferably the main thread, when that
//! thread next waits or is resumed. A signal that a thread sends to itself is delivered before the call returns. The
//! handler runs as ordinary code of the program. As on Linux, an interrupted wait continues or fails with EINTR; sleeps
//! and locks always continue.
//!
//! The handler of a remote process cannot be called. Its signal is *caught*: that ends the wait of the thread, and the
//! proxy starts the handler when the call has returned.

use std::cell::{Cell, RefCell};
use std::ffi::{c_int, c_void};
use std::mem::{MaybeUninit, transmute};

use libc::{siginfo_t, ucontext_t};

use super::calls::ANSWERS;
use super::termination;
use super::thread::Thread;
use tumult_interpose::{errno, hosting};
use tumult_runtime::runtime;

/// The highest signal number.
pub(super) const LAST: c_int = 64;
/// Signals that can be neither handled nor blocked.
const UNSTOPPABLE: u64 = bit(libc::SIGKILL) | bit(libc::SIGSTOP);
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

/// The signal state of one incarnation.
#[derive(Debug)]
pub(super) struct Signals {
    actions: RefCell<[Action; LAST as usize]>,
    /// Signals that were sent to the process and not delivered yet.
    pending: Cell<u64>,
    /// The call that sent the last signal, for reports.
    sent_by: Cell<&'static str>,
}

impl Default for Signals {
    fn default() -> Self {
        let signals =
            Self { actions: RefCell::new([DEFAULT; LAST as usize]), pending: Cell::new(0), sent_by: Cell::new("") };
        // std ignores SIGPIPE in every program: a write to a pipe without a reader only returns an error.
        signals.set(libc::SIGPIPE, Action { handler: libc::SIG_IGN, ..DEFAULT });
        signals
    }
}

impl Signals {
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
    pending: Cell<u64>,
    /// The signals that the thread waits for in `sigwait`.
    awaited: Cell<u64>,
    /// Number of handlers that have run on this thread, and of those among them without `SA_RESTART`.
    handled: Cell<u64>,
    interrupting: Cell<u64>,
    /// The signal whose handler the proxy must start, with its action.
    pub(super) caught: Cell<Option<(c_int, Action)>>,
    /// Whether that signal has interrupted a call that `SA_RESTART` repeats.
    pub(super) is_restartable: Cell<bool>,
}

impl ThreadSignals {
    /// Creates the state of a new thread with its parent's mask and no pending signals.
    pub(super) fn inherit(mask: u64) -> Self {
        Self { mask: Cell::new(mask), ..Self::default() }
    }

    pub(super) fn mask(&self) -> u64 {
        self.mask.get()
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
    me.signals.pending.get() | me.process.signals.pending.get()
}

/// Runs `f` with a temporary signal mask, if one is given.
pub(super) fn with_mask<R>(me: &Thread, mask: Option<u64>, f: impl FnOnce() -> R) -> R {
    let Some(mask) = mask else { return f() };
    let before = me.signals.mask.replace(mask & !UNSTOPPABLE);
    let result = f();
    set_mask(me, before);
    result
}

/// Sends a signal to the process, from one of its threads.
pub(super) fn send(me: &Thread, signal: c_int, by: &'static str) {
    let all = &me.process.signals;
    all.pending.set(all.pending.get() | bit(signal));
    all.sent_by.set(by);
    deliver(me);
    wake_other_receiver(me);
}

/// Sends a signal to one thread of the process.
pub(super) fn send_to(me: &Thread, to: &Thread, signal: c_int, by: &'static str) {
    to.signals.pending.set(to.signals.pending.get() | bit(signal));
    me.process.signals.sent_by.set(by);
    if to.number == me.number {
        deliver(me);
    } else {
        to.wake();
    }
}

/// Wakes another thread that accepts a signal which this one blocks.
fn wake_other_receiver(me: &Thread) {
    let pending = me.process.signals.pending.get();
    if pending == 0 {
        return;
    }
    let threads = me.process.threads.borrow();
    let takes = |t: &Thread| pending & (!t.signals.mask.get() | t.signals.awaited.get()) != 0;
    if let Some(other) = threads.iter().find(|t| t.number != me.number && takes(t)) {
        other.wake();
    }
}

/// Receives signals that the simulation has sent. The main thread is woken for them.
#[cold]
fn receive_from_simulation(me: &Thread) {
    let sent = runtime::with(|w| {
        let process = w.processes.get_mut(me.process.id);
        let sent = process.signals & !process.awaits_signals;
        process.signals &= !sent;
        sent
    });
    let all = &me.process.signals;
    all.pending.set(all.pending.get() | sent);
    all.sent_by.set("");
    watch(me);
}

/// Registers the main thread to be woken when the simulation sends a signal.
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
    if me.number == 0 && runtime::with(|w| w.processes.get(me.process.id).signals != 0) {
        receive_from_simulation(me);
    }
    if pending(me) != 0 {
        deliver(me);
        wake_other_receiver(me);
    }
}

/// Returns whether the thread of a remote process has caught a signal, so that it must stop waiting.
#[inline]
pub(super) fn has_caught(me: &Thread) -> bool {
    me.process.remote.is_some() && {
        deliver(me);
        me.signals.caught.get().is_some()
    }
}

#[cold]
fn deliver(me: &Thread) {
    // The loop is bounded: each round removes one signal. A handler that sends more signals is a loop of the program
    // itself.
    loop {
        let due = pending(me) & !me.signals.mask.get() & !me.signals.awaited.get();
        if due == 0 || me.signals.caught.get().is_some() {
            return;
        }
        let signal = due.trailing_zeros() as c_int + 1;
        take(me, signal);
        perform_action(me, signal);
    }
}

/// Removes a signal from the pending ones.
fn take(me: &Thread, signal: c_int) {
    let own = me.signals.pending.get();
    if own & bit(signal) != 0 {
        me.signals.pending.set(own & !bit(signal));
    } else {
        let all = &me.process.signals.pending;
        all.set(all.get() & !bit(signal));
    }
}

/// Takes one pending signal of `set`; if there is none, records that the thread waits for `set`.
pub(super) fn accept(me: &Thread, set: u64) -> Option<c_int> {
    let due = pending(me) & set;
    me.signals.awaited.set(if due == 0 { set } else { 0 });
    (due != 0).then(|| {
        let signal = due.trailing_zeros() as c_int + 1;
        take(me, signal);
        signal
    })
}

/// Ends the thread's wait in `sigwait`.
pub(super) fn stop_accepting(me: &Thread) {
    me.signals.awaited.set(0);
}

fn perform_action(me: &Thread, signal: c_int) {
    let action = match me.process.signals.action(signal) {
        DEFAULT => me.process.inherited_action(signal).unwrap_or(DEFAULT),
        action => action,
    };
    match action.handler {
        libc::SIG_IGN => {}
        libc::SIG_DFL if bit(signal) & IGNORED_BY_DEFAULT != 0 => {}
        libc::SIG_DFL if bit(signal) & STOPPING != 0 => {
            super::calls::refuse(me, &format!("default action at {}, which stops a process", name(signal)))
        }
        libc::SIG_DFL => {
            me.process.remote.iter().for_each(|remote| remote.record_end(signal));
            match me.process.signals.sent_by.get() {
                "" => termination::killed(me),
                by => termination::abort(me, &format!("{by}({})", name(signal))),
            }
        }
        _ if me.process.remote.is_some() => me.signals.caught.set(Some((signal, action))),
        _ => handle(me, signal, action),
    }
}

fn handle(me: &Thread, signal: c_int, action: Action) {
    let of = &me.signals;
    let itself = if action.flags & libc::SA_NODEFER == 0 { bit(signal) } else { 0 };
    let before = of.mask.replace((of.mask.get() | action.mask | itself) & !UNSTOPPABLE);
    if action.flags & libc::SA_RESETHAND != 0 {
        me.process.signals.set(signal, DEFAULT);
    }
    let number = errno::get();
    hosting::enter(&ANSWERS);
    // SAFETY: the program has registered this address as a handler of this kind.
    unsafe { call(signal, action, me.process.pid()) };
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
unsafe fn call(signal: c_int, action: Action, pid: c_int) {
    if action.flags & libc::SA_SIGINFO == 0 {
        // SAFETY: without `SA_SIGINFO`, a handler takes only the number.
        return unsafe { transmute::<usize, extern "C" fn(c_int)>(action.handler)(signal) };
    }
    // SAFETY: all zero bits are a valid value of both types.
    let (mut info, mut machine) = unsafe {
        (MaybeUninit::<siginfo_t>::zeroed().assume_init(), MaybeUninit::<ucontext_t>::zeroed().assume_init())
    };
    info.si_signo = signal;
    // SAFETY: the sender's process ID follows three numbers and padding to a word.
    unsafe { (&raw mut info).cast::<c_int>().add(4).write(pid) };
    // SAFETY: with `SA_SIGINFO`, a handler takes these three arguments, and both structures outlive the call.
    unsafe {
        let handler = transmute::<usize, extern "C" fn(c_int, *mut siginfo_t, *mut c_void)>(action.handler);
        handler(signal, &raw mut info, (&raw mut machine).cast());
    }
}

/// Returns the name of a signal.
pub(super) fn name(signal: c_int) -> String {
    let known = match signal {
        libc::SIGHUP => "SIGHUP",
        libc::SIGINT => "SIGINT",
        libc::SIGQUIT => "SIGQUIT",
        libc::SIGILL => "SIGILL",
        libc::SIGTRAP => "SIGTRAP",
        libc::SIGABRT => "SIGABRT",
        libc::SIGBUS => "SIGBUS",
        libc::SIGFPE => "SIGFPE",
        libc::SIGKILL => "SIGKILL",
        libc::SIGUSR1 => "SIGUSR1",
        libc::SIGSEGV => "SIGSEGV",
        libc::SIGUSR2 => "SIGUSR2",
        libc::SIGPIPE => "SIGPIPE",
        libc::SIGALRM => "SIGALRM",
        libc::SIGTERM => "SIGTERM",
        libc::SIGSTOP => "SIGSTOP",
        libc::SIGTSTP => "SIGTSTP",
        _ => return format!("signal {signal}"),
    };
    known.to_owned()
}
