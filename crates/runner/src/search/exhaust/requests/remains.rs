//! [`Restarts`]: compares the schema and the data after an interrupted start with those after an undisturbed one.

use std::sync::Arc;

use super::distinct::{Moment, Requests, is_starting};
use super::disturbances::{DOWNTIME, planned};
use super::references::{References, run_plainly, unrecorded};
use super::revision::record_finding;
use super::state::{Field, Source, State, gaps};
use crate::search::runner::Runner;
use tumult_base::judge::Obligation;
use tumult_base::{Seed, VecSet, fixed_words};
use tumult_runtime::runtime::{Cause, Failure};
use tumult_scenario::fault::{ConditionInternals as _, Plan, PlannedFault, What, When};
use tumult_scenario::sim::{DataAfterStart, RunOutcome, SimConfig, StartKind};

/// The ID and the title of the check.
pub(in crate::search) const HALF_STARTED: (&str, &str) =
    ("HALF_STARTED", "an interrupted start must leave the usual schema and data");
/// A second reference begins this much later, so that its timestamps differ.
const SHIFT_NS: i64 = 3_661_237_000_000;
/// Parts of the names of the tables in which migration tools record their attempts and batches.
const BOOKKEEPING: [&str; 4] = ["migrat", "schema", "changelog", "yoyo"];

/// The reference runs of the interrupted starts of one search.
#[derive(Debug, Default)]
pub(in crate::search) struct Restarts(References<Option<Arc<Contents>>>);

#[derive(Debug, Default)]
struct Contents {
    schema: VecSet<String>,
    state: State,
    /// For each process, the fault that repeats its start after its last request.
    repetitions: Vec<PlannedFault>,
}

impl Restarts {
    /// Revises the verdict of a run whose interrupted start has succeeded in the end.
    pub(in crate::search) fn judge(&self, runner: &Runner<'_>, config: &SimConfig, run: &mut RunOutcome) {
        let Some(remains) = run.listing.remains.take_if(|_| run.failure.is_none()) else { return };
        let (ours, mut config) = (Contents::of(&remains), unrecorded(config));
        let plan = config.plan.insert(run.plan.clone());
        let waits_for_request = |it: &PlannedFault| matches!(&it.when, When::On(on) if on.pattern().is_some());
        plan.retain(|fault| remains.kind == StartKind::Upgrade && !waits_for_request(fault));
        (config.search.ends_after, config.search.request_at) = (Some(remains.kind), None);
        config.search.lists_requests = true;
        let usual = self.reference(runner, &config);
        let gap = gaps(&remains.dumps, &run.process_names).next();
        if let Some(why) = gap.or_else(|| usual.is_none().then(|| "the undisturbed start has failed".into())) {
            let text = || format!("some data after an interrupted start was not compared: {why}");
            run.ledger.miss(Obligation::Comparison, &why, &text);
        }
        let Some(usual) = usual.filter(|_| remains.dumps.values().all(Result::is_ok)) else { return };
        run.ledger.meet(Obligation::Check, HALF_STARTED.0, 1);
        let Some((is_reliable, what)) = self.difference((runner, &config), &ours, &usual) else {
            return;
        };
        let what = format!("after an interrupted start, {what}");
        if is_reliable {
            let cause = Cause::Violation { id: HALF_STARTED.0, title: HALF_STARTED.1, what, site: String::new() };
            record_finding(run, Failure { cause, at: remains.at, process: None });
        } else {
            run.ledger.miss(Obligation::Outcome, &fixed_words(&what).collect::<String>(), &|| what.clone());
        }
        if run.failure.is_some() {
            run.ledger = run.ledger.only_allowances();
        }
    }

