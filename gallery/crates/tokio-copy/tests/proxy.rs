//! A proxy passes requests to a server, and the answers back.

use std::io::{self, BufRead as _, Write as _};
use std::{net, thread};

use tokio::io::{AsyncRead, AsyncWrite, BufReader, BufWriter, copy_buf};
use tokio::net::{TcpListener, TcpStream};
use tumult_sim::Sim;
use tumult_sim::process::program;

/// Answers each line with the same line.
fn serve() -> io::Result<()> {
    for stream in net::TcpListener::bind("0.0.0.0:80")?.incoming() {
        let mut stream = stream?;
        thread::spawn(move || io::copy(&mut stream.try_clone()?, &mut stream));
    }
    Ok(())
}

#[tokio::main(flavor = "current_thread")]
async fn forward() -> io::Result<()> {
    let listener = TcpListener::bind("0.0.0.0:80").await?;
    loop {
        let (from_client, to_client) = listener.accept().await?.0.into_split();
        let (from_server, to_server) = TcpStream::connect("server:80").await?.into_split();
        tokio::spawn(pass(from_client, to_server));
        tokio::spawn(pass(from_server, to_client));
    }
}

async fn pass(from: impl AsyncRead + Unpin, to: impl AsyncWrite + Unpin) -> io::Result<u64> {
    copy_buf(&mut BufReader::new(from), &mut BufWriter::new(to)).await
}

fn ask() -> io::Result<()> {
    let mut proxy = net::TcpStream::connect("proxy:80")?;
    let mut answers = io::BufReader::new(proxy.try_clone()?).lines();
    for n in 0..10 {
        proxy.write_all(format!("{n}\n").as_bytes())?;
        assert_eq!(answers.next().expect("the connection is open")?, n.to_string());
    }
    Ok(())
}

#[tumult_sim::test]
fn each_request_is_answered(sim: &mut Sim) {
    sim.process("server", program(serve));
    sim.process("proxy", program(forward));
    sim.client("client", program(ask));
    sim.run();
}
