//! The journal records of a plan's faults.

use super::Experiment;
use crate::fault::{Category, FaultKind, Outcome, When};
use tumult_journal::{BlastRadius, Epoch, FaultRecord, FaultRecordInternals as _, FaultType};

/// Returns one record for each fault, in the order of the plan.
pub(super) fn records(x: &Experiment<'_>, outcomes: &[Outcome], epoch: Epoch) -> Vec<FaultRecord> {
    let all: Vec<String> = x.processes().into_iter().map(|p| x.name(p)).filter(|name| !is_action(name)).collect();
    let zones: Vec<Vec<String>> =
        x.zone_members().into_iter().map(|zone| zone.into_iter().map(|p| x.name(p)).collect()).collect();
    outcomes
        .iter()
        .map(|outcome| {
            let mut record = record(outcome, epoch);
            record.severity = x.declared.severity;
            record.blast_radius = x.declared.blast_radius.or_else(|| Some(radius(&record.targets, &all, &zones)));
            record
        })
        .collect()
}

/// Whether a process runs an action of the experiment, and so is not part of the system under test.
fn is_action(name: &str) -> bool {
    name == "recovery" || name.starts_with("action ") || name.starts_with("rollback ")
}

fn record(outcome: &Outcome, epoch: Epoch) -> FaultRecord {
    let fault = &outcome.fault;
    let mut record = FaultRecord::planned(fault.to_string(), fault_type(fault.what.kind()));
    record.targets = fault.what.processes().into_iter().cloned().collect();
    record.planned_epoch_ns = match fault.when {
        When::At(at) => Some(epoch.at(at)),
        When::On(_) => None,
    };
    record.met = outcome.is_met();
    record.injected_epoch_ns = outcome.injected_at.map(|at| epoch.at(at));
    record.rolled_back_epoch_ns = outcome.healed_at.map(|at| epoch.at(at));
    record.skipped.clone_from(&outcome.skipped);
    record
}

/// Returns the blast radius of a fault with these targets. A fault without named targets is global.
fn radius(targets: &[String], all: &[String], zones: &[Vec<String>]) -> BlastRadius {
    let are_hit = |names: &[String]| names.iter().all(|name| targets.contains(name));
    if !targets.is_empty() && targets.iter().all(|name| *name == targets[0]) {
        BlastRadius::SingleInstance
    } else if targets.is_empty() || are_hit(all) {
        BlastRadius::Global
    } else if zones.iter().any(|zone| are_hit(zone) && targets.iter().all(|name| zone.contains(name))) {
        BlastRadius::AvailabilityZone
    } else {
        BlastRadius::Service
    }
}

/// Returns the journal's category for a kind of fault.
fn fault_type(kind: FaultKind) -> FaultType {
    match kind.category() {
        Category::Termination => FaultType::Termination,
        Category::State => FaultType::State,
        Category::Network => FaultType::Network,
        Category::Data => FaultType::Data,
        Category::Resources => FaultType::ResourceStress,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn blast_radius_follows_from_the_targets() {
        let names = |all: &str| all.split_whitespace().map(str::to_owned).collect::<Vec<_>>();
        let zones = [names("a b").into_iter().collect(), names("c d").into_iter().collect()];
        let of = |targets: &str| radius(&names(targets), &names("a b c d"), &zones);
        assert_eq!(of("a"), BlastRadius::SingleInstance);
        assert_eq!(of("d c"), BlastRadius::AvailabilityZone);
        assert_eq!(of("b c"), BlastRadius::Service);
        assert_eq!((of("a b c d"), of("")), (BlastRadius::Global, BlastRadius::Global));
        assert!(is_action("rollback x") && is_action("action x") && is_action("recovery") && !is_action("actionable"));
    }
}
