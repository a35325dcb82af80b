//! Arranges the findings about a failing seed as the sections of its report.

use std::time::Duration;

use super::sections::{Label, Report};
use super::story::Story;
use super::words::span;
use tumult_base::{Seed, Time};
use tumult_runtime::runtime::{Cause, Failure, FailureInternals as _};

/// Number of lines of a hang after which its list of waits is continued below.
const WAIT_LINES_MAX: usize = 20;

/// The contents of a report. Empty parts are omitted.
#[derive(Clone, Debug)]
pub(crate) struct FailureText<'a> {
    pub(crate) seed: Seed,
    /// The number of the case, counted from 0, and the number of cases; `None` if the user asked for this seed.
    pub(crate) case: Option<(u64, u64)>,
    /// File and line of the token, if it is a pinned one.
    pub(crate) pinned_at: Option<&'a str>,
    /// The shard that found the failure, and the number of shards.
    pub(crate) shard: Option<(u64, u64)>,
    pub(crate) wall: Duration,
    /// The sum over all runs of the search.
    pub(crate) virtual_time: Duration,
    pub(crate) failure: &'a Failure,
    pub(crate) details: &'a Details,
    /// Whether the faults stayed within the declared budget.
    pub(crate) budget: &'a str,
    /// The command that replays the run.
    pub(crate) replay: &'a str,
    /// The command that pins the run as a regression test.
    pub(crate) pin: &'a str,
    /// Warnings about a replay.
    pub(crate) warnings: &'a [String],
    /// Path of the report page.
    pub(crate) open: &'a str,
}

/// The results of examining a failure. Lists have one line for each entry.
#[derive(Clone, Debug, Default)]
pub(crate) struct Details {
    /// The source of variation that decides about an ordinary test. It replaces `why`.
    pub(crate) source: Vec<String>,
    /// The threads of such a test, for the page.
    pub(crate) lanes: Vec<super::threads::Lanes>,
    /// The lost operations and the missing sync, in a search of crash points.
    pub(crate) cause: Vec<String>,
    /// The crashes of executables, with their stacks.
    pub(crate) crashes: Vec<String>,
    /// The servers that do not answer, with their output and their stacks.
    pub(crate) stuck: Vec<String>,
    /// The last output of executables.
    pub(crate) output: Vec<String>,
    /// The actions of the simulation that a user may not expect.
    pub(crate) hints: Vec<String>,
    /// Those in a start-up that has succeeded all the same. They follow the course of the failure.
    pub(crate) start_up_hints: Vec<String>,
    /// Whether the failure needs a fault, or its story points to one. The faults then come first, and all hints follow its course.
    pub(crate) needs_fault: bool,
    /// The faults and processes that the failure needs.
    pub(crate) why: Vec<String>,
    /// The switches of threads that the failure needs.
    pub(crate) race: Vec<String>,
    /// The lines that distinguish the run from passing ones.
    pub(crate) suspects: super::Suspects,
    /// The command that finds them, if the build is not instrumented.
    pub(crate) suspects_advice: String,
    /// The faults of the plan, if it is unknown which of them are needed.
    pub(crate) plan: Vec<String>,
    /// The events that led to the failure.
    pub(crate) how: Vec<String>,
    /// The course of the operation that went wrong. It precedes `how`, or replaces it if it shows a difference.
    pub(crate) story: Story,
    /// The events of its steps.
    pub(crate) story_events: Vec<usize>,
    /// The last events, if it is unknown how the failure came about.
    pub(crate) last: Vec<String>,
    /// The event after which the failure is inevitable.
    pub(crate) turn: String,
    /// The nearest run that passes, and its first difference.
    pub(crate) near: Vec<String>,
    /// Other failures of the search.
    pub(crate) scope: String,
    /// The sites that no run reached.
    pub(crate) gaps: Vec<String>,
    /// The result of replaying the failure.
    pub(crate) sound: String,
    /// The reason why `tracing` events are missing.
    pub(crate) note: Option<String>,
    /// The failure of the run whose lines are known. It also names the lines at which tasks wait.
    pub(crate) located: Option<Failure>,
}

impl Details {
    /// Returns the lines that a finding needs besides its story.
    fn course(&self) -> Vec<String> {
        let Self { story, cause, crashes, how, output, .. } = self;
        let parts = if story.has_difference() { vec![] } else { vec![cause, crashes, how, output] };
        parts.into_iter().flatten().flat_map(|text| text.lines()).map(str::to_owned).collect()
    }
}

