//! Classifies a plain `#[test]` or a program by its seeds and, if they do not suffice, by a run outside the simulation.

use tumult_runner::search::census::{Finding, Tally};

/// The state of the run outside the simulation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Native {
    /// It has not been needed yet.
    Available,
    /// The user has ruled it out.
    Off,
    /// It has passed.
    Passed,
    /// It has failed, or has not ended in time.
    Failed,
}

/// Everything from which the finding follows.
#[derive(Clone, Copy, Debug)]
pub(super) struct Observations {
    /// The results of the seeds; `None` if one run was repeated instead.
    pub(super) seeds: Option<Tally>,
    /// Whether several tests have run in one process.
    pub(super) is_group: bool,
    /// Whether limits of the simulation can explain each seed that has not passed.
    pub(super) has_gap: bool,
    /// The run outside the simulation.
    pub(super) native: Native,
}

/// The result of [`classify`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Decision {
    /// The caller must run the test outside the simulation, and ask again.
    NeedsNativeRun,
    /// The simulated runs show this finding, unless their examination [changes it](Finding::examined).
    BySeeds(Finding),
    /// The simulation could not run the test to its end.
    ByGap(Finding),
}

/// Classifies a test.
pub(super) fn classify(Observations { seeds, is_group, has_gap, native }: Observations) -> Decision {
    use Decision::{ByGap, BySeeds, NeedsNativeRun};
    let Some(seeds) = seeds else { return BySeeds(Finding::Repeated) };
    // A hang is never "not supported".
    let gap = if seeds.overran > 0 || seeds.long > 0 { Finding::Inconclusive } else { Finding::Unsupported };
    match (seeds.finding(), native) {
        (Some(finding @ (Finding::Broken | Finding::Hang | Finding::Slow)), _) => BySeeds(finding),
        _ if is_group && (seeds.failed > 0 || !has_gap) => BySeeds(Finding::Together),
        // Seeds that have passed can still turn out not to be deterministic.
        (Some(_), _) if !is_group => BySeeds(Finding::Flaky),
        (_, Native::Available) => NeedsNativeRun,
        // The sum of several tests can exceed a limit that each of them keeps.
        (_, Native::Failed) if is_group => ByGap(Finding::Together),
        _ if is_group => ByGap(gap),
        (_, Native::Passed) if has_gap => ByGap(gap),
        (_, Native::Passed) => BySeeds(Finding::Differs),
        _ if seeds.has_bad_seed() => BySeeds(Finding::Failing),
        (_, Native::Off) => ByGap(gap),
        (_, Native::Failed) => ByGap(if seeds.passed > 0 { Finding::Flaky } else { Finding::Failing }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Counts seeds by the first letters of their endings.
    fn tally(letters: &str) -> Tally {
        let [passed, failed, overran, unsupported, broken, long, slow, stuck] =
            ['p', 'f', 'o', 'u', 'b', 'l', 's', 'h'].map(|letter| letters.matches(letter).count() as u64);
        Tally { passed, failed, overran, unsupported, broken, long, slow, stuck, calls: 0 }
    }

    #[test]
    fn plain_tests_are_classified_by_their_seeds_and_a_native_run() {
        use Decision::{ByGap, BySeeds, NeedsNativeRun};
        use Finding::{Broken, Differs, Failing, Flaky, Inconclusive, Slow, Together, Unsupported};
        let by_gap =
            |usual: Finding, if_failed: Finding| [NeedsNativeRun, ByGap(usual), ByGap(usual), ByGap(if_failed)];
        let failing = |if_passed: Decision| [NeedsNativeRun, BySeeds(Failing), if_passed, BySeeds(Failing)];
        for (seeds, is_group, has_gap, expected) in [
            ("p", false, false, [BySeeds(Flaky); 4]),
            ("pf", false, false, [BySeeds(Flaky); 4]),
            ("po", false, true, [BySeeds(Flaky); 4]),
            ("uf", false, false, [BySeeds(Flaky); 4]),
            ("pb", false, false, [BySeeds(Broken); 4]),
            ("ps", false, false, [BySeeds(Slow); 4]),
            ("psh", false, false, [BySeeds(Finding::Hang); 4]),
            ("pfsh", false, false, [BySeeds(Flaky); 4]),
            ("f", false, false, failing(BySeeds(Differs))),
            ("f", false, true, failing(ByGap(Unsupported))),
            ("o", false, true, failing(ByGap(Inconclusive))),
            ("u", false, true, by_gap(Unsupported, Failing)),
            ("pu", false, true, by_gap(Unsupported, Flaky)),
            ("pl", false, true, by_gap(Inconclusive, Flaky)),
            ("p", true, false, [BySeeds(Together); 4]),
            ("pf", true, true, [BySeeds(Together); 4]),
            ("b", true, false, [BySeeds(Broken); 4]),
            ("po", true, true, by_gap(Inconclusive, Together)),
            ("u", true, true, by_gap(Unsupported, Together)),
        ] {
            let decide = |native| classify(Observations { seeds: Some(tally(seeds)), is_group, has_gap, native });
            let decisions = [Native::Available, Native::Off, Native::Passed, Native::Failed].map(decide);
            assert_eq!(decisions, expected, "{seeds}, group: {is_group}, gap: {has_gap}");
        }
        let repeated = Observations { seeds: None, is_group: false, has_gap: false, native: Native::Available };
        assert_eq!(classify(repeated), BySeeds(Finding::Repeated));
    }
}
