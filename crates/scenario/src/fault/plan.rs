//! [`Plan`]: the faults of a run as data that can be printed, saved, edited, shrunk and replayed.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::text::serde_ns;
use super::{What, When};
use tumult_base::{Error, Kind};

/// The faults of a run, in the order in which they were planned. Each fault has a unique ID.
///
/// ```
/// use tumult_sim::fault::Plan;
/// let text = "f1 at 1.500s partition {a} | {b,c} for 2s\n";
/// let plan: Plan = text.parse().unwrap();
/// assert_eq!(plan.to_string(), text);
/// let error = "f1 at 1s explode a".parse::<Plan>().unwrap_err().to_string();
/// assert!(error.starts_with("failed to parse the plan, line 1, `explode`: unknown fault"));
/// ```
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(into = "Vec<PlannedFault>", try_from = "Vec<PlannedFault>")]
pub struct Plan {
    faults: Vec<PlannedFault>,
    /// The position of each fault, by ID.
    positions: BTreeMap<String, usize>,
}

/// A fault of a plan. Processes are identified by name, so that a plan stays valid if their order changes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PlannedFault {
    /// The fault's ID in the plan and in reports, such as `f1`.
    pub id: String,
    /// The time or condition of the fault.
    pub when: When,
    /// The effect of the fault.
    pub what: What,
    /// The duration after which the fault is healed; `None` if it is healed with all others, or never.
    #[serde(with = "serde_ns::option", default)]
    pub lasts: Option<Duration>,
}

impl PlannedFault {
    /// Returns why the fault is invalid and how to correct it.
    pub(super) fn flaw(&self) -> Option<&'static str> {
        let nameless = self.id.is_empty().then_some("the fault has no ID; expected one such as f1");
        nameless.or_else(|| self.when.flaw()).or_else(|| self.what.flaw(self.lasts))
    }
}

impl Plan {
    /// Creates a plan without faults.
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds a fault.
    ///
    /// # Errors
    /// Returns an error if the plan already contains a fault with this ID, or the fault is invalid.
    pub fn push(&mut self, fault: PlannedFault) -> Result<(), Error> {
        self.insert(fault)
            .map_err(|(id, why)| Error::new(Kind::Plan, format!("add the fault `{id}` to the plan: {why}")))
    }

    /// Like `push`. The error consists of the fault's ID and the reason.
    pub(super) fn insert(&mut self, fault: PlannedFault) -> Result<(), (String, String)> {
        if self.positions.contains_key(&fault.id) {
            return Err((fault.id, "duplicate fault ID; each fault needs an ID of its own".into()));
        }
        if let Some(flaw) = fault.flaw() {
            return Err((fault.id, flaw.into()));
        }
        self.positions.insert(fault.id.clone(), self.faults.len());
        self.faults.push(fault);
        Ok(())
    }

    /// Returns the faults in order.
    pub fn iter(&self) -> std::slice::Iter<'_, PlannedFault> {
        self.faults.iter()
    }

    /// Returns the number of faults.
    pub fn len(&self) -> usize {
        self.faults.len()
    }

    /// Whether the plan has no faults.
    pub fn is_empty(&self) -> bool {
        self.faults.is_empty()
    }

    /// Returns the fault with this ID.
    pub fn get(&self, id: &str) -> Option<&PlannedFault> {
        self.positions.get(id).map(|position| &self.faults[*position])
    }

    /// Replaces the fault with the same ID.
    pub(crate) fn replace(&mut self, fault: &PlannedFault) {
        if let Some(position) = self.positions.get(&fault.id) {
            self.faults[*position].clone_from(fault);
        }
    }

    /// Removes the faults for which `keep` returns `false`.
    pub fn retain(&mut self, keep: impl FnMut(&PlannedFault) -> bool) {
        self.faults.retain(keep);
        self.reindex();
    }

    fn reindex(&mut self) {
        self.positions.clear();
        for (position, fault) in self.faults.iter().enumerate() {
            self.positions.insert(fault.id.clone(), position);
        }
    }
}

impl<'a> IntoIterator for &'a Plan {
    type Item = &'a PlannedFault;
    type IntoIter = std::slice::Iter<'a, PlannedFault>;
    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

impl From<Plan> for Vec<PlannedFault> {
    fn from(plan: Plan) -> Self {
        plan.faults
    }
}

impl TryFrom<Vec<PlannedFault>> for Plan {
    type Error = Error;
    fn try_from(faults: Vec<PlannedFault>) -> Result<Self, Error> {
        let mut plan = Self::new();
        faults.into_iter().try_for_each(|fault| plan.push(fault))?;
        Ok(plan)
    }
}
