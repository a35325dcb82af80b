//! Scenarios for real servers, which the tests, the benchmark and the gallery share.

pub mod scenarios;

use std::fmt::Display;
use std::thread::sleep;
use std::time::Duration;

/// Time after which a client gives up a connection.
pub const TIMEOUT: Duration = Duration::from_secs(2);

/// Repeats an attempt until it succeeds. The time limit of the run bounds the attempts.
pub fn retry<T, E: Display>(mut attempt: impl FnMut() -> Result<T, E>) -> T {
    loop {
        match attempt() {
            Ok(value) => return value,
            Err(error) => println!("trying again after: {error}"),
        }
        sleep(Duration::from_millis(250));
    }
}
