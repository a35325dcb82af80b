//! Judges the combined results of all seeds of a failure mode's test. Pure functions: counts in, a verdict out.

use tumult_base::VecMap;
use tumult_scenario::invariant::InvariantInfo;

/// The results of all seeds of one test.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Tally {
    /// Number of seeds that ran to their end.
    pub(crate) runs: u64,
    /// Number of seeds in which the trigger took effect.
    pub(crate) met: u64,
    /// For each invariant, the number of seeds that violated it, among those that count for the test.
    pub(crate) violated: VecMap<&'static str, u64>,
    /// Number of seeds that violated any invariant.
    pub(crate) violating: u64,
}

/// Checks that each named invariant was violated by some seed. (Each seed has already checked that no other was.)
pub(super) fn reproduced(tally: &Tally, named: &[&InvariantInfo]) -> Result<(), String> {
    let missing: Vec<&str> = named.iter().map(|i| i.id).filter(|id| !tally.violated.contains_key(id)).collect();
    if missing.is_empty() {
        return Ok(());
    }
    let usual = "widen the trigger, raise `seeds`, or correct `violates` and say why in spec.md";
    Err(format!(
        "not reproduced: no seed of {} violated {} (the trigger took effect in {}): {}",
        tally.runs,
        missing.join(", "),
        tally.met,
        advice(tally, usual),
    ))
}

/// Checks that the trigger took effect in at least half of the seeds.
pub(super) fn took_effect_in_half(tally: &Tally) -> Result<(), String> {
    if tally.met > 0 && tally.met * 2 >= tally.runs {
        return Ok(());
    }
    Err(format!(
        "not shown: the trigger took effect in {} of {} seeds, but must do so in at least half of them; {}",
        tally.met,
        tally.runs,
        advice(tally, "make the trigger wait for the state that it should hit"),
    ))
}

/// Returns the `usual` advice, or the most common reason if the trigger has never taken effect.
fn advice(tally: &Tally, usual: &'static str) -> &'static str {
    if tally.met > 0 {
        return usual;
    }
    "a trigger works only in the phase DURING; check its condition, and let the workload wait for this phase with \
     `phases.reached(Phase::During).await`"
}

/// Checks that some of the same seeds violate an invariant without `what`, the guard or the action.
pub(super) fn has_effect(without: &Tally, what: &str) -> Result<(), String> {
    if without.violating > 0 {
        return Ok(());
    }
    Err(format!(
        "not shown: without {what} none of the same {} seeds violates an invariant either, so {what} has no effect",
        without.runs,
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    static ONE: InvariantInfo =
        InvariantInfo { id: "INV_001", title: "", tags: &[], name: "", module: "", file: "", line: 0 };
    static TWO: InvariantInfo = InvariantInfo { id: "INV_002", ..ONE };

    fn tally(met: u64, violating: u64) -> Tally {
        let mut violated = VecMap::new();
        if violating > 0 {
            violated.insert("INV_001", violating);
        }
        Tally { runs: 64, met, violated, violating }
    }

    #[test]
    fn repro_fails_unless_each_named_invariant_is_violated() {
        assert_eq!(reproduced(&tally(64, 1), &[&ONE]), Ok(()));
        assert!(reproduced(&tally(64, 0), &[&ONE]).unwrap_err().contains("no seed of 64 violated INV_001"));
        assert!(reproduced(&tally(64, 9), &[&ONE, &TWO]).unwrap_err().contains("violated INV_002 (the trigger"));
    }

    #[test]
    fn trigger_must_take_effect_in_half_of_the_seeds() {
        assert_eq!(took_effect_in_half(&tally(32, 0)), Ok(()));
        assert!(took_effect_in_half(&tally(31, 0)).unwrap_err().contains("took effect in 31 of 64"));
        assert!(took_effect_in_half(&Tally::default()).is_err(), "a trigger without any effect is a failure");
    }

    #[test]
    fn only_a_trigger_that_never_takes_effect_gets_the_advice_on_phases() {
        for (met, expected) in [(0, true), (1, false)] {
            for result in [reproduced(&tally(met, 0), &[&ONE]), took_effect_in_half(&tally(met, 0))] {
                assert_eq!(result.unwrap_err().contains("Phase::During"), expected);
            }
        }
    }

    #[test]
    fn guard_without_effect_is_reported() {
        assert_eq!(has_effect(&tally(64, 1), "the guard"), Ok(()));
        assert!(has_effect(&tally(64, 0), "the guard").unwrap_err().contains("without the guard none"));
    }
}
