//! Records the obligations of a failure mode that concern all its seeds together.

use crate::search::{PassedRun, SYMPTOM, Symptoms};
use tumult_base::judge::{Ledger, Obligation};
use tumult_scenario::invariant::InvariantInfo;

/// Records whether each named invariant was violated, and whether a run has shown one of the texts.
pub(super) fn record_reproduction(ledger: &mut Ledger, runs: &[PassedRun], symptoms: Symptoms, is_open: bool) {
    let invariants = symptoms.invariants.iter().map(|it| (it.id, format!("violated {}", it.id)));
    let texts =
        (!symptoms.texts.is_empty()).then(|| (SYMPTOM.id, format!("failed with `{}`", symptoms.texts.join("` or `"))));
    let change = if is_open { ", replace the key `open` by" } else { " and has no switch, add" };
    for (id, event) in invariants.chain(texts) {
        let advice = if id == SYMPTOM.id || is_declared(ledger, id) {
            let otherwise = advice(runs, "inject more or longer faults, raise `seeds`, or pin a run that fails");
            format!("if the bug is fixed{change} `fixed = \"VERSION\"`; otherwise, {otherwise}")
        } else {
            format!("the scenario never checks it; call `x.always({id}, &state)`")
        };
        let (count, met) = (runs.len(), triggered(runs));
        let why = || format!("not reproduced: no seed of {count} {event} (the trigger took effect in {met}): {advice}");
        for run in runs {
            ledger.record(Obligation::Reproduction, id, run.violated.contains(&id), &why);
        }
    }
}

/// Records and returns whether a `run` has violated an invariant that holds in the same run `without` its trigger.
pub(super) fn record_causation(ledger: &mut Ledger, run: &PassedRun, without: &PassedRun) -> bool {
    let is_needed = run.violated.iter().any(|id| !without.violated.contains(id));
    ledger.record(Obligation::Causation, "", is_needed, &|| {
        format!(
            "the same seeds violate {} without the trigger, so the trigger is not the cause",
            run.violated.join(", ")
        )
    });
    is_needed
}

/// Records whether a fault took effect in runs that their symptom has ended.
pub(super) fn record_any_effect(ledger: &mut Ledger) {
    let has_effect = ledger.counts(Obligation::Effects).next().is_some();
    ledger.record(Obligation::Causation, "faults", has_effect, &|| {
        "the symptom appears before any fault has taken effect, so it may be another failure; see TUMULT_SHOW=1".into()
    });
}

/// Records the `named` invariants that the guarded scenario does not check. If the bug `is_fixed`, no other test would notice
/// that, so it fails this one.
pub(super) fn record_checks(ledger: &mut Ledger, named: &[&InvariantInfo], is_fixed: bool) {
    let (obligation, with) = if is_fixed { (Obligation::Reproduction, "fix") } else { (Obligation::Check, "guard") };
    for InvariantInfo { id, .. } in named {
        if !is_declared(ledger, id) {
            ledger.miss(obligation, id, &|| format!("with its {with}, the scenario never checks {id}"));
        }
    }
}

fn is_declared(ledger: &Ledger, id: &str) -> bool {
    ledger.counts(Obligation::Check).any(|(checked, _)| checked == id)
}

/// Records the seeds in which the trigger took effect. A `pinned` run that reaches its situation makes up for all of them.
pub(super) fn record_trigger(ledger: &mut Ledger, runs: &[PassedRun], pinned: &[PassedRun]) {
    if triggered(pinned) > 0 {
        return;
    }
    let why = || {
        format!(
            "unproven: the trigger took effect in {} of {} seeds, but must do so in at least half of them; {}",
            triggered(runs),
            runs.len(),
            advice(runs, "make the trigger wait for the state that it should hit"),
        )
    };
    for run in runs {
        ledger.record(Obligation::Trigger, "", run.met, &why);
    }
}

/// Records whether some of the same `seeds` fail without `what`, the guard or the action.
pub(super) fn record_effect(ledger: &mut Ledger, fails: bool, seeds: u64, what: &str) {
    ledger.record(Obligation::Guard, "", fails, &|| {
        format!("unproven: without {what} none of the same {seeds} seeds violates an invariant either, so {what} has no effect")
    });
}

/// Records whether the same seeds have the same trigger `without` the guard or the action.
pub(super) fn record_same_trigger(ledger: &mut Ledger, runs: &[PassedRun], without: &[PassedRun], what: &str) {
    for (run, other) in runs.iter().zip(without).filter(|(run, other)| run.seed == other.seed) {
        ledger.record(Obligation::SameTrigger, "", run.trigger == other.trigger, &|| {
            format!("the trigger differs without {what}, so the comparison does not show that {what} helps")
        });
    }
}

/// Records the `parts` of a scenario, such as its faults, that exist only `without` the guard or the action.
pub(super) fn record_same_parts(ledger: &mut Ledger, without: &Ledger, parts: Obligation, what: &str) {
    for (kind, _) in without.counts(parts) {
        let remains = ledger.counts(parts).any(|(other, _)| other == kind);
        ledger.record(Obligation::SameTrigger, kind, remains, &|| {
            format!(
                "only the scenario without {what} declares `{kind}`, so the comparison does not show that {what} helps"
            )
        });
    }
}

