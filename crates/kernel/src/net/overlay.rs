//! Overlays: temporary changes that faults make to links, such as cuts, holds, extra loss, duplication, delay,
//! corruption and bandwidth limits.

use std::time::Duration;

use super::DropReason;
use super::impairments::{Chain, Sent};
use crate::trace::Trace;
use tumult_base::collections::HashMap;
use tumult_base::{
    Bandwidth, LinkChange, OverlayId, Probability, ProbabilityInternals as _, ProcessId, ProcessSet, Reach, Time,
    VecMap, nanos,
};

#[derive(Debug)]
struct Overlay {
    change: LinkChange,
    since: Time,
    /// The burst loss chains by link, and the loss probability that they give the current packet.
    chains: HashMap<(ProcessId, ProcessId), Chain>,
    burst: Probability,
    /// Packets that a hold keeps back, in order of arrival.
    held: Vec<u32>,
    /// Number of packets that it lost, held, duplicated, reordered, delayed or corrupted.
    hits: u64,
    /// The trace event with which it began.
    began: u32,
}

/// The random events that an overlay can make more likely.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RandomEvent {
    Loss,
    Duplicate,
    Reorder,
    Corrupt,
    CorruptHeader,
}

impl Overlay {
    /// Returns the event that it makes more likely, and the probability that it adds for the current packet.
    const fn chance(&self) -> Option<(RandomEvent, Probability)> {
        match self.change {
            LinkChange::Loss(p) => Some((RandomEvent::Loss, p)),
            LinkChange::BurstLoss(_) => Some((RandomEvent::Loss, self.burst)),
            LinkChange::Duplicate(p) => Some((RandomEvent::Duplicate, p)),
            LinkChange::Reorder(p) => Some((RandomEvent::Reorder, p)),
            LinkChange::Corrupt(p) => Some((RandomEvent::Corrupt, p)),
            LinkChange::CorruptHeader(p) => Some((RandomEvent::CorruptHeader, p)),
            _ => None,
        }
    }

    /// Counts a packet that the overlay treated differently than its link would have.
    fn hit(&mut self, touched: &mut Vec<u32>) {
        self.hits += 1;
        touched.push(self.began);
    }

    /// Returns whether it cuts its links at `now`.
    fn cuts(&self, now: Time) -> bool {
        match self.change {
            LinkChange::Cut => true,
            LinkChange::Flap(down, up) => {
                let for_ns = nanos(now.saturating_since(self.since));
                let period = nanos(down).saturating_add(nanos(up)).max(1);
                for_ns % period < nanos(down)
            }
            _ => false,
        }
    }
}

/// The combined effect of all overlays on one packet.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) struct OverlayEffects {
    /// The probabilities that they add, by [`RandomEvent`].
    pub(super) chances: [Probability; 5],
    pub(super) delay: Duration,
    /// The lowest of the link's own bandwidth and all limits.
    pub(super) bandwidth: Option<Bandwidth>,
}

/// Finds the overlays that affect a link.
#[derive(Debug, Default)]
struct Reaches {
    /// The reach of each active overlay, oldest first.
    all: Vec<(OverlayId, Reach)>,
    /// Processes between which no overlay has an effect.
    healed: ProcessSet,
    /// Number of changes of the fields above.
    changes: u64,
    /// For each link that was looked up, the overlays that affect it, and the number of changes at that time.
    known: HashMap<(ProcessId, ProcessId), (u64, Vec<OverlayId>)>,
}

impl Reaches {
    /// Returns the overlays that affect packets from `from` to `to`, oldest first.
    fn on(&mut self, from: ProcessId, to: ProcessId) -> &[OverlayId] {
        let (changes, overlays) = self.known.entry((from, to)).or_default();
        if *changes != self.changes {
            *changes = self.changes;
            let is_healed = self.healed.contains(from) && self.healed.contains(to);
            let reaching = self.all.iter().filter(|(_, reach)| !is_healed && reach.covers(from, to));
            overlays.clear();
            overlays.extend(reaching.map(|(id, _)| *id));
        }
        overlays
    }
}

/// All active overlays.
#[derive(Debug, Default)]
pub(super) struct Overlays {
    all: VecMap<OverlayId, Overlay>,
    reaches: Reaches,
    /// The start events of the overlays that affected the current packet.
    touched: Vec<u32>,
}

impl Overlays {
    #[inline]
    pub(super) fn is_empty(&self) -> bool {
        self.all.is_empty()
    }

    /// Returns whether any overlay affects packets from `from` to `to`.
    #[cold]
    pub(super) fn affect_link(&mut self, from: ProcessId, to: ProcessId) -> bool {
        !self.reaches.on(from, to).is_empty()
    }

    /// Adds an overlay. `began` is the trace event with which it begins.
    pub(super) fn add(&mut self, (id, began): (OverlayId, u32), reach: Reach, change: LinkChange, since: Time) {
        let (chains, burst) = (HashMap::default(), Probability::NEVER);
        self.all.insert(id, Overlay { change, since, chains, burst, held: vec![], hits: 0, began });
        self.reaches.all.push((id, reach));
        self.reaches.changes += 1;
    }

