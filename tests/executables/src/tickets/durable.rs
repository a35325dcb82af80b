//! Gives out numbered tickets, and never repeats a number.

mod service;

use std::fs;
use std::io::{self, Write as _};

fn main() -> io::Result<()> {
    service::main()
}

fn save(last: u64) -> io::Result<()> {
    let mut file = fs::File::create("last.new")?;
    file.write_all(last.to_string().as_bytes())?;
    file.sync_all()?;
    fs::rename("last.new", "last")?;
    fs::File::open(".")?.sync_all()
}
