//! Tests of how connections are opened and closed.

use std::io::ErrorKind;
use std::net::Shutdown;

use super::super::end::State;
use super::super::{ACK, FIN, Keepalive, PROBE, RST, SYN, Segment, StreamId, StreamOptions, TcpConfig};
use super::wire::{CLIENT, PORT, SERVER, Wire, ms, waiter};
use tumult_base::{Bytes, nanos};

fn fresh() -> Wire {
    Wire::new(TcpConfig::default())
}

fn keep_alive(w: &mut Wire, id: StreamId, idle: u64, interval: u64, count: u32) {
    let keepalive = Some(Keepalive { idle: ms(idle), interval: ms(interval), count });
    w.on(id, |s| s.set_options(StreamOptions { keepalive, ..StreamOptions::default() }));
}

fn connected(w: &mut Wire, id: StreamId) -> std::io::Result<bool> {
    Ok(w.on(id, |s| s.connected(|| waiter(1)))?.is_some())
}

#[test]
fn unanswered_syn_is_sent_seven_times() {
    let mut w = fresh();
    w.lose(|_| true);
    let id = w.connect();
    w.run(ms(126_999));
    assert!(!connected(&mut w, id).unwrap());
    w.run(ms(127_001));
    assert_eq!(w.sent(|s| s.flags == SYN), [0, 1_000, 3_000, 7_000, 15_000, 31_000, 63_000]);
    assert_eq!(connected(&mut w, id).unwrap_err().kind(), ErrorKind::TimedOut);
    w.close(id);
    assert_eq!(w.tcp.connections(), 0);
}

#[test]
fn lost_syn_ack_is_retransmitted_and_not_timed() {
    let (mut w, mut lost) = (fresh(), 0);
    w.lose(move |s| {
        lost += u32::from(s.flags == SYN | ACK);
        s.flags == SYN | ACK && lost == 1
    });
    w.listen(1);
    let id = w.connect();
    w.run(ms(2_000));
    assert!(connected(&mut w, id).unwrap());
    let sent = w.sent(|s| s.flags == SYN | ACK);
    assert_eq!(sent, [1, 1_001, 1_001], "one retransmission after the timeout, and one for the second SYN");
    for end in w.ends() {
        assert_eq!((end.srtt, end.rto), (None, nanos(ms(3_000))), "no round trip was measured, and backoff is over");
    }
}

#[test]
fn both_ends_measure_the_handshake_round_trip() {
    let mut w = fresh();
    w.pair();
    for end in w.ends() {
        assert_eq!((end.srtt, end.rto), (Some(nanos(ms(2))), nanos(ms(200))));
    }
}

#[test]
fn connection_succeeds_on_retry_after_a_full_backlog() {
    let mut w = fresh();
    let listener = w.listen(0);
    let ids = [0, 100, 200].map(|at| {
        w.run(ms(at));
        w.connect()
    });
    for (until, made) in [(500, 1), (1_500, 2), (3_500, 3)] {
        w.run(ms(until));
        assert_eq!(ids.map(|id| connected(&mut w, id).unwrap()).iter().filter(|made| **made).count(), made);
        assert!(w.accept(listener, 1).is_some());
    }
}

#[test]
fn only_the_first_end_to_close_keeps_its_port_in_time_wait() {
    for (first, gap) in [(0, 5), (1, 5), (0, 0)] {
        let mut w = fresh();
        let (client, server, listener) = w.pair();
        let ids = [client, server];
        w.close(ids[first]);
        w.run(ms(10 + gap));
        w.close(ids[1 - first]);
        w.run(ms(100));
        assert_eq!(w.tcp.connections(), 0);
        w.act(|tcp, core| tcp.close_listener(core, listener));
        let held = [(CLIENT, 32_768), (SERVER, PORT)].map(|(p, port)| !w.is_free(p, port));
        assert_ne!(held[0], held[1]);
        assert!(gap == 0 || held[first], "{held:?}");
    }
}

#[test]
fn time_wait_ends_although_the_peer_stays_open() {
    let mut w = fresh();
    let (client, server, _) = w.pair();
    w.close(client);
    w.run(ms(20));
    w.on(server, |s| s.shutdown(Shutdown::Write)).unwrap();
    for (at, free) in [(59_000, false), (61_000, true)] {
        w.run(ms(at));
        assert_eq!(w.is_free(CLIENT, 32_768), free);
    }
    w.close(server);
    assert_eq!(w.tcp.connections(), 0);
}

#[test]
fn lost_fin_is_retransmitted() {
    let (mut w, mut lost) = (fresh(), 0);
    let (client, server, _) = w.pair();
    w.lose(move |s| {
        lost += u32::from(s.flags & FIN != 0);
        s.flags & FIN != 0 && lost < 3
    });
    w.close(client);
    w.run(ms(5_000));
    assert_eq!(w.sent(|s| s.flags & FIN != 0), [10, 210, 610]);
    assert_eq!(w.read(server, 1).unwrap().unwrap(), b"");
}

