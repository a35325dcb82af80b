//! Directed links between processes. Each has a small record, which is created when it is first used.

use std::time::Duration;

use super::Latency;
use super::passage::LinkConditions;
use tumult_base::{
    Bandwidth, BurstLoss, Bytes, Counter, CounterInternals as _, Probability, ProbabilityInternals as _, ProcessId,
    Time, VecMap, prefetch, stable_hash,
};

/// Configuration for a link: latency, bandwidth and random packet faults.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct LinkConfig {
    /// The latency of packets.
    pub latency: Latency,
    /// The upper bound of a uniformly distributed delay that is added to each packet.
    pub jitter: Duration,
    /// The probability that a packet is lost.
    pub loss: Probability,
    /// The probability that a packet arrives twice.
    pub duplicate: Probability,
    /// The probability that a packet is overtaken by later ones. If it is 0, the link delivers packets in order.
    pub reorder: Probability,
    /// Losses that occur in bursts, in addition to `loss`.
    pub burst_loss: Option<BurstLoss>,
    /// The probability that one to three bits of the payload are flipped. A TCP segment is then lost, because of its
    /// checksum. A datagram is delivered, because many networks disable the UDP checksum.
    pub corrupt: Probability,
    /// The probability that the header is corrupted. The packet is then lost because of its checksum or, one time in
    /// four, delivered to another port.
    pub corrupt_header: Probability,
    /// The bandwidth of the link; `None` is unlimited.
    pub bandwidth: Option<Bandwidth>,
    /// The maximum number of bytes queued for transmission. Packets beyond it are dropped.
    pub queue: Bytes,
}

/// The default queue of a link: about 170 full packets, which take one second at 2 Mbit/s.
const QUEUE: Bytes = Bytes::kib(256);

impl Default for LinkConfig {
    /// Returns the settings of a lossless local network.
    fn default() -> Self {
        Self {
            latency: Latency::default(),
            jitter: Duration::ZERO,
            loss: Probability::NEVER,
            duplicate: Probability::NEVER,
            reorder: Probability::NEVER,
            burst_loss: None,
            corrupt: Probability::NEVER,
            corrupt_header: Probability::NEVER,
            bandwidth: None,
            queue: QUEUE,
        }
    }
}

/// The state of a link. It has 32 bytes, so that two fit into a cache line.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Link {
    to: u32,
    /// The index of its settings.
    config: u32,
    pub(crate) key: Counter,
    /// The number of packets that were sent on it.
    pub(crate) sent: u64,
    /// The arrival time of the last packet that was not reordered.
    pub(crate) last_arrival: Time,
}

/// All links that were used or configured. Each sender has a table of its own, so that the links of a process that
/// sends to many others are close together in memory.
#[derive(Debug)]
pub struct Links {
    rows: Vec<Row>,
    configs: Vec<Settings>,
    zones: Zones,
}

/// The result of [`Links::usage`] for one link.
#[derive(Clone, Copy, Debug)]
pub struct LinkUsage {
    /// The sender and the receiver.
    pub ends: [ProcessId; 2],
    /// Whether it has carried a packet.
    pub was_used: bool,
    /// If it has settings of its own: a number that it shares with the links that have equal ones.
    pub explicit_settings: Option<u32>,
}

/// Settings of links, as configured and as used for each packet.
#[derive(Debug)]
pub(super) struct Settings {
    pub(super) config: LinkConfig,
    /// The conditions for a packet that no impairment affects.
    pub(super) conditions: LinkConditions,
    /// Whether the configuration itself has impairments: jitter, burst losses, a bandwidth or corruption.
    pub(super) is_impaired: bool,
    /// Whether these settings were set explicitly for individual links. Otherwise they are the defaults of all links or
    /// of those between two zones. Only explicit settings are shared when a link is configured.
    is_explicit: bool,
}

impl Settings {
    fn new(config: LinkConfig, is_explicit: bool) -> Self {
        let is_impaired = !config.jitter.is_zero()
            || config.burst_loss.is_some()
            || config.bandwidth.is_some()
            || config.corrupt.possible()
            || config.corrupt_header.possible();
        let chances = [config.loss, config.duplicate, config.reorder, config.corrupt, config.corrupt_header];
        let conditions = LinkConditions::unimpaired(chances.map(Probability::bound), config.latency.compile());
        Self { config, conditions, is_impaired, is_explicit }
    }

