//! The cases of `auto` that deploy a new release, and that interrupt its migration.
//!
//! *Must never* blame a deploy for a release that fails by itself.

use std::time::Duration;

use super::audit::failing_flow;
use super::distinct::{Request, Requests};
use super::references::run_plainly;
use super::shape::may_write;
use crate::search::census::headline;
use crate::search::exhaust::auto::{Aim, BasicFault, Case, Survey};
use crate::search::findings::Part;
use crate::search::runner::Runner;
use crate::search::threads::join;
use tumult_base::VecSet;
use tumult_base::judge::Obligation;
use tumult_scenario::fault::{FaultKind, Rollout, What};

/// The work that these cases disturb.
const DEPLOY: &str = "the deploy";
/// The time after which a deploy begins, unless DURING is short.
const DELAY: Duration = Duration::from_secs(1);

/// Returns the cases, unless the test changes its releases itself.
pub(in crate::search::exhaust) fn cases(survey: &Survey<'_>, runner: &Runner<'_>) -> Vec<Case> {
    let run = survey.run;
    let machines = run.listing.observations.machines.iter();
    let all: Vec<u32> = machines.filter(|(_, machine)| machine.has_new_release).map(|(process, _)| *process).collect();
    let installs = |kind| matches!(kind, FaultKind::Upgrade | FaultKind::Rollback | FaultKind::Deploy);
    if all.is_empty() || !survey.focus.includes_deploy() || run.plan.iter().any(|fault| installs(fault.what.kind())) {
        return vec![];
    }
    let (servers, commands): (Vec<u32>, Vec<u32>) =
        all.into_iter().partition(|process| run.roles.running.contains(process));
    let deploy = |first: Option<&u32>, rollout: Rollout, condition: String| {
        let order = commands.iter().chain(first).chain(servers.iter().filter(|server| Some(*server) != first));
        let what = What::Deploy(order.map(|process| survey.name(*process)).collect(), rollout);
        let aim = Aim { fault: BasicFault::Deploy, data: [condition.clone()].into() };
        let faults = vec![(DELAY.min(survey.duration() / 4), what, None)];
        survey.timed_case(Part::Operations, DEPLOY, condition.clone(), faults).ranked_by(Some(aim), condition)
    };
    let beginning = |first: &u32| format!("the new release is deployed, beginning with {}", survey.name(*first));
    let mut cases = vec![deploy(None, Rollout::Forward, "the new release is deployed".into())];
    cases.extend(servers.iter().skip(1).map(|first| deploy(Some(first), Rollout::Forward, beginning(first))));
    cases.push(deploy(None, Rollout::AndBack, "the new release is deployed and rolled back".into()));
    cases.push(deploy(None, Rollout::AndAgain, "the new release is deployed, rolled back and deployed again".into()));

    let (failure, interruptions) =
        join(runner.jobs, || failure_alone(survey, runner), || interruptions(survey, runner, &cases[0]));
    if let Some(why) = failure {
        let text = || format!("no deploy was tried, because the new release fails by itself: {why}");
        survey.search.state.ledger().miss(Obligation::Search, "deploy", &text);
        return vec![];
    }
    cases.extend(interruptions);
    cases
}

/// Describes the failure of the undisturbed run if all machines begin with their new release.
fn failure_alone(survey: &Survey<'_>, runner: &Runner<'_>) -> Option<String> {
    let mut config = survey.config.clone();
    (config.search.starts_new_release, config.search.skips_random_faults, config.plan) = (true, true, None);
    let run = run_plainly(runner, &config);
    let of_flow = failing_flow(&run).filter(|_| failing_flow(survey.run).is_none());
    run.failure.as_ref().map(headline).or(of_flow)
}

/// Returns the faults at the writes that a new release makes before it is ready.
fn interruptions(survey: &Survey<'_>, runner: &Runner<'_>, deploy: &Case) -> Vec<Case> {
    // Only a condition of readiness tells a start from the work after it.
    let has_start = |machine: u32| {
        let listing = &survey.run.listing;
        listing.starts.iter().any(|(process, _)| *process == machine)
            && !listing.observations.dependencies.contains(&machine)
    };
    let mut machines = survey.run.listing.observations.machines.iter();
    if !machines.any(|(process, machine)| machine.has_new_release && has_start(*process)) {
        return vec![];
    }
    let run = run_plainly(runner, &deploy.config);
    let (requests, starts) = (Requests::of(&run), &run.listing.operations.starts);
    let is_migration = |request: &&Request<'_>| {
        let call = request.exchange;
        let is_starting = starts.get(&call.sender).is_some_and(|start| start.contains(&call.sent));
        has_start(call.sender) && is_starting && may_write(call) && requests.caller(request).is_none()
    };
    let chosen = requests.all.iter().filter(is_migration);
    // A migration can have hundreds of statements, of which the first pass takes the first.
    super::later_cases(
        &Survey::new(survey.search, &deploy.config, &run),
        &requests,
        chosen,
        deploy,
        Some(&VecSet::new()),
    )
}
