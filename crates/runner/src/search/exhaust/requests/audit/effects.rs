//! Compares the effects of the services with the requests of clients that cannot follow a schedule, such as Rust code.
//!
//! Under faults, a call cannot be traced to its request. So the undisturbed run yields [`Laws`], such as one
//! `INSERT INTO shipments` for each `POST /orders`, and only the totals must follow them.

use super::tallies::{Class, Effect, Tally, tallies};
use super::{Anomaly, DUPLICATED, LOST_EFFECT, PARTIAL_EFFECT, REPETITION};
use tumult_base::{Time, VecMap, VecSet, counted};
use tumult_oracle::Place;
use tumult_scenario::audit::Flow;
use tumult_scenario::sim::RunOutcome;

/// Number of requests, and of commits or calls, from which a proportion of background work is no coincidence.
const SAMPLE_MIN: u64 = 3;

/// The number of requests with the same words.
#[derive(Clone, Copy, Debug, Default)]
struct Demand {
    sent: u64,
    succeeded: u64,
    /// The successes without their retries.
    acknowledged: u64,
}

/// The number of occurrences of an effect for each request with these words.
type Shares = VecMap<String, u64>;

#[derive(Debug)]
struct Law {
    /// The possible explanations of its total.
    explanations: Vec<Shares>,
    /// Whether it occurs before the reply to its request. It then has one explanation.
    is_synchronous: bool,
    usual: Tally,
}

/// Each effect of the undisturbed run, with its law if it follows one.
#[derive(Debug)]
pub(super) struct Laws(VecMap<Effect, Option<Law>>);

impl Laws {
    pub(super) fn of(run: &RunOutcome, flows: &[Flow]) -> Self {
        let demand = demand(flows);
        let law = |(effect, usual): (Effect, Tally)| {
            let (total, within) = (usual.total(), shares_within_requests(&usual, flows));
            let is_synchronous = sum(&within, &demand, |it| it.succeeded) == Some(total);
            let proportional = demand.iter().filter(|(_, it)| it.succeeded >= SAMPLE_MIN && total % it.succeeded == 0);
            let proportional =
                proportional.map(|(words, it)| Shares::from_iter([(words.clone(), total / it.succeeded)]));
            let explanations = if is_synchronous { vec![within] } else { proportional.collect() };
            // A backfill also writes a row for each request, but only once.
            let recurs = usual.confirmed.len() as u64 >= SAMPLE_MIN;
            let is_of_background = recurs && effect.class != Class::Change && !is_of_reads(&usual, flows);
            let holds = total > 0 && !explanations.is_empty() && (is_synchronous || is_of_background);
            (effect, holds.then_some(Law { explanations, is_synchronous, usual }))
        };
        // A restart repeats the effects of the startup, which are then no new kind.
        let mut all: VecMap<_, _> = tallies(run, Time::ZERO).into_iter().map(|(effect, _)| (effect, None)).collect();
        all.extend(tallies(run, start_of(flows)).into_iter().map(law));
        Self(all)
    }

    fn all(&self) -> impl Iterator<Item = (&Effect, &Law)> + Clone {
        self.0.iter().filter_map(|(effect, law)| Some((effect, law.as_ref()?)))
    }

    /// Returns the statement or the command that adds an item to a place or changes one, or else the name of the place.
    pub(super) fn statement_for(&self, place: &Place, is_change: bool) -> String {
        let is_for_place = |effect: &&Effect| {
            let target = effect.words.rsplit(' ').next().unwrap_or_default();
            (effect.class == Class::Change) == is_change && target.rsplit('.').next() == Some(&place.name)
        };
        self.0.keys().find(is_for_place).map_or(&place.name, |effect| &effect.words).clone()
    }

    /// Returns the messages whose number follows no law, such as batches.
    pub(super) fn uncounted(&self) -> impl Iterator<Item = &str> {
        self.0
            .iter()
            .filter(|(effect, law)| effect.class == Class::Message && law.is_none())
            .map(|(effect, _)| &*effect.words)
    }

