//! The commands and replies of Redis, in RESP2 and RESP3.

use redis_protocol::resp2::types::OwnedFrame as Frame2;
use redis_protocol::resp3::types::{OwnedFrame as Frame3, Resp3Frame as _};
use redis_protocol::{resp2, resp3};

use crate::{Protocol, Rest, Side, text};

/// Number of the elements of a list that are shown.
const SHOWN: usize = 64;
/// Maximum number of lists and maps in a message that is shown. The parsers are recursive, so this limits their stack.
const AGGREGATES_MAX: usize = 100;

#[derive(Default)]
struct Redis {
    /// For each side, the progress within its unfinished message.
    scans: [Scan; 2],
}

/// The part of a value that is already measured, so that a long list is not read again for each of its segments.
#[derive(Default)]
struct Scan {
    len: usize,
    aggregates: usize,
    /// Number of values that were read, and of the elements that they have announced.
    values: usize,
    elements: usize,
}

pub(crate) fn recognize([client, server]: [&[u8]; 2]) -> Option<Box<dyn Protocol>> {
    message(client, true, &mut Scan::default())?;
    // Other protocols send lines of text too, so their replies decide.
    (client.starts_with(b"*") || message(server, false, &mut Scan::default()).is_some())
        .then(|| Box::<Redis>::default() as _)
}

impl Protocol for Redis {
    fn next(&mut self, side: Side, rest: Rest<'_>) -> Option<(usize, String)> {
        let scan = &mut self.scans[side as usize];
        let message = message(rest.bytes, side == Side::Client, scan)?;
        *scan = Scan::default();
        Some(message)
    }
}

fn message(bytes: &[u8], is_client: bool, scan: &mut Scan) -> Option<(usize, String)> {
    match *bytes.first()? {
        // A primary keeps the connection to a new replica alive with these.
        b'\n' => Some((1, "an empty line".to_owned())),
        first if is_client && first.is_ascii_alphabetic() => {
            let line = first_line(bytes)?;
            let words = line.split(u8::is_ascii_whitespace).filter(|word| !word.is_empty());
            Some((line.len(), command(&words.map(|word| Frame2::BulkString(word.into())).collect::<Vec<_>>())))
        }
        first if is_client && first != b'*' || first.is_ascii_alphabetic() => None,
        _ => {
            let (len, aggregates) = measure(bytes, scan)?;
            let value = bytes.get(..len)?;
            if aggregates > AGGREGATES_MAX {
                return Some((len, format!("[{len} bytes]")));
            }
            match resp2::decode::decode(value) {
                Ok(Some((Frame2::Array(words), _))) if is_client => Some((len, command(&words))),
                Ok(frame) => Some((len, value2(&frame?.0))),
                Err(_) => Some((len, value3(&resp3::decode::complete::decode(value).ok()??.0))),
            }
        }
    }
}

fn first_line(bytes: &[u8]) -> Option<&[u8]> {
    Some(&bytes[..=bytes.iter().position(|byte| *byte == b'\n')?])
}

/// Returns the length of the first value, and the number of lists and maps in it.
fn measure(bytes: &[u8], scan: &mut Scan) -> Option<(usize, usize)> {
    while scan.values <= scan.elements {
        let (kind, line) = first_line(bytes.get(scan.len..)?)?.split_first()?;
        // A null has a negative count.
        let count = str::from_utf8(line).ok().and_then(|it| it.trim_end().parse::<u32>().ok()).map(|it| it as usize);
        let (skipped, elements) = match (kind, count) {
            (b'$' | b'=' | b'!', Some(count)) => (count + 2, 0),
            (b'*' | b'~' | b'>', Some(count)) => (0, count),
            (b'%', Some(count)) => (0, 2 * count),
            (b'|', Some(count)) => (0, 2 * count + 1),
            _ => (0, 0),
        };
        scan.len += 1 + line.len() + skipped;
        scan.aggregates += usize::from(elements > 0);
        scan.values += 1;
        scan.elements += elements;
    }
    Some((scan.len, scan.aggregates))
}

