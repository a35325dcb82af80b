//! Sends a request over TCP, where nothing but the expected pattern marks the end of an answer.

use std::io::{self, ErrorKind, Read as _, Write as _};
use std::net::{TcpStream, ToSocketAddrs as _};
use std::time::{Duration, Instant};

use regex_lite::Regex;

use super::request::Answer;

/// Maximum number of bytes in which `expect` is looked for. Each read searches all of them again.
const ANSWER_LEN_MAX: usize = 1 << 20;

/// The time for which a client waits for the rest of a line that matches already.
const SILENCE: Duration = Duration::from_millis(50);

/// The state of an answer of which more may arrive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Progress {
    /// It does not match, or a further character would change the match.
    Open,
    /// It matches, but ends within a line.
    Matches,
    Complete,
}

/// Connects, sends a text, and reads until the answer is complete, the peer closes, or the time is over.
pub(super) fn ask(address: &str, sent: &str, pattern: Option<&Regex>, deadline: Instant) -> io::Result<Answer> {
    let time_left = || deadline.checked_duration_since(Instant::now()).filter(|left| !left.is_zero());
    let address = address.to_socket_addrs()?.next().ok_or(ErrorKind::NotFound)?;
    let mut stream = TcpStream::connect_timeout(&address, time_left().ok_or(ErrorKind::TimedOut)?)?;
    stream.set_write_timeout(Some(time_left().ok_or(ErrorKind::TimedOut)?))?;
    stream.write_all(sent.as_bytes())?;
    let (mut answer, mut buffer, mut last_byte) = (vec![], [0; 4096], Instant::now());
    while let Some((pattern, left)) = pattern.zip(time_left()).filter(|_| answer.len() < ANSWER_LEN_MAX) {
        let progress = Progress::of(pattern, &String::from_utf8_lossy(&answer));
        match progress {
            Progress::Open => stream.set_read_timeout(Some(left))?,
            Progress::Matches => stream.set_read_timeout(Some(left.min(SILENCE)))?,
            Progress::Complete => break,
        }
        match stream.read(&mut buffer) {
            Ok(len @ 1..) => answer.extend_from_slice(&buffer[..len]),
            Err(error) if progress == Progress::Open && error.kind() != ErrorKind::WouldBlock => return Err(error),
            Err(_) if answer.is_empty() => return Err(ErrorKind::TimedOut.into()),
            Err(_) if progress == Progress::Open && is_cut_off(pattern, &answer) => {
                return Err(io::Error::new(ErrorKind::TimedOut, format!("timed out within the match of `{pattern}`")));
            }
            _ => break,
        }
        last_byte = Instant::now();
    }
    Ok(Answer {
        captures: vec![],
        text: String::from_utf8_lossy(&answer).into_owned(),
        silence: last_byte.elapsed(),
        may_be_cut_off: answer.is_empty(),
    })
}

/// Returns whether an open answer would pass for a whole one.
fn is_cut_off(pattern: &Regex, answer: &[u8]) -> bool {
    !answer.ends_with(b"\n") && pattern.is_match(&String::from_utf8_lossy(answer))
}

impl Progress {
    fn of(pattern: &Regex, answer: &str) -> Self {
        let Some(found) = pattern.find(answer).filter(|_| !answer.is_empty()) else { return Self::Open };
        // The characters of the pattern, and one of each common class.
        let mut next = pattern.as_str().chars().chain("0aA _.\r\né".chars());
        let changes =
            |c| pattern.find_at(&format!("{answer}{c}"), found.start()).is_none_or(|it| it.end() != found.end());
        match (answer.ends_with('\n'), found.end() < answer.len()) {
            (true, true) => Self::Complete,
            _ if next.any(changes) => Self::Open,
            (true, false) => Self::Complete,
            (false, _) => Self::Matches,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_beginning_of_an_answer_counts_as_complete() {
        for (pattern, answer) in [(r":(\d+)", ":12345678\r\n"), (r"(\d+(\.\d+)?)", "12.5\n"), ("OK\r\n", "+OK\r\n")] {
            let pattern = Regex::new(pattern).unwrap();
            assert_eq!(Progress::of(&pattern, answer), Progress::Complete, "{pattern}");
            for len in 0..=answer.trim_end().len() {
                assert_eq!(Progress::of(&pattern, &answer[..len]), Progress::Open, "{pattern} {len}");
            }
        }
    }

    #[test]
    fn answer_without_an_end_of_line_is_open_only_if_the_match_can_change() {
        let progress = |pattern| Progress::of(&Regex::new(pattern).unwrap(), "v1");
        assert_eq!(["v1", "^v1$", r"v1\b"].map(progress), [Progress::Matches, Progress::Open, Progress::Open]);
    }
}
