//! The cases of `auto` for code that runs only after a fault, such as the takeover of the work of a dead machine.
//!
//! Each machine is killed once in the middle of its work. The calls that only such a run has get faults and races.

use std::cmp::Reverse;

use super::distinct::{Request, Requests};
use super::disturbances::LONG;
use super::references::run_plainly;
use super::shape::{Shape, ends_session, main_message, only_prepares};
use crate::search::exhaust::auto::{Case, Survey};
use crate::search::findings::{Part, Stop};
use crate::search::runner::Runner;
use crate::search::threads::map_in_parallel;
use tumult_base::{Time, VecSet};
use tumult_scenario::fault::What;

pub(in crate::search::exhaust) fn cases(survey: &Survey<'_>, runner: &Runner<'_>) -> Vec<Case> {
    if !survey.focus.is_whole() || survey.tolerance().is_some_and(|tolerance| tolerance.stop < Stop::Kill) {
        return vec![];
    }
    let (requests, observed) = (Requests::of(survey.run), &survey.run.listing.observations);
    let kill = |machine: &u32| {
        let (after, name) =
            (middle_of_work(&requests, *machine)?.saturating_since(observed.period.start), survey.name(*machine));
        let condition = format!("{name} is down for {} s", LONG.as_secs());
        Some(survey.timed_case(Part::Operations, "", condition, vec![(after, What::Kill(name), Some(LONG))]))
    };
    let machines = observed
        .machines
        .keys()
        .filter(|machine| survey.can_stop(**machine) && !observed.dependencies.contains(machine));
    let kills: Vec<Case> = machines.filter_map(kill).collect();
    let usual: VecSet<Shape> =
        Requests::of_whole(survey.run).all.iter().map(|request| request.shape.unanswered()).collect();
    map_in_parallel(runner.jobs, &kills, |kill| after(survey, runner, kill, &usual)).into_iter().flatten().collect()
}

/// Returns the middle of the longest pause of a machine between two writes for one request, or else of one job.
fn middle_of_work(requests: &Requests<'_>, machine: u32) -> Option<Time> {
    let writes: Vec<&Request<'_>> =
        requests.all.iter().filter(|request| request.exchange.sender == machine && request.write.is_some()).collect();
    // A worker also pauses before it polls again.
    let polls: VecSet<Shape> =
        writes.iter().filter(|write| write.shape.is_repeated).map(|write| write.shape.unanswered()).collect();
    let pause = |[one, next]: &[&Request<'_>; 2]| {
        let [request, other] = [one, next].map(|write| requests.handled_during(write.index));
        let is_within = request == other && (request.is_some() || !polls.contains(&next.shape.unanswered()));
        is_within.then(|| {
            (request.is_some(), next.exchange.sent.saturating_since(one.exchange.ended()), one.exchange.ended())
        })
    };
    let (_, longest, start) =
        writes.array_windows().filter_map(pause).min_by_key(|(is_request, pause, _)| (!is_request, Reverse(*pause)))?;
    // People read and edit the times of plans.
    Some(Time::from_nanos((start + longest / 2).as_nanos().next_multiple_of(1_000_000)).min(start + longest))
}

/// Returns the cases that add a fault to a `kill`, at the calls that have none of the `usual` shapes.
fn after(survey: &Survey<'_>, runner: &Runner<'_>, kill: &Case, usual: &VecSet<Shape>) -> Vec<Case> {
    let run = run_plainly(runner, &kill.config);
    let is_new = |request: &Request<'_>| {
        let (call, dependencies) = (request.exchange, &run.listing.observations.dependencies);
        let is_of_service = !run.roles.clients.contains(&call.sender) && !dependencies.contains(&call.sender);
        let is_work = main_message(call).is_some() && !only_prepares(call) && !ends_session(call);
        request.is_first && is_of_service && is_work && !usual.contains(&request.shape.unanswered())
    };
    let requests = Requests::of(&run);
    if run.failure.is_some() || !requests.all.iter().any(is_new) {
        return vec![];
    }
    let recovery = Survey::new(survey.search, &kill.config, &run);
    let writes = requests.all.iter().filter(|request| is_new(request) && request.write.is_some());
    let races = survey.search.races_at(runner, &recovery, &is_new).into_iter().map(|race| race.following(kill));
    races.chain(super::later_cases(&recovery, &requests, writes, kill, None)).collect()
}
