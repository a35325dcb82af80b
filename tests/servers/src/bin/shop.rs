//! The service of the README's example. It stores each order in Redis, and answers whether the order is new.

use std::io::{self, BufRead as _, BufReader, Write as _};
use std::net::{TcpListener, TcpStream};

fn main() -> io::Result<()> {
    let db = std::env::var("DB").map_err(io::Error::other)?;
    for customer in TcpListener::bind("0.0.0.0:80")?.incoming() {
        if let Err(error) = serve(&mut customer?, &db) {
            eprintln!("the order has failed: {error}");
        }
    }
    Ok(())
}

fn serve(customer: &mut TcpStream, db: &str) -> io::Result<()> {
    let mut db = TcpStream::connect(db)?;
    db.write_all(format!("SADD orders {}", read_line(customer)?).as_bytes())?;
    match read_line(&db)?.trim() {
        ":1" => customer.write_all(b"new"),
        ":0" => customer.write_all(b"known"),
        other => Err(io::Error::other(format!("Redis has answered `{other}`"))),
    }
}

fn read_line(stream: &TcpStream) -> io::Result<String> {
    let mut line = String::new();
    BufReader::new(stream).read_line(&mut line).map(|_| line)
}
