//! The table that a campaign prints.

use std::fmt::Write as _;

use super::{Outcome, Scenario};

/// Returns one row for each scenario with its results in both modes, and below the table the reasons of failures.
pub fn table(legacy: &[Outcome], fixed: &[Outcome]) -> String {
    let mut text = format!(
        "{:8}  {:24}  {:>5}  {:>26}  {:>26}  {:>9}\n{:41}  {}  {}  {:>9}\n",
        "scenario", "", "limit", "legacy", "fixed", "estimated", "", HEAD, HEAD, "recovery"
    );
    let mut reasons = String::new();
    for scenario in Scenario::ALL {
        let of = |outcomes: &[Outcome]| outcomes.iter().find(|outcome| outcome.scenario == scenario).cloned();
        let (legacy, fixed) = (of(legacy), of(fixed));
        if legacy.is_none() && fixed.is_none() {
            continue;
        }
        let estimated = fixed.as_ref().and_then(|outcome| outcome.estimated).map(|time| time.as_secs_f64());
        writeln!(
            text,
            "{scenario:8}  {:24}  {:>3} s  {}  {}  {:>9}",
            scenario.title(),
            scenario.limit().as_secs(),
            cells(legacy.as_ref()),
            cells(fixed.as_ref()),
            seconds(estimated)
        )
        .expect("a string has room");
        for outcome in [legacy, fixed].into_iter().flatten() {
            if let Some(reason) = outcome.failure_reason() {
                writeln!(reasons, "{scenario}, {}: {reason}", outcome.mode).expect("a string has room");
            }
        }
    }
    if reasons.is_empty() { text } else { format!("{text}\n{reasons}") }
}

const HEAD: &str = "recovery    margin verdict";

/// Returns the recovery time, the margin and the verdict.
fn cells(outcome: Option<&Outcome>) -> String {
    let Some(outcome) = outcome else { return format!("{:26}", "") };
    let verdict = if outcome.is_passed() { "pass" } else { "FAIL" };
    let recovery = outcome.recovery.map(|recovery| recovery.as_secs_f64());
    format!("{:>8}  {:>8} {verdict:>7}", seconds(recovery), seconds(outcome.margin_s()))
}

fn seconds(seconds: Option<f64>) -> String {
    seconds.map_or_else(|| "none".to_owned(), |seconds| format!("{seconds:.1} s"))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::super::super::Mode;
    use super::*;

    #[test]
    fn table_has_both_modes_and_the_reasons_of_failures() {
        let outcome = |mode, recovery: Option<f64>, flaws: Vec<String>| Outcome {
            scenario: Scenario::Dirt01,
            mode,
            recovery: recovery.map(Duration::from_secs_f64),
            estimated: Some(Duration::from_secs(5)),
            flaws,
        };
        let legacy = outcome(Mode::Legacy, Some(180.2), vec![]);
        let expected = "\
scenario                            limit                      legacy                       fixed  estimated
                                           recovery    margin verdict  recovery    margin verdict   recovery
DIRT01    critical kernels killed   180 s   180.2 s    -0.2 s    FAIL      none      none    FAIL      5.0 s

DIRT01, legacy: recovery took 180.2 s: the limit is 180 s
DIRT01, fixed: the system has not recovered
";
        assert_eq!(table(&[legacy], &[outcome(Mode::Fixed, None, vec![])]), expected);
    }
}
