//! Hints for the report of a failing run: what the simulation did that a user may not expect. They are stored beside the
//! trace and are not part of it.
//!
//! Recorded and unrecorded runs collect the same hints, so that both allocate the same memory.

use std::borrow::Cow;
use std::io;
use std::net::IpAddr;

use serde::{Deserialize, Serialize};

use super::Recording;
use tumult_base::{OrderBy, ProcessId, Time};

/// Maximum number of different hints. Another one replaces the hint that occurred longest ago.
const HINTS_MAX: usize = 64;

/// Something that the simulation did to a process.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Hint {
    /// A call failed with `errno`, because it used something that is not simulated.
    Refused {
        /// The feature that the call used.
        what: Cow<'static, str>,
        /// The error that the call returned.
        errno: i32,
    },
    /// A read returned only the first piece of a split TCP segment.
    ShortRead,
    /// Nagle's algorithm held back a write.
    HeldWrite,
    /// A connection or a datagram for the external address of `server` was refused, because its socket is bound to the
    /// loopback address `bound`.
    BoundToLoopback {
        /// The number of the process that has the socket.
        server: u32,
        /// The address of the socket.
        bound: IpAddr,
        /// The port of the socket.
        port: u16,
    },
    /// A connection to the loopback was refused, and `server`, which is another process, listens at that port.
    ListensElsewhere {
        /// The number of the process that listens.
        server: u32,
        /// The port at which it listens.
        port: u16,
    },
    /// A write failed, because a disk without a capacity stores no more.
    DiskLimit,
    /// A call has succeeded, but this setting lacks the effect that it has on Linux.
    Ignored(Cow<'static, str>),
    /// The process has complained about something that only the real machine has.
    Missing {
        /// The file or the variable.
        what: String,
        /// The setting that provides it.
        fix: String,
    },
    /// Bits have flipped in the payload of a datagram for the process.
    CorruptedDatagram,
    /// A process with its own statics has started a thread from code that uses those of the test.
    StaticsOfTest,
}

/// A hint with its last occurrence.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Entry {
    hint: Hint,
    count: u64,
    process: u32,
    at: Time,
    /// The number of the place in the user's code.
    place: Option<u32>,
}

/// The hints of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hints(Vec<Entry>);

impl Hints {
    pub(super) fn add(&mut self, hint: Hint, process: ProcessId, at: Time, place: Option<u32>) {
        let process = process.0;
        if let Some(known) = self.0.iter_mut().find(|known| known.hint == hint) {
            (known.count, known.process, known.at, known.place) = (known.count + 1, process, at, place);
            return;
        }
        if self.0.len() == HINTS_MAX {
            let oldest = (0..HINTS_MAX).min_by_key(|n| self.0[*n].at).unwrap_or_default();
            self.0.remove(oldest);
        }
        self.0.push(Entry { hint, count: 1, process, at, place });
    }

    /// Returns the features that were refused, each with the last time.
    pub fn refusals(&self) -> impl Iterator<Item = (Time, &str)> {
        self.0.iter().filter_map(Entry::refusal)
    }

    /// Returns the feature that was refused last, to one of the processes that `counts` accepts.
    pub fn last_refusal(&self, counts: &dyn Fn(ProcessId) -> bool) -> Option<&str> {
        let entries = self.0.iter().filter(|entry| counts(ProcessId(entry.process)));
        entries.filter_map(Entry::refusal).max_by_key(|(at, _)| *at).map(|(_, what)| what)
    }

    /// Describes each hint in two lines: what happened, and the fix or the setting. The latest one comes first. `names`
    /// are those of the processes, and `places` the lines of user code, by their numbers.
    pub fn describe(&self, names: &[String], places: &[String]) -> Vec<String> {
        let mut entries: Vec<&Entry> = self.0.iter().rev().collect();
        entries.order_by(|entry| std::cmp::Reverse(entry.at));
        entries.into_iter().map(|entry| entry.describe(names, places)).collect()
    }
}

impl Recording {
    /// Describes the hints that `is_relevant` accepts, given the time of their last occurrence. `names` are those of the
    /// processes.
    pub(crate) fn hints(&self, names: &[String], is_relevant: &dyn Fn(&Hint, Time) -> bool) -> Vec<String> {
        let relevant = self.hints.0.iter().filter(|entry| is_relevant(&entry.hint, entry.at));
        Hints(relevant.cloned().collect()).describe(names, self.sites.places())
    }
}

