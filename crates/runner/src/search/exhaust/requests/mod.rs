//! A search of requests: disturbs each distinct request of one run in several ways, cancels futures at each of their
//! suspension points, and continues after a failure.
//!
//! `distinct` finds a request of each `shape` within the `focus`. `disturbances` and `series` have the faults for it, which
//! `order` sorts. `causes` lists the findings. The search of `races` starts from the
//! same requests, and `auto` adds the faults of `operations`, `deploys` and `recoveries`.
//!
//! The `judge` has the oracle compare what a run has `observed` with its `references`. These come from the `audit` of a workload,
//! from `starts`, from `races`, and from the `test_runs` of a plain test, whose `retries` the command inspects. It also
//! knows the `timing` of a system's effects, and its `periodic` writes.

pub(super) mod audit;
mod causes;
mod contrast;
pub(super) mod deploys;
mod distinct;
mod disturbances;
mod focus;
mod judge;
mod observed;
mod operations;
mod order;
mod periodic;
mod plain_test;
mod races;
pub(super) mod recoveries;
mod references;
mod retries;
mod series;
mod shape;
mod starts;
#[cfg_attr(not(feature = "command"), path = "no_test_runs.rs")]
mod test_runs;
mod timing;

use std::time::Instant;

use super::End;
use super::auto::{BasicFault, Case, Spot, Survey};
use super::walk::{Depth, Trial, Walk};
use crate::search::builder::Search;
use crate::search::findings::Part;
use crate::search::found::Found;
use crate::search::padding::Padding;
use crate::search::runner::Runner;
use causes::Finding;
use distinct::{Request, Requests, is_starting};
pub(super) use disturbances::{DOWNTIME, Oracle, SHORT};
use disturbances::{Disturbance, LONG, Place, add_fault, at_requests, at_suspensions};
pub(super) use focus::Focus;
pub(in crate::search) use judge::Judge;
pub use plain_test::{PLAIN_TEST, PlainTestSettings, REST_OF_SUITE};
pub use retries::{CheckRetries, Control, DisturbedRun, Retry};
use shape::{Shape, main_message};
use tumult_base::judge::{Ledger, Obligation};
use tumult_base::{OrderBy, Time, VecSet, counted};
use tumult_runtime::runtime::{Failure, FailureInternals as _};
use tumult_scenario::fault::{PlannedFault, What};
use tumult_scenario::sim::{PlannedFaultInternals as _, RunOutcome, SimConfig};

const NO_REQUESTS: &str = "the search has no requests: while a fault can occur, no process sends data to another one over \
                           TCP, and no `cancellable` future waits; add a workload, lengthen DURING, or use another search";

/// The places of a search.
#[derive(Default)]
struct Places {
    all: Vec<Place>,
    /// Their faults in the order of the search. Each is one point of the walk.
    trials: Vec<Trial>,
}

impl Places {
    fn of(places: impl IntoIterator<Item = Place>) -> Self {
        let mut all = Self::default();
        all.extend(places);
        all
    }

    /// Adds places, whose faults follow all others.
    fn extend(&mut self, further: impl IntoIterator<Item = Place>) {
        let first = self.all.len();
        self.all.extend(further);
        self.trials.extend(order::trials(&self.all, first));
    }

    /// Returns the faults of a trial, in their order.
    fn steps(&self, trial: Trial) -> Vec<(&Place, &Disturbance)> {
        let trials = self.all[trial.0].follows.into_iter().chain([trial]);
        trials.map(|(place, fault)| (&self.all[place], &self.all[place].disturbances[fault])).collect()
    }

    fn config_of(&self, undisturbed: &SimConfig, ready_at: Time, trial: Trial) -> SimConfig {
        let mut config = undisturbed.clone();
        for (place, it) in self.steps(trial) {
            add_fault(&mut config, &it.fault, ready_at);
            config.search.request_at = place.request_at;
        }
        config
    }

