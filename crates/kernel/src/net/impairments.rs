//! Impairments, which make the conditions of a link differ from packet to packet: overlays, bandwidth queues, burst
//! losses and jitter.
//!
//! They *may* lose or delay a packet. They *must never* make a random draw that depends on how many packets were treated
//! before, or affect a packet whose link and overlays have none of these settings. Systems can *survive* them because
//! real networks do all of this.

use tumult_base::collections::HashMap;
use tumult_base::{
    Bandwidth, BandwidthInternals as _, BurstLoss, Bytes, Counter, Probability, ProbabilityInternals as _, ProcessId,
    Time, nanos, scale_draw,
};

use super::DropReason;
use super::chosen::{DrawSelection, EnabledDraws};
use super::link::Settings;
use super::overlay::{Overlays, RandomEvent, either};
use super::packet::{Content, Packet};
use super::passage::{LinkConditions, rare_draw, rare_slot};

/// The headers of a datagram in bytes: IPv4 and UDP.
const DATAGRAM_OVERHEAD: u64 = 28;

/// The properties of a sent packet on which the effect of overlays depends.
#[derive(Clone, Copy, Debug)]
pub(super) struct Sent {
    pub(super) from: ProcessId,
    pub(super) to: ProcessId,
    pub(super) at: Time,
    /// The key of the link, and the number of the message on it.
    pub(super) key: Counter,
    pub(super) number: u64,
    /// The random decisions about the message that take effect.
    pub(super) draws: EnabledDraws,
    /// Whether it is a segment that does more than open or reset a connection.
    pub(super) uses_stream: bool,
}

/// The state of a [`BurstLoss`] chain. It advances once for each message, including those that are lost for another
/// reason, so it depends only on the number of the message.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Chain {
    bad: bool,
    /// The message number of the next step.
    next: u64,
}

impl Chain {
    /// Advances the chain to message `number` and returns its loss probability.
    pub(super) fn loss(&mut self, burst: &BurstLoss, key: Counter, number: u64) -> Probability {
        // The number of steps is bounded by the messages that were sent since the last call.
        while self.next <= number {
            let draw = rare_draw(key, self.next, rare_slot::BURST) >> 11;
            // One draw decides in both states: a low value leads to the bad state, a high value to the good one.
            let stays = Probability::ALWAYS.bound() - burst.leave.bound();
            self.bad = draw < if self.bad { stays } else { burst.enter.bound() };
            self.next += 1;
        }
        if self.bad { burst.bad } else { burst.good }
    }
}

/// The state of an impaired link.
#[derive(Clone, Copy, Debug, Default)]
struct LinkState {
    /// The time at which all queued packets have been transmitted.
    free_at: Time,
    chain: Chain,
}

/// The impairments of all links. Their state is separate from the records of the links, so that these stay small.
#[derive(Debug, Default)]
pub(super) struct Impairments {
    pub(super) overlays: Overlays,
    /// The random decisions about messages that take effect; `None` if all do.
    pub(super) chosen: Option<DrawSelection>,
    links: HashMap<(ProcessId, ProcessId), LinkState>,
}

impl Impairments {
    /// Returns whether the conditions for a packet may differ from those in the `settings` of its link.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(super) fn affect(&mut self, settings: &Settings, p: &Packet) -> bool {
        settings.is_impaired
            || self.chosen.is_some()
            || (!self.overlays.is_empty() && self.overlays.affect_link(p.from, p.to))
    }

    /// Returns the random decisions about a packet that take effect.
    #[inline]
    pub(super) fn draws(&self, now: Time, p: &Packet) -> EnabledDraws {
        self.chosen.as_ref().map_or(EnabledDraws::ALL, |chosen| chosen.draws(now, p.from, p.to, p.number))
    }

    /// Returns the conditions for a packet that is sent now. `key` is that of its link. Returns `Err` with the reason if it is
    /// dropped in any case.
    #[cold]
    pub(super) fn conditions(
        &mut self,
        now: Time,
        key: Counter,
        settings: &Settings,
        p: &Packet,
    ) -> Result<LinkConditions, DropReason> {
        let draws = self.draws(now, p);
        let (size, uses_stream) = match p.content {
            Content::Segment(segment) => segment.weight(),
            _ => (p.bytes.len() as u64 + DATAGRAM_OVERHEAD, false),
        };
        let sent = Sent { from: p.from, to: p.to, at: now, key, number: p.number, draws, uses_stream };
        let state = self.links.entry((p.from, p.to)).or_default();
        let (config, mut own) = (&settings.config, settings.conditions.chances);
        if let Some(burst) = &config.burst_loss {
            // The chain must advance in any case, because its state depends on the number of the message.
            let burst = state.chain.loss(burst, key, p.number);
            let loss = &mut own[RandomEvent::Loss as usize];
            *loss = if draws.random_events { either(*loss, burst) } else { *loss };
        }
        let effects = self.overlays.effects(&sent, config.bandwidth)?;
        let mut delay_ns = nanos(effects.delay);
        if let Some(bandwidth) = effects.bandwidth {
            delay_ns =
                delay_ns.saturating_add(state.wait(bandwidth, config.queue, now, size).ok_or(DropReason::QueueFull)?);
        }
        if !config.jitter.is_zero() && draws.latency {
            let jitter = scale_draw(rare_draw(key, p.number, rare_slot::JITTER), nanos(config.jitter));
            delay_ns = delay_ns.saturating_add(jitter);
        }
        let all = std::array::from_fn(|of| either(own[of], effects.chances[of]));
        let all = all.map(|all| if draws.allows(all) { all } else { 0 });
        Ok(LinkConditions { own_chances: own, chances: all, delay_ns, draws, latency: settings.conditions.latency })
    }
}

impl LinkState {
    /// Returns the time in nanoseconds until a packet has been transmitted, or `None` if the queue is full. A packet
    /// that finds the queue empty always fits.
    fn wait(&mut self, bandwidth: Bandwidth, queue: Bytes, now: Time, size: u64) -> Option<u64> {
        let waits = self.free_at.as_nanos().saturating_sub(now.as_nanos());
        let before = bandwidth.passes(waits);
        if bandwidth.get() == 0 || (before > 0 && before.saturating_add(size) > queue.0) {
            return None;
        }
        let wait = waits.saturating_add(bandwidth.takes_ns(size));
        self.free_at = Time::from_nanos(now.as_nanos().saturating_add(wait));
        Some(wait)
    }
}
