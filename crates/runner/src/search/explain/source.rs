//! Names the source of variation that decides whether an ordinary test fails, by changing one source at a time.
//!
//! *Must never* name a source unless a run has passed in which only that source differs.

use std::cell::RefCell;

use super::order::deciding_pair;
use super::{End, end};
use crate::report::threads::{Lanes, Threads, aligned, operation, words};
use crate::search::padding::Padding;
use crate::search::runner::Runner;
use crate::search::shrink::Cutoff;
use crate::search::shrink::ddmin;
use crate::search::starts::with_other_seed;
use crate::search::time_limit::TimeLimit;
use tumult_base::{Choices, Fired, Key, STALL, STALL_IN_TURN, SUSPENSION, Seed, Variation, VariedChoices as _};
use tumult_runtime::runtime::executables::ExecutablesOutcome;
use tumult_runtime::runtime::steps::{Act, Step, ThreadId};
use tumult_scenario::fault::FaultKind;
use tumult_scenario::sim::SimConfig;

/// Number of runs with other random bytes, and with other schedules.
const TRIES: u64 = 32;
/// Number of runs with other start times, and with other orders of directories; and the distance of these times.
const PLAIN_TRIES: u64 = 4;
const LATER_NS: u64 = 111_111_111_111_111;
/// Number of failing runs, and of passing ones, whose steps are compared.
const COMPARED: usize = 6;
/// Maximum number of steps that are shown for a source.
const SHOWN: usize = 3;

/// The explanation of a failing test.
#[derive(Debug, Default)]
pub(in crate::search) struct Source {
    /// The lines of WHY; none if no source was found.
    pub(in crate::search) why: Vec<String>,
    pub(in crate::search) how: Vec<String>,
    pub(in crate::search) lanes: Vec<Lanes>,
}

impl Source {
    /// Describes the steps of a failing run, without a source.
    pub(in crate::search) fn of_steps(failing: &Threads) -> Self {
        Self { why: vec![], how: failing.how(), lanes: vec![failing.lanes("the failing run", &[])] }
    }
}

/// Repeats a run, and returns its steps if it ends as expected: with the failure of this `signature`, or without any.
pub(in crate::search) fn observe(runner: &Runner<'_>, config: &SimConfig, signature: Option<&str>) -> Option<Threads> {
    observed_run(runner, config, signature).map(|run| Threads::new(run, signature.is_some()))
}

/// Does the same, and returns all facts about the executables.
pub(in crate::search) fn observed_run(
    runner: &Runner<'_>,
    config: &SimConfig,
    signature: Option<&str>,
) -> Option<ExecutablesOutcome> {
    let mut config = config.clone();
    config.search.inquiry.observes = true;
    let outcome = runner.run_one(&config, false, Padding::NONE);
    let is_expected = outcome.failure.map(|failure| failure.signature()).as_deref() == signature;
    is_expected.then_some(outcome.executables)
}

/// Explains a failing run. Without a `limit` of time for further runs, it only describes the steps.
pub(in crate::search) fn find(
    runner: &Runner<'_>,
    config: &SimConfig,
    signature: &str,
    limit: Option<&TimeLimit<'_>>,
) -> Source {
    let Some(failing) = observe(runner, config, Some(signature)) else { return Source::default() };
    let Findings { why, deciding, passing } =
        limit.filter(|_| !has_other_faults(config)).map_or_else(Findings::default, |limit| {
            Trials { runner, config, signature, limit, failing: &failing, found: RefCell::default() }.run()
        });
    let passing = passing.and_then(|config| observe(runner, &config, None));
    let passing = passing.map(|run| run.lanes("a passing run", &deciding));
    Source {
        why,
        how: failing.how(),
        lanes: [failing.lanes("the failing run", &deciding)].into_iter().chain(passing).collect(),
    }
}

/// Returns whether a run has faults of `--faults` besides slow threads. The general explanation measures those.
fn has_other_faults(config: &SimConfig) -> bool {
    let is_known =
        |hit: &Fired| Variation::of(hit).is_some() || [STALL, STALL_IN_TURN, SUSPENSION].contains(&&*hit.site);
    config.plan.iter().flatten().any(|fault| fault.what.kind() != FaultKind::SlowThreads)
        || !config.choices.buggify.iter().flatten().all(is_known)
}

/// Describes a calendar time in nanoseconds.
fn time_of_day(ns: u64) -> String {
    let (seconds, micros) = (ns / 1_000_000_000, ns / 1_000 % 1_000_000);
    format!(
        "{:02}:{:02}:{:02}.{micros:06} UTC (Unix time {seconds})",
        seconds / 3_600 % 24,
        seconds / 60 % 60,
        seconds % 60
    )
}

