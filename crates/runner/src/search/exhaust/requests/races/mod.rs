//! A search of races: holds each distinct piece of work at each of its calls, and lets a rival run meanwhile.
//!
//! - The `workload` of an undisturbed run consists of `units`, whose `footprint`s decide the pairs. `scripts` has the
//!   instructions for each race, and `staging` finds them again for a fault that a test or a token names.
//! - For its `verdict`, the oracle compares the `outcome` of a race with those of the serial orders.

mod footprint;
mod outcome;
mod scripts;
mod staging;
mod units;
mod verdict;
mod workload;

use std::cell::LazyCell;
use std::sync::Arc;
use std::time::Instant;

use super::causes::replay_line;
use super::distinct::{Moment, Request, Requests, describe};
use super::disturbances::{add_fault, planned};
use super::focus::Focus;
use super::references::run_plainly;
use crate::search::builder::Search;
use crate::search::census::headline;
use crate::search::exhaust::End;
use crate::search::exhaust::auto::{Aim, BasicFault, Case, Survey};
use crate::search::exhaust::walk::{Depth, Trial, Walk};
use crate::search::findings::Part;
use crate::search::found::Found;
use crate::search::padding::Padding;
use crate::search::runner::Runner;
use footprint::{Calls, Chance, Footprint};
pub(super) use staging::Races;
use tumult_base::judge::Obligation;
use tumult_base::{OrderBy, Time, VecSet, counted};
use tumult_kernel::net::tcp::AccessKind;
use tumult_runtime::runtime::FailureInternals as _;
use tumult_scenario::audit::Observations;
use tumult_scenario::fault::{PlannedFault, Rival, What};
use tumult_scenario::races::{Hold, Order, Party, Script, Staging, Work};
use tumult_scenario::requests::{Exchange, Listing};
use tumult_scenario::sim::{RunOutcome, SimConfig};
use units::Origin;
use workload::Workload;

const NO_PAIRS: &str = "the search has no races: while a fault can occur, no request, job or start writes anything; add a \
                        workload that does, lengthen DURING, or widen the focus";

/// One case of the search.
struct Race {
    script: Script,
    fault: PlannedFault,
    chance: Chance,
    /// Set if it is a candidate for the first pass of `auto`.
    basic: Option<BasicFault>,
}

impl Race {
    /// Adds it to the settings of a run whose startup has ended at `ready_at`.
    fn config(&self, undisturbed: &SimConfig, ready_at: Time) -> SimConfig {
        let mut config = undisturbed.clone();
        add_fault(&mut config, &self.fault, ready_at);
        config.search.request_at = Some(self.script.from);
        config.search.staging.as_mut().expect("requests take turns").script = Ok(self.script.clone());
        config
    }

    /// Returns it as a case of `auto`. It belongs to the `run` with these settings, in which the requests of a `survey` take turns.
    fn case(&self, survey: &Survey<'_>, (config, run): (&SimConfig, &RunOutcome), aim: Option<Aim>) -> Case {
        let (work, pair) = (held_work(survey, run, &self.script), self.script.describe_pair());
        // Each write that may overwrite is another way to lose an update.
        let likeness = format!("{pair} {:?}", (self.chance == Chance::Overwrite).then(|| self.script.hold()));
        Case::new(Part::Races, work, format!("{pair} overlap"), self.config(config, run.executables.ready_at))
            .ranked_by(aim, likeness)
    }
}

/// Repeats the run of a survey with its requests in turns. Returns its settings, the run, and the requests that cannot be copied.
fn in_turns(runner: &Runner<'_>, survey: &Survey<'_>) -> Option<(SimConfig, Arc<RunOutcome>, Vec<String>)> {
    let Listing { exchanges, observations: Observations { flows, .. }, .. } = &survey.run.listing;
    // Any other client than that of a flow may contain a service.
    if !flows.is_empty()
        && exchanges.iter().all(|call| !call.is_http && flows.iter().any(|flow| flow.client == call.sender))
    {
        return None;
    }
    // The serial orders take the place of the undisturbed run.
    let mut config = survey.config.clone();
    (config.search.audit, config.search.timing) = (None, None);
    // The audit of an undisturbed run adds no request to recorded flows.
    let (config, gaps) = if flows.is_empty() { take_turns(runner, &config) } else { take_turns_of(survey.run, config) };
    let known = &runner.judge.as_ref().expect("a search has a judge").races;
    known.remember_turns(&config);
    let first = known.survey(runner, &config);
    Some((config, first, gaps))
}

