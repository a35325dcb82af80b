//! One run of an ordinary test or program.

use std::collections::BTreeMap;
use std::path::PathBuf;

use tumult_base::Variation;
use tumult_base::judge::{Ledger, Obligation};
use tumult_runner::command::Request;
use tumult_runner::command::secrets::in_variable;
use tumult_runner::search::census::{SCANS, SIMULATED};
use tumult_runtime::runtime::harness::Harness;
use tumult_sim::fault::FaultKind;
use tumult_sim::process::{self, OrdinaryFault, OrdinaryMachine};
use tumult_sim::{Cause, Failure, Process, Sim};

use super::INSTEAD_OF_DOCKER;
use super::request::declaration;
use super::tools::{Tools, variables_of_shell};
use super::{cargo_config, variations};
use crate::experiment_file::test_servers::{TestServers, option_for};
use crate::plain_test;
use crate::programs::Needs;
use tumult_runtime::runtime::executables::DOCKER_PORT;
use tumult_scenario::sim::PlannedFaultInternals as _;
use tumult_scenario::sim::SimInternals as _;

/// The last line of a harness that has not found the test. It exits with 0.
const NO_TEST: &str = "test result: ok. 0 passed; 0 failed; 0 ignored; 0 measured;";

/// The machine of a request.
#[derive(Debug)]
pub(super) struct Machine {
    pub(super) ordinary: OrdinaryMachine,
    /// The real files that the program needs. A test has none.
    pub(super) needs: Needs,
    servers: Option<TestServers>,
    /// The real paths that can be read, but not changed.
    readable: Vec<PathBuf>,
    /// The folder [`SCANS`], if the command has created it.
    scans: Option<PathBuf>,
    /// The variables of the shell that the test does not get.
    pub(super) withheld: Vec<(String, String)>,
}

impl Machine {
    /// Masks the secrets of the machine and of a request, as far as the name of its test allows.
    pub(super) fn hide_secrets(&self, request: &Request) {
        let mut secrets = self.servers.as_ref().map_or_default(|it| it.secrets.clone());
        secrets.values.extend_from_slice(&request.secrets);
        secrets.values.extend(request.variables.iter().flat_map(|(name, value)| in_variable(name, value)));
        secrets.hide(declaration(request));
    }
}

/// Returns the machine of the request.
pub(super) fn machine(request: &Request, needs: Needs) -> Result<Machine, String> {
    let scans = std::env::var_os("TUMULT_OUT").map(|out| PathBuf::from(out).join(SCANS)).filter(|it| it.is_dir());
    let cargo = request.variables.iter().find(|(name, _)| name == "CARGO").filter(|_| request.is_test);
    let Tools { readable, variables } =
        cargo.map_or_default(|(_, path)| Tools::beside(path.as_ref(), &request.directory, scans.as_deref()));
    let faults: Result<Vec<OrdinaryFault>, _> = request.faults.iter().map(|name| name.parse()).collect();
    let servers =
        request.has_servers().then(|| TestServers::new(&request.servers, request.machine_name())).transpose()?;
    let addresses = servers.iter().flat_map(|it| it.variables.clone());
    // The order of the variables must not depend on their source.
    let configured = if request.is_test { cargo_config::variables() } else { vec![] };
    let variables: BTreeMap<_, _> =
        variables.into_iter().chain(configured).chain(addresses).chain(request.variables.iter().cloned()).collect();
    let withheld = variables_of_shell()
        .filter(|(name, _)| !variables.contains_key(name) && !name.starts_with("TUMULT_"))
        .collect();
    let machine = OrdinaryMachine::new()
        .current_dir(&request.directory)
        .envs(variables)
        .envs(request.is_test.then_some((SIMULATED, "1")))
        .faults(faults.map_err(|error| error.to_string())?);
    Ok(Machine {
        ordinary: request.folders.iter().fold(machine, OrdinaryMachine::folder),
        needs,
        servers,
        readable,
        scans,
        withheld,
    })
}

/// Returns the request of a run, if several share their servers.
fn selected(sim: &Sim) -> Option<Request> {
    sim.selected_test().map(|json| Request::parse(json).expect("the search has parsed it"))
}