/// Records the symptoms that have occurred in `prevent`, and that the test has allowed.
pub(super) fn record_allowed_symptoms(ledger: &mut Ledger, symptoms: Symptoms) {
    let ids = symptoms.invariants.iter().map(|it| format!("{} ", it.id));
    for symptom in ids.chain(symptoms.texts.iter().map(|text| (*text).to_owned())) {
        if [Obligation::Invariant, Obligation::Hypothesis]
            .into_iter()
            .flat_map(|it| ledger.misses(it))
            .any(|it| it.contains(&symptom))
        {
            let why = || format!("`{}` still occurs; a failure mode cannot allow its own violation", symptom.trim());
            ledger.miss(Obligation::Guard, &symptom, &why);
        }
    }
}

/// Records a symptom that only a checker can report, if the scenario has none.
pub(super) fn record_checker(ledger: &mut Ledger, symptoms: &[&str]) {
    let is_id = |text: &str| text.contains('_') && !text.contains(char::is_lowercase);
    let needs_checker =
        |text: &&str| is_id(text) || ["INV_", "linearizable", "serializable"].iter().any(|word| text.contains(word));
    if !symptoms.is_empty() && symptoms.iter().all(needs_checker) && ledger.counts(Obligation::Check).next().is_none() {
        ledger
            .miss(Obligation::Check, "", &|| format!("the scenario has no check that could report `{}`", symptoms[0]));
    }
}

/// Records whether each client that finishes `without` the guard or the action also finishes with it.
pub(super) fn record_completion(ledger: &mut Ledger, without: &Ledger, what: &str) {
    for (client, _) in without.counts(Obligation::Finishes) {
        let finishes = ledger.counts(Obligation::Finishes).any(|(name, _)| name == client);
        ledger.record(Obligation::Completion, client, finishes, &|| {
            format!("{client} finishes without {what}, but in no seed with it; it may retry forever")
        });
    }
}

fn triggered(runs: &[PassedRun]) -> usize {
    runs.iter().filter(|run| run.met).count()
}

/// Returns the `usual` advice, or the most common reason if the trigger has never taken effect.
fn advice(runs: &[PassedRun], usual: &'static str) -> &'static str {
    if triggered(runs) > 0 {
        return usual;
    }
    "check the condition of the trigger; in phases, it works only in DURING, so the workload must be active then; in Rust, it can wait with \
     `phases.reached(Phase::During).await`"
}

#[cfg(test)]
mod tests {
    use super::*;
    use tumult_base::judge::{Extent, judge};

    static ONE: InvariantInfo =
        InvariantInfo { id: "INV_001", title: "", tags: &[], name: "", module: "", file: "", line: 0 };
    static TWO: InvariantInfo = InvariantInfo { id: "INV_002", ..ONE };

    fn symptoms(named: &[&'static InvariantInfo]) -> Symptoms {
        Symptoms { invariants: named.to_vec().leak(), texts: &[] }
    }

    fn runs(met: u64, violating: u64) -> Vec<PassedRun> {
        let run = |n: u64| {
            let mut run = PassedRun::default();
            (run.met, run.violated) = (n < met, Vec::from_iter((n < violating).then_some(ONE.id)));
            run
        };
        (0..64).map(run).collect()
    }

    /// Returns the problems of a test that checks the first invariant.
    fn problems(record: impl Fn(&mut Ledger)) -> String {
        let mut ledger = Ledger::default();
        ledger.meet(Obligation::Run, "", 64);
        ledger.meet(Obligation::Check, ONE.id, 64);
        record(&mut ledger);
        judge(&ledger, Extent::Whole, false).problems.into_iter().map(|problem| problem.text).collect()
    }

    #[test]
    fn repro_fails_unless_each_named_invariant_is_violated() {
        let of = |violating, named: &[_]| {
            problems(|ledger| record_reproduction(ledger, &runs(64, violating), symptoms(named), false))
        };
        assert_eq!(of(1, &[&ONE]), "");
        assert!(of(0, &[&ONE]).contains("no seed of 64 violated INV_001"));
        assert!(of(9, &[&ONE, &TWO]).contains("INV_002 (the trigger took effect in 64): the scenario never checks it"));
    }

    #[test]
    fn trigger_must_take_effect_in_half_of_the_seeds() {
        assert_eq!(problems(|ledger| record_trigger(ledger, &runs(32, 0), &[])), "");
        assert!(problems(|ledger| record_trigger(ledger, &runs(31, 0), &[])).contains("took effect in 31 of 64"));
    }

    #[test]
    fn only_a_trigger_that_never_takes_effect_gets_the_advice_on_phases() {
        for (runs, expected) in [(runs(0, 0), true), (runs(1, 0), false)] {
            assert_eq!(problems(|ledger| record_trigger(ledger, &runs, &[])).contains("Phase::During"), expected);
            assert_eq!(
                problems(|it| record_reproduction(it, &runs, symptoms(&[&ONE]), false)).contains("Phase::During"),
                expected
            );
        }
    }

    #[test]
    fn symptom_of_a_checker_needs_one() {
        for (symptom, warns) in [("must be linearizable", true), ("the job ran twice", false)] {
            let mut ledger = Ledger::default();
            record_checker(&mut ledger, &[symptom]);
            assert_eq!(judge(&ledger, Extent::Whole, false).warnings().count(), usize::from(warns));
            assert_eq!(problems(|checked| record_checker(checked, &[symptom])), "");
        }
    }

    #[test]
    fn guard_without_effect_is_reported() {
        let of = |fails| problems(|ledger| record_effect(ledger, fails, 64, "the guard"));
        assert_eq!(of(true), "");
        assert!(of(false).contains("without the guard none"));
    }
}