/// Returns the suspension with which the steps begin, a step of another thread during it, and whether that uses the same address.
fn overtaking(steps: &[Step]) -> (&Step, Option<&Step>, bool) {
    let meanwhile = || {
        let others = steps[1..].iter().take_while(|step| step.thread != steps[0].thread);
        others.filter(|step| {
            !step.caller.lines.is_empty() && !step.caller.panics && !matches!(step.act, Act::Suspended(_))
        })
    };
    let access = |act: fn(u64) -> Act| {
        meanwhile().find(|step| matches!(steps[0].act, Act::Suspended(at) if step.act == act(at)))
    };
    let conflicting = access(Act::Writes).or_else(|| access(Act::Reads));
    (&steps[0], conflicting.or_else(|| meanwhile().last()), conflicting.is_some())
}

#[derive(Default)]
struct Findings {
    why: Vec<String>,
    /// The steps that these lines name.
    deciding: Vec<Step>,
    /// The first run that has passed.
    passing: Option<SimConfig>,
}

/// The runs that differ from a failing one in one source.
struct Trials<'a> {
    runner: &'a Runner<'a>,
    config: &'a SimConfig,
    signature: &'a str,
    limit: &'a TimeLimit<'a>,
    failing: &'a Threads,
    found: RefCell<Findings>,
}

