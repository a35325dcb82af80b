//! Finds each [`Anomaly`] of a race, and asks for only those reference runs that this needs.

use std::sync::Arc;

use super::super::state::Field;
use super::judgement::{Judgement, NEW_ERROR};
use super::outcome::{Outcome, Status};
use tumult_base::VecSet;
use tumult_scenario::races::{Order, Script, Side, Work};

/// The ID and the title of a check.
pub(super) type Check = (&'static str, &'static str);

pub(super) const SIDES: [Side; 2] = [Side::Held, Side::Rival];
pub(super) const ORDERS: [[Side; 2]; 2] = [SIDES, [Side::Rival, Side::Held]];

/// A way in which the outcome of a race differs from those of both serial orders.
#[derive(Debug)]
pub(super) struct Anomaly {
    /// The check that it violates; `None` if such a difference is often harmless.
    pub(super) check: Option<Check>,
    pub(super) what: String,
}

#[derive(Debug, Default)]
pub(super) struct Findings {
    /// The gravest comes first. The others matter if the test allows it.
    pub(super) anomalies: Vec<Anomaly>,
    /// The fields that could not be compared, because they vary between runs in the same order.
    pub(super) noise: VecSet<Field>,
}

/// Compares a race with other orders. `reference` returns their outcomes, and `delay` is the order without the rival.
pub(super) fn find(
    race: &Outcome,
    (script, delay): (&Script, Option<Order>),
    reference: &dyn Fn(Order) -> Result<Arc<Outcome>, String>,
) -> Result<Findings, String> {
    let both = |order: &dyn Fn(usize) -> Order| Ok::<_, String>([reference(order(0))?, reference(order(1))?]);
    let serial = both(&|n| Order::Serial(ORDERS[n].into()))?;
    // A request that is cleanly refused counts as absent. An exit code does not tell a refusal from a crash.
    let is_request = |side: &Side| matches!(script.party(*side).work, Work::Request(_));
    let mut accepted = SIDES.to_vec();
    accepted.retain(|side| !(is_request(side) && race.may_be_refused(*side, &serial)));
    let is_refused = accepted.len() < 2 && accepted.iter().all(|it| race.statuses()[*it as usize] == Status::Success);
    let mut allowed: Vec<_> = serial.iter().filter(|it| it.statuses() == race.statuses()).cloned().collect();
    let is_among = |all: &[Arc<Outcome>]| all.iter().any(|other| race.state.differences(&other.state).is_empty());
    if is_refused && !is_among(&allowed) {
        allowed.push(reference(Order::Serial(accepted))?);
    }
    if is_among(&allowed) {
        return Ok(Findings::default());
    }

    let varied = both(&|n| Order::Varied(ORDERS[n].into()))?;
    let noise = serial.iter().zip(&varied).flat_map(|(one, other)| one.state.differences(&other.state)).collect();
    let mut judgement = Judgement { race, script, serial, allowed, noise };
    let mut anomalies = Vec::from_iter(judgement.new_error().or_else(|| judgement.double_success()));
    // A refused request may leave the rows of its compensation. A start may fail just because of an extra row.
    if (script.is_of_start() || !judgement.has_refusal()) && !judgement.has_allowed_data() {
        anomalies.extend(judgement.extra_rows());
        // Background work that the race only waits for cannot be left out.
        if !judgement.has_refusal() && !matches!(script.party(Side::Rival).work, Work::Background(_)) {
            let alone = both(&|n| Order::Serial(vec![SIDES[n]]))?;
            let alone = alone.each_ref().map(|outcome| &outcome.state);
            anomalies.extend(judgement.lost_updates(alone));
            anomalies.extend(judgement.double_effect(alone).filter(|_| anomalies.is_empty()));
        }
    }

    // The hold alone may have exceeded a timeout, or have changed a recorded duration.
    let is_doubtful =
        anomalies.first().map_or_else(|| judgement.other_difference().is_some(), |it| it.check == Some(NEW_ERROR));
    if let Some(delay) = delay.filter(|_| is_doubtful) {
        let (delayed, prompt) = (reference(delay)?, reference(Order::Serial(vec![Side::Held]))?);
        if delayed.count(Status::Error) > prompt.count(Status::Error) {
            return Ok(Findings::default());
        }
        judgement.noise.extend(delayed.state.differences(&prompt.state));
    }
    anomalies.extend(judgement.other_difference().filter(|_| anomalies.is_empty()));
    Ok(Findings { anomalies, noise: judgement.noise })
}
