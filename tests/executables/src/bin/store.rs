//! A server that knows nothing of tumult. It appends each line that it receives to a file, and acknowledges it. The line
//! `list` returns all lines instead. With `--no-sync` it has a defect: it acknowledges before the data is durable.

use std::fs::{self, File};
use std::io::{self, BufRead as _, BufReader, Write as _};
use std::net::{TcpListener, TcpStream};
use std::sync::Mutex;
use std::thread;

const LOG: &str = "orders.log";

fn main() -> io::Result<()> {
    let syncs = !std::env::args().any(|argument| argument == "--no-sync");
    let mut log = File::options().create(true).append(true).open(LOG)?;
    File::open(".")?.sync_all()?;
    // A power loss may have torn the last line.
    log.write_all(b"\n")?;
    let (log, listener) = (&Mutex::new(log), TcpListener::bind("0.0.0.0:7000")?);
    println!("listening");
    thread::scope(|scope| {
        loop {
            let (stream, _) = listener.accept()?;
            scope.spawn(move || serve(&stream, log, syncs));
        }
    })
}

fn serve(mut stream: &TcpStream, log: &Mutex<File>, syncs: bool) -> io::Result<()> {
    for line in BufReader::new(stream).lines() {
        let line = line? + "\n";
        let mut log = log.lock().expect("no thread panics");
        let answer = if line == "list\n" {
            String::from_utf8_lossy(&fs::read(LOG)?).replace('\n', " ") + "\n"
        } else {
            log.write_all(line.as_bytes())?;
            if syncs {
                log.sync_data()?;
            }
            "ok\n".to_owned()
        };
        drop(log);
        stream.write_all(answer.as_bytes())?;
    }
    Ok(())
}
