//! Explains what a failing run needs: each fault, how often the run fails without it, and the least amount of it.

use super::{Rate, Rerunner, other_runs};
use crate::search::shrink::{Shrunk, with};
use crate::search::starts::seed_of_run;
use tumult_base::{
    Choices, Drawn, EARLY_WAKE, FEW_EARLY_WAKES, Fired, MessageName, SPLIT, Variation, VariedChoices as _,
};
use tumult_kernel::trace::{Kind, RecordInternals as _, Recording};
use tumult_scenario::fault::{PlannedFault, When};
use tumult_scenario::sim::{DrawnWorkload, PlannedFaultInternals as _, SimConfig};

/// Number of runs that measure how often the test fails without a fault.
const RUNS: usize = 100;
/// A share of fewer runs would mislead.
const RUNS_MIN: usize = 3;
/// Fewer runs can all pass by chance, although the faults make one in ten fail.
const RUNS_WITHOUT_FAILURE_MIN: usize = 50;
/// Number of bisection steps that find the least amount of a fault.
const HALVINGS: u32 = 8;

/// Returns the lines of WHY: the size of the shrunk run, then what the failure needs.
pub(super) fn why(reruns: &Rerunner<'_>, shrunk: &Shrunk) -> Vec<String> {
    let config = &shrunk.config;
    let faults: Vec<PlannedFault> = config.plan.iter().flatten().cloned().collect();

    let mut rows: Vec<(String, String)> = vec![];
    for fault in &faults {
        let others: Vec<PlannedFault> = faults.iter().filter(|f| f.id != fault.id).cloned().collect();
        let n = reruns.sample(1, RUNS, 2 * faults.len() as u32);
        // This run itself, and others in which all random decisions differ.
        let without = with(config, &others);
        let mut runs = other_runs(&without, &shrunk.outcome, n - 1);
        runs.push(without);
        let least =
            least(reruns, config, &faults, fault).map_or_else(String::new, |least| format!("; needs at least {least}"));
        let tight = shrunk.tight.iter().find(|it| it.id == fault.id && it.lasts < fault.lasts).and_then(|it| it.lasts);
        let least = least + &tight.map_or_else(String::new, |lasts| format!("; {lasts:?} can be long enough"));
        let said = match reruns.failing(&runs) {
            Rate { runs: ..RUNS_MIN, .. } => least.trim_start_matches("; ").to_owned(),
            Rate { failing, runs } => format!("without it {failing} of {runs} runs fail{least}"),
        };
        rows.push((as_in_run(shrunk, fault).to_string(), said));
    }
    rows.extend(messages(shrunk));
    let width = rows.iter().map(|row| row.0.chars().count()).max().unwrap_or(0);
    let row = |(what, said): &(String, String)| format!("  {what:<width$}   {said}").trim_end().to_owned();
    let mut lines = vec![head(shrunk)];
    lines.extend(rows.iter().map(row));
    if !faults.is_empty() {
        let rate = reruns.failing(&other_runs(config, &shrunk.outcome, reruns.sample(1, RUNS, 2)));
        lines.extend(with_faults(faults.len(), rate));
    }
    let tests = &shrunk.outcome.executables.harness.tests;
    lines.extend(drawn(&config.choices, tests).into_iter().map(|line| format!("  {line}")));
    lines.extend(shrunk.outcome.workloads.iter().flat_map(operations));
    lines.extend(not_shrunk(shrunk));
    lines
}

/// Lists the operations that remain of a workload.
fn operations(workload: &DrawnWorkload) -> Vec<String> {
    const CHARS_MAX: usize = 200;
    let line = |(number, text): (u32, &String)| {
        format!("  operation {number}: {text:.CHARS_MAX$}{}", if text.chars().count() > CHARS_MAX { "…" } else { "" })
    };
    let more = workload.operations - workload.shown.len();
    (1..).zip(&workload.shown).map(line).chain((more > 0).then(|| format!("  and {more} more"))).collect()
}

/// Says how often runs with all `faults` of the shrunk run fail, if there are enough runs.
fn with_faults(faults: usize, Rate { failing, runs }: Rate) -> Option<String> {
    let those = if faults == 1 { "with it" } else { "with all of them" };
    let needs_timing = failing == 0 && runs >= RUNS_WITHOUT_FAILURE_MIN;
    let reason = if needs_timing { ": the shrunk run also needs its own timing" } else { "" };
    (runs >= RUNS_MIN).then(|| format!("  {those} {failing} of {runs} runs fail with other random decisions{reason}"))
}

