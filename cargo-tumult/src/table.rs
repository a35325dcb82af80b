//! Formats the table of results: one line for each failure mode, then the other tests, then the failures.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tumult_runner::search::findings::Findings;
use tumult_runner::search::{State, TestKind};

use crate::human::{count, duration};
use crate::record::Record;
use crate::text::one_line;
use crate::under_faults;

/// The cells of a line.
type Row = Vec<String>;

/// Formats the table.
///
/// `failed` contains the names of all tests that the harness reports as failed, including tests without a summary.
/// `command` returns the shell command that replays a failed test, if there is one.
pub(crate) fn render(
    summaries: &[Record],
    failed: &BTreeSet<String>,
    command: impl Fn(&Record) -> Option<String>,
) -> String {
    let mut modes: BTreeMap<(usize, &str, &str), Vec<&Record>> = BTreeMap::new();
    let mut others = vec![];
    for summary in summaries {
        match &summary.id {
            // A longer ID has a higher number.
            Some(id) => modes.entry((id.len(), id, &summary.package)).or_default().push(summary),
            None => others.push(summary),
        }
    }
    others.sort_by_key(|s| (s.kind == TestKind::Test, &s.package, &s.test));
    let modes: Vec<Row> = modes.into_iter().map(|((_, id, _), tests)| mode(id, &tests)).collect();
    // The package's name is shown only if there are several packages.
    let several = others.iter().any(|s| s.package != others[0].package);
    let others: Vec<Row> = others.into_iter().map(|s| other(s, several)).collect();
    let failures = failures(summaries, failed, command);
    let remarks = [covered(summaries), budgets(summaries), notes(summaries)].concat();
    let parts = [columns(modes), columns(others), remarks, failures];
    parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join("\n")
}

/// Returns the parts of a closing line that count the tests that failed and those that did not finish.
pub(crate) fn problems(failed: usize, unfinished: usize) -> Vec<String> {
    let counts = [(failed, "failed"), (unfinished, "did not finish")];
    counts.into_iter().filter(|(n, _)| *n > 0).map(|(n, what)| format!("{n} {what}")).collect()
}

/// Returns the line that explains the figures of the table.
pub(crate) fn legend(summaries: &[Record]) -> String {
    let score = if summaries.iter().any(|s| s.score.is_some()) {
        "; score: resilience from 0 (outage) to 1 (no effect)"
    } else {
        ""
    };
    format!("times: real time taken = virtual time simulated{score}")
}

/// Returns the row of a failure mode: its ID, name and state, the results of its tests, its score and its times.
fn mode(id: &str, tests: &[&Record]) -> Row {
    let of = |kind: TestKind| tests.iter().find(|s| s.kind == kind);
    let name = tests.first().map_or_else(String::new, |s| s.name.replace('_', " "));
    let state = tests.iter().find_map(|s| s.state()).map(|state| match state {
        State::Open => "open".to_owned(),
        State::Guarded => "guarded".to_owned(),
        State::Fixed { label, .. } => format!("fixed ({label})"),
    });
    let mut row = vec![format!("{id} {name}"), state.unwrap_or_default()];
    for kind in [TestKind::Repro, TestKind::Prevent, TestKind::Recover] {
        row.push(of(kind).map_or_else(String::new, |s| role(s)));
    }
    let score = of(TestKind::Prevent).and_then(|s| s.score);
    row.push(score.map_or_else(String::new, |score| format!("score {score:.2}")));
    let wall = tests.iter().map(|s| wall_time(s)).sum();
    let virtual_ns = tests.iter().fold(0u64, |sum, s| sum.saturating_add(s.virtual_ns));
    row.push(format!("{} = {}", duration(wall), duration(Duration::from_nanos(virtual_ns))));
    row
}

