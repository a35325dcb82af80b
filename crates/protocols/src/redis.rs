//! The commands and replies of Redis, in RESP2 and RESP3.

use std::collections::VecDeque;

use redis_protocol::resp2::types::{OwnedFrame as Frame2, Resp2Frame as _};
use redis_protocol::resp3::types::{OwnedFrame as Frame3, Resp3Frame as _};
use redis_protocol::{resp2, resp3};
use tumult_base::message::{Meaning, Message, Session, Verb};

use crate::{Protocol, Rest, Side, operation, text};

/// Number of the elements of a list that are shown.
const SHOWN: usize = 64;
/// Maximum number of lists and maps in a message that is shown. The parsers are recursive, so this limits their stack.
const AGGREGATES_MAX: usize = 100;
/// The verbs in the names of the commands that change their first key.
const CHANGES: &str = "SET ADD PUSH POP INCR DECR DEL REM MOVE APPEND INSERT TRIM EXPIRE UNLINK RENAME STORE ACK";

#[derive(Default)]
struct Redis {
    /// For each side, the progress within its unfinished message.
    scans: [Scan; 2],
    /// Number of commands that have their replies.
    answered: usize,
    /// The name of each other command, and the number of replies that it lacks.
    unanswered: VecDeque<(String, usize)>,
    session: Session,
    /// Whether the client has subscriptions. In RESP2, their messages are ordinary lists.
    is_subscribed: bool,
}

/// A complete message.
enum Value {
    /// A primary keeps the connection to a new replica alive with these.
    EmptyLine,
    /// It has too many lists, or the parser rejects it, as it does a set of maps.
    Unparsed,
    Resp2(Frame2),
    Resp3(Frame3),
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
    fn next(&mut self, side: Side, rest: Rest<'_>) -> Option<Message> {
        let scan = &mut self.scans[side as usize];
        let (len, value) = message(rest.bytes, side == Side::Client, scan)?;
        *scan = Scan::default();
        let words = match &value {
            Value::EmptyLine => return Some(Message::new(len, "an empty line", Meaning::Other)),
            Value::Resp2(Frame2::Array(words)) if side == Side::Client => return Some(self.request(len, words)),
            Value::Unparsed => format!("[{len} bytes]"),
            Value::Resp2(frame) => value2(frame),
            Value::Resp3(frame) => value3(frame),
        };
        let message = Message::new(len, words, value.meaning());
        let message = if side == Side::Server { self.reply(message, &value) } else { message };
        self.is_subscribed = value.subscriptions().map_or(self.is_subscribed, |count| count > 0);
        Some(message)
    }
}

impl Redis {
    fn request(&mut self, len: usize, words: &[Frame2]) -> Message {
        let parts: Vec<String> = words.iter().map(|word| text(word.as_bytes().unwrap_or_default())).collect();
        let [name, first] = [0, 1].map(|n| parts.get(n).cloned().unwrap_or_default());
        let name = name.to_ascii_uppercase();
        let source = words.get(1).and_then(Frame2::as_bytes).unwrap_or_default();
        let meaning = match &*name {
            "REPLCONF" if first.eq_ignore_ascii_case("ACK") => {
                return Message::new(len, command(words), Meaning::Other);
            }
            "AUTH" | "HELLO" | "CLIENT" => Meaning::Setup,
            "QUIT" => Meaning::Goodbye,
            "MULTI" => operation(&name, "", parts, Verb::Begin(None), vec![]),
            "EXEC" => operation(&name, "", parts, Verb::Commit, vec![]),
            "DISCARD" => operation(&name, "", parts, Verb::Rollback, vec![]),
            // A client may send a script once, and later only its hash.
            "EVAL" => script(&sha1_smol::Sha1::from(source).digest().to_string(), &parts),
            "EVALSHA" => script(&first.to_ascii_lowercase(), &parts),
            _ => {
                let target = CHANGES.split(' ').any(|verb| name.contains(verb)).then(|| first.clone());
                operation(&name, &first, parts, Verb::Other, Vec::from_iter(target))
            }
        };
        let call = Some(self.answered + self.unanswered.len());
        // The server confirms each channel.
        let replies = if name.ends_with("SUBSCRIBE") { words.len().max(2) - 1 } else { 1 };
        self.unanswered.push_back((name, replies));
        Message { call, ..Message::new(len, command(words), meaning) }
    }

    /// Gives a message of the server the call that it answers, if there is one.
    fn reply(&mut self, mut message: Message, value: &Value) -> Message {
        let Some((name, missing)) = self.unanswered.front_mut() else { return message };
        let (event, is_error) = (value.first_element(), message.meaning == Meaning::Error);
        if name.ends_with("SUBSCRIBE") && event.eq_ignore_ascii_case(name.as_bytes()) {
            message.meaning = Meaning::Other;
        } else if message.meaning == Meaning::Push || self.is_subscribed && !matches!(event, b"" | b"pong") {
            return message;
        }
        self.session = match &**name {
            "MULTI" if !is_error => Session::InTransaction,
            "EXEC" | "DISCARD" | "RESET" => Session::Idle,
            _ => self.session,
        };
        (message.call, message.session) = (Some(self.answered), Some(self.session));
        *missing -= 1;
        if *missing == 0 || is_error {
            self.unanswered.pop_front();
            self.answered += 1;
        }
        message
    }
}