    /// Returns the faults as cases of `auto`.
    fn cases(&self, survey: &Survey<'_>, part: Part) -> Vec<Case> {
        let case = |trial: &Trial| {
            let (place, it) = self.steps(*trial)[0];
            // Each way of a failover reveals another bug.
            let work = match &it.fault.what {
                what @ What::Failover(..) => what.to_string(),
                _ => survey.work_of(place.process, place.request_at),
            };
            let config = self.config_of(survey.config, survey.run.executables.ready_at, *trial);
            let machine = it.fault.what.processes()[0];
            let words = it.words.replace("the sender", machine).replace("the receiver", machine);
            let spot = Spot {
                sender: Some(survey.run.process_names[place.process as usize].clone()),
                occasion: format!("after {}", place.words),
            };
            let case = Case::new(part, work, format!("{words} {}", place.words), config);
            case.ranked_by(place.aim(&it.fault), words).at(spot)
        };
        self.trials.iter().map(case).collect()
    }
}

impl Search {
    /// Tries each disturbance at each place.
    pub(in crate::search) fn exhaust_requests(&self, runner: &Runner<'_>, begun: Instant) -> Found {
        let oracle = Oracle::of(&self.subject);
        let mut config = self.plain_settings(runner);
        config.search.lists_requests = true;
        let first = runner.run_one(&config, false, Padding::NONE);
        runner.judge.as_ref().inspect(|judge| judge.remember_test(&config, &first));
        let (requests, ready_at) = (Requests::of(&first), first.executables.ready_at);
        let (mut places, extent) = self.first_places(&requests, oracle, &VecSet::new());
        let usual: VecSet<Shape> = requests.all.into_iter().map(|it| it.shape).collect();
        self.record_first_run(&first, (places.all.is_empty() && !self.subject.is_ordinary()).then_some(NO_REQUESTS));

        let runner = self.walking_runner(runner);
        let max_faults = self.bounds.faults.unwrap_or(1);
        let mut walk = Walk::new((self, &runner), (&config, first), "faults");
        let mut end = End::Passed;
        for faults in 1..=max_faults {
            let follow = |run: &RunOutcome| {
                self.record_omissions(run);
                if faults < max_faults { in_recovery(run, &Focus::of(self, run), &usual, oracle) } else { vec![] }
            };
            // A failure mode needs the results of all its runs.
            let depth = Depth { faults, can_resume: faults == max_faults && self.symptoms.is_none() };
            let config_of = |(point, _): Trial| places.config_of(&config, ready_at, places.trials[point]);
            let further;
            (end, further) = walk.run(depth, &vec![1; places.trials.len()], &config_of, &follow);
            if end != End::Passed {
                break;
            }
            for ((point, _), all) in further {
                let follows = Some(places.trials[point]);
                places.extend(all.into_iter().map(|it| Place { follows, ..it }));
            }
        }
        if end == End::Failed {
            // A test that only passes on the injected error must not get the report.
            walk.digests[1..].order_by(|(_, run)| plain_test::failed_test(run).map(|failure| failure.kind));
        }
        let note = self.describe_result(&walk, &places, end, &extent);
        walk.conclude(end, &note, begun)
    }

