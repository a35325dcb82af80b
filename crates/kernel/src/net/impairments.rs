//! The slow path for packets: overlays, bandwidth queues, burst losses, jitter and corruption.
//!
//! It *may* lose a packet, delay it, flip bits of its payload, or deliver it to another port. It *must never* make a
//! random draw that depends on how many packets were treated before, or affect a packet whose link and overlays have
//! none of these settings. Systems can *survive* this because real networks do all of it; checksums that miss
//! corruption are known from the field (Stone & Partridge 2000, "When the CRC and TCP Checksum Disagree", SIGCOMM).

use std::collections::BTreeMap;

use super::DropReason;
use super::chosen::{DrawSelection, EnabledDraws};
use super::link::Settings;
use super::overlay::{Overlays, RandomEvent, either};
use super::packet::{Content, Packet};
use super::passage::LinkConditions;
use crate::core::Core;
use crate::trace::Kind;
use tumult_base::{Bandwidth, BurstLoss, Bytes, Counter, Probability, ProcessId, Time, nanos, scale_draw};

/// The draw slots for rare decisions, in the counter below the message's number.
mod slot {
    pub(super) const BURST: u64 = 0;
    pub(super) const JITTER: u64 = 1;
    pub(super) const HEADER: u64 = 2;
    pub(super) const BIT_COUNT: u64 = 3;
    pub(super) const FIRST_BIT: u64 = 4;
    pub(super) const MISDIRECTED: u64 = 5;
    pub(super) const PORT: u64 = 6;
}

/// The headers of a datagram in bytes: IPv4 and UDP.
const DATAGRAM_OVERHEAD: u64 = 28;
/// A corrupted header misdirects one packet in this many to another port. The checksum detects the others.
const MISDIRECTED_ONE_IN: u64 = 4;
/// The corrupted parts of a packet, as the trace records them.
const PAYLOAD: u64 = 1;
const PORT: u64 = 2;

/// Returns the draw for a rare decision. These use a counter below the message's own, which has no free slots.
fn rare(key: Counter, number: u64, slot: u64) -> u64 {
    key.below(number).draw(0, slot)
}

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
            let draw = rare(key, self.next, slot::BURST) >> 11;
            // One draw decides in both states: a low value leads to the bad state, a high value to the good one.
            let stays = Probability::ALWAYS.bound() - burst.leave.bound();
            self.bad = draw < if self.bad { stays } else { burst.enter.bound() };
            self.next += 1;
        }
        if self.bad { burst.bad } else { burst.good }
    }
}

/// The state of a link that needs the slow path.
#[derive(Clone, Copy, Debug, Default)]
struct State {
    /// The time at which all queued packets have been transmitted.
    free_at: Time,
    chain: Chain,
}

/// The effects that make packets differ from those of an ordinary link. The state of links is separate from their
/// records, so that these stay small.
#[derive(Debug, Default)]
pub(super) struct Impairments {
    pub(super) overlays: Overlays,
    /// The random decisions about messages that take effect; `None` if all do.
    pub(super) chosen: Option<DrawSelection>,
    links: BTreeMap<(ProcessId, ProcessId), State>,
}

impl Impairments {
    /// Returns whether a fault or a selected decision may change what the link does to a packet.
    #[inline]
    pub(super) fn affects(&mut self, p: &Packet) -> bool {
        self.chosen.is_some() || (!self.overlays.is_empty() && self.overlays.affect_link(p.from, p.to))
    }

    /// Returns the random decisions about a packet that take effect.
    #[inline]
    pub(super) fn draws(&self, now: Time, p: &Packet) -> EnabledDraws {
        self.chosen.as_ref().map_or(EnabledDraws::DRAWN, |chosen| chosen.draws(now, p.from, p.to, p.number))
    }

    /// Returns the terms for a packet that is sent now. `key` is that of its link. Returns `Err` with the reason if it is
    /// dropped in any case.
    #[cold]
    pub(super) fn terms(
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
        let (config, mut own) = (&settings.config, settings.chances);
        if let Some(burst) = &config.burst_loss {
            // The chain must advance in any case, because its state depends on the number of the message.
            let burst = state.chain.loss(burst, key, p.number);
            let loss = &mut own[RandomEvent::Loss as usize];
            *loss = if draws.odds { either(*loss, burst) } else { *loss };
        }
        let conditions = self.overlays.conditions(&sent, config.bandwidth)?;
        let mut delay_ns = nanos(conditions.delay);
        if let Some(bandwidth) = conditions.bandwidth {
            delay_ns =
                delay_ns.saturating_add(state.wait(bandwidth, config.queue, now, size).ok_or(DropReason::QueueFull)?);
        }
        if !config.jitter.is_zero() && draws.latency {
            let jitter = scale_draw(rare(key, p.number, slot::JITTER), nanos(config.jitter));
            delay_ns = delay_ns.saturating_add(jitter);
        }
        let all = std::array::from_fn(|of| either(own[of], conditions.chances[of]));
        let all = all.map(|all| if draws.allows(all) { all } else { 0 });
        Ok(LinkConditions { own, all, delay_ns, draws, latency: settings.latency })
    }

    /// Corrupts a packet if its terms say so. Returns `Err` if its checksum then drops it.
    #[cold]
    pub(super) fn damage(
        &mut self,
        core: &mut Core,
        key: Counter,
        p: &mut Packet,
        terms: &LinkConditions,
    ) -> Result<(), DropReason> {
        let (number, is_datagram) = (p.number, p.content == Content::Datagram);
        let draw = |slot| rare(key, number, slot);
        if self.happens(p, RandomEvent::CorruptHeader, terms, (key.below(number), 0, slot::HEADER)) {
            if !is_datagram || scale_draw(draw(slot::MISDIRECTED), MISDIRECTED_ONE_IN) > 0 {
                return Err(DropReason::Checksum);
            }
            p.to_port ^= 1 << scale_draw(draw(slot::PORT), 16);
            note(core, p, PORT, &p.to_port.to_le_bytes());
        }
        let payload = (key, number, super::passage::slot::CORRUPT);
        if (!is_datagram || !p.bytes.is_empty()) && self.happens(p, RandomEvent::Corrupt, terms, payload) {
            if !is_datagram {
                return Err(DropReason::Checksum);
            }
            flip(&mut p.bytes, draw);
            note(core, p, PAYLOAD, &p.bytes);
        }
        Ok(())
    }
}

impl State {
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

fn note(core: &mut Core, p: &Packet, what: u64, now: &[u8]) {
    let pair = core.pair(p.from.0, p.to.0);
    core.trace.note(core.now, Kind::Corrupt, pair, what << 56 | p.number, now);
}

/// Flips one to three neighbouring bits.
fn flip(bytes: &mut [u8], draw: impl Fn(u64) -> u64) {
    let bits = bytes.len() as u64 * 8;
    let first = scale_draw(draw(slot::FIRST_BIT), bits);
    for n in 0..=scale_draw(draw(slot::BIT_COUNT), 3) {
        let bit = (first + n) % bits;
        bytes[bit as usize / 8] ^= 1 << (bit % 8);
    }
}
