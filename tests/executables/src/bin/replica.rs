//! A replica of a number that only grows, in several releases: `replica RELEASE PEER…`.
//!
//! It keeps the number in a file, and sends it to its peers. `set N` raises it, and `get` returns it. Each release works
//! if all replicas have had it from the start. `hex-messages`, `hex-file` and `tagged-file` do not work with `old`.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::net::UdpSocket;
use std::time::{Duration, Instant};

const FILE: &str = "/number";
const GOSSIP_INTERVAL: Duration = Duration::from_millis(250);

pub(crate) fn main() -> io::Result<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let (release, peers) = arguments.split_first().ok_or(io::ErrorKind::InvalidInput)?;
    let mut number = match fs::read_to_string(FILE) {
        Ok(text) if release == "old" || release == "hex-file" => decode(&text, release == "hex-file")?,
        // Later releases read the tag before any of them writes it.
        Ok(text) => decode(text.trim_start_matches("v2:"), false)?,
        Err(_) => 0,
    };
    let socket = UdpSocket::bind("0.0.0.0:7000")?;
    socket.set_read_timeout(Some(GOSSIP_INTERVAL))?;
    println!("release {release} starts with {number}");
    let (mut buffer, mut gossiped) = ([0; 64], Instant::now());
    loop {
        if gossiped.elapsed() >= GOSSIP_INTERVAL {
            gossiped = Instant::now();
            for peer in peers {
                socket.send_to(format!("has {}", encode(number, release == "hex-messages")).as_bytes(), peer)?;
            }
        }
        let Ok((len, sender)) = socket.recv_from(&mut buffer) else { continue };
        let heard = match String::from_utf8_lossy(&buffer[..len]).split_once(' ') {
            Some(("set", text)) => decode(text, false)?,
            Some(("has", text)) => decode(text, release == "hex-messages")?,
            _ => socket.send_to(number.to_string().as_bytes(), sender).map(|_| 0)?,
        };
        if heard > number {
            number = heard;
            let tag = if release == "tagged-file" { "v2:" } else { "" };
            store(&format!("{tag}{}", encode(number, release == "hex-file")))?;
        }
    }
}

fn encode(number: u64, is_hex: bool) -> String {
    if is_hex { format!("{number:x}") } else { number.to_string() }
}

fn decode(text: &str, is_hex: bool) -> io::Result<u64> {
    u64::from_str_radix(text, if is_hex { 16 } else { 10 }).map_err(io::Error::other)
}

fn store(text: &str) -> io::Result<()> {
    let mut file = File::create("/new")?;
    file.write_all(text.as_bytes())?;
    file.sync_all()?;
    fs::rename("/new", FILE)
}
