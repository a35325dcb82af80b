//! The faults that the search tries at a request, and at a suspension point.

use std::time::Duration;

use super::distinct::{Moment, Request, Requests, describe};
use super::focus::Focus;
use super::plain_test::PLAIN_TEST;
use super::shape::{ends_session, may_write, only_prepares};
use crate::search::exhaust::auto::{Aim, BasicFault};
use crate::search::exhaust::walk::Trial;
use crate::search::subject::Subject;
use tumult_base::{Time, VecMap, VecSet};
use tumult_scenario::fault::{Between, Condition, ConditionInternals as _, PlannedFault, What, When};
use tumult_scenario::requests::Rejection;
use tumult_scenario::sim::{PlannedFaultInternals as _, RunOutcome, SimConfig, since_start_up};

/// A short delay exceeds many timeouts but few limits of retries, and a long one most timeouts and leases.
pub(in crate::search::exhaust) const SHORT: Duration = Duration::from_secs(2);
pub(super) const LONG: Duration = Duration::from_secs(65);
/// The time for which a killed machine stays down.
pub(in crate::search::exhaust) const DOWNTIME: Duration = Duration::from_secs(1);
/// Number of waits of one future that are told apart by their order, if they have the same stack.
const TURNS_MAX: u32 = 64;

/// A request or a suspension point.
pub(super) struct Place {
    pub(super) words: String,
    /// The sender of the request, or the owner of the future.
    pub(super) process: u32,
    /// The time at which the request is sent.
    pub(super) request_at: Option<Time>,
    pub(super) disturbances: Vec<Disturbance>,
    /// For a second fault, the trial in whose run the place lies.
    pub(super) follows: Option<Trial>,
    /// Whether its faults come early, as those of a write do.
    pub(super) is_urgent: bool,
    /// The data of the write for which it can stand in the first pass of `auto`.
    pub(super) write: Option<VecSet<String>>,
    /// Whether it lies in background work that another machine does too.
    pub(super) is_shared_work: bool,
}

impl Place {
    pub(super) fn at(requests: &Requests<'_>, request: &Request<'_>, disturbances: Vec<Disturbance>) -> Self {
        let context = request.shape.context.as_ref().map_or_default(|it| format!(", after {it}"));
        let words = describe(requests.run, request.exchange) + &context;
        let (process, request_at) = (request.exchange.sender, Some(request.exchange.sent));
        let (follows, is_urgent, write, is_shared_work) = (None, false, None, false);
        Self { words, process, request_at, disturbances, follows, is_urgent, write, is_shared_work }
    }

    /// Returns the aim of one of its faults.
    pub(super) fn aim(&self, fault: &PlannedFault) -> Option<Aim> {
        let When::On(condition) = &fault.when else { return None };
        let fault = match fault.what {
            What::Disconnect(_) if condition.pattern()?.reply.is_some() => BasicFault::LostReply,
            What::Disconnect(_) if !fault.is_of_startup() => BasicFault::LostRequest,
            What::Cancel(_) => BasicFault::LostReply,
            // The first call of a request counts too, because nothing has taken effect there that could excuse a refused retry.
            What::Reset(_) => {
                return Some(Aim { fault: BasicFault::Abandonment, data: self.write.clone().unwrap_or_default() });
            }
            What::Failover(..) => return Some(Aim { fault: BasicFault::Failover, data: VecSet::new() }),
            What::Shutdown(..) => BasicFault::Shutdown,
            What::ShutdownAll(..) => BasicFault::ShutdownOfAll,
            What::Kill(_) => BasicFault::Kill,
            What::PowerLoss(_) => BasicFault::PowerLoss,
            What::Pause(_) if self.is_shared_work => BasicFault::Stall,
            _ => return None,
        };
        Some(Aim { fault, data: self.write.clone()? })
    }
}

/// One fault at a place.
pub(super) struct Disturbance {
    /// Says what happens, before the words of the place.
    pub(super) words: &'static str,
    pub(super) fault: PlannedFault,
}

