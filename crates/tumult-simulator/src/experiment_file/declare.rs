//! Turns the definition of a file into an [`Experiment`], and runs it.

use std::collections::BTreeMap;
use std::time::Duration;

use tumult_base::judge::Obligation;
use tumult_base::{Key, ProcessId};
use tumult_scenario::experiments::{ExperimentInternals as _, run_with_epilogue};
use tumult_scenario::flows;
use tumult_scenario::sim::SimInternals as _;
use tumult_sim::experiments::{Estimate, Unit};
use tumult_sim::{Cause, Experiment, Failure, Fault, InvariantInfo, Observed, Sim, Time, process, time};

use super::definition::{self, Client, Definition, Phases};
use super::hypothesis::{FirstViolation, Judge};
use super::results::{Recent, Results};
use super::surprises::{self, AS_PLANNED};
use super::system::{self, planned_faults};
use super::{audit, client, compose, consistency, read_back};

/// The passes that precede the faults unless a file needs a baseline. Each run of a search repeats them. The first one may
/// take other paths, and both leave data that a fault can destroy.
const EARLIER_PASSES: u32 = 2;

/// Declares and runs the experiment. The run fails if a hypothesis or a `verify` does not hold, or at a
/// surprise.
pub(super) fn run(x: &mut Experiment<'_>, definition: &'static Definition, file: &'static str) {
    describe(x, definition);
    let outage = definition.random_faults.as_ref().and_then(|random| random.draw_outage(definition, x.seed()));
    // A system that backs off exponentially may need as long to recover as the outage has lasted.
    let mut durations = definition.phases;
    durations.during.0 += 2 * outage.as_ref().and_then(|it| it.lasts).unwrap_or_default();
    let (length, post) = (set_phases(x, definition, durations), durations.baseline());
    let servers = system::declare(x, definition, file);
    surprises::forbid_early_crashes(x, definition);
    let others = consistency::declare(x, definition, &servers, Some(length));
    let clients: BTreeMap<&str, _> =
        definition.clients().map(|(_, it)| (&*it.name, add_client(x, definition, it, post))).collect();
    definition.test.iter().for_each(|test| test.declare(x, definition));
    for invariant in &definition.invariants {
        invariant.declare(x, file);
    }
    system::connect(x, definition);
    let outage = outage.map(|fault| Fault::from_planned(&fault, |name| x.process_named(name)));
    for fault in planned_faults(x, definition).into_iter().chain(drawn_faults(x, definition, &others)).chain(outage) {
        x.trigger(fault);
    }
    if let Some(random) = &definition.random_faults {
        x.draws_triggers_after(definition.faults.len(), &random.profile(definition, &[]));
    }
    let first = FirstViolation::default();
    for (number, hypothesis) in (1..).zip(&definition.hypotheses) {
        let results = clients[&*hypothesis.of].clone();
        Judge { hypothesis, number, file, results, durations }.declare(x, first.clone());
    }
    let unplanned = x.observe("surprises", vec![]);
    x.at_end(AS_PLANNED, &unplanned);
    audit::declare(x, definition, &clients.values().cloned().collect::<Vec<_>>());

    run_with_epilogue(x, |sim| {
        if sim.reference_schedule().is_some() {
            return audit::collect(sim, definition, &clients.values().collect::<Vec<_>>());
        }
        let audited: Vec<_> = clients.values().filter(|_| first.get().is_none()).collect();
        if let Some(audit) = sim.audit() {
            flows::await_recovery(sim, &audited, audit.recovery());
        }
        for results in clients.values() {
            results.update(|results| results.flow.is_over = true);
        }
        definition.test.iter().for_each(|test| test.wait(sim));
        for results in clients.values() {
            read_back::wait(sim, results, post);
        }
        // After a mistake in the file, the unverified requests must not count as lost.
        if let Some(Failure { cause: cause @ Cause::Setup { .. }, at, .. }) = sim.inner().failure() {
            sim.fail_at(at, cause);
        }
        // The ready workloads end with their last reads, or fail the run.
        while others.iter().any(|name| sim.is_running(sim.process_named(name)))
            && sim.advance_to(sim.now() + post / read_back::STEPS)
        {}
        audit::collect(sim, definition, &audited);
        let found = surprises::forbidden(sim, definition);
        unplanned.update(|lines| *lines = found);
    });
    if let Some((at, cause)) = x.first_early_crash().or_else(|| gravest(x, definition, &first, file)) {
        if let Cause::Violation { title, .. } = cause {
            let requests = clients.values().find_map(|it| it.read(|results| read_back::requests(x, results, title)));
            x.inner().executables.borrow_mut().requests = requests;
        }
        x.fail_at(at, cause);
    }
    compose::record_leniency(x, definition);
    // A server can also crash during the last samples of the invariants.
    surprises::enforce(x, definition, file);
}

