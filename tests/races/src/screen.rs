//! Judges whether a report leads its reader to a race.

use std::collections::BTreeSet;

/// Number of lines of the first screen.
const HEIGHT: usize = 40;

/// Returns whether the first screen of a report shows two threads, each at a line that the source marks with `// race`.
pub fn shows_racing_lines(report: &str) -> bool {
    report.lines().take(HEIGHT).filter_map(thread_at_marked_line).collect::<BTreeSet<_>>().len() > 1
}

fn thread_at_marked_line(step: &str) -> Option<&str> {
    let thread = step.split_once(" service: thread ")?.1.split(' ').next()?;
    let (file, line) = step.split_once("tests/races/")?.1.split(',').next()?.split_once(':')?;
    let source = std::fs::read_to_string(format!("{}/{file}", env!("CARGO_MANIFEST_DIR"))).ok()?;
    source.lines().nth(line.parse::<usize>().ok()?.checked_sub(1)?)?.contains("// race").then_some(thread)
}
