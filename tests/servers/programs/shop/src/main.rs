//! The store of orders in Rust: a crate with only this file, its own allocator, and a thread for each connection.

use std::fs::{self, File};
use std::io::{self, BufRead as _, BufReader, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::thread;

use clap::{Command, arg};

#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

fn main() -> io::Result<()> {
    let options = Command::new("shop")
        .arg(arg!(--listen <ADDRESS>).required(true))
        .arg(arg!(--"no-sync" "Acknowledges orders before they are durable"))
        .get_matches();
    let syncs = !options.get_flag("no-sync");
    let listener = TcpListener::bind(options.get_one::<String>("listen").expect("it is required"))?;
    for (number, stream) in listener.incoming().enumerate() {
        thread::spawn(move || serve(&stream?, &format!("new-{number}"), syncs));
    }
    Ok(())
}

fn serve(mut stream: &TcpStream, temporary: &str, syncs: bool) -> io::Result<()> {
    let mut reader = BufReader::new(stream);
    let lines = reader.by_ref().lines().take_while(|line| !line.as_ref().is_ok_and(String::is_empty));
    let head = lines.collect::<io::Result<Vec<_>>>()?;
    let Some((method, rest)) = head.first().and_then(|line| line.split_once(" /")) else { return Ok(()) };
    let name = rest.split(' ').next().unwrap_or_default();
    let (status, answer) = if method == "PUT" {
        let len = head.iter().find_map(|line| line.strip_prefix("Content-Length: ")?.parse().ok());
        let mut order = vec![0; len.ok_or(io::ErrorKind::UnexpectedEof)?];
        reader.read_exact(&mut order)?;
        let mut file = File::create(temporary)?;
        file.write_all(&order)?;
        if syncs {
            file.sync_all()?;
        }
        fs::rename(temporary, name)?;
        File::open(".")?.sync_all()?;
        (200, vec![])
    } else {
        fs::read(name).map_or((404, vec![]), |order| (200, order))
    };
    let head = format!("HTTP/1.0 {status} -\r\nContent-Length: {}\r\n\r\n", answer.len());
    stream.write_all(&[head.as_bytes(), &answer].concat())
}