    fn change(&mut self, change: impl Fn(&mut LinkConfig)) {
        let mut config = self.config;
        change(&mut config);
        *self = Self::new(config, self.is_explicit);
    }
}

/// The zone of each process, and the settings of links between zones.
#[derive(Debug, Default)]
struct Zones {
    of: Vec<Option<u32>>,
    settings: VecMap<(u32, u32), u32>,
}

impl Zones {
    /// Returns the settings of a link that has none of its own.
    fn settings(&self, from: ProcessId, to: ProcessId) -> u32 {
        let zone = |p: ProcessId| self.of.get(p.index()).copied().flatten();
        let pair = zone(from).zip(zone(to));
        pair.and_then(|pair| self.settings.get(&pair).copied()).unwrap_or(0)
    }
}

/// A process, and its links to others by receiver: an open-addressed hash table. Its order has no effect on the run.
#[derive(Clone, Debug)]
struct Row {
    /// The hash of the name of the process, and the key of its links.
    name: u64,
    key: Counter,
    table: Vec<Link>,
    len: usize,
}

const NO_RECEIVER: u32 = u32::MAX;
const EMPTY: Link = Link { to: NO_RECEIVER, key: Counter::ZERO, sent: 0, last_arrival: Time::ZERO, config: 0 };

impl Default for Links {
    fn default() -> Self {
        let shared = Settings::new(LinkConfig::default(), false);
        Self { rows: vec![], configs: vec![shared], zones: Zones::default() }
    }
}

impl Row {
    /// Returns the position for a number. Process ids are consecutive, so they serve as their own hash.
    #[inline]
    fn home(&self, number: usize) -> usize {
        number & self.table.len().wrapping_sub(1)
    }

    /// Returns the position of the link to `to`, or the one at which it would be inserted.
    fn position(&self, to: u32) -> Option<usize> {
        let mut i = self.home(to as usize);
        // This loop ends, because at least an eighth of the table is empty.
        loop {
            let link = self.table.get(i)?;
            if link.to == to || link.to == NO_RECEIVER {
                return Some(i);
            }
            i = self.home(i + 1);
        }
    }

    fn insert(&mut self, link: Link) -> usize {
        if (self.len + 1) * 8 > self.table.len() * 7 {
            let bigger = vec![EMPTY; (self.table.len() * 2).max(2)];
            for link in std::mem::replace(&mut self.table, bigger).into_iter().filter(|l| l.to != NO_RECEIVER) {
                self.put(link);
            }
        }
        self.len += 1;
        self.put(link)
    }

    fn put(&mut self, link: Link) -> usize {
        let place = self.position(link.to).expect("the table has room");
        debug_assert_eq!(self.table[place].to, NO_RECEIVER, "a link is inserted once");
        self.table[place] = link;
        place
    }
}

impl Links {
    /// Adds the next process. `key` is the random key of the links from it.
    pub(super) fn add_host(&mut self, name: &str, key: Counter) {
        self.rows.push(Row { name: stable_hash(name.as_bytes()), key, table: vec![], len: 0 });
    }

    /// Returns whether a process exists.
    #[inline]
    pub(super) fn has(&self, process: ProcessId) -> bool {
        process.index() < self.rows.len()
    }

    /// Derives new random keys from the current ones; later draws use them.
    pub(super) fn branch(&mut self, salt: u64) {
        for row in &mut self.rows {
            row.key = row.key.below(salt);
            row.table.iter_mut().for_each(|link| link.key = link.key.below(salt));
        }
    }