    /// Returns the anomalies of a run. A kind of effect that is new in it may be a compensation, or a fallback such as
    /// a dead letter, so they are then only listed.
    pub(super) fn check(&self, run: &RunOutcome, flows: &[Flow]) -> Vec<Anomaly> {
        let (mut tallies, demand) = (tallies(run, start_of(flows)), demand(flows));
        let detour = tallies.iter().find(|(effect, tally)| tally.total() > 0 && !self.0.contains_key(effect));
        let detour = detour.map(|(effect, _)| effect.words.clone());
        let mut anomalies = vec![];
        for (effect, law) in self.all() {
            let tally = tallies.get_or_default(effect.clone());
            anomalies.extend(law.loss(effect, tally, &demand));
            anomalies.extend(law.repetition(effect, tally, &demand));
        }
        if let Some(detour) = detour {
            for anomaly in anomalies.iter_mut().filter(|anomaly| anomaly.is_reliable) {
                anomaly.is_reliable = false;
                anomaly.what.extend([
                    "\nthat is a bug unless `",
                    &detour,
                    "`, which no undisturbed run has, makes up for it",
                ]);
            }
        } else {
            let failed = demand.iter().filter(|(_, it)| it.sent > it.succeeded);
            anomalies.extend(failed.filter_map(|(request, _)| self.partial(request, &tallies)));
        }
        anomalies
    }

    /// Finds two effects that only this `request` has, of which one has occurred for more requests than the other.
    fn partial(&self, request: &str, tallies: &VecMap<Effect, Tally>) -> Option<Anomaly> {
        let own = self.all().filter(|(_, law)| law.is_synchronous && law.explanations[0].len() == 1);
        let own = own.filter_map(|(effect, law)| {
            let (share, tally) = (*law.explanations[0].get(request)?, &tallies[effect]);
            Some((effect, law.distinct(tally).div_ceil(share), (law.possible(tally) + tally.abandoned) / share))
        });
        let (present, begun, _) = own.clone().max_by_key(|(_, begun, _)| *begun)?;
        let (absent, _, complete) = own.min_by_key(|(.., complete)| *complete).filter(|it| it.2 < begun)?;
        let lack =
            if present == absent { "only a part of its".to_owned() } else { format!("`{}`, but not", present.words) };
        let is_call = |(effect, law): (&Effect, &Law)| {
            effect.class == Class::Message && law.is_synchronous && law.explanations[0].contains_key(request)
        };
        Some(Anomaly {
            id: PARTIAL_EFFECT,
            title: format!("`{request}` is left half done"),
            what: format!("{} made {lack} `{}`", counted(begun - complete, "failed request"), absent.words),
            // One transaction could have made both. An update beside an insertion is often bookkeeping, and around a call, a
            // pending row is the usual design.
            is_reliable: present.class == absent.class && !self.all().any(is_call),
        })
    }
}

impl Law {
    /// Returns the confirmed occurrences. A repeated message counts once, if all of the undisturbed run differ.
    fn distinct(&self, tally: &Tally) -> u64 {
        if self.usual.identities.len() as u64 == self.usual.total() {
            tally.identities.len() as u64
        } else {
            tally.total()
        }
    }

    fn possible(&self, tally: &Tally) -> u64 {
        let largest = self.usual.confirmed.iter().chain(&tally.confirmed).map(|(_, count)| *count).max();
        self.distinct(tally) + tally.doubtful * largest.unwrap_or(1)
    }

    fn requests(&self) -> String {
        self.explanations.iter().flat_map(Shares::keys).map(|it| format!("`{it}`")).collect::<Vec<_>>().join(" or ")
    }

