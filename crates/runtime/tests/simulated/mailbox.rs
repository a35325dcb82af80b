//! Mailboxes.

use std::time::Duration;
use tumult_sim::Sim;
use tumult_sim::net::*;
use tumult_sim::net::{PacketAction, decode, encode, rule};
use tumult_sim::time::sleep;

/// `b` sends 100 numbers to `a`, which returns the numbers that it received.
fn numbers(sim: &mut Sim) -> tumult_sim::Process {
    let a = sim.client("a", || async {
        let mailbox = Mailbox::<u64>::bind("0.0.0.0:9").await.unwrap();
        let mut got = vec![];
        while let Ok(received) = tumult_sim::time::timeout(Duration::from_secs(1), mailbox.recv()).await {
            got.push(received.unwrap().0);
        }
        got
    });
    sim.process("b", || async {
        let mailbox = Mailbox::<u64>::bind(0).await.unwrap();
        for n in 0..100 {
            mailbox.send("a:9", &n).unwrap();
            sleep(Duration::from_millis(1)).await;
        }
    });
    a
}

fn received(sim: &mut Sim, a: tumult_sim::Process) -> Vec<u64> {
    sim.run().output::<Vec<u64>>(a).unwrap().clone()
}

#[test]
fn messages_are_lost_duplicated_and_reordered_only_on_a_bad_link() {
    let mut sim = Sim::new(1);
    let a = numbers(&mut sim);
    assert_eq!(received(&mut sim, a), (0..100).collect::<Vec<_>>());

    let mut sim = Sim::new(1);
    let a = numbers(&mut sim);
    sim.links().loss(0.2).duplicate(0.2).reorder(0.2);
    let got = received(&mut sim, a);
    assert!((0..100).any(|n| !got.contains(&n)), "some are lost");
    assert!((0..100).any(|n| got.iter().filter(|g| **g == n).count() == 2), "some are duplicated");
    assert!(!got.is_sorted(), "some are reordered");
}

#[test]
fn rule_can_decode_and_rewrite_messages() {
    let mut sim = Sim::new(1);
    let a = numbers(&mut sim);
    rule(|packet| match decode::<u64>(packet.bytes) {
        Some(7) => PacketAction::Drop,
        Some(8) => PacketAction::Rewrite(encode(&800_u64).unwrap()),
        _ => PacketAction::Pass,
    })
    .forever();
    let got = received(&mut sim, a);
    assert_eq!(got[6..9], [6, 800, 9]);
}

#[test]
fn undecodable_datagrams_are_counted_and_skipped() {
    let mut sim = Sim::with_config(tumult_sim::SimConfig { record: true, ..Default::default() });
    let a = sim.client("a", || async {
        let mailbox = Mailbox::<(u32, String)>::bind(9).await.unwrap();
        let got = mailbox.recv().await.unwrap().0;
        (got, mailbox.undecodable())
    });
    sim.process("b", || async {
        let socket = UdpSocket::bind("0.0.0.0:0").await.unwrap();
        socket.try_send_to(&[0xff; 3], "a:9").unwrap();
        socket.try_send_to(&encode(&(1_u32, "one", 0_u8)).unwrap(), "a:9").unwrap();
        socket.try_send_to(&encode(&(1_u32, "one")).unwrap(), "a:9").unwrap();
    });
    assert_eq!(sim.run().output(a), Some(&((1_u32, "one".to_string()), 2_u64)));
    let recording = sim.recording().unwrap();
    let notes = recording.iter().filter(|r| r.kind == tumult_kernel::trace::Kind::Note).count();
    assert_eq!(notes, 2);
}

#[test]
fn payloads_are_in_the_trace_hash() {
    let trace = |n: u64| {
        let mut sim = Sim::new(1);
        sim.process("b", || async {});
        sim.client("a", move || async move { Mailbox::bind(0).await.unwrap().send("b:9", &n).unwrap() });
        sim.run().trace()
    };
    assert_eq!(trace(1), trace(1));
    assert_ne!(trace(1), trace(2));
}

#[test]
fn port_number_without_a_host_addresses_the_calling_process() {
    let mut sim = Sim::new(1);
    let a = sim.client("a", || async {
        let mailbox = Mailbox::<u8>::bind(9).await.unwrap();
        mailbox.send(9, &5).unwrap();
        mailbox.recv().await.unwrap().0
    });
    assert_eq!(sim.run().output::<u8>(a), Some(&5));
}