    /// Describes the gravest difference, and says whether it is of a kind that fails the run.
    fn difference(
        &self,
        (runner, config): (&Runner<'_>, &SimConfig),
        ours: &Contents,
        usual: &Contents,
    ) -> Option<(bool, String)> {
        let (mut objects, mut fields) = (&ours.schema ^ &usual.schema, ours.state.differences(&usual.state));
        let is_upgrade = config.search.ends_after == Some(StartKind::Upgrade);
        if is_upgrade {
            // The fault has also changed the work of the clients, which can include numbered tables.
            let common: VecSet<String> = ours.schema.intersection(&usual.schema).cloned().collect();
            objects.retain(|object| !common.iter().any(|other| fixed_words(object).eq(fixed_words(other))));
            let idle = self.idle_tables(runner, config).unwrap_or_default();
            let has_null = |state: &State, field: &Field| state.values(field).contains_key("NULL");
            fields
                .retain(|it| idle.contains(&it.collection) || has_null(&ours.state, it) && !has_null(&usual.state, it));
        }
        fields.retain(|field| !ours.state.is_renumbered(field, &usual.state));
        // Anything that varies between runs, or that each start changes, is no evidence.
        let varied = SimConfig { seed: Seed(!config.seed.0), epoch_ns: config.epoch_ns + SHIFT_NS, ..config.clone() };
        let repeated = usual
            .repetitions
            .iter()
            .map(|it| SimConfig { plan: Plan::try_from(vec![it.clone()]).ok(), ..config.clone() });
        for other in [varied].into_iter().chain(repeated) {
            if !(objects.is_empty() && fields.is_empty())
                && let Some(other) = self.reference(runner, &other)
            {
                objects = &objects - &(&usual.schema ^ &other.schema);
                fields = &fields - &usual.state.differences(&other.state);
            }
        }
        let extra = objects.intersection(&ours.schema).next().map(|object| format!("the schema has `{object}`"));
        if let Some(what) = extra.or_else(|| objects.first().map(|object| format!("the schema lacks `{object}`"))) {
            return Some((true, what));
        }
        let field = fields.iter().find(|field| is_reliable(field)).or(fields.first())?;
        Some((is_reliable(field) && !is_upgrade, ours.state.contrast(field, &usual.state)))
    }

    /// Returns the tables that have rows, and that the workload leaves alone if there is no upgrade.
    fn idle_tables(&self, runner: &Runner<'_>, config: &SimConfig) -> Option<VecSet<String>> {
        let mut config = SimConfig { plan: Some(Plan::new()), ..config.clone() };
        let last = self.reference(runner, &config)?;
        config.search.ends_after = Some(StartKind::Startup);
        let changed = self.reference(runner, &config)?.state.differences(&last.state);
        let all = last.state.fields().map(|field| field.collection.clone());
        Some(all.filter(|table| changed.iter().all(|field| field.collection != *table)).collect())
    }

    fn reference(&self, runner: &Runner<'_>, config: &SimConfig) -> Option<Arc<Contents>> {
        self.0.get(config.clone(), || {
            let run = run_plainly(runner, config);
            let remains = run.listing.remains.as_ref().filter(|it| it.dumps.values().all(Result::is_ok))?;
            let repetitions = if remains.kind == StartKind::Startup { repetitions(&run) } else { vec![] };
            Some(Contents { repetitions, ..Contents::of(remains) }.into())
        })
    }
}

impl Contents {
    fn of(remains: &DataAfterStart) -> Self {
        let mut contents = Self::default();
        for data in remains.dumps.values().flatten() {
            // Several databases can have the same object.
            for object in &data.schema {
                let mut names =
                    std::iter::once(object.clone()).chain((2..u32::MAX).map(|n| format!("{object} (#{n})")));
                contents.schema.extend(names.find(|name| !contents.schema.contains(name)));
            }
            contents.state.add_data(data);
        }
        contents
    }
}

/// Returns whether a field belongs to the data of the application, and not to a cache or to the records of a tool.
fn is_reliable(field: &Field) -> bool {
    field.source == Source::Table && !BOOKKEEPING.iter().any(|part| field.collection.to_lowercase().contains(part))
}

fn repetitions(run: &RunOutcome) -> Vec<PlannedFault> {
    let requests = Requests::of_startup(run);
    let of_start = |(process, _): &(u32, _)| {
        let mut answered = requests.all.iter().filter(|it| it.is_answered && is_starting(run, it.exchange));
        let last = answered.rfind(|it| it.exchange.sender == *process)?;
        Some(planned(run, requests.condition(last, Moment::Reply), What::Kill(requests.name(*process)), Some(DOWNTIME)))
    };
    run.listing.starts.iter().filter_map(of_start).collect()
}
