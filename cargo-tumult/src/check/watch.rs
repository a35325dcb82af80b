//! Runs a check on a thread of its own, shows its progress, and ends it at the limits of time and memory.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};
use std::{fs, thread};

use indicatif::ProgressBar;
use tumult_check::checker::{Checker, Judgement, Verdict};
use tumult_check::history::ReadError;
use tumult_check::linearizability::Monitor;
use tumult_check::printable;

/// Time between two looks at a check.
const INTERVAL: Duration = Duration::from_millis(20);

/// Time after which a check shows its progress.
const QUIET: Duration = Duration::from_millis(500);

/// Time that a check has to end after it was asked to.
const GRACE: Duration = Duration::from_secs(2);

/// The limits of the check of one history.
#[derive(Clone, Copy, Debug)]
pub(super) struct Bounds {
    pub(super) time: Duration,
    pub(super) bytes: u64,
}

/// The way in which a check ended.
pub(super) enum End {
    Judged(Judgement),
    Refused(ReadError),
    /// The check ended at a limit, which the text describes.
    Stopped(String),
    /// The check is beyond a limit and still runs, so no further check can keep to the limits.
    Abandoned(String),
}

/// The state that a check shares with the thread that watches it.
#[derive(Default)]
struct Shared {
    stop: AtomicBool,
    decided: AtomicUsize,
    keys: AtomicUsize,
    /// The beginning of the result's text, once a violation is certain.
    verdict: OnceLock<String>,
}

impl Monitor for Shared {
    fn should_stop(&self) -> bool {
        self.stop.load(Relaxed)
    }

    fn progress(&self, decided: usize, keys: usize) {
        self.decided.store(decided, Relaxed);
        self.keys.store(keys, Relaxed);
    }

    fn violation_found(&self, key: Option<&str>) {
        let place = key.filter(|key| !key.is_empty()).map(|key| format!(" at key `{}`", printable(key)));
        self.verdict.get_or_init(|| format!("not linearizable{}", place.unwrap_or_default()));
    }
}

/// Checks `text`. Calls `announce` with the beginning of the result if a violation is certain before it is explained.
pub(super) fn run(checker: &Checker, text: String, name: &str, bounds: Bounds, mut announce: impl FnMut(&str)) -> End {
    let shared = Arc::new(Shared::default());
    let (sender, results) = mpsc::channel();
    // Memory that an earlier check has freed may still count as resident.
    let bytes_max = bounds.bytes.max(resident_bytes() + bounds.bytes / 8);
    let (checker, monitor) = (checker.clone(), Arc::clone(&shared));
    thread::spawn(move || sender.send(checker.check(&text, &*monitor)));

    let start = Instant::now();
    let (mut deadline, mut is_announced) = (bounds.time, false);
    let mut stopped: Option<(Instant, String)> = None;
    // It is drawn only on a terminal.
    let spinner = ProgressBar::new_spinner();
    let end = loop {
        match (results.recv_timeout(INTERVAL), &stopped) {
            (Ok(Ok(judgement)), Some((_, reason))) if judgement.verdict == Verdict::Undecided => {
                break End::Stopped(reason.clone());
            }
            (Ok(result), _) => break result.map_or_else(End::Refused, End::Judged),
            (Err(RecvTimeoutError::Disconnected), _) => {
                break End::Stopped("the check panicked: report this bug".into());
            }
            (Err(RecvTimeoutError::Timeout), _) => {}
        }
        if let Some(verdict) = shared.verdict.get().filter(|_| !is_announced) {
            spinner.finish_and_clear();
            announce(verdict);
            (deadline, is_announced) = (start.elapsed() + bounds.time / 6, true);
        }
        let resident = resident_bytes();
        match &stopped {
            Some((since, reason)) if since.elapsed() > GRACE || resident > bytes_max + bytes_max / 8 => {
                break End::Abandoned(reason.clone());
            }
            Some(_) => {}
            None => {
                stopped =
                    exceeded(bounds, start.elapsed() > deadline, resident > bytes_max).map(|it| (Instant::now(), it));
                shared.stop.store(stopped.is_some(), Relaxed);
            }
        }
        if start.elapsed() > QUIET && !is_announced {
            spinner.set_message(progress(name, &shared, start.elapsed(), bounds));
            spinner.tick();
        }
    };
    spinner.finish_and_clear();
    if let Some(verdict) = shared.verdict.get().filter(|_| !is_announced) {
        announce(verdict);
    }
    end
}

/// Describes the limit that a check is beyond.
fn exceeded(bounds: Bounds, time: bool, memory: bool) -> Option<String> {
    let (limit, option) = match (time, memory) {
        (_, true) => (format!("{} MiB", bounds.bytes >> 20), "memory"),
        (true, false) => (format!("{} s", bounds.time.as_secs()), "time"),
        (false, false) => return None,
    };
    Some(format!("the limit of {limit} was reached; raise `--{option}-limit`, or check a shorter part of the history"))
}

fn progress(name: &str, shared: &Shared, elapsed: Duration, bounds: Bounds) -> String {
    let keys = match shared.keys.load(Relaxed) {
        0 | 1 => String::new(),
        keys => format!(", {} of {keys} keys decided", shared.decided.load(Relaxed)),
    };
    format!("{name}: checking for {} of at most {} s{keys}", elapsed.as_secs(), bounds.time.as_secs())
}

/// Returns the memory of this process, or 0 on a system without `/proc`. There, only the estimates of the search apply.
fn resident_bytes() -> u64 {
    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    let kibibytes =
        status.lines().find_map(|line| line.strip_prefix("VmRSS:")?.split_whitespace().next()?.parse().ok());
    kibibytes.map_or(0, |kibibytes: u64| kibibytes << 10)
}