impl FailureText<'_> {
    pub(crate) fn report(&self) -> Report {
        let mut out = Report {
            is_panic: matches!(self.failure.cause, Cause::Panic { .. }),
            is_unrepeatable: !self.failure.is_reproducible(),
            sections: vec![],
            story: self.details.story.clone(),
            course: self.details.course(),
        };
        out.add(Label::Found, &self.found(), "");
        let (what, waits) = self.what();
        out.add(Label::What, &what, "  ");
        out.add(Label::Cause, &self.details.cause.join("\n"), "");
        out.add(Label::Why, &self.details.source.join("\n"), "");
        let Details { why, hints, start_up_hints, needs_fault, .. } = self.details;
        let ((first_why, last_why), (first_hints, last_hints)) = if *needs_fault {
            ((&**why, &[][..]), (&[][..], &**hints))
        } else {
            ((&[][..], &**why), (&**hints, &[][..]))
        };
        out.add(Label::Why, &first_why.join("\n"), "");
        let (story, has_difference) = (self.details.story.lines(), self.details.story.has_difference());
        if has_difference {
            out.add(Label::How, &story.join("\n"), "");
        }
        out.add(Label::Crash, &self.details.crashes.join("\n"), "");
        out.add(Label::Hint, &first_hints.join("\n"), "");
        let (stuck, stuck_waits) = split_waits(&self.details.stuck.join("\n"));
        out.add(Label::Stuck, &stuck, "");
        out.add(Label::Why, &last_why.join("\n"), "");
        out.add(Label::Race, &self.details.race.join("\n"), "");
        out.add(Label::Plan, &self.details.plan.join("\n"), "");
        out.add(Label::Budget, self.budget, "  ");
        out.add(Label::Suspect, &self.details.suspects.text(), "");
        if !has_difference {
            out.add(Label::How, &story.join("\n"), "");
            out.add(Label::How, &self.details.how.join("\n"), "");
        }
        out.add(Label::Last, &self.details.last.join("\n"), "");
        out.add(Label::Hint, &[last_hints, start_up_hints].concat().join("\n"), "");
        // A run that hangs has no part STUCK.
        out.add(Label::Waits, &(waits + &stuck_waits), "");
        out.add(Label::Output, &self.details.output.join("\n"), "");
        out.add(Label::Turn, &self.details.turn, "  ");
        out.add(Label::Near, &self.details.near.join("\n"), "");
        out.add(Label::Scope, &self.details.scope, "  ");
        out.add(Label::Gaps, &self.details.gaps.join("\n"), "");
        out.add(Label::Suspect, &self.details.suspects_advice, "");
        out.add(Label::Sound, &self.details.sound, "  ");
        out.add(Label::Note, &self.warnings.join("\n"), "");
        out.add(Label::Replay, self.replay, "");
        out.add(Label::Pin, self.pin, "");
        out.add(Label::Open, self.open, "");
        out
    }

    fn found(&self) -> String {
        let case = self.case.map_or_else(String::new, |(case, total)| format!(", case {} of {total}", case + 1));
        let shard = self.shard.map_or_else(String::new, |(index, count)| format!(" (shard {index}/{count})"));
        let pinned = self.pinned_at.map_or_else(String::new, |place| format!(", pinned in {place}"));
        let found = format!("seed {}{pinned}{case}{shard}, after {}", self.seed, span(self.wall));
        match self.failure.cause {
            // The sum lacks the run that was ended. Its own lines say how far it came.
            Cause::Hung { .. } => found,
            _ => format!("{found} = {} of virtual time", span(self.virtual_time)),
        }
    }

    /// Returns the failure, and the end of its list of waits if that would push the explanation off the first screen.
    fn what(&self) -> (String, String) {
        let text = self.failure.to_string();
        let (text, rest) = if self.failure.is_hang() { split_waits(&text) } else { (text, String::new()) };
        let waits = matches!(self.failure.cause, Cause::Deadlock { .. } | Cause::TimeLimit { .. });
        let what = match &self.failure.process {
            Some(process) if !waits => format!("{text}\nat {}, by {process}", self.failure.at),
            _ if self.failure.at == Time::ZERO => text,
            _ => format!("{text}\nat {}", self.failure.at),
        };
        (what, rest)
    }
}