    /// Returns the cases that `auto` takes from this search, and those of the daily operation of a service. The survey of
    /// all flows has only the requests that the `singles` lack, and repeats the others in the second pass.
    pub(super) fn request_cases(&self, survey: &Survey<'_>, singles: &[Survey<'_>]) -> [Vec<Case>; 2] {
        let (mut covered, mut cases) = (VecSet::new(), vec![]);
        let cases_at = |survey: &Survey<'_>, requests: &Requests<'_>, is_chosen: &dyn Fn(&Request<'_>) -> bool| {
            let chosen =
                requests.all.iter().filter(|request| survey.focus.includes(request.index) && is_chosen(request));
            Places::of(at_requests(requests, chosen, survey.oracle)).cases(survey, Part::Requests)
        };
        let singles: Vec<_> = singles.iter().map(|single| (single, Requests::of(single.run))).collect();
        for (single, requests) in &singles {
            cases.extend(cases_at(single, requests, &|request| !covered.contains(&request.shape.in_any_order())));
            covered.extend(requests.all.iter().map(|request| request.shape.in_any_order()));
        }
        let requests = Requests::of(survey.run);
        cases.extend(self.first_places(&requests, survey.oracle, &covered).0.cases(survey, Part::Requests));
        let repeated = cases_at(survey, &requests, &|request| covered.contains(&request.shape.in_any_order()));
        cases.extend(repeated.into_iter().map(Case::without_aim));
        let mut operations = operations::cases((survey, &requests), &singles);
        operations.extend(operations::busy_shutdowns(&requests, survey));
        [cases, operations]
    }

    /// Returns the places of the undisturbed run, and describes their extent. The `covered` shapes get only the faults of
    /// a series.
    fn first_places(&self, requests: &Requests<'_>, oracle: Oracle, covered: &VecSet<Shape>) -> (Places, String) {
        let run = requests.run;
        let (focus, startup) = (Focus::of(self, run), Requests::of_startup(run));
        focus.record(self);
        let chosen = || requests.all.iter().filter(|it| focus.includes(it.index));
        let starting = startup.all.iter().filter(|it| focus.includes(it.index) && is_starting(run, it.exchange));
        let new = chosen().filter(|request| covered.is_empty() || !covered.contains(&request.shape.in_any_order()));
        let (of_requests, of_futures) = (at_requests(requests, new, oracle), at_suspensions(run, &focus));
        let of_startup = at_requests(&startup, starting, oracle);
        let extent = describe_extent(requests, &of_requests, of_startup.len(), of_futures.len());
        let all = [of_futures, of_requests, series::in_series(requests, chosen(), oracle), of_startup];
        (Places::of(all.into_iter().flatten()), extent)
    }

    /// Returns a runner that continues after a failure, unless the search must fail fast.
    fn walking_runner<'a>(&self, runner: &Runner<'a>) -> Runner<'a> {
        Runner {
            stops_at_failure: self.after_failure.is_none(),
            deadline: runner.deadline,
            ..runner.without_deadline()
        }
    }

    /// Records an undisturbed run that has a `lack` of places, or that already shows the bug of its failure mode.
    fn record_first_run(&self, run: &RunOutcome, lack: Option<&str>) {
        if let Some(why) = lack.filter(|_| run.failure.is_none()) {
            self.state.ledger().miss(Obligation::Search, "requests", &|| why.into());
        }
        if self.symptoms.is_some_and(|it| it.appear_in(run)) {
            let why = || "the bug also shows without any fault of the search, so no such fault is its cause".into();
            self.state.ledger().miss(Obligation::Causation, "requests", &why);
        }
    }

    fn record_omissions(&self, run: &RunOutcome) {
        for outcome in run.faults.iter().filter(|it| it.fault.is_searched() && it.injected_at.is_none()) {
            record_omission(&mut self.state.ledger(), &outcome.fault);
        }
    }

    fn describe_result(&self, walk: &Walk<'_>, places: &Places, end: End, extent: &str) -> String {
        let count = |trials: &[Trial], is_pair: bool| {
            trials.iter().filter(|(place, _)| places.all[*place].follows.is_some() == is_pair).count()
        };
        let share = |is_pair| match (count(&places.trials[..walk.done], is_pair), count(&places.trials, is_pair)) {
            (done, all) if done < all => format!("{done} of {all}"),
            (_, all) => all.to_string(),
        };
        let pairs = if count(&places.trials, true) > 0 {
            format!(" and {} pairs of faults", share(true))
        } else {
            String::new()
        };
        let reason = if self.after_failure.is_none() && end == End::Failed {
            "was skipped after the first failure"
        } else {
            "needs more `--time`"
        };
        let next = places.trials.get(walk.done).map(|(place, _)| &places.all[*place]);
        let left = next.map(|next| format!("; the rest {reason}, starting at {}", next.words));
        let tried = format!("{} faults{pairs} at {extent}{}", share(false), left.unwrap_or_default());
        let findings =
            walk.failures().map(|((point, _), run)| Finding { steps: places.steps(places.trials[point]), run });
        let causes = causes::describe(&self.subject, findings).join("\n");
        let has_hung = walk.failures().any(|(_, run)| run.failure.as_deref().is_some_and(Failure::is_hang))
            || self.state.ledger().misses(Obligation::Hang).next().is_some();
        let hangs = if PLAIN_TEST.get().is_some() && !has_hung { "; none made the test hang" } else { "" };
        match end {
            End::Failed if causes.is_empty() => "the run fails without any fault of the search".into(),
            End::Failed => format!("the search has tried {tried}{hangs}; this report explains cause 1\n{causes}"),
            _ if self.symptoms.is_some() => format!("the search for the bug has tried {tried}"),
            End::Passed | End::Interrupted => format!("no counterexample with {tried}"),
        }
    }
}

