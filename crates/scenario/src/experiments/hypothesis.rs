//! A claim about the steady state: the value that it reads, the readings that it accepts, and when it is checked.

use std::collections::VecDeque;

use super::Tolerance;
use tumult_base::Time;
use tumult_journal::{Epoch, HypothesisCheck, HypothesisRecord, ProbeMode};

/// Maximum number of failed continuous checks in a record. The first failed check is always among them.
const FAILED_CHECKS_MAX: usize = 100;

/// A value read by a hypothesis. Converts from numbers, strings, booleans and options: `0.99`, `Some(0.99)`, `true`,
/// `"leader"`.
#[derive(Clone, Debug, PartialEq)]
pub enum Reading {
    /// A number.
    Number(f64),
    /// Text, such as a role or a state.
    Text(String),
    /// The value could not be read, for example after an error or a timeout. No hypothesis accepts it.
    Failed,
}

impl Reading {
    /// Turns NaN and infinities into a failed reading, and -0 into 0, because a journal cannot represent them.
    pub(super) fn normalized(self) -> Self {
        match self {
            Self::Number(x) if x.is_finite() => Self::Number(x + 0.0),
            Self::Number(_) => Self::Failed,
            other => other,
        }
    }
}

impl From<f64> for Reading {
    fn from(x: f64) -> Self {
        Self::Number(x)
    }
}

impl From<bool> for Reading {
    /// 1 for true, 0 for false.
    fn from(b: bool) -> Self {
        Self::Number(f64::from(u8::from(b)))
    }
}

impl From<String> for Reading {
    fn from(text: String) -> Self {
        Self::Text(text)
    }
}

impl From<&str> for Reading {
    fn from(text: &str) -> Self {
        Self::Text(text.to_owned())
    }
}

impl<T: Into<Reading>> From<Option<T>> for Reading {
    fn from(reading: Option<T>) -> Self {
        reading.map_or(Self::Failed, Into::into)
    }
}

/// Returns the reading of the check with this mode and time, or `None` if it is not known yet.
pub(super) type Source = Box<dyn Fn(ProbeMode, Time) -> Option<Reading>>;

/// A claim about the steady state. By default it is checked before the fault, throughout DURING, and after recovery.
pub struct Hypothesis {
    title: String,
    source: Source,
    tolerance: Tolerance,
    modes: Vec<ProbeMode>,
    /// The latest continuous check, unless the record contains it.
    last: Option<HypothesisCheck>,
    /// The checks whose readings are not known yet, the earliest first.
    pub(super) open: VecDeque<(ProbeMode, Time)>,
}

impl std::fmt::Debug for Hypothesis {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Hypothesis").field("title", &self.title).field("modes", &self.modes).finish_non_exhaustive()
    }
}

impl Hypothesis {
    pub(super) fn new(title: String, source: Source, tolerance: Tolerance) -> Self {
        Self { title, source, tolerance, modes: ProbeMode::ALL.to_vec(), last: None, open: VecDeque::new() }
    }

    /// Restricts the checks to `modes`. For a claim that the fault is expected to break, use before and after.
    pub fn only(&mut self, modes: impl IntoIterator<Item = ProbeMode>) -> &mut Self {
        self.modes = modes.into_iter().collect();
        self
    }

    /// Returns a record without checks.
    pub(super) fn record(&self) -> HypothesisRecord {
        HypothesisRecord {
            title: self.title.clone(),
            tolerance: self.tolerance.to_string(),
            checks: vec![],
            _non_exhaustive: (),
        }
    }

    pub(super) fn is_checked_in(&self, mode: ProbeMode) -> bool {
        self.modes.contains(&mode)
    }

    /// Returns the earliest open check with its reading, if that is known.
    pub(super) fn read(&self) -> Option<(ProbeMode, Time, Reading)> {
        let &(mode, at) = self.open.front()?;
        Some((mode, at, (self.source)(mode, at)?.normalized()))
    }