impl Entry {
    fn refusal(&self) -> Option<(Time, &str)> {
        if let Hint::Refused { what, .. } = &self.hint { Some((self.at, what)) } else { None }
    }

    fn describe(&self, names: &[String], places: &[String]) -> String {
        let name = |process: u32| names.get(process as usize).map_or("a process", String::as_str);
        let process = name(self.process);
        let (what, fix) = match &self.hint {
            Hint::Refused { what, errno } => (
                format!("{process} used {what} and got \"{}\"", io::Error::from_raw_os_error(*errno)),
                "the simulation does not support this; see docs/reference/calls.md".to_owned(),
            ),
            Hint::Ignored(what) => (
                format!("{process} set {what}"),
                "that has no effect in the simulation; see docs/reference/system-calls.md".to_owned(),
            ),
            Hint::ShortRead => (
                format!("a read by {process} returned only part of a TCP segment"),
                "real networks cause short reads too; `sim.tcp(TcpConfig::default().split(0.0))` turns them off".into(),
            ),
            Hint::HeldWrite => (
                format!("a write by {process} waited for an acknowledgement (Nagle's algorithm, `TcpConfig::nagle`)"),
                "send each message in a single write, or call `set_nodelay(true)`".into(),
            ),
            Hint::BoundToLoopback { server, bound, port } => (
                format!("{process} could not reach port {port} of {}, which listens only on {bound}", name(*server)),
                "each process has its own loopback; bind 0.0.0.0 instead".into(),
            ),
            Hint::ListensElsewhere { server, port } => (
                format!("{process} could not connect to port {port} of its own loopback"),
                format!("each process has its own loopback; to reach {0}, connect to \"{0}:{port}\"", name(*server)),
            ),
            Hint::Missing { what, fix } => return format!("{process} lacks {what}\n  {fix}"),
            Hint::CorruptedDatagram => (
                format!("a datagram for {process} had flipped bits: `corrupt` bypasses the UDP checksum"),
                "real checksums catch most such damage, so remove the fault if you rely on them; \
                 `sim.draw_faults(profile.weight(FaultKind::Corrupt, 0), …)` never draws it"
                    .into(),
            ),
            Hint::StaticsOfTest => (
                format!("{process} started a thread from code that uses the statics of the test, which can make it hang"),
                "its closure reaches that code through a function pointer or trait object inside another value; capture \
                 the pointer itself, or call `shares_statics()`"
                    .into(),
            ),
            Hint::DiskLimit => (
                format!("{process} has filled its disk"),
                "a simulated disk holds 2 GiB unless a Rust test sets `DiskConfig::capacity`".into(),
            ),
        };
        let times =
            if self.count > 1 { format!("{} such events in the run, the last ", self.count) } else { String::new() };
        let place = self.place.and_then(|place| places.get(place as usize)).map_or("", String::as_str);
        format!("{}\n  {fix}", format!("{what} ({times}at {})   {place}", self.at).trim_end())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refused(n: u64) -> Hint {
        Hint::Refused { what: format!("call {n}").into(), errno: 1 }
    }

    #[test]
    fn repeated_hint_is_counted_and_shows_its_last_occurrence() {
        let mut hints = Hints::default();
        hints.add(Hint::ShortRead, ProcessId(0), Time::ZERO, None);
        hints.add(Hint::ShortRead, ProcessId(1), Time::from_nanos(2_000_000), Some(0));
        let lines = hints.describe(&["a".into(), "b".into()], &["src/b.rs:7".into()]);
        let [line] = &lines[..] else { panic!("{lines:?}") };
        assert!(line.starts_with("a read by b returned"), "{line}");
        assert!(line.contains("(2 such events in the run, the last at 0.002s)   src/b.rs:7\n"), "{line}");
    }

    #[test]
    fn only_the_latest_hints_are_kept() {
        let mut hints = Hints::default();
        for n in 0..100 {
            hints.add(refused(0), ProcessId(0), Time::from_nanos(2 * n), None);
            hints.add(refused(n + 1), ProcessId(0), Time::from_nanos(2 * n + 1), None);
        }
        let lines = hints.describe(&[], &[]);
        assert_eq!(lines.len(), HINTS_MAX);
        assert!(lines[0].contains("call 100 ") && lines[1].contains("(100 such events"), "{lines:?}");
    }
}
