//! Finds the lines that distinguish a failing run from similar runs that pass, by the edges of an instrumented build.
//!
//! The similar runs share a part of the failing run's past, or were tried while it was shrunk. Edges are ranked by Ochiai's
//! coefficient (Abreu et al. 2007), and equal ones by their first execution, because a cause precedes its effects.

use super::branches;
use crate::report::{Suspect, Suspects};
use crate::search::exhaust::SearchKind;
use crate::search::padding::Padding;
use crate::search::runner::Runner;
use crate::search::seeds::Cases;
use crate::search::shrink::Shrunk;
use crate::search::starts::with_other_seed;
use crate::search::subject::{INSTRUMENT, Subject};
use crate::search::time_limit::TimeLimit;
use tumult_base::collections::HashMap;
use tumult_base::{OrderBy, Seed};
use tumult_kernel::trace::Kind;
use tumult_runtime::runtime::Edge;
use tumult_scenario::sim::{RunOutcome, SimConfig};

/// Number of runs of each of the three kinds that are compared: tried while shrinking, branched off, and with another seed.
const RUNS_OF_KIND: usize = 48;
/// Minimum number of passing runs from which a conclusion is drawn.
const PASSING_MIN: usize = 4;
/// Maximum number of edges whose lines are looked up, and of functions in a report.
const LOCATED_MAX: usize = 400;
const SHOWN_MAX: usize = 5;

/// The numbers of runs that fail in the same way, and that pass.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Counts {
    failing: usize,
    passing: usize,
}

impl Counts {
    /// Returns whether an edge with these counts is in nine of ten failing runs, and in at most a third of the passing ones.
    const fn stands_out(self, all: Self) -> bool {
        10 * self.failing >= 9 * all.failing && 3 * self.passing <= all.passing
    }

    /// Returns a number that is the smaller, the greater Ochiai's coefficient is.
    const fn rank(self) -> usize {
        ((self.failing + self.passing) << 20) / (self.failing * self.failing)
    }
}

/// Finds the suspect lines of a shrunk failing run, which was `found` with these settings.
pub(in crate::search) fn suspects(
    runner: &Runner<'_>,
    shrunk: &Shrunk,
    found: &SimConfig,
    limit: &TimeLimit<'_>,
) -> Suspects {
    let Some(failure) = &shrunk.outcome.failure else { return Suspects::default() };
    let run = |config: &SimConfig, located: Vec<u64>| {
        let mut config = config.clone();
        config.search.edges = Some(located);
        limit.run(&|| "comparing runs".to_owned(), || runner.run_one(&config, false, Padding::NONE))
    };
    let is_same =
        |outcome: &RunOutcome| outcome.failure.as_ref().is_some_and(|it| it.signature() == failure.signature());
    let first = run(&shrunk.config, vec![]);
    if !is_same(&first) {
        return Suspects::none("unknown: the run ends differently while coverage is collected".into());
    }
    if first.killed_by.is_some() {
        return Suspects::none("unknown: the failure kills the run's process, so its coverage is lost".into());
    }
    let end = panic_event(&shrunk.outcome).unwrap_or(usize::MAX);
    let mut all = Counts { failing: 1, passing: 0 };
    let mut edges: HashMap<u64, Counts> =
        first.edges.iter().filter(|edge| edge.events as usize <= end).map(|edge| (edge.id, all)).collect();
    for config in similar_runs(shrunk, found).iter().take_while(|_| limit.allows(2)) {
        let outcome = run(config, vec![]);
        let add = |counts: &mut Counts| {
            counts.failing += usize::from(is_same(&outcome));
            counts.passing += usize::from(outcome.failure.is_none());
        };
        add(&mut all);
        outcome.edges.iter().for_each(|edge| edges.get_mut(&edge.id).into_iter().for_each(add));
        // The remaining runs would hardly give enough passing ones.
        if all.failing >= RUNS_OF_KIND && all.passing < PASSING_MIN / 2 {
            break;
        }
    }
    let Counts { failing, passing } = all;
    if passing < PASSING_MIN {
        return Suspects::none(format!("unknown: only {passing} of {} similar runs pass", failing + passing));
    }
    let mut ranked: Vec<(usize, (u64, Counts))> =
        edges.into_iter().enumerate().filter(|(_, it)| it.1.stands_out(all)).collect();
    ranked.order_by(|(position, (_, counts))| (counts.rank(), *position));
    let ranked: Vec<(u64, Counts)> = ranked.into_iter().map(|(_, edge)| edge).take(LOCATED_MAX).collect();
    let located = run(&shrunk.config, ranked.iter().map(|(id, _)| *id).collect()).edges;
    let ranked = describe(&ranked, &located, all, &failure.to_string());
    if ranked.is_empty() {
        return Suspects::none(format!("no line stands out among {failing} failing and {passing} passing runs"));
    }
    Suspects { ranked, reason: String::new() }
}

