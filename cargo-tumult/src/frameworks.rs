//! Determines which runs may support which requirements of a regulatory framework.
//!
//! A run shows a capability through its journal, for example that it measured recovery or checked data. Each requirement
//! here concerns such a capability. *Must never* list a requirement that only a test of the real system can fulfil: DORA
//! Art. 26 requires tests of live production systems, and PCI DSS 10.7 and 11.4 concern the controls and the penetration
//! tests of the real environment.
//!
//! A run also counts for a listed requirement that its author names with `x.regulatory(…)`.

use clap::ValueEnum;
use tumult_journal::{Journal, Status, Stored};
use tumult_runner::search::TestKind;

use crate::record::Record;

/// A regulatory framework.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Framework {
    /// The EU's Digital Operational Resilience Act.
    #[value(name = "DORA")]
    Dora,
    /// The EU's second directive on network and information security.
    #[value(name = "NIS2")]
    Nis2,
    /// The Payment Card Industry's Data Security Standard, version 4.0.
    #[value(name = "PCI-DSS")]
    PciDss,
}

/// A capability that a run can show.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Capability {
    Scenario,
    Recovery,
    Frequency,
    DataIntegrity,
    AuditTrail,
}

use Capability::{AuditTrail, DataIntegrity, Frequency, Recovery, Scenario};

impl Framework {
    /// Returns the name that journals use.
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Dora => "DORA",
            Self::Nis2 => "NIS2",
            Self::PciDss => "PCI-DSS",
        }
    }

    /// Returns the requirements in the order of their numbers, each with the capabilities that may support it.
    pub(crate) const fn requirements(self) -> &'static [(&'static str, &'static [Capability])] {
        match self {
            Self::Dora => &[
                ("Art. 11", &[Recovery]),
                ("Art. 12(7)", &[DataIntegrity]),
                ("Art. 24", &[Frequency, AuditTrail]),
                ("Art. 25", &[Scenario]),
            ],
            Self::Nis2 => &[("21(2)(c)", &[Recovery, DataIntegrity]), ("21(2)(f)", &[Scenario, Frequency, AuditTrail])],
            Self::PciDss => &[("12.10.2", &[Recovery])],
        }
    }
}

impl Capability {
    /// Returns the capability's name for reports.
    pub(crate) const fn as_str(self) -> &'static str {
        match self {
            Scenario => "scenario tests",
            Recovery => "recovery",
            Frequency => "frequency and trend",
            DataIntegrity => "data integrity",
            AuditTrail => "audit trail",
        }
    }

    /// Returns whether the run shows the capability. A run that was aborted or in which no fault took effect shows
    /// nothing.
    fn is_shown(self, stored: &Stored) -> bool {
        let j = &stored.journal;
        let tried = j.status != Status::Aborted && j.during.is_some() && j.faults.iter().any(|f| f.met);
        match self {
            Scenario => tried,
            Recovery => tried && j.post.is_some(),
            Frequency => tried && stored.run.trend_run_count > 1,
            DataIntegrity => tried && j.post.as_ref().is_some_and(|p| p.data_integrity_verified.is_some()),
            // The replay token reproduces the run exactly.
            AuditTrail => tried && j.replay_token.is_some(),
        }
    }
}

/// Returns whether the run may support the requirement.
pub(crate) fn is_evidence(stored: &Stored, framework: Framework, id: &str, capabilities: &[Capability]) -> bool {
    names(&stored.journal, framework, id) || capabilities.iter().any(|c| c.is_shown(stored))
}

/// Returns whether the run belongs to a test that reproduces a failure on purpose, with its guard disabled. It shows
/// nothing about the system in use.
pub(crate) fn is_reproduction(stored: &Stored) -> bool {
    // The run's folder is `TEST/runs/NUMBER`.
    let Some(test) = stored.folder.ancestors().nth(2) else { return false };
    match Record::read(&test.join("summary.json")).ok() {
        Some(summary) => summary.kind == TestKind::Repro,
        None => test.file_name().is_some_and(|name| name.to_string_lossy().ends_with("-repro")),
    }
}

fn names(journal: &Journal, framework: Framework, id: &str) -> bool {
    journal.regulatory.iter().any(|r| r.framework == framework.name() && r.requirement == id)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_capability_supports_only_requirements_that_a_simulation_can_support() {
        let of = |framework: Framework, capability: Capability| -> String {
            let all = framework.requirements().iter().filter(|(_, c)| c.contains(&capability));
            all.map(|(id, _)| *id).collect::<Vec<_>>().join(", ")
        };
        for (capability, dora, nis2, pci) in [
            (Scenario, "Art. 25", "21(2)(f)", ""),
            (Recovery, "Art. 11", "21(2)(c)", "12.10.2"),
            (Frequency, "Art. 24", "21(2)(f)", ""),
            (DataIntegrity, "Art. 12(7)", "21(2)(c)", ""),
            (AuditTrail, "Art. 24", "21(2)(f)", ""),
        ] {
            let found = [Framework::Dora, Framework::Nis2, Framework::PciDss].map(|f| of(f, capability));
            assert_eq!(found, [dora, nis2, pci], "{}", capability.as_str());
        }
    }
}