impl Value {
    const fn meaning(&self) -> Meaning {
        match self {
            Self::Resp2(Frame2::Error(_)) | Self::Resp3(Frame3::BlobError { .. }) => Meaning::Error,
            Self::Resp2(Frame2::Integer(number)) => Meaning::Integer(*number),
            Self::Resp3(Frame3::Push { .. }) => Meaning::Push,
            _ => Meaning::Other,
        }
    }

    /// Returns the string with which a list begins. It names the event of a subscription.
    fn first_element(&self) -> &[u8] {
        let first = match self {
            Self::Resp2(Frame2::Array(values)) => values.first().and_then(Frame2::as_bytes),
            Self::Resp3(Frame3::Push { data, .. }) => data.first().and_then(Frame3::as_bytes),
            _ => None,
        };
        first.unwrap_or_default()
    }

    /// Returns the number of remaining subscriptions, if this is a confirmation in RESP2.
    fn subscriptions(&self) -> Option<i64> {
        let Self::Resp2(Frame2::Array(values)) = self else { return None };
        let [_, _, Frame2::Integer(count)] = values[..] else { return None };
        self.first_element().ends_with(b"subscribe").then_some(count)
    }
}

/// Returns the meaning of a command that runs the script with this `hash`.
fn script(hash: &str, command: &[String]) -> Meaning {
    let parts = [hash.to_owned()].into_iter().chain(command.iter().skip(2).cloned());
    let keys = command.get(2).and_then(|count| count.parse().ok()).unwrap_or(0);
    operation(hash, "", parts.collect(), Verb::Other, command.iter().skip(3).take(keys).cloned().collect())
}

/// Returns the length and the value of the first message.
fn message(bytes: &[u8], is_client: bool, scan: &mut Scan) -> Option<(usize, Value)> {
    match *bytes.first()? {
        b'\n' => Some((1, Value::EmptyLine)),
        first if is_client && first.is_ascii_alphabetic() => {
            let line = first_line(bytes)?;
            let words = line.split(u8::is_ascii_whitespace).filter(|word| !word.is_empty());
            Some((line.len(), Value::Resp2(Frame2::Array(words.map(|word| Frame2::BulkString(word.into())).collect()))))
        }
        first if is_client && first != b'*' || first.is_ascii_alphabetic() => None,
        _ => {
            let (len, aggregates) = measure(bytes, scan)?;
            let value = bytes.get(..len)?;
            if aggregates > AGGREGATES_MAX {
                return Some((len, Value::Unparsed));
            }
            match resp2::decode::decode(value) {
                Ok(frame) => Some((len, Value::Resp2(frame?.0))),
                Err(_) => match resp3::decode::complete::decode(value) {
                    Ok(frame) => Some((len, Value::Resp3(frame?.0))),
                    Err(_) if is_client => None,
                    // An error can quote a binary argument, but the parsers require UTF-8.
                    Err(_) if value[0] == b'-' => {
                        Some((len, Value::Resp2(Frame2::Error(text(value[1..].trim_ascii_end())))))
                    }
                    Err(_) => (aggregates > 0).then_some((len, Value::Unparsed)),
                },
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
    fn replies_find_their_commands_between_the_messages_of_subscriptions() {
        let client = b"GET a\r\nSUBSCRIBE a b\r\nPING\r\n";
        for mark in ['*', '>'] {
            let event = |name: &str| format!("{mark}3\r\n${}\r\n{name}\r\n$1\r\na\r\n:1\r\n", name.len());
            let server = ["$-1\r\n", &event("subscribe"), &event("subscribe"), &event("message"), "+PONG\r\n"];
            assert_eq!(crate::calls(client, server.concat().as_bytes()), ["012", "011-2"]);
        }
        assert_eq!(crate::calls(b"LRANGE a 0 1\r\n", b"*1\r\n$7\r\nmessage\r\n"), ["0", "0"]);
    }

    #[test]
    fn reply_that_the_parser_rejects_does_not_hide_later_replies() {
        let client = b"PING\r\nCOMMAND\r\nX \xff\r\nINCR n\r\n";
        let server = b"+PONG\r\n~1\r\n%1\r\n+a\r\n:1\r\n-ERR '\xff'\r\n:1\r\n";
        assert_eq!(words(client, server)[1], ["PONG", "[16 bytes]", "error ERR '·'", "1"]);
        assert_eq!(crate::calls(client, server), ["0123", "0123"]);
    }

    #[test]
    fn password_is_left_out() {
        assert_eq!(words(b"*2\r\n$4\r\nauth\r\n$1\r\nx\r\n", b"")[0], ["auth"]);
        assert_eq!(words(b"AUTH x\r\n", b"+OK\r\n")[0], ["AUTH"]);
    }

    #[test]
    fn deeply_nested_value_is_only_measured() {
        let nested = [&b"+OK\r\n"[..], &b"*1\r\n".repeat(100_000), b":1\r\n"].concat();
        assert_eq!(crate::describe([b"PING\r\n", &nested])[1][1].text, "[400004 bytes]");
    }
}
