//! Gives out numbered tickets, and forgets the last number at a power loss.

mod service;

use std::{fs, io};

fn main() -> io::Result<()> {
    service::main()
}

fn save(last: u64) -> io::Result<()> {
    fs::write("last", last.to_string())
}