/// Returns the gravest violation that the file does not allow.
fn gravest(x: &Sim, definition: &Definition, first: &FirstViolation, file: &str) -> Option<(Time, Cause)> {
    let violation = |InvariantInfo { id, title, .. }: &InvariantInfo| {
        let found =
            x.violations().into_iter().find(|found| (found.invariant.id, found.invariant.title) == (*id, *title))?;
        Some((found.at, Cause::Violation { id, title, what: found.what, site: file.to_owned() }))
    };
    let is_forbidden = |obligation, (at, cause): &(Time, Cause)| {
        !x.inner().allows(obligation, &Failure { cause: cause.clone(), at: *at, process: None }.to_string())
    };
    // Lost data weighs more than a hypothesis. The run itself fails for any other violation.
    let of_clients = definition.clients().flat_map(|(_, client)| read_back::invariants(client)).map(|it| it.info);
    let named = x.invariants().into_iter().filter(|it| it.file == file || it.has_tag("data"));
    of_clients
        .chain(named)
        .filter_map(violation)
        .find(|lost| is_forbidden(Obligation::Invariant, lost))
        .map(|lost| surprises::with_crash_first(x, lost))
        .or_else(|| first.get().filter(|untrue| is_forbidden(Obligation::Hypothesis, untrue)).cloned())
        .or_else(|| violation(AS_PLANNED.info))
}

/// Draws the random faults of DURING. The simulation itself would draw them from the start of the run.
fn drawn_faults(sim: &Sim, definition: &Definition, other_clients: &[String]) -> Vec<Fault> {
    let Some(random) = &definition.random_faults else { return vec![] };
    let profile = random.profile(definition, other_clients);
    let names: Vec<&str> = definition.process_names().chain(other_clients.iter().map(String::as_str)).collect();
    let plan = profile.draw(&Key::root(sim.seed()), &names, definition.time_for_faults());
    let plan = plan.expect("the names were checked");
    plan.iter().map(|fault| Fault::from_planned(fault, |name| sim.process_named(name))).collect()
}

/// Declares the parts that only the journal needs.
fn describe(x: &mut Experiment<'_>, definition: &Definition) {
    if let Some(target) = &definition.target {
        x.target(target);
    }
    for (key, value) in &definition.tags {
        x.tag(key, value);
    }
    for it in &definition.regulatory {
        x.regulatory(&it.framework, &it.requirement);
    }
    if let Some(declared) = &definition.estimate {
        x.estimate(estimate(declared));
    }
}

fn estimate(declared: &definition::Estimate) -> Estimate {
    let estimate = Estimate::of(declared.expected_outcome);
    let estimate = declared.expected_recovery_s.into_iter().fold(estimate, Estimate::recovery_s);
    let estimate = declared.expected_degradation.into_iter().fold(estimate, Estimate::degradation);
    let estimate = declared.expected_data_loss.into_iter().fold(estimate, Estimate::data_loss);
    let estimate = declared.confidence.into_iter().fold(estimate, Estimate::confidence);
    declared.rationale.iter().fold(estimate, Estimate::because)
}

/// Sets the durations of the phases, and returns a time within which they end. The warm-up consists of whole samples.
fn set_phases(x: &mut Experiment<'_>, definition: &Definition, phases: Phases) -> Duration {
    let slowest = definition.clients().map(|(_, client)| client.every.0).max();
    let samples = slowest.map_or(0, |every| phases.warmup().as_nanos().div_ceil(every.as_nanos()) as u32);
    x.baseline(phases.baseline()).during(phases.during.0);
    if let Some(every) = slowest.filter(|_| !definition.needs_baseline()) {
        x.limit_baseline(EARLIER_PASSES * every);
    } else {
        x.warmup(samples);
    }
    if let Some(target) = phases.recovery_target {
        x.recovery_target(target.0);
    }
    samples * slowest.unwrap_or_default() + 2 * phases.baseline() + phases.during.0
}

/// Declares the process of a client, its probes and its invariant.
fn add_client(
    x: &mut Experiment<'_>,
    definition: &Definition,
    client: &'static Client,
    post: Duration,
) -> Observed<Results> {
    let (name, every) = (&client.name, client.every.0);
    let is_probe = definition.probes.iter().any(|probe| probe.name == *name);
    let results = Results::new(client, ProcessId(x.processes().len() as u32), is_probe);
    let results = x.observe(name, results);
    let (for_process, phases) = (results.clone(), x.phases());
    let program = process::program(move || client::run(client, &for_process, &phases, post)).shares_statics();
    let program = client.files.iter().fold(program, |program, (simulated, real)| program.file(simulated, real));
    let commands = client.requests().filter_map(|request| request.command.as_ref());
    let process = x.process(name, commands.fold(program, |program, command| program.executable(&command.0[0])));
    x.inner().executables.borrow_mut().incidents.requesters.push(process);
    x.disk(process, definition.disks.config(definition.disk));
    x.data_on_disk(process, crate::sqlite::read_disk);
    client.request.0.iter().for_each(|request| x.declare_timeout(process, request.timeout.0));
    for invariant in read_back::invariants(client) {
        x.at_end(invariant, &results);
    }

    x.probe(name, Unit::Ratio, every, sample(&results, every, |recent| recent.availability())).availability();
    x.latency(format!("{name} latency"), every, sample(&results, every, |recent| recent.latency())).percentile();
    if let Some(unit) = client.unit {
        let value = sample(&results, every, |recent| recent.value()?.parse::<f64>().ok());
        x.probe(format!("{name} value"), unit, every, value);
    }
    results
}

/// Returns the source of a probe: a figure of the requests since its previous sample.
fn sample<T>(results: &Observed<Results>, every: Duration, figure: fn(Recent<'_>) -> T) -> impl Fn() -> T + use<T> {
    let results = results.clone();
    move || results.read(|results| figure(results.recent(time::now(), every)))
}
