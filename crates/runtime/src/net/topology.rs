//! Topologies: zones, and the links within and between them.

use std::time::Duration;

use super::{Latency, LinkConfig};

/// Zones and the links within and between them. `Sim::topology` distributes processes over
/// them.
///
/// ```
/// use tumult_sim::{Sim, net::{Region, Topology}};
/// let mut sim = Sim::new(1);
/// sim.topology(&Topology::regions([Region::Virginia, Region::Ireland, Region::Tokyo]));
/// let nodes = ["n1", "n2", "n3", "n4"].map(|name| sim.process(name, || async {}));
/// assert_eq!(sim.zone("ireland"), [nodes[1]]);
/// assert_eq!(sim.zone("virginia"), [nodes[0], nodes[3]], "zones are filled in turn");
/// ```
#[derive(Clone, Debug, PartialEq)]
pub struct Topology {
    zones: Vec<String>,
    /// Indexed by source zone, then by destination zone.
    links: Vec<Vec<LinkConfig>>,
}

impl Topology {
    /// Creates a topology of one zone, `all`, whose links are configured as `links`.
    pub fn flat(links: LinkConfig) -> Self {
        Self { zones: vec!["all".into()], links: vec![vec![links]] }
    }

    /// Creates zones of one region, like the availability zones of a cloud. A packet takes 0.1 to 0.3 ms within a zone
    /// and 0.3 to 1.2 ms between zones. Measured round trips were 0.25 ms within a zone and up to 3.4 ms between zones
    /// (<https://www.xkyle.com/Measuring-AWS-Region-and-AZ-Latency/>).
    ///
    /// # Panics
    /// Panics if `names` is empty or has duplicates.
    #[track_caller]
    pub fn zones<S: Into<String>>(names: impl IntoIterator<Item = S>) -> Self {
        Self::matrix(names, |from, to| if from == to { WITHIN_ZONE } else { BETWEEN_ZONES })
    }

    /// Creates one zone for each region. The latencies between them are measured values, see [`Region`].
    ///
    /// # Panics
    /// Panics if `regions` is empty or has duplicates.
    #[track_caller]
    pub fn regions(regions: impl IntoIterator<Item = Region>) -> Self {
        let regions: Vec<Region> = regions.into_iter().collect();
        let names: Vec<&str> = regions.iter().map(|r| r.name()).collect();
        Self::matrix(names, |from, to| if from == to { BETWEEN_ZONES } else { regions[from].latency_to(regions[to]) })
    }

    /// Creates zones with an individual latency for each pair: `latency(m, n)` returns the latency from zone `m` to
    /// zone `n`, counted from 0. The two directions may differ.
    ///
    /// # Panics
    /// Panics if `names` is empty or has duplicates.
    #[track_caller]
    pub fn matrix<S: Into<String>>(
        names: impl IntoIterator<Item = S>,
        latency: impl Fn(usize, usize) -> Latency,
    ) -> Self {
        let zones: Vec<String> = names.into_iter().map(Into::into).collect();
        assert!(!zones.is_empty(), "failed to create a topology: the list of zones is empty; name at least one");
        if let Some(twice) = (1..zones.len()).find(|n| zones[..*n].contains(&zones[*n])) {
            panic!("failed to create a topology: duplicate zone name `{}`; give each zone its own name", zones[twice]);
        }
        let count = zones.len();
        let link = |from, to| LinkConfig { latency: latency(from, to), ..LinkConfig::default() };
        let links = (0..count).map(|from| (0..count).map(|to| link(from, to)).collect()).collect();
        Self { zones, links }
    }

    /// Changes the configuration of the links within each zone.
    pub fn within(mut self, change: impl Fn(&mut LinkConfig)) -> Self {
        for n in 0..self.zones.len() {
            change(&mut self.links[n][n]);
        }
        self
    }

    /// Changes the configuration of the links between different zones.
    pub fn between(mut self, change: impl Fn(&mut LinkConfig)) -> Self {
        for (from, row) in self.links.iter_mut().enumerate() {
            row.iter_mut().enumerate().filter(|(to, _)| *to != from).for_each(|(_, link)| change(link));
        }
        self
    }

    /// Returns the names of the zones, in order.
    pub fn names(&self) -> &[String] {
        &self.zones
    }
}

/// The parts of [`Topology`] that only tumult's own crates use.
#[doc(hidden)]
pub trait TopologyInternals {
    /// Returns each link with the indices of its source and destination zone.
    fn links(&self) -> impl Iterator<Item = (u32, u32, &LinkConfig)>;
}

