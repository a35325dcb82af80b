//! A search of requests: disturbs each distinct request of one run in several ways, and continues after a failure.

use std::ops::Range;
use std::time::{Duration, Instant};

use super::walk::Walk;
use super::{End, with_planned};
use crate::report::{Exchange, RunView};
use crate::search::builder::Search;
use crate::search::found::Found;
use crate::search::main_loop::RunDigest;
use crate::search::padding::Padding;
use crate::search::runner::Runner;
use crate::search::token::Token;
use tumult_base::Time;
use tumult_base::judge::Obligation;
use tumult_kernel::trace::Kind;
use tumult_runtime::runtime::Failure;
use tumult_scenario::experiments::Phase;
use tumult_scenario::fault::{Between, What, When};
use tumult_scenario::sim::RunOutcome;

/// A short delay exceeds many timeouts but few limits of retries, and a long one most timeouts and leases.
const SHORT: Duration = Duration::from_secs(2);
const LONG: Duration = Duration::from_secs(65);
/// The time for which a killed machine stays down.
const DOWNTIME: Duration = Duration::from_secs(1);
/// A fault begins this long after a message has left, and so before it arrives.
const IN_FLIGHT: Duration = Duration::from_nanos(1);

const NO_REQUESTS: &str = "the search has no requests: no process sends data to another one over TCP while a fault can \
                           occur; add a workload, or use another search";

/// One fault at a request.
struct Disturbance {
    /// Says what happens to the request.
    words: &'static str,
    at: Time,
    what: What,
    lasts: Option<Duration>,
}

/// A run that has failed.
struct Finding<'a> {
    exchange: &'a Exchange,
    disturbance: &'a Disturbance,
    run: &'a RunDigest,
}

impl Finding<'_> {
    fn failure(&self) -> &Failure {
        self.run.failure.as_deref().expect("the run has failed")
    }

    /// Returns whether the same fault of the same machines has led to the same failure.
    fn is_like(&self, other: &Self) -> bool {
        self.disturbance.what == other.disturbance.what && self.failure().signature() == other.failure().signature()
    }
}

impl Search {
    /// Tries each disturbance at each distinct request.
    pub(in crate::search) fn exhaust_requests(&self, runner: &Runner<'_>, begun: Instant) -> Found {
        let config = self.plain_settings(runner);
        let first = runner.run_one(&config, true, Padding::NONE);
        let period = period_of_faults(&first);
        let view = first.recording.as_ref().map(|recording| RunView { recording, names: &first.process_names });
        let (exchanges, all) = view.map(|it| it.distinct_requests(&period)).unwrap_or_default();
        let faults: Vec<Vec<Disturbance>> =
            exchanges.iter().map(|it| self.disturbances(it, &first, period.end)).collect();
        if exchanges.is_empty() && first.failure.is_none() {
            self.state.ledger().miss(Obligation::Search, "requests", &|| NO_REQUESTS.into());
        }

        let runner = Runner { deadline: runner.deadline, stops_at_failure: false, ..runner.without_deadline() };
        let mut walk = Walk::new((self, &runner), (&config, first), "distinct requests", begun);
        let counts: Vec<usize> = faults.iter().map(Vec::len).collect();
        let end = walk.run(&counts, &|(request, fault)| {
            let Disturbance { at, what, lasts, .. } = &faults[request][fault];
            with_planned(&config, When::At(*at), what.clone(), *lasts)
        });

        let (done, tried) = (walk.done, counts[..walk.done].iter().sum::<usize>());
        let longest = faults.iter().flatten().filter_map(|it| it.lasts).max().unwrap_or_default();
        let limit =
            if longest < LONG { format!("; the end of DURING limits delays to {longest:.1?}") } else { String::new() };
        let extent = format!("{tried} faults at {done} of {} distinct requests ({all} in all){limit}", exchanges.len());
        let findings = walk.failures().map(|((request, fault), run)| Finding {
            exchange: &exchanges[request],
            disturbance: &faults[request][fault],
            run,
        });
        let causes = grouped(findings);
        let note = match end {
            End::Failed if causes.is_empty() => "the run fails without any fault of the search".into(),
            End::Failed => {
                format!("the search has tried {extent}; this report explains cause 1\n{}", self.list(&causes))
            }
            End::Passed | End::Interrupted => format!("no counterexample with {extent}"),
        };
        walk.conclude(end, &note, begun)
    }

