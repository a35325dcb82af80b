//! The cases of `auto` whose faults have times: long outages, random plans, and the test's own seeds.

use std::time::Duration;

use super::case::ANY_WORK;
use super::{CLOCK_STEP_NS, Case, SURGE, Survey};
use crate::search::findings::{Part, Stop};
use crate::search::runner::Runner;
use crate::search::seeds::{Cases, seed_of};
use tumult_base::{Key, VecSet};
use tumult_scenario::audit::Observations;
use tumult_scenario::fault::{FaultKind, PlannedFault, Profile, What, When};
use tumult_scenario::operator::GRACE;
use tumult_scenario::requests::Listing;

/// A long outage exceeds a timeout or a lease of one minute.
const OUTAGE: Duration = Duration::from_secs(65);
/// Number of random cases of each part, if the user has given a time for them.
const CASES_MAX: u64 = 2_000;
/// The mean number of faults that a plan draws, and the maximum duration of each.
const FAULTS: u32 = 4;
const LONGEST: Duration = Duration::from_secs(10);

/// Returns the names of the machines that these faults can stop. A focus asks for directed cases only.
fn machines(survey: &Survey<'_>) -> Vec<String> {
    let all = survey.run.roles.servers.iter().filter(|it| survey.can_stop(**it) && survey.focus.is_whole());
    all.map(|process| survey.name(*process)).collect()
}

fn count(Survey { search, .. }: &Survey<'_>) -> u64 {
    let seeds = if let Cases::Numbered { total, .. } = search.cases { total } else { 1 };
    if search.time_budget.is_some() && search.bug.is_none() { CASES_MAX } else { seeds.min(CASES_MAX) }
}

/// Keeps each machine that works with another one down for a long time, which prolongs DURING. One that must not be killed
/// is only unreachable.
pub(super) fn outages(survey: &Survey<'_>) -> Vec<Case> {
    let Listing { exchanges, period, observations: Observations { down, .. }, .. } = &survey.run.listing;
    let clients = &survey.run.roles.clients;
    let requests = exchanges.iter().take_while(|request| request.position < period.end);
    let calls = requests.filter(|it| !clients.contains(&it.sender) && survey.focus.is_whole());
    let mut machines: VecSet<u32> = calls.flat_map(|it| [it.sender, it.receiver]).collect();
    machines.retain(|it| !clients.contains(it) && !down.contains_key(it) && survey.oracle.covers(survey.run, *it));
    let outage = |machine: u32| {
        let can_kill = survey.can_stop(machine) && survey.tolerance().is_none_or(|it| it.stop >= Stop::Kill);
        let name = survey.name(machine);
        let condition =
            format!("{name} is {} for {} s", if can_kill { "down" } else { "unreachable" }, OUTAGE.as_secs());
        let what = if can_kill { What::Kill(name) } else { What::Isolate(name) };
        survey.timed_case(Part::Operations, ANY_WORK, condition, vec![(survey.duration() / 4, what, Some(OUTAGE))])
    };
    machines.into_iter().map(outage).collect()
}

/// Draws sequences of faults, one at a time.
pub(super) fn plans(survey: &Survey<'_>) -> Vec<Case> {
    use FaultKind::{Clock, Kill, Partition, Pause, PowerLoss, Shutdown};
    let (names, horizon) = (machines(survey), survey.duration() * 3 / 4);
    if names.is_empty() || horizon < Duration::from_millis(FAULTS.into()) {
        return vec![];
    }
    let is_tolerated = |kind: &FaultKind| survey.tolerance().is_none_or(|it| Stop::from(*kind) <= it.stop);
    let kinds = [Kill, PowerLoss, Shutdown, Pause, Partition, Clock].into_iter().filter(is_tolerated);
    let longest = LONGEST.min(horizon / 3);
    let profile = kinds.fold(Profile::none(), |profile, kind| profile.weight(kind, 1));
    let profile = profile.every(horizon / FAULTS).lasting(longest / 20, longest).grace(grace(survey)).max_active(1);
    let plan = |number: u64| {
        let key = Key::root(survey.config.seed).child("auto").numbered(number);
        let drawn = profile.draw(&key, &names, horizon).expect("the profile names no process");
        let mut faults: Vec<_> = drawn.iter().filter_map(with_small_step).collect();
        // A surge does most harm while the system recovers.
        let calm = faults.first().map(|(after, _, lasts)| *after + lasts.unwrap_or_default())?;
        let surging = survey.run.listing.observations.surging.iter().filter(|_| number % 4 == 3);
        faults.extend(surging.map(|client| (calm, What::Surge(survey.name(*client), SURGE), Some(longest / 2))));
        Some(survey.timed_case(Part::Random, ANY_WORK, "these faults occur".into(), faults))
    };
    (0..count(survey)).filter_map(plan).collect()
}

/// Returns the grace period of a random shutdown, which must end in the time for faults.
fn grace(survey: &Survey<'_>) -> Duration {
    let longest = survey.run.listing.ends_at.map_or(GRACE, |_| GRACE.min(survey.duration() / 2));
    survey.tolerance().and_then(|tolerance| tolerance.grace).unwrap_or(longest)
}

/// Returns the parts of a drawn fault. A larger step of a clock would delay scheduled work beyond most checks.
fn with_small_step(fault: &PlannedFault) -> Option<(Duration, What, Option<Duration>)> {
    let (When::At(at), mut what) = (&fault.when, fault.what.clone()) else { return None };
    if let What::Clock(_, ns) = &mut what {
        *ns = (*ns).clamp(-CLOCK_STEP_NS, CLOCK_STEP_NS);
    }
    Some((at.since_start(), what, fault.lasts))
}

/// Returns the runs that the test would make without a search. Each has its own workload, so only declared checks apply.
pub(super) fn seeds(survey: &Survey<'_>, runner: &Runner<'_>) -> Vec<Case> {
    let subject = &survey.search.subject;
    if subject.is_ordinary() || survey.run.listing.races.test.has_no_checks || !survey.focus.is_whole() {
        return vec![];
    }
    let case = |number: u64| {
        let seed = seed_of(subject.seed_name(), number);
        Case::new(Part::Seeds, ANY_WORK.into(), format!("the test runs with the seed {seed}"), runner.config_of(seed))
    };
    (0..count(survey)).map(case).collect()
}
