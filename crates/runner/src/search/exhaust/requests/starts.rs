//! Judges the schema and the data after an interrupted start. Its reference is an undisturbed one.

use std::sync::Arc;

use super::contrast::{contrast, item_of};
use super::distinct::{Moment, Requests, is_starting};
use super::disturbances::{DOWNTIME, planned};
use super::judge::{Anomaly, Judge, record};
use super::observed::{gaps, of_data};
use super::references::{run_plainly, unrecorded, varied};
use crate::search::runner::Runner;
use tumult_base::judge::Obligation;
use tumult_base::message::{Operation, Verb};
use tumult_base::{Time, VecSet, fixed_words};
use tumult_oracle::{Baseline, Difference, Harm, Observation, Source, Value};
use tumult_runtime::runtime::{Cause, Failure};
use tumult_scenario::audit::Audit;
use tumult_scenario::defect::{Defect, Sign};
use tumult_scenario::fault::{ConditionInternals as _, Plan, PlannedFault, What, When};
use tumult_scenario::requests::Exchange;
use tumult_scenario::sim::{DataAfterStart, PlannedFaultInternals as _, RunOutcome, SimConfig, StartKind};

/// A start without an interruption.
#[derive(Debug)]
pub(super) struct Start {
    state: Observation,
    /// The files that hold data, each with its machine.
    files: VecSet<(u32, String)>,
    /// For each process, the fault that repeats its start after its last request.
    repetitions: Vec<PlannedFault>,
    /// The processes that have exited by its end.
    commands: Vec<String>,
    /// Its statements since its last fault, each as its words in lower case, and the tables that it changes.
    statements: Vec<(VecSet<String>, Vec<String>)>,
}

impl Judge {
    /// Revises the verdict of a run whose interrupted start has succeeded in the end.
    pub(super) fn judge_start(&self, runner: &Runner<'_>, config: &SimConfig, run: &mut RunOutcome) {
        let Some(mut remains) = run.listing.remains.take_if(|_| run.failure.is_none()) else { return };
        let config = undisturbed(config, run, remains.kind);
        let usual = self.start(runner, &config);
        let gap = gaps(&remains.dumps, &run.process_names).next();
        if let Some(why) = gap.or_else(|| usual.is_none().then(|| "the undisturbed start has failed".into())) {
            let text = || format!("some data after an interrupted start was not compared: {why}");
            run.ledger.miss(Obligation::Comparison, &why, &text);
        }
        let Some(usual) = usual.filter(|_| remains.dumps.values().all(Result::is_ok)) else { return };
        remains.retain_files(&usual.files);
        run.ledger.meet(Obligation::Check, "the undisturbed start", 1);
        let differences = self.differences((runner, &config), &state_of(run, &remains), &usual);
        // The schema comes first, and the other differences mostly follow from the first.
        let gravest = differences.iter().find(|difference| difference.is_reliable).or(differences.first());
        let anomaly = gravest.map(|difference @ Difference { is_reliable, place, .. }| {
            let what = format!("after an interrupted start, {}", contrast(difference, ""));
            let machine = place.source.server().map(|server| run.process_names[server as usize].clone());
            let defect = Defect { machine, data: Some(place.name.clone()), ..Defect::new(Sign::HalfStarted) };
            let review = (!is_reliable).then(|| fixed_words(&what).collect());
            Anomaly { review, at: Some(remains.at), item: Some(item_of(difference)), ..Anomaly::new(defect, what) }
        });
        record(runner, run, anomaly.into_iter().collect());
    }

    /// Lists the failure of a command that cannot run again, if it fails after a complete run too. Returns whether it has.
    pub(super) fn excuse_installer(&self, runner: &Runner<'_>, config: &SimConfig, run: &mut RunOutcome) -> bool {
        let is_interrupted = config.search.audit.is_some() && run.plan.iter().any(PlannedFault::is_searched);
        let Some(Failure { cause: Cause::NotReady { what, .. }, process: Some(name), .. }) = run.failure.clone() else {
            return false;
        };
        let config = undisturbed(config, run, StartKind::Startup);
        let is_installer = is_interrupted
            && self.start(runner, &config).is_some_and(|usual| {
                let repetition = usual.repetitions.iter().find(|fault| fault.what.processes().contains(&&name));
                usual.commands.contains(&name)
                    && repetition.is_some_and(|fault| self.start(runner, &with_only(&config, fault)).is_none())
            });
        if is_installer {
            (run.failure, run.ledger) = (None, run.ledger.only_allowances());
            run.ledger.miss(Obligation::Outcome, &format!("{name} can run only once"), &|| {
                format!("{name} can run only once, so `spare` it unless it must survive an interruption: {what}")
            });
        }
        is_installer
    }