/// Formats a command as `redis-cli` would accept it.
fn command(words: &[Frame2]) -> String {
    let word = |frame: &Frame2| match frame {
        Frame2::BulkString(bytes) if !bytes.is_empty() && bytes.iter().all(u8::is_ascii_graphic) => text(bytes),
        _ => value2(frame),
    };
    let is = |n: usize, name: &str| matches!(words.get(n), Some(Frame2::BulkString(it)) if it.eq_ignore_ascii_case(name.as_bytes()));
    // A password follows these words.
    let shown = if is(0, "AUTH") {
        1
    } else if is(0, "HELLO") && is(2, "AUTH") {
        3
    } else {
        words.len()
    };
    list(&words[..shown], word, " ")
}

fn value2(frame: &Frame2) -> String {
    match frame {
        Frame2::SimpleString(bytes) => text(bytes),
        Frame2::Error(message) => format!("error {}", text(message.as_bytes())),
        Frame2::Integer(number) => number.to_string(),
        Frame2::BulkString(bytes) => format!("\"{}\"", text(bytes)),
        Frame2::Array(values) => format!("[{}]", list(values, value2, ", ")),
        Frame2::Null => "nil".to_owned(),
    }
}

fn value3(frame: &Frame3) -> String {
    match frame {
        Frame3::BlobString { data, .. } | Frame3::VerbatimString { data, .. } => format!("\"{}\"", text(data)),
        Frame3::BlobError { data, .. } => format!("error {}", text(data)),
        Frame3::Array { data, .. } => format!("[{}]", list(data, value3, ", ")),
        Frame3::Push { data, .. } => format!("push [{}]", list(data, value3, ", ")),
        // The parser does not keep their order.
        Frame3::Map { data, .. } => format!("a map of size {}", data.len()),
        Frame3::Set { data, .. } => format!("a set of size {}", data.len()),
        Frame3::Boolean { data, .. } => data.to_string(),
        Frame3::Null => "nil".to_owned(),
        _ => text(frame.to_string().unwrap_or_default().as_bytes()),
    }
}

fn list<T>(values: &[T], describe: impl Fn(&T) -> String, separator: &str) -> String {
    let more = (values.len() > SHOWN).then(|| format!("… {} more", values.len() - SHOWN));
    values.iter().take(SHOWN).map(describe).chain(more).collect::<Vec<_>>().join(separator)
}

#[cfg(test)]
mod tests {
    use crate::words;

    #[test]
    fn commands_and_replies_read_as_in_the_client_of_redis() {
        let client = b"*3\r\n$3\r\nSET\r\n$5\r\nkey 3\r\n$1\r\n7\r\nSMEMBERS all\r\n*1\r\n$4\r\nPI";
        let server = b"+OK\r\n*2\r\n$1\r\na\r\n:2\r\n$-1\r\n-READONLY no\r\n%1\r\n+a\r\n:1\r\n>2\r\n+gone\r\n#t\r\n";
        let [client, server] = words(client, server);
        assert_eq!(client, ["SET \"key 3\" 7", "SMEMBERS all"]);
        assert_eq!(server, ["OK", "[\"a\", 2]", "nil", "error READONLY no", "a map of size 1", "push [gone, true]"]);
    }

    #[test]
    fn password_is_left_out() {
        assert_eq!(words(b"*2\r\n$4\r\nauth\r\n$1\r\nx\r\n", b"")[0], ["auth"]);
        assert_eq!(words(b"AUTH x\r\n", b"+OK\r\n")[0], ["AUTH"]);
    }

    #[test]
    fn deeply_nested_value_is_only_measured() {
        let nested = [&b"+OK\r\n"[..], &b"*1\r\n".repeat(100_000), b":1\r\n"].concat();
        assert_eq!(crate::describe([b"PING\r\n", &nested])[1][1].1, "[400004 bytes]");
    }
}
