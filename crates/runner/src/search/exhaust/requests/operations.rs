//! The faults of the daily operation of a service: shutdowns, corrections of the clock, and surges of load.

use std::time::Duration;

use super::distinct::{Moment, Requests};
use super::disturbances::{DOWNTIME, Disturbance, Place, SHORT, planned};
use super::shape::{ends_session, may_write, only_prepares};
use crate::search::exhaust::auto::{CLOCK_STEP_NS, SURGE, Survey};
use tumult_base::VecSet;
use tumult_scenario::fault::What;

/// Returns a shutdown of each machine in each kind of its work. Its other faults come at its first request.
pub(super) fn places(requests: &Requests<'_>, survey: &Survey<'_>) -> Vec<Place> {
    let (mut places, mut machines, mut shutdowns) = (vec![], VecSet::new(), VecSet::new());
    let chosen = requests.all.iter().filter(|it| it.is_sent && it.is_answered && survey.focus.includes(it.index));
    for request in chosen.filter(|it| it.is_first && !only_prepares(it.exchange) && !ends_session(it.exchange)) {
        let (exchange, mut faults) = (request.exchange, Vec::<(&str, What, Duration)>::new());
        for (machine, words) in [
            (exchange.sender, ["the sender shuts down after", "the sender's clock jumps after"]),
            (exchange.receiver, ["the receiver shuts down after", "the receiver's clock jumps after"]),
        ] {
            let (name, work) = (|| requests.name(machine), survey.work_of(exchange.sender, Some(exchange.sent)));
            let (is_first, can_stop, grace) = (machines.insert(machine), survey.can_stop(machine), survey.grace());
            if can_stop && may_write(exchange) && shutdowns.insert((machine, words[0], work)) {
                faults.push((words[0], What::Shutdown(name(), grace), grace + DOWNTIME));
            }
            if is_first && can_stop {
                faults.extend([-CLOCK_STEP_NS, CLOCK_STEP_NS].map(|ns| (words[1], What::Clock(name(), ns), SHORT)));
            }
            if is_first && survey.run.listing.observations.surging.contains(&machine) {
                faults.push(("the load surges after", What::Surge(name(), SURGE), SHORT));
            }
        }
        let condition = || requests.condition(request, Moment::Reply);
        let disturbance =
            |(words, what, lasts)| Disturbance { words, fault: planned(survey.run, condition(), what, Some(lasts)) };
        places.push(Place::at(requests, request, faults.into_iter().map(disturbance).collect()));
    }
    places
}
