//! [`Situation`]: describes a failing run by what happened around its faults, so that changed code can repeat it.

use std::cmp::Reverse;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::fingerprint::Fingerprint;
use crate::search::former_names::former_wording;
use tumult_base::{MessageName, OrderBy, Time, stable_hash};
use tumult_kernel::trace::{Kind, Record, RecordInternals as _, Recording};
use tumult_runtime::net::DropReason;
use tumult_runtime::runtime::{Failure, FailureInternals as _};
use tumult_scenario::fault::{FaultKind, PlannedFault, What, When};
use tumult_scenario::sim::{OperationPattern, RunOutcome, SimConfig};

/// Number of events that describe a place.
const CONTEXT: usize = 6;
/// A run with more faults and losses is not shrunk, and gets no landmarks.
const LANDMARKS_MAX: usize = 8;

/// The logical parts of a failing run. Tokens store this type, so another layout needs another section there.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Situation {
    /// A hash of the failure's symptom.
    symptom: [u8; 2],
    /// In the order of their times.
    pub(super) landmarks: Vec<Landmark>,
    /// The first operations of each workload.
    pub(super) workloads: Vec<OperationPattern>,
}

/// The place of a fault among the events of the processes that it affects.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Landmark {
    cause: Cause,
    /// The time of the fault, and the nanoseconds since the last event.
    at: Time,
    delay_ns: u64,
    /// The last events. For a lost message, they end with its sending.
    before: Vec<Fingerprint>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum Cause {
    /// An index into the plan.
    Fault(usize),
    /// An index into the messages of the choices: one that its link has lost.
    Loss(usize),
}

/// A place of a changed run at which a fault can occur.
#[derive(Debug)]
pub(super) struct Place {
    /// The fault, moved to this place.
    pub(super) fault: PlannedFault,
    /// The similarity to the landmark, from 0 to 100.
    pub(super) percent: usize,
    /// The time from the last event to the fault, and to the next event.
    pub(super) delay: Duration,
    pub(super) gap: Duration,
}

impl Situation {
    /// Describes a recorded run.
    pub(in crate::search) fn of(config: &SimConfig, run: &RunOutcome, failure: &Failure) -> Self {
        let faults = config.plan.iter().flatten();
        // A message that a fault has lost must not be lost at other times.
        let has_lossy_fault = faults.clone().any(|it| matches!(it.what.kind(), FaultKind::Loss | FaultKind::BurstLoss));
        let losses = config.choices.messages.as_ref().filter(|_| !has_lossy_fault).map_or(0, Vec::len);
        let mut causes: Vec<Cause> =
            (0..faults.count()).map(Cause::Fault).chain((0..losses).map(Cause::Loss)).collect();
        if causes.len() > LANDMARKS_MAX {
            causes.clear();
        }
        let mut landmarks: Vec<Landmark> = causes.into_iter().filter_map(|it| Landmark::of(it, config, run)).collect();
        landmarks.order_by(|it| it.at);
        Self { symptom: hash(failure), landmarks, workloads: workloads(run) }
    }

    pub(super) fn has_symptom_of(&self, failure: &Failure) -> bool {
        self.symptom == hash(failure)
    }

    /// Returns whether a run has the pinned operations. A single workload may have renamed their values.
    pub(super) fn has_operations_of(&self, run: &RunOutcome) -> bool {
        match (&self.workloads[..], workloads(run)) {
            ([pinned], drawn) => drawn.iter().any(|it| pinned.is_in(it)),
            (pinned, drawn) => drawn.starts_with(pinned),
        }
    }

    /// Returns the number and the pinned operations of the first workload that differs in a run.
    pub(super) fn changed_workload(&self, run: &RunOutcome) -> Option<(usize, OperationPattern)> {
        let drawn = workloads(run);
        self.workloads.iter().cloned().enumerate().find(|(number, pinned)| drawn.get(*number) != Some(pinned))
    }
}

/// Tokens store this hash, so it must outlast the renaming of a check.
fn hash(failure: &Failure) -> [u8; 2] {
    (stable_hash(former_wording(&failure.symptom()).as_bytes()) as u16).to_le_bytes()
}

fn workloads(run: &RunOutcome) -> Vec<OperationPattern> {
    run.workloads.iter().map(|it| OperationPattern::of(&it.shown)).collect()
}

impl Cause {
    /// Returns the fault of the `pinned` run, or one that loses the same message.
    fn fault(self, pinned: &SimConfig) -> Option<PlannedFault> {
        match self {
            Self::Fault(index) => pinned.plan.as_ref()?.iter().nth(index).cloned(),
            Self::Loss(index) => {
                let MessageName { from, to, number } = pinned.choices.messages.as_ref()?.get(index)?.clone();
                let id = (index + 1..)
                    .step_by(LANDMARKS_MAX)
                    .map(|n| format!("e{n}"))
                    .find(|id| pinned.plan.iter().all(|plan| plan.get(id).is_none()))?;
                Some(PlannedFault {
                    id,
                    when: When::At(Time::ZERO),
                    what: What::LoseMessage(from, to, number),
                    lasts: None,
                })
            }
        }
    }
}

