//! Exports a recording for `ShiViz` (Beschastnikh et al., "Debugging Distributed Systems", 2016), which draws the
//! communication of processes. Its log has a vector clock with each event.

use std::fmt::Write as _;

use super::RunView;
use super::event::log_text_with_site;
use tumult_base::{Time, VecMap};
use tumult_kernel::trace::{Kind, Record, RecordingInternals as _};

/// The regular expression with which `ShiViz` parses the log, and an empty delimiter line: the log has a single
/// execution.
const HEADER: &str = "(?<event>.*)\\n(?<host>\\S*) (?<clock>\\{.*\\})\n\n";

/// A vector clock: the number of known events of each process.
type Clock = VecMap<u32, u64>;

impl RunView<'_> {
    /// Returns the log for `ShiViz`: the events and `tracing` output of the processes, and their messages.
    pub(crate) fn shiviz(&self) -> String {
        let mut clocks: VecMap<u32, Clock> = VecMap::new();
        let mut sent: VecMap<usize, Clock> = VecMap::new();
        let mut log = HEADER.to_owned();
        self.add_logs(0, &mut clocks, &mut log);
        for (n, r) in self.recording.iter().enumerate() {
            let Some(host) = self.host(n, &r) else {
                self.add_logs(n + 1, &mut clocks, &mut log);
                continue;
            };
            let clock = clocks.get_or_insert(host, Clock::new());
            if r.kind == Kind::Deliver
                && let Some(told) = self.recording.cause(n).and_then(|send| sent.get(&send))
            {
                for (process, events) in told.entries() {
                    let known = clock.get_or_insert(*process, 0);
                    *known = (*known).max(*events);
                }
            }
            *clock.get_or_insert(host, 0) += 1;
            if r.kind == Kind::Send {
                sent.insert(n, clock.clone());
            }
            self.entry(r.at, host, &self.describe(n, &r).1, clock, &mut log);
            self.add_logs(n + 1, &mut clocks, &mut log);
        }
        log
    }

    fn entry(&self, at: Time, host: u32, what: &str, clock: &Clock, log: &mut String) {
        let what = what.replace('\n', " ");
        let clock: Vec<String> =
            clock.entries().iter().map(|(p, events)| format!("\"{}\":{events}", self.host_name(*p))).collect();
        writeln!(log, "{at} {what}\n{} {{{}}}", self.host_name(host), clock.join(","))
            .expect("writing to a String cannot fail");
    }

    /// Adds the `tracing` events that occurred after the first `events` events.
    fn add_logs(&self, events: usize, clocks: &mut VecMap<u32, Clock>, log: &mut String) {
        for said in self.recording.logs_and_spans_after(events) {
            let Some(host) = said.process else { continue };
            let clock = clocks.get_or_insert(host, Clock::new());
            *clock.get_or_insert(host, 0) += 1;
            self.entry(said.at, host, &log_text_with_site(&said), clock, log);
        }
    }

    /// Returns the process of an event, or `None` if it belongs to no process or is not meaningful there.
    fn host(&self, index: usize, r: &Record<'_>) -> Option<u32> {
        match r.kind {
            Kind::Deliver if r.a_high() != r.a_low() => Some(r.a_low()),
            Kind::Send | Kind::Drop if r.a_high() != r.a_low() => Some(r.a_high()),
            Kind::Process | Kind::Disk | Kind::Note | Kind::Output | Kind::Point | Kind::Site | Kind::Panic => {
                Some(r.a_high())
            }
            Kind::Clock | Kind::Observe => Some(r.a_low()),
            Kind::Violation => {
                let poll = self.recording.cause(index).and_then(|n| self.recording.get(n));
                poll.filter(|poll| poll.kind == Kind::Poll).map(|poll| poll.a_high())
            }
            _ => None,
        }
    }

    /// Returns the name of a process without spaces, quotes and backslashes, which `ShiViz` does not allow.
    fn host_name(&self, process: u32) -> String {
        self.name(process).replace(|c: char| c.is_whitespace() || c == '"' || c == '\\', "_")
    }
}
