//! The strategies of a search: varied ways to run its cases, some of which continue earlier cases.
//!
//! Cases run in generations. The settings of a case depend on its number and on the results of earlier generations, so
//! they are the same for any number of jobs.

use super::corpus::Corpus;
use super::starts::{after_start_up, seed_of_run};
use tumult_base::{Key, Seed};
use tumult_kernel::task::Schedule;
use tumult_scenario::fault::Style;
use tumult_scenario::sim::SimConfig;

/// Returns the number of cases in the generation that follows `done` cases. Later generations find less that is new, and
/// keep more jobs busy.
pub(super) fn generation_len(done: u64) -> u64 {
    (done / 32).clamp(16, 256)
}

/// The way in which a search makes a run from a seed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Strategy {
    /// Faults are as frequent as their profile says.
    Seeds,
    /// The seed selects one of the portfolio's rates of faults. Its other ways are left out: with PCT, a correct loop
    /// that yields can starve other tasks, and a continuation depends on the share of the seeds that a machine runs.
    Rates,
    /// Like `Rates`, but every second case continues an earlier one.
    Guided,
    /// All ways of [`ROUND`].
    Portfolio,
    /// The seeds of an ordinary test take over when its program is loaded.
    Loaded,
}

impl Strategy {
    /// Returns the strategy with this name.
    pub(super) fn named(name: &str) -> Option<Self> {
        match name {
            "seeds" => Some(Self::Seeds),
            "rates" => Some(Self::Rates),
            "guided" => Some(Self::Guided),
            "portfolio" => Some(Self::Portfolio),
            _ => None,
        }
    }

    /// Returns whether the cases depend on earlier ones.
    pub(super) const fn learns(self) -> bool {
        matches!(self, Self::Guided | Self::Portfolio)
    }

    /// Returns the settings that follow from a seed alone, based on those of the search.
    pub(super) fn settings(self, seed: Seed, config: &SimConfig) -> SimConfig {
        let mut config = SimConfig { seed, ..config.clone() };
        if matches!(self, Self::Rates | Self::Guided)
            && let (Faults::Dense(times), ..) = ROUND[(seed.0 % ROUND.len() as u64) as usize]
        {
            config.search.style = Style::Dense(times);
        }
        // PCT draws its points of change at the beginning.
        if self == Self::Loaded && !matches!(config.schedule, Schedule::Pct(_)) {
            (config.seed, config.search.keeps_start_up) = (Seed(0), true);
            config = after_start_up(config, seed);
        }
        config
    }
}

/// The results of the search so far, from which it chooses the next runs.
#[derive(Debug)]
pub(super) struct Portfolio {
    strategy: Strategy,
    /// Whether the edges of instrumented code are features too.
    uses_edges: bool,
    pub(super) corpus: Corpus,
}

/// The way in which the faults of a case are drawn.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Faults {
    Dense(u32),
    Continued,
}

/// The settings of a case: its faults, whether latencies are drawn from the ends of their range, and the depth of PCT
/// (0 keeps the search's own schedule).
type CaseSettings = (Faults, bool, u32);

/// The way in which each case is run, by its number modulo 16.
///
/// Most cases inject eight times as many faults as the profile asks for: most defects need one or two faults at the
/// right moment, and other faults seldom hide them. They do hide some defects that need no fault, only calls that
/// succeed. Those are still found with twice as many faults, so every fourth case has no more than that. Sixteen times
/// as many faults hide most of these defects, so that rate has one place.
/// `tests/defects/README.md` has the figures.
const ROUND: [CaseSettings; 16] = [
    (Faults::Dense(8), false, 0),
    (Faults::Dense(2), false, 0),
    (Faults::Dense(8), true, 0),
    (Faults::Dense(8), false, 0),
    (Faults::Dense(2), false, 0),
    (Faults::Dense(8), false, 0),
    (Faults::Dense(8), false, 3),
    (Faults::Dense(8), false, 0),
    (Faults::Dense(16), false, 0),
    (Faults::Dense(2), false, 0),
    (Faults::Dense(8), false, 0),
    (Faults::Continued, false, 0),
    (Faults::Dense(8), true, 0),
    (Faults::Dense(2), false, 0),
    (Faults::Dense(8), false, 0),
    (Faults::Dense(8), false, 0),
];

impl Portfolio {
    /// Returns an empty portfolio, if the strategy learns from earlier cases.
    pub(super) fn of(strategy: Strategy, uses_edges: bool) -> Option<Self> {
        strategy.learns().then(|| Self { strategy, uses_edges, corpus: Corpus::default() })
    }

    /// Returns the settings of the `n`th case, based on `config`, the settings of its seed alone.
    pub(super) fn settings(&self, n: u64, mut config: SimConfig) -> SimConfig {
        config.search.features = true;
        config.search.edges = self.uses_edges.then(Vec::new);
        let continues = if self.strategy == Strategy::Guided {
            n % 2 == 1
        } else {
            let (faults, edges, pct) = ROUND[(n % ROUND.len() as u64) as usize];
            config.choices.edges = edges;
            // A schedule that the user chose is kept.
            if pct > 0 && config.schedule == Schedule::Random {
                config.schedule = Schedule::Pct(pct);
            }
            config.search.style = Style::Dense(if let Faults::Dense(times) = faults { times } else { 3 });
            faults == Faults::Continued
        };
        let continued = || self.corpus.continuation(&mut Key::root(seed_of_run(&config)).child("portfolio").stream());
        continues.then(continued).flatten().unwrap_or(config)
    }
}
