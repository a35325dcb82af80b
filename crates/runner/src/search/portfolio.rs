//! A portfolio: varied ways to run the cases of a search, guided by the behaviour of earlier cases.
//!
//! Cases run in generations. The settings of a case depend on its number and on the results of earlier generations, so
//! they are the same for any number of jobs.

use tumult_base::{Key, Seed};
use tumult_kernel::task::Schedule;
use tumult_kernel::trace::Features;
use tumult_scenario::fault::{Plan, Style};
use tumult_scenario::sim::{SearchOptions, SimConfig};

/// Number of cases in a generation; their results guide the next one.
pub(super) const GENERATION: u64 = 16;
/// Maximum number of remembered runs that reached new behaviour; the oldest is dropped first.
const CORPUS: usize = 64;

/// The way in which a search makes a run from a seed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Strategy {
    /// Faults are as frequent as their profile says.
    Seeds,
    /// The seed selects one of the portfolio's rates of faults. Its other ways are left out: with PCT, a correct loop
    /// that yields can starve other tasks, and a mutated plan depends on the share of the seeds that a machine runs.
    Rates,
    /// All ways of the [`Portfolio`].
    Portfolio,
}

impl Strategy {
    /// Returns the strategy with this name.
    pub(super) fn named(name: &str) -> Option<Self> {
        match name {
            "seeds" => Some(Self::Seeds),
            "rates" => Some(Self::Rates),
            "portfolio" => Some(Self::Portfolio),
            _ => None,
        }
    }

    /// Returns the settings that follow from a seed alone, based on those of the search.
    pub(super) fn settings(self, seed: Seed, config: &SimConfig) -> SimConfig {
        let mut config = SimConfig { seed, ..config.clone() };
        if self == Self::Rates
            && let (Faults::Dense(times), ..) = ROUND[(seed.0 % ROUND.len() as u64) as usize]
        {
            config.search.style = Style::Dense(times);
        }
        config
    }
}

/// The results of the search so far, from which it chooses the next runs.
#[derive(Debug, Default)]
pub(super) struct Portfolio {
    /// All behaviour that was ever observed.
    seen: Features,
    /// Seeds and plans of runs that reached new behaviour.
    corpus: Vec<(Seed, Plan)>,
}

/// The way in which the faults of a case are drawn.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Faults {
    Dense(u32),
    Like,
}

/// The settings of a case: its faults, whether latencies are drawn from the ends of their range, and the depth of PCT
/// (0 keeps the search's own schedule).
type CaseSettings = (Faults, bool, u32);

/// The way in which each case is run, by its number modulo 16.
///
/// Most cases inject eight times as many faults as the profile asks for: most defects need one or two faults at the
/// right moment, and other faults seldom hide them. They do hide some defects that need no fault, only calls that
/// succeed. Those are still found with twice as many faults, so every fourth case has no more than that. Sixteen times
/// as many faults, and modified plans of earlier cases, hide most of these defects, so each of the two has one place.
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
    (Faults::Like, false, 0),
    (Faults::Dense(8), true, 0),
    (Faults::Dense(2), false, 0),
    (Faults::Dense(8), false, 0),
    (Faults::Dense(8), false, 0),
];

impl Portfolio {
    /// Returns the settings of the `n`th case, based on `config`, the settings of its seed alone.
    pub(super) fn settings(&self, n: u64, mut config: SimConfig) -> SimConfig {
        let mut stream = Key::root(config.seed).child("portfolio").stream();
        let (faults, edges, pct) = ROUND[(n % ROUND.len() as u64) as usize];
        config.choices.edges = edges;
        // A schedule that the user chose is kept.
        if pct > 0 && config.schedule == Schedule::Random {
            config.schedule = Schedule::Pct(pct);
        }
        let style = match faults {
            Faults::Dense(times) => Style::Dense(times),
            Faults::Like => match stream.choose(&self.corpus) {
                // Half of these runs repeat the earlier run up to the first change.
                Some((seed, plan)) => {
                    let how = stream.bits();
                    if stream.below(2) == 0 {
                        config.seed = *seed;
                    }
                    Style::Like(plan.clone(), how)
                }
                None => Style::Dense(3),
            },
        };
        SimConfig { search: SearchOptions { style, features: true, ..config.search }, ..config }
    }

    /// Records the behaviour and the plan of a finished case.
    pub(super) fn learn(&mut self, seed: Seed, features: &Features, plan: Plan) {
        if self.seen.add(features) > 0 && !plan.is_empty() {
            if self.corpus.len() == CORPUS {
                self.corpus.remove(0);
            }
            self.corpus.push((seed, plan));
        }
    }
}
