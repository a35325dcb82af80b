//! A program sends requests over pooled connections. The server closes each connection after a few requests.

use std::error::Error;
use std::io::{self, BufRead as _, Write as _};
use std::{net, thread};

use async_trait::async_trait;
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpStream;
use tumult_sim::Sim;
use tumult_sim::process::program;

fn serve() -> io::Result<()> {
    for stream in net::TcpListener::bind("0.0.0.0:80")?.incoming() {
        let mut stream = stream?;
        thread::spawn(move || -> io::Result<()> {
            for line in io::BufReader::new(stream.try_clone()?).lines().take(5) {
                stream.write_all(format!("{}\n", line?).as_bytes())?;
            }
            Ok(())
        });
    }
    Ok(())
}

struct Connection {
    stream: BufReader<TcpStream>,
    is_broken: bool,
}

impl Connection {
    async fn ask(&mut self, n: u64) -> io::Result<()> {
        self.is_broken = true;
        self.stream.write_all(format!("{n}\n").as_bytes()).await?;
        let mut answer = String::new();
        if self.stream.read_line(&mut answer).await? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        assert_eq!(answer, format!("{n}\n"));
        self.is_broken = false;
        Ok(())
    }
}

struct ToServer;

#[async_trait]
impl bb8::ManageConnection for ToServer {
    type Connection = Connection;
    type Error = io::Error;

    async fn connect(&self) -> io::Result<Connection> {
        Ok(Connection { stream: BufReader::new(TcpStream::connect("server:80").await?), is_broken: false })
    }

    async fn is_valid(&self, connection: &mut Connection) -> io::Result<()> {
        connection.ask(0).await
    }

    fn has_broken(&self, connection: &mut Connection) -> bool {
        connection.is_broken
    }
}

#[tokio::main(flavor = "current_thread")]
async fn send_requests() -> Result<(), Box<dyn Error>> {
    let pool = bb8::Pool::builder().max_size(3).build(ToServer).await?;
    let request = |n| {
        let pool = pool.clone();
        tokio::spawn(async move {
            let mut connection = pool.get().await?;
            // The server may close the connection meanwhile.
            let _ = connection.ask(n).await;
            Ok::<_, bb8::RunError<io::Error>>(())
        })
    };
    let requests: Vec<_> = (0..30).map(request).collect();
    for request in requests {
        request.await??;
    }
    Ok(())
}

#[tumult_sim::test]
fn each_request_gets_a_connection(sim: &mut Sim) {
    sim.process("server", program(serve));
    sim.client("client", program(send_requests));
    sim.run();
}
