//! The mutant board, `mutants.md`. It removes each policy from each scenario and counts how often the
//! scenario's test would have failed. A test compares the board with the file, and reports policies whose removal no
//! scenario detects.

#![expect(clippy::disallowed_methods, reason = "runs each column on a separate thread")]

mod columns;
mod variants;

use std::fmt::Write as _;
use std::panic::resume_unwind;
use std::thread;

use tumult_models::job_queue::{Guard, JobQueue};

use crate::page::is_fresh;
use crate::systems::JOB_QUEUE;

/// Whether a column is a test or a variant of a failure mode.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Test,
    Variant,
}

/// Runs the scenario with a seed and a queue, with or without the operator's action. Returns whether an invariant was
/// violated, or `None` if the trigger did not take effect.
type Runs = Box<dyn Fn(u64, &JobQueue, bool) -> Option<bool> + Sync>;

/// A scenario.
struct Column {
    name: &'static str,
    kind: Kind,
    seeds: u64,
    /// The queue with all of its policies.
    queue: JobQueue,
    /// Whether an operator acts in the scenario.
    acts: bool,
    runs: Runs,
}

/// The part that is removed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Row {
    Nothing,
    Policy(Guard),
    /// The operator's action.
    Reconcile,
}

/// The result of a scenario without one part. Either the scenario does not have that part, or there are two counts: the
/// seeds with a violation, and the seeds in which the trigger took effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Cell {
    Absent,
    Violated(u64, u64),
}

impl Row {
    fn all() -> Vec<Self> {
        let policies = Guard::ALL.map(Self::Policy);
        [Self::Nothing].into_iter().chain(policies).chain([Self::Reconcile]).collect()
    }

    fn name(self) -> &'static str {
        match self {
            Self::Nothing => "*none*",
            Self::Policy(guard) => guard.name(),
            Self::Reconcile => "reconcile",
        }
    }
}

impl Cell {
    fn is_violated(self) -> bool {
        matches!(self, Self::Violated(n, _) if n > 0)
    }
}

impl Column {
    fn cell(&self, row: Row) -> Cell {
        let (queue, act) = match row {
            Row::Nothing => (self.queue.clone(), true),
            Row::Policy(guard) if self.queue.has(guard) => (self.queue.clone().without(guard), true),
            Row::Reconcile if self.acts => (self.queue.clone(), false),
            Row::Policy(_) | Row::Reconcile => return Cell::Absent,
        };
        let met: Vec<bool> = (0..self.seeds).filter_map(|seed| (self.runs)(seed, &queue, act)).collect();
        Cell::Violated(met.iter().filter(|violated| **violated).count() as u64, met.len() as u64)
    }
}

/// The results of all scenarios for each removed part.
struct Board {
    columns: Vec<Column>,
    cells: Vec<(Row, Vec<Cell>)>,
}

impl Board {
    /// Runs all columns, each on its own thread.
    fn of(columns: Vec<Column>) -> Self {
        let rows = Row::all();
        let by_column: Vec<Vec<Cell>> = thread::scope(|scope| {
            let rows = &rows;
            let begin = |column| scope.spawn(move || rows.iter().map(|row| Column::cell(column, *row)).collect());
            let threads: Vec<_> = columns.iter().map(begin).collect();
            threads.into_iter().map(|thread| thread.join().unwrap_or_else(|panic| resume_unwind(panic))).collect()
        });
        let cells = |n: usize| by_column.iter().map(|cells| cells[n]).collect();
        Self { cells: rows.iter().enumerate().map(|(n, row)| (*row, cells(n))).collect(), columns }
    }

    /// Returns descriptions of all gaps: policies whose removal no scenario detects, scenarios that pass without any
    /// one policy, and scenarios that fail with all policies enabled.
    fn gaps(&self) -> Vec<String> {
        let mut gaps = vec![];
        for (row, cells) in &self.cells {
            if *row == Row::Nothing {
                let wrong = self
                    .columns
                    .iter()
                    .zip(cells)
                    .filter(|(_, cell)| **cell == Cell::Violated(0, 0) || cell.is_violated());
                gaps.extend(wrong.map(|(column, _)| format!("`{}` fails with all policies enabled", column.name)));
            } else if !cells.iter().any(|cell| cell.is_violated()) {
                gaps.push(format!("no scenario fails without `{}`", row.name()));
            }
        }
        for (n, column) in self.columns.iter().enumerate() {
            if !self.cells.iter().any(|(row, cells)| *row != Row::Nothing && cells[n].is_violated()) {
                gaps.push(format!("`{}` passes whichever policy is removed", column.name));
            }
        }
        gaps
    }

