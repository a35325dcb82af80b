//! Turns the definition of a file into an [`Experiment`], and runs it.

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::time::Duration;

use tumult_base::Key;
use tumult_base::judge::Obligation;
use tumult_scenario::experiments::{ExperimentInternals as _, Role, run_with_epilogue};
use tumult_servers::Servers;
use tumult_sim::disk::DiskConfig;
use tumult_sim::experiments::{Estimate, Unit};
use tumult_sim::process::{self, Command};
use tumult_sim::{Cause, Experiment, Failure, Fault, InvariantInfo, Observed, Sim, Time, time};

use super::check::parse_fault;
use super::client;
use super::definition::{self, Client, Definition, Machine};
use super::hypothesis::{FirstViolation, Judge};
use super::placeholders::Placeholders;
use super::results::{Recent, Results};
use super::settings::Realism;
use super::surprises::{self, AS_PLANNED};
use super::values::Words;
use super::verify::{self, READ_BACK};
use tumult_scenario::sim::SimInternals as _;

/// Runs the experiment with the seed of `sim`. The run fails if a hypothesis or a `verify` does not hold, or at a
/// surprise.
pub(super) fn run(sim: &mut Sim, definition: &'static Definition, file: &'static str) {
    let mut x = Experiment::new(sim, &definition.title, Role::Plain);
    describe(&mut x, definition);
    set_phases(&mut x, definition);
    system(&mut x, definition, file);
    let post = definition.phases.baseline.0;
    let clients: BTreeMap<&str, _> = definition
        .clients()
        .map(|(_, it)| (&*it.name, add_client(&mut x, it, post, definition.disks.config(definition.disk))))
        .collect();
    definition.links.iter().for_each(|link| link.apply(&mut x));
    for fault in planned_faults(&x, definition).into_iter().chain(drawn_faults(&x, definition)) {
        x.trigger(fault);
    }
    if let Some(random) = &definition.random_faults {
        x.draws_triggers_after(definition.faults.len(), &random.profile(std::iter::empty()));
    }
    let first = FirstViolation::default();
    for (number, hypothesis) in (1..).zip(&definition.hypotheses) {
        let (results, durations) = (clients[&*hypothesis.of].clone(), &definition.phases);
        Judge { hypothesis, number, file, results, durations }.declare(&mut x, first.clone());
    }
    let unplanned = x.observe("surprises", vec![]);
    x.at_end(AS_PLANNED, &unplanned);

    run_with_epilogue(&mut x, |sim| {
        for results in clients.values() {
            results.update(|results| results.is_over = true);
        }
        for results in clients.values() {
            verify::wait(sim, results, post);
        }
        let found = surprises::forbidden(sim, definition);
        unplanned.update(|lines| *lines = found);
    });
    let violation = |InvariantInfo { id, title, .. }: &InvariantInfo| {
        let found = x.violations().into_iter().find(|violation| violation.invariant.id == *id)?;
        Some((found.at, Cause::Violation { id, title, what: found.what, site: file.to_owned() }))
    };
    let is_forbidden = |obligation, (at, cause): &(Time, Cause)| {
        !x.inner().allows(obligation, &Failure { cause: cause.clone(), at: *at, process: None }.to_string())
    };
    // Lost data weighs more than a hypothesis, and their reports show a crash too. The run itself fails for any other violation.
    let failure = violation(READ_BACK.info)
        .filter(|lost| is_forbidden(Obligation::Invariant, lost))
        .or_else(|| first.get().filter(|untrue| is_forbidden(Obligation::Hypothesis, untrue)).cloned())
        .or_else(|| violation(AS_PLANNED.info));
    if let Some((at, cause)) = failure {
        x.fail_at(at, cause);
    }
}