/// Returns the result of one of a failure mode's tests, such as `repro  INV_001 in 41 of 64 seeds`, `prevent  64 of 64
/// triggered` or `prevent  FAILED, INV_001 in 1 of 13 seeds`.
fn role(s: &Record) -> String {
    let failed = s.is_failed();
    if s.seeds == 0 {
        return format!("{}  {}", s.kind.as_str(), status(s));
    }
    let verdict = if failed { "FAILED, " } else { "" };
    let violated: Vec<String> = s.violated.iter().map(|(id, seeds)| format!("{id} in {seeds}")).collect();
    let shown = match (s.kind, violated.is_empty()) {
        (TestKind::Repro, true) => format!("nothing violated in {} {}s", s.seeds, s.unit()),
        (TestKind::Repro, false) => format!("{} of {} {}s", violated.join(", "), s.seeds, s.unit()),
        // Violations are shown only if the test failed. Those of a passing one were expected.
        (_, false) if failed => format!("{} of {} {}s", violated.join(", "), s.seeds, s.unit()),
        _ => format!("{} of {} triggered", s.met.unwrap_or(0), s.seeds),
    };
    format!("{}  {verdict}{shown}", s.kind.as_str())
}

/// Returns the row of an experiment or a test, with the package's name if `with_package` is set.
fn other(s: &Record, with_package: bool) -> Row {
    let name = if with_package { format!("{} {}", s.package, s.test) } else { s.test.clone() };
    let score = s.score.map_or_else(String::new, |score| format!("score {score:.2}"));
    let times = format!("{} = {}", duration(wall_time(s)), duration(Duration::from_nanos(s.virtual_ns)));
    vec![s.kind.as_str().to_owned(), name, count(s.seeds, s.unit()), status(s).to_owned(), score, times]
}

fn status(s: &Record) -> &'static str {
    if s.is_failed() && !s.is_unfinished { "FAILED" } else { s.outcome() }
}

/// Lists the searches that the time budget ended.
fn budgets(summaries: &[Record]) -> String {
    let note = |s: &Record| {
        format!("note: the time budget ended {} after {} seeds\n", one_line(&s.full_name()), s.seeds_of_all())
    };
    summaries.iter().filter(|s| s.seeds_left > 0).map(note).collect()
}

/// Returns the `selected` lists of `auto`. A test prints its own list if that has a new finding.
pub(crate) fn findings(summaries: &[Record], selected: impl Fn(&Findings) -> bool) -> String {
    let list =
        |s: &Record| Some(format!("{}: {}\n\n", one_line(&s.test), s.findings.as_ref().filter(|it| selected(it))?));
    summaries.iter().filter_map(list).collect()
}

/// Lists the remarks and the problems of the tests.
pub(crate) fn notes(summaries: &[Record]) -> String {
    let remarks = summaries.iter().flat_map(Record::remarks).map(|remark| format!("note: {remark}"));
    let lines =
        under_faults::failures(summaries).into_iter().chain(remarks).chain(under_faults::shared_problems(summaries));
    let lines = lines.chain(under_faults::early_ends(summaries));
    lines.chain(summaries.iter().flat_map(Record::problem_lines)).map(|line| one_line(&line) + "\n").collect()
}

/// Says what the passing tests have covered, if they are few. The result files always say it.
fn covered(summaries: &[Record]) -> String {
    const TESTS_MAX: usize = 6;
    let line = |s: &Record| Some(one_line(&format!("covered: {}: {}", s.test, s.covered()?)) + "\n");
    summaries.iter().filter(|_| summaries.len() <= TESTS_MAX).filter_map(line).collect()
}

fn wall_time(s: &Record) -> Duration {
    Duration::from_millis(s.wall_ms)
}

/// Lists the failed tests, each with the command that replays it.
fn failures(summaries: &[Record], failed: &BTreeSet<String>, command: impl Fn(&Record) -> Option<String>) -> String {
    let mut lines = vec![];
    let with_summary: Vec<&Record> = summaries.iter().filter(|s| s.is_failed()).collect();
    for s in &with_summary {
        let id = s.id.as_ref().map_or_else(String::new, |id| format!("{id}, "));
        let why = if s.is_unfinished { " did not finish: its process was killed or crashed" } else { "" };
        lines.push(format!("FAILED  {} ({id}{}){why}", s.test, s.package));
        lines.extend(command(s).map(|command| format!("REPLAY  {command}")));
    }
    for name in failed.iter().filter(|name| !with_summary.iter().any(|s| s.test == **name)) {
        lines.push(format!("FAILED  {name}"));
    }
    lines.iter().map(|line| one_line(line) + "\n").collect()
}

