//! A forked process. It makes a run, and then exits, or restores its memory and makes the next one.

use std::fs::File;
use std::io::{self, PipeReader, PipeWriter, Write};
use std::os::fd::AsRawFd as _;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicBool, AtomicI32, Ordering};

use super::super::{ReusableThread, boundary};
use super::Run;
use super::baseline::{Baseline, Files, Store};

/// Exit code of a child that panicked, which only a defect of this library can cause.
pub(super) const PANICKED: i32 = 101;
/// Variable that names the files with the coverage counters of instrumented programs. `cargo llvm-cov` sets it.
const COVERAGE_VARIABLE: &str = "LLVM_PROFILE_FILE";
/// Maximum number of runs of a process. Each run pays for restoring the pages that any earlier one has changed.
const RUNS_MAX: u32 = 1_000;

/// Maximum length of a piece of an answer, whose first byte is one of the marks below. It is one page, because each
/// page that is written after a fork is copied.
pub(super) const PIECE_LEN_MAX: usize = 4 << 10;
/// More pieces follow.
pub(super) const MORE_FOLLOWS: u8 = 0;
/// The process exits, because the run cannot be undone or the process has made enough runs.
pub(super) const EXITS_CHANGED: u8 = 1;
/// The process exits, although the run could have been undone.
pub(super) const EXITS_CLEAN: u8 = 2;
/// The process waits for the next order.
pub(super) const AWAITS_ORDER: u8 = 3;
/// The piece is no part of the answer, but the ID of a snapshot or of its copy.
pub(super) const NEW_PROCESS: u8 = 4;

/// The descriptors by which this process receives orders and sends answers.
pub(super) static ORDERS: AtomicI32 = AtomicI32::new(-1);
pub(super) static ANSWERS: AtomicI32 = AtomicI32::new(-1);

/// Whether this process was forked for isolated runs.
pub(super) static IS_CHILD: AtomicBool = AtomicBool::new(false);

/// Whether the parent has announced that it will kill this process, because the run has exceeded its time.
pub(super) static IS_OVERDUE: AtomicBool = AtomicBool::new(false);

/// Returns the signal of that announcement.
pub(super) fn overdue_signal() -> libc::c_int {
    libc::SIGRTMAX() - 1
}

/// Returns the signal with which the parent asks a snapshot for a copy.
pub(super) fn continue_signal() -> libc::c_int {
    libc::SIGRTMAX() - 2
}

extern "C" fn on_overdue(_: libc::c_int) {
    crate::outside(|| IS_OVERDUE.store(true, Ordering::Relaxed));
}

/// Prepares the child: its standard input is empty, its output goes to the parent, and it is killed when the parent
/// ends.
pub(super) fn set_up(parent: u32, nothing: &File, prints: &PipeWriter) {
    IS_CHILD.store(true, Ordering::Relaxed);
    end_with(parent);
    let none = libc::rlimit { rlim_cur: 0, rlim_max: 0 };
    // SAFETY: system calls on open descriptors, and on a struct that lives as long as the call.
    unsafe {
        // No core dumps: a search may crash a thousand times. To get one, run without isolation.
        libc::setrlimit(libc::RLIMIT_CORE, &raw const none);
        libc::signal(overdue_signal(), on_overdue as *const () as libc::sighandler_t);
        libc::dup2(nothing.as_raw_fd(), 0);
        libc::dup2(prints.as_raw_fd(), 1);
        libc::dup2(prints.as_raw_fd(), 2);
    }
}

/// Lets the kernel kill this process when its `parent` ends.
pub(super) fn end_with(parent: u32) {
    // SAFETY: the calls take only numbers.
    unsafe {
        libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL);
        if libc::getppid() as u32 != parent {
            libc::_exit(PANICKED);
        }
    }
}

/// Makes one run or, with a `store` for a baseline, several. Then exits.
pub(super) fn serve_runs(orders: &PipeReader, answers: &File, store: Option<Store>, run: Run<'_>) -> ! {
    ORDERS.store(orders.as_raw_fd(), Ordering::Relaxed);
    ANSWERS.store(answers.as_raw_fd(), Ordering::Relaxed);
    let is_measured = is_measured();
    // Without a baseline too, so that all runs find the same descriptors and addresses.
    let (reusable, files) = (ReusableThread::start(), Files::open());
    let serve = |boundary| {
        let mut baseline = store.filter(|_| !is_measured).and_then(|store| {
            // SAFETY: the parent has one child at a time, and the only other thread is the idle reusable thread.
            unsafe { Baseline::take(store, files.as_ref()?, [boundary, reusable.as_ref()?.boundary()]) }
        });
        for runs in 1.. {
            let mut answer = Answer::new(answers);
            let is_clean = run(reusable.as_ref(), &mut &*orders, &mut answer);
            flush_output();
            let baseline = baseline.as_mut().filter(|_| is_clean && runs < RUNS_MAX);
            let Some(baseline) = baseline.and_then(|baseline| baseline.find_changes().then_some(baseline)) else {
                return answer.finish(if is_clean && store.is_none() { EXITS_CLEAN } else { EXITS_CHANGED });
            };
            answer.finish(AWAITS_ORDER);
            // SAFETY: a clean run has changed no mapping and left no thread, and the reusable thread is idle. The
            // variables of this function refer to nothing that the run has allocated.
            unsafe { baseline.restore() };
        }
    };
    exit(catch_unwind(AssertUnwindSafe(|| boundary::call_below(&serve))).map_or(PANICKED, |()| 0))
}

#[expect(clippy::disallowed_methods, reason = "it only decides how the process ends")]
fn is_measured() -> bool {
    std::env::var_os(COVERAGE_VARIABLE).is_some()
}

/// Exits without destructors, exit handlers or the test harness. Only if coverage is measured, the exit handlers run: one of
/// them writes the counters to a file.
pub(super) fn exit(code: i32) -> ! {
    flush_output();
    // SAFETY: the calls end the process.
    unsafe {
        if is_measured() {
            libc::exit(code);
        }
        libc::_exit(code)
    }
}

/// Writes the buffered output of Rust and C.
fn flush_output() {
    let _ = io::stdout().flush();
    // SAFETY: `fflush` of null writes out all streams.
    unsafe { libc::fflush(std::ptr::null_mut()) };
}

/// Sends the answer to an order in pieces.
pub(super) struct Answer<'a> {
    to: &'a File,
    piece: [u8; PIECE_LEN_MAX],
    len: usize,
}

impl<'a> Answer<'a> {
    pub(super) const fn new(to: &'a File) -> Self {
        Self { to, piece: [MORE_FOLLOWS; PIECE_LEN_MAX], len: 1 }
    }

    pub(super) fn finish(&mut self, mark: u8) {
        self.piece[0] = mark;
        self.flush().expect("failed to send the outcome of the run");
    }
}

impl Write for Answer<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.len == PIECE_LEN_MAX {
            self.flush()?;
        }
        let written = (&mut self.piece[self.len..]).write(bytes)?;
        self.len += written;
        Ok(written)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.to.write_all(&self.piece[..std::mem::replace(&mut self.len, 1)])
    }
}
