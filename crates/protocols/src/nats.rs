//! The operations between a client and a server of NATS.

use std::collections::{BTreeMap, VecDeque};

use tumult_base::message::{Meaning, Message, Session, Verb};

use crate::{Protocol, Rest, Side, operation, text};

#[derive(Default)]
struct Nats {
    /// Number of publications that have asked for an answer.
    calls: usize,
    /// Those that still wait, by the subject of that answer.
    inboxes: BTreeMap<String, VecDeque<usize>>,
}

pub(crate) fn recognize([_, server]: [&[u8]; 2]) -> Option<Box<dyn Protocol>> {
    server.starts_with(b"INFO {").then(|| Box::<Nats>::default() as _)
}

impl Protocol for Nats {
    fn next(&mut self, _: Side, rest: Rest<'_>) -> Option<Message> {
        let start = rest.bytes.iter().position(|byte| *byte == b'\n')? + 1;
        let line = text(rest.bytes[..start].trim_ascii_end());
        let words: Vec<&str> = line.split_whitespace().collect();
        Some(match words[..] {
            // The settings are long, and can contain a password.
            [name @ ("INFO" | "CONNECT"), ..] => Message::new(start, name, Meaning::Setup),
            ["PING" | "PONG" | "SUB" | "UNSUB" | "+OK", ..] => Message::new(start, words.join(" "), Meaning::Other),
            ["-ERR", ..] => Message::new(start, format!("error {}", words[1..].join(" ")), Meaning::Error),
            [name @ ("PUB" | "HPUB" | "MSG" | "HMSG"), subject, ref others @ .., len] => {
                let (end, is_delivery) = (start + len.parse::<u32>().ok()? as usize, name.ends_with("MSG"));
                let len = rest.whole(end + 2)?;
                let payload = text(rest.bytes[start..end.min(rest.bytes.len())].trim_ascii());
                // The subject for an answer stands between the ID of a subscription and the length of the headers.
                let last = others.len().checked_sub(name.starts_with('H').into())?;
                let inbox = others.get(usize::from(is_delivery)..last)?.first();
                let mut words = format!("{name} {subject} {payload}").trim_end().to_owned();
                words.extend(inbox.map(|inbox| format!(", answer at {inbox}")));
                if is_delivery {
                    return Some(self.delivery(len, subject, words));
                }
                let meaning = operation(
                    "PUB",
                    subject,
                    vec![format!("PUB {subject}"), payload],
                    Verb::Other,
                    vec![subject.into()],
                );
                Message { call: inbox.map(|inbox| self.new_call(inbox)), ..Message::new(len, words, meaning) }
            }
            _ => return None,
        })
    }
}

impl Nats {
    fn new_call(&mut self, inbox: &str) -> usize {
        self.inboxes.entry(inbox.to_owned()).or_default().push_back(self.calls);
        self.calls += 1;
        self.calls - 1
    }

    fn delivery(&mut self, len: usize, subject: &str, words: String) -> Message {
        match self.inboxes.get_mut(subject).and_then(VecDeque::pop_front) {
            None => Message::new(len, format!("push {words}"), Meaning::Push),
            call => Message { call, session: Some(Session::Idle), ..Message::new(len, words, Meaning::Other) },
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::words;

    #[test]
    fn operations_have_their_subjects_and_payloads() {
        let client = b"CONNECT {\"pass\":\"x\"}\r\nSUB jobs 1\r\nPUB jobs inbox 3\r\n6\n4\r\nPING\r\n";
        let server = b"INFO {}\r\nMSG jobs 1 2\r\n64\r\nHMSG inbox 2 16 16\r\nNATS/1.0 503\r\n\r\n\r\n-ERR 'Stale'\r\n";
        assert_eq!(crate::calls(client, server), ["--0-", "--0-"]);
        let [client, server] = words(client, server);
        assert_eq!(client, ["CONNECT", "SUB jobs 1", "PUB jobs 6\\n4, answer at inbox", "PING"]);
        assert_eq!(server, ["INFO", "push MSG jobs 64", "HMSG inbox NATS/1.0 503", "error 'Stale'"]);
    }
}
