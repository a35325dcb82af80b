//! Tests of upgrades and rollbacks with native processes, and of drawn rolling upgrades.

use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::Duration;

use super::lab::Log;
use crate::fault::{Budget, Fault, FaultKind, OldPrimary, Profile, RollingUpgrade, Rollout};
use crate::process;
use crate::sim::{Process, Sim};
use tumult_base::{Key, Seed};
use tumult_runtime::{disk, runtime};

const SECOND: Duration = Duration::from_secs(1);
const NODES: [&str; 3] = ["a", "b", "c"];

/// Declares a process whose releases log their starts with the file that they find, and their requested ends.
fn node(sim: &mut Sim, name: &'static str, log: &Log) -> Process {
    let release = |release: &'static str| {
        let log = Rc::clone(log);
        async move || {
            let second = || runtime::with(|world| world.now()).since_start().as_secs();
            let found = String::from_utf8(disk::read("/file").await.unwrap_or_default()).unwrap();
            log.borrow_mut().push(format!("{} {name} {release} finds [{found}]", second()));
            disk::write("/file", release.as_bytes()).await.unwrap();
            process::shutdown_requested().await;
            log.borrow_mut().push(format!("{} {name} {release} exits", second()));
        }
    };
    let process = sim.process(name, release("old"));
    sim.new_release(process, release("new"));
    process
}

/// Runs one node with these faults, and returns its log after the first start, and the reasons of skipped faults.
fn run(faults: impl Fn(Process) -> Vec<Fault>) -> Vec<String> {
    let (mut sim, log) = (Sim::new(1), Log::default());
    let a = node(&mut sim, "a", &log);
    for fault in faults(a) {
        sim.fault(fault);
    }
    sim.run();
    log.take().into_iter().skip(1).chain(sim.fault_outcomes().into_iter().filter_map(|o| o.skipped)).collect()
}

#[test]
fn upgrade_replaces_the_function_and_keeps_the_disk() {
    let log = run(|a| vec![Fault::upgrade(a).at(SECOND), Fault::restart(a).at(2 * SECOND)]);
    assert_eq!(log, ["1 a new finds [old]", "2 a new finds [new]"]);
    let log = run(|a| vec![Fault::upgrade(a).at(SECOND).lasting(2 * SECOND)]);
    assert_eq!(log, ["1 a old exits", "3 a new finds [old]"]);
}

/// Deploys to two nodes, and returns their log after the first starts, without the times and the files.
fn deploy(rollout: Rollout, declare: impl Fn(&mut Sim, [Process; 2])) -> Vec<String> {
    let (mut sim, log) = (Sim::new(1), Log::default());
    let nodes = ["a", "b"].map(|name| node(&mut sim, name, &log));
    sim.fault(Fault::deploy(nodes, rollout).at(SECOND));
    declare(&mut sim, nodes);
    sim.run();
    log.take().iter().skip(2).map(|line| line.split(' ').skip(1).take(3).collect::<Vec<_>>().join(" ")).collect()
}

#[test]
fn deploy_replaces_one_process_after_the_other_and_rolls_back_in_reverse() {
    let forward = ["a old exits", "a new finds", "b old exits", "b new finds"];
    let back = ["b new exits", "b old finds", "a new exits", "a old finds"];
    assert_eq!(deploy(Rollout::Forward, |_, _| ()), forward);
    assert_eq!(deploy(Rollout::AndAgain, |_, _| ()), [forward, back, forward].concat());
    let recreated = deploy(Rollout::Forward, |sim, _| sim.recreate_on_deploy());
    assert!(recreated[..2].iter().all(|line| line.ends_with("old exits")), "{recreated:?}");
    assert_eq!(recreated[2..], ["a new finds", "b new finds"]);
}

#[test]
fn deploy_halts_while_one_of_its_processes_is_down() {
    let log = deploy(Rollout::Forward, |sim, [a, _]| sim.fault(Fault::kill(a).at(2 * SECOND).lasting(60 * SECOND)));
    assert_eq!(log, ["a old exits", "a new finds", "a new finds"]);
}

#[test]
fn failover_of_a_process_without_a_standby_is_skipped() {
    let log = run(|a| vec![Fault::failover(a, OldPrimary::Silent).at(SECOND)]);
    assert!(matches!(&log[..], [why] if why.contains("with a standby")), "{log:?}");
}

#[test]
fn shutdown_of_all_processes_also_asks_a_process_without_children() {
    let log = run(|a| vec![Fault::shutdown_all(a, SECOND).at(SECOND).lasting(2 * SECOND)]);
    assert_eq!(log, ["1 a old exits", "3 a old finds [old]"]);
}

