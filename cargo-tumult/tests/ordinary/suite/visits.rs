//! Integration tests that start their service in their own process. It counts visits in Redis.

use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::thread;

fn receive(stream: &mut TcpStream) -> String {
    let mut bytes = [0; 256];
    let len = stream.read(&mut bytes).unwrap();
    String::from_utf8_lossy(&bytes[..len]).into()
}

fn ask(port: u16, request: &str) -> String {
    let mut stream = TcpStream::connect(("localhost", port)).unwrap();
    stream.write_all(request.as_bytes()).unwrap();
    receive(&mut stream)
}

fn redis(command: &[&str]) -> String {
    let words: String = command.iter().map(|word| format!("${}\r\n{word}\r\n", word.len())).collect();
    ask(6379, &format!("*{}\r\n{words}", command.len())).lines().last().unwrap().into()
}

fn visit_once(count: fn() -> String) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            thread::spawn(move || {
                receive(&mut stream);
                count();
                stream.write_all(b"HTTP/1.1 204 No Content\r\n\r\n")
            });
        }
    });
    assert!(ask(port, "POST /visits HTTP/1.1\r\n\r\n").contains("204"));
    assert_eq!(redis(&["GET", "visits"]), "1");
}

#[test]
fn racy() {
    visit_once(|| redis(&["SET", "visits", &(redis(&["GET", "visits"]).parse().unwrap_or(0) + 1).to_string()]));
}

#[test]
fn atomic() {
    visit_once(|| redis(&["INCR", "visits"]));
}
