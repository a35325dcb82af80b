//! Tests of bandwidth, queues, jitter, burst loss and corruption: their effects, and what they must not affect.

use super::*;
use tumult_base::{Bandwidth, BurstLoss, Bytes};

/// Sends `packets` packets at once; each has 1,000 bytes on the wire.
fn thousands(wire: &mut Wire, packets: u64) {
    for _ in 0..packets {
        wire.send(A, B, &[0; 972]);
    }
}

fn arrivals(fates: &[Came]) -> Vec<u128> {
    let at = |f: &Came| match f {
        Came::At(at, _) => Some(at.as_millis()),
        Came::Not(_) => None,
    };
    fates.iter().filter_map(at).collect()
}

#[test]
fn transmission_time_is_size_divided_by_bandwidth() {
    let mut wire = Wire::new(|c| c.bandwidth = Some(Bandwidth::bytes_per_second(1_000_000)));
    thousands(&mut wire, 3);
    wire.run_to(MS * 10);
    thousands(&mut wire, 1);
    assert_eq!(arrivals(&wire.fates(4)), [2, 3, 4, 12], "1 ms of transmission each, in turn, plus 1 ms of latency");
}

#[test]
fn full_queue_drops_only_new_packets() {
    let slow = |c: &mut LinkConfig| {
        c.bandwidth = Some(Bandwidth::bytes_per_second(1_000_000));
        c.queue = Bytes(3_000);
    };
    let mut wire = Wire::new(slow);
    thousands(&mut wire, 5);
    wire.run_to(MS);
    thousands(&mut wire, 2);
    let fates = wire.fates(7);
    let full: Vec<usize> = (0..7).filter(|n| fates[*n] == Came::Not(DropReason::QueueFull)).collect();
    assert_eq!(full, [3, 4, 6], "after 1 ms, there is room for one more");
    let mut wire = Wire::new(slow);
    wire.send(A, B, &[0; 10_000]);
    assert_eq!(arrivals(&wire.fates(1)).len(), 1, "a packet larger than the queue passes if the queue is empty");
}

#[test]
fn links_do_not_share_a_queue() {
    let mut wire = Wire::new(|c| c.bandwidth = Some(Bandwidth::bytes_per_second(1_000_000)));
    wire.send(C, B, &[0; 9_972]);
    wire.send(B, A, &[0; 9_972]);
    thousands(&mut wire, 1);
    assert_eq!(arrivals(&wire.fates(1)), [2]);
}

#[test]
fn jitter_is_bounded_and_keeps_the_packet_order() {
    let fates = Wire::new(|c| c.jitter = MS / 2).stream(1_000);
    let late: Vec<Duration> = (0..)
        .zip(&fates)
        .map(|(n, f)| match f {
            Came::At(at, _) => at.saturating_sub(MS * (n + 1)),
            Came::Not(why) => panic!("{why:?}"),
        })
        .collect();
    assert!(late.iter().all(|d| *d < MS / 2));
    assert!(late.iter().any(|d| *d < MS / 20) && late.iter().any(|d| *d > MS * 45 / 100));
    let mut at_once = Wire::new(|c| c.jitter = MS * 50);
    thousands(&mut at_once, 100);
    let all = arrivals(&at_once.fates(100));
    assert!(all.is_sorted() && all[99] > all[0]);
}

#[test]
fn burst_loss_has_the_configured_rate_and_length() {
    let burst = BurstLoss::new(p(0.02), p(0.2));
    let fates = Wire::new(|c| c.burst_loss = Some(burst)).stream(20_000);
    let lost: Vec<bool> = fates.iter().map(is_lost).collect();
    let all = lost.iter().filter(|l| **l).count();
    let bursts = lost.windows(2).filter(|w| !w[0] && w[1]).count();
    let (share, length) = (all as f64 / 20_000.0, all as f64 / bursts as f64);
    assert!((share - burst.mean()).abs() < 0.015, "{share}");
    assert!((length - 5.0).abs() < 0.7, "{length}");
}

