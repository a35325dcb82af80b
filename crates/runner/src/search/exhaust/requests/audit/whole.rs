//! Judges the data of clients that follow no schedule, such as Rust code. Their only reference is the undisturbed run.
//!
//! A run in which they have got all of their work done must match it. In any other one, only the numbers of items are known.

use std::sync::Arc;

use super::super::contrast::{Given, item_of};
use super::super::judge::{Anomaly, Judge};
use super::super::observed::{observation, of_data};
use super::super::references::{run_plainly, varied};
use super::wording::{contrast, subject_of};
use super::{Usual, flows};
use crate::search::runner::Runner;
use tumult_base::judge::Obligation;
use tumult_base::{Time, VecMap, VecSet};
use tumult_oracle::{Baseline, Difference, Harm, Observation, Shortfall};
use tumult_scenario::audit::{Audit, Flow};
use tumult_scenario::data::Dumps;
use tumult_scenario::defect::{Defect, Sign};
use tumult_scenario::sim::{RunOutcome, SearchOptions, SimConfig, StartKind};

/// The writing requests of one kind.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Demand {
    sent: usize,
    succeeded: usize,
    /// The successes without their copies.
    distinct: usize,
}

fn demand(flows: &[Flow]) -> VecMap<&str, Demand> {
    let mut all = VecMap::<&str, Demand>::new();
    for flow in flows.iter().filter(|flow| !flow.steps[0].is_read) {
        let succeeded = flow.passes.iter().filter(|pass| pass.failure.is_none()).map(|pass| pass.number);
        let demand = all.get_or_default(&flow.steps[0].words);
        demand.sent += flow.passes.len();
        demand.succeeded += succeeded.clone().count();
        demand.distinct += succeeded.collect::<VecSet<u64>>().len();
    }
    all
}

/// Returns the data of a run, and its calls since the first request of a client. A restart repeats the earlier ones.
pub(super) fn state_of(run: &RunOutcome) -> Observation {
    let is_of_client = |sender: &u32| run.roles.clients.contains(sender);
    let first = run.listing.exchanges.iter().find(|request| is_of_client(&request.sender));
    observation(run, first.map_or(Time::MAX, |request| request.sent))
}

impl Judge {
    /// Returns what the `usual` run shows about the data; `None` if it has none.
    pub(super) fn baseline(&self, runner: &Runner<'_>, config: &SimConfig, usual: &Usual) -> Option<Arc<Baseline>> {
        let state = usual.state.as_ref().filter(|state| !state.is_empty())?;
        let learn = || {
            // Only the varied run gets the new release that the settings ask for.
            let with = |search: SearchOptions| {
                let search = SearchOptions { starts_new_release: false, ..search };
                run_plainly(runner, &SimConfig { search, ..config.clone() })
            };
            let mut started = with(SearchOptions { ends_after: Some(StartKind::Startup), ..config.search.clone() });
            let mut dumps = started.listing.remains.take().map_or_else(Dumps::new, |remains| remains.dumps);
            dumps.values_mut().flatten().for_each(|data| data.schema.clear());
            // A heartbeat shows in a run that lasts longer or shorter.
            let audit = Some(if config.search.audit == Some(Audit::Brief) { Audit::Patient } else { Audit::Brief });
            let others = [run_plainly(runner, &varied(config)), with(SearchOptions { audit, ..config.search.clone() })];
            let others = others.iter().filter(|run| run.listing.observations.last_state.is_some());
            let states: Vec<(bool, Observation)> =
                others.map(|run| (demand(&flows::of(run)) == demand(&usual.flows), state_of(run))).collect();
            let [repeated, similar] = [true, false].map(|wanted| {
                states
                    .iter()
                    .filter(|(has_same_work, _)| *has_same_work == wanted)
                    .map(|(_, state)| state)
                    .collect::<Vec<_>>()
            });
            let baseline = Baseline::new(of_data(&started, &dumps), state.clone(), &repeated, &similar);
            baseline.of_workload(states.first().map_or(state, |(_, varied)| varied)).into()
        };
        Some(self.baselines.get(config.clone(), learn))
    }

    pub(super) fn compare_whole(
        &self,
        (runner, config): (&Runner<'_>, &SimConfig),
        usual: &Usual,
        flows: &[Flow],
        run: &mut RunOutcome,
    ) -> Vec<Anomaly> {
        let has_state = run.listing.observations.last_state.is_some();
        let Some(baseline) = self.baseline(runner, config, usual).filter(|_| has_state) else { return vec![] };
        let (ours, theirs, mut state) = (demand(flows), demand(&usual.flows), state_of(run));
        let done = |words: &str, usual: &Demand| {
            let own = ours.get(words).copied().unwrap_or_default();
            // If the requests of the undisturbed run all differ, a copy is a retry.
            if usual.distinct == usual.succeeded { own.distinct } else { own.succeeded }
        };
        let kinds = || theirs.iter().filter(|(_, usual)| usual.succeeded > 0);
        // A later pass can make up for the requests of a failed one, but it has other data.
        let is_usual_work = run.listing.observations.whole_passes == usual.whole_passes
            && kinds().all(|(words, usual)| done(words, usual) == usual.succeeded)
            && ours.iter().all(|(words, own)| own.succeeded == 0 || kinds().any(|(usual, _)| usual == words));
        let differences = if is_usual_work {
            baseline.judge(&state, ours != theirs)
        } else {
            run.ledger.meet(Obligation::Omissions, "the values of the data if a client has not finished its work", 1);
            // A client that has its own connection to a store may have removed any data.
            let is_of_client = |sender: &u32| run.roles.clients.contains(sender);
            let own = run.listing.exchanges.iter().filter(|request| is_of_client(&request.sender));
            own.for_each(|request| state.add_unread(request.receiver));
            let shortfall = |(words, usual): (&&str, &Demand)| Shortfall {
                missing: usual.succeeded.saturating_sub(done(words, usual)),
                usual: usual.succeeded,
            };
            baseline.count(&state, &kinds().map(shortfall).collect::<Vec<_>>())
        };
        let only_kind = kinds().next().filter(|_| kinds().count() == 1).map(|(words, _)| *words);
        differences.iter().map(|difference| anomaly(difference, only_kind, usual, run)).collect()
    }
}

/// Describes a difference. The clients may have only one kind of `request`.
fn anomaly(difference: &Difference, request: Option<&str>, usual: &Usual, run: &RunOutcome) -> Anomaly {
    let difference = &Given::of(run).first_in(difference);
    let &Difference { harm, is_reliable, ref place, count, .. } = difference;
    let (sign, data) = match harm {
        Harm::Lost => (Sign::Missing, usual.statements.name_for(difference)),
        Harm::Duplicated => (Sign::Repeated, usual.statements.name_for(difference)),
        Harm::Partial if request.is_some() => (Sign::HalfDone, place.name.clone()),
        Harm::Partial => (Sign::PartShown, place.name.clone()),
        Harm::Wrong => (Sign::OtherValue, place.name.clone()),
    };
    let defect = Defect {
        sign,
        machine: place.source.server().map(|server| run.process_names[server as usize].clone()),
        operation: request.filter(|_| harm == Harm::Partial).map(Into::into),
        data: Some(data),
        size: (harm == Harm::Lost).then_some(count as u64),
        fields: difference.fields(),
    };
    Anomaly { item: Some(item_of(difference)), ..Anomaly::new(defect, contrast(&subject_of(place), difference)) }
        .listed_unless(is_reliable)
}
