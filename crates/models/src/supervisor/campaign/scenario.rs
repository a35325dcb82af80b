//! The scenarios of the campaign, with their limits and estimates.

use std::fmt;
use std::time::Duration;

use tumult_sim::experiments::Estimate;

/// A scenario. The names stand for disaster recovery tests (DiRT), failures under load (FIT), and checks
/// of consistency as Jepsen makes them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Scenario {
    /// Three critical kernels are killed, and the heartbeats of two others do not arrive.
    Dirt01,
    /// All snapshots of the current state are corrupted.
    Dirt02,
    /// CPU, memory and disk are under load for five minutes.
    Dirt03,
    /// Users send 3,600 requests a second, while workers and a dependency fail.
    Fit01,
    /// The system loses 30 % of its messages under load.
    Fit02,
    /// The load grows to ten times its normal value.
    Fit03,
    /// The answers to writes are lost for two minutes.
    Jepsen01,
    /// The clocks of the writers differ by up to ten minutes.
    Jepsen02,
    /// The state is rolled back by thirty minutes, with a fifth of the snapshots corrupted.
    Jepsen03,
    /// Ten writers change the same data.
    Jepsen04,
    /// DiRT, FIT and Jepsen at the same time.
    Wave,
}

impl Scenario {
    /// All scenarios.
    pub const ALL: [Self; 11] = [
        Self::Dirt01,
        Self::Dirt02,
        Self::Dirt03,
        Self::Fit01,
        Self::Fit02,
        Self::Fit03,
        Self::Jepsen01,
        Self::Jepsen02,
        Self::Jepsen03,
        Self::Jepsen04,
        Self::Wave,
    ];

    /// Returns the ID.
    pub const fn id(self) -> &'static str {
        match self {
            Self::Dirt01 => "DIRT01",
            Self::Dirt02 => "DIRT02",
            Self::Dirt03 => "DIRT03",
            Self::Fit01 => "FIT01",
            Self::Fit02 => "FIT02",
            Self::Fit03 => "FIT03",
            Self::Jepsen01 => "JEPSEN01",
            Self::Jepsen02 => "JEPSEN02",
            Self::Jepsen03 => "JEPSEN03",
            Self::Jepsen04 => "JEPSEN04",
            Self::Wave => "WAVE",
        }
    }

    /// Returns a short description.
    pub const fn title(self) -> &'static str {
        match self {
            Self::Dirt01 => "critical kernels killed",
            Self::Dirt02 => "corrupt snapshots",
            Self::Dirt03 => "resource siege",
            Self::Fit01 => "lost workers under load",
            Self::Fit02 => "lost messages under load",
            Self::Fit03 => "ten times the load",
            Self::Jepsen01 => "partitioned writes",
            Self::Jepsen02 => "skewed clocks",
            Self::Jepsen03 => "rollback with corruption",
            Self::Jepsen04 => "conflicting writes",
            Self::Wave => "all at once",
        }
    }

    /// Returns the time within which the system has to recover.
    pub const fn limit(self) -> Duration {
        Duration::from_secs(match self {
            Self::Dirt01 | Self::Fit02 | Self::Jepsen01 => 180,
            Self::Dirt02 | Self::Jepsen03 | Self::Wave => 300,
            Self::Dirt03 | Self::Fit03 => 120,
            Self::Fit01 | Self::Jepsen02 | Self::Jepsen04 => 60,
        })
    }

    /// Returns the duration of the faults.
    pub(super) const fn lasts(self) -> Duration {
        Duration::from_secs(match self {
            Self::Dirt01 | Self::Wave => 180,
            Self::Dirt02 | Self::Jepsen03 | Self::Jepsen04 => 30,
            Self::Dirt03 => 300,
            Self::Fit01 | Self::Fit02 | Self::Fit03 | Self::Jepsen02 => 60,
            Self::Jepsen01 => 120,
        })
    }

    /// Returns the prediction for the system with all repairs.
    pub(super) fn estimate(self) -> Estimate {
        let (estimate, recovery_s, confidence, reason) = match self {
            Self::Dirt01 => (Estimate::full_outage(), 5.0, 0.7, "heartbeats return with the next interval"),
            Self::Dirt02 => (Estimate::no_impact(), 0.0, 0.9, "each snapshot has a copy"),
            Self::Dirt03 => (Estimate::no_impact(), 0.0, 0.6, "the kernels need little CPU time"),
            Self::Fit01 => (Estimate::degraded(), 12.0, 0.6, "the watchdog restarts the librarian at its next check"),
            Self::Fit02 => (Estimate::degraded(), 5.0, 0.5, "requests are repeated until they are answered"),
            Self::Fit03 => (Estimate::partial_outage(), 2.0, 0.7, "the API refuses excess requests at once"),
            Self::Jepsen01 => (Estimate::full_outage(), 2.0, 0.8, "clients repeat their writes each second"),
            Self::Jepsen02 => (Estimate::no_impact(), 0.0, 0.9, "no decision depends on a clock"),
            Self::Jepsen03 => (Estimate::no_impact(), 0.0, 0.8, "a rollback replaces all parts at once"),
            Self::Jepsen04 => (Estimate::no_impact(), 0.0, 0.8, "a conflict is an answer, not a failure"),
            Self::Wave => (Estimate::full_outage(), 15.0, 0.5, "one check of the watchdog, then a restart"),
        };
        estimate.recovery_s(recovery_s).data_loss(false).confidence(confidence).because(reason)
    }

    /// Returns the scenarios that `words` name: an ID, or the group `dirt`, `fit`, `jepsen` or `wave`. The three groups
    /// together include the combined wave.
    ///
    /// # Errors
    /// Returns an error that lists the names if one is unknown.
    pub fn select<'a>(words: impl IntoIterator<Item = &'a str>) -> Result<Vec<Self>, String> {
        const GROUPS: [&str; 3] = ["DIRT", "FIT", "JEPSEN"];
        let words: Vec<String> = words.into_iter().map(str::to_uppercase).collect();
        let mut all = vec![];
        for word in &words {
            let named =
                |scenario: &Self| scenario.id() == word || scenario.id().trim_end_matches(char::is_numeric) == word;
            let found: Vec<Self> = Self::ALL.into_iter().filter(named).collect();
            if found.is_empty() {
                let ids = Self::ALL.map(Self::id).join(", ");
                return Err(format!("unknown scenario `{word}`: expected dirt, fit, jepsen, wave, or one of {ids}"));
            }
            all.extend(found);
        }
        if GROUPS.iter().all(|group| words.iter().any(|word| word == group)) {
            all.push(Self::Wave);
        }
        all.sort_unstable();
        all.dedup();
        Ok(all)
    }
}

impl fmt::Display for Scenario {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.id())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn groups_and_ids_select_scenarios_once() {
        assert_eq!(Scenario::select(["fit", "FIT02"]).unwrap(), [Scenario::Fit01, Scenario::Fit02, Scenario::Fit03]);
        assert_eq!(Scenario::select(["dirt", "fit", "jepsen"]).unwrap(), Scenario::ALL);
        assert_eq!(Scenario::select(["wave"]).unwrap(), [Scenario::Wave]);
        let error = Scenario::select(["dirt", "fit04"]).unwrap_err();
        assert!(error.starts_with("unknown scenario `FIT04`: expected dirt, fit, jepsen, wave, or one of DIRT01"));
    }
}