impl TopologyInternals for Topology {
    fn links(&self) -> impl Iterator<Item = (u32, u32, &LinkConfig)> {
        let row = |(from, row): (u32, &Vec<LinkConfig>)| (0..row.len() as u32).map(move |to| (from, to));
        (0..).zip(&self.links).flat_map(row).map(|(from, to)| (from, to, &self.links[from as usize][to as usize]))
    }
}

/// Latency within a zone.
const WITHIN_ZONE: Latency = Latency::Uniform(Duration::from_micros(100), Duration::from_micros(300));
/// Latency between zones of one region.
const BETWEEN_ZONES: Latency = Latency::Uniform(Duration::from_micros(300), Duration::from_micros(1200));

/// A region of a public cloud. The latency between two regions is half of the measured round trip, to the millisecond,
/// plus up to 10 %. The round trips are 2017 averages between AWS regions
/// (<https://acomputerscientistlearnsaws.blogspot.com/2017/04/aws-regions.html>).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum Region {
    /// `us-east-1`.
    Virginia,
    /// `us-west-2`.
    Oregon,
    /// `eu-west-1`.
    Ireland,
    /// `eu-central-1`.
    Frankfurt,
    /// `ap-northeast-1`.
    Tokyo,
    /// `ap-southeast-1`.
    Singapore,
    /// `ap-southeast-2`.
    Sydney,
    /// `sa-east-1`.
    SaoPaulo,
}

/// Round trips in milliseconds, from each region to those before it.
const ROUND_TRIPS: [&[u64]; 8] = [
    &[],
    &[87],
    &[81, 137],
    &[89, 160, 20],
    &[145, 89, 212, 237],
    &[217, 161, 239, 326, 74],
    &[230, 162, 310, 324, 104, 175],
    &[120, 183, 191, 195, 257, 328, 323],
];

impl Region {
    /// All regions.
    pub const ALL: [Self; 8] = [
        Self::Virginia,
        Self::Oregon,
        Self::Ireland,
        Self::Frankfurt,
        Self::Tokyo,
        Self::Singapore,
        Self::Sydney,
        Self::SaoPaulo,
    ];

    /// Returns the name of the region's zone in a topology.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Virginia => "virginia",
            Self::Oregon => "oregon",
            Self::Ireland => "ireland",
            Self::Frankfurt => "frankfurt",
            Self::Tokyo => "tokyo",
            Self::Singapore => "singapore",
            Self::Sydney => "sydney",
            Self::SaoPaulo => "sao-paulo",
        }
    }

    /// Returns the latency of a packet to another region.
    fn latency_to(self, other: Self) -> Latency {
        let (low, high) = (self.min(other), self.max(other));
        let one_way = Duration::from_micros(ROUND_TRIPS[high as usize][low as usize] * 500);
        Latency::Uniform(one_way, one_way + one_way / 10)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_two_regions_have_a_latency() {
        for (n, region) in Region::ALL.into_iter().enumerate() {
            assert_eq!((region as usize, ROUND_TRIPS[n].len()), (n, n));
        }
        let far = Region::Sydney.latency_to(Region::Virginia);
        assert_eq!(far, Region::Virginia.latency_to(Region::Sydney));
        assert_eq!(far, Latency::Uniform(Duration::from_millis(115), Duration::from_micros(126_500)));
        assert_eq!(Topology::regions(Region::ALL).links().count(), 64);
    }

    #[test]
    fn links_within_and_between_zones_are_set_apart() {
        let topology = Topology::zones(["a", "b"]).within(|c| c.jitter = Duration::from_secs(1));
        let topology = topology.between(|c| c.jitter = Duration::from_secs(2));
        let jitter: Vec<u64> = topology.links().map(|(.., c)| c.jitter.as_secs()).collect();
        assert_eq!(jitter, [1, 2, 2, 1]);
        assert_eq!(Topology::flat(LinkConfig::default()).names(), ["all"]);
    }

    #[test]
    fn topology_without_zones_or_with_duplicate_zones_panics() {
        let message = |make: fn() -> Topology| {
            let payload = std::panic::catch_unwind(make).unwrap_err();
            payload
                .downcast_ref::<String>()
                .map_or_else(|| (*payload.downcast_ref::<&str>().unwrap()).into(), String::clone)
        };
        assert!(message(|| Topology::zones(["a", "b", "a"])).contains("duplicate zone name `a`"));
        assert!(message(|| Topology::regions([])).contains("the list of zones is empty; name at least one"));
    }
}