#[test]
fn rollback_starts_the_old_function_on_the_new_files() {
    let log = run(|a| vec![Fault::upgrade(a).at(SECOND), Fault::rollback(a).at(2 * SECOND)]);
    assert_eq!(log, ["1 a new finds [old]", "2 a old finds [new]"]);
}

#[test]
fn release_that_is_installed_already_restarts_nothing() {
    assert_eq!(run(|a| vec![Fault::rollback(a).at(SECOND)]), ["a has this release already"]);
    let log = run(|a| vec![Fault::upgrade(a).at(SECOND), Fault::upgrade(a).at(2 * SECOND)]);
    assert_eq!(log, ["1 a new finds [old]", "a has this release already"]);
}

#[test]
fn end_of_an_upgrade_spares_an_incarnation_that_another_fault_has_started() {
    let log = run(|a| vec![Fault::upgrade(a).at(SECOND).lasting(3 * SECOND), Fault::restart(a).at(2 * SECOND)]);
    assert_eq!(log, ["1 a old exits", "2 a new finds [old]"]);
}

#[test]
fn upgrade_without_a_new_release_is_refused() {
    let mut sim = Sim::new(1);
    let a = sim.process("a", || async {});
    sim.fault(Fault::upgrade(a));
    assert!(sim.try_run().unwrap_err().to_string().contains("`a` has one release; call `sim.new_release`"));
}

#[test]
fn rolling_upgrade_takes_one_process_after_the_other_and_back() {
    let (mut sim, log) = (Sim::new(1), Log::default());
    let nodes = ["a", "b"].map(|name| node(&mut sim, name, &log));
    sim.rolling_upgrade(RollingUpgrade::new(nodes).with_rollback());
    sim.run();
    let starts: Vec<String> = log.take().into_iter().skip(2).filter(|line| line.contains("finds")).collect();
    assert_eq!(starts, ["6 a new finds [old]", "11 b new finds [old]", "16 b old finds [new]", "21 a old finds [new]"]);
}

#[test]
fn single_upgrades_are_drawn_only_for_processes_with_a_new_release() {
    let (mut sim, log) = (Sim::new(1), Log::default());
    node(&mut sim, "a", &log);
    sim.process("other", || async {});
    sim.draw_faults(Profile::none().weight(FaultKind::Upgrade, 1).weight(FaultKind::Rollback, 1), 500 * SECOND);
    sim.run();
    assert!(log.borrow().iter().any(|line| line.ends_with("a old finds [new]")));
}

#[test]
fn drawn_rolling_upgrades_vary_and_keep_the_budget_with_the_other_faults() {
    let budget = Budget::new().max_dead(1).quorum(NODES);
    let profile = Profile::default().every(SECOND).budget(budget.clone());
    let orders = |profile: Profile| -> BTreeSet<Vec<String>> {
        let order = |seed| {
            let plan = profile.draw(&Key::root(Seed(seed)), &NODES, 30 * SECOND).unwrap();
            budget.check(&plan, &NODES).unwrap();
            assert!(plan.iter().any(|fault| !fault.what.kind().changes_release()), "{plan}");
            plan.iter().filter(|fault| fault.what.kind().changes_release()).map(|f| f.what.to_string()).collect()
        };
        (0..60).map(order).collect()
    };
    let forward = orders(profile.clone().rolling_upgrade(NODES));
    assert!(forward.len() == 6 && forward.iter().all(|order| order.len() == 3), "{forward:?}");
    let lens: BTreeSet<usize> = orders(profile.rolling_upgrade_with_rollback(NODES)).iter().map(Vec::len).collect();
    assert_eq!(lens, [2, 3, 4, 6].into());
}

#[test]
fn drawn_rolling_upgrade_of_an_unknown_process_or_beyond_the_budget_is_refused() {
    let error = |profile: Profile| profile.draw(&Key::root(Seed(1)), &NODES, SECOND).unwrap_err().to_string();
    assert!(error(Profile::none().rolling_upgrade(["ghost"])).contains("`ghost`: unknown process; expected one of a"));
    assert!(error(Profile::none().budget(Budget::new().max_dead(0)).rolling_upgrade(NODES)).contains("allows 0"));
}

#[test]
fn faults_of_children_do_not_hit_a_process_without_any() {
    let signal = |a| Fault::signal_child(a, "", crate::fault::Signal::Terminate).at(SECOND);
    assert_eq!(run(|a| vec![Fault::kill_child(a, "").at(SECOND), signal(a)]), ["a has no child"; 2]);
}