    /// Returns a row for each removed part, with the scenarios that fail without it.
    fn table(&self, kind: Kind) -> String {
        let mut text = String::from("| removed policy | then fails |\n|---|---|\n");
        for (row, cells) in &self.cells {
            let results = self.columns.iter().zip(cells).filter(|(column, _)| column.kind == kind);
            let failing = results.filter_map(|(column, cell)| match cell {
                Cell::Violated(n, of) if n == of && *n > 0 => Some(column.name.to_owned()),
                Cell::Violated(n, of) if *n > 0 => Some(format!("{} ({n} of {of})", column.name)),
                Cell::Violated(..) | Cell::Absent => None,
            });
            let failing: Vec<String> = failing.collect();
            if !failing.is_empty() {
                writeln!(text, "| {} | {} |", row.name(), failing.join("; ")).expect("a string has room");
            }
        }
        text
    }

    fn text(&self) -> String {
        format!(
            "# Mutants\n\n\
             Generated by `TUMULT_BLESS=1 cargo test -p tumult-failure-modes board -- --ignored`; a test \
             fails if it is outdated.\n\n\
             Each row removes one policy of the job queue and lists the tests that then fail. A number counts the \
             seeds that violate an invariant, out of those in which the trigger took effect; without it, all do.\n\n{}\n\
             ## Variants\n\n\
             These variants of the failure modes need policies that another policy replaces in the tests above. Those \
             of FM_005 and FM_009 have only the named policies, and also count seeds in which the goodput does not \
             recover in time.\n\n{}",
            self.table(Kind::Test),
            self.table(Kind::Variant),
        )
    }
}

#[test]
#[cfg_attr(not(feature = "slow"), ignore = "takes a third of the time of all others")]
fn every_policy_is_needed_and_every_test_needs_one() {
    let board = Board::of(columns::all().into_iter().chain(variants::all()).collect());
    let gaps = board.gaps();
    assert!(gaps.is_empty(), "{}", gaps.join("\n"));
    is_fresh("mutants.md", "board -- --ignored", &board.text());
}

#[test]
fn each_test_of_the_catalog_has_a_column() {
    let columns: Vec<&str> = columns::all().iter().map(|column| column.name).collect();
    let modes = tumult_sim::failure_modes::failure_modes().expect("the catalog has no errors");
    for mode in modes.into_iter().filter(|mode| JOB_QUEUE.has(mode.id)) {
        for (part, is_there) in [("prevent", true), ("recover", mode.recover)] {
            let name = format!("{} {part}", mode.id);
            assert_eq!(columns.contains(&&*name), is_there, "add or remove the column `{name}` in board/columns.rs");
        }
    }
}

#[test]
fn gaps_in_the_board_are_reported() {
    let column = |name, violated: fn(&JobQueue) -> bool| Column {
        name,
        kind: Kind::Test,
        seeds: 2,
        queue: JobQueue::new(),
        acts: false,
        runs: Box::new(move |_, queue, _| Some(violated(queue))),
    };
    let broken = column("broken", |_| true);
    let blind = column("blind", |_| false);
    let sees = column("sees", |queue| !queue.has(Guard::Fencing));
    let gaps = Board::of(vec![broken]).gaps();
    assert_eq!(gaps[0], "`broken` fails with all policies enabled");
    let gaps = Board::of(vec![blind, sees]).gaps();
    assert!(gaps.contains(&"`blind` passes whichever policy is removed".to_string()), "{gaps:?}");
    assert!(gaps.contains(&"no scenario fails without `idempotent commit`".to_string()), "{gaps:?}");
    assert!(!gaps.iter().any(|gap| gap.contains("`sees`") || gap.contains("`fencing`")), "{gaps:?}");
}
