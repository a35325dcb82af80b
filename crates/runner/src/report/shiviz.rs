//! Exports a recording for `ShiViz` (Beschastnikh et al., "Debugging Distributed Systems", 2016), which draws the
//! communication of processes. Its log has a vector clock with each event.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use super::Scene;
use super::event::log_text_with_site;
use tumult_base::Time;
use tumult_kernel::trace::{Kind, Record};

/// The regular expression with which `ShiViz` parses the log, and an empty delimiter line: the log has a single
/// execution.
const HEADER: &str = "(?<event>.*)\\n(?<host>\\S*) (?<clock>\\{.*\\})\n\n";

/// A vector clock: the number of known events of each process.
type Clock = BTreeMap<u32, u64>;

impl Scene<'_> {
    /// Returns the log for `ShiViz`: the events and `tracing` output of the processes, and their messages.
    pub(crate) fn shiviz(&self) -> String {
        let mut clocks: BTreeMap<u32, Clock> = BTreeMap::new();
        let mut sent: BTreeMap<usize, Clock> = BTreeMap::new();
        let mut log = HEADER.to_owned();
        self.say(0, &mut clocks, &mut log);
        for (n, r) in self.recording.iter().enumerate() {
            let Some(host) = self.host(n, &r) else {
                self.say(n + 1, &mut clocks, &mut log);
                continue;
            };
            let clock = clocks.entry(host).or_default();
            if r.kind == Kind::Deliver
                && let Some(told) = self.recording.cause(n).and_then(|send| sent.get(&send))
            {
                for (process, events) in told {
                    let known = clock.entry(*process).or_default();
                    *known = (*known).max(*events);
                }
            }
            *clock.entry(host).or_default() += 1;
            if r.kind == Kind::Send {
                sent.insert(n, clock.clone());
            }
            self.entry(r.at, host, &self.words(n, &r).1, clock, &mut log);
            self.say(n + 1, &mut clocks, &mut log);
        }
        log
    }

    fn entry(&self, at: Time, host: u32, what: &str, clock: &Clock, log: &mut String) {
        let what = what.replace('\n', " ");
        let clock: Vec<String> =
            clock.iter().map(|(p, events)| format!("\"{}\":{events}", self.host_name(*p))).collect();
        writeln!(log, "{at} {what}\n{} {{{}}}", self.host_name(host), clock.join(","))
            .expect("writing to a String cannot fail");
    }

    /// Adds the `tracing` events that occurred after the first `events` events.
    fn say(&self, events: usize, clocks: &mut BTreeMap<u32, Clock>, log: &mut String) {
        for said in self.recording.logs_and_spans_after(events) {
            let Some(host) = said.process else { continue };
            let clock = clocks.entry(host).or_default();
            *clock.entry(host).or_default() += 1;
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