/// Formats rows as aligned columns. A column that is empty in all rows is left out.
pub(crate) fn columns(mut rows: Vec<Row>) -> String {
    for cell in rows.iter_mut().flatten() {
        *cell = one_line(cell);
    }
    let count = rows.iter().map(Vec::len).max().unwrap_or(0);
    let width = |at: usize| rows.iter().map(|row| row[at].chars().count()).max().unwrap_or(0);
    let widths: Vec<usize> = (0..count).map(width).collect();
    let mut text = String::new();
    for row in &rows {
        let cells = row.iter().zip(&widths).filter(|(_, width)| **width > 0);
        let line: Vec<String> = cells.map(|(cell, width)| format!("{cell:width$}")).collect();
        text += line.join("   ").trim_end();
        text.push('\n');
    }
    text
}

#[cfg(test)]
pub(crate) mod tests {
    use tumult_runner::search::{Status, Summary};

    use super::*;

    /// Returns a summary of the reproduction test of `FM_001`.
    pub(crate) fn summary() -> Summary {
        Summary {
            version: Summary::VERSION,
            kind: TestKind::Repro,
            package: "kv".into(),
            test: "fm_001::repro".into(),
            name: "retry_duplication".into(),
            id: Some("FM_001".into()),
            title: Some("A worker outlives its lease, and the job runs twice.".into()),
            status: Status::Passed,
            seeds: 64,
            failures: 0,
            violated: [("INV_001".to_owned(), 41)].into(),
            met: Some(64),
            virtual_ns: 5_760_000_000_000,
            wall_ms: 150,
            score: None,
            token: Some("tm1:AAEC".into()),
            signature: None,
            page: None,
            gaps: vec![],
            report: None,
            tumult: "0.1.0".into(),
        }
    }

    fn of(kind: TestKind) -> Summary {
        Summary {
            kind,
            test: format!("fm_001::{}", kind.as_str()),
            violated: BTreeMap::new(),
            token: None,
            ..summary()
        }
    }

    fn plain(kind: TestKind, test: &str) -> Summary {
        Summary { test: test.into(), name: test.into(), id: None, title: None, met: None, ..of(kind) }
    }

    fn show(summaries: &[Summary], failed: &[&str]) -> String {
        let failed = failed.iter().map(|&name| name.to_owned()).collect();
        let records: Vec<Record> = summaries.iter().cloned().map(Record::from).collect();
        render(&records, &failed, |s| {
            Some(format!("TUMULT_REPLAY={} cargo test -p {} …", s.token.as_ref()?, s.package))
        })
    }

    #[test]
    fn failure_mode_has_one_line() {
        let prevent = Summary { score: Some(0.984), ..of(TestKind::Prevent) };
        insta::assert_snapshot!(show(&[prevent, summary()], &[]), @"FM_001 retry duplication   repro  INV_001 in 41 of 64 seeds   prevent  64 of 64 triggered   score 0.98   0.3 s = 3 h 12 min");
    }