/// The source of the verdict, which decides the faults that are worth a run.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::search::exhaust) enum Oracle {
    /// The checks of a Rust test.
    Test,
    /// The clients of an experiment file, which are no part of its system.
    File,
    /// A plain test with only its servers, and the comparison with the undisturbed run.
    Comparison,
}

impl Oracle {
    pub(in crate::search::exhaust) fn of(subject: &Subject) -> Self {
        match PLAIN_TEST.get() {
            Some(test) if !test.has_deployment => Self::Comparison,
            _ if subject.is_standalone => Self::File,
            _ => Self::Test,
        }
    }

    /// Returns whether a process belongs to the system under test.
    pub(in crate::search::exhaust) fn covers(self, run: &RunOutcome, process: u32) -> bool {
        self != Self::File || run.executables.launched.contains(&process)
    }

    pub(in crate::search::exhaust) fn can_stop(self, run: &RunOutcome, process: u32) -> bool {
        self != Self::Comparison && self.covers(run, process) && run.roles.servers.contains(&process)
    }
}

/// Returns the places at the first of the `chosen` requests of each shape.
pub(super) fn at_requests<'a>(
    requests: &Requests<'_>,
    chosen: impl Iterator<Item = &'a Request<'a>>,
    oracle: Oracle,
) -> Vec<Place> {
    let mut known = VecSet::new();
    let place = |request: &Request<'_>| {
        // Before its reply, a request does not differ from one with another result.
        let is_new = [
            request.is_sent && known.insert(request.shape.unanswered()),
            request.is_answered && known.insert(request.shape.clone()),
        ];
        if is_new == [false; 2] {
            return None;
        }
        let conditions = [Moment::Request, Moment::Reply]
            .map(|it| std::cell::LazyCell::new(move || requests.condition(request, it)));
        let all = faults(requests, request, oracle).into_iter().filter(|(_, moment, ..)| is_new[*moment as usize]);
        let disturbances = all.map(|(words, moment, what, lasts)| Disturbance {
            words,
            fault: planned(requests.run, conditions[moment as usize].clone(), what, lasts),
        });
        let is_urgent = may_write(request.exchange) && oracle.covers(requests.run, request.exchange.sender);
        let (write, is_shared_work) =
            (request.write.clone(), request.write.is_some() && requests.is_shared_work(request));
        Some(Place { is_urgent, write, is_shared_work, ..Place::at(requests, request, disturbances.collect()) })
    };
    chosen.filter(|it| !ends_session(it.exchange)).filter_map(place).filter(|it| !it.disturbances.is_empty()).collect()
}

