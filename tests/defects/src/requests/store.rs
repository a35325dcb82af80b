//! A correct store of numbers with a queue of jobs, which speaks lines of text, and its client.

use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

use tumult_sim::Observed;
use tumult_sim::net::{TcpListener, TcpStream};
use tumult_sim::task::spawn;
use tumult_sim::time::{sleep, timeout};

/// The time for which a client waits for a reply.
pub(super) const PATIENCE: Duration = Duration::from_secs(1);

/// The contents of the store, which survive its crashes. A missing key has the value 0.
pub(super) type Data = BTreeMap<String, u64>;

pub(super) async fn serve(data: Observed<Data>) -> io::Result<()> {
    let listener = TcpListener::bind("0.0.0.0:1").await?;
    loop {
        let Ok((stream, _)) = listener.accept().await else {
            sleep(PATIENCE).await;
            continue;
        };
        let data = data.clone();
        spawn(async move { _ = session(stream, data).await });
    }
}

async fn session(mut stream: TcpStream, data: Observed<Data>) -> io::Result<()> {
    let mut transaction: Option<Vec<String>> = None;
    loop {
        let (line, mut reply) = (read_line(&mut stream).await?, 0);
        match (&*line, &mut transaction) {
            ("BEGIN", _) => transaction = Some(vec![]),
            ("COMMIT", _) => {
                data.update(|data| transaction.take().iter().flatten().for_each(|it| _ = execute(data, it)));
            }
            (_, Some(writes)) if !line.starts_with("GET") => writes.push(line),
            _ => data.update(|data| reply = execute(data, &line)),
        }
        stream.write_all(format!("{reply}\n").as_bytes()).await?;
    }
}

/// Executes a command, and returns the former value of its key.
fn execute(data: &mut Data, line: &str) -> u64 {
    let words: Vec<&str> = line.split(' ').collect();
    let (value, number) = (data.entry(words[1].into()).or_default(), |n: usize| words[n].parse::<u64>().unwrap());
    let new = match words[0] {
        "SET" => number(2),
        "ADD" => *value + number(2),
        "SWAP" if *value == number(2) => number(3),
        _ => *value,
    };
    std::mem::replace(value, new)
}

async fn read_line(stream: &mut TcpStream) -> io::Result<String> {
    let (mut line, mut byte) = (String::new(), [0]);
    loop {
        stream.read_exact(&mut byte).await?;
        match byte {
            [b'\n'] => return Ok(line),
            [other] => line.push(other.into()),
        }
    }
}

/// A client with at most one connection.
#[derive(Debug, Default)]
pub(super) struct Client {
    pub(super) stream: Option<TcpStream>,
}

impl Client {
    /// Sends a command, and closes the connection unless the reply comes in time.
    pub(super) async fn ask(&mut self, command: &str) -> io::Result<u64> {
        let reply = timeout(PATIENCE, self.exchange(command)).await.unwrap_or(Err(io::ErrorKind::TimedOut.into()));
        reply.inspect_err(|_| self.stream = None)
    }

    /// Sends a command, and waits for the next reply.
    pub(super) async fn exchange(&mut self, command: &str) -> io::Result<u64> {
        let stream = match &mut self.stream {
            Some(stream) => stream,
            none => none.insert(TcpStream::connect("store:1").await?),
        };
        stream.write_all(format!("{command}\n").as_bytes()).await?;
        read_line(stream).await?.parse().map_err(io::Error::other)
    }
}
