//! A small server of HTTP: `PUT /items/7` adds an item, and `GET /items` lists all.
//!
//! Its argument names its defect: it syncs the file `format` too late in its first start, never syncs the `items`, or has `none`.

use std::fs::{self, File};
use std::io::{self, BufRead as _, BufReader, Write as _};
use std::net::{TcpListener, TcpStream};

fn main() -> io::Result<()> {
    let defect = std::env::args().nth(1).unwrap();
    let sync = |name: &str, path: &str| if defect == name { Ok(()) } else { File::open(path)?.sync_all() };
    if !fs::exists("/format")? {
        fs::create_dir_all("/items")?;
        fs::write("/format.new", "1")?;
        sync("format", "/format.new")?;
        fs::rename("/format.new", "/format")?;
        File::open("/")?.sync_all()?;
        File::open("/format")?.sync_all()?;
    }
    if fs::read("/format")? != b"1" {
        return Err(io::Error::other("unknown format"));
    }
    for stream in TcpListener::bind("0.0.0.0:80")?.incoming().flatten() {
        _ = serve(&stream, || sync("items", "/items"));
    }
    Ok(())
}

fn serve(mut stream: &TcpStream, sync: impl Fn() -> io::Result<()>) -> io::Result<()> {
    let head: Vec<String> =
        BufReader::new(stream).lines().map_while(Result::ok).take_while(|it| !it.is_empty()).collect();
    let body = match head.first().map_or(vec![], |line| line.split(' ').collect())[..] {
        ["PUT", path, _] => File::create(path).and_then(|_| sync()).map(|()| String::new())?,
        ["GET", path, _] => fs::read_dir(path)?.flatten().map(|it| format!("{}\n", it.file_name().display())).collect(),
        _ => return Ok(()),
    };
    stream.write_all(
        format!("HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: {}\r\n\r\n{body}", body.len()).as_bytes(),
    )
}
