//! Records the declarations of a file that cannot have their intended effect.

use tumult_base::judge::{Ledger, Obligation};
use tumult_scenario::fault::{Plan, What};
use tumult_scenario::sim::SimInternals as _;
use tumult_sim::Sim;
use tumult_sim::journal::Outcome;

use super::check::parse_fault;
use super::definition::{Definition, When};
use super::random_faults::RandomFaults;
use crate::plain_test;

/// Makes the records of a run that has ended. `orphans` describes the pins in the folder whose experiment is gone.
pub(super) fn record(sim: &Sim, definition: &Definition, orphans: &[String]) {
    sim.inner().with_ledger(|ledger| {
        record_claims(ledger, definition);
        record_faults_of_clients(ledger, definition);
        record_disk_model(ledger, definition, sim.plan());
        record_long_outage(ledger, definition, sim);
        record_runners(ledger, definition, sim);
        if let Some(revision) = definition.deploy.from.as_ref().filter(|_| !definition.deploy.is_tested) {
            ledger.meet(
                Obligation::Omissions,
                &format!("the deploy from `{revision}`, which needs `--focus deploy`"),
                1,
            );
        }
        for text in orphans {
            ledger.miss(Obligation::Pin, text, &|| text.clone());
        }
    });
}

/// Records faults without a later check, and an estimate of their impact without faults.
fn record_claims(ledger: &mut Ledger, definition: &Definition) {
    let has_faults = !definition.faults.is_empty()
        || definition.random_faults.is_some()
        || definition.crash_states.is_some()
        || definition.directed_search().is_some();
    let is_checked = definition.checks_data()
        || definition.has_built_in_checks()
        || definition.hypotheses.iter().flat_map(|it| &it.when).any(|when| !matches!(when, When::Before));
    if has_faults && !is_checked {
        ledger.miss(Obligation::Check, "", &|| {
            "nothing is checked after the faults begin; add `during` or `after` to the `when` of a hypothesis".into()
        });
    }
    if !has_faults && definition.estimate.as_ref().is_some_and(|it| it.expected_outcome != Outcome::NoImpact) {
        ledger.miss(Obligation::FaultGroup, "estimate", &|| {
            "the estimate expects an impact, but the file has no `faults`".into()
        });
    }
}

/// Records a file whose faults only end its own clients, which leaves the system alone.
fn record_faults_of_clients(ledger: &mut Ledger, definition: &Definition) {
    let ends_client = |line: &String| {
        matches!(parse_fault(line).expect("the faults were checked").what, What::Kill(name) | What::PowerLoss(name)
            if definition.clients().any(|(_, client)| client.name == name))
    };
    if definition.random_faults.is_none() && !definition.faults.is_empty() && definition.faults.iter().all(ends_client)
    {
        ledger.miss(Obligation::FaultGroup, "", &|| {
            "the faults only stop the experiment's own clients; name a machine or a server".into()
        });
    }
}

/// Records whether the power is cut, if the file chooses what a disk loses then.
fn record_disk_model(ledger: &mut Ledger, definition: &Definition, plan: &Plan) {
    if definition.disk.is_some() || definition.machines.iter().any(|machine| machine.disk.is_some()) {
        let cuts_power = plan.iter().any(|it| matches!(it.what, What::PowerLoss(..) | What::PowerCycle(..)));
        ledger.record(Obligation::FaultGroup, "disk", cuts_power, &|| {
            "`disk` applies only to a `power-loss`, which no seed had; a `kill` keeps all written data".into()
        });
    }
}

fn record_long_outage(ledger: &mut Ledger, definition: &Definition, sim: &Sim) {
    if let Some(shortest) = definition.random_faults.as_ref().and_then(RandomFaults::shortest_outage) {
        let has_occurred = sim.fault_outcomes().iter().any(|it| it.is_met() && it.fault.lasts >= Some(shortest));
        ledger.record(Obligation::FaultGroup, "long_outage", has_occurred, &|| {
            "no seed had a long outage; run more seeds, and let `kinds` have a fault with a duration".into()
        });
    }
}

/// Records whether each machine that runs a test has ended. The run does not wait for machines.
fn record_runners(ledger: &mut Ledger, definition: &Definition, sim: &Sim) {
    for machine in &definition.machines {
        let command = machine.command.0.split_first();
        let is_runner = command.is_some_and(|(program, arguments)| plain_test::is_runner(program.as_ref(), arguments));
        for name in &machine.name.0 {
            let process = sim.process_named(name);
            if is_runner || plain_test::has_running_runner(sim, process) {
                ledger.record(Obligation::Check, &format!("machine {name}"), !sim.is_running(process), &|| {
                    format!(
                        "the run ends before the machine {name}, so its result is lost; declare it in the table `test`"
                    )
                });
            }
        }
    }
}