#[test]
fn orphaned_end_waits_one_minute_for_the_peer_to_close() {
    let mut w = fresh();
    let (client, server, _) = w.pair();
    w.close(client);
    w.run(ms(60_011));
    assert_eq!(w.ends()[0].state, State::Open);
    w.run(ms(60_013));
    assert_eq!(w.ends()[0].state, State::Closed);
    w.write(server, b"x");
    w.run(ms(60_100));
    assert_eq!(w.on(server, |s| s.write(b"y", || waiter(1))).unwrap_err().kind(), ErrorKind::BrokenPipe);
    w.close(server);
    assert_eq!(w.tcp.connections(), 0);
}

#[test]
fn data_to_a_forgotten_or_closed_end_causes_a_reset() {
    for power_loss in [true, false] {
        let mut w = fresh();
        let (client, server, _) = w.pair();
        w.write(client, b"unread");
        w.run(ms(20));
        w.lose(|s| s.flags & RST != 0);
        if power_loss {
            w.act(|tcp, core| tcp.end_process(core, SERVER, true));
        } else {
            w.close(server);
        }
        w.lose(|_| false);
        assert_eq!(w.read(client, 1).unwrap(), None, "the client does not know that the connection is gone");
        w.write(client, b"more");
        w.run(ms(30));
        assert_eq!(w.read(client, 1).unwrap_err().kind(), ErrorKind::ConnectionReset);
        w.close(client);
        assert_eq!(w.tcp.connections(), 0);
    }
}

#[test]
fn keepalive_probes_a_silent_peer_and_then_times_out() {
    let mut w = fresh();
    let (client, ..) = w.pair();
    keep_alive(&mut w, client, 1_000, 500, 3);
    w.lose(|_| true);
    w.run(ms(2_509));
    assert_eq!(w.read(client, 1).unwrap(), None);
    w.run(ms(2_510));
    assert_eq!(w.sent(|s| s.flags & PROBE != 0), [1_010, 1_510, 2_010]);
    assert_eq!(w.read(client, 1).unwrap_err().kind(), ErrorKind::TimedOut);
}

#[test]
fn keepalive_is_inactive_during_handshake_and_retransmission() {
    let mut w = fresh();
    let (client, ..) = w.pair();
    keep_alive(&mut w, client, 100, 100, 2);
    w.lose(|_| true);
    w.write(client, b"x");
    w.run(ms(3_000));
    assert_eq!(w.sent(|s| s.flags & PROBE != 0).len(), 0);
    assert_eq!(w.read(client, 1).unwrap(), None);

    let mut w = fresh();
    w.lose(|s| s.flags & SYN != 0);
    w.listen(1);
    let id = w.connect();
    keep_alive(&mut w, id, 100, 100, 2);
    w.run(ms(900));
    w.lose(|_| false);
    w.run(ms(1_200));
    assert!(connected(&mut w, id).unwrap());
    let probes = w.sent(|s| s.flags & PROBE != 0 && s.to.side() == 1);
    assert_eq!(probes, [1_102], "keepalive starts when the connection is established");
}

#[test]
fn data_written_before_close_arrives_despite_keepalive() {
    let mut w = Wire::new(TcpConfig::default().segment(Bytes(1000)));
    let (client, server, _) = w.pair();
    keep_alive(&mut w, client, 100, 100, 2);
    let mut lost = false;
    w.lose(move |s| s.seq == 1000 && s.len > 0 && !std::mem::replace(&mut lost, true));
    w.write(client, &[0; 2000]);
    w.close(client);
    w.run(ms(1_000));
    assert_eq!(w.read(server, 9_000).unwrap().unwrap().len(), 2000);
}

#[test]
fn half_open_connections_are_reset_when_the_listener_closes() {
    let mut w = fresh();
    let listener = w.listen(8);
    w.lose(|s: &Segment| s.to.side() == 1 && s.is_bare());
    let id = w.connect();
    w.run(ms(10));
    w.act(|tcp, core| tcp.close_listener(core, listener));
    w.run(ms(20));
    assert_eq!(w.read(id, 1).unwrap_err().kind(), ErrorKind::ConnectionReset);
    w.close(id);
    assert_eq!(w.tcp.connections(), 0);
    assert!(w.is_free(SERVER, PORT));
}

#[test]
fn connect_succeeds_after_the_listener_restarts_from_a_power_loss() {
    let mut w = fresh();
    w.lose(|s| s.to.side() == 0);
    w.listen(8);
    let id = w.connect();
    w.run(ms(500));
    w.act(|tcp, core| tcp.end_process(core, SERVER, true));
    w.down.insert(SERVER);
    w.run(ms(1_500));
    w.down.clear();
    w.lose(|_| false);
    let listener = w.listen(8);
    w.run(ms(3_500));
    assert!(connected(&mut w, id).unwrap());
    let server = w.accept(listener, 1).unwrap();
    w.write(id, b"hello");
    w.run(ms(3_600));
    assert_eq!(w.read(server, 9).unwrap().unwrap(), b"hello");
    w.close(id);
    w.close(server);
    w.run(ms(4_000));
    assert_eq!(w.tcp.connections(), 0);
}

#[test]
fn distant_timers_do_not_accumulate_in_the_queue() {
    let mut w = fresh();
    let (client, server, _) = w.pair();
    for id in [client, server] {
        keep_alive(&mut w, id, 7_200_000, 75_000, 9);
    }
    for n in 1..1_000 {
        w.write(client, b"x");
        w.run(ms(10 + n * 50));
        w.read(server, 9).unwrap();
    }
    assert!(w.most < 20, "{} events", w.most);
}