    fn differences(
        &self,
        (runner, config): (&Runner<'_>, &SimConfig),
        ours: &Observation,
        usual: &Start,
    ) -> Vec<Difference> {
        let learn = |others: &[Arc<Start>]| {
            let others: Vec<&Observation> = others.iter().map(|other| &other.state).collect();
            Baseline::new(Observation::default(), usual.state.clone(), &others, &[])
        };
        if learn(&[]).differences(ours, None).is_empty() {
            return vec![];
        }
        // Anything that varies between runs, or that each start changes, is no evidence.
        let repeated: Vec<_> =
            usual.repetitions.iter().filter_map(|fault| self.start(runner, &with_only(config, fault))).collect();
        let baseline = learn(&[&repeated[..], self.start(runner, &varied(config)).as_slice()].concat());
        let mut differences = baseline.differences(ours, None);
        let is_upgrade = config.search.ends_after == Some(StartKind::Upgrade);
        if is_upgrade && !differences.is_empty() {
            // The fault has also changed the work of the clients.
            let workload = self.workload(runner, config);
            differences.retain(|Difference { place, actual, .. }| {
                let is_new_null = |(path, value): &(String, Value)| {
                    value.text() == Some("NULL") && !baseline.has_value(place, path, "NULL")
                };
                let is_idle =
                    |workload: &Baseline| workload.has_items(place) && workload.places().all(|other| other != place);
                place.source == Source::Schema
                    || workload.as_ref().is_some_and(is_idle)
                    || actual.iter().flatten().any(is_new_null)
            });
        }
        let records = usual.records_of_tool(&repeated);
        for Difference { is_reliable, harm, place, .. } in &mut differences {
            // The statements to a file are unknown, and so are the records in it. A tool only adds or changes these.
            let is_in_file = usual.files.iter().any(|(machine, _)| place.source.server() == Some(*machine));
            let table = place.name.rsplit('.').next().unwrap_or_default().to_lowercase();
            *is_reliable = place.source == Source::Schema
                || matches!(place.source, Source::Table(_))
                    && !is_upgrade
                    && !records.contains(&table)
                    && (!is_in_file || *harm == Harm::Lost);
        }
        differences
    }

    /// Returns the effects of the clients if there is no upgrade.
    fn workload(&self, runner: &Runner<'_>, config: &SimConfig) -> Option<Baseline> {
        let mut config = SimConfig { plan: Some(Plan::new()), ..config.clone() };
        let last = self.start(runner, &config)?;
        config.search.ends_after = Some(StartKind::Startup);
        Some(Baseline::new(self.start(runner, &config)?.state.clone(), last.state.clone(), &[], &[]))
    }

    fn start(&self, runner: &Runner<'_>, config: &SimConfig) -> Option<Arc<Start>> {
        self.starts.get(config.clone(), || {
            let run = run_plainly(runner, config);
            let remains = run.listing.remains.as_ref().filter(|remains| remains.dumps.values().all(Result::is_ok))?;
            let is_startup = remains.kind == StartKind::Startup;
            let since = run.faults.iter().filter_map(|outcome| outcome.injected_at).max().unwrap_or(Time::ZERO);
            let own =
                run.listing.exchanges.iter().filter(|call| is_startup && call.sent > since && is_starting(&run, call));
            let statements = own.flat_map(Exchange::operations).filter_map(statement).collect();
            let repetitions =
                if is_startup { [repetitions(&run), remains.second_starts(&run)].concat() } else { vec![] };
            let ended = (0..).zip(&run.process_names).filter(|(process, _)| !run.roles.running.contains(process));
            let commands = ended.map(|(_, name)| name.clone()).collect();
            Some(
                Start { state: state_of(&run, remains), files: remains.files(), repetitions, commands, statements }
                    .into(),
            )
        })
    }
}

impl Start {
    /// Returns the tables in which a migration tool records its attempts and batches, which an interruption may change.
    ///
    /// Each `repeated` start reads its history. The first start reads it, changes the schema, and then writes to it. The tool
    /// has set up its other tables before that.
    fn records_of_tool(&self, repeated: &[Arc<Self>]) -> VecSet<String> {
        let all = &self.statements;
        let is_definition =
            |words: &VecSet<String>| ["create", "alter", "drop"].iter().any(|verb| words.contains(*verb));
        let first_read = |table: &String| {
            let read = all
                .iter()
                .position(|(words, targets)| targets.is_empty() && words.contains("from") && words.contains(table))?;
            let change = (read..all.len()).find(|at| is_definition(&all[*at].0) && !all[*at].0.contains(table))?;
            let is_written =
                all[change..].iter().any(|(words, targets)| targets.contains(table) && !is_definition(words));
            let is_read_again =
                repeated.iter().flat_map(|start| &start.statements).any(|(words, _)| words.contains(table));
            (is_written && is_read_again).then_some(read)
        };
        let written: VecSet<&String> = all.iter().flat_map(|(_, targets)| targets).collect();
        let histories: Vec<(&String, usize)> =
            written.iter().filter_map(|table| Some((*table, first_read(table)?))).collect();
        let setup = &all[..histories.iter().map(|(_, read)| *read).max().unwrap_or_default()];
        let is_record = |table: &&&String| {
            histories.iter().any(|(history, _)| history == *table)
                || setup.iter().any(|(words, _)| words.contains(**table))
        };
        written.iter().filter(is_record).map(|table| (*table).clone()).collect()
    }
}

/// Returns the settings of a run that ends with the same kind of start, and does not interrupt it.
fn undisturbed(config: &SimConfig, run: &RunOutcome, kind: StartKind) -> SimConfig {
    let mut config = unrecorded(config);
    let waits_for_request = |fault: &PlannedFault| matches!(&fault.when, When::On(on) if on.pattern().is_some());
    config.plan.insert(run.plan.clone()).retain(|fault| kind == StartKind::Upgrade && !waits_for_request(fault));
    (config.search.ends_after, config.search.request_at, config.search.lists_requests) = (Some(kind), None, true);
    // The audit follows the startup, so brief and patient runs share these references.
    config.search.audit =
        config.search.audit.map(|audit| if kind == StartKind::Startup { Audit::Brief } else { audit });
    config
}

fn with_only(config: &SimConfig, fault: &PlannedFault) -> SimConfig {
    SimConfig { plan: Plan::try_from(vec![fault.clone()]).ok(), ..config.clone() }
}

fn statement(operation: &Operation) -> Option<(VecSet<String>, Vec<String>)> {
    let text = operation.parts.first().filter(|_| matches!(operation.verb, Verb::Statement | Verb::Begin(_)))?;
    let words = text.split(|c: char| !c.is_alphanumeric() && c != '_').map(str::to_lowercase).collect();
    let tables = operation.targets.iter().filter_map(|target| target.rsplit('.').next());
    Some((words, tables.map(str::to_lowercase).collect()))
}

/// Returns the data after a start. After an upgrade, the clients may have added any number of numbered tables.
fn state_of(run: &RunOutcome, remains: &DataAfterStart) -> Observation {
    let mut dumps = remains.dumps.clone();
    for data in dumps.values_mut().flatten().filter(|_| remains.kind == StartKind::Upgrade) {
        data.schema.sort_unstable();
        let mut known = VecSet::new();
        data.schema.retain(|object| known.insert(fixed_words(object).collect::<Vec<_>>().join(" ")));
    }
    of_data(run, &dumps)
}

fn repetitions(run: &RunOutcome) -> Vec<PlannedFault> {
    let requests = Requests::of_startup(run);
    let of_start = |(process, _): &(u32, _)| {
        let mut answered =
            requests.all.iter().filter(|request| request.is_answered && is_starting(run, request.exchange));
        let last = answered.rfind(|request| request.exchange.sender == *process)?;
        Some(planned(run, requests.condition(last, Moment::Reply), What::Kill(requests.name(*process)), Some(DOWNTIME)))
    };
    run.listing.starts.iter().filter_map(of_start).collect()
}
