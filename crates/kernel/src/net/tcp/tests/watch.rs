//! Tests of readiness and watchers.

use std::io::ErrorKind;
use std::net::Shutdown;
use std::time::Duration;

use super::super::{ACK, StreamId, StreamOptions, TcpConfig};
use super::wire::{Wire, ms, waiter};

fn watch(w: &mut Wire, id: StreamId) {
    w.on(id, |s| s.watch(waiter(7), true));
}

/// Returns the tasks that are woken within the next second.
fn woken(w: &mut Wire) -> Vec<u64> {
    w.run(w.core.now.since_start() + ms(1000))
}

#[test]
fn watcher_receives_each_arrival_and_one_end_event() {
    let mut w = Wire::new(TcpConfig::default());
    let (client, server, _) = w.pair();
    watch(&mut w, server);
    w.write(client, b"one");
    assert_eq!(woken(&mut w), [7]);
    w.write(client, b"two");
    assert_eq!(woken(&mut w), [0; 0], "the watcher is woken once until it registers again");
    watch(&mut w, server);
    assert_eq!(woken(&mut w), [0; 0], "data that arrived before is no change");
    w.on(client, |s| s.shutdown(Shutdown::Write)).unwrap();
    assert_eq!(woken(&mut w), [7]);
    let s = w.on(server, |s| s.readiness());
    assert_eq!((s.unread, s.read_ended, s.closed), (6, true, false));
}

#[test]
fn watcher_is_woken_for_free_space_only_after_the_buffer_was_full() {
    let mut w = Wire::new(TcpConfig::default());
    let (client, server, _) = w.pair();
    watch(&mut w, client);
    w.write(client, &[0; 1000]);
    assert_eq!(woken(&mut w), [0; 0], "the send buffer was never full");
    // Fills both buffers.
    while w.write(client, &vec![0; 100_000]).is_some() {
        w.run(w.core.now.since_start() + ms(1000));
    }
    watch(&mut w, client);
    assert!(!w.on(client, |s| s.readiness()).writable);
    while w.read(server, 100_000).unwrap().is_some_and(|read| !read.is_empty()) {}
    assert!(woken(&mut w).contains(&7));
    assert!(w.on(client, |s| s.readiness()).writable);
}

#[test]
fn reset_wakes_the_watcher_and_is_reported_once() {
    let mut w = Wire::new(TcpConfig::default());
    let (client, server, _) = w.pair();
    w.write(client, b"unread");
    woken(&mut w);
    watch(&mut w, client);
    w.close(server);
    assert_eq!(woken(&mut w), [7]);
    let s = w.on(client, |s| s.readiness());
    assert!(s.closed && s.failed);
    assert_eq!(w.on(client, |s| s.take_error()), Err(ErrorKind::ConnectionReset));
    assert_eq!(w.on(client, |s| s.take_error()), Ok(()));
    w.close(client);
    assert!(w.act(|tcp, core| tcp.visit_owned(core, client, |_| ())).is_none());
}

#[test]
fn listener_watcher_is_woken_by_the_next_connection() {
    let mut w = Wire::new(TcpConfig::default());
    let listener = w.listen(3);
    w.act(|tcp, core| tcp.watch_listener(core, listener, || waiter(7)));
    w.connect();
    assert_eq!(woken(&mut w), [7]);
    w.act(|tcp, core| tcp.watch_listener(core, listener, || waiter(8)));
    w.act(|tcp, core| tcp.wake_listener(core, listener));
    assert_eq!(woken(&mut w), [8]);
}

#[test]
fn user_timeout_replaces_the_retransmission_limit() {
    let gives_up = |user_timeout: Option<Duration>| {
        let mut w = Wire::new(TcpConfig::default().retries(3));
        let (client, ..) = w.pair();
        let options = StreamOptions { user_timeout, ..StreamOptions::default() };
        w.on(client, |s| s.set_options(options));
        w.lose(|_| true);
        let begun = w.core.now.since_start();
        w.write(client, b"x");
        watch(&mut w, client);
        while !w.on(client, |s| s.readiness()).closed {
            w.run(w.core.now.since_start() + ms(1));
        }
        assert_eq!(w.on(client, |s| s.take_error()), Err(ErrorKind::TimedOut));
        let again = w.sent(|s| s.flags == ACK && s.len > 0).len();
        (w.core.now.since_start().saturating_sub(begun).as_millis(), again)
    };
    // The retransmission timeout is 200 ms and doubles each time.
    assert_eq!(gives_up(None), (3000, 4));
    assert_eq!(gives_up(Some(ms(10_000))), (10_000, 6));
    assert_eq!(gives_up(Some(ms(500))), (500, 2));
}
