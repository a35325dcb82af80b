//! Packet rules: decisions that user code makes about a packet before its link treats it.

use std::time::Duration;

use super::TcpFlags;
use tumult_base::{ProcessId, RuleId, Time, nanos};

/// A packet as a rule sees it.
#[derive(Clone, Copy, Debug)]
pub struct PacketView<'a> {
    /// The sending process.
    pub from: ProcessId,
    /// The source port.
    pub from_port: u16,
    /// The receiving process.
    pub to: ProcessId,
    /// The destination port.
    pub to_port: u16,
    /// The payload. For a TCP segment, it is the part of the stream that the segment carries, which can be empty.
    pub bytes: &'a [u8],
    /// The flags of a TCP segment; `None` for a datagram.
    pub tcp: Option<TcpFlags>,
    /// The virtual time at which it is sent.
    pub at: Time,
}

/// The action that a rule takes on a packet.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum PacketAction {
    /// Leaves the decision to the next rule, and finally to the link.
    #[default]
    Pass,
    /// Drops the packet.
    Drop,
    /// Delays the packet by this duration, in addition to the latency of the link.
    Delay(Duration),
    /// Sends this many extra copies.
    Duplicate(u32),
    /// Replaces the payload.
    Rewrite(Vec<u8>),
}

/// The named rules, with the active faults that enable each, and the number of its decisions. Their closures are stored
/// elsewhere.
#[derive(Debug, Default)]
pub struct NamedRules(Vec<Named>);

#[derive(Debug)]
struct Named {
    name: Box<str>,
    /// The number of active faults that enable it.
    on: u32,
    hits: u64,
}

impl NamedRules {
    /// Declares a rule, which is disabled at first. Returns `None` if the name is taken.
    pub fn declare(&mut self, name: &str) -> Option<RuleId> {
        if self.names().any(|n| n == name) {
            return None;
        }
        self.0.push(Named { name: name.into(), on: 0, hits: 0 });
        Some(RuleId(self.0.len() as u32 - 1))
    }

    /// Returns the names of all rules, by ID.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(|r| &*r.name)
    }

    fn get_mut(&mut self, rule: RuleId) -> Option<&mut Named> {
        self.0.get_mut(rule.0 as usize)
    }

    pub(super) fn switch(&mut self, rule: RuleId, on: bool) {
        if let Some(rule) = self.get_mut(rule) {
            rule.on = if on { rule.on + 1 } else { rule.on.saturating_sub(1) };
        }
    }

    /// Returns whether an active fault enables the rule.
    pub fn is_on(&self, rule: RuleId) -> bool {
        self.0.get(rule.0 as usize).is_some_and(|r| r.on > 0)
    }

    pub(super) fn any_on(&self) -> bool {
        self.0.iter().any(|r| r.on > 0)
    }

    /// Counts a packet about which the rule decided.
    pub fn hit(&mut self, rule: RuleId) {
        if let Some(rule) = self.get_mut(rule) {
            rule.hits += 1;
        }
    }

    /// Returns the number of packets about which the rule decided.
    pub fn hits(&self, rule: RuleId) -> u64 {
        self.0.get(rule.0 as usize).map_or(0, |r| r.hits)
    }
}

/// The decisions of the packet rules, which apply before the link treats the packet. By default, no rule has decided.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RuleOutcome {
    pub(crate) dropped: bool,
    pub(crate) delay_ns: u64,
    /// The number of additional copies of the packet.
    pub copies: u32,
}

impl RuleOutcome {
    /// Maximum number of copies of one packet. Each of them takes memory until it arrives.
    pub const COPIES_MAX: u32 = 1_000_000;

    /// Applies a verdict. Returns the new payload if the verdict replaces it.
    pub fn decide(&mut self, verdict: PacketAction) -> Option<Vec<u8>> {
        match verdict {
            PacketAction::Pass => {}
            PacketAction::Drop => self.dropped = true,
            PacketAction::Delay(d) => self.delay_ns = self.delay_ns.saturating_add(nanos(d)),
            PacketAction::Duplicate(n) => self.copies = self.copies.saturating_add(n),
            PacketAction::Rewrite(bytes) => return Some(bytes),
        }
        None
    }
}
