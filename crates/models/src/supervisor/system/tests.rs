//! Tests of the system: boot, watchdog, access lists, and the incident record.

use std::time::Duration;

use tumult_sim::net::Mailbox;
use tumult_sim::net::rpc::Client;
use tumult_sim::time::sleep;
use tumult_sim::{Fault, Sim};

use super::messages::{BUS, Event, Fired, Message, READER, RECORD};
use super::*;

const SECOND: Duration = Duration::from_secs(1);

/// Runs the system for this time.
fn run(sim: &mut Sim, time: Duration) {
    sim.client("clock", move || sleep(time));
    sim.run();
}

#[tumult_sim::test(seeds = 10)]
fn all_kernels_boot_and_send_heartbeats(sim: &mut Sim) {
    let system = Supervisor::new(Policy::FIXED).install_in(sim);
    run(sim, 60 * SECOND);
    let status = system.seen.status.get();
    assert_eq!((status.system, status.restarts()), (SystemState::Running, 0));
    assert!(system.seen.heard(12 * SECOND) > 0.99 && system.seen.violations.get() == 0);
}

#[tumult_sim::test(seeds = 10)]
fn killed_kernel_is_restarted_with_a_complete_record(sim: &mut Sim) {
    let system = Supervisor::new(Policy::FIXED).install_in(sim);
    for kernel in [Kernel::MessageBus, Kernel::SelfHealing, Kernel::CodingAgent] {
        sim.fault(Fault::kill(system.kernel(kernel)).at(10 * SECOND).lasting(SECOND));
    }
    run(sim, 60 * SECOND);
    assert_eq!(system.seen.status.get().system, SystemState::Running);
    let record = system.seen.record.get();
    assert_eq!(record.incidents().len(), 3, "{record:?}");
    for incident in record.incidents() {
        assert!(incident.is_complete() && incident.playbook().is_some(), "{incident:?}");
    }
}

#[test]
fn legacy_watchdog_restarts_live_kernels_until_it_gives_up_and_ignores_failed_ones() {
    let mut sim = Sim::new(1);
    let system = Supervisor::new(Policy::LEGACY).limit(86_400 * SECOND).install_in(&mut sim);
    sim.fault(Fault::kill(system.kernel(Kernel::Sandbox)).at(10 * SECOND).lasting(SECOND));
    sim.client("clock", || sleep(400 * SECOND));
    let failure = sim.try_run().expect_err("the record names no playbook").to_string();
    assert!(failure.contains("INV_213"), "{failure}");
    let status = system.seen.status.get();
    assert_eq!(status.state(Kernel::Sandbox), KernelState::Failed);
    assert_eq!(status.restarts(), 19 * Policy::LEGACY.max_restarts);
    assert!(system.seen.violations.get() > 0, "the access list refuses the control plane");
}

/// A process outside of the system, such as a fault injector, publishes events and reports a safeguard.
#[tumult_sim::test(seeds = 10)]
fn fault_injector_cannot_write_to_the_incident_record(sim: &mut Sim) {
    let system = Supervisor::new(Policy::FIXED).install_in(sim);
    let injector = sim.client("injector", || async {
        sleep(10 * SECOND).await;
        let record = Client::<Fired, bool>::connect((topic::CONTROL, RECORD)).await.unwrap();
        let fired = Fired { safeguard: Safeguard::KernelWatchdog, subject: "forged".to_owned() };
        let accepted = record.call(&fired, SECOND).await.unwrap();
        let mailbox = Mailbox::bind(0).await.unwrap();
        let heartbeat = Message::Deliver(Member::Kernel(Kernel::Sandbox), Event::Heartbeat);
        mailbox.send((topic::CONTROL, READER), &heartbeat).unwrap();
        for _ in 0..3 {
            mailbox
                .send((Kernel::MessageBus.name(), BUS), &Message::Publish(Topic::Health, Event::HealthRequest))
                .unwrap();
            sleep(10 * SECOND).await;
        }
        accepted
    });
    assert_eq!(sim.run().output::<bool>(injector), Some(&false));
    let record = system.seen.record.get();
    assert_eq!((record.refused(), system.seen.violations.get()), (1, 3));
    // The system itself has recorded the violation, once, and has blocked the sender.
    let [incident] = record.incidents() else { panic!("{record:?}") };
    assert_eq!(
        (incident.safeguard(), incident.playbook()),
        (Safeguard::AclViolationMonitor, Some(Playbook::AclViolationFix))
    );
    assert!(incident.is_complete() && incident.subject() != "forged", "{incident:?}");
}

#[test]
fn operators_pause_resume_and_stop_kernels() {
    let mut sim = Sim::new(1);
    let system = Supervisor::new(Policy::FIXED).install_in(&mut sim);
    let status = system.seen.status.clone();
    sim.client("operator", move || {
        let status = status.clone();
        async move {
            sleep(10 * SECOND).await;
            let operator = Operator::connect().await.unwrap();
            assert!(operator.ask(&OperatorRequest::Pause(Kernel::Sandbox), SECOND).await);
            sleep(60 * SECOND).await;
            assert_eq!((status.get().state(Kernel::Sandbox), status.get().restarts()), (KernelState::Paused, 0));
            assert!(operator.ask(&OperatorRequest::Resume(Kernel::Sandbox), SECOND).await);
            assert_eq!(status.get().system, SystemState::Running);
            assert!(operator.ask(&OperatorRequest::Stop, 10 * SECOND).await);
            sleep(60 * SECOND).await;
            assert_eq!((status.get().system, status.get().restarts()), (SystemState::Stopped, 0));
        }
    });
    sim.run();
}
