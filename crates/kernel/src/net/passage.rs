//! The passage of a packet over a link: it is lost, or arrives once or more.
//!
//! Each kind of decision uses its own random draw for the packet's number. Faults change the probabilities and never
//! the draws, so a fault does not change the fate of other packets.

use std::time::Duration;

use tumult_base::{Counter, CounterInternals as _, Time, scale_draw};

use super::chosen::EnabledDraws;
use super::corruption::corrupt;
use super::impairments::Impairments;
use super::latency::Sampler;
use super::link::{Link, Settings};
use super::overlay::{Overlays, RandomEvent};
use super::packet::Packet;
use super::{DropReason, Overlap, RuleOutcome};
use crate::core::Core;

/// The draw slots of a message's number, one for each kind of decision.
pub(super) mod slot {
    pub(in crate::net) const LOSS: u64 = 0;
    pub(super) const LATENCY: u64 = 1;
    pub(super) const DUPLICATE: u64 = 2;
    pub(super) const REORDER: u64 = 3;
    pub(super) const REORDER_BY: u64 = 4;
    pub(super) const COPY_LATENCY: u64 = 5;
    pub(in crate::net) const CORRUPT: u64 = 6;
    // `Counter::below` uses slot 7.
}

/// The draw slots for rare decisions, in the counter below the message's number.
pub(super) mod rare_slot {
    pub(in crate::net) const BURST: u64 = 0;
    pub(in crate::net) const JITTER: u64 = 1;
    pub(in crate::net) const HEADER: u64 = 2;
    pub(in crate::net) const BIT_COUNT: u64 = 3;
    pub(in crate::net) const FIRST_BIT: u64 = 4;
    pub(in crate::net) const MISDIRECTED: u64 = 5;
    pub(in crate::net) const PORT_BIT: u64 = 6;
    /// Only segments are split, and only datagrams are misdirected, so both share a slot.
    pub(in crate::net) const SPLIT_AT: u64 = 6;
}

/// Returns the draw for a rare decision about the message `number`, whose own slots are all in use.
pub(super) fn rare_draw(key: Counter, number: u64, slot: u64) -> u64 {
    key.below(number).draw(0, slot)
}

/// A reordered packet is delayed by up to this many times its latency.
const REORDER_SPAN: u64 = 4;
/// The latency from a process to itself.
pub(super) const LOOPBACK: Duration = Duration::from_micros(20);

/// The conditions under which a link carries a packet.
#[derive(Clone, Copy, Debug)]
pub(super) struct LinkConditions {
    /// The probability of each [`RandomEvent`] on the link alone, as a bound on 53 uniform bits.
    pub(super) own_chances: [u64; 5],
    /// The same with all faults.
    pub(super) chances: [u64; 5],
    /// The delay in addition to the latency.
    pub(super) delay_ns: u64,
    pub(super) draws: EnabledDraws,
    pub(super) latency: Sampler,
}

/// When a packet arrives, and how many copies of it arrive at another time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Passage {
    pub(super) at: Time,
    pub(super) copies: u32,
    pub(super) copies_at: Time,
}

/// Decides whether and when a packet arrives, and may corrupt it.
#[cfg_attr(not(debug_assertions), inline(always))]
pub(super) fn decide(
    core: &mut Core,
    link: &mut Link,
    settings: &Settings,
    impairments: &mut Impairments,
    overlap: Option<&Overlap>,
    packet: &mut Packet,
    rules: RuleOutcome,
) -> Result<Passage, DropReason> {
    if rules.dropped {
        return Err(DropReason::Rule);
    }
    if packet.from == packet.to {
        core.tasks.expect_wake();
        return Ok(Passage { at: core.now + LOOPBACK, copies: 0, copies_at: Time::MAX });
    }
    let (key, number) = (link.key, packet.number);
    let is_impaired = impairments.affect(settings, packet);
    let conditions =
        if is_impaired { &impairments.conditions(core.now, key, settings, packet)? } else { &settings.conditions };
    let overlays = &mut impairments.overlays;

    if conditions.happens(RandomEvent::Loss, (key, number, slot::LOSS), packet, overlays) {
        return Err(DropReason::Lost);
    }
    if is_impaired {
        corrupt(core, key, packet, conditions, overlays)?;
    }

    let sent_ns = core.now.as_nanos().saturating_add(rules.delay_ns).saturating_add(conditions.delay_ns);
    let latency_ns = conditions.latency_ns(match overlap {
        Some(overlap) => overlap.latency_draw(core.now),
        None => key.draw(number, slot::LATENCY),
    });
    let mut at = Time::from_nanos(sent_ns.saturating_add(latency_ns));
    if conditions.happens(RandomEvent::Reorder, (key, number, slot::REORDER), packet, overlays) {
        let span_ns = latency_ns.saturating_mul(REORDER_SPAN);
        at += Duration::from_nanos(scale_draw(key.draw(number, slot::REORDER_BY), span_ns));
    } else {
        at = at.max(link.last_arrival);
        link.last_arrival = at;
    }

    let is_duplicated = conditions.happens(RandomEvent::Duplicate, (key, number, slot::DUPLICATE), packet, overlays);
    let copies = rules.copies + u32::from(is_duplicated);
    let copy_latency_ns = if copies > 0 { conditions.latency_ns(key.draw(number, slot::COPY_LATENCY)) } else { 0 };
    Ok(Passage { at, copies, copies_at: Time::from_nanos(sent_ns.saturating_add(copy_latency_ns)) })
}

impl LinkConditions {
    /// Returns the conditions of a link that nothing impairs.
    pub(super) const fn unimpaired(chances: [u64; 5], latency: Sampler) -> Self {
        Self { own_chances: chances, chances, delay_ns: 0, draws: EnabledDraws::ALL, latency }
    }

    #[cfg_attr(not(debug_assertions), inline(always))]
    fn latency_ns(&self, draw: u64) -> u64 {
        self.latency.sample(self.draws.latency(draw))
    }

    /// Draws whether `event` happens to a packet. If the link alone would not have caused the event, it is attributed
    /// to one of the `overlays`.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(super) fn happens(
        &self,
        event: RandomEvent,
        (key, number, slot): (Counter, u64, u64),
        packet: &Packet,
        overlays: &mut Overlays,
    ) -> bool {
        let (own_chance, chance) = (self.own_chances[event as usize], self.chances[event as usize]);
        if chance == 0 {
            return false;
        }
        let Some(draw) = key.draw_less_than(chance, number, slot) else { return false };
        if chance != own_chance {
            overlays.blame(packet.from, packet.to, event, own_chance, draw);
        }
        true
    }
}
