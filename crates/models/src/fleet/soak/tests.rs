//! Tests of the soak: determinism, several seeds, and the planted defects.

use std::process::Command;

use crate::fleet::Chain;

use super::*;

/// A soak of one day, which takes a fraction of a second.
const DAY_OF_20: Soak = Soak { days: 1, devices: 20, defect: None };

#[test]
fn one_day_passes_all_due_checks_and_verifies_its_audit_log() {
    let ran = Soak { days: 1, ..Soak::MONTH }.run(1, |_, _| {});
    assert_eq!(ran.failed(), [""; 0], "{}", ran.table());
    assert!(ran.gate_d() && ran.most_in_progress() >= 100, "{}", ran.most_in_progress());
    let log = ran.disk.read("/audit-store/audit.jsonl").expect("the control plane has an audit log");
    let chain = Chain::verify(str::from_utf8(log).unwrap()).expect("the chain verifies");
    assert!(chain.entries > 2000, "{}", chain.entries);
}

#[test]
fn several_seeds_pass_all_due_checks() {
    for seed in 2..8 {
        let ran = Soak { days: 2, ..DAY_OF_20 }.run(seed, |_, _| {});
        assert_eq!(ran.failed(), [""; 0], "seed {seed}:\n{}", ran.table());
    }
}

#[test]
#[expect(clippy::disallowed_methods, reason = "runs itself in a new process")]
fn equal_seeds_give_equal_archives_in_two_processes() {
    const CHILD: &str = "SOAK_PRINTS_ITS_DIGEST";
    let digest = |seed| DAY_OF_20.run(seed, |_, _| {}).archive().sha256;
    let here = digest(7);
    if std::env::var_os(CHILD).is_some() {
        println!("{here}");
        return;
    }
    assert_ne!(here, digest(8));
    let mut child = Command::new(std::env::current_exe().expect("the test binary is a file"));
    let name = "fleet::soak::tests::equal_seeds_give_equal_archives_in_two_processes";
    let output = child.env(CHILD, "1").args(["--exact", name, "--nocapture"]).output().expect("the test binary runs");
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(text.contains(&here), "expected {here} in:\n{text}");
}

/// Asserts that the soak fails the check of each of these defects and no other.
fn assert_detected(soak: Soak, defects: impl IntoIterator<Item = Defect>) {
    for defect in defects {
        let at = Defect::ALL.iter().position(|other| *other == defect).expect("all defects are listed");
        let ran = Soak { defect: Some(defect), ..soak }.run(1, |_, _| {});
        assert_eq!(ran.failed(), [ran.checks[at].id], "{defect:?}:\n{}", ran.table());
    }
}

#[test]
fn defects_of_the_first_day_fail_exactly_their_checks() {
    use Defect::{ColdCache, EarlyHealth, LostGates, NoSupervisor, NullList, ShortPages, SlowFirstStart};
    assert_detected(DAY_OF_20, [SlowFirstStart, EarlyHealth, ShortPages, ColdCache, NullList, NoSupervisor, LostGates]);
}

#[test]
#[cfg_attr(not(feature = "slow"), ignore = "takes a minute")]
fn each_defect_fails_exactly_its_check_in_thirty_days() {
    assert_detected(Soak::MONTH, Defect::ALL);
}
