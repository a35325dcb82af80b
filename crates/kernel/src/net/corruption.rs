//! Corruption of packets in transit.
//!
//! It *may* flip bits of a datagram's payload, deliver the datagram to another port, or let a checksum drop a packet.
//! It *must never* deliver a corrupted segment. Checksums that miss corruption are known from the field (Stone &
//! Partridge 2000, "When the CRC and TCP Checksum Disagree", SIGCOMM).

use tumult_base::{Counter, scale_draw};

use super::DropReason;
use super::overlay::{Overlays, RandomEvent};
use super::packet::{Content, Packet};
use super::passage::{LinkConditions, rare_draw, rare_slot, slot};
use crate::core::Core;
use crate::trace::{Hint, Kind};

/// A corrupted header misdirects one packet in this many to another port. The checksum detects the others.
const MISDIRECTED_ONE_IN: u64 = 4;

/// The corrupted part of a packet, as the trace records it.
#[derive(Clone, Copy)]
enum Part {
    Payload = 1,
    Port = 2,
}

/// Draws whether a packet is corrupted, and changes it if so. `key` is that of its link. Returns `Err` if a checksum
/// then drops the packet.
#[cold]
pub(super) fn corrupt(
    core: &mut Core,
    key: Counter,
    packet: &mut Packet,
    conditions: &LinkConditions,
    overlays: &mut Overlays,
) -> Result<(), DropReason> {
    let (number, is_datagram) = (packet.number, packet.content == Content::Datagram);
    let draw = |slot| rare_draw(key, number, slot);
    if conditions.happens(RandomEvent::CorruptHeader, (key.below(number), 0, rare_slot::HEADER), packet, overlays) {
        if !is_datagram || scale_draw(draw(rare_slot::MISDIRECTED), MISDIRECTED_ONE_IN) > 0 {
            return Err(DropReason::Checksum);
        }
        packet.to_port ^= 1 << scale_draw(draw(rare_slot::PORT_BIT), 16);
        record(core, packet, Part::Port, &packet.to_port.to_le_bytes());
    }
    let has_payload = !is_datagram || !packet.bytes.is_empty();
    if has_payload && conditions.happens(RandomEvent::Corrupt, (key, number, slot::CORRUPT), packet, overlays) {
        if !is_datagram {
            return Err(DropReason::Checksum);
        }
        flip_bits(&mut packet.bytes, draw);
        record(core, packet, Part::Payload, &packet.bytes);
        core.trace.hint(core.now, packet.to, Hint::CorruptedDatagram);
    }
    Ok(())
}

fn record(core: &mut Core, packet: &Packet, part: Part, new_bytes: &[u8]) {
    let pair = core.pair(packet.from.0, packet.to.0);
    core.trace.note(core.now, Kind::Corrupt, pair, (part as u64) << 56 | packet.number, new_bytes);
}

/// Flips one to three neighbouring bits.
fn flip_bits(bytes: &mut [u8], draw: impl Fn(u64) -> u64) {
    let bits = bytes.len() as u64 * 8;
    let first = scale_draw(draw(rare_slot::FIRST_BIT), bits);
    for n in 0..=scale_draw(draw(rare_slot::BIT_COUNT), 3) {
        let bit = (first + n) % bits;
        bytes[bit as usize / 8] ^= 1 << (bit % 8);
    }
}