/// Returns the words, the moment, the effect and the duration of each fault for a request.
fn faults(
    requests: &Requests<'_>,
    request: &Request<'_>,
    oracle: Oracle,
) -> Vec<(&'static str, Moment, What, Option<Duration>)> {
    let (run, exchange) = (requests.run, request.exchange);
    let [sender, receiver] = [exchange.sender, exchange.receiver].map(|it| move || requests.name(it));
    let end = run.listing.ends_at.unwrap_or(Time::MAX);
    let has_reply = request.is_answered;
    let (before, after) = (Moment::Request, if has_reply { Moment::Reply } else { Moment::Request });

    let (is_tested, has_checks) = (oracle.covers(run, exchange.sender), oracle != Oracle::Comparison);
    // A crash at a mere preparation equals one at the request before it.
    let can_stop = |process: u32| oracle.can_stop(run, process) && !only_prepares(exchange);
    let has_time = end.saturating_since(exchange.sent) > SHORT;
    let mut all = vec![];
    if is_tested {
        all.push(("the connection breaks before", before, What::Disconnect(sender()), None));
        if Rejection::of(exchange, &run.listing.exchanges).is_ok() {
            all.push(("a retryable error answers", before, What::Reject(sender()), None));
        }
        if let Some(caller) = requests.caller(request).filter(|_| has_checks) {
            all.push(("the client disconnects during", before, What::Reset(requests.name(caller)), None));
        }
    }
    if has_reply {
        all.push(("the connection breaks after", after, What::Disconnect(sender()), None));
    }
    if is_tested && has_reply {
        all.push(("the reply is late for", after, What::Withhold(sender()), Some(SHORT)));
        all.extend(has_time.then(|| ("the reply is very late for", after, What::Withhold(sender()), Some(LONG))));
    }
    if is_tested && has_checks && !only_prepares(exchange) {
        all.push(("the link stalls after", after, What::Hold(Between::Two(sender(), receiver())), Some(LONG)));
        if let Some(delay) = requests.tolerated_delay(request).filter(|delay| has_reply && *delay < LONG) {
            all.push(("the reply is just in time for", after, What::Withhold(sender()), Some(delay)));
        }
    }
    if can_stop(exchange.sender) {
        all.push(("the sender is killed after", after, What::Kill(sender()), Some(DOWNTIME)));
        all.push(("the sender pauses after", after, What::Pause(sender()), Some(LONG)));
    }
    if can_stop(exchange.receiver) {
        all.push(("the receiver is killed after", after, What::Kill(receiver()), Some(DOWNTIME)));
        if may_write(exchange) || request.write.is_some() {
            all.push(("the receiver loses power after", after, What::PowerLoss(receiver()), Some(DOWNTIME)));
        }
    }
    if requests.is_of_startup {
        // No client waits for a start, so only the faults that can leave it half done are worth a run from scratch.
        all.retain(|(_, _, what, _)| {
            matches!(what, What::Disconnect(_) | What::Reject(_)) || *what == What::Kill(sender())
        });
    }
    all
}

/// Returns the places at the distinct suspension points of a run.
pub(super) fn at_suspensions(run: &RunOutcome, focus: &Focus<'_>) -> Vec<Place> {
    let (mut known, mut visits, mut places) = (VecSet::new(), VecMap::new(), vec![]);
    for it in run.listing.suspensions.iter().filter(|it| focus.includes_future(it)) {
        let nth = visits.get_or_insert((it.process, &it.point), 0);
        *nth += 1;
        if known.insert((it.process, &it.point, it.stack, it.turn.min(TURNS_MAX))) {
            let process = &run.process_names[it.process as usize];
            let fault = planned(
                run,
                Condition::of(it.point.clone(), process.clone(), *nth),
                What::Cancel(process.clone()),
                None,
            );
            let line = it.lines.first().map_or_default(|line| format!(": {line}"));
            let disturbances = vec![Disturbance { words: "the future is dropped at", fault }];
            places.push(Place {
                words: format!("`{}`{line}", it.point),
                process: it.process,
                request_at: None,
                disturbances,
                follows: None,
                is_urgent: true,
                write: Some(VecSet::new()),
                is_shared_work: false,
            });
        }
    }
    places
}

/// Returns a further fault for the plan of a run, which is armed when the period of its condition begins.
pub(super) fn planned(
    run: &RunOutcome,
    condition: Condition<String>,
    what: What,
    lasts: Option<Duration>,
) -> PlannedFault {
    let number = 1 + run.plan.iter().filter(|it| it.is_searched()).count();
    let origin = match condition.pattern() {
        Some(pattern) if pattern.is_of_startup => "s",
        _ if run.listing.begins_with_triggers => "t",
        _ => "",
    };
    PlannedFault { id: format!("{origin}e{number}"), when: When::On(condition), what, lasts }
}

/// Adds such a fault to the settings of a run whose startup has ended at `ready_at`.
pub(super) fn add_fault(config: &mut SimConfig, fault: &PlannedFault, ready_at: Time) {
    let plan = config.plan.get_or_insert_default();
    // The first fault that prolongs the startup takes the later ones with it.
    if fault.is_of_startup() && !plan.iter().any(|it| it.is_searched() && it.is_of_startup()) {
        let moved: Vec<_> = plan.iter().map(|it| since_start_up(it, ready_at)).collect();
        *plan = moved.try_into().expect("the IDs stay the same");
    }
    plan.push(fault.clone()).expect("each fault has a new ID");
}