    /// Ends an overlay and returns the packets that it held, or `None` if there is no overlay with this id.
    pub(super) fn lift(&mut self, id: OverlayId) -> Option<Vec<u32>> {
        let lifted = self.all.remove(&id)?;
        self.reaches.all.retain(|(other, _)| *other != id);
        self.reaches.changes += 1;
        Some(lifted.held)
    }

    /// Ends the effect of all overlays, current and future, on packets between two processes of `healed`. Returns the
    /// packets that are no longer held. `ends` returns the sender and the receiver of a packet.
    pub(super) fn heal(&mut self, healed: ProcessSet, ends: impl Fn(u32) -> (ProcessId, ProcessId)) -> Vec<u32> {
        let is_free = |packet: &mut u32| healed.contains(ends(*packet).0) && healed.contains(ends(*packet).1);
        let mut released = vec![];
        for (id, _) in &self.reaches.all {
            released.extend(self.all.get_mut(id).into_iter().flat_map(|o| o.held.extract_if(.., is_free)));
        }
        self.reaches.healed = healed;
        self.reaches.changes += 1;
        released
    }

    /// Records in the trace that the overlays that affected the current packet are causes of `event`.
    #[inline]
    pub(super) fn record_causes(&mut self, trace: &mut Trace, event: u32) {
        while let Some(began) = self.touched.pop() {
            trace.add_cause_of(event, began);
        }
    }

    /// Returns how many packets an active overlay has treated differently than their links would have.
    pub(super) fn hits(&self, id: OverlayId) -> Option<u64> {
        self.all.get(&id).map(|o| o.hits)
    }

    /// Attributes a random event to the overlay that caused it. `base` is the probability of the event on the link
    /// itself, as a bound on 53 bits, and `draw` made it happen. The event counts for the first overlay without which
    /// it would not have happened.
    #[cold]
    pub(super) fn blame(&mut self, from: ProcessId, to: ProcessId, of: RandomEvent, base: u64, draw: u64) {
        let mut sum = base;
        for id in self.reaches.on(from, to) {
            if draw >> 11 < sum {
                return;
            }
            let Some(o) = self.all.get_mut(id) else { continue };
            let Some((_, p)) = o.chance().filter(|chance| chance.0 == of) else { continue };
            sum = either(sum, p);
            if draw >> 11 < sum {
                o.hit(&mut self.touched);
            }
        }
    }

    /// Returns the combined effect of the overlays on a packet that is sent now, or the reason that they drop it.
    /// `bandwidth` is that of its link.
    #[cold]
    pub(super) fn effects(&mut self, sent: &Sent, bandwidth: Option<Bandwidth>) -> Result<OverlayEffects, DropReason> {
        let (mut effects, mut dropped) = (OverlayEffects { bandwidth, ..OverlayEffects::default() }, None);
        for id in self.reaches.on(sent.from, sent.to) {
            let Some(o) = self.all.get_mut(id) else { continue };
            let cuts = o.cuts(sent.at) || o.change == LinkChange::BlackHole && sent.uses_stream;
            let loses = o.change == LinkChange::LoseMessage(sent.number);
            let mut slows = true;
            match o.change {
                LinkChange::Delay(d) => effects.delay = effects.delay.saturating_add(d),
                LinkChange::Throttle(limit) if effects.bandwidth.is_none_or(|lowest| limit < lowest) => {
                    effects.bandwidth = Some(limit);
                }
                _ => slows = false,
            }
            dropped = if cuts { Some(DropReason::Cut) } else { dropped.or(loses.then_some(DropReason::Lost)) };
            if cuts || loses || slows {
                o.hit(&mut self.touched);
            }
            if let LinkChange::BurstLoss(burst) = o.change {
                o.burst = o.chains.entry((sent.from, sent.to)).or_default().loss(&burst, sent.key, sent.number);
                if !sent.draws.random_events {
                    continue;
                }
            }
            if let Some((of, p)) = o.chance() {
                effects.chances[of as usize] = add(effects.chances[of as usize], p);
            }
        }
        dropped.map_or(Ok(effects), Err)
    }

    /// Decides what happens to a packet that is due to arrive now.
    #[cold]
    pub(super) fn handle_arrival(&mut self, packet: u32, from: ProcessId, to: ProcessId, now: Time) -> Arrival {
        for id in self.reaches.on(from, to) {
            let Some(o) = self.all.get_mut(id) else { continue };
            if o.cuts(now) {
                o.hit(&mut self.touched);
                return Arrival::Cut;
            }
            if o.change == LinkChange::Hold {
                o.held.push(packet);
                o.hit(&mut self.touched);
                return Arrival::Held;
            }
        }
        Arrival::Free
    }
}

/// The effect of the overlays on a packet that is due to arrive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Arrival {
    Free,
    Cut,
    Held,
}