/// Splits a text with a list of waits into the part for the first screen and the rest.
fn split_waits(text: &str) -> (String, String) {
    let lines: Vec<&str> = text.lines().collect();
    // The frames of a wait are indented further than its first line.
    match (WAIT_LINES_MAX..lines.len().saturating_sub(2)).find(|n| !lines[*n].starts_with("   ")) {
        Some(cut) => {
            let rest: Vec<&str> = lines[cut..].iter().map(|line| line.strip_prefix("  ").unwrap_or(line)).collect();
            (format!("{}\n  the list continues at WAITS", lines[..cut].join("\n")), rest.join("\n"))
        }
        None => (text.to_owned(), String::new()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tumult_runtime::runtime::TaskRow;

    static SOUND: std::sync::LazyLock<Details> = std::sync::LazyLock::new(|| Details {
        sound: "replayed 3 times, trace 9f3c41d29f3c41d2 each time".into(),
        ..Details::default()
    });

    impl FailureText<'_> {
        fn render(&self) -> String {
            self.report().to_string()
        }
    }

    fn violation() -> Failure {
        Failure {
            cause: Cause::Violation {
                id: "INV_001",
                title: "a job's effect is applied at most once",
                what: "job-7 was applied 2 times".into(),
                site: "src/queue.rs:88".into(),
            },
            at: Time::from_nanos(2_013_500_000),
            process: Some("ledger".into()),
        }
    }

    fn text(failure: &Failure) -> FailureText<'_> {
        FailureText {
            seed: Seed(0x5eed_1f3a),
            case: Some((1411, 5000)),
            pinned_at: None,
            shard: None,
            wall: Duration::from_millis(3_100),
            virtual_time: Duration::from_mins(41),
            failure,
            budget: "",
            details: &SOUND,
            replay: "TUMULT_REPLAY=tm1:AAEC cargo test -p kv -- --exact tests::at_most_once",
            pin: "cargo tumult pin 5d0c81f7",
            warnings: &[],
            open: "",
        }
    }

    #[test]
    fn full_report_is_rendered() {
        let failure = violation();
        let plan = ["f1 1.000s pause A 2 s   injected, met".to_owned()];
        let last = ["      2.013s  A       -> ledger #4, 5 bytes \"job-7\"".to_owned(), "      2.0135s".to_owned()];
        let warnings = ["the token was made by tumult 0.0.9, but this is 0.1.0: the run may differ".to_owned()];
        let how = ["    2.000s  A -> ledger  5 bytes \"job-7\"  dropped by f1  src/lease.rs:51".to_owned()];
        let text = FailureText {
            shard: Some((2, 4)),
            details: &Details { plan: plan.into(), how: how.into(), last: last.into(), ..SOUND.clone() },
            warnings: &warnings,
            open: "target/tumult/kv/tests-at_most_once/5eed1f3a/report.html",
            ..text(&failure)
        };
        insta::assert_snapshot!(text.render());
    }

    #[test]
    fn report_says_whether_its_run_can_be_pinned() {
        let differs = Failure { cause: Cause::Nondeterminism { what: String::new() }, ..violation() };
        assert_eq!([violation(), differs].map(|failure| text(&failure).report().is_unrepeatable), [false, true]);
    }

    #[test]
    fn empty_parts_are_omitted() {
        let failure = violation();
        insta::assert_snapshot!(FailureText { case: None, pin: "", ..text(&failure) }.render());
    }

    #[test]
    fn long_list_of_waits_continues_after_the_explanation() {
        let row = |n| {
            let (process, site) = (format!("p{n}"), String::new());
            TaskRow { process, name: "main", site, wakes: 1, ready: false, thread: None }
        };
        let details = Details { how: vec!["the cause".into()], ..SOUND.clone() };
        let report = |count| {
            let cause = Cause::Deadlock { tasks: (0..count).map(row).collect() };
            FailureText { details: &details, ..text(&Failure { cause, ..violation() }) }.render()
        };
        let long = report(40);
        assert!(long.lines().take(25).any(|line| line.ends_with("the cause")), "{long}");
        assert!(long.contains("\n WAITS   p19 ") && long.contains(" p18 ") && long.contains(" p39 "), "{long}");
        assert!(!report(20).contains("WAITS"));
    }

    #[test]
    fn hints_follow_the_course_of_a_failure_that_needs_a_fault() {
        let is_hint_first = |needs_fault| {
            let details = Details { hints: vec!["a".into()], how: vec!["b".into()], needs_fault, ..SOUND.clone() };
            let report = FailureText { details: &details, ..text(&violation()) }.render();
            report.find(" HINT ").unwrap() < report.find(" HOW ").unwrap()
        };
        assert!(is_hint_first(false) && !is_hint_first(true));
    }

    #[test]
    fn needed_faults_precede_a_crash_and_hints_of_the_start_up_come_last() {
        let labels = |needs_fault| {
            let one = || vec!["a".to_owned()];
            let parts = Details { why: one(), crashes: one(), how: one(), start_up_hints: one(), ..Details::default() };
            let report = FailureText { details: &Details { needs_fault, ..parts }, ..text(&violation()) }.render();
            report.lines().filter_map(|line| Some(line.strip_suffix(" a")?.trim())).collect::<Vec<_>>().join(" ")
        };
        assert_eq!([true, false].map(labels), ["WHY CRASH HOW HINT", "CRASH WHY HOW HINT"]);
    }

    #[test]
    fn a_table_of_tasks_is_indented() {
        let row = |process: &str, ready| TaskRow {
            process: process.into(),
            name: "main",
            site: "src/lib.rs:10".into(),
            wakes: 3,
            ready,
            thread: None,
        };
        let failure = Failure {
            cause: Cause::Deadlock { tasks: vec![row("client", false), row("server", true)] },
            at: Time::ZERO,
            process: Some("client".into()),
        };
        insta::assert_snapshot!(text(&failure).render());
    }
}
