//! Finds out what another thread computes: a run that never waits cannot report itself.
//!
//! The thread is interrupted, and captures its own stack. This *must never* change the run.

use std::backtrace::Backtrace;
use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, OnceLock, PoisonError};

use super::{Locator, Run, try_current};
use crate::host::real;

const DEFAULT: (u64, u64) = (5, 60);
/// Interval in milliseconds at which the threads of unmodified programs are checked.
pub(crate) const INTERVAL_MS: u64 = 5;

/// Returns the seconds after which a computation is reported and after which the program is aborted; `None` when
/// disabled.
pub(crate) fn limits() -> Option<(u64, u64)> {
    static LIMITS: OnceLock<Option<(u64, u64)>> = OnceLock::new();
    *LIMITS.get_or_init(|| {
        #[expect(
            clippy::disallowed_methods,
            reason = "the variable makes no difference unless a thread computes forever"
        )]
        let text = std::env::var("TUMULT_WATCHDOG").unwrap_or_default();
        if text == "off" {
            return None;
        }
        let set = text.split_once(',').and_then(|(warn, abort)| Some((warn.parse().ok()?, abort.parse().ok()?)));
        assert!(
            text.is_empty() || set.is_some(),
            "invalid value `{text}` of TUMULT_WATCHDOG: expected two numbers of seconds, such as `5,60`, or `off`"
        );
        Some(set.unwrap_or(DEFAULT))
    })
}

/// Returns the number by which the kernel knows the calling thread.
pub(crate) fn this_thread() -> i32 {
    real::tid()
}

/// Returns the CPU time of a thread now, and the time that it has spent of the last `real_ms`: the CPU time since
/// `before_ms`, because the machine may be busy with other programs, or all of it if the thread waits for something real.
pub(crate) fn spent_ms(kernel_thread: i32, before_ms: u64, real_ms: u64) -> (u64, u64) {
    let (cpu_ms, waits) = real::state_of(kernel_thread);
    (cpu_ms, if waits { real_ms } else { cpu_ms.saturating_sub(before_ms).min(real_ms) })
}

/// Returns the number of polls of the run on this thread; equal numbers mean that the same poll continues. `None` if no
/// process is being polled there, or if the run has unmodified programs.
pub(crate) fn polls(kernel_thread: i32) -> Option<u64> {
    const NONE: u64 = u64::MAX;
    static POLLS: AtomicU64 = AtomicU64::new(NONE);
    // Allocates nothing, because the run continues.
    let tell = || {
        let is_native = |run: &&Run| run.guests.try_borrow().is_ok_and(|guests| guests.is_none());
        let run = try_current().filter(|run| run.is_here() && run.executes.get()).filter(is_native);
        let world = run.and_then(|run| run.world.try_borrow().ok()).filter(|world| world.actor().is_some());
        POLLS.store(world.map_or(NONE, |world| world.polls), Ordering::Relaxed);
        true
    };
    let is_told = real::call_on(kernel_thread, tell);
    Some(POLLS.load(Ordering::Relaxed)).filter(|polls| is_told && *polls != NONE)
}

/// The work of a thread that has computed for a long time.
pub(crate) struct Seen {
    process: String,
    /// The lines of the program, innermost first.
    lines: Vec<String>,
}

/// Returns what the kernel thread computes; `None` if it executes no process of a run, or never leaves libc.
pub(crate) fn look(kernel_thread: i32) -> Option<Seen> {
    // Some instructions have no line, so that the innermost function would be missing.
    const SAMPLES: u32 = 3;
    let resolve = |(process, stack): Sample| Seen { process, lines: Locator::new().program_frames(&stack.to_string()) };
    (0..SAMPLES).map_while(|_| sample(kernel_thread)).map(resolve).max_by_key(|seen| seen.lines.len())
}

/// The name of a process, and the stack of its thread.
type Sample = (String, Backtrace);

fn sample(kernel_thread: i32) -> Option<Sample> {
    // The watchdogs of several jobs may look at the same time.
    static ONE: Mutex<()> = Mutex::new(());
    static TAKEN: Mutex<Option<Sample>> = Mutex::new(None);
    let _one = ONE.lock().unwrap_or_else(PoisonError::into_inner);
    let tell = || here().is_some_and(|sample| TAKEN.try_lock().map(|mut place| *place = Some(sample)).is_ok());
    let is_told = real::call_on(kernel_thread, tell);
    TAKEN.lock().unwrap_or_else(PoisonError::into_inner).take().filter(|_| is_told)
}

fn here() -> Option<Sample> {
    let run = try_current().filter(|run| run.is_here())?;
    // The simulator itself is at work if the world is borrowed.
    let world = run.world.try_borrow().ok()?;
    let process = world.actor().map(|actor| world.processes.get(actor.process).name.to_string())?;
    Some((process, Backtrace::force_capture()))
}

impl fmt::Display for Seen {
    /// Writes the process and the lines of its program, innermost first.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "process `{}` computes at", self.process)?;
        self.lines.iter().try_for_each(|line| write!(f, "\n    {line}"))
    }
}
