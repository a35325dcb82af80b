//! The client of the stores. `PUT /NAME` stores an order durably, and `GET /NAME` returns it.

use std::io::{self, Read as _, Write as _};
use std::net::{TcpStream, ToSocketAddrs as _};
use std::thread::sleep;

use tumult_sim::process;

use crate::SECOND;

/// Places orders of up to 20 kB at `server`, and checks all acknowledged ones after each.
pub(crate) fn place_and_check_orders(server: &str) {
    let name = |n| format!("{}-{n}", process::name());
    let order = |n: usize| format!("{};", name(n)).repeat(1 + 1000 * n);
    for n in 0..6 {
        assert_eq!(request(server, "PUT", &name(n), &order(n)).0, 200);
        sleep(SECOND / 2);
        for earlier in 0..=n {
            let answer = request(server, "GET", &name(earlier), "");
            assert!(answer == (200, order(earlier)), "an acknowledged order was lost");
        }
    }
    assert_eq!(request(server, "GET", "missing", "").0, 404);
}

/// Repeats a request until it gets a complete answer that is no error of the server. Returns its status and its body.
pub(crate) fn request(server: &str, method: &str, name: &str, body: &str) -> (u16, String) {
    let text = format!("{method} /{name} HTTP/1.0\r\nContent-Length: {}\r\n\r\n{body}", body.len());
    for _attempt in 0..200 {
        match exchange(server, &text).ok().and_then(|answer| parse(&answer)) {
            Some(answer @ (..500, _)) => return answer,
            _ => sleep(SECOND / 4),
        }
    }
    panic!("{server} does not answer");
}

fn exchange(server: &str, request: &str) -> io::Result<String> {
    let address = (server, 8080).to_socket_addrs()?.next().ok_or(io::ErrorKind::NotFound)?;
    let mut stream = TcpStream::connect_timeout(&address, SECOND)?;
    stream.set_read_timeout(Some(SECOND))?;
    stream.set_write_timeout(Some(SECOND))?;
    stream.write_all(request.as_bytes())?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer)?;
    Ok(answer)
}

/// Returns nothing if the answer was cut short.
fn parse(answer: &str) -> Option<(u16, String)> {
    let (head, body) = answer.split_once("\r\n\r\n")?;
    let len = head.lines().find_map(|line| line.to_lowercase().strip_prefix("content-length: ")?.parse().ok());
    (len.unwrap_or(0) == body.len()).then_some((head.split(' ').nth(1)?.parse().ok()?, body.to_owned()))
}