/// Returns the command of a request with the variations of this run, and tells the run about its tests.
fn select(sim: &Sim, request: &Request, machine: &Machine) -> process::Command {
    let chosen = sim.variations();
    let mut command = if request.must_fail {
        process::command("/bin/sh").args(["-c", r#"! "$0""#]).arg(&request.program)
    } else {
        machine.needs.apply(process::command(&request.program)).args(&request.arguments)
    };
    let names = request.group.iter().map(|member| &member.name).chain(&request.earlier);
    let mut names: Vec<String> = names.filter(|name| chosen.contains(&variations::of_test(name))).cloned().collect();
    if request.is_group() {
        let threads = chosen.iter().find_map(|it| if let Variation::TestThreads(n) = it { Some(*n) } else { None });
        command = command.arg(format!("--test-threads={}", threads.unwrap_or(1)));
    }
    command = command.args(&names);
    names.extend((request.is_test && !request.is_group()).then(|| request.name_in_harness.clone()));
    let is_present = !names.is_empty() && (request.is_group() || !request.arguments.is_empty());
    sim.inner().executables.borrow_mut().harness = Harness { tests: names, is_present };
    command =
        command.envs(machine.withheld.iter().filter(|it| chosen.contains(&variations::of_variable(&it.0))).cloned());
    sim.inner().executables.borrow_mut().setup.may_instrument = request.may_instrument && !request.is_group();
    command = machine.readable.iter().fold(command, process::Command::read_only);
    request.user.iter().fold(command, process::Command::user)
}

/// Declares the servers and the program.
fn declare(sim: &mut Sim, request: &Request, machine: &'static Machine) -> Process {
    machine.servers.iter().for_each(|servers| servers.declare(sim));
    let process = sim.client(request.machine_name(), select(sim, request, machine));
    sim.select_test_with(Box::new(move |sim| {
        let request = selected(sim).expect("only such runs share their servers");
        sim.replace_client(process, select(sim, &request, machine));
    }));
    machine.servers.iter().for_each(|servers| servers.declare_checks_and_faults(sim));
    set_up(sim, process, request, &machine.ordinary);
    sim.apply_variations(process);
    sim.test_properties().command = (!request.is_test).then_some(process.0);
    plain_test::note_runner(sim, &request.program, &request.arguments, &request.ledger());
    sim.inner().executables.borrow_mut().setup.scans.clone_from(&machine.scans);
    if request.is_test {
        sim.protect_root_folder(process);
    }
    process
}

/// Gives a process the machine of a request.
pub(super) fn set_up(sim: &mut Sim, process: Process, request: &Request, machine: &OrdinaryMachine) {
    if !request.has_deployment() {
        sim.realism(tumult_sim::Realism::Typical);
    }
    request.clock_read.inspect(|cost| sim.clock(process, tumult_sim::time::ClockConfig::default().read(*cost)));
    sim.ordinary_machine(process, machine);
}

/// Allows only the `declared` problems and those of a request, whose deployment is checked during the run.
fn allow_for_deployment(sim: &Sim, declared: &Ledger, request: &Request) {
    if request.has_deployment() {
        let mut allowed = declared.clone();
        allowed.add(request.ledger());
        sim.inner().with_ledger(|ledger| ledger.replace_allowances(allowed));
    }
}

/// Runs the program with the seed of `sim`. The `first` request of this process applies unless the run has its own.
pub(super) fn run(sim: &mut Sim, first: &Request, machine: &'static Machine) {
    let starter = selected(sim);
    let process = declare(sim, starter.as_ref().unwrap_or(first), machine);
    let declared = sim.inner().with_ledger(|ledger| ledger.only_allowances());
    allow_for_deployment(sim, &declared, starter.as_ref().unwrap_or(first));
    sim.start();
    // After a snapshot, this may be the run of another test.
    let own = selected(sim);
    let request = own.as_ref().unwrap_or(first);
    allow_for_deployment(sim, &declared, request);
    sim.await_test(request.timeout);
    let failure_of_test = plain_test::record_failure(sim, &request.directory);
    // The checks of a request search need the allowances before the verdict does.
    if sim.fault_outcomes().iter().any(|it| it.fault.is_searched()) {
        sim.inner().with_ledger(|ledger| ledger.add(request.ledger().only_allowances()));
    }
    match machine.servers.as_ref().filter(|_| request.has_deployment()) {
        Some(deployment) => deployment.finish(sim),
        None => drop(sim.try_run()),
    }
    let cause = match sim.inner().failure() {
        Some(failure @ Failure { cause: Cause::NotReady { .. }, .. })
            if sim.fault_outcomes().iter().all(|it| it.injected_at.is_none()) =>
        {
            Some(Cause::Setup { message: failure.to_string() })
        }
        None if request.is_test && !request.arguments.is_empty() && !request.is_group() => missing_test(sim, process),
        _ => failure_of_test,
    };
    // The tests of verdicts crash the simulator with this.
    if cfg!(debug_assertions) && sim.inner().executables.borrow().last_line(process) == Some("TUMULT_TEST_CRASH") {
        std::process::abort();
    }
    if request.has_standard_harness() && !sim.inner().executables.borrow().incidents.has_test_result {
        let why = || "the process exited with 0 before the test had ended, so the rest of it did not run".to_owned();
        sim.inner().with_ledger(|ledger| ledger.miss(Obligation::Harness, "", &why));
    }
    sim.inner().with_ledger(|ledger| record_contacts(ledger, sim, request));
    if let Some(cause) = cause {
        sim.fail_at(sim.now(), cause);
    }
}

/// Records servers that a run has missed or ignored, and faults that it cannot have noticed.
fn record_contacts(ledger: &mut Ledger, sim: &Sim, request: &Request) {
    let executables = sim.inner().executables.borrow();
    for option in executables.tested.unserved_ports.iter().filter_map(|port| option_for(*port)) {
        let why =
            || format!("it passes although a server that it tried is absent, so it may skip its work; add `{option}`");
        ledger.miss(Obligation::Connection, &option, &why);
    }
    // Some libraries only look whether Docker exists, so this is a note. A test that has used a server has done its work,
    // but a command may run many tests.
    let has_worked = request.is_test && !executables.tested.contacts.is_empty();
    if executables.tested.unserved_ports.contains(&DOCKER_PORT) && !has_worked {
        let why =
            || format!("it passes although it has not found Docker, so it may skip its work; {INSTEAD_OF_DOCKER}");
        ledger.miss(Obligation::Omissions, "the work that needs Docker", &why);
    }
    let contacts = &executables.tested.contacts;
    if !contacts.is_empty() {
        ledger.meet(Obligation::Contacts, "", 1);
    }
    // Most suites also have tests that need no server, so the command judges all of them together.
    if request.has_servers() && !request.is_test {
        let why = || "the program never connected to a server; check the variable or the address that it uses".into();
        ledger.record(Obligation::Check, "--server", !contacts.is_empty(), &why);
    }
    for outcome in sim.fault_outcomes() {
        let Some(end) = outcome.healed_at else { continue };
        for (first, last) in
            outcome.fault.what.processes().into_iter().filter_map(|name| contacts.get(&sim.process_named(name)))
        {
            let why = || {
                format!("`{}` was over before the first connection, at {first}; let it come later", outcome.fault.what)
            };
            ledger.record(Obligation::FaultGroup, "connections", *first < end, &why);
            if matches!(outcome.fault.what.kind(), FaultKind::Kill | FaultKind::PowerLoss | FaultKind::Restart) {
                let why = || format!("nothing connected again after `{}`; let it come earlier", outcome.fault.what);
                ledger.record(Obligation::FaultGroup, "reconnections", Some(*last) >= outcome.injected_at, &why);
            }
        }
    }
}

fn missing_test(sim: &Sim, process: Process) -> Option<Cause> {
    let is_missing = sim.inner().executables.borrow().last_line(process)?.starts_with(NO_TEST);
    is_missing.then(|| Cause::Undecided { what: "the harness lists this test, but has not run it".into() })
}
