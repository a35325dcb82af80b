//! [`Message`]: a request, a reply or a line of output, with its values and its fate.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use crate::protocols::{Connection, connections};
use crate::report::RunView;
use crate::report::words::payload;
use tumult_base::{Time, shortened};
use tumult_kernel::trace::{Effects, Kind, Recording};
use tumult_runtime::runtime::tracebacks;

/// Segments in one direction form one message if they follow each other within this time.
const BURST: Duration = Duration::from_micros(200);
/// Number of characters that an excerpt shows of the beginning of a message, of a line of output, and around a value.
const START_MAX: usize = 72;
const OUTPUT_MAX: usize = 160;
const CONTEXT: usize = 16;
/// A longer word is an ID, even without a digit.
const WORD_MAX: usize = 19;
/// Number of words that tell kinds of messages apart, and kinds of output.
pub(super) const KIND_WORDS: usize = 5;
const KIND_WORDS_OF_OUTPUT: usize = 10;

#[derive(Debug)]
pub(super) struct Message {
    pub(super) event: usize,
    pub(super) at: Time,
    pub(super) from: u32,
    /// `None` for a line of output.
    pub(super) link: Option<Link>,
    /// The messages of the protocol that were sent together; at least one.
    pub(super) parts: Vec<String>,
    /// The frame of a stack that was printed with the line.
    pub(super) place: Option<String>,
    /// Equal for messages that differ only in their values, or in the numbers of their machines.
    pub(super) kind: String,
}

/// The way of a message through the network.
#[derive(Debug)]
pub(super) struct Link {
    pub(super) to: u32,
    pub(super) connection: u64,
    pub(super) is_from_client: bool,
    pub(super) is_decoded: bool,
    /// The index of its reply, or of its request.
    partner: Option<usize>,
    /// The event of its arrival, or else of its first loss.
    pub(super) end: Option<usize>,
    pub(super) is_lost: bool,
}

impl Message {
    pub(super) fn is_request(&self) -> bool {
        self.link.as_ref().is_some_and(|it| it.is_from_client)
    }

    pub(super) fn is_lost(&self) -> bool {
        self.link.as_ref().is_some_and(|it| it.is_lost)
    }

    /// Returns whether a machine sends or receives it.
    pub(super) fn involves(&self, machine: u32) -> bool {
        self.from == machine || self.link.as_ref().is_some_and(|it| it.to == machine)
    }

    pub(super) fn connection(&self) -> Option<u64> {
        self.link.as_ref().map(|it| it.connection)
    }

    /// Returns the index of the request that it answers.
    pub(super) fn request(&self) -> Option<usize> {
        self.link.as_ref()?.partner.filter(|_| !self.is_request())
    }

    /// Returns the index of its reply.
    pub(super) fn reply(&self) -> Option<usize> {
        self.link.as_ref()?.partner.filter(|_| self.is_request())
    }

    /// Returns the part that reports an error.
    pub(super) fn error(&self) -> Option<&str> {
        let is_error = |part: &&str| {
            let start = shortened(part, OUTPUT_MAX).to_lowercase();
            if self.link.is_none() {
                return self.place.is_some() || ["error", "exception", "fatal"].iter().any(|it| start.contains(it));
            }
            start.starts_with("error")
                || matches!(start.as_bytes(), [b'5', b'0', _, b' ', ..]) && !start.contains(" bytes ")
        };
        self.parts.iter().map(String::as_str).find(is_error).filter(|_| !self.is_request())
    }

    /// Returns the part that says most: an error, the longest part of a request, or the first reply with a value.
    pub(super) fn main_part(&self) -> &str {
        let part = if self.is_request() {
            self.parts.iter().max_by_key(|it| it.split(' ').count())
        } else {
            self.parts.iter().find(|it| it.contains(' '))
        };
        self.error().unwrap_or_else(|| part.unwrap_or(&self.parts[0]))
    }

    /// Returns the parts that have one of these values, or else the main part, in brief.
    pub(super) fn excerpt(&self, values: &[&str]) -> String {
        if self.link.is_none() || self.error().is_some() {
            return shortened(self.main_part(), OUTPUT_MAX);
        }
        let excerpt = |part: &String| Some(around(part, words(part).find(|it| values.contains(&&part[it.clone()]))?));
        let mut with_values = self.parts.iter().filter_map(excerpt);
        let first = with_values.next().unwrap_or_else(|| {
            let main = self.main_part();
            let others = self
                .parts
                .iter()
                .skip_while(|it| *it != main)
                .skip(1)
                .filter(|it| self.is_request() && it.contains(' '));
            shortened(&others.fold(main.to_owned(), |all, next| all + "; " + next), START_MAX)
        });
        with_values.take(2).fold(first, |all, next| format!("{all}; {}", shortened(&next, 2 * CONTEXT)))
    }
}

