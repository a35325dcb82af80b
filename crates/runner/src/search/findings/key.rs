//! [`Key`]: the identity of a finding.

use serde::{Deserialize, Serialize};

use super::checks::{CATCH_ALLS, defect_in};
use crate::search::former_names::current_wording;
use crate::search::handles::Handle;
use crate::secrets::masked_value;
use tumult_runtime::runtime::{Failure, FailureInternals as _};
use tumult_scenario::audit::Stop;
use tumult_scenario::defect::Defect;
use tumult_scenario::fault::{Rollout, What};

/// The kinds of faults that rarely reveal the same bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FaultClass {
    /// A machine, a connection or a request fails, or is late.
    Failure,
    /// Two pieces of work overlap.
    Race,
    /// A clock is wrong.
    Clock,
    /// The load surges.
    Load,
    /// The release changes.
    Deploy,
    /// A standby replaces its primary.
    Failover,
    /// A machine that handles its stop signal gets it. Without a handler, a shutdown is a failure like a kill.
    Shutdown,
}

impl FaultClass {
    /// Work that does not survive a shutdown does not survive a kill either.
    fn covers(self, other: Self) -> bool {
        self == other || (self, other) == (Self::Shutdown, Self::Failure)
    }

    /// Returns the class of some faults, if they all have the same one. A deploy and a race decide it beside any other.
    pub(in crate::search) fn of<'a>(faults: impl Iterator<Item = &'a What>) -> Option<Self> {
        let classes = faults.map(|what| match what {
            What::Race(..) => Self::Race,
            What::Clock(..) => Self::Clock,
            What::Surge(..) => Self::Load,
            What::Deploy(_, rollout) if *rollout != Rollout::Unchanged => Self::Deploy,
            What::Failover(..) => Self::Failover,
            _ => Self::Failure,
        });
        let classes: Vec<Self> = classes.collect();
        let decisive = [Self::Deploy, Self::Race].into_iter().find(|class| classes.contains(class));
        decisive.or_else(|| classes.first().copied().filter(|first| classes.iter().all(|class| class == first)))
    }
}

/// The facts by which a failure mode is recognized, also after unrelated changes to the code.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Key {
    /// The failure, without values, times and source lines. It identifies only a failure that has no `defect`.
    pub symptom: String,
    /// The facts about a failure of the built-in checks. Earlier releases have stored some of them within the `symptom`.
    #[serde(default)]
    pub defect: Option<Defect>,
    /// The work that the fault has disturbed; `None` if it hits a whole machine, or if the symptom names the cause.
    pub work: Option<String>,
    /// The class of its faults; `None` if they have several, or if it is unknown.
    #[serde(default)]
    pub class: Option<FaultClass>,
    /// The mildest way to stop a machine with which it has occurred.
    pub stop: Stop,
}

impl Key {
    /// Returns the defect, also for a key of an earlier release.
    pub(in crate::search) fn facts(&self) -> Option<Defect> {
        self.defect.clone().or_else(|| defect_in(&current_wording(&self.symptom)))
    }

    /// Returns whether the `other` finding is this one, perhaps under a harsher or a less specific fault, or of another size.
    pub fn covers(&self, other: &Self) -> bool {
        let is_same_failure = match (self.facts(), other.facts()) {
            (Some(ours), Some(theirs)) => ours.covers(&theirs),
            _ => current_wording(&self.symptom) == current_wording(&other.symptom),
        };
        is_same_failure
            && (other.work.is_none() || self.work == other.work)
            && self.class.zip(other.class).is_none_or(|(ours, theirs)| ours.covers(theirs))
            && self.stop <= other.stop
    }

    /// Returns the part of a failure's text that identifies its bug.
    pub(in crate::search) fn symptom_of(failure: &Failure) -> String {
        let failure = masked_value(failure);
        if failure.invariant().is_some_and(|id| CATCH_ALLS.contains(&id)) {
            failure.detailed_symptom()
        } else {
            failure.symptom()
        }
    }

    /// Returns whether a `failure`, which may have a `defect`, is this finding under any fault.
    pub(in crate::search) fn names(&self, failure: &Failure, defect: Option<&Defect>) -> bool {
        match &self.defect {
            Some(ours) => defect.is_some_and(|theirs| ours.covers(theirs)),
            None => Self::symptom_of(failure) == self.symptom,
        }
    }

    /// Returns whether the `other` finding has lost much more.
    pub(super) fn is_much_smaller_than(&self, other: &Self) -> bool {
        self.defect.as_ref().zip(other.defect.as_ref()).is_some_and(|(ours, theirs)| ours.is_much_smaller_than(theirs))
    }

    /// Takes in the extent of an `other` run of the same finding.
    pub(in crate::search) fn grow_to(&mut self, other: &Self) {
        if let (Some(ours), Some(theirs)) = (&mut self.defect, &other.defect) {
            ours.grow_to(theirs);
        }
    }

    /// Returns the short name of this finding of a `test`.
    pub fn id(&self, test: &str) -> String {
        let defect = self.defect.clone().map(|defect| Defect { size: None, fields: None, ..defect });
        let class = self.class.filter(|class| *class != FaultClass::Failure);
        let further = (defect.is_some() || class.is_some()).then(|| serde_json::json!([defect, class]).to_string());
        let work = self.work.as_deref().unwrap_or_default();
        Handle::name_of(&format!("{test}\n{}\n{work}{}", self.symptom, further.unwrap_or_default()))
    }
}