impl Trials<'_> {
    fn run(self) -> Findings {
        self.other_tests();
        // A passing run with the same tests would say more than one without a test.
        let without_test = self.found.borrow_mut().passing.take();
        let known = self.found.borrow().why.len();
        self.stalls();
        self.suspensions();
        for variation in self.variations() {
            self.variation(variation);
        }
        // Other schedules and other bytes would also move a stall or a suspension.
        if self.found.borrow().why.len() == known {
            self.order();
            self.random_bytes();
        }
        // The plainest run starts at midnight and has sorted directories, which can be the cause too.
        let others = (1..=PLAIN_TRIES).flat_map(|n| [Variation::StartTime(n * LATER_NS), Variation::DirectoryOrder(n)]);
        for variation in others.take_while(|_| self.found.borrow().why.is_empty() && self.variations().is_empty()) {
            self.variation(variation);
        }
        if known > 0 && self.found.borrow().deciding.is_empty() {
            self.shared_memory();
        }
        let found = self.found.into_inner();
        Findings { passing: found.passing.or(without_test), ..found }
    }

    fn variations(&self) -> Vec<Variation> {
        self.config.choices.variations()
    }

    fn end(&self, config: &SimConfig) -> Option<End> {
        let end = self.limit.allows(1).then(|| end(self.runner, self.limit, Cutoff::NONE, config, self.signature))?;
        if end == End::Held {
            self.found.borrow_mut().passing.get_or_insert_with(|| config.clone());
        }
        Some(end)
    }

    /// Returns whether the run has such hits, and passes without them.
    fn needs(&self, is_meant: impl Fn(&Fired) -> bool) -> bool {
        let mut without = self.config.clone();
        without.choices.buggify.iter_mut().for_each(|hits| hits.retain(|hit| !is_meant(hit)));
        without != *self.config && self.end(&without) == Some(End::Held)
    }

    /// Adds a source, with a row for each of its steps.
    fn state(&self, headline: String, mut rows: Vec<(&Step, Vec<String>)>) {
        rows.dedup_by(|a, b| a.1 == b.1);
        let (steps, cells): (Vec<&Step>, Vec<_>) = rows.into_iter().unzip();
        let mut found = self.found.borrow_mut();
        let headline = if found.why.is_empty() { headline } else { format!("and {headline}") };
        found.why.extend([headline].into_iter().chain(aligned(&cells).iter().map(|line| format!("  {line}"))));
        found.deciding.extend(steps.into_iter().cloned());
    }

    fn row<'s>(&self, step: &'s Step) -> (&'s Step, Vec<String>) {
        (step, self.failing.cells(step, &words(step)))
    }

    /// Returns the positions of the last steps with such an action.
    fn last(&self, is_meant: fn(&Act) -> bool) -> Vec<usize> {
        let steps = &self.failing.steps;
        let mut all: Vec<usize> = (0..steps.len()).filter(|n| is_meant(&steps[*n].act)).collect();
        all.dedup_by_key(|n| (steps[*n].thread, &steps[*n].act, &steps[*n].caller));
        all.split_off(all.len().saturating_sub(SHOWN))
    }

    fn other_tests(&self) {
        if let tests @ [_, _, ..] = &self.failing.harness.tests[..]
            && self
                .variations()
                .iter()
                .any(|it| matches!(it, Variation::Test(_)) && self.needs(|hit| *hit == it.fired()))
        {
            let is_parallel = self.variations().iter().any(|it| matches!(it, Variation::TestThreads(_)));
            let manner = if is_parallel { "in parallel" } else { "in this order" };
            self.state(format!("another test: `{}` pass alone, but not {manner}", tests.join("`, `")), vec![]);
            self.shared_file();
        }
    }

    /// Names the last file of the failing thread that the run has created, and that another test has used before.
    fn shared_file(&self) {
        let steps = &self.failing.steps;
        let of_tests = steps.iter().filter(|step| step.thread.0 == 0 && step.name.contains('`') && !step.caller.panics);
        let uses: Vec<_> = of_tests
            .filter_map(
                |step| if let Act::Uses { path, exists } = &step.act { Some((step, path, *exists)) } else { None },
            )
            .collect();
        let own = uses.iter().enumerate().filter(|(_, it)| steps.last().is_some_and(|last| last.thread == it.0.thread));
        let found = own.rev().find_map(|(position, &(step, path, exists))| {
            let other =
                uses[..position].iter().rfind(|it| it.0.thread != step.thread && it.1 == path && (exists || it.2))?;
            Some((path, [other.0, step]))
        });
        if let Some((path, pair)) = found {
            self.state(format!("both use the file {path}"), pair.map(|step| self.row(step)).into());
        }
    }

    /// Names the last access of the failing thread to an address that another test has written before.
    fn shared_memory(&self) {
        let steps = &self.failing.steps;
        // The counters of std are shared too, and freed memory is used again.
        let is_of_std =
            |step: &Step| ["drop", "spawn", "scope", "clone", "print"].iter().any(|it| operation(step).contains(it));
        let is_meant =
            |step: &Step| step.caller.is_own && !step.caller.panics && step.name.contains('`') && !is_of_std(step);
        let pair = steps.iter().enumerate().rev().find_map(|(position, step)| {
            let (Act::Reads(address) | Act::Writes(address)) = step.act else { return None };
            let earlier = &steps[..if is_meant(step) && step.thread == steps.last()?.thread { position } else { 0 }];
            Some([
                earlier
                    .iter()
                    .rfind(|it| it.act == Act::Writes(address) && it.thread != step.thread && is_meant(it))?,
                step,
            ])
        });
        if let Some(pair) = pair {
            self.state("both use one address in memory".into(), pair.map(|step| self.row(step)).into());
        }
    }

    fn stalls(&self) {
        if !self.needs(|hit| hit.site == STALL || hit.site == STALL_IN_TURN) {
            return;
        }
        let (steps, mut rows) = (&self.failing.steps, vec![]);
        let stalls = self.last(|act| matches!(act, Act::Stalls(_)));
        for stall in stalls.iter().map(|n| &steps[*n]) {
            let moment =
                if stall.caller.lines.is_empty() { String::new() } else { format!(" in {}", operation(stall)) };
            rows.push((stall, self.failing.cells(stall, &(words(stall) + &moment))));
        }
        // A test that sleeps and hopes is repaired at its sleep.
        let is_sleep =
            |step: &&Step| step.caller.is_own && ["sleep", "timeout"].iter().any(|it| operation(step).contains(it));
        let is_of_last = |step: &&Step| steps.last().is_some_and(|last| last.thread == step.thread);
        let sleep = steps
            .iter()
            .filter(is_of_last)
            .rfind(is_sleep)
            .filter(|it| rows.iter().all(|row| row.0.thread != it.thread));
        rows.extend(
            sleep.map(|step| (step, self.failing.cells(step, &format!("waits too briefly in {}", operation(step))))),
        );
        self.state(
            "a stall of a thread, as on a busy machine (slow-threads): it passes without the stall".into(),
            rows,
        );
    }

    fn suspensions(&self) {
        if !self.needs(|hit| hit.site == SUSPENSION) {
            return;
        }
        let pairs: Vec<_> = self
            .last(|act| matches!(act, Act::Suspended(_)))
            .into_iter()
            .map(|n| overtaking(&self.failing.steps[n..]))
            .collect();
        // A suspension without a conflict may only bring the threads together.
        let has_conflict = pairs.iter().any(|(.., conflicts)| *conflicts);
        let mut rows = vec![];
        for (suspended, other, _) in pairs.into_iter().filter(|(.., conflicts)| *conflicts == has_conflict) {
            rows.push(self.row(suspended));
            rows.extend(other.map(|step| (step, self.failing.cells(step, &format!("{} meanwhile", words(step))))));
        }
        self.state(
            "a race between two operations of a thread: it passes if no other thread runs between them".into(),
            rows,
        );
    }

    /// Tries the run without a variation that it has, or with one of a kind that it lacks.
    fn variation(&self, variation: Variation) {
        let is_present = self.variations().contains(&variation);
        let (headline, steps) = match variation {
            Variation::StartTime(ns) => {
                let [fails, passes] = if is_present { [ns, 0] } else { [0, ns] }
                    .map(|ns| time_of_day(self.config.epoch_ns.cast_unsigned() + ns));
                (
                    format!("the clock: it fails if it starts at {fails}, and passes at {passes}"),
                    self.last(|act| *act == Act::Clock),
                )
            }
            Variation::DirectoryOrder(_) => {
                let order = if is_present { "sorted" } else { "in a different order" };
                let headline = format!(
                    "the order of a directory: it passes if the entries are {order}, which no file system promises"
                );
                (headline, self.last(|act| matches!(act, Act::Lists(_))))
            }
            _ => return,
        };
        let mut added = self.config.clone();
        added.choices.buggify.get_or_insert_default().push(variation.fired());
        if self.needs(|hit| *hit == variation.fired()) || !is_present && self.end(&added) == Some(End::Held) {
            self.state(headline, steps.into_iter().map(|n| self.row(&self.failing.steps[n])).collect());
        }
    }

    /// Returns the reads of random bytes, with those bytes.
    fn reads(&self) -> Vec<(&Step, (ThreadId, Vec<u8>))> {
        let steps = self.failing.steps.iter();
        steps
            .filter_map(
                |it| if let Act::Random(bytes) = &it.act { Some((it, (it.thread, bytes.clone()))) } else { None },
            )
            .collect()
    }

    /// Tries other seeds with the same variations and the same random bytes.
    fn order(&self) {
        let mut other = SimConfig { choices: Choices::varied(&self.variations()), ..self.config.clone() };
        other.search.inquiry.random = self.reads().into_iter().map(|(_, read)| read).collect();
        let (mut failing, mut passing, mut ends) = (vec![self.failing.clone()], vec![], vec![]);
        let seeds = (1..=TRIES).map(|n| Seed(other.seed.0.wrapping_add(n)));
        for config in seeds.map(|seed| with_other_seed(other.clone(), seed, other.search.keeps_start_up)) {
            let Some(end) = self.end(&config) else { break };
            ends.push(end);
            match end {
                End::Held if passing.len() < COMPARED => passing.extend(observe(self.runner, &config, None)),
                End::Same if failing.len() < COMPARED && !passing.is_empty() => {
                    failing.extend(observe(self.runner, &config, Some(self.signature)));
                }
                _ => {}
            }
        }
        let share = format!(
            "({} of {} other schedules fail)",
            ends.iter().filter(|end| **end == End::Same).count(),
            ends.len()
        );
        if let Some(pair) = deciding_pair(&failing, &passing) {
            let rows = pair.into_iter().zip(["comes first in failing runs", "comes first in passing runs"]);
            let rows = rows
                .map(|((run, step), remark)| (step, [run.cells(step, &words(step)), vec![remark.to_owned()]].concat()));
            self.state(format!("the order of two threads {share}"), rows.collect());
        } else if ends.contains(&End::Held) {
            self.state(
                format!("the timing, or a random number such as a port; no order of two steps stands out {share}"),
                vec![],
            );
        }
    }

    /// Tries other random bytes, and finds the fewest reads that must differ.
    fn random_bytes(&self) {
        let (steps, reads): (Vec<&Step>, Vec<_>) = self.reads().into_iter().unzip();
        let passes = |salt: u64, changed: &[usize]| {
            let mut config = self.config.clone();
            config.search.inquiry.random.clone_from(&reads);
            for n in changed {
                Key::root(Seed(salt)).numbered(*n as u64).stream().fill(&mut config.search.inquiry.random[*n].1);
            }
            self.end(&config) == Some(End::Held)
        };
        let all: Vec<usize> = (0..reads.len()).collect();
        let Some(salt) = (0..TRIES).find(|salt| passes(*salt, &all)) else { return };
        let needed: Vec<&Step> = ddmin(all, &mut |part| passes(salt, part)).into_iter().map(|n| steps[n]).collect();
        let headline = if needed.iter().all(|step| step.caller.seeds_map) {
            "the order of a hash map: it passes with a different hash seed, which a thread generates for its first map"
        } else {
            "random bytes: it passes with different ones"
        };
        self.state(headline.to_owned(), needed.into_iter().take(SHOWN).map(|step| self.row(step)).collect());
    }
}
