//! [`LinkSetter`]: sets latency, loss and bandwidth of links.

use std::time::Duration;

use tumult_base::{Bandwidth, BurstLoss, Bytes, OrPanic, Probability, ProcessId};
use tumult_runtime::net::{Latency, LinkConfig};
use tumult_runtime::runtime::Run;

/// Sets parameters of links. Each call applies at once, to packets sent from then on.
#[derive(Debug)]
pub struct LinkSetter<'a> {
    run: &'a Run,
    which: LinkSelection,
}

/// The links that a setter changes.
#[derive(Debug)]
pub(super) enum LinkSelection {
    /// All links that were not set individually.
    All,
    /// The links from the first to the second process of each pair.
    Pairs(Vec<(ProcessId, ProcessId)>),
    /// The links from the first to the second zone of each pair, except those that were set individually.
    Zones(Vec<(u32, u32)>),
}

impl<'a> LinkSetter<'a> {
    pub(super) fn new(run: &'a Run, which: LinkSelection) -> Self {
        Self { run, which }
    }

    /// Replaces all parameters at once.
    pub fn set(self, config: LinkConfig) -> Self {
        self.change(&|c| *c = config)
    }

    fn change(self, change: &dyn Fn(&mut LinkConfig)) -> Self {
        let net = &mut self.run.world.borrow_mut().net;
        match &self.which {
            LinkSelection::All => net.links.change_default(change),
            LinkSelection::Pairs(pairs) => pairs.iter().for_each(|(from, to)| {
                let mut config = net.links.config(*from, *to);
                change(&mut config);
                net.links.set_config(*from, *to, config);
            }),
            LinkSelection::Zones(pairs) => {
                for (from, to) in pairs {
                    net.links.change_zones(*from, *to, change);
                }
            }
        }
        self
    }

    /// Sets the time that a packet takes.
    pub fn latency(self, latency: Latency) -> Self {
        self.change(&|c| c.latency = latency)
    }

    /// Sets the same latency for every packet.
    pub fn constant_latency(self, latency: Duration) -> Self {
        self.latency(Latency::Constant(latency))
    }

    /// Adds a uniform random time between 0 and `most` to the latency of each packet. Packets still arrive in order.
    pub fn jitter(self, most: Duration) -> Self {
        self.change(&|c| c.jitter = most)
    }

    /// Limits the bytes per second, headers included. Each packet takes time to send, and waits for those before it.
    ///
    /// # Panics
    /// Panics if `bandwidth` is 0.
    #[track_caller]
    pub fn bandwidth(self, bandwidth: Bandwidth) -> Self {
        assert!(bandwidth.get() > 0, "failed to set a bandwidth of 0: nothing would pass; cut the link instead");
        self.change(&|c| c.bandwidth = Some(bandwidth))
    }

    /// Sets how many bytes may wait for the bandwidth. Packets beyond that are lost. Default: 256 KiB.
    pub fn queue(self, queue: Bytes) -> Self {
        self.change(&|c| c.queue = queue)
    }

    /// Adds losses in bursts to those of [`loss`](Self::loss).
    pub fn burst_loss(self, burst: BurstLoss) -> Self {
        self.change(&|c| c.burst_loss = Some(burst))
    }

    /// Sets the probability that one to three bits of a packet's payload flip. The checksum of a TCP segment detects
    /// this, so the segment is lost.
    ///
    /// # Panics
    /// Panics if `p` is not within 0..=1.
    #[track_caller]
    pub fn corrupt(self, p: impl TryInto<Probability, Error: std::fmt::Display>) -> Self {
        let p = p.try_into().or_panic();
        self.change(&|c| c.corrupt = p)
    }

    /// Sets the probability that a packet's header is damaged. Its checksum detects this, so the packet is lost; one
    /// time in four it arrives at another port instead.
    ///
    /// # Panics
    /// Panics if `p` is not within 0..=1.
    #[track_caller]
    pub fn corrupt_header(self, p: impl TryInto<Probability, Error: std::fmt::Display>) -> Self {
        let p = p.try_into().or_panic();
        self.change(&|c| c.corrupt_header = p)
    }

    /// Sets the probability that a packet is lost.
    ///
    /// # Panics
    /// Panics if `p` is not within 0..=1.
    #[track_caller]
    pub fn loss(self, p: impl TryInto<Probability, Error: std::fmt::Display>) -> Self {
        let p = p.try_into().or_panic();
        self.change(&|c| c.loss = p)
    }

    /// Sets the probability that a packet arrives twice.
    ///
    /// # Panics
    /// Panics if `p` is not within 0..=1.
    #[track_caller]
    pub fn duplicate(self, p: impl TryInto<Probability, Error: std::fmt::Display>) -> Self {
        let p = p.try_into().or_panic();
        self.change(&|c| c.duplicate = p)
    }

    /// Sets the probability that a packet arrives after later ones. By default a link keeps the order of its packets.
    ///
    /// # Panics
    /// Panics if `p` is not within 0..=1.
    #[track_caller]
    pub fn reorder(self, p: impl TryInto<Probability, Error: std::fmt::Display>) -> Self {
        let p = p.try_into().or_panic();
        self.change(&|c| c.reorder = p)
    }
}
