//! Finds the first difference between two runs of one seed and names its most likely cause.

use std::fmt::Write as _;

use crate::report::{EventView, RunView};

/// The first event in which two runs differ; `None` for a run that ended before it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Divergence {
    pub(super) index: usize,
    pub(super) one: Option<EventView>,
    pub(super) other: Option<EventView>,
}

/// The circumstances under which the two runs differed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Circumstance {
    /// On another thread and with other addresses, in the same process.
    Again,
    /// In a new process, although all runs in this process were the same.
    NewProcess,
    /// Either way, with executables. These keep no state between runs, and have the same addresses in each.
    Executables,
}

const OF_EXECUTABLES: &str = "an executable can see real files that change, the number of the real core in `cpuid`, and \
    `rdrand` in code that it generates; docs/reference/limits.md lists what is real";

impl Divergence {
    /// Returns the first difference of two recordings.
    pub(super) fn of(one: RunView<'_>, other: RunView<'_>) -> Option<Self> {
        let index = one.recording.first_difference(other.recording)?;
        Some(Self { index, one: one.event_view(index), other: other.event_view(index) })
    }

    /// Returns the text for the report: the event, its task and the likely culprit.
    pub(super) fn describe(&self, circumstance: Circumstance) -> String {
        let task = [&self.one, &self.other].into_iter().flatten().find_map(|event| event.task.as_ref());
        let by = task.map_or_else(String::new, |task| format!(", by {task}"));
        let mut text = format!("the first event that differs is event {}{by}", self.index + 1);
        for (label, event) in [("one run:", &self.one), ("another:", &self.other)] {
            let line = event.as_ref().map_or("             the run is over", |s| &s.line);
            write!(text, "\n  {label:<9}{line}").expect("writing to a String cannot fail");
        }
        write!(text, "\nlikely culprit: {}", self.culprit(circumstance)).expect("writing to a String cannot fail");
        text
    }

    fn culprit(&self, circumstance: Circumstance) -> String {
        let what = match (&self.one, &self.other) {
            (Some(one), Some(other)) if one.kind != other.kind => {
                "only one of the runs does this: a branch depends on a value from outside the simulation"
            }
            (Some(one), Some(other)) if one.at_ns != other.at_ns => {
                "the same event happens at a different time: a delay depends on a value from outside the simulation"
            }
            (Some(one), Some(_)) => match &*one.kind {
                "draw" => "the order or number of random values differs: earlier code iterates in a different order",
                "spawn" | "poll" | "end" => "another task runs first: tasks are spawned or woken in a different order",
                "send" | "deliver" | "disk" | "note" | "point" | "site" => {
                    "the contents or their order differ: the event depends on a value, or on an iteration order, from outside \
                     the simulation"
                }
                _ => "it depends on a value from outside the simulation",
            },
            _ => "one run ends here: a loop or a branch depends on a value from outside the simulation",
        };
        let source = match circumstance {
            Circumstance::Executables => OF_EXECUTABLES,
            Circumstance::Again => {
                "look for a static or lazily built value that outlives a run (a counter, a cache), an address used as \
                 a number or key, and the iteration order of a map that is keyed by addresses"
            }
            Circumstance::NewProcess => {
                "runs within one process are the same: look for the address of a static or function, the process ID, \
                 environment variables, files, and statics that are built only once"
            }
        };
        format!("{what}\n  {source}")
    }
}

/// Returns the text for two runs that differ only when they are not recorded.
pub(super) fn without_visible_difference(circumstance: Circumstance) -> String {
    let source = match circumstance {
        Circumstance::Executables => OF_EXECUTABLES,
        Circumstance::Again => {
            "the difference occurs once in a process: look for a static that the first run builds, or a value that \
             parallel runs share"
        }
        Circumstance::NewProcess => {
            "a repeated run there was the same: look for state that the runs of one process share, files and variables"
        }
    };
    format!("recorded runs showed no difference; {source}")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn event(at_ns: u64, kind: &str, line: &str) -> EventView {
        let task = Some("task `main` of client, spawned at src/a.rs:3".to_owned());
        EventView { at_ns, kind: kind.into(), line: line.into(), task }
    }

    fn describe(one: EventView, other: impl Into<Option<EventView>>) -> String {
        Divergence { index: 17, one: Some(one), other: other.into() }.describe(Circumstance::Again)
    }

    #[test]
    fn difference_is_described_with_event_task_and_culprit() {
        let line = |n| format!("      0.001s  client  -> server #0, 1 byte \"{n}\"");
        insta::assert_snapshot!(describe(event(1, "send", &line(1)), event(1, "send", &line(2))));
    }

    #[test]
    fn culprit_depends_on_the_kind_of_difference() {
        for (one, other, word) in [
            (event(1, "send", "a"), Some(event(1, "spawn", "b")), "a branch depends"),
            (event(1, "timer", "a"), Some(event(2, "timer", "b")), "at a different time"),
            (event(1, "draw", "a"), Some(event(1, "draw", "b")), "random values differs"),
            (event(1, "poll", "a"), Some(event(1, "poll", "b")), "another task runs first"),
            (event(1, "poll", "a"), None, "one run ends here"),
        ] {
            let text = describe(one, other);
            assert!(text.contains(word), "{text}");
        }
    }
}