/// Returns the cases that add a lost reply or a kill of the sender to an `earlier` case, at the `chosen` requests of its run.
/// For the first pass, all can count as writes of the same `data`.
fn later_cases<'a>(
    survey: &Survey<'_>,
    requests: &Requests<'_>,
    chosen: impl Iterator<Item = &'a Request<'a>>,
    earlier: &Case,
    data: Option<&VecSet<String>>,
) -> Vec<Case> {
    let mut places = at_requests(requests, chosen, survey.oracle);
    for place in &mut places {
        place.write = data.cloned().or(place.write.take());
        let (all, kill) = (std::mem::take(&mut place.disturbances), What::Kill(requests.name(place.process)));
        let is_lost_reply =
            |fault: &PlannedFault| place.aim(fault).is_some_and(|aim| aim.fault == BasicFault::LostReply);
        let kept =
            all.into_iter().filter(|Disturbance { fault, .. }| fault.what == kill || is_lost_reply(fault)).collect();
        place.disturbances = kept;
    }
    Places::of(places).cases(survey, Part::Operations).into_iter().map(|case| case.following(earlier)).collect()
}

/// Records a fault of the search that has not occurred, so that the result does not claim it.
fn record_omission(ledger: &mut Ledger, fault: &PlannedFault) {
    ledger.meet(Obligation::Omissions, &format!("`{}` {}", fault.what, fault.when), 1);
}

/// Returns the places of a run's recovery from its fault: the repetition of the disturbed request, and each later one that
/// has none of the `usual` shapes.
fn in_recovery(run: &RunOutcome, focus: &Focus<'_>, usual: &VecSet<Shape>, oracle: Oracle) -> Vec<Place> {
    let requests = Requests::of(run);
    let mut later = requests.all.iter().skip_while(|it| Some(it.index) != run.listing.disturbed);
    let Some(disturbed) = later.next() else { return vec![] };
    let fault_at = run.listing.fault.as_ref().and_then(|it| it.injected_at);
    let mut known = VecSet::new();
    let is_of_recovery = |it: &&Request<'_>| {
        let is_unusual = !usual.contains(&it.shape) || it.shape.unanswered() == disturbed.shape.unanswered();
        Some(it.exchange.sent) >= fault_at && is_unusual && focus.includes(it.index) && known.insert(it.shape.clone())
    };
    at_requests(&requests, later.filter(is_of_recovery), oracle)
}

/// Describes the `places` at requests, the numbers of those in the startup and of suspension points, and the limits of the search.
fn describe_extent(requests: &Requests<'_>, places: &[Place], in_startup: usize, suspensions: usize) -> String {
    let left = |it: &Place| Some(requests.run.listing.ends_at?.saturating_since(it.request_at?));
    let longest = places.iter().filter_map(left).max().filter(|it| *it < LONG);
    let unreadable = requests.all.iter().filter(|it| main_message(it.exchange).is_none()).count();
    let kinds = [
        (!places.is_empty())
            .then(|| format!("{} ({} in all)", counted(places.len(), "distinct request"), requests.all.len())),
        (in_startup > 0).then(|| counted(in_startup, "request") + " of the startup"),
        (suspensions > 0).then(|| format!("{suspensions} suspension points")),
    ];
    let parts = [
        Some(kinds.into_iter().flatten().collect::<Vec<_>>().join(" and ")),
        longest.map(|it| format!("; the end of DURING limits delays to {it:.1?}")),
        (unreadable > 0)
            .then(|| format!("; {unreadable} requests could not be decoded, and were told apart only by their order")),
    ];
    parts.into_iter().flatten().collect()
}