    /// Adds a check of `reading` to `record`. Of the continuous checks, the record keeps the first one and the failed
    /// ones; [`end_continuous`](Self::end_continuous) adds the last one.
    pub(super) fn enter(
        &mut self,
        record: &mut HypothesisRecord,
        mode: ProbeMode,
        reading: Reading,
        now: Time,
        epoch: Epoch,
    ) {
        if mode == ProbeMode::After {
            self.end_continuous(record);
        }
        let held = self.tolerance.accepts(&reading);
        let (value, text) = match reading {
            Reading::Number(x) => (Some(x), None),
            Reading::Text(text) => (None, Some(text)),
            Reading::Failed => (None, None),
        };
        let check = HypothesisCheck { mode, epoch_ns: epoch.at(now), value, text, held, _non_exhaustive: () };
        let untrue = record.checks.iter().filter(|c| c.mode == mode && !c.held).count();
        let first = !record.checks.iter().any(|c| c.mode == mode);
        if mode != ProbeMode::Continuous || first || (!held && untrue < FAILED_CHECKS_MAX) {
            record.checks.push(check);
            self.last = None;
        } else {
            self.last = Some(check);
        }
    }

    /// Ends the continuous checks: adds the last one to `record`.
    pub(super) fn end_continuous(&mut self, record: &mut HypothesisRecord) {
        record.checks.extend(self.last.take());
    }
}

#[cfg(test)]
mod tests {
    use super::super::series::seconds;
    use super::*;

    const EPOCH: Epoch = Epoch::from_nanos(0);

    fn hypothesis(tolerance: impl Into<Tolerance>) -> (Hypothesis, HypothesisRecord) {
        let h = Hypothesis::new("serves".into(), Box::new(|_, _| None), tolerance.into());
        let record = h.record();
        (h, record)
    }

    #[test]
    fn record_keeps_the_first_last_and_failed_continuous_checks() {
        let (mut h, mut record) = hypothesis(1.0);
        for (s, x) in [(1, 1.0), (2, 1.0), (3, 0.5), (4, 1.0), (5, 1.0)] {
            h.enter(&mut record, ProbeMode::Continuous, x.into(), seconds(s), EPOCH);
        }
        h.end_continuous(&mut record);
        let kept: Vec<_> = record.checks.iter().map(|c| (c.epoch_ns / 1_000_000_000, c.held)).collect();
        assert_eq!(kept, [(1, true), (3, false), (5, true)]);
        assert_eq!(record.held(ProbeMode::Continuous), Some(false));
    }

    #[test]
    fn number_of_failed_checks_in_a_record_is_limited() {
        let (mut h, mut record) = hypothesis(1.0);
        for s in 0..1000 {
            h.enter(&mut record, ProbeMode::Continuous, 0.0.into(), seconds(s), EPOCH);
        }
        h.end_continuous(&mut record);
        assert_eq!(record.checks.len(), FAILED_CHECKS_MAX + 1);
        assert_eq!(record.checks.last().unwrap().epoch_ns, 999_000_000_000, "the last check is included");
    }

    #[test]
    fn all_checks_before_and_after_the_fault_are_recorded() {
        let (mut h, mut record) = hypothesis(1.0);
        for mode in [ProbeMode::Before, ProbeMode::After] {
            h.enter(&mut record, mode, true.into(), seconds(1), EPOCH);
        }
        assert_eq!((record.held(ProbeMode::Before), record.held(ProbeMode::After)), (Some(true), Some(true)));
    }

    #[test]
    fn hypothesis_is_checked_in_all_modes_by_default() {
        let (mut h, _) = hypothesis(1.0);
        assert!(ProbeMode::ALL.iter().all(|m| h.is_checked_in(*m)));
        h.only([ProbeMode::Before, ProbeMode::After]);
        assert!(h.is_checked_in(ProbeMode::After) && !h.is_checked_in(ProbeMode::Continuous));
    }

    #[test]
    fn readings_convert_from_numbers_texts_and_options() {
        assert_eq!(Reading::from(Some(0.5)), Reading::Number(0.5));
        assert_eq!(Reading::from(None::<f64>), Reading::Failed);
        assert_eq!(Reading::from(false), Reading::Number(0.0));
        assert_eq!(Reading::from(Some("leader")), Reading::Text("leader".into()));
        assert_eq!(Reading::from(f64::NAN).normalized(), Reading::Failed);
        let Reading::Number(zero) = Reading::from(-0.0).normalized() else { panic!() };
        assert!(zero.is_sign_positive());
    }
}