/// Returns the beginning of a text, and the surroundings of a `value` that lies beyond it.
fn around(text: &str, value: Range<usize>) -> String {
    let before = text[..value.start].chars().count();
    if before <= START_MAX + CONTEXT {
        return shortened(text, START_MAX.max(before + CONTEXT));
    }
    let rest: String = text.chars().skip(before - CONTEXT).collect();
    shortened(text, START_MAX - CONTEXT) + &shortened(&rest, 2 * CONTEXT)
}

/// Returns the places of the words and the values in a text. A time of day, a decimal and a UUID count as one.
pub(super) fn words(text: &str) -> impl Iterator<Item = Range<usize>> {
    let bytes = text.as_bytes();
    let is_inside = move |at: &usize| {
        let joins = |is: fn(&u8) -> bool| *at > 0 && is(&bytes[at - 1]) && bytes.get(at + 1).is_some_and(is);
        match bytes[*at] {
            b'.' | b':' => joins(u8::is_ascii_digit),
            b'-' => joins(u8::is_ascii_hexdigit),
            // The letter of an escape such as `\n`.
            _ if *at > 0 && bytes[at - 1] == b'\\' => false,
            other => other.is_ascii_alphanumeric(),
        }
    };
    let next = move |from: usize| {
        let start = (from..bytes.len()).find(is_inside)?;
        Some(start..(start..bytes.len()).find(|at| !is_inside(at)).unwrap_or(bytes.len()))
    };
    std::iter::successors(next(0), move |last| next(last.end))
}

/// Returns whether a word may be an ID.
pub(super) fn is_value(word: &str) -> bool {
    word.len() > WORD_MAX || word.contains(|c: char| c.is_ascii_digit())
}

/// Returns the words of a text that are no values.
pub(super) fn fixed_words(text: &str) -> impl Iterator<Item = &str> {
    words(text).map(|word| &text[word]).filter(|word| !is_value(word))
}

/// Returns the messages between machines and the lines of output, in their order.
pub(super) fn read(view: RunView<'_>) -> Vec<Message> {
    let (mut all, fates) = (output(view.recording), Fates::new(view.recording));
    for (number, connection) in connections(view.recording) {
        all.extend(of_connection(view.recording, &fates, number, &connection));
    }
    all.sort_by_key(|message| message.event);
    pair(&mut all);
    let role = |process: u32| view.name(process).trim_end_matches(|c: char| c.is_ascii_digit());
    for n in 0..all.len() {
        let message = &all[n];
        let text = message.error().unwrap_or_else(|| all[message.request().unwrap_or(n)].main_part());
        let count = if message.link.is_some() { KIND_WORDS } else { KIND_WORDS_OF_OUTPUT };
        let fixed = fixed_words(text).take(count);
        let ends = [role(message.from), message.link.as_ref().map_or("", |it| role(it.to))];
        all[n].kind = ends.into_iter().chain(fixed).collect::<Vec<_>>().join(" ");
    }
    all
}

/// Makes each message of a server the reply to the latest request on its connection, unless that has one.
fn pair(all: &mut [Message]) {
    let mut open: BTreeMap<Option<u64>, usize> = BTreeMap::new();
    for n in 0..all.len() {
        if all[n].is_request() {
            open.insert(all[n].connection(), n);
        } else if !all[n].parts.iter().all(|part| part.starts_with("push "))
            && let Some(request) = open.remove(&all[n].connection())
        {
            for (one, other) in [(n, request), (request, n)] {
                all[one].link.as_mut().expect("both have a connection").partner = Some(other);
            }
        }
    }
}

/// Finds what has become of segments.
struct Fates<'a> {
    recording: &'a Recording,
    effects: Effects,
    /// The event and the machine of each start and end.
    lives: Vec<(usize, u32)>,
}

impl<'a> Fates<'a> {
    fn new(recording: &'a Recording) -> Self {
        /// The other changes of a process: a pause, its end, a request to exit, and a signal.
        const HARMLESS: [u32; 4] = [5, 6, 7, 11];
        let lives =
            recording.iter().enumerate().filter(|(_, r)| r.kind == Kind::Process && !HARMLESS.contains(&(r.b as u32)));
        Self { recording, effects: recording.effects(), lives: lives.map(|(n, r)| (n, r.a_high())).collect() }
    }