    /// Returns the link from one process to another, and its settings.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(super) fn between(&mut self, from: ProcessId, to: ProcessId) -> (&mut Link, &Settings) {
        let row = &mut self.rows[from.index()];
        let home = row.home(to.0 as usize);
        let link = if row.table.get(home).is_some_and(|link| link.to == to.0) {
            &mut self.rows[from.index()].table[home]
        } else {
            Self::find(&mut self.rows, &self.zones, from, to)
        };
        let settings = &self.configs[link.config as usize];
        (link, settings)
    }

    /// Starts to load a link into the cache.
    pub(super) fn prefetch(&self, from: ProcessId, to: ProcessId) {
        self.rows.get(from.index()).and_then(|row| row.table.get(row.home(to.index()))).map(prefetch);
    }

    /// Returns a link that is not at its home position, and creates it at its first use.
    #[inline(never)]
    fn find<'a>(rows: &'a mut [Row], zones: &Zones, from: ProcessId, to: ProcessId) -> &'a mut Link {
        let known = rows[from.index()].position(to.0).filter(|place| rows[from.index()].table[*place].to == to.0);
        let place = known.unwrap_or_else(|| {
            let (config, name) = (zones.settings(from, to), rows[to.index()].name);
            let row = &mut rows[from.index()];
            row.insert(Link { to: to.0, config, key: row.key.below(name), ..EMPTY })
        });
        &mut rows[from.index()].table[place]
    }

    pub fn config(&mut self, from: ProcessId, to: ProcessId) -> LinkConfig {
        self.between(from, to).1.config
    }

    /// Returns whether a link was ever given settings of its own.
    pub fn has_explicit_settings(&self) -> bool {
        self.configs.iter().any(|settings| settings.is_explicit)
    }

    /// Returns the links between different processes that were used or configured.
    pub fn usage(&self) -> Vec<LinkUsage> {
        let all = (0..).zip(&self.rows).flat_map(|(from, row)| row.table.iter().map(move |link| (from, link)));
        let usage = |(from, link): (u32, &Link)| LinkUsage {
            ends: [from, link.to].map(ProcessId),
            was_used: link.sent > 0,
            explicit_settings: self.configs[link.config as usize].is_explicit.then_some(link.config),
        };
        all.filter(|(from, link)| ![NO_RECEIVER, *from].contains(&link.to)).map(usage).collect()
    }

    /// Sets explicit settings for one link.
    pub fn set_config(&mut self, from: ProcessId, to: ProcessId, config: LinkConfig) {
        let place = self.configs.iter().position(|c| c.is_explicit && c.config == config).unwrap_or_else(|| {
            self.configs.push(Settings::new(config, true));
            self.configs.len() - 1
        });
        self.between(from, to).0.config = place as u32;
    }

    /// Changes the settings of all links without explicit settings, in zones or not.
    pub fn change_default(&mut self, change: impl Fn(&mut LinkConfig)) {
        self.configs.iter_mut().filter(|s| !s.is_explicit).for_each(|settings| settings.change(&change));
    }

    /// Changes the settings of the links from one zone to another that have no explicit settings.
    pub fn change_zones(&mut self, from: u32, to: u32, change: impl Fn(&mut LinkConfig)) {
        let known = self.zones.settings.get(&(from, to)).copied();
        let place = known.unwrap_or_else(|| {
            self.configs.push(Settings::new(self.configs[0].config, false));
            self.configs.len() as u32 - 1
        });
        self.configs[place as usize].change(change);
        if known.is_none() {
            self.zones.settings.insert((from, to), place);
            self.update_settings();
        }
    }

    /// Places a process in a zone.
    pub fn place(&mut self, process: ProcessId, zone: u32) {
        if self.zones.of.len() <= process.index() {
            self.zones.of.resize(process.index() + 1, None);
        }
        self.zones.of[process.index()] = Some(zone);
        self.update_settings();
    }

    /// Updates the settings of existing links that have no explicit settings.
    fn update_settings(&mut self) {
        for (from, row) in (0..).map(ProcessId).zip(&mut self.rows) {
            for link in
                row.table.iter_mut().filter(|l| l.to != NO_RECEIVER && !self.configs[l.config as usize].is_explicit)
            {
                link.config = self.zones.settings(from, ProcessId(link.to));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tumult_base::{Key, Seed};

    #[test]
    fn links_are_found_after_the_table_grows() {
        let key = Key::root(Seed(1)).counter();
        let mut links = Links::default();
        (0..5000).for_each(|n| links.add_host(&n.to_string(), key.below(n)));
        let ends = |n: u32| (ProcessId(n % 7), ProcessId(n * 37 % 5000));
        for n in 0..5000 {
            links.between(ends(n).0, ends(n).1).0.sent = u64::from(n);
        }
        for n in 0..5000 {
            assert_eq!(links.between(ends(n).0, ends(n).1).0.sent, u64::from(n));
        }
        assert!(size_of::<Link>() <= 32);
    }
}
