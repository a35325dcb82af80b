//! Declares the servers and the machines of a definition.

use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

use tumult_base::judge::Obligation;
use tumult_kernel::process::Release;
use tumult_scenario::process::ContainerInternals as _;
use tumult_scenario::sim::SimInternals as _;
use tumult_servers::Servers;
use tumult_sim::process::{self, Command};
use tumult_sim::{Cause, Fault, Process, Sim, SimConfig, Time};

use super::check::parse_fault;
use super::definition::{Definition, Machine};
use super::deploy::{self, Strategy};
use super::placeholders::Placeholders;
use super::settings::Realism;
use super::values::Words;
use super::{compose, databases, restart, surprises};

/// Declares the servers and the machines, and returns the former.
pub(super) fn declare(sim: &mut Sim, definition: &Definition, file: &str) -> Vec<Option<Servers>> {
    sim.realism(match definition.realism {
        Some(Realism::Typical) | None => tumult_sim::Realism::Typical,
        Some(Realism::Adversarial) => tumult_sim::Realism::Adversarial,
    });
    sim.crash_first_start(definition.crash_first_start.unwrap_or(true));
    sim.test_properties().has_no_checks = !definition.has_checks();
    if definition.deploy.strategy == Strategy::Recreate {
        sim.recreate_on_deploy();
    }
    surprises::allow(sim, definition);
    sim.inner().executables.borrow_mut().file_use.inputs.push(file.into());
    sim.inner().executables.borrow_mut().setup.tests_only_executables = true;
    let mut all = vec![];
    for (n, server) in definition.servers.iter().enumerate() {
        let declared = catch_unwind(AssertUnwindSafe(|| server.declare(sim))).unwrap_or_else(|panic| {
            // Other payloads end the run, or repeat it in a process of its own.
            let reason = panic.downcast::<String>().unwrap_or_else(|other| resume_unwind(other));
            sim.fail_at(Time::ZERO, Cause::Setup { message: format!("{file}: `servers[{n}]`: {reason}") })
        });
        let processes: Vec<Process> = server.machine_names().iter().map(|name| sim.process_named(name)).collect();
        for process in &processes {
            sim.disk(*process, definition.disks.config(definition.disk));
        }
        server.port.inspect(|port| publish(sim, port.get(), (processes[0], server.kind.port())));
        sim.audit_state().dependencies.extend(processes);
        all.push(declared);
    }
    definition.servers.iter().for_each(|server| deploy::declare_migration(sim, server));
    let presets = sim.processes();
    for machine in &definition.machines {
        // The machines of one entry start together, because the members of a cluster need each other to become ready.
        let earlier = sim.processes();
        for name in &machine.name.0 {
            let server = server(machine, name);
            let process = sim.process(name, server.clone());
            if let Some(words) = machine.new_command() {
                sim.new_release(process, command(machine, name, words, Release::New));
            }
            sim.disk(process, definition.disks.config(machine.disk.or(definition.disk)));
            machine
                .clock_read
                .iter()
                .for_each(|it| sim.clock(process, tumult_sim::time::ClockConfig::default().read(it.0)));
            sim.data_on_disk(process, crate::sqlite::read_disk);
            handle_exits(sim, process, machine);
            sim.start_after(process, if machine.service.is_some() { presets.clone() } else { earlier.clone() });
            if !machine.awaited_ports.is_empty() {
                sim.ready_on_any_port(process, machine.awaited_ports.clone());
            }
            if machine.may_stay_unready {
                sim.make_readiness_optional(process);
            }
            if let Some(limit) = machine.ready.as_ref().and_then(|ready| ready.attempt_limit) {
                sim.limit_probes(process, limit.0);
            }
            if reuses_first_start(definition, machine) {
                sim.reuse_first_start(
                    process,
                    &server,
                    machine.ready.as_ref().and_then(|ready| Some(ready.unhealthy_after?.0)),
                );
            }
            let has_other_image = machine.upgrade_image.is_some() && machine.upgrade_image != machine.image;
            if machine.new_command() == Some(&machine.command) && machine.new_files.is_none() && !has_other_image {
                let why = format!("the `upgrade` of {name} is the same as its `command`; name the new release");
                sim.inner().with_ledger(|ledger| ledger.miss(Obligation::Upgrade, &why, &|| why.clone()));
            }
        }
        machine.login.iter().for_each(|login| login.database().declare(sim, sim.process_named(&login.host)));
    }
    compose::connect(sim, definition);
    definition.focus.0.iter().for_each(|part| sim.focus(part));
    definition.spare.0.iter().for_each(|name| sim.spare(sim.process_named(name)));
    all
}

