//! Former names, and names that users of other frameworks try first. Each works, and its deprecation hint shows the name
//! to use.

use std::time::Duration;

use super::{Process, Sim};
use crate::fault::{Condition, Fault};
use crate::process::{ProcessFunction, error_of_any};

impl Sim {
    #[doc(hidden)]
    #[deprecated(note = "use `client`")]
    #[track_caller]
    pub fn primary<T: 'static>(&mut self, name: &str, function: impl ProcessFunction<T>) -> Process {
        self.declare(name, true, function, error_of_any)
    }

    #[doc(hidden)]
    #[deprecated(note = "use `process`: it declares a server, which a fault can restart")]
    #[track_caller]
    pub fn host<T: 'static>(&mut self, name: &str, function: impl ProcessFunction<T>) -> Process {
        self.declare(name, false, function, error_of_any)
    }

    #[doc(hidden)]
    #[deprecated(note = "use `process_named`, which names the known processes if there is no such process")]
    pub fn named(&self, name: &str) -> Option<Process> {
        self.run.world.borrow().processes.named(name)
    }

    #[doc(hidden)]
    #[deprecated(note = "use `sim.fault(fault.at(time))`")]
    #[track_caller]
    pub fn at(&mut self, after_start: Duration, fault: Fault) {
        refuse_second_time(&fault);
        self.fault(fault.at(after_start));
    }

    #[doc(hidden)]
    #[deprecated(note = "use `sim.fault(fault.on(condition))`")]
    #[track_caller]
    pub fn on(&mut self, condition: Condition, fault: Fault) {
        refuse_second_time(&fault);
        self.fault(fault.on(condition));
    }

    #[doc(hidden)]
    #[deprecated(note = "use `Fault::partition_zones(&sim, groups)`")]
    #[track_caller]
    pub fn partition_zones(&self, groups: &[&[&str]]) -> Fault {
        Fault::partition_zones(self, groups)
    }

    #[doc(hidden)]
    #[deprecated(note = "use `Fault::isolate_zone(&sim, zone)`")]
    #[track_caller]
    pub fn isolate_zone(&self, zone: &str) -> Fault {
        Fault::isolate_zone(self, zone)
    }
}

#[track_caller]
fn refuse_second_time(fault: &Fault) {
    assert!(!fault.is_timed(), "the fault already has a time or a condition: pass it to `sim.fault(…)`, which uses it");
}

impl Fault {
    #[doc(hidden)]
    #[deprecated(note = "use `Fault::kill`, after which completed writes remain, or `Fault::power_loss`, which loses \
                         unsynced data")]
    pub fn crash(process: Process) -> Self {
        Self::kill(process)
    }
}

#[cfg(test)]
#[allow(deprecated, reason = "these tests show that the former names work")]
mod tests {
    use super::*;

    #[test]
    fn former_names_do_what_the_current_ones_do() {
        let mut sim = Sim::new(1);
        let server = sim.host("server", || async { std::future::pending::<()>().await });
        let client = sim.primary("client", || async { tumult_runtime::time::sleep(Duration::from_secs(3)).await });
        assert_eq!((sim.named("client"), sim.named("nobody")), (Some(client), None));
        sim.at(Duration::from_secs(1), Fault::crash(server));
        sim.on(Condition::point("never"), Fault::crash(client));
        sim.run();
        assert_eq!(sim.plan().to_string(), "f1 at 1.000s kill server\nf2 on point never #1 kill client\n");
    }

    #[test]
    #[should_panic(expected = "the fault already has a time")]
    fn fault_with_two_times_is_rejected() {
        let mut sim = Sim::new(1);
        let server = sim.process("server", || async {});
        sim.at(Duration::from_secs(1), Fault::kill(server).at(Duration::from_secs(2)));
    }
}
