//! [`Difference`]: a harm that a comparison has found.

use std::collections::{BTreeMap, BTreeSet};

use crate::mismatch::Mismatch;
use crate::noise::{Group, Row, View};
use crate::observation::{Place, Question};
use crate::{Operation, Value};

/// Maximum number of the fields that identify an item.
const IDENTITY_MAX: usize = 8;

/// The ways in which a run can differ from its references, the gravest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Harm {
    /// An acknowledged write lacks an effect.
    Lost,
    /// It has another effect than usual.
    Wrong,
    /// A failed write has a part of its effects.
    Partial,
    /// A write has an effect too often.
    Duplicated,
}

/// One harm at one place.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Difference {
    /// Its kind.
    pub harm: Harm,
    /// Whether it fails the run. Otherwise the system may have taken another path on purpose, such as a fallback.
    pub is_reliable: bool,
    /// The write whose effect differs; `None` if no write changes the place.
    pub operation: Option<Operation>,
    /// The place, without the values in its name.
    pub place: Place,
    /// The request whose reply differs.
    pub question: Option<Question>,
    /// The fields that only the reference has; `None` if it lacks the item.
    pub expected: Option<Row>,
    /// The fields that only the run has; `None` if it lacks the item.
    pub actual: Option<Row>,
    /// The fields that tell a changed item from the others at its place.
    pub identity: Row,
    /// The number of items that differ in this way. The fields are those of the first.
    pub count: usize,
    /// The number of all items at its place, in the run and in the reference.
    pub sizes: [usize; 2],
}

impl Difference {
    /// Returns the names of the columns or of the keys of JSON that differ; `None` for a whole item, a status or a text.
    pub fn fields(&self) -> Option<BTreeSet<String>> {
        let all = self.expected.as_ref()?.iter().chain(self.actual.as_ref()?);
        all.map(|(path, _)| Some(path.strip_prefix('.')?.to_owned())).collect()
    }

    /// Returns whether a field has a text in both runs, and another one in each. A number may count attempts.
    pub fn replaces_texts(&self) -> bool {
        let texts = |row: &Option<Row>| -> BTreeSet<String> {
            let is_text = |value: &Value| value.text().is_some() && !value.is_blank() && value.number().is_none();
            row.iter().flatten().filter(|(_, value)| is_text(value)).map(|(path, _)| path.clone()).collect()
        };
        !texts(&self.expected).is_disjoint(&texts(&self.actual))
    }

    /// Describes a mismatch between the `views` of a run and of its reference.
    pub(crate) fn of(mismatch: &Mismatch, views: [&View; 2], harm: Harm, is_reliable: bool) -> Self {
        let ((place, question), [lacks, adds]) = (mismatch.group.clone(), mismatch.fields());
        let (expected, actual) = (mismatch.expected.as_ref().map(|_| lacks), mismatch.actual.as_ref().map(|_| adds));
        let sizes = views.map(|view| view.size(&mismatch.group));
        let changed = mismatch.actual.as_ref().zip(mismatch.expected.as_ref());
        let identity = changed.map_or_default(|(ours, theirs)| views[0].identity(&mismatch.group, ours, theirs));
        Self { harm, is_reliable, operation: None, place, question, expected, actual, identity, count: 1, sizes }
    }
}

impl View {
    /// Returns the fields that a row shares with its `counterpart`, and with no other row of its group.
    pub(crate) fn identity(&self, group: &Group, row: &Row, counterpart: &Row) -> Row {
        let rows = || self.groups.get(group).into_iter().flat_map(BTreeMap::keys);
        let is_own = |field: &&(String, Value)| {
            field.1.text().is_some()
                && !field.1.is_blank()
                && counterpart.binary_search(field).is_ok()
                && rows().all(|other| other == row || other.binary_search(field).is_err())
        };
        row.iter().filter(is_own).take(IDENTITY_MAX).cloned().collect()
    }
}
