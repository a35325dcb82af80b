//! The reports of runs with executables, their tokens, and the marks inside executables.
#![cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]

mod marks;
mod replays;
mod stacks;

use std::time::Duration;

use tumult_sim::Sim;
use tumult_sim::process::{Command, command};
use tumult_sim::search::{Isolation, Search};

const MARKED: &str = env!("CARGO_BIN_EXE_marked");
const SECOND: Duration = Duration::from_secs(1);

fn marked(what: &str) -> Command {
    command(MARKED).arg(what)
}

/// Returns a search of one seed in this process, which may change files between its searches.
fn search() -> Search {
    Search::new("reports").seeds(1).isolation(Isolation::None)
}

/// Returns the report of a simulation that fails.
fn report_of(declare: impl Fn(&mut Sim) + Sync) -> String {
    let found = search().run(|sim| {
        declare(sim);
        sim.run();
    });
    found.report().expect("the run fails").to_owned()
}

/// Returns `FILE:LINE` for the line of a file of this package that ends with a comment.
fn line_with(file: &str, comment: &str) -> String {
    let text = std::fs::read_to_string(format!("{}/{file}", env!("CARGO_MANIFEST_DIR"))).unwrap();
    let index = text.lines().position(|line| line.ends_with(&format!("// {comment}"))).unwrap();
    format!("tests/executables/{file}:{}", index + 1)
}

/// Asserts that the text has these parts in this order.
#[track_caller]
fn assert_in_order(text: &str, parts: &[&str]) {
    let mut rest = text;
    for part in parts {
        rest = rest.split_once(part).unwrap_or_else(|| panic!("expected `{part}` of {parts:?} in:\n{text}")).1;
    }
}
