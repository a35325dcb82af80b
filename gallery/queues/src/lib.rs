//! The parts that the three Rust programs share: their settings, the effect of a job, and the producer's server.

use std::{env, time::Duration};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpListener;

pub type Result = std::result::Result<(), Box<dyn std::error::Error + Send + Sync>>;

/// The interval of polls and heartbeats. A lease lasts two intervals.
pub const INTERVAL: Duration = Duration::from_secs(5);

/// Starts the log, and returns the name of this machine and the URL of the database.
pub fn start() -> (String, String) {
    tracing_subscriber::fmt().without_time().init();
    let machine = env::args().nth(1).expect("missing argument: expected `producer` or the name of a worker");
    (machine, env::var("DATABASE_URL").expect("missing DATABASE_URL"))
}

/// Returns whether the variable `SETTINGS` lists `name`.
pub fn setting(name: &str) -> bool {
    env::var("SETTINGS").is_ok_and(|settings| settings.split(' ').any(|setting| setting == name))
}

/// Returns the statement that records the effect of the job `$1`.
pub fn effect() -> &'static str {
    if setting("idempotent") {
        "INSERT INTO effects VALUES ($1, $1) ON CONFLICT DO NOTHING"
    } else {
        "INSERT INTO effects VALUES ($1)"
    }
}

/// Reads a job number from each connection, and replies `ok` once `enqueue` has succeeded.
pub async fn produce(mut enqueue: impl AsyncFnMut(i32) -> bool) -> Result {
    let listener = TcpListener::bind((env::var("HOST").unwrap_or("127.0.0.1".into()), 8000)).await?;
    println!("started");
    loop {
        let (mut stream, mut line) = (BufReader::new(listener.accept().await?.0), String::new());
        if stream.read_line(&mut line).await.is_ok()
            && let Ok(job) = line.trim().parse()
            && enqueue(job).await
        {
            stream.write_all(b"ok\n").await.ok();
        }
    }
}
