//! The service of docs/testing-executables.md. Each of the two programs beside this file adds its own `save`.

use std::fs;
use std::io::{self, Write};
use std::net::TcpListener;

use crate::save;

pub(crate) fn main() -> io::Result<()> {
    let mut last: u64 = fs::read_to_string("last").unwrap_or_default().parse().unwrap_or(0);
    for stream in TcpListener::bind("0.0.0.0:7000")?.incoming() {
        last += 1;
        save(last)?;
        stream?.write_all(&last.to_be_bytes()).ok();
    }
    Ok(())
}
