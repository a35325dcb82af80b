//! Selects the `tracing` events of the task polls that led to a failure, and the panics that were caught.

use std::ops::RangeInclusive;

use super::RunView;
use super::line::{Line, TEXT_MAX};
use super::slice::Slice;
use crate::report::event::log_text;
use tumult_base::shortened;
use tumult_kernel::trace::{Kind, Log, LogInternals as _};
use tumult_runtime::runtime::within_packages;

/// Maximum number of these lines. The last ones are kept, since they are the closest to the failure.
const LOGS_MAX: usize = 6;
/// Maximum number of caught panics. The first ones are kept, since later ones are often their consequences.
const CAUGHT_MAX: usize = 3;

impl RunView<'_> {
    /// Returns the lines of these `events` in chronological order, one for each instant and place in the code. Each has
    /// the index of the event that precedes it.
    pub(super) fn logs_in_slice(&self, slice: &Slice<'_>, events: RangeInclusive<usize>) -> Vec<Line> {
        let in_slice = |log: &Log<'_>| {
            let kind = |n: usize| self.recording.get(n).map(|r| r.kind);
            let poll = (0..log.after).rev().find(|n| kind(*n) == Some(Kind::Poll));
            let poll = poll.and_then(|n| Some((n, self.recording.get(n)?)));
            poll.is_some_and(|(n, r)| slice.has(n) && Some(r.a_high()) == log.process && Some(r.a_low()) == log.task)
        };
        let is_near = |log: &Log<'_>| {
            log.target != Log::PANIC && (*events.start()..=events.end() + 1).contains(&log.after) && in_slice(log)
        };
        let mut lines: Vec<Line> = vec![];
        for log in self.recording.logs().rev().filter(is_near).take(LOGS_MAX) {
            let line = self.log_line(&log, &log_text(&log), "");
            match lines
                .iter_mut()
                .find(|later| (later.at, &later.site) == (line.at, &line.site) && !line.site.is_empty())
            {
                Some(later) => later.more += 1,
                None => lines.push(line),
            }
        }
        lines.reverse();
        lines
    }

    /// Returns the panics that the programs have caught. Others are events of the trace.
    pub(super) fn caught_panics(&self) -> Vec<Line> {
        let uncaught: Vec<_> = self.recording.iter().filter(|r| r.kind == Kind::Panic).collect();
        let is_caught = |log: &Log<'_>| {
            !uncaught.iter().any(|r| Some(r.a_high()) == log.process && r.bytes.starts_with(log.text.as_bytes()))
        };
        let caught = self.recording.logs().filter(|log| log.target == Log::PANIC && is_caught(log));
        let line = |log: Log<'_>| self.log_line(&log, &log.text.replace('\n', " "), "** panic, caught **");
        caught.take(CAUGHT_MAX).map(line).collect()
    }

    fn log_line(&self, log: &Log<'_>, text: &str, outcome: &str) -> Line {
        let who = log.process.map_or("", |process| self.name(process));
        let site = within_packages(log.site).unwrap_or(log.site).to_owned();
        let (what, outcome) = (shortened(&format!("{who} {text}"), TEXT_MAX), outcome.to_owned());
        Line { at: log.at, event: log.after.saturating_sub(1), what, outcome, site, more: 0 }
    }
}
