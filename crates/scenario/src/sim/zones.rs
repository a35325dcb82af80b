//! Methods of [`Sim`] for zones: their processes, their links, and faults of whole zones.

use super::links::LinkSelection;
use super::{LinkSetter, Process, Sim};
use crate::fault::{Fault, Profile};
use tumult_base::ProcessId;
use tumult_runtime::net::{Topology, TopologyInternals as _};

/// The zones of a simulation and their processes.
#[derive(Debug, Default)]
pub(super) struct Zones {
    names: Vec<String>,
    /// The zone of each process, by process.
    of: Vec<u32>,
}

impl Sim {
    /// Sets the zones of the network. Every process, declared before or later, is assigned to the zones in turn, unless
    /// [`place`](Self::place) moves it. Links that were set individually stay as they are. The topology replaces
    /// earlier settings of [`links`](Self::links); later ones apply to all zones.
    ///
    /// # Panics
    /// Panics if the simulation already has a topology.
    #[track_caller]
    pub fn topology(&mut self, topology: &Topology) {
        assert!(
            self.zones.names.is_empty(),
            "failed to set the topology: the simulation already has one; set it once, with all its zones"
        );
        self.zones.names = topology.names().to_vec();
        for (from, to, config) in topology.links() {
            self.run.world.borrow_mut().net.links.change_zones(from, to, |c| *c = *config);
        }
        self.processes().into_iter().for_each(|p| self.place_in_turn(p));
    }

    /// Puts a process into the next zone, in turn.
    pub(super) fn place_in_turn(&mut self, process: ProcessId) {
        if !self.zones.names.is_empty() {
            self.assign_zone(process, process.0 % self.zones.names.len() as u32);
        }
    }

    fn assign_zone(&mut self, process: ProcessId, zone: u32) {
        if self.zones.of.len() <= process.index() {
            self.zones.of.resize(process.index() + 1, 0);
        }
        self.zones.of[process.index()] = zone;
        self.run.world.borrow_mut().net.links.place(process, zone);
    }

    #[track_caller]
    fn zone_number(&self, name: &str) -> u32 {
        let at = self.zones.names.iter().position(|z| z == name);
        at.map_or_else(|| panic!("there is no zone `{name}`: {}", self.known_zones()), |n| n as u32)
    }

    fn known_zones(&self) -> String {
        match &self.zones.names[..] {
            [] => "the simulation has no topology; set one with `sim.topology(…)`".into(),
            names => format!("expected one of {}", names.join(", ")),
        }
    }

    /// Moves a process into the zone `zone`.
    ///
    /// # Panics
    /// Panics if there is no such zone.
    #[track_caller]
    pub fn place(&mut self, process: Process, zone: &str) {
        let zone = self.zone_number(zone);
        self.assign_zone(process, zone);
    }

    /// Returns the processes of a zone that were declared so far.
    ///
    /// # Panics
    /// Panics if there is no such zone.
    #[track_caller]
    pub fn zone(&self, name: &str) -> Vec<Process> {
        let zone = self.zone_number(name);
        self.processes().into_iter().filter(|p| self.zones.of.get(p.index()) == Some(&zone)).collect()
    }

    /// Returns the processes of each zone; empty without a topology.
    pub(crate) fn zone_members(&self) -> Vec<Vec<Process>> {
        self.zones.names.iter().map(|name| self.zone(name)).collect()
    }

    /// Returns a setter for the links within a zone that were not set individually.
    ///
    /// # Panics
    /// Panics if there is no such zone.
    #[track_caller]
    pub fn links_within(&mut self, zone: &str) -> LinkSetter<'_> {
        let zone = self.zone_number(zone);
        LinkSetter::new(&self.run, LinkSelection::Zones(vec![(zone, zone)]))
    }

    /// Returns a setter for the links from one zone to another that were not set individually. The opposite direction
    /// keeps its parameters.
    ///
    /// # Panics
    /// Panics if there is no such zone.
    #[track_caller]
    pub fn links_between(&mut self, from: &str, to: &str) -> LinkSetter<'_> {
        let pair = (self.zone_number(from), self.zone_number(to));
        LinkSetter::new(&self.run, LinkSelection::Zones(vec![pair]))
    }

    /// Adds each zone to the profile as a failure domain.
    pub(super) fn with_zones(&self, profile: &Profile) -> Profile {
        let members = |zone: &String| self.zone(zone).into_iter().map(|p| self.name(p)).collect::<Vec<_>>();
        self.zones.names.iter().map(members).fold(profile.clone(), Profile::domain)
    }
}