/// Returns a fault with its time from the start of the run, like all times of a report. In a plan, the triggers of an
/// experiment count from its phase DURING.
pub(super) fn as_in_run(shrunk: &Shrunk, fault: &PlannedFault) -> PlannedFault {
    let delay = |planned: &PlannedFault| {
        let armed = shrunk.outcome.faults.iter().find(|outcome| outcome.fault.id == planned.id)?;
        let (When::At(planned), When::At(armed)) = (&planned.when, &armed.fault.when) else { return None };
        Some(armed.saturating_since(*planned))
    };
    let mut triggers = shrunk.config.plan.iter().flatten().filter(|planned| planned.is_trigger());
    match (&fault.when, triggers.find_map(delay).filter(|_| fault.is_trigger())) {
        (When::At(at), Some(delay)) => PlannedFault { when: When::At(*at + delay), ..fault.clone() },
        _ => fault.clone(),
    }
}

/// Names the random decisions that are still those of the seed, in one line. The failure may need none of them.
fn not_shrunk(shrunk: &Shrunk) -> Option<String> {
    let choices = &shrunk.config.choices;
    let all = [
        (shrunk.has_random_start_up, "startup"),
        (choices.latency == Drawn::Always, "latencies"),
        (choices.schedule == Drawn::Always, "the order of tasks"),
        (choices.messages.is_none(), "message delivery"),
        (choices.allowed_hits().is_none() && !shrunk.outcome.fired.is_empty(), "wake-ups, switches and buggify!"),
    ];
    let left: Vec<&str> = all.into_iter().filter_map(|(is_random, what)| is_random.then_some(what)).collect();
    (!left.is_empty()).then(|| format!("  not shrunk: {}", left.join(", ")))
}

/// `3 faults of 61, 2 operations of 46, 3 processes of 5      (212 replays, 1.9 s)`
fn head(shrunk: &Shrunk) -> String {
    let of = |n: usize, all: usize, one: &str, many: &str| format!("{n} {} of {all}", if n == 1 { one } else { many });
    let faults = shrunk.config.plan.as_ref().map_or(0, tumult_scenario::fault::Plan::len);
    // An ordinary machine has faults that are no part of the plan.
    let has_others = shrunk.config.choices.buggify.iter().flatten().any(|fired| fired.site == SPLIT);
    let mut parts = vec![match faults {
        0 if has_others => "the faults below".into(),
        0 => "no fault needed".into(),
        _ => of(faults, shrunk.faults, "fault", "faults"),
    }];
    if shrunk.operations > 0 {
        let left = shrunk.outcome.workloads.iter().map(|w| w.operations).sum();
        parts.push(of(left, shrunk.operations, "operation", "operations"));
    }
    let all = shrunk.outcome.process_names.len();
    parts.push(of(all - shrunk.config.choices.absent.len(), all, "process", "processes"));
    if seed_of_run(&shrunk.config) != shrunk.found {
        parts.push(format!("at seed {}", seed_of_run(&shrunk.config)));
    }
    let wall = shrunk.wall.as_secs_f64();
    let cut = if shrunk.cut_short { "; stopped at the time limit, which TUMULT_EXPLAIN=5m extends" } else { "" };
    let noun = if shrunk.replays == 1 { "replay" } else { "replays" };
    format!("{}      ({} {noun}, {wall:.1} s{cut})", parts.join(", "), shrunk.replays)
}

/// Returns the least amount of a fault with which the run still fails, if that is less than the full amount.
fn least(reruns: &Rerunner<'_>, config: &SimConfig, faults: &[PlannedFault], fault: &PlannedFault) -> Option<String> {
    let weakened = |share: f64| {
        let what = fault.what.weakened(share)?;
        Some(PlannedFault { what, ..fault.clone() })
    };
    weakened(0.5)?;
    let fails = |share: f64| {
        let Some(weak) = weakened(share) else { return false };
        let faults: Vec<_> = faults.iter().map(|f| if f.id == weak.id { weak.clone() } else { f.clone() }).collect();
        !reruns.is_out_of_time() && reruns.fails(&with(config, &faults))
    };
    let (mut low, mut high) = (0.0, 1.0);
    for _ in 0..HALVINGS {
        let middle = f64::midpoint(low, high);
        if fails(middle) { high = middle } else { low = middle }
    }
    // If nearly the full amount is needed, the least amount is not worth mentioning.
    (high < 0.95).then(|| weakened(high)?.what.amount()).flatten()
}