#[test]
fn burst_loss_depends_only_on_the_packet_number() {
    let with = |c: &mut LinkConfig| c.burst_loss = Some(BurstLoss::new(p(0.1), p(0.3)));
    let alone: Vec<bool> = Wire::new(with).stream(300).iter().map(is_lost).collect();
    // Meanwhile, a rule and a cut drop some packets, and another link is busy.
    let mut wire = Wire::new(with);
    for n in 0..300_u64 {
        match n {
            50..100 => wire.launch(A, B, b"rule", RuleOutcome { dropped: true, ..RuleOutcome::default() }),
            _ => wire.send(A, B, b"free"),
        }
        wire.send(C, B, b"other");
        if n == 149 {
            wire.add(1, &[A], &[B], LinkChange::Cut);
        }
        if n == 179 {
            wire.net.lift(&mut wire.core, OverlayId(1));
        }
        wire.run_to(MS * (n as u32 * 3 + 3));
    }
    let fates = wire.fates(300);
    let free = (0..50).chain(100..149).chain(180..300);
    assert!(free.clone().any(|n| alone[n]));
    assert!(free.clone().all(|n| is_lost(&fates[n]) == alone[n]), "the same packets are lost");
}

#[test]
fn corrupted_payload_differs_in_at_most_three_bits() {
    let fates = Wire::new(|c| c.corrupt = p(0.3)).stream(2_000);
    let mut damaged = 0;
    for (n, fate) in (0_u64..).zip(&fates) {
        let Came::At(_, bytes) = fate else { panic!("a packet was dropped: {fate:?}") };
        let bits = (u64::from_le_bytes(bytes[..].try_into().unwrap()) ^ n).count_ones();
        assert!(bits <= 3, "{bits} bits");
        damaged += u32::from(bits > 0);
    }
    assert!((500..700).contains(&damaged), "{damaged}");
    let mut wire = Wire::new(|c| c.corrupt = Probability::ALWAYS);
    wire.send(A, B, &[]);
    assert_eq!(wire.fates(1), [Came::At(MS, vec![])], "an empty payload cannot be corrupted");
}

#[test]
fn corrupted_header_drops_or_misdirects_the_packet() {
    let fates = Wire::new(|c| c.corrupt_header = Probability::ALWAYS).stream(1_000);
    let count = |why| fates.iter().filter(|f| **f == Came::Not(why)).count();
    assert_eq!(
        count(DropReason::Checksum) + count(DropReason::NoListener),
        1_000,
        "no socket is bound to the other ports"
    );
    assert!((200..300).contains(&count(DropReason::NoListener)));
    let mut wire = Wire::new(|c| c.corrupt_header = Probability::ALWAYS);
    for port in (0..16).map(|bit| 9 ^ (1 << bit)) {
        wire.net.udp_sockets.bind_at(B, port, Scope::Any).unwrap();
    }
    let fates = wire.stream(1_000);
    let misled: Vec<(u64, &Came)> = (0..).zip(&fates).filter(|f| *f.1 != Came::Not(DropReason::Checksum)).collect();
    assert!(misled.len() > 200);
    assert!(misled.iter().all(|(n, f)| matches!(f, Came::At(_, bytes) if *bytes == n.to_le_bytes())));
}

#[test]
fn corruption_does_not_change_other_random_draws() {
    let lossy = |c: &mut LinkConfig| (c.loss, c.reorder, c.duplicate) = (p(0.2), p(0.2), p(0.2));
    let plain = Wire::new(lossy).stream(500);
    let impairments = Wire::new(|c| {
        lossy(c);
        (c.corrupt, c.bandwidth) = (p(0.5), Some(Bandwidth::gbit(u64::MAX)));
    });
    let impairments = impairments.stream(500);
    let mut damaged = 0;
    for (a, b) in plain.iter().zip(&impairments) {
        match (a, b) {
            (Came::At(a, x), Came::At(b, y)) => {
                assert_eq!(a, b);
                damaged += u32::from(x != y);
            }
            _ => assert_eq!(a, b),
        }
    }
    assert!(damaged > 100 && plain.iter().any(is_lost));
}
