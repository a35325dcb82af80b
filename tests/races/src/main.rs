//! Prints the tables of the benchmark: the mean number of runs until each scheduler finds each race.

use std::process::ExitCode;
use std::time::Duration;

use tumult_races::with_std::handlers::{Case, Version, cases};
use tumult_races::with_std::programs;
use tumult_races::{search, service, shows_racing_lines};

const USAGE: &str = "usage: tumult-races (bugs | handlers) SEARCHES LIMIT | (twins | handler-twins) RUNS | reports";

/// The name of a scheduler, and a function that gets the index of a race, the number of a search and a limit of runs.
/// It returns the number of runs including the failing one.
type Scheduler = (&'static str, fn(usize, u64, u64) -> Option<u64>);

const FOR_PROGRAMS: Scheduler =
    ("tumult", |index, number, limit| Some(search(programs::ALL[index], false, number, limit).case()? + 1));
const FOR_HANDLERS: Scheduler = ("tumult", |index, number, limit| {
    Some(service::search(cases().nth(index)?, Version::Buggy, number, limit, Duration::ZERO).case()? + 1)
});

fn main() -> ExitCode {
    let arguments: Vec<_> = std::env::args().skip(1).collect();
    let numbers: Option<Vec<u64>> = arguments.iter().skip(1).map(|text| text.parse().ok().filter(|n| *n > 0)).collect();
    match (arguments.first().map(String::as_str), numbers.as_deref()) {
        (Some("bugs"), Some(&[searches, limit])) => {
            let names = programs::ALL.map(|(name, _)| name);
            print_table(&names, &[&[FOR_PROGRAMS], others::FOR_PROGRAMS].concat(), searches, limit);
        }
        (Some("handlers"), Some(&[searches, limit])) => {
            let names: Vec<_> = cases().map(|case| case.name).collect();
            print_table(&names, &[&[FOR_HANDLERS], others::FOR_HANDLERS].concat(), searches, limit);
        }
        (Some("twins"), Some(&[runs])) => {
            for program in programs::ALL {
                search(program, true, 0, runs).assert_held();
                println!("the twin of {} passes {runs} runs", program.0);
            }
        }
        (Some("handler-twins"), Some(&[runs])) => {
            for case in cases() {
                service::search(case, Version::Fixed, 0, runs, Duration::ZERO).assert_held();
                println!("the twin of {} passes {runs} runs", case.name);
            }
        }
        (Some("reports"), Some([])) => cases().for_each(print_report),
        _ => {
            eprintln!("invalid arguments `{}`; {USAGE}", arguments.join(" "));
            return ExitCode::FAILURE;
        }
    }
    ExitCode::SUCCESS
}

fn print_report(case: &'static Case) {
    let found = service::search(case, Version::Buggy, 0, 100, Duration::from_secs(10));
    let report = found.report().unwrap_or_default();
    println!("{}: the first screen shows both racing lines: {}\n{report}", case.name, shows_racing_lines(report));
}

fn print_table(races: &[&str], schedulers: &[Scheduler], searches: u64, limit: u64) {
    // The worker of an isolated search repeats all earlier work of other schedulers, so each column is finished in turn.
    let column = |(_, run): &Scheduler| -> Vec<Mean> {
        (0..races.len()).map(|index| Mean::of((0..searches).map(|n| run(index, n, limit)), limit)).collect()
    };
    let columns: Vec<_> = schedulers.iter().map(column).collect();
    let row = |first: &str, cells: Vec<String>| println!("| {first} | {} |", cells.join(" | "));
    row("race", schedulers.iter().map(|(name, _)| (*name).to_owned()).collect());
    println!("|---|{}", "---:|".repeat(schedulers.len()));
    for (index, name) in races.iter().enumerate() {
        row(name, columns.iter().map(|column| column[index].text(searches)).collect());
    }
    let summary = |of: fn(&[Mean]) -> String| columns.iter().map(|column| of(column)).collect();
    row(
        "**found in each search**",
        summary(|column| column.iter().filter(|mean| mean.misses == 0).count().to_string()),
    );
    row("**median**", summary(|column| format!("{:.1}", median(column))));
    row("**geometric mean**", summary(|column| format!("{:.1}", geometric_mean(column))));
}

/// The result of the searches of one scheduler for one race.
#[derive(Clone, Copy)]
struct Mean {
    /// A search that finds nothing counts with its limit.
    runs: f64,
    misses: u64,
}

impl Mean {
    fn of(searches: impl Iterator<Item = Option<u64>>, limit: u64) -> Self {
        let searches: Vec<_> = searches.collect();
        let runs = searches.iter().map(|runs| runs.unwrap_or(limit)).sum::<u64>() as f64 / searches.len() as f64;
        Self { runs, misses: searches.iter().filter(|runs| runs.is_none()).count() as u64 }
    }

    fn text(self, searches: u64) -> String {
        match self.misses {
            0 => format!("{:.1}", self.runs),
            misses if misses == searches => "–".to_owned(),
            _ => format!("> {:.0}", self.runs),
        }
    }
}

fn median(column: &[Mean]) -> f64 {
    let mut runs: Vec<_> = column.iter().map(|mean| mean.runs).collect();
    runs.sort_by(f64::total_cmp);
    f64::midpoint(runs[(runs.len() - 1) / 2], runs[runs.len() / 2])
}

fn geometric_mean(column: &[Mean]) -> f64 {
    (column.iter().map(|mean| mean.runs.ln()).sum::<f64>() / column.len() as f64).exp()
}

#[cfg(not(feature = "shuttle"))]
mod others {
    pub(super) const FOR_PROGRAMS: &[super::Scheduler] = &[];
    pub(super) const FOR_HANDLERS: &[super::Scheduler] = &[];
}

#[cfg(feature = "shuttle")]
mod others;
