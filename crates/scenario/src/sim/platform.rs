//! Methods of [`Sim`] that describe the platform of its machines: how it stops them, and how it deploys.

use std::rc::Rc;
use std::time::Duration;

use super::{Process, Sim};
use crate::audit::Machine;
use tumult_base::{Signal, VecMap};

impl Sim {
    /// Sets the signal with which a shutdown and a deploy ask `process` to exit. Default: that of its image, or `SIGTERM`.
    pub fn stop_signal(&mut self, process: Process, signal: Signal) {
        self.run.world.borrow_mut().processes.get_mut(process).stop_signal = signal.number();
    }

    /// Sets the time after which a deploy, and a shutdown of the search `auto`, kill `process`. Default: 10 s.
    pub fn stop_grace_period(&mut self, process: Process, grace: Duration) {
        self.hooks.platform.borrow_mut().graces.insert(process, grace);
    }

    /// Lets each [deploy](crate::fault::Fault::deploy) stop all of its processes before it starts any, so that two releases
    /// never run together.
    pub fn recreate_on_deploy(&mut self) {
        self.hooks.platform.borrow_mut().recreates = true;
    }

    /// Gives the operations what they need of the declarations, once these are complete.
    pub(super) fn prepare_operations(&self) {
        let mut platform = self.hooks.platform.borrow_mut();
        platform.clients = self.audit.clients.as_ref().map(Rc::downgrade);
        platform.extras.outputs = Rc::clone(&self.extras.outputs);
    }

    /// Returns whether a deploy or a failover is under way. The time for faults lasts until it has ended.
    pub(crate) fn is_operating(&self) -> bool {
        self.hooks.injector.borrow().is_operating()
    }

    /// Describes the declared processes for a search. The random faults may have a `grace` period for all of them.
    pub(super) fn describe_machines(&self, grace: Option<Duration>) -> VecMap<u32, Machine> {
        let (platform, programs) = (self.hooks.platform.borrow(), self.run.programs.borrow().clone());
        let describe = |process: Process| {
            let standby = platform.standbys.get(&process);
            let has_new_release = self.run.world.borrow().processes.get(process).release.is_some();
            let machine = Machine {
                grace: platform.grace_of(process, grace),
                is_program: platform.programs.contains(&process),
                has_new_release,
                has_children: programs.iter().any(|programs| !programs.children(process).is_empty()),
                has_standby: standby.is_some(),
                elects_successor: standby.is_some_and(|standby| standby.process.is_none()),
                known_with_standby_by: standby.and_then(|standby| standby.process).map_or_default(|standby| {
                    let world = self.run.world.borrow();
                    let hosts = [process, standby].map(|server| &*world.processes.get(server).name);
                    let lists_both = |settings: &[String]| settings.iter().any(|setting| lists(setting, hosts));
                    let machines = platform.settings.iter().filter(|(_, settings)| lists_both(settings));
                    machines.map(|(machine, _)| machine.0).collect()
                }),
            };
            (process.0, machine)
        };
        self.processes().into_iter().take(self.declared_first).map(describe).collect()
    }
}

/// Returns whether a setting has two `hosts` with a comma between them, as `postgres://user@a:5432,b/shop` does.
fn lists(setting: &str, [one, other]: [&str; 2]) -> bool {
    setting.split(['/', '@', '=', ' ', '?', ';']).any(|list| {
        let has = |host| list.split(',').any(|address| address.split(':').next() == Some(host));
        has(one) && has(other)
    })
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_one_list_with_both_hosts_counts() {
        let lists = |setting| super::lists(setting, ["db", "db-standby"]);
        assert!(["postgres://me:pw@db:5432,db-standby/shop", "host=db-standby,db user=me"].into_iter().all(lists));
        assert!(!["postgres://db/shop,postgres://db-standby/shop", "db-standby,other"].into_iter().any(lists));
    }
}
