//! Tests of whole campaigns: determinism, replay, and planted defects with their causes.

use super::*;

fn run(settings: Settings, class: FaultClass) -> ClassResult {
    let campaign = Campaign::new(settings, vec![class]).unwrap();
    campaign.run(|_| ()).remove(0)
}

fn small() -> Settings {
    Settings { cycles: 3, ..Settings::default() }
}

#[test]
fn every_class_passes() {
    let campaign = Campaign::new(Settings { cycles: 2, ..Settings::default() }, FaultClass::ALL.to_vec()).unwrap();
    let classes = campaign.run(|_| ());
    assert!(Summary::new(campaign.settings(), &classes).is_passed(), "{}", table(&classes));
}

#[test]
fn killed_primary_lowers_the_availability_without_retries() {
    let result = run(small(), FaultClass::KillPrimaryMidWrite);
    assert!(result.availability() >= AVAILABLE && result.availability_without_retries() < 0.8, "{}", table(&[result]));
}

#[test]
fn campaign_writes_the_same_files_each_time() {
    let files = || {
        let result = run(small(), FaultClass::DropRandomAcks);
        (lines(&result), Summary::new(&small(), &[result]).json())
    };
    assert_eq!(files(), files());
}

#[test]
fn cycle_is_replayed_from_its_seed_alone() {
    let campaign = Campaign::new(small(), vec![FaultClass::TornWrite]).unwrap();
    let (seed, cycle) = campaign.run(|_| ()).remove(0).cycles.remove(2);
    assert_eq!(campaign.run_cycle(FaultClass::TornWrite, seed), cycle);
}

#[test]
fn only_writes_during_the_fault_are_counted_as_overlapping() {
    for (_, cycle) in run(small(), FaultClass::PartitionMinority).cycles {
        assert!((1..cycle.writes).contains(&cycle.fault_overlap), "{cycle:?}");
    }
}

/// Returns the reasons of a class that runs with a planted defect.
fn reasons(nodes: usize, class: FaultClass, plant: impl Fn(&mut Policy)) -> String {
    let mut settings = Settings { nodes, ..small() };
    plant(&mut settings.policy);
    let (status, reasons) = run(settings, class).judge();
    assert_eq!(status, Status::Fail);
    reasons.join("\n")
}

#[test]
fn report_names_the_cause_of_an_unsynced_acknowledgement() {
    let reasons = reasons(3, FaultClass::PowerLossPrimary, |policy| policy.sync = false);
    assert!(reasons.contains("INV_102") && reasons.contains("cause: FM_101"), "{reasons}");
}

#[test]
fn report_names_the_cause_of_aborted_copies() {
    let reasons = reasons(3, FaultClass::SlowDisk, |policy| policy.finish_copies = false);
    assert!(reasons.contains("cause: FM_102"), "{reasons}");
}

#[test]
fn report_names_the_cause_of_disjoint_quorums() {
    let reasons = reasons(4, FaultClass::PartitionMajority, |policy| policy.majority = false);
    let cause = "cause: FM_106, the quorum is 2 of 4 nodes, so two disjoint quorums exist";
    assert!(reasons.contains("INV_102") && reasons.contains(cause), "{reasons}");
}

#[test]
fn invalid_settings_are_refused() {
    let refused = |settings| Campaign::new(settings, vec![FaultClass::SlowDisk]).unwrap_err();
    assert!(refused(Settings { nodes: 0, ..small() }).contains("number of nodes 0"));
    assert!(refused(Settings { quorum: Some(4), ..small() }).contains("write quorum 4"));
    assert!(refused(Settings { nodes: 1, ..small() }).contains("at least 2"));
    assert!(refused(Settings { writes: 0, ..small() }).contains("1 write"));
    assert!(Campaign::new(small(), vec![]).is_err());
}