    /// Returns the event at which one of these `sends` has arrived, or else the first has failed, and whether all have failed.
    fn of(&self, sends: impl Iterator<Item = usize>, opened: usize) -> (Option<usize>, bool) {
        let mut first_loss = None;
        for (event, r) in sends.flat_map(|send| self.effects.of(send)).filter_map(|n| Some((n, self.recording.get(n)?)))
        {
            // A machine that has ended does not read a connection that was `opened` before.
            let is_forgotten = self.lives.iter().any(|(end, of)| *of == r.a_low() && (opened..event).contains(end));
            match r.kind {
                Kind::Deliver if !is_forgotten => return (Some(event), false),
                Kind::Deliver | Kind::Drop => first_loss = first_loss.or(Some(event)),
                _ => {}
            }
        }
        (first_loss, first_loss.is_some())
    }
}

fn of_connection(recording: &Recording, fates: &Fates<'_>, number: u64, connection: &Connection) -> Vec<Message> {
    let mut segments: Vec<Message> = vec![];
    for ((sent, decoded), is_from_client) in connection.segments.iter().zip(connection.messages()).zip([true, false]) {
        let mut known = 0;
        for (n, (event, bytes)) in sent.iter().enumerate() {
            // A retransmission has no new bytes.
            let (r, new) = (recording.get(*event).expect("it is a send"), known..bytes.end.max(known));
            known = new.end;
            let is_decoded = decoded.last().is_some_and(|(last, _)| new.start < last.end);
            let [first, end] = [new.start, new.end].map(|at| decoded.partition_point(|(place, _)| place.start < at));
            let parts: Vec<String> = if is_decoded {
                decoded[first..end].iter().map(|(_, text)| text.clone()).collect()
            } else {
                vec![payload(r.bytes)]
            };
            if new.is_empty() || parts.is_empty() || r.a_high() == r.a_low() {
                continue;
            }
            let attempts = sent[n..].iter().filter(|(_, again)| again.contains(&new.start)).map(|(send, _)| *send);
            let opened = connection.segments.iter().filter_map(|it| Some(it.first()?.0)).min().unwrap_or(*event);
            let (end, is_lost) = fates.of(attempts, opened);
            let link =
                Link { to: r.a_low(), connection: number, is_from_client, is_decoded, partner: None, end, is_lost };
            segments.push(Message {
                event: *event,
                at: r.at,
                from: r.a_high(),
                link: Some(link),
                parts,
                place: None,
                kind: String::new(),
            });
        }
    }
    segments.sort_by_key(|message| message.event);
    segments.dedup_by(|next, first| {
        let continues = (next.from, next.is_lost()) == (first.from, first.is_lost()) && next.at <= first.at + BURST;
        if continues {
            first.parts.append(&mut next.parts);
        }
        continues
    });
    segments
}

fn output(recording: &Recording) -> Vec<Message> {
    let mut machines: BTreeMap<u32, Vec<_>> = BTreeMap::new();
    for (event, r) in recording.iter().enumerate().filter(|(_, r)| r.kind == Kind::Output && !r.bytes.is_empty()) {
        machines.entry(r.a_high()).or_default().push((event, r.at, String::from_utf8_lossy(r.bytes)));
    }
    let mut all = vec![];
    for (from, lines) in machines {
        for printed in tracebacks::fold(lines.iter().map(|(.., text)| &**text)) {
            let ((event, at, _), parts) =
                (&lines[printed.index], vec![printed.text.trim().replace(char::is_control, " ")]);
            all.push(Message {
                event: *event,
                at: *at,
                from,
                link: None,
                parts,
                place: printed.place(),
                kind: String::new(),
            });
        }
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parts_of_times_and_uuids_are_no_values_of_their_own() {
        let text = r"00:00:13.5 q:13 é\n7 ab-13-cd";
        assert_eq!(words(text).map(|it| &text[it]).collect::<Vec<_>>(), ["00:00:13.5", "q", "13", "7", "ab-13-cd"]);
    }

    #[test]
    fn excerpt_of_a_long_message_has_its_beginning_and_the_value() {
        let text = format!("PUT {} id=64", "é".repeat(200));
        let excerpt = around(&text, text.len() - 2..text.len());
        assert!(
            excerpt.starts_with("PUT é") && excerpt.ends_with("é id=64") && excerpt.chars().count() < 100,
            "{excerpt}"
        );
    }
}