/// Returns whether the database of a machine is initialised in a preparation, where it is alone and has no crash points.
fn reuses_first_start(definition: &Definition, machine: &Machine) -> bool {
    let has_dependencies = machine.service.as_ref().is_some_and(compose::Service::has_dependencies);
    let is_searched = definition.crash_states.is_some() && definition.crash_first_start != Some(false);
    databases::initialises_itself(machine) && machine.reuse_first_start.unwrap_or(!has_dependencies && !is_searched)
}

/// Applies the keys that concern all processes, once these are declared.
pub(super) fn connect(sim: &mut Sim, definition: &Definition) {
    definition.links.iter().for_each(|link| link.apply(sim));
    let Some(date) = definition.start_date else { return };
    for process in sim.processes() {
        let mut world = sim.inner().world.borrow_mut();
        // A reference run can have a later epoch, which must move this date too.
        let ahead_ns = date.0.0 - SimConfig::default().epoch_ns;
        world.processes.get_mut(process).clock.step(ahead_ns);
    }
}

/// Lets a port of each machine's loopback lead to a port of a server.
pub(super) fn publish(sim: &Sim, port: u16, server: (Process, u16)) {
    sim.inner().world.borrow_mut().net.published.get_or_insert(port, server);
}

fn handle_exits(sim: &mut Sim, process: Process, machine: &Machine) {
    sim.inner().world.borrow_mut().processes.get_mut(process).restart_policy = restart::policy(machine);
    if let Some(signal) = &machine.stop_signal {
        sim.inner().world.borrow_mut().processes.get_mut(process).stop_signal = signal.0.0;
    }
    machine.stop_grace_period.iter().for_each(|grace| sim.stop_grace_period(process, grace.0));
    if machine.one_off {
        sim.ready_on_finish(process);
    }
}

pub(super) fn planned_faults(sim: &Sim, definition: &Definition) -> Vec<Fault> {
    let planned = definition.faults.iter().map(|line| parse_fault(line).expect("the faults were checked"));
    planned.map(|fault| Fault::from_planned(&fault, |name| sim.process_named(name))).collect()
}

/// Returns the command of the machine `name`, with its preparation and its conditions of readiness.
fn server(machine: &Machine, name: &str) -> Command {
    let steps = machine.prepare.iter().map(|step| command(machine, name, step, Release::Old));
    let server = steps.fold(command(machine, name, &machine.command, Release::Old), Command::prepare);
    let Some(ready) = &machine.ready else { return server };
    let server = ready.port.into_iter().fold(server, Command::ready_on_port);
    let server = ready.output.iter().fold(server, Command::ready_on_output);
    // A probe gets the image of its machine by itself.
    let probe =
        ready.command.iter().map(|words| with_settings(program(machine, name, words), machine, name, Release::Old));
    let server = probe.fold(server, Command::ready_on_command);
    ready.within.iter().fold(server, |server, within| server.ready_within(within.0))
}

fn command(machine: &Machine, name: &str, words: &Words, release: Release) -> Command {
    let new_image = machine.upgrade_image.as_ref().filter(|_| release == Release::New);
    let Some(image) = new_image.or(machine.image.as_ref()) else {
        return with_settings(program(machine, name, words), machine, name, release);
    };
    let command = process::image(image).args(filled(name, &words.0));
    let command = machine.entrypoint.iter().fold(command, |command, words| command.entrypoint(filled(name, &words.0)));
    let command = if machine.init == Some(true) { command.init() } else { command };
    let command = machine.service.iter().flat_map(|service| service.mounts.clone()).fold(command, Command::mount);
    let command = machine.stop_signal.iter().fold(command, |command, signal| command.stop_signal(signal.0.0));
    with_settings(command, machine, name, release)
}

fn program(machine: &Machine, name: &str, words: &Words) -> Command {
    let (program, arguments) = words.0.split_first().expect("a command has a program");
    let needs = machine.needs.get(program).cloned().unwrap_or_default();
    needs.apply(process::command(program)).args(filled(name, arguments))
}

/// Puts the `name` of a machine into texts.
fn filled<'a>(name: &str, texts: impl IntoIterator<Item = &'a String>) -> Vec<String> {
    let values = Placeholders { machine: Some(name), ..Placeholders::default() };
    texts.into_iter().map(|text| values.fill(text)).collect()
}

fn with_settings(command: Command, machine: &Machine, name: &str, release: Release) -> Command {
    let new = machine.new_files.as_ref().filter(|_| release == Release::New);
    let (files, read_only) = new.map_or((&machine.files, &machine.read_only), |new| (&new.files, &new.read_only));
    let command = command.envs(machine.env.keys().zip(filled(name, machine.env.values())));
    let command = machine.user.iter().fold(command, Command::user);
    let command = machine.directory.iter().fold(command, Command::current_dir);
    let command = files.iter().fold(command, |command, (simulated, real)| command.file(simulated, real));
    read_only.iter().fold(command, Command::read_only)
}
