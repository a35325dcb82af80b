//! The definition of a rollout plan: the part that a client creates and that never changes afterwards.

use std::collections::BTreeSet;
use std::hash::{Hash, Hasher};

use serde::{Deserialize, Serialize};
use tumult_sim::collections::StableHasher;

/// Maximum number of characters of a name.
pub(super) const NAME_MAX: usize = 64;
/// Maximum number of devices of a plan.
pub(super) const DEVICES_MAX: usize = 16;
/// Maximum number of stages of a plan.
pub(super) const STAGES_MAX: usize = 4;
/// The largest device number.
const DEVICE_MAX: u32 = 65_535;

/// The contents of a rollout plan: the version, and the devices in their stages. The name identifies the plan: a
/// repeated request with the same name creates no second plan.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Definition {
    /// The name, which is unique in the control plane.
    pub name: String,
    /// The version that the plan installs.
    pub version: u32,
    /// The version to which a rollback returns.
    pub previous: u32,
    /// The stages, which are promoted one after the other.
    pub stages: Vec<Stage>,
}

/// A group of devices that get the new version at the same time.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Stage {
    /// The numbers of the devices.
    pub devices: Vec<u32>,
    /// The conditions for the promotion of the stage, all of which must hold.
    pub gates: Vec<Gate>,
}

/// A condition for the promotion of a stage. Every stage also waits for the reports of all its devices.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Gate {
    /// The stage has been open for this number of seconds.
    TimeSoak(u64),
    /// An operator has approved the stage.
    Manual,
    /// At most this percentage of the installations has failed. Otherwise the stage is halted.
    Metric(u8),
}

impl Definition {
    /// Returns a plan that replaces version 1 by version 2, with one stage for each group of devices.
    pub fn simple(name: impl Into<String>, stages: &[&[u32]]) -> Self {
        let stage = |devices: &&[u32]| Stage { devices: devices.to_vec(), gates: vec![Gate::Metric(0)] };
        Self { name: name.into(), version: 2, previous: 1, stages: stages.iter().map(stage).collect() }
    }

    /// Returns a digest of the whole definition, which is the same on all machines.
    pub fn digest(&self) -> u64 {
        stable_hash(self)
    }

    /// Returns the devices of all stages, in the order of the stages.
    pub fn devices(&self) -> impl Iterator<Item = u32> + '_ {
        self.stages.iter().flat_map(|stage| stage.devices.iter().copied())
    }

    /// Returns why the definition is invalid and how to correct it.
    pub fn flaw(&self) -> Option<String> {
        let name_is_valid = (1..=NAME_MAX).contains(&self.name.len())
            && self.name.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'-' || b == b'_');
        if !name_is_valid {
            let name = self.name.escape_debug();
            return Some(format!("invalid name `{name}`: expected 1 to {NAME_MAX} letters, digits, `-` or `_`"));
        }
        if self.version == self.previous {
            return Some(format!("the version and the previous version are both {}: name two versions", self.version));
        }
        if !(1..=STAGES_MAX).contains(&self.stages.len()) {
            return Some(format!("{} stages: expected 1 to {STAGES_MAX}", self.stages.len()));
        }
        if let Some(n) = self.stages.iter().position(|stage| stage.devices.is_empty()) {
            return Some(format!("stage {} has no devices: add one, or remove the stage", n + 1));
        }
        let mut seen = BTreeSet::new();
        if let Some(device) = self.devices().find(|device| !seen.insert(*device)) {
            return Some(format!("device {device} is named twice: a device belongs to one stage"));
        }
        if seen.len() > DEVICES_MAX {
            return Some(format!("{} devices: a plan has at most {DEVICES_MAX}; create several plans", seen.len()));
        }
        if let Some(device) = seen.iter().find(|device| **device > DEVICE_MAX) {
            return Some(format!("invalid device {device}: the largest number is {DEVICE_MAX}"));
        }
        let gates = self.stages.iter().flat_map(|stage| &stage.gates);
        let percent = gates.filter_map(|gate| if let Gate::Metric(percent) = gate { Some(*percent) } else { None });
        percent.into_iter().find(|p| *p > 100).map(|p| format!("invalid gate `metric` of {p} %: expected 0 to 100"))
    }
}

/// Returns a hash that is the same on all machines.
pub(super) fn stable_hash(value: &(impl Hash + ?Sized)) -> u64 {
    let mut hasher = StableHasher::default();
    value.hash(&mut hasher);
    hasher.finish()
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    /// Returns a plan with one canary device and two further devices.
    pub(in crate::fleet) fn definition(name: &str) -> Definition {
        Definition::simple(name, &[&[1], &[2, 3]])
    }

    #[test]
    fn valid_definition_has_no_flaw_and_a_digest_of_all_its_parts() {
        let valid = definition("a");
        assert_eq!(valid.flaw(), None);
        assert_eq!(valid.digest(), definition("a").digest());
        let mut other = valid.clone();
        other.stages[1].gates.clear();
        assert_ne!(other.digest(), valid.digest());
    }

    #[test]
    fn invalid_definitions_are_rejected_with_a_fix() {
        let flaw = |change: &dyn Fn(&mut Definition)| {
            let mut invalid = definition("a");
            change(&mut invalid);
            invalid.flaw().expect("the definition is invalid")
        };
        let named = |name: &'static str| flaw(&|d| d.name = name.into());
        assert_eq!(named("a b"), "invalid name `a b`: expected 1 to 64 letters, digits, `-` or `_`");
        assert!(named("").starts_with("invalid name ``"));
        assert!(flaw(&|d| d.previous = 2).ends_with("both 2: name two versions"));
        assert_eq!(flaw(&|d| d.stages.clear()), "0 stages: expected 1 to 4");
        assert!(flaw(&|d| d.stages[1].devices.clear()).starts_with("stage 2 has no devices"));
        assert!(flaw(&|d| d.stages[1].devices[0] = 1).starts_with("device 1 is named twice"));
        assert!(flaw(&|d| d.stages[1].devices = (10..30).collect()).starts_with("21 devices: a plan has at most 16"));
        assert!(flaw(&|d| d.stages[0].devices[0] = 70_000).starts_with("invalid device 70000"));
        assert!(flaw(&|d| d.stages[0].gates[0] = Gate::Metric(101)).contains("of 101 %"));
    }
}