    #[test]
    fn failure_modes_are_aligned_in_columns() {
        let recover = Summary { met: Some(60), ..of(TestKind::Recover) };
        let other = Summary {
            id: Some("FM_101".into()),
            test: "fm_101::repro".into(),
            name: "ack_before_fsync".into(),
            violated: [("INV_101".to_owned(), 9), ("INV_102".to_owned(), 64)].into(),
            ..summary()
        };
        insta::assert_snapshot!(show(&[other, summary(), of(TestKind::Prevent), recover], &[]), @r"
        FM_001 retry duplication   repro  INV_001 in 41 of 64 seeds                 prevent  64 of 64 triggered   recover  60 of 64 triggered   0.5 s = 4 h 48 min
        FM_101 ack before fsync    repro  INV_101 in 9, INV_102 in 64 of 64 seeds                                                               0.2 s = 1 h 36 min
        ");
    }

    #[test]
    fn experiments_come_before_tests() {
        let test =
            Summary { seeds: 1, wall_ms: 7, virtual_ns: 250_000_000, ..plain(TestKind::Test, "log::tests::survives") };
        let experiment = Summary { score: Some(1.0), ..plain(TestKind::Experiment, "slow_disk") };
        let elsewhere = Summary { package: "web".into(), ..test.clone() };
        insta::assert_snapshot!(show(&[elsewhere, test.clone()], &[]), @r"
        test   kv log::tests::survives    1 seed   passed   7 ms = 0.3 s
        test   web log::tests::survives   1 seed   passed   7 ms = 0.3 s
        ");
        insta::assert_snapshot!(show(&[test, experiment], &[]), @r"
        experiment   slow_disk              64 seeds   passed   score 1.00   0.2 s = 1 h 36 min
        test         log::tests::survives   1 seed     passed                7 ms = 0.3 s
        ");
    }

    #[test]
    fn failures_come_last_with_their_replay_lines() {
        let prevent = Summary {
            status: Status::Failed,
            seeds: 3,
            met: Some(3),
            token: Some("tm1:AAEC".into()),
            ..of(TestKind::Prevent)
        };
        let repro = Summary { status: Status::Failed, violated: BTreeMap::new(), token: None, ..summary() };
        let recover =
            Summary { status: Status::Failed, violated: [("INV_001".to_owned(), 1)].into(), ..of(TestKind::Recover) };
        let all = [repro, prevent, recover, plain(TestKind::Test, "survives")];
        insta::assert_snapshot!(show(&all, &["fm_001::prevent", "fm_001::repro", "index::is_new"]), @r"
        FM_001 retry duplication   repro  FAILED, nothing violated in 64 seeds   prevent  FAILED, 3 of 3 triggered   recover  FAILED, INV_001 in 1 of 64 seeds   0.5 s = 4 h 48 min

        test   survives   64 seeds   passed   0.2 s = 1 h 36 min

        FAILED  fm_001::repro (FM_001, kv)
        FAILED  fm_001::prevent (FM_001, kv)
        REPLAY  TUMULT_REPLAY=tm1:AAEC cargo test -p kv …
        FAILED  fm_001::recover (FM_001, kv)
        FAILED  index::is_new
        ");
    }

    #[test]
    fn test_that_another_machine_runs_is_marked() {
        let elsewhere = Summary { seeds: 0, met: Some(0), ..of(TestKind::Prevent) };
        let test = Summary { seeds: 0, ..plain(TestKind::Test, "survives") };
        let text = show(&[elsewhere, test], &[]);
        assert!(
            text.contains("prevent  on another machine") && text.contains("0 seeds   on another machine"),
            "{text}"
        );
    }

    #[test]
    fn exhaustive_search_counts_runs_instead_of_seeds() {
        let exhaustive = Record { counts_runs: true, ..summary().into() };
        assert_eq!(role(&exhaustive), "repro  INV_001 in 41 of 64 runs");
        assert_eq!(other(&exhaustive, false)[2], "64 runs");
        assert_eq!(other(&Record { counts_runs: false, ..exhaustive }, false)[2], "64 seeds");
    }

    #[test]
    fn legend_explains_the_score_only_if_there_is_one() {
        assert_eq!(legend(&[summary().into()]), "times: real time taken = virtual time simulated");
        let scored = Summary { score: Some(0.5), ..summary() };
        assert!(
            legend(&[summary().into(), scored.into()]).ends_with("score: resilience from 0 (outage) to 1 (no effect)")
        );
    }

    #[test]
    fn table_without_tests_is_empty() {
        assert_eq!(show(&[], &[]), "");
    }
}