/// Declares the servers and the machines, and returns the former.
pub(super) fn system(sim: &mut Sim, definition: &Definition, file: &str) -> Vec<Servers> {
    sim.realism(match definition.realism {
        Some(Realism::Typical) | None => tumult_sim::Realism::Typical,
        Some(Realism::Adversarial) => tumult_sim::Realism::Adversarial,
    });
    sim.crash_first_start(definition.crash_first_start.unwrap_or(true));
    surprises::allow(sim, definition);
    sim.inner().executables.borrow_mut().inputs.push(file.into());
    let mut all = vec![];
    for (n, server) in definition.servers.iter().enumerate() {
        let declared = catch_unwind(AssertUnwindSafe(|| server.declare(sim))).unwrap_or_else(|panic| {
            // Other payloads end the run, or repeat it in a process of its own.
            let reason = panic.downcast::<String>().unwrap_or_else(|other| resume_unwind(other));
            sim.fail_at(Time::ZERO, Cause::Setup { message: format!("{file}: `servers[{n}]`: {reason}") })
        });
        for process in declared.processes() {
            sim.disk(process, definition.disks.config(definition.disk));
        }
        all.push(declared);
    }
    for machine in &definition.machines {
        // The machines of one entry start together, because the members of a cluster need each other to become ready.
        let earlier = sim.processes();
        for name in &machine.name.0 {
            let process = sim.process(name, server(machine, name));
            machine.upgrade.iter().for_each(|words| sim.new_release(process, command(machine, name, words)));
            sim.disk(process, definition.disks.config(machine.disk.or(definition.disk)));
            machine
                .clock_read
                .iter()
                .for_each(|it| sim.clock(process, tumult_sim::time::ClockConfig::default().read(it.0)));
            sim.start_after(process, earlier.clone());
            if machine.upgrade.as_ref() == Some(&machine.command) {
                let why = format!("the `upgrade` of {name} is the same as its `command`; name the new release");
                sim.inner().with_ledger(|ledger| ledger.miss(Obligation::Upgrade, &why, &|| why.clone()));
            }
        }
    }
    all
}

pub(super) fn planned_faults(sim: &Sim, definition: &Definition) -> Vec<Fault> {
    let planned = definition.faults.iter().map(|line| parse_fault(line).expect("the faults were checked"));
    planned.map(|fault| Fault::from_planned(&fault, |name| sim.process_named(name))).collect()
}

/// Draws the random faults of DURING. The simulation itself would draw them from the start of the run.
fn drawn_faults(sim: &Sim, definition: &Definition) -> Vec<Fault> {
    let Some(random) = &definition.random_faults else { return vec![] };
    let profile = random.profile(definition.clients().map(|(_, client)| &client.name));
    let names: Vec<&str> = definition.process_names().collect();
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

fn set_phases(x: &mut Experiment<'_>, definition: &Definition) {
    let phases = &definition.phases;
    let slowest = definition.clients().map(|(_, client)| client.every.0).max().expect("each check needs a client");
    x.warmup(phases.warmup.0.as_nanos().div_ceil(slowest.as_nanos()) as u32);
    x.baseline(phases.baseline.0).during(phases.during.0);
    if let Some(target) = phases.recovery_target {
        x.recovery_target(target.0);
    }
}

/// Returns the command of the machine `name`, with its preparation and its conditions of readiness.
fn server(machine: &Machine, name: &str) -> Command {
    let steps = machine.prepare.iter().map(|step| command(machine, name, step));
    let server = steps.fold(command(machine, name, &machine.command), Command::prepare);
    let Some(ready) = &machine.ready else { return server };
    let server = ready.port.into_iter().fold(server, Command::ready_on_port);
    let server = ready.output.iter().fold(server, Command::ready_on_output);
    let probe = ready.command.iter().map(|words| command(machine, name, words));
    let server = probe.fold(server, Command::ready_on_command);
    ready.within.iter().fold(server, |server, within| server.ready_within(within.0))
}

fn command(machine: &Machine, name: &str, words: &Words) -> Command {
    let values = Placeholders { machine: Some(name), number: None };
    let (program, arguments) = words.0.split_first().expect("a command has a program");
    let command = process::command(program)
        .args(arguments.iter().map(|word| values.fill(word)))
        .envs(machine.env.iter().map(|(name, value)| (name, values.fill(value))));
    let command = machine.user.iter().fold(command, Command::user);
    let command = machine.directory.iter().fold(command, Command::current_dir);
    let command = machine.files.iter().fold(command, |command, (simulated, real)| command.file(simulated, real));
    machine.read_only.iter().fold(command, Command::read_only)
}

/// Declares the process of a client, its probes and its invariant.
fn add_client(x: &mut Experiment<'_>, client: &'static Client, post: Duration, disk: DiskConfig) -> Observed<Results> {
    let (name, every) = (&client.name, client.every.0);
    let results = x.observe(name, Results::new(client));
    let (for_process, phases) = (results.clone(), x.phases());
    let program = process::program(move || client::run(client, &for_process, &phases, post)).shares_statics();
    let requests = client.setup.iter().chain([&client.request]).chain(&client.verify);
    let commands = requests.filter_map(|request| request.command.as_ref());
    let process = x.process(name, commands.fold(program, |program, command| program.executable(&command.0[0])));
    x.disk(process, disk);
    if client.verify.is_some() {
        x.at_end(READ_BACK, &results);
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
