//! The faults of the daily operation of a service: shutdowns, failovers, corrections of the clock, and
//! surges of load.

use std::time::Duration;

use super::Places;
use super::distinct::{Moment, Request, Requests};
use super::disturbances::{DOWNTIME, Disturbance, Place, SHORT, planned};
use super::shape::{ends_session, may_write, only_prepares};
use crate::search::exhaust::auto::{Aim, BasicFault, CLOCK_STEP_NS, Case, SURGE, Survey};
use crate::search::findings::Part;
use tumult_base::{VecMap, VecSet};
use tumult_scenario::fault::{Condition, OldPrimary, What};

/// A pause of a machine has a middle worth aiming at if it lasts this long.
const PAUSE_MIN: Duration = Duration::from_millis(10);
/// The time after which a worker has begun its job. A later signal may let it finish by chance.
const JOB_BEGUN: Duration = Duration::from_millis(100);
/// The time for which a connection is busy before a shutdown.
const BUSY_FOR: Duration = Duration::from_millis(600);

/// Returns the cases whose faults wait for a request. A shutdown goes to the first of the `singles` that has its work, because
/// each further flow would add failed steps, and so references.
pub(super) fn cases(whole: (&Survey<'_>, &Requests<'_>), singles: &[(&Survey<'_>, Requests<'_>)]) -> Vec<Case> {
    let (mut known, whole) = (Shutdowns::default(), Finder::new(whole.0, whole.1));
    let mut cases = whole.cases(whole.failovers());
    for single in singles.iter().map(|(survey, requests)| Finder::new(survey, requests)) {
        cases.extend(single.cases(single.shutdowns(&mut known)));
    }
    cases.extend(whole.cases(whole.shutdowns(&mut known).into_iter().chain(whole.clocks_and_surges())));
    cases
}

/// Returns a shutdown of each HTTP server that an unmodified program runs, while one of its connections is busy.
pub(super) fn busy_shutdowns(requests: &Requests<'_>, survey: &Survey<'_>) -> Vec<Case> {
    let observed = &survey.run.listing.observations;
    let chosen = requests.all.iter().filter(|request| request.exchange.is_http && survey.focus.includes(request.index));
    let ports: VecMap<u32, u16> = chosen.map(|request| (request.exchange.receiver, request.exchange.port)).collect();
    let case = |(machine, port): (u32, u16)| {
        let facts = observed.machines.get(&machine).filter(|facts| facts.is_program)?;
        let (name, step) = (survey.name(machine), BUSY_FOR.min(survey.duration() / 2));
        let shutdown = (step, What::Shutdown(name.clone(), facts.grace), Some(facts.grace + DOWNTIME));
        let faults = vec![(Duration::ZERO, What::KeepBusy(name.clone(), port), None), shutdown];
        let (work, condition) =
            (survey.work_of(machine, None), format!("{name} shuts down while a connection is busy"));
        let aim = Aim { fault: BasicFault::Shutdown, data: [condition.clone()].into() };
        Some(survey.timed_case(Part::Operations, &work, condition.clone(), faults).ranked_by(Some(aim), condition))
    };
    ports
        .into_iter()
        .filter(|(machine, _)| survey.can_stop(*machine) && !observed.dependencies.contains(machine))
        .filter_map(case)
        .collect()
}

struct Finder<'a> {
    requests: &'a Requests<'a>,
    survey: &'a Survey<'a>,
    /// One request of each shape.
    chosen: Vec<&'a Request<'a>>,
}

/// The shutdowns that have a place.
#[derive(Default)]
struct Shutdowns {
    kinds: VecSet<Kind>,
    /// The machines whose children get the signal too in one of them.
    parents: VecSet<u32>,
}

