//! Tests of retransmission: when lost segments are sent again, and how often.

use std::io::ErrorKind;

use super::super::{ACK, PROBE, Segment, TcpConfig};
use super::wire::{Wire, ms};
use tumult_base::{Bytes, nanos};

fn small() -> TcpConfig {
    TcpConfig::default().segment(Bytes(1000))
}

/// Matches segments to the server that carry data from position `seq`.
fn carries(seq: u64) -> impl Fn(&Segment) -> bool {
    move |s| s.to.side() == 1 && s.len > 0 && s.seq == seq
}

/// Returns a predicate that is true only for the first segment that `which` matches.
fn once(which: impl Fn(&Segment) -> bool) -> impl FnMut(&Segment) -> bool {
    let mut done = false;
    move |s| which(s) && !std::mem::replace(&mut done, true)
}

#[test]
fn retransmissions_back_off_and_are_not_timed() {
    let mut w = Wire::new(small());
    let (client, server, _) = w.pair();
    w.lose(|s| s.len > 0);
    w.write(client, b"0123456789");
    w.run(ms(4_000));
    assert_eq!(w.sent(carries(0)), [10, 210, 610, 1410, 3010]);
    w.lose(|_| false);
    w.run(ms(8_000));
    assert_eq!(w.read(server, 99).unwrap().unwrap(), b"0123456789");
    let end = &w.ends()[0];
    assert_eq!((end.srtt, end.rto), (Some(nanos(ms(2))), nanos(ms(6_400))), "only the handshake was measured");
    w.write(client, b"x");
    w.run(ms(9_000));
    assert_eq!(w.ends()[0].rto, nanos(ms(200)), "the new segment was measured");
}

#[test]
fn connection_times_out_after_the_last_retransmission() {
    let mut w = Wire::new(small().retries(3));
    let (client, server, _) = w.pair();
    w.lose(|_| true);
    w.write(client, b"x");
    w.run(ms(3_009));
    assert_eq!(w.read(client, 1).unwrap(), None);
    w.run(ms(9_000));
    assert_eq!(w.sent(carries(0)), [10, 210, 610, 1410]);
    assert_eq!(w.read(client, 1).unwrap_err().kind(), ErrorKind::TimedOut);
    w.lose(|_| false);
    w.close(client);
    w.close(server);
    w.run(ms(10_000));
    assert_eq!(w.tcp.connections(), 0);
}

#[test]
fn acknowledgements_wait_for_a_second_segment_or_40_ms() {
    let mut w = Wire::new(small());
    let (client, ..) = w.pair();
    w.write(client, b"x");
    w.run(ms(100));
    w.write(client, &[0; 2000]);
    w.run(ms(200));
    assert_eq!(w.sent(|s| s.to.side() == 0 && s.is_bare()), [51, 101]);
}

#[test]
fn three_duplicate_acknowledgements_trigger_a_retransmission() {
    for (len, again) in [(4_000, 12), (3_000, 210)] {
        let mut w = Wire::new(small());
        let (client, ..) = w.pair();
        w.lose(once(carries(0)));
        w.write(client, &vec![0; len]);
        w.run(ms(1_000));
        assert_eq!(w.sent(carries(0)), [10, again]);
    }
}

#[test]
fn outdated_acknowledgements_do_not_count_as_duplicates() {
    for (ack, times) in [(500, vec![100]), (1000, vec![100, 100])] {
        let mut w = Wire::new(small());
        let (client, ..) = w.pair();
        w.write(client, &[0; 1000]);
        w.run(ms(100));
        w.lose(|_| true);
        w.write(client, &[0; 1000]);
        for _ in 0..3 {
            w.act(|tcp, core| tcp.arrive(core, &Segment { to: client, flags: ACK, ack, ..Segment::default() }, &[]));
        }
        assert_eq!(w.sent(carries(1000)), times);
    }
}

#[test]
fn partial_acknowledgement_retransmits_the_second_lost_segment() {
    let mut w = Wire::new(small());
    let (client, ..) = w.pair();
    let (mut first, mut second) = (once(carries(0)), once(carries(2000)));
    w.lose(move |s| first(s) | second(s));
    w.write(client, &[0; 6000]);
    w.run(ms(1_000));
    assert_eq!((w.sent(carries(0)), w.sent(carries(2000))), (vec![10, 12], vec![10, 14]));
}

#[test]
fn lost_window_update_is_recovered_by_probes() {
    let mut w = Wire::new(small().receive_buffer(Bytes(1000)));
    let (client, server, _) = w.pair();
    w.write(client, &[0; 3000]);
    w.run(ms(1_000));
    w.lose(|_| true);
    assert_eq!(w.read(server, 1000).unwrap().unwrap().len(), 1000);
    w.lose(once(carries(1000)));
    w.run(ms(2_000));
    assert_eq!(w.sent(|s| s.flags & PROBE != 0), [252, 652, 1452]);
    assert_eq!(w.sent(carries(1000)), [1454, 1654], "the backoff of the probes is over");
}

#[test]
fn closed_window_does_not_time_out_while_the_peer_answers() {
    let mut w = Wire::new(small().receive_buffer(Bytes(1000)).retries(0));
    let (client, server, _) = w.pair();
    w.write(client, &[0; 3000]);
    w.run(ms(5_000));
    assert_eq!(w.read(client, 1).unwrap(), None);
    w.lose(|_| true);
    w.run(ms(400_000));
    assert_eq!(w.read(client, 1).unwrap_err().kind(), ErrorKind::TimedOut, "a probe was not answered");
    assert_eq!(w.read(server, 9_000).unwrap().unwrap().len(), 1000);
}

#[test]
fn rewritten_out_of_order_bytes_keep_their_position() {
    let mut w = Wire::new(small());
    let (client, server, _) = w.pair();
    w.lose(|s| s.len > 0);
    w.write(client, &[1; 3000]);
    let s = Segment { to: server, flags: ACK, seq: 1000, len: 1000, ..Segment::default() };
    w.act(|tcp, core| tcp.arrive(core, &s, &[7; 1000]));
    w.lose(|_| false);
    w.run(ms(5_000));
    let got = w.read(server, 9_000).unwrap().unwrap();
    assert_eq!(got, [[1; 1000], [7; 1000], [1; 1000]].concat());
}
