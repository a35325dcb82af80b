//! A small server: `SET key` answers `:12345678`, in two pieces, and `GET key` answers `yes` or `no`.
//!
//! Its arguments are the time of an answer in milliseconds, and `keeps` or `forgets` for its data at a restart.

use std::io::{self, BufRead as _, BufReader, Write as _};
use std::net::{TcpListener, TcpStream};
use std::time::Duration;
use std::{env, fs, thread};

fn main() -> io::Result<()> {
    let delay = Duration::from_millis(env::args().nth(1).unwrap().parse().unwrap());
    if env::args().nth(2).unwrap() == "forgets" {
        let _ = fs::remove_dir_all("/keys");
    }
    fs::create_dir_all("/keys")?;
    for stream in TcpListener::bind("0.0.0.0:7000")?.incoming().flatten() {
        thread::spawn(move || serve(&stream, delay));
    }
    Ok(())
}

fn serve(mut stream: &TcpStream, delay: Duration) -> io::Result<()> {
    stream.set_nodelay(true)?;
    for line in BufReader::new(stream).lines() {
        let line = line?;
        let Some((verb, key)) = line.split_once(' ') else { break };
        let (first, rest) = match verb {
            "SET" => fs::write(format!("/keys/{key}"), "").map(|()| (":12345", "678\n"))?,
            _ => ("", if fs::exists(format!("/keys/{key}"))? { "yes\n" } else { "no\n" }),
        };
        stream.write_all(first.as_bytes())?;
        thread::sleep(delay);
        stream.write_all(rest.as_bytes())?;
    }
    Ok(())
}
