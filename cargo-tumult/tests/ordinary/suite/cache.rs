//! Tests that expect Redis on localhost.

use std::io::{self, BufRead, BufReader, Write};
use std::net::TcpStream;
use std::thread;

fn ask(command: &str) -> io::Result<String> {
    let url = std::env::var("REDIS_URL").unwrap_or("redis://127.0.0.1:6379".into());
    let (mut stream, mut line) = (TcpStream::connect(url.trim_start_matches("redis://"))?, String::new());
    assert!(stream.peer_addr()?.ip().is_loopback());
    stream.write_all(format!("{command}\r\n").as_bytes())?;
    BufReader::new(stream).read_line(&mut line)?;
    Ok(line.trim().into())
}

#[test]
fn counts_first() {
    assert_eq!(ask("INCR n").unwrap(), ":1");
}

#[test]
fn counts_too() {
    assert_eq!(ask("INCR n").unwrap(), ":1");
}

#[test]
fn races() {
    thread::spawn(|| ask("INCR n"));
    assert_eq!(ask("INCR n").unwrap(), ":1");
}

#[test]
fn waits_forever() {
    ask("BLPOP jobs 0").unwrap();
}

#[test]
fn skips_itself() {
    assert!(ask("PING").ok().is_none_or(|answer| answer == "+PONG"));
}

#[test]
fn stored() {
    assert!(std::time::Instant::now().elapsed().as_millis() >= 1, "`clock-read` is stored too");
    assert_eq!(ask("INCR n").unwrap(), ":8");
    TcpStream::connect("localhost:7001").unwrap();
}

#[test]
fn outlives_its_worker() {
    thread::sleep(std::time::Duration::from_secs(2));
}

#[test]
fn misses_its_wake_up() {
    // The list exists only for a moment, like the signal of a lock.
    let waiter = thread::spawn(|| ask("BLPOP signal 0"));
    thread::sleep(std::time::Duration::from_millis(100));
    ask("EVAL \"redis.call('rpush', 'signal', 1) redis.call('pexpire', 'signal', 1)\" 0").unwrap();
    waiter.join().unwrap().unwrap();
}

#[test]
fn has_a_timeout() {
    let (sender, replies) = std::sync::mpsc::channel();
    thread::spawn(move || sender.send(ask("PING")));
    replies.recv_timeout(std::time::Duration::from_millis(100)).unwrap().unwrap();
}
