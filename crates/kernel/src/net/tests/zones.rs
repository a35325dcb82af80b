//! Zone settings apply to exactly the links of the zone.

use super::*;
use crate::net::Latency;

fn latency(wire: &mut Wire, from: ProcessId, to: ProcessId) -> Latency {
    wire.net.links.config(from, to).latency
}

#[test]
fn zone_settings_apply_to_existing_and_new_links() {
    let mut wire = Wire::new(|_| {});
    wire.send(A, B, b"a link that is there before it has a zone");
    wire.net.links.change_zones(0, 1, |c| c.latency = Latency::ms(40));
    wire.net.links.change_zones(1, 0, |c| c.latency = Latency::ms(60));
    wire.net.links.place(A, 0);
    wire.net.links.place(B, 1);
    assert_eq!(latency(&mut wire, A, B), Latency::ms(40));
    assert_eq!(latency(&mut wire, B, A), Latency::ms(60), "each direction has its own settings");
    assert_eq!(latency(&mut wire, A, C), Latency::ms(1), "C is in no zone");
    wire.net.links.place(C, 1);
    assert_eq!(latency(&mut wire, A, C), Latency::ms(40));
    assert_eq!(latency(&mut wire, C, B), Latency::ms(1), "links within zone 1 have the default settings");
}

#[test]
fn explicit_link_settings_override_defaults_and_zones() {
    let mut wire = Wire::new(|_| {});
    let as_all = wire.net.links.config(A, B);
    wire.net.links.set_config(A, B, as_all);
    wire.net.links.change_default(|c| c.latency = Latency::ms(7));
    wire.net.links.change_zones(0, 0, |c| c.loss = p(0.5));
    wire.net.links.place(A, 0);
    wire.net.links.place(B, 0);
    assert_eq!(wire.net.links.config(A, B), as_all);
    assert_eq!(latency(&mut wire, B, A), Latency::ms(7), "other defaults also apply in zones");
    assert_eq!(wire.net.links.config(B, A).loss, p(0.5));
    wire.net.links.change_default(|c| c.duplicate = p(0.1));
    assert_eq!((wire.net.links.config(B, A).loss, wire.net.links.config(B, A).duplicate), (p(0.5), p(0.1)));
}
