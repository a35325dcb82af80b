//! Integration tests of a service on localhost, which has the protocol of Redis.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;

fn ask(command: &str) -> String {
    let (mut stream, mut line) = (TcpStream::connect("localhost:7000").unwrap(), String::new());
    stream.write_all(format!("{command}\r\n").as_bytes()).unwrap();
    BufReader::new(stream).read_line(&mut line).unwrap();
    line.trim().into()
}

#[test]
fn keeps_a_value() {
    assert_eq!(ask("SET n 1"), "+OK");
    std::thread::sleep(std::time::Duration::from_secs(3));
    assert_eq!(ask("EXISTS n"), ":1", "the value is gone");
}

#[test]
fn overdraws() {
    ask("DECR stock");
}

#[test]
fn needs_no_service() {}