/// Returns the line of SUSPECT for a build without instrumentation: the command that searches with it.
pub(in crate::search) fn advice(subject: &Subject, cases: &Cases, kind: Option<SearchKind>) -> Option<String> {
    let is_possible = cfg!(all(target_os = "linux", target_arch = "x86_64")) && !subject.is_instrumented();
    let search = subject.search_command().filter(|_| is_possible)?;
    let extent = match (kind, cases) {
        (Some(kind), _) => format!(" --search {}", kind.name()),
        (None, Cases::Numbered { total, .. }) => format!(" --seeds {total}"),
        (None, Cases::Given(_)) => String::new(),
    };
    Some(format!("for suspect lines, run `{search}{extent} {INSTRUMENT}`"))
}

/// Returns the number of the event at which an executable has printed its last panic. Its later edges only unwind.
fn panic_event(outcome: &RunOutcome) -> Option<usize> {
    let recording = outcome.recording.as_ref()?;
    let is_panic = |bytes| String::from_utf8_lossy(bytes).contains(" panicked at ");
    (0..recording.len()).rfind(|n| recording.get(*n).is_some_and(|it| it.kind == Kind::Output && is_panic(it.bytes)))
}

/// Returns runs that resemble the shrunk one. The kinds alternate, so that a time limit leaves some of each.
fn similar_runs(shrunk: &Shrunk, found: &SimConfig) -> Vec<SimConfig> {
    let events = shrunk.outcome.recording.as_ref().map_or(0, tumult_kernel::trace::Recording::len);
    let mut tried = shrunk.held.iter().rev();
    let of_each_kind = |n: usize| {
        // 29 has no divisor in common with the number of runs, so the first runs already branch off all over the trace.
        let event = events * (n * 29 % RUNS_OF_KIND) / RUNS_OF_KIND;
        let seed = Seed(shrunk.config.seed.0.wrapping_add(1 + n as u64));
        let branched = branches(&shrunk.config, event as u64, n + 1).pop();
        let other = with_other_seed(shrunk.config.clone(), seed, shrunk.outcome.executables.can_share_start);
        [tried.next().cloned(), branched, Some(other)]
    };
    std::iter::once(found.clone()).chain((0..RUNS_OF_KIND).flat_map(of_each_kind).flatten()).collect()
}

/// Describes the best edge of each function. The place that the text of the `failure` names is no news.
fn describe(ranked: &[(u64, Counts)], located: &[Edge], all: Counts, failure: &str) -> Vec<Suspect> {
    let mut suspects: Vec<Suspect> = vec![];
    for (id, counts) in ranked {
        let Some(Edge { at, lines, .. }) = located.iter().find(|it| it.id == *id) else { continue };
        let Some((code, callers)) = lines.split_first() else { continue };
        let is_failure =
            failure.split(&*code.location).skip(1).any(|rest| !rest.starts_with(|c: char| c.is_ascii_digit()));
        // A function has two forms of its name if it is also inlined.
        let is_known = suspects
            .iter()
            .any(|it| it.code.file == code.file && (it.code.function == code.function || it.code.line == code.line));
        if is_failure || is_known || suspects.len() == SHOWN_MAX {
            continue;
        }
        let evidence = format!(
            "executed in {} of {} failing runs and in {} of {} passing ones, first at {at}",
            counts.failing, all.failing, counts.passing, all.passing
        );
        suspects.push(Suspect { code: code.clone(), evidence, callers: callers.to_vec() });
    }
    suspects
}

#[cfg(test)]
mod tests {
    use super::*;
    use tumult_base::Time;
    use tumult_runtime::runtime::CodeLine;

    const ALL: Counts = Counts { failing: 20, passing: 60 };

    #[test]
    fn edge_of_most_failing_and_few_passing_runs_stands_out() {
        let counts = |failing, passing| Counts { failing, passing };
        assert!(counts(18, 20).stands_out(ALL) && !counts(17, 0).stands_out(ALL) && !counts(20, 21).stands_out(ALL));
        let ranks = [counts(20, 0), counts(19, 0), counts(20, 5)].map(Counts::rank);
        assert!(ranks.is_sorted_by(|a, b| a < b), "{ranks:?}");
    }

    #[test]
    fn each_function_is_named_once_and_the_place_of_the_failure_never() {
        let edge = |id, function: &str, location: &str| {
            let line =
                CodeLine { function: function.into(), location: location.into(), file: "a.rs".into(), line: id as u32 };
            Edge { id, at: Time::ZERO, events: 0, lines: vec![line] }
        };
        let located = [edge(0, "check", "a.rs:41"), edge(1, "put", "a.rs:4"), edge(2, "put", "a.rs:5")];
        let ranked = [0, 1, 2, 3].map(|id| (id, Counts { failing: 20, passing: 1 }));
        let suspects = describe(&ranked, &located, ALL, "panicked at a.rs:41:9");
        assert_eq!((suspects.len(), &*suspects[0].code.location), (1, "a.rs:4"));
        assert!(suspects[0].evidence.contains("in 20 of 20 failing runs and in 1 of 60 passing ones"), "{suspects:?}");
    }
}