    /// Returns the faults for a request of the `run`. They last until the `end` at most.
    fn disturbances(&self, exchange: &Exchange, run: &RunOutcome, end: Time) -> Vec<Disturbance> {
        let Exchange { sender, receiver, sent, handled, .. } = *exchange;
        let name = |process: u32| run.process_names[process as usize].clone();
        // The clients of an experiment file hold its verdict.
        let is_server = |process: u32| {
            run.roles.servers.contains(&process)
                && (!self.subject.is_standalone || run.executables.launched.contains(&process))
        };
        let at = handled + IN_FLIGHT;
        let left = end.saturating_since(at);
        let after =
            |words, what, lasts: Option<Duration>| Disturbance { words, at, what, lasts: lasts.map(|it| it.min(left)) };
        let (reset, hold) = (What::Reset(name(receiver)), What::Hold(Between::Two(name(sender), name(receiver))));
        let mut all = vec![
            Disturbance {
                words: "the connection breaks before",
                at: sent + IN_FLIGHT,
                what: reset.clone(),
                lasts: None,
            },
            after("the connection breaks after", reset, None),
            after("the reply is late for", hold.clone(), Some(SHORT)),
        ];
        all.extend((left > SHORT).then(|| after("the reply is very late for", hold, Some(LONG))));
        if is_server(sender) {
            all.push(after("the sender is killed after", What::Kill(name(sender)), Some(DOWNTIME)));
            all.push(after("the sender pauses after", What::Pause(name(sender)), Some(LONG)));
        }
        if is_server(receiver) {
            all.push(after("the receiver is killed after", What::Kill(name(receiver)), Some(DOWNTIME)));
        }
        all
    }

    /// Describes each cause by its failure, its first requests, and the command that explains it.
    fn list(&self, causes: &[Vec<Finding<'_>>]) -> String {
        const SHOWN: usize = 3;
        let mut lines = vec![];
        for (number, alike) in (1..).zip(causes) {
            let (failure, config) = (alike[0].failure().to_string(), alike[0].run.config.as_deref());
            lines.push(format!("cause {number} of {}: {}", causes.len(), failure.lines().next().unwrap_or_default()));
            lines.extend(
                alike.iter().take(SHOWN).map(|it| format!("  if {}  {}", it.disturbance.words, it.exchange.words)),
            );
            lines.extend((alike.len() > SHOWN).then(|| format!("  and {} more", alike.len() - SHOWN)));
            let token = config
                .filter(|_| number > 1)
                .map(|config| Token { is_unexplained: true, ..Token::of(&self.subject.id, config) });
            lines.extend(token.map(|token| format!("  {}", self.subject.command(&token))));
        }
        lines.join("\n")
    }
}

/// Returns the time after the start-up, or the phase DURING of an experiment.
fn period_of_faults(run: &RunOutcome) -> Range<Time> {
    let start =
        |phase: Phase| Some(run.recording.as_ref()?.iter().find(|r| r.kind == Kind::Phase && r.a == phase as u64)?.at);
    start(Phase::During).unwrap_or(run.executables.ready_at)..start(Phase::Post).unwrap_or(Time::MAX)
}

fn grouped<'a>(findings: impl Iterator<Item = Finding<'a>>) -> Vec<Vec<Finding<'a>>> {
    let mut causes: Vec<Vec<Finding<'a>>> = vec![];
    for finding in findings {
        match causes.iter_mut().find(|alike| alike[0].is_like(&finding)) {
            Some(alike) => alike.push(finding),
            None => causes.push(vec![finding]),
        }
    }
    causes
}