/// Faults of zones. They list the processes declared so far by name, so that the printed plan is complete.
impl Fault {
    /// Drops all packets between zones of different groups. Zones outside all groups are unaffected.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use tumult_sim::{Fault, Sim, net::Topology};
    /// # let mut sim = Sim::new(1);
    /// sim.topology(&Topology::zones(["east", "west"]));
    /// # for name in ["n1", "n2", "n3"] { sim.process(name, || async {}); }
    /// let split = Fault::partition_zones(&sim, &[&["east"], &["west"]]).lasting(Duration::from_secs(5));
    /// sim.fault(split.at(Duration::from_secs(10)));
    /// # sim.run();
    /// # assert_eq!(sim.plan().to_string(), "f1 at 10.000s partition {n1,n3} | {n2} for 5s\n");
    /// ```
    ///
    /// # Panics
    /// Panics if there is no such zone, if a group has no processes, or if a zone is in two groups.
    #[track_caller]
    pub fn partition_zones(sim: &Sim, groups: &[&[&str]]) -> Self {
        let members = |zones: &&[&str]| -> Vec<Process> { zones.iter().flat_map(|z| sim.zone(z)).collect() };
        let groups: Vec<Vec<Process>> = groups.iter().map(members).collect();
        Self::partition(&groups.iter().map(Vec::as_slice).collect::<Vec<_>>())
    }

    /// Drops all packets into and out of a zone. Traffic within the zone is unaffected.
    ///
    /// # Panics
    /// Panics if there is no such zone, or if all processes are on one side.
    #[track_caller]
    pub fn isolate_zone(sim: &Sim, zone: &str) -> Self {
        let inside = sim.zone(zone);
        let outside: Vec<Process> = sim.processes().into_iter().filter(|p| !inside.contains(p)).collect();
        Self::partition(&[&inside, &outside])
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use crate::fault::Fault;
    use crate::sim::Sim;
    use tumult_runtime::net::{Region, Topology, UdpSocket};
    use tumult_runtime::time::now;

    /// Measures the time in ms until each server answers one client; 1000 for no answer. The servers are in the zones
    /// in turn.
    fn round_trips(change: impl FnOnce(&mut Sim)) -> Vec<u64> {
        let mut sim = Sim::new(3);
        sim.topology(&Topology::regions([Region::Virginia, Region::Ireland, Region::Tokyo]));
        for name in ["n0", "n1", "n2"] {
            sim.process(name, || async {
                let socket = UdpSocket::bind("0.0.0.0:7").await.unwrap();
                loop {
                    let (bytes, from) = socket.recv_datagram().await.unwrap();
                    socket.send_to(&bytes, from).await.unwrap();
                }
            });
        }
        let client = sim.client("client", || async {
            let socket = UdpSocket::bind("0.0.0.0:0").await.unwrap();
            let mut took = vec![];
            for server in ["n0:7", "n1:7", "n2:7"] {
                let from = now();
                socket.send_to(b"hello", server).await.unwrap();
                let answer = tumult_runtime::time::timeout(Duration::from_secs(1), socket.recv_datagram()).await;
                took.push(if answer.is_ok() { now().saturating_since(from).as_millis() as u64 } else { 1000 });
            }
            took
        });
        change(&mut sim);
        sim.run().output::<Vec<u64>>(client).unwrap().clone()
    }

    #[test]
    fn topology_of_three_regions_sets_their_latencies() {
        let took = round_trips(|_| {});
        assert!(took[0] < 3 && (81..90).contains(&took[1]) && (145..160).contains(&took[2]), "{took:?}");
        let moved = round_trips(|sim| {
            let client = sim.process_named("client");
            sim.place(client, "tokyo");
        });
        assert!((145..160).contains(&moved[0]) && (212..234).contains(&moved[1]) && moved[2] < 3, "{moved:?}");
    }

    #[test]
    fn zone_links_are_set_in_one_direction() {
        let took = round_trips(|sim| {
            sim.links_between("virginia", "ireland").constant_latency(Duration::from_millis(5));
            sim.links_within("virginia").constant_latency(Duration::from_millis(50));
        });
        assert!(took[0] == 100 && (45..50).contains(&took[1]) && (145..160).contains(&took[2]), "{took:?}");
    }

    #[test]
    fn partitioned_zone_is_unreachable_and_others_are_unaffected() {
        let took = round_trips(|sim| {
            let fault = Fault::isolate_zone(sim, "ireland");
            sim.fault(fault);
        });
        assert!(took[0] < 3 && took[1] == 1000 && (145..160).contains(&took[2]), "{took:?}");
        let took = round_trips(|sim| {
            let fault = Fault::partition_zones(sim, &[&["tokyo"], &["virginia", "ireland"]]);
            sim.fault(fault);
        });
        assert!(took[0] < 3 && (81..90).contains(&took[1]) && took[2] == 1000, "{took:?}");
    }

    #[test]
    #[should_panic(expected = "there is no zone `mars`: expected one of a, b")]
    fn unknown_zone_error_lists_the_known_zones() {
        let mut sim = Sim::new(1);
        sim.topology(&Topology::zones(["a", "b"]));
        sim.zone("mars");
    }
}