impl Landmark {
    /// Returns `None` for a fault that waits for a point or precedes all events, and for a message with another fate.
    fn of(cause: Cause, config: &SimConfig, run: &RunOutcome) -> Option<Self> {
        let fault = cause.fault(config).filter(|it| matches!(it.when, When::At(_)))?;
        let events = events_of(&fault, run);
        let (last, at) = if let What::LoseMessage(.., number) = fault.what {
            let sent = events.iter().position(|it| it.message == Some(number))?;
            let Record { at, a: link, .. } = events[sent].record;
            let is_loss =
                |r: Record<'_>| r.kind == Kind::Drop && r.a == link && r.packet() == (DropReason::Lost as u64, number);
            (matches!(cause, Cause::Fault(_)) || run.recording.as_ref()?.iter().any(is_loss)).then_some((sent, at))?
        } else {
            let at = run.faults.iter().find(|it| it.fault.id == fault.id)?.injected_at?;
            (events.iter().rposition(|it| it.record.at < at)?, at)
        };
        let delay_ns = at.as_nanos() - events[last].record.at.as_nanos();
        Some(Self { cause, at, delay_ns, before: context(&events, last) })
    }

    /// Removes its fault or its loss from settings that derive from the `pinned` ones.
    pub(super) fn remove(&self, pinned: &SimConfig, config: &mut SimConfig) {
        let Some(fault) = self.cause.fault(pinned) else { return };
        config.plan.get_or_insert_default().retain(|it| it.id != fault.id);
        if let Some(messages) = &mut config.choices.messages {
            messages.retain(|it| fault.what != What::LoseMessage(it.from.clone(), it.to.clone(), it.number));
        }
    }

    /// Returns whether the link of a message has chosen it by chance.
    pub(super) const fn is_loss(&self) -> bool {
        matches!(self.cause, Cause::Loss(_))
    }

    /// Returns the places of a recorded run without the fault, the most similar first.
    pub(super) fn places<'a>(
        &'a self,
        pinned: &SimConfig,
        run: &'a RunOutcome,
    ) -> Option<impl Iterator<Item = Place> + 'a> {
        let fault = self.cause.fault(pinned)?;
        let When::At(planned) = fault.when else { return None };
        let events = events_of(&fault, run);
        let gap = |events: &[Event<'_>], n: usize| {
            events.get(n + 1).map_or(Duration::MAX, |next| next.record.at.saturating_since(events[n].record.at))
        };
        let is_place = |n: &usize| match fault.what {
            What::LoseMessage(..) => events[*n].message.is_some(),
            _ => gap(&events, *n) > Duration::from_nanos(1),
        };
        let mut ranked: Vec<(usize, usize)> =
            (0..events.len()).filter(is_place).map(|n| (self.percent(&context(&events, n)), n)).collect();
        ranked
            .order_by(|(percent, n)| (Reverse(*percent), events[*n].record.at.as_nanos().abs_diff(self.at.as_nanos())));
        Some(ranked.into_iter().filter_map(move |(percent, n)| {
            let (mut fault, gap) = (fault.clone(), gap(&events, n));
            let delay = Duration::from_nanos(self.delay_ns).min(gap.saturating_sub(Duration::from_nanos(1)));
            if let What::LoseMessage(.., number) = &mut fault.what {
                *number = events[n].message?;
            } else {
                // The planned time of a trigger counts from its phase.
                let origin = self.at.as_nanos().checked_sub(planned.as_nanos())?;
                fault.when = When::At(Time::from_nanos((events[n].record.at + delay).as_nanos().checked_sub(origin)?));
            }
            Some(Place { fault, percent, delay, gap })
        }))
    }

    /// Returns the similarity to the events before another place, from 0 to 100. Later events weigh more.
    fn percent(&self, other: &[Fingerprint]) -> usize {
        let score = |other: &[Fingerprint]| -> usize {
            let of_last = |len: usize| {
                let [ours, theirs] = [&self.before[..], other].map(|it| &it[it.len().saturating_sub(len)..]);
                Fingerprint::similarity(ours, theirs) * CONTEXT / len
            };
            [1, CONTEXT / 2, CONTEXT].map(of_last).iter().sum()
        };
        100 * score(other) / score(&self.before).max(1)
    }
}

/// An event that shows what a process is doing.
struct Event<'a> {
    record: Record<'a>,
    fingerprint: Fingerprint,
    /// The number of the message, if it sends one on the link on which the fault loses one.
    message: Option<u64>,
}

fn context(events: &[Event<'_>], last: usize) -> Vec<Fingerprint> {
    events[(last + 1).saturating_sub(CONTEXT)..=last].iter().map(|it| it.fingerprint).collect()
}

/// Returns the events of the processes that a fault affects.
fn events_of<'a>(fault: &PlannedFault, run: &'a RunOutcome) -> Vec<Event<'a>> {
    let (affected, name) =
        (fault.what.processes(), |id: u32| run.process_names.get(id as usize).map_or("", String::as_str));
    let event = |recording: &'a Recording, (index, record): (usize, Record<'a>)| {
        let (high, low) = (name(record.a_high()), name(record.a_low()));
        let (process, detail, contents) = match record.kind {
            Kind::Send => (high, low.to_owned(), record.bytes),
            // The bytes of a stream are recorded only when they are sent.
            Kind::Deliver => (low, high.to_owned(), recording.get(recording.cause(index)?)?.bytes),
            Kind::Disk => (high, record.a_low().to_string(), record.bytes),
            Kind::Process => (high, record.b.to_string(), &[][..]),
            Kind::Point | Kind::Note => (high, String::new(), record.bytes),
            Kind::Observe => (low, String::new(), &[][..]),
            _ => return None,
        };
        let is_on_link = matches!(&fault.what, What::LoseMessage(from, to, _) if from == high && to == low);
        (affected.is_empty() || affected.iter().any(|it| *it == process)).then(|| {
            let kind = format!("{} {process} {detail} {}", record.kind.name(), contents.is_empty());
            let message = (is_on_link && record.kind == Kind::Send).then_some(record.b);
            Event { record, fingerprint: Fingerprint::new(&kind, contents), message }
        })
    };
    run.recording.iter().flat_map(|all| all.iter().enumerate().filter_map(|it| event(all, it))).collect()
}