impl Search {
    /// Returns the races of a run whose requests have taken turns, and records these and further `gaps`.
    fn survey_races(&self, run: &RunOutcome, gaps: &[String]) -> Vec<Race> {
        let workload = Workload::of(run);
        for gap in gaps.iter().chain(&gaps_of(&workload)) {
            self.state.ledger().miss(Obligation::Comparison, gap, &|| gap.clone());
        }
        races_of(&workload, &Focus::of(self, run))
    }

    /// Returns the cases that `auto` takes from this search.
    pub(in crate::search::exhaust) fn race_cases(&self, runner: &Runner<'_>, survey: &Survey<'_>) -> Vec<Case> {
        let Some((config, first, gaps)) = in_turns(runner, survey) else { return vec![] };
        if let Some(failure) = &first.failure {
            let why = || {
                format!("no race was tried, because the run fails if its requests take turns: {}", headline(failure))
            };
            self.state.ledger().miss(Obligation::Comparison, "races", &why);
            return vec![];
        }
        let mut races = self.survey_races(&first, &gaps);
        // The replication between ready-made servers is not under test.
        let dependencies = &first.listing.races.dependencies;
        let is_theirs =
            |party: &Party| matches!(party.work, Work::Background(process) if dependencies.contains(&process));
        races.retain(|race| !race.script.parties.iter().any(is_theirs));
        races.order_by(|race| (race.script.is_in_startup, !race.script.is_symmetric(), race.chance));
        let aim = |race: &Race| race.basic.map(|fault| Aim { fault, data: held_data(&first, &race.script) });
        races.iter().map(|race| race.case(survey, (&config, &first), aim(race))).collect()
    }

