//! The operations between a client and a server of NATS.

use crate::{Protocol, Rest, Side, text};

struct Nats;

pub(crate) fn recognize([_, server]: [&[u8]; 2]) -> Option<Box<dyn Protocol>> {
    server.starts_with(b"INFO {").then(|| Box::new(Nats) as _)
}

impl Protocol for Nats {
    fn next(&mut self, _: Side, rest: Rest<'_>) -> Option<(usize, String)> {
        let (len, words) = operation(rest.bytes)?;
        Some((rest.whole(len)?, words))
    }
}

fn operation(bytes: &[u8]) -> Option<(usize, String)> {
    let start = bytes.iter().position(|byte| *byte == b'\n')? + 1;
    let line = text(bytes[..start].trim_ascii_end());
    let words: Vec<&str> = line.split_whitespace().collect();
    match words[..] {
        // The settings are long, and can contain a password.
        [name @ ("INFO" | "CONNECT"), ..] => Some((start, name.to_owned())),
        ["PING" | "PONG" | "SUB" | "UNSUB" | "+OK", ..] => Some((start, words.join(" "))),
        ["-ERR", ..] => Some((start, format!("error {}", words[1..].join(" ")))),
        [name @ ("PUB" | "HPUB" | "MSG" | "HMSG"), subject, ref others @ .., len] => {
            let (end, is_delivery) = (start + len.parse::<u32>().ok()? as usize, name.ends_with("MSG"));
            let payload = text(bytes[start..end.min(bytes.len())].trim_ascii());
            // The subject for an answer stands between the ID of a subscription and the length of the headers.
            let answer =
                others.get(usize::from(is_delivery)..others.len().checked_sub(name.starts_with('H').into())?)?;
            let answer = answer.first().map(|subject| format!(", answer at {subject}")).unwrap_or_default();
            let words = format!("{}{name} {subject} {payload}", if is_delivery { "push " } else { "" });
            Some((end + 2, [words.trim_end(), &answer].concat()))
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use crate::words;

    #[test]
    fn operations_have_their_subjects_and_payloads() {
        let client = b"CONNECT {\"pass\":\"x\"}\r\nSUB jobs 1\r\nPUB jobs inbox 3\r\n6\n4\r\nPING\r\n";
        let server = b"INFO {}\r\nMSG jobs 1 2\r\n64\r\nHMSG inbox 2 16 16\r\nNATS/1.0 503\r\n\r\n\r\n-ERR 'Stale'\r\n";
        let [client, server] = words(client, server);
        assert_eq!(client, ["CONNECT", "SUB jobs 1", "PUB jobs 6\\n4, answer at inbox", "PING"]);
        assert_eq!(server, ["INFO", "push MSG jobs 64", "push HMSG inbox NATS/1.0 503", "error 'Stale'"]);
    }
}
