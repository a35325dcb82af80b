//! The systems of the catalogue. Each has a range of the IDs, and its own generated pages.

use std::ops::RangeInclusive;

/// A system with its pages, whose paths are relative to this package.
pub(crate) struct System {
    /// The numbers of its IDs.
    ids: RangeInclusive<u32>,
    /// Its name, as a link from the generated pages to its description.
    pub(crate) link: &'static str,
    pub(crate) failure_modes: &'static str,
    pub(crate) invariants: &'static str,
}

/// The job queue.
pub(crate) const JOB_QUEUE: System = System {
    ids: 1..=100,
    link: "[job queue](job-queue.md)",
    failure_modes: "../docs/systems/job-queue-failure-modes.md",
    invariants: "../docs/systems/job-queue-invariants.md",
};

/// The quorum writer.
pub(crate) const QUORUM: System = System {
    ids: 101..=200,
    link: "[quorum writer](quorum-writer.md)",
    failure_modes: "../docs/systems/quorum-failure-modes.md",
    invariants: "../docs/systems/quorum-invariants.md",
};

/// The control plane.
pub(crate) const CONTROL_PLANE: System = System {
    ids: 201..=210,
    link: "[control plane](control-plane.md)",
    failure_modes: "../docs/systems/control-plane-failure-modes.md",
    invariants: "../docs/systems/control-plane-invariants.md",
};

/// The kernel supervisor.
pub(crate) const SUPERVISOR: System = System {
    ids: 211..=300,
    link: "[kernel supervisor](supervisor.md)",
    failure_modes: "../docs/systems/supervisor-failure-modes.md",
    invariants: "../docs/systems/supervisor-invariants.md",
};

/// All systems.
pub(crate) const SYSTEMS: [System; 4] = [JOB_QUEUE, QUORUM, CONTROL_PLANE, SUPERVISOR];

impl System {
    /// Returns whether an ID such as `FM_101` or `INV_101` belongs to this system.
    pub(crate) fn has(&self, id: &str) -> bool {
        let number = id.rsplit_once('_').and_then(|(_, digits)| digits.parse::<u32>().ok());
        number.is_some_and(|number| self.ids.contains(&number))
    }
}

#[test]
fn each_id_belongs_to_one_system() {
    let modes = tumult_sim::failure_modes::failure_modes().expect("the catalog has no errors");
    let invariants = tumult_sim::failure_modes::invariants().expect("the catalog has no errors");
    for id in modes.iter().map(|mode| mode.id).chain(invariants.iter().map(|invariant| invariant.id)) {
        assert_eq!(SYSTEMS.iter().filter(|system| system.has(id)).count(), 1, "{id}: add its system to `SYSTEMS`");
    }
}