    /// Returns a race with its own copy at each of the `chosen` calls. They all belong to the first pass.
    pub(super) fn races_at(
        &self,
        runner: &Runner<'_>,
        survey: &Survey<'_>,
        chosen: &dyn Fn(&Request<'_>) -> bool,
    ) -> Vec<Case> {
        let Some((config, first, _)) = in_turns(runner, survey).filter(|(_, first, _)| first.failure.is_none()) else {
            return vec![];
        };
        let calls: VecSet<usize> =
            Requests::of(&first).all.iter().filter(|call| chosen(call)).map(|call| call.index).collect();
        let races = races_of(&Workload::of(&first), &Focus::of(self, &first));
        let aim = |race: &Race| Aim { fault: BasicFault::Copy, data: [race.script.hold().0.to_string()].into() };
        let wanted = races.iter().filter(|race| race.script.is_symmetric() && calls.contains(&race.script.hold().0));
        wanted.map(|race| race.case(survey, (&config, &first), Some(aim(race)))).collect()
    }

    /// Tries each race of each pair.
    pub(in crate::search) fn exhaust_races(&self, runner: &Runner<'_>, begun: Instant) -> Found {
        let (config, gaps) = take_turns(runner, &self.plain_settings(runner));
        let first = runner.run_one(&config, false, Padding::NONE);
        let (races, ready_at) = (self.survey_races(&first, &gaps), first.executables.ready_at);
        Focus::of(self, &first).record(self);
        self.record_first_run(&first, (races.is_empty() && !self.subject.is_ordinary()).then_some(NO_PAIRS));

        let config_of = |(race, _): Trial| races[race].config(&config, ready_at);
        let runner = self.walking_runner(runner);
        let mut walk = Walk::new((self, &runner), (&config, first), "races");
        let depth = Depth { faults: 1, can_resume: self.symptoms.is_none() };
        let (end, _) = walk.run(depth, &vec![1; races.len()], &config_of, &|_| ());
        let note = self.describe_races(&walk, &races, end);
        walk.conclude(end, &note, begun)
    }

    /// Describes the extent of the search, and each kind of failure of each held piece of work with its first trigger.
    fn describe_races(&self, walk: &Walk<'_>, races: &[Race], end: End) -> String {
        let pairs = races.chunk_by(|one, next| one.script.parties == next.script.parties).count();
        let share = if walk.done < races.len() { format!("{} of ", walk.done) } else { String::new() };
        let extent = format!("{share}{} of {}", counted(races.len(), "race"), counted(pairs, "pair"));
        let mut known = VecSet::new();
        let failures =
            walk.failures().filter_map(|((race, _), run)| Some((&races[race], run, run.failure.as_deref()?)));
        let causes: Vec<_> = failures.filter(|(race, _, it)| known.insert((race.script.start, it.symptom()))).collect();
        let mut lines = vec![format!("the search has tried {extent}; this report explains cause 1")];
        for (number, (Race { fault, .. }, run, failure)) in (1..).zip(&causes) {
            let text = failure.to_string();
            lines.push(format!("cause {number} of {}: {}", causes.len(), text.lines().next().unwrap_or_default()));
            lines.push(format!("  trigger: {} {}", fault.when, fault.what));
            lines.extend(replay_line(&self.subject, run).filter(|_| number > 1));
        }
        match end {
            End::Failed if causes.is_empty() => "the run fails without any race of the search".into(),
            End::Failed => lines.join("\n"),
            _ if self.symptoms.is_some() => format!("the search for the bug has tried {extent}"),
            End::Passed | End::Interrupted => format!("no counterexample in {extent}"),
        }
    }
}

/// Names the work that a race holds. Its requests have other times in the survey than in the `run` in which they take turns.
fn held_work(survey: &Survey<'_>, run: &RunOutcome, script: &Script) -> String {
    let start = &run.listing.exchanges[script.start];
    if !run.listing.races.turns.contains_key(&script.start) {
        let is_background = !script.is_in_startup && !run.roles.clients.contains(&start.sender);
        return survey.work_of(start.sender, (!is_background).then_some(start.sent));
    }
    let words = units::words_of(start);
    let is_alike = |other: &&Exchange| other.sender == start.sender && units::words_of(other) == words;
    let counterpart = survey.run.listing.exchanges.iter().rfind(is_alike).unwrap_or(start);
    survey.work_of(start.sender, Some(counterpart.sent))
}

/// Names the data that the held call of a race writes, and the kind of that write. An update must not stand for an insertion.
fn held_data(run: &RunOutcome, script: &Script) -> VecSet<String> {
    let Order::Overlap(call, _) = script.order else { return VecSet::new() };
    let written = Footprint::of(&[call], &run.listing).written.into_iter();
    let writes = run.listing.exchanges[call].operations().filter(|operation| !operation.targets.is_empty());
    let names = written.map(|(server, name)| format!("{server} {}", name.unwrap_or_default()));
    // The calls for a file do not show what they change, so each counts.
    let place = run.listing.exchanges[call].access.as_ref().filter(|access| access.kind == AccessKind::Write);
    names.chain(writes.map(|operation| operation.kind.clone())).chain(place.map(|_| call.to_string())).collect()
}

/// Returns the races in the order in which they are tried. Those of one pair are adjacent.
fn races_of(workload: &Workload<'_>, focus: &Focus<'_>) -> Vec<Race> {
    let (later, of_startup, mut races) = (Requests::of(workload.run), Requests::of_startup(workload.run), vec![]);
    for held in workload.all_held() {
        let requests = if workload.is_in_period(held) { &later } else { &of_startup };
        let place = |(call, hold): (usize, Hold)| {
            let request = requests.all.iter().find(|it| it.index == call && (it.is_answered || hold != Hold::Reply))?;
            let moment = if hold == Hold::Reply { Moment::Reply } else { Moment::Request };
            (focus.includes(call) || focus.includes(held.start))
                .then(|| (call, hold, requests.condition(request, moment)))
        };
        let places = LazyCell::new(|| workload.holds(held).into_iter().filter_map(place).collect::<Vec<_>>());
        let calls = LazyCell::new(|| Calls::of(&held.calls, &workload.run.listing));
        for (rival, other) in workload.rivals(held) {
            let script = places.first().and_then(|(call, hold, _)| workload.script((*call, *hold), &rival).ok());
            let Some(script) = script else { continue };
            let footprint = other.map(|other| &workload.kind_of(other).footprint);
            let is_near = other.is_some_and(|other| workload.share_values(held, other));
            let is_limit = is_near && other.is_some_and(|other| workload.precedes_refusal(held, other));
            let basic = if script.is_symmetric() {
                Some(BasicFault::Copy)
            } else {
                is_limit.then_some(BasicFault::RefusedRival)
            };
            // Only a copy arrives at the same instant.
            let fits = |(call, hold, _): &&(usize, Hold, _)| {
                (*call, *hold) != (held.start, Hold::Request) || rival == Rival::Copy
            };
            for (call, hold, condition) in places.iter().filter(fits).cloned() {
                let chance = footprint.map_or(Chance::Conflict, |rival| calls.chance(call, rival));
                // A write overwrites only if it is held before it happens, and if both sides name the same rows.
                let chance = if is_near && hold == Hold::Request { chance } else { chance.max(Chance::Conflict) };
                let what =
                    What::Race(requests.name(workload.exchange(call).sender), rival.clone(), hold == Hold::Commit);
                let script = Script { order: Order::Overlap(call, hold), ..script.clone() };
                races.push(Race { script, fault: planned(workload.run, condition, what, None), chance, basic });
            }
        }
    }
    // Most published races need only a copy. A race of the startup cannot continue from a snapshot.
    races.order_by(|race| (race.script.is_in_startup, !race.script.is_symmetric()));
    races
}

/// Describes the requests that the search cannot hold, and the stores that it cannot read.
fn gaps_of(workload: &Workload<'_>) -> VecSet<String> {
    let (run, mut gaps) = (workload.run, VecSet::new());
    for kind in workload.kinds.iter().filter(|kind| !kind.footprint.written.is_empty()) {
        let crowded =
            workload.units_of(kind).find(|it| it.origin == Origin::CrowdedRequest && workload.is_in_period(it));
        if let Some(unit) = crowded.filter(|_| workload.held(kind).is_none()) {
            let request = scripts::describe_request(workload.exchange(unit.start));
            gaps.insert(format!("`{request}` was not raced, because it never ran alone; send fewer requests"));
        }
        let calls = workload.held(kind).into_iter().flat_map(|unit| &unit.calls).map(|call| workload.exchange(*call));
        let forwards = |server: u32| calls.clone().any(|call| call.sender == server);
        let stores = calls.clone().filter(|call| !call.is_http && !forwards(call.receiver)).map(|call| call.receiver);
        let written: VecSet<u32> =
            stores.filter(|store| kind.footprint.written.iter().any(|it| it.0 == *store)).collect();
        for server in written.difference(&run.listing.races.readable) {
            let fix =
                "that needs a preset of PostgreSQL, MariaDB or Redis (in Rust with `workloads`), or `Sim::data_of`";
            gaps.insert(format!("the data of {} was not compared; {fix}", run.process_names[*server as usize]));
        }
    }
    gaps
}

/// Returns the settings with which the requests of clients take turns, and describes those that cannot be copied.
fn take_turns(runner: &Runner<'_>, config: &SimConfig) -> (SimConfig, Vec<String>) {
    let config = watching_turns(config);
    take_turns_of(&run_plainly(runner, &config), config)
}

/// Returns the settings of a run that shows which requests can take turns.
fn watching_turns(config: &SimConfig) -> SimConfig {
    let mut config = config.clone();
    (config.search.lists_requests, config.search.staging) = (true, Some(Staging::without_race(VecSet::new())));
    config
}

/// Returns the settings with which the requests of a `survey` take turns, and describes those that cannot be copied.
fn take_turns_of(survey: &RunOutcome, mut config: SimConfig) -> (SimConfig, Vec<String>) {
    let all = units::entrances(&survey.listing).into_values().map(|index| &survey.listing.exchanges[index]);
    let (usable, others): (Vec<_>, Vec<_>) = all.partition(|request| units::can_copy(request));
    config.search.staging = Some(Staging::without_race(usable.into_iter().map(Exchange::route).collect()));
    let gap =
        |it| format!("requests like `{}` were not copied; send them as HTTP/1.1, without TLS", describe(survey, it));
    let others = others.into_iter().filter(|request| !survey.listing.races.readable.contains(&request.receiver));
    (config, others.map(gap).collect())
}

const fn is_race(fault: &PlannedFault) -> bool {
    matches!(fault.what, What::Race(..))
}