    fn loss(&self, effect: &Effect, tally: &Tally, demand: &VecMap<String, Demand>) -> Option<Anomaly> {
        let due = self.explanations.iter().map(|shares| sum(shares, demand, |it| it.acknowledged)).min()??;
        // After an outage, one message or one statement may carry the whole backlog.
        let may_be_batch =
            tally.longest > self.usual.longest * 3 / 2 || effect.class == Class::Insertion && tally.doubtful > 0;
        let found = self.possible(tally);
        (found < due && (self.is_synchronous || !may_be_batch)).then(|| Anomaly {
            id: LOST_EFFECT,
            title: format!("an acknowledged request lacks its `{}`", effect.words),
            what: format!("it occurs {}, but the successes of {} need {due}", counted(found, "time"), self.requests()),
            is_reliable: effect.class != Class::Change,
        })
    }

    fn repetition(&self, effect: &Effect, tally: &Tally, demand: &VecMap<String, Demand>) -> Option<Anomaly> {
        let limits: Option<Vec<u64>> =
            self.explanations.iter().map(|shares| sum(shares, demand, |it| it.sent)).collect();
        let (limit, found) = (limits?.into_iter().max()?, tally.total() - tally.harmless);
        (found > limit).then(|| Anomaly {
            id: DUPLICATED,
            title: format!("{REPETITION} `{}`", effect.words),
            what: format!("it occurs {found} times, but all {} together need {limit}", self.requests()),
            // Background work runs at least once by design, and a receiver may drop duplicates.
            is_reliable: self.is_synchronous && effect.class == Class::Insertion,
        })
    }
}

/// Returns the occurrences that some requests explain; `None` if a run lacks their kind.
fn sum(shares: &Shares, demand: &VecMap<String, Demand>, count: fn(&Demand) -> u64) -> Option<u64> {
    shares.iter().map(|(request, share)| Some(share * count(demand.get(request)?))).sum()
}

/// Counts the writing requests of the clients.
fn demand(flows: &[Flow]) -> VecMap<String, Demand> {
    let (mut all, mut known) = (VecMap::<String, Demand>::new(), VecSet::new());
    for (number, flow) in flows.iter().enumerate() {
        for pass in &flow.passes {
            let sent = (0..pass.sent.len()).map(|step| (step, step < pass.acknowledged()));
            for (step, has_succeeded) in sent.filter(|(step, _)| !flow.steps[*step].is_read) {
                let demand = all.get_or_default(flow.steps[step].words.clone());
                demand.sent += 1;
                demand.succeeded += u64::from(has_succeeded);
                demand.acknowledged += u64::from(has_succeeded && known.insert((number, pass.number, step)));
            }
        }
    }
    all
}

/// Returns the least number of occurrences that each kind of write has before its reply.
fn shares_within_requests(tally: &Tally, flows: &[Flow]) -> Shares {
    let mut shares = Shares::new();
    for flow in flows {
        let sent = flow.passes.iter().flat_map(|pass| flow.steps.iter().zip(&pass.sent[..pass.acknowledged()]));
        for (step, time) in sent.filter(|(step, _)| !step.is_read) {
            let count = tally.confirmed.iter().filter(|(at, _)| time.contains(at)).map(|(_, count)| count).sum();
            let least = shares.get_or_insert(step.words.clone(), count);
            *least = count.min(*least);
        }
    }
    shares.retain(|_, share| *share > 0);
    shares
}

/// Returns whether each occurrence lies within a read, which has then probably caused it.
fn is_of_reads(tally: &Tally, flows: &[Flow]) -> bool {
    let sent = flows.iter().flat_map(|flow| flow.passes.iter().flat_map(|pass| flow.steps.iter().zip(&pass.sent)));
    tally.confirmed.iter().all(|(at, _)| sent.clone().any(|(step, time)| step.is_read && time.contains(at)))
}

fn start_of(flows: &[Flow]) -> Time {
    flows.iter().filter_map(|flow| Some(flow.passes.first()?.sent[0].start)).min().unwrap_or(Time::MAX)
}