/// Returns the probability that at least one of two independent events happens.
fn add(a: Probability, b: Probability) -> Probability {
    Probability::new(1.0 - (1.0 - a.get()) * (1.0 - b.get())).unwrap_or(Probability::ALWAYS)
}

/// Combines probabilities as [`add`] does, with the first one and the result as bounds on 53 bits.
pub(super) fn either(bound: u64, p: Probability) -> u64 {
    if !p.possible() {
        return bound;
    }
    let a = bound as f64 / 9_007_199_254_740_992.0;
    Probability::new(1.0 - (1.0 - a) * (1.0 - p.get())).unwrap_or(Probability::ALWAYS).bound()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::net::chosen::EnabledDraws;
    use tumult_base::{Counter, CounterInternals as _};

    #[test]
    fn overlays_combine_and_can_be_lifted() {
        let (a, b, c) = (ProcessId(0), ProcessId(1), ProcessId(2));
        let reach = |both_ways| Reach { from: [a].into_iter().collect(), to: [b].into_iter().collect(), both_ways };
        let mut all = Overlays::default();
        all.add((OverlayId(1), 0), reach(false), LinkChange::Cut, Time::ZERO);
        all.add((OverlayId(2), 0), reach(true), LinkChange::Delay(Duration::from_millis(5)), Time::ZERO);
        all.add((OverlayId(3), 0), reach(true), LinkChange::Delay(Duration::from_millis(2)), Time::ZERO);
        let mut conditions = |from, to| {
            let (at, key, draws) = (Time::ZERO, Counter::ZERO, EnabledDraws::ALL);
            all.effects(&Sent { from, to, at, key, number: 0, draws, uses_stream: false }, None)
        };
        assert!(conditions(a, b) == Err(DropReason::Cut) && conditions(a, c).is_ok());
        assert_eq!(conditions(b, a).unwrap().delay, Duration::from_millis(7));
        assert_eq!(all.handle_arrival(9, a, b, Time::ZERO), Arrival::Cut);
        assert_eq!(all.lift(OverlayId(1)), Some(vec![]));
        assert_eq!(all.lift(OverlayId(1)), None);
        all.add((OverlayId(4), 0), reach(false), LinkChange::Hold, Time::ZERO);
        let mut arrives = |packet| all.handle_arrival(packet, a, b, Time::ZERO);
        assert_eq!((arrives(9), arrives(7)), (Arrival::Held, Arrival::Held));
        assert_eq!(all.hits(OverlayId(4)), Some(2));
        assert_eq!(all.lift(OverlayId(4)), Some(vec![9, 7]));
        assert_eq!(all.hits(OverlayId(4)), None);
    }

    #[test]
    fn healed_processes_reach_each_other_and_no_others() {
        let [a, b, c] = [0, 1, 2].map(ProcessId);
        let everyone: ProcessSet = [a, b, c].into_iter().collect();
        let reach = Reach { from: everyone.clone(), to: everyone, both_ways: false };
        let mut all = Overlays::default();
        all.add((OverlayId(1), 0), reach.clone(), LinkChange::Hold, Time::ZERO);
        let ends = |packet: u32| if packet == 1 { (a, b) } else { (b, c) };
        for packet in [1, 2] {
            assert_eq!(all.handle_arrival(packet, ends(packet).0, ends(packet).1, Time::ZERO), Arrival::Held);
        }
        assert_eq!(all.heal([a, b].into_iter().collect(), ends), [1]);
        all.add((OverlayId(2), 0), reach, LinkChange::Cut, Time::ZERO);
        assert_eq!(all.handle_arrival(3, b, a, Time::ZERO), Arrival::Free);
        assert_eq!(all.lift(OverlayId(1)), Some(vec![2]));
        assert_eq!(all.handle_arrival(4, b, c, Time::ZERO), Arrival::Cut);
    }

    #[test]
    fn packet_loss_is_attributed_to_the_overlay_that_caused_it() {
        let (a, b) = (ProcessId(0), ProcessId(1));
        let reach = Reach { from: [a].into_iter().collect(), to: [b].into_iter().collect(), both_ways: false };
        let mut all = Overlays::default();
        let half = Probability::new(0.5).unwrap();
        all.add((OverlayId(1), 0), reach.clone(), LinkChange::Loss(half), Time::ZERO);
        all.add((OverlayId(2), 0), reach.clone(), LinkChange::Duplicate(Probability::ALWAYS), Time::ZERO);
        all.add((OverlayId(3), 0), reach, LinkChange::Loss(Probability::ALWAYS), Time::ZERO);
        let quarter = Probability::new(0.25).unwrap();
        let mut lose =
            |fraction: f64| all.blame(a, b, RandomEvent::Loss, quarter.bound(), (fraction * libm::exp2(64.0)) as u64);
        lose(0.2); // lost by the link itself
        lose(0.3); // lost by the first overlay: 0.25 and 0.5 combine to 0.625
        lose(0.6);
        lose(0.7); // lost by the other overlay
        assert_eq!([1, 2, 3].map(|n| all.hits(OverlayId(n))), [Some(2), Some(0), Some(1)]);
    }
}
