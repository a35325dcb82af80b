//! Turns the fault of a race into its [`Script`].

use std::time::Duration;

use super::super::distinct::describe;
use super::super::shape::main_message;
use super::footprint::{Footprint, touches_data};
use super::units::{Origin, Unit};
use super::workload::{Kind, Workload};
use tumult_base::{VecSet, shortened};
use tumult_scenario::fault::Rival;
use tumult_scenario::races::{Hold, Order, Party, RawRequest, Script, Work};
use tumult_scenario::requests::{Exchange, http};

/// The time that a side gets beyond twice its usual duration, for example to open a connection.
const MARGIN: Duration = Duration::from_millis(150);
/// The longest wait for background work.
const PERIOD_MAX: Duration = Duration::from_secs(6);
/// Maximum number of requests that read the state after a race.
const PROBES_MAX: usize = 4;

impl Workload<'_> {
    /// Returns the script that holds a `call` while a `rival` runs, or the reason for which there is none.
    pub(super) fn script(&self, (call, hold): (usize, Hold), rival: &Rival) -> Result<Script, String> {
        let held = self.units.iter().rfind(|unit| unit.start == call || unit.calls.contains(&call));
        let held = held.ok_or("it waits for a request that gets no reply; name a call that the service makes")?;
        let (other, party) = self.resolve(held, rival)?;
        let mut footprint = self.kind_of(held).footprint.clone();
        footprint.extend(&self.kind_of(other).footprint);
        let (record, is_start) = (&self.run.listing.races, held.origin == Origin::Start);
        let from = self.exchange(held.start).sent;
        let first = self.units.iter().find(|unit| self.is_in_period(unit));
        Ok(Script {
            start: held.start,
            from,
            earliest: first.map_or(from, |unit| self.exchange(unit.start).sent.min(from)),
            is_in_startup: self.run.listing.startup.contains(&self.exchange(held.start).position),
            parties: [self.party(held), party],
            order: Order::Overlap(call, hold),
            is_observed: record.test.has_no_checks,
            settle: if is_start { Duration::ZERO } else { self.time_to_settle(&footprint) },
            probes: if is_start { vec![] } else { self.probes(held, &footprint) },
        })
    }

    fn resolve<'w>(&'w self, held: &'w Unit, rival: &Rival) -> Result<(&'w Unit, Party), String> {
        match (rival, held.origin) {
            (Rival::Copy, Origin::Request | Origin::CrowdedRequest) => Ok((held, self.copy_of(held))),
            (Rival::Instance, Origin::Start) => Ok((held, self.party(held))),
            (Rival::Request(words, nth), _) => {
                let other = self.requests_with(words).nth(*nth as usize - 1);
                let other =
                    other.ok_or_else(|| format!("the clients send fewer than {nth} requests with `{words}`"))?;
                Ok((other, self.party(other)))
            }
            (Rival::Background, _) => {
                let other = self.next_background(held).ok_or("no later background work touches the same data")?;
                let (party, wait) = (self.party(other), other.begun.saturating_since(held.begun).min(PERIOD_MAX));
                Ok((other, Party { patience: wait + party.patience, ..party }))
            }
            (Rival::Copy, _) => Err("the call belongs to no request that can be copied; choose another rival".into()),
            _ => Err("the call does not belong to a start; choose another rival".into()),
        }
    }

    /// Returns a copy of a request. It goes to another machine if one handles such requests, so that no mutex hides the race.
    fn copy_of(&self, held: &Unit) -> Party {
        let other = self.units_of(self.kind_of(held)).find(|other| other.process != held.process).unwrap_or(held);
        let (route, bytes) = (self.exchange(other.start).route(), self.exchange(held.start).bytes.clone());
        Party { work: Work::Request(RawRequest { route, bytes }), ..self.party(held) }
    }

    fn party(&self, unit: &Unit) -> Party {
        let (first, process) = (self.exchange(unit.start), unit.process);
        let name = &self.run.process_names[process as usize];
        let (work, words) = match unit.origin {
            Origin::Request | Origin::CrowdedRequest => {
                let request = RawRequest { route: first.route(), bytes: first.bytes.clone() };
                (Work::Request(request), format!("`{}`", describe_request(first)))
            }
            Origin::Background => {
                let call = unit.calls.iter().map(|call| self.exchange(*call)).find(|call| touches_data(call));
                (Work::Background(process), format!("the work after `{}`", describe(self.run, call.unwrap_or(first))))
            }
            Origin::Start => {
                let exits = !self.run.roles.running.contains(&process);
                (Work::Start { process, exits }, format!("the {} of {name}", if exits { "run" } else { "start" }))
            }
        };
        let patience = 2 * unit.ended.saturating_since(unit.begun) + MARGIN;
        Party { work, words, patience, only_reads: self.kind_of(unit).only_reads }
    }

    /// Returns the time in which the workers can do the jobs of both sides: two of their longest pauses.
    fn time_to_settle(&self, footprint: &Footprint) -> Duration {
        let workers: VecSet<u32> = self.background_for(footprint).map(|unit| unit.process).collect();
        let period = |worker: u32| {
            let own = self.units.iter().filter(|unit| unit.origin == Origin::Background && unit.process == worker);
            own.clone().zip(own.skip(1)).map(|(unit, next)| next.ended.saturating_since(unit.begun)).max()
        };
        2 * workers.into_iter().filter_map(period).max().unwrap_or_default().min(PERIOD_MAX)
    }

    /// Returns the requests of the workload that read the data of a race.
    fn probes(&self, held: &Unit, footprint: &Footprint) -> Vec<Party> {
        let shares_memory =
            |unit: &Unit| unit.process == held.process && unit.calls.is_empty() && self.stays_local(held);
        let is_related =
            |kind: &&Kind| kind.footprint.conflicts_with(footprint) || shares_memory(&self.units[kind.units[0]]);
        let readers = self.kinds.iter().filter(|kind| kind.only_reads).filter(is_related);
        let mut sent = VecSet::new();
        let own = self.kind_of(held).only_reads.then_some(held);
        let all = own.into_iter().chain(readers.filter_map(|kind| self.partner(held, kind)));
        let probe = |unit: &Unit| {
            let request = self.exchange(unit.start);
            let work = Work::Request(RawRequest { route: request.route(), bytes: http::uncompressed(&request.bytes) });
            Party { work, ..self.party(unit) }
        };
        all.filter(|it| sent.insert(&self.exchange(it.start).bytes)).take(PROBES_MAX).map(probe).collect()
    }
}

/// Describes a request, without its headers.
pub(super) fn describe_request(request: &Exchange) -> String {
    const SHOWN: usize = 80;
    let text = main_message(request).map_or("", |main| &main.text);
    shortened(text.split(" HTTP/1.1").next().unwrap_or_default(), SHOWN)
}
