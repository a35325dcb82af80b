//! The runs from which a search continues: for each feature, one run that has reached it.
//!
//! A defect that needs several rare steps in order is too rare for independent runs. A continuation repeats a run up to a
//! feature, and draws everything after it again, so the steps cost the sum of their odds instead of the product. Features
//! that few runs have reached are preferred, as in Go-Explore (Ecoffet et al. 2021).

use std::sync::Arc;
use std::time::Duration;

use tumult_base::collections::HashMap;
use tumult_base::{Redraw, Stream, Time};
use tumult_kernel::trace::Feature;
use tumult_scenario::fault::{Plan, Style};
use tumult_scenario::sim::SimConfig;

/// Maximum number of continuations that lead to a run. Each one makes its token longer.
const REDRAWS_MAX: usize = 16;
/// After a feature was reached this often, the next run that reaches it by itself replaces the kept one, which may be a
/// dead end.
const PATIENCE: u32 = 64;

/// A feature is rare if at most one of this many runs has reached it. Continuations from others are no better than new runs.
const RARE: u32 = 4;

/// Returns whether the run with these settings continues another one.
pub(super) fn is_continuation(config: &SimConfig) -> bool {
    config.search.redraws.iter().any(|redraw| redraw.time().is_some())
}

/// The features of all runs so far.
#[derive(Debug, Default)]
pub(super) struct Corpus {
    /// Those of events, and the declared ones. The classes are chosen equally often, because the first is much larger.
    classes: [Class; 2],
    runs: u32,
}

#[derive(Debug, Default)]
struct Class {
    by_number: HashMap<u32, Reached>,
    /// For each feature, the sum of the weights up to it. Empty if no feature is rare.
    weights: Vec<f64>,
}

/// A feature, and the run that is kept for it.
#[derive(Debug)]
struct Reached {
    /// The number of runs that have reached it, and that number when the run was kept.
    runs: u32,
    kept_after: u32,
    at: Time,
    by: Arc<(SimConfig, Arc<Plan>)>,
}

impl Corpus {
    /// Adds the run with these settings, whose faults occurred as in `plan`. Returns whether it has a new feature.
    pub(super) fn add(&mut self, config: &SimConfig, plan: Plan, features: &[Feature]) -> bool {
        let own_from = config.search.redraws.last().and_then(Redraw::time).unwrap_or(Time::ZERO);
        let mut config = config.clone();
        (config.search.style, config.search.snapshot) = (Style::AsIs, None);
        let (run, mut is_new) = (Arc::new((config, Arc::new(plan))), false);
        self.runs = self.runs.saturating_add(1);
        for feature in features {
            let class = &mut self.classes[usize::from(feature.is_declared())];
            let kept = |runs| Reached { runs, kept_after: runs, at: feature.at, by: Arc::clone(&run) };
            let Some(known) = class.by_number.get_mut(&feature.number) else {
                class.by_number.insert(feature.number, kept(1));
                is_new = true;
                continue;
            };
            known.runs = known.runs.saturating_add(1);
            // An earlier time leaves more of the run for the next steps.
            if feature.at > own_from && (feature.at < known.at || known.runs - known.kept_after > PATIENCE) {
                *known = kept(known.runs);
            }
        }
        is_new
    }

    /// Prepares the choice among the features, after runs were added.
    pub(super) fn update_weights(&mut self) {
        for Class { by_number, weights } in &mut self.classes {
            weights.clear();
            if by_number.values().all(|reached| reached.runs > self.runs / RARE) {
                continue;
            }
            weights.extend(by_number.values().scan(0.0, |sum, reached| {
                *sum += 1.0 / (f64::from(reached.runs) * f64::from(reached.runs));
                Some(*sum)
            }));
        }
    }

    /// Returns the settings of a run that continues a kept one, or `None` if no feature is rare.
    pub(super) fn continuation(&self, stream: &mut Stream) -> Option<SimConfig> {
        let classes: Vec<&Class> = self.classes.iter().filter(|class| !class.weights.is_empty()).collect();
        let Class { by_number, weights } = stream.choose(&classes)?;
        let drawn = stream.unit() * weights.last()?;
        let (_, Reached { at, by, .. }) = by_number.get_index(weights.partition_point(|sum| *sum < drawn))?;
        let at = match stream.below(4) {
            // The decisions of the feature's own instant are drawn again, such as the fate of a message that follows it.
            0 | 1 => *at,
            2 => *at + Duration::from_nanos(1),
            // The next step may have been missed before the feature showed.
            _ => Time::from_nanos(at.as_nanos() - (at.as_nanos() >> (1 + stream.below(12)))),
        };
        let (redraw, (config, plan)) = (Redraw { at, salt: stream.bits() }, &**by);
        let mut config = config.clone();
        config.search.redraws.retain(|earlier| earlier.time() <= Some(at));
        config.search.redraws.push(redraw);
        config.search.style = Style::Continued(Arc::clone(plan), redraw);
        (config.search.redraws.len() <= REDRAWS_MAX).then_some(config)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tumult_base::{Key, Seed};

    fn add(corpus: &mut Corpus, seed: u64, features: &[(u32, u64)]) -> bool {
        let features: Vec<_> =
            features.iter().map(|&(number, at)| Feature { number, at: Time::from_nanos(at) }).collect();
        let is_new = corpus.add(&SimConfig { seed: Seed(seed), ..SimConfig::default() }, Plan::new(), &features);
        corpus.update_weights();
        is_new
    }

    /// Returns how many of 100 continuations have this seed.
    fn continuing(corpus: &Corpus, seed: u64) -> usize {
        let mut stream = Key::root(Seed(0)).stream();
        (0..100).filter(|_| corpus.continuation(&mut stream).is_some_and(|config| config.seed == Seed(seed))).count()
    }

    #[test]
    fn run_with_a_rare_feature_is_continued_most_often() {
        let mut corpus = Corpus::default();
        assert_eq!(continuing(&corpus, 0), 0);
        let news: Vec<bool> = (0..20).map(|seed| add(&mut corpus, seed, &[(1, 500), (2, 600)])).collect();
        assert!(news[0] && !news[1..].contains(&true));
        assert_eq!(continuing(&corpus, 0), 0, "nothing is rare");
        assert!(add(&mut corpus, 77, &[(1, 500), (3, 700)]));
        assert!(continuing(&corpus, 77) > 95);
    }

    #[test]
    fn earlier_run_replaces_the_kept_one() {
        let mut corpus = Corpus::default();
        (0..20).for_each(|_| _ = add(&mut corpus, 0, &[]));
        for (seed, at) in [(1, 500), (2, 400), (3, 450)] {
            add(&mut corpus, seed, &[(1, at)]);
        }
        assert_eq!(continuing(&corpus, 2), 100);
    }
}
