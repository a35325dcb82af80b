//! A client with a read timeout reads keys from a server that is slow or unreachable at times.

use std::collections::HashMap;
use std::io::{self, BufRead as _, BufReader, Write as _};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use std::thread::{sleep, spawn};
use std::time::Duration;

use redis::{Client, Commands as _, Connection, ConnectionLike as _, RedisResult};
use tumult_sim::Sim;
use tumult_sim::fault::{FaultKind, Profile};
use tumult_sim::process::{program, random_below};

const fn ms(count: u64) -> Duration {
    Duration::from_millis(count)
}

type Values = Mutex<HashMap<String, String>>;

/// Stands in for Redis: knows `GET` and `SET`.
fn serve() -> io::Result<()> {
    let values = Arc::new(Values::default());
    for stream in TcpListener::bind("0.0.0.0:6379")?.incoming() {
        let (stream, values) = (stream?, Arc::clone(&values));
        spawn(move || answer(stream, &values));
    }
    Ok(())
}

/// Answers requests: lines such as `*2`, `$3`, `GET`, `$5`, `key 1`.
fn answer(mut stream: TcpStream, values: &Values) -> io::Result<()> {
    let mut lines = BufReader::new(stream.try_clone()?).lines();
    while let Some(count) = lines.next() {
        let count: usize = count?[1..].parse().expect("the number of words");
        let words: Vec<String> = lines.by_ref().take(2 * count).collect::<io::Result<_>>()?;
        let mut values = values.lock().unwrap();
        let word = |n: usize| words.get(2 * n + 1).map_or("", String::as_str);
        let answer = match [word(0), word(1), word(2)] {
            ["GET", key, _] => values.get(key).map_or("$-1\r\n".into(), |v| format!("${}\r\n{v}\r\n", v.len())),
            [command, key, value] => {
                if command == "SET" {
                    values.insert(key.into(), value.into());
                }
                "+OK\r\n".into()
            }
        };
        drop(values);
        stream.write_all(answer.as_bytes())?;
    }
    Ok(())
}

fn connect(client: &Client) -> Connection {
    loop {
        if let Ok(redis) = client.get_connection_with_timeout(ms(500)) {
            redis.set_read_timeout(Some(ms(200))).expect("the timeout is valid");
            return redis;
        }
        sleep(ms(50));
    }
}

fn use_values() -> RedisResult<()> {
    let client = Client::open("redis://server/")?;
    let mut redis = connect(&client);
    for _ in 0..100 {
        if !redis.is_open() {
            redis = connect(&client);
        }
        let n = random_below(20);
        let key = format!("key {n}");
        if random_below(2) == 0 {
            let _: RedisResult<()> = redis.set(key, format!("value {n}"));
        } else if let Ok(Some(value)) = redis.get::<_, Option<String>>(&key) {
            assert_eq!(value, format!("value {n}"), "the value of {key}");
        }
        sleep(ms(50));
    }
    Ok(())
}

#[tumult_sim::test]
fn each_key_has_its_own_value(sim: &mut Sim) {
    sim.process("server", program(serve));
    sim.client("client", program(use_values));
    let network = Profile::default().only([FaultKind::Delay, FaultKind::Partition, FaultKind::Pause, FaultKind::Reset]);
    sim.draw_faults(network.every(ms(1000)).lasting(ms(50), ms(1000)).spare("client"), ms(5000));
    sim.run();
}