/// Returns the messages whose random fate the failure needs, with that fate.
fn messages(shrunk: &Shrunk) -> Vec<(String, String)> {
    let row = |m: &MessageName| {
        let (message, random_effect) = random_effect(shrunk, m);
        let need = if shrunk.cut_short { "at random" } else { "at random; otherwise the run passes" };
        (format!("{message} {}", random_effect.as_str()), need.into())
    };
    shrunk.config.choices.messages.iter().flatten().map(row).collect()
}

/// A random event in the transmission of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RandomEffect {
    Lost,
    Damaged,
    Doubled,
    Late,
}

impl RandomEffect {
    fn as_str(self) -> &'static str {
        match self {
            Self::Lost => "is lost",
            Self::Damaged => "is damaged",
            Self::Doubled => "arrives twice",
            Self::Late => "arrives out of order",
        }
    }

    /// Describes the message without that effect.
    pub(super) fn negated(self) -> &'static str {
        match self {
            Self::Lost => "not lost",
            Self::Damaged => "not damaged",
            Self::Doubled => "arriving once",
            Self::Late => "in order",
        }
    }
}

/// Returns the description of a message of the shrunk run, with its time, and what randomly happened to it.
pub(super) fn random_effect(shrunk: &Shrunk, m: &MessageName) -> (String, RandomEffect) {
    let index = |name: &str| shrunk.outcome.process_names.iter().position(|n| n == name).unwrap_or(0) as u64;
    let pair = index(&m.from) << 32 | index(&m.to);
    let all = || shrunk.outcome.recording.iter().flat_map(Recording::iter);
    let of = |kind| all().filter(move |r| r.kind == kind && r.a == pair && r.packet().1 == m.number);
    let at = of(Kind::Send).next().map_or_else(String::new, |r| format!("at {} ", r.at));
    let random_effect = if of(Kind::Drop).next().is_some() {
        RandomEffect::Lost
    } else if of(Kind::Corrupt).next().is_some() {
        RandomEffect::Damaged
    } else if of(Kind::Deliver).count() > 1 {
        RandomEffect::Doubled
    } else {
        RandomEffect::Late
    };
    (format!("message {at}{} -> {} #{}", m.from, m.to, m.number), random_effect)
}

/// Describes which decisions must stay random, although the decisive draw is unknown, and the `tests` that run together.
fn drawn(choices: &Choices, tests: &[String]) -> Vec<String> {
    let mut lines = vec![];
    let mut say = |what: &str, drawn: Drawn, plain: &str| match drawn {
        Drawn::Never | Drawn::Always => {}
        Drawn::Within(from, until) => lines.push(format!("{what} random from {from} to {until}, otherwise {plain}")),
    };
    say("latencies", choices.latency, "the median");
    say("order of tasks", choices.schedule, "the order in which they were woken");
    let (suspensions, others): (Vec<_>, Vec<_>) =
        choices.allowed_hits().into_iter().flatten().partition(|hit| hit.is_suspension());
    // A long list is not shrunk, and would push the cause off the first screen.
    let wakeups = others.iter().filter(|hit| hit.site == EARLY_WAKE).count();
    let is_listed = |hit: &&Fired| match Variation::of(hit) {
        Some(Variation::Test(_)) => false,
        _ => hit.site != EARLY_WAKE || wakeups <= FEW_EARLY_WAKES,
    };
    lines.extend((tests.len() > 1).then(|| format!("these tests in one process: `{}`", tests.join("`, `"))));
    lines.extend(others.into_iter().filter(is_listed).map(Fired::words));
    lines.extend(
        (wakeups > FEW_EARLY_WAKES).then(|| format!("{wakeups} spurious wake-ups, which also shift later steps")),
    );
    match suspensions[..] {
        [] => {}
        [only] => lines.push(only.words()),
        _ => {
            lines.push(format!("{} suspensions of threads between two calls, while the others run", suspensions.len()));
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tests_that_run_together_are_listed_by_name() {
        let choices = Choices::varied(&[Variation::Test(1), Variation::Test(2)]);
        assert_eq!(drawn(&choices, &["a".into(), "b".into()]), ["these tests in one process: `a`, `b`"]);
        assert!(drawn(&Choices::default(), &["a".into()]).is_empty());
    }

    #[test]
    fn only_many_runs_without_a_failure_show_that_it_needs_its_timing() {
        let names_timing = |failing, runs| with_faults(1, Rate { failing, runs }).map(|line| line.contains("timing"));
        assert_eq!(names_timing(0, 100), Some(true));
        assert_eq!(names_timing(1, 100), Some(false));
        assert_eq!(names_timing(0, 4), Some(false));
        assert_eq!(names_timing(0, 2), None);
    }
}
