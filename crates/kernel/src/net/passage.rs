//! The passage of a packet over a link: it is lost, or arrives once or more.
//!
//! Each kind of decision uses its own random draw for the packet's number. Faults change the probabilities and never
//! the draws, so a fault does not change the fate of other packets.

use std::time::Duration;

use super::chosen::EnabledDraws;
use super::impairments::Impairments;
use super::latency::Sampler;
use super::link::{Link, Settings};
use super::overlay::RandomEvent;
use super::packet::Packet;
use super::{DropReason, RuleOutcome};
use crate::core::Core;
use tumult_base::{Counter, Time, scale_draw};

/// The draw slots of a message's number, one for each kind of decision.
pub(super) mod slot {
    pub(in super::super) const LOSS: u64 = 0;
    pub(super) const LATENCY: u64 = 1;
    pub(super) const DUPLICATE: u64 = 2;
    pub(super) const REORDER: u64 = 3;
    pub(super) const REORDER_BY: u64 = 4;
    pub(super) const COPY_LATENCY: u64 = 5;
    pub(in super::super) const CORRUPT: u64 = 6;
    // `Counter::below` uses slot 7. Rare decisions have slots in the counter below.
}

/// A reordered packet is delayed by up to this many times its latency.
const REORDER_SPAN: u64 = 4;
/// The latency from a process to itself.
pub(super) const LOOPBACK: Duration = Duration::from_micros(20);

/// The conditions under which a link carries a packet.
#[derive(Clone, Copy, Debug)]
pub(super) struct LinkConditions {
    /// The probabilities of random events by [`RandomEvent`], on the link alone and with all faults, as bounds on 53 uniform
    /// bits.
    pub(super) own: [u64; 5],
    pub(super) all: [u64; 5],
    /// The delay in addition to the latency.
    pub(super) delay_ns: u64,
    pub(super) draws: EnabledDraws,
    pub(super) latency: Sampler,
}

impl LinkConditions {
    /// Returns the terms of a link without faults, bandwidth limits and other rare settings.
    #[inline(always)]
    pub(super) const fn of(chances: [u64; 5], latency: Sampler) -> Self {
        Self { own: chances, all: chances, delay_ns: 0, draws: EnabledDraws::DRAWN, latency }
    }
}

/// When a packet arrives, and how many copies of it arrive at another time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Passage {
    pub(super) at: Time,
    pub(super) copies: u32,
    pub(super) copies_at: Time,
}

impl Impairments {
    /// Decides whether and when a packet arrives. Its terms are `known` if neither a rare setting nor a fault applies
    /// to it; the compiler then removes the steps for these.
    #[inline(always)]
    pub(super) fn pass(
        &mut self,
        core: &mut Core,
        (link, settings): (&mut Link, &Settings),
        packet: &mut Packet,
        (fate, known, is_loopback): (RuleOutcome, Option<LinkConditions>, bool),
    ) -> Result<Passage, DropReason> {
        if fate.dropped {
            return Err(DropReason::Rule);
        }
        if is_loopback {
            core.tasks.expect_wake();
            return Ok(Passage { at: core.now + LOOPBACK, copies: 0, copies_at: Time::MAX });
        }
        let (key, number) = (link.key, packet.number);
        let terms = if let Some(terms) = known { terms } else { self.terms(core.now, key, settings, packet)? };
        if self.happens(packet, RandomEvent::Loss, &terms, (key, number, slot::LOSS)) {
            return Err(DropReason::Lost);
        }
        if known.is_none() {
            self.damage(core, key, packet, &terms)?;
        }
        let sent = core.now.as_nanos().saturating_add(fate.delay_ns).saturating_add(terms.delay_ns);
        let latency = |slot| terms.latency.sample(terms.draws.latency(key.draw(number, slot)));
        let takes = latency(slot::LATENCY);
        let mut at = Time::from_nanos(sent.saturating_add(takes));
        if self.happens(packet, RandomEvent::Reorder, &terms, (key, number, slot::REORDER)) {
            at += Duration::from_nanos(scale_draw(
                key.draw(number, slot::REORDER_BY),
                takes.saturating_mul(REORDER_SPAN),
            ));
        } else {
            at = at.max(link.last_arrival);
            link.last_arrival = at;
        }
        let twice = self.happens(packet, RandomEvent::Duplicate, &terms, (key, number, slot::DUPLICATE));
        let copies = fate.copies + u32::from(twice);
        let copies_take = if copies > 0 { latency(slot::COPY_LATENCY) } else { 0 };
        Ok(Passage { at, copies, copies_at: Time::from_nanos(sent.saturating_add(copies_take)) })
    }

    /// Returns whether a random event happens to a packet, by the given draw. If it would not have happened without the
    /// faults, it is attributed to one of them.
    #[inline(always)]
    pub(super) fn happens(
        &mut self,
        packet: &Packet,
        of: RandomEvent,
        terms: &LinkConditions,
        (key, number, slot): (Counter, u64, u64),
    ) -> bool {
        let (own, all) = (terms.own[of as usize], terms.all[of as usize]);
        let draw = if all > 0 { key.draw_less_than(all, number, slot) } else { None };
        if let Some(draw) = draw.filter(|_| all != own) {
            self.overlays.blame(packet.from, packet.to, of, own, draw);
        }
        draw.is_some()
    }
}