/// The machine, the words and the work of a shutdown, whether its request may write, and its data.
type Kind = (u32, &'static str, String, bool, Option<VecSet<String>>);

/// A place for a shutdown.
struct Occasion {
    machine: u32,
    /// The words for the first process, and for all processes.
    words: [&'static str; 2],
    condition: Condition<String>,
    /// Tells it apart from the others of its machine in the same work. `None` keeps it out of the first pass.
    data: Option<VecSet<String>>,
}

impl<'a> Finder<'a> {
    fn new(survey: &'a Survey<'a>, requests: &'a Requests<'a>) -> Self {
        let is_chosen = |request: &&Request<'_>| {
            let is_work = !only_prepares(request.exchange) && !ends_session(request.exchange);
            request.is_first && request.is_answered && is_work && survey.focus.includes(request.index)
        };
        Self { requests, survey, chosen: requests.all.iter().filter(is_chosen).collect() }
    }

    fn cases(&self, places: impl IntoIterator<Item = Place>) -> Vec<Case> {
        Places::of(places).cases(self.survey, Part::Operations)
    }

    fn disturbance(
        &self,
        words: &'static str,
        condition: Condition<String>,
        what: What,
        lasts: Option<Duration>,
    ) -> Disturbance {
        Disturbance { words, fault: planned(self.survey.run, condition, what, lasts) }
    }

    /// Lets each primary fail over in each way, after its first write, if possible one for a request.
    fn failovers(&self) -> Vec<Place> {
        let run = self.survey.run;
        let place = |(&primary, machine): (&u32, &tumult_scenario::audit::Machine)| {
            let own = || self.chosen.iter().filter(|request| request.exchange.receiver == primary);
            if machine.elects_successor && own().any(|request| run.roles.clients.contains(&request.exchange.sender)) {
                self.survey.omit("failovers by sentinels, since a client talks to the primary itself");
                return None;
            }
            let is_of_service = |request: &&&Request<'_>| !self.is_dependency(request.exchange.sender);
            let request = own()
                .filter(is_of_service)
                .min_by_key(|request| (request.write.is_none(), self.requests.caller(request).is_none()))?;
            let fates = [
                ("the receiver fails over and refuses connections after", OldPrimary::Refuses),
                ("the receiver fails over and stays silent after", OldPrimary::Silent),
                ("the receiver fails over and becomes read-only after", OldPrimary::ReadOnly),
                ("the receiver fails over, stays silent and keeps its name after", OldPrimary::KeepsName),
            ];
            let mut writers = own().filter(is_of_service).filter(|request| request.write.is_some()).peekable();
            let is_standby_known = writers.peek().is_some()
                && writers.all(|request| machine.known_with_standby_by.contains(&request.exchange.sender));
            let possible = fates.into_iter().filter(|(_, fate)| match fate {
                OldPrimary::ReadOnly => !machine.elects_successor,
                OldPrimary::KeepsName => is_standby_known,
                _ => true,
            });
            let condition = self.requests.condition(request, Moment::Reply);
            let faults = possible.map(|(words, fate)| {
                self.disturbance(words, condition.clone(), What::Failover(self.requests.name(primary), fate), None)
            });
            Some(Place::at(self.requests, request, faults.collect()))
        };
        let machines = run.listing.observations.machines.iter();
        machines
            .filter(|(process, machine)| machine.has_standby && self.survey.can_stop(**process))
            .filter_map(place)
            .collect()
    }

    fn is_dependency(&self, machine: u32) -> bool {
        self.survey.run.listing.observations.dependencies.contains(&machine)
    }

    /// Shuts each machine down in each kind of its work. One with children also gets its first shutdown for all of them.
    fn shutdowns(&self, Shutdowns { kinds, parents }: &mut Shutdowns) -> Vec<Place> {
        let mut places = vec![];
        for request in &self.chosen {
            let work = self.survey.work_of(request.exchange.sender, Some(request.exchange.sent));
            for Occasion { machine, words, condition, data } in
                [self.of_sender(request), self.of_receiver(request)].into_iter().flatten()
            {
                let kind = (machine, words[0], work.clone(), may_write(request.exchange), data.clone());
                if !self.survey.can_stop(machine) || !kinds.insert(kind) {
                    continue;
                }
                let (name, facts) =
                    (self.requests.name(machine), &self.survey.run.listing.observations.machines[&machine]);
                let (write, lasts) = (data.filter(|_| !self.is_dependency(machine)), Some(facts.grace + DOWNTIME));
                let mut faults = vec![self.disturbance(
                    words[0],
                    condition.clone(),
                    What::Shutdown(name.clone(), facts.grace),
                    lasts,
                )];
                if facts.has_children && write.is_some() && parents.insert(machine) {
                    faults.push(self.disturbance(words[1], condition, What::ShutdownAll(name, facts.grace), lasts));
                }
                places.push(Place { write, ..Place::at(self.requests, request, faults) });
            }
        }
        places
    }

    /// Stops a machine at a call for a request, or between a write of its background work and its next call. That write may
    /// have brought it a job.
    fn of_sender(&self, request: &Request<'_>) -> Option<Occasion> {
        let (machine, all) = (request.exchange.sender, &self.survey.run.listing.exchanges);
        let words = ["the sender shuts down after", "all processes of the sender shut down after"];
        let mut data = VecSet::from([self.requests.name(machine)]);
        let mut delay = None;
        if self.requests.caller(request).is_none() {
            data.extend(request.write.clone()?);
            let reply = request.exchange.ended();
            let next = all[request.index..].iter().find(|other| other.sender == machine && other.sent > reply);
            delay = next.and_then(|next| middle_of(next.sent - reply)).map(|middle| middle.min(JOB_BEGUN));
        }
        let condition = self.requests.delayed_condition(request, Moment::Reply, delay);
        Some(Occasion { machine, words, condition, data: Some(data) })
    }

    /// Stops a machine in the middle of a request for which it makes no call, or else after a write.
    fn of_receiver(&self, request: &Request<'_>) -> Option<Occasion> {
        let (exchange, all) = (request.exchange, &self.survey.run.listing.exchanges);
        let (machine, answered) = (exchange.receiver, exchange.reply.as_ref()?.sent);
        let mut meanwhile = all[request.index..].iter().take_while(|other| other.sent < answered);
        let is_alone = exchange.is_http && meanwhile.all(|other| other.sender != machine);
        let data = is_alone.then(|| VecSet::from([self.requests.name(machine)]));
        if let Some(delay) = middle_of(answered - exchange.sent).filter(|_| is_alone && request.is_sent) {
            let words = ["the receiver shuts down during", "all processes of the receiver shut down during"];
            let condition = self.requests.delayed_condition(request, Moment::Request, Some(delay));
            return Some(Occasion { machine, words, condition, data });
        }
        let words = ["the receiver shuts down after", "all processes of the receiver shut down after"];
        may_write(exchange).then(|| Occasion {
            machine,
            words,
            condition: self.requests.condition(request, Moment::Reply),
            data,
        })
    }

    /// Returns these faults of each machine, at its first request.
    fn clocks_and_surges(&self) -> Vec<Place> {
        let (mut places, mut machines) = (vec![], VecSet::new());
        for request in self.chosen.iter().filter(|request| request.is_sent) {
            let (exchange, mut faults) = (request.exchange, vec![]);
            let ends = [
                (exchange.sender, "the sender's clock jumps after"),
                (exchange.receiver, "the receiver's clock jumps after"),
            ];
            for (machine, words) in ends.into_iter().filter(|(machine, _)| machines.insert(*machine)) {
                let name = || self.requests.name(machine);
                if self.survey.can_stop(machine) {
                    faults.extend([-CLOCK_STEP_NS, CLOCK_STEP_NS].map(|ns| (words, What::Clock(name(), ns))));
                }
                if self.survey.run.listing.observations.surging.contains(&machine) {
                    faults.push(("the load surges after", What::Surge(name(), SURGE)));
                }
            }
            let disturbance = |(words, what)| {
                self.disturbance(words, self.requests.condition(request, Moment::Reply), what, Some(SHORT))
            };
            places.push(Place::at(self.requests, request, faults.into_iter().map(disturbance).collect()));
        }
        places
    }
}

/// Returns half of a pause in whole milliseconds, unless it is too short.
fn middle_of(pause: Duration) -> Option<Duration> {
    (pause >= PAUSE_MIN).then(|| Duration::from_millis(pause.as_millis() as u64 / 2))
}
