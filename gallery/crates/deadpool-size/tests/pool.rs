//! A program sends requests over at most three pooled connections. The server closes each one after a few requests.

use std::error::Error;
use std::io::{self, BufRead as _, Write as _};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::{net, thread};

use deadpool::async_trait;
use deadpool::managed::{Manager, Pool, PoolError, RecycleResult};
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
impl Manager for ToServer {
    type Type = Connection;
    type Error = io::Error;

    async fn create(&self) -> io::Result<Connection> {
        Ok(Connection { stream: BufReader::new(TcpStream::connect("server:80").await?), is_broken: false })
    }

    async fn recycle(&self, connection: &mut Connection) -> RecycleResult<io::Error> {
        Ok(connection.ask(0).await?)
    }
}

#[tokio::main(flavor = "current_thread")]
async fn send_requests() -> Result<(), Box<dyn Error>> {
    let pool: Pool<ToServer> = Pool::builder(ToServer).max_size(3).build().expect("the settings are valid");
    let in_use = Arc::new(AtomicUsize::new(0));
    let request = |n| {
        let (pool, in_use) = (pool.clone(), Arc::clone(&in_use));
        tokio::spawn(async move {
            let mut connection = pool.get().await?;
            let count = in_use.fetch_add(1, Relaxed) + 1;
            // The server may close the connection meanwhile.
            let _ = connection.ask(n).await;
            in_use.fetch_sub(1, Relaxed);
            Ok::<_, PoolError<io::Error>>(count)
        })
    };
    let requests: Vec<_> = (0..30).map(request).collect();
    for request in requests {
        let count = request.await??;
        assert!(count <= 3, "{count} connections are in use");
    }
    Ok(())
}

#[tumult_sim::test]
fn pool_keeps_its_maximum_size(sim: &mut Sim) {
    sim.process("server", program(serve));
    sim.client("client", program(send_requests));
    sim.run();
}
