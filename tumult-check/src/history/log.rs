//! Reads Jepsen's text formats: `history.txt`, and the log of a test as `jepsen.log` and the console show it.

use serde_json::{Map, Value};

use super::edn::Reader;
use super::event::ReadError;
use super::fields::Events;

/// Maximum number of words before the message in a line of a log.
const PREFIX_WORDS_MAX: usize = 16;

/// The content of a line.
enum Line {
    /// An event begins at this position.
    Event(usize),
    /// The line has only some parts of an event.
    Damaged,
    Other,
}

/// Adds the events in `text` to `events`.
///
/// A log also contains other messages. In a file without a logger's prefixes, only an error may continue in further lines.
pub(super) fn read(text: &str, events: &mut Events) -> Result<(), ReadError> {
    let has_prefix = |line: &str| matches!(classify(line), Line::Event(at) if !line[..at].trim().is_empty());
    let is_log = text.lines().any(has_prefix);
    let (mut rest, mut line) = (text, 1);
    let (mut in_error, mut has_events) = (false, false);
    while !rest.is_empty() {
        let current = first_line(rest);
        match classify(current) {
            Line::Event(at) => {
                (rest, line, in_error) = event(&rest[at..], line, events)?;
                has_events = true;
            }
            Line::Other if is_log && has_events && current.contains("jepsen.core") && starts_test(current) => {
                return Err(ReadError::new(line, "a second test begins: check the history of each test on its own"));
            }
            Line::Other if is_log || current.trim().is_empty() => {}
            Line::Other if in_error && !current.split_whitespace().take(2).any(is_type) => {}
            Line::Other | Line::Damaged => return Err(not_an_event(line)),
        }
        rest = &rest[first_line(rest).len()..];
        line += 1;
    }
    Ok(())
}

fn first_line(text: &str) -> &str {
    text.split_inclusive('\n').next().unwrap_or_default()
}

fn starts_test(line: &str) -> bool {
    line.contains(" Running test")
}

fn not_an_event(line: usize) -> ReadError {
    let reason = "not an event: expected a JSON object, an EDN map, or process, type, operation and value, as \
                  `0 :invoke :write 3`";
    ReadError::new(line, reason)
}

fn is_type(word: &str) -> bool {
    matches!(word, ":invoke" | ":ok" | ":fail" | ":info")
}

fn is_process(word: &str) -> bool {
    word.parse::<i64>().is_ok() || matches!(word, ":nemesis" | "nemesis")
}

/// Looks for an event at the beginning of a line, and after each word that may end the prefix of a logger.
fn classify(line: &str) -> Line {
    let words: Vec<_> = line.split_whitespace().take(PREFIX_WORDS_MAX + 2).collect();
    for (at, word) in words.iter().enumerate().take(PREFIX_WORDS_MAX) {
        let before = at.checked_sub(1).map(|before| words[before]);
        let after_logger = before.is_some_and(|before| before.starts_with("jepsen.") || before.ends_with(':'));
        if !(after_logger || matches!(before, None | Some("-"))) {
            continue;
        }
        let next = words.get(at + 1).copied().unwrap_or_default();
        let may_be_type = is_type(next) || !after_logger && is_type(&format!(":{}", next.to_ascii_lowercase()));
        if is_process(word) && may_be_type {
            return Line::Event(word.as_ptr().addr() - line.as_ptr().addr());
        }
        let logger = words[..at].iter().rfind(|word| **word != "-").map(|word| word.trim_end_matches(':'));
        let has_process = is_process(word) && (next.is_empty() || next.starts_with(':'));
        if matches!(logger, Some("jepsen.util" | "jepsen.print")) && (has_process || is_type(word) || is_type(next)) {
            return Line::Damaged;
        }
    }
    Line::Other
}

/// Reads the event at the beginning of `text`. Returns the text after its value, the number of that line, and whether
/// the text of an error may follow.
fn event<'a>(text: &'a str, line: usize, events: &mut Events) -> Result<(&'a str, usize, bool), ReadError> {
    let mut reader = Reader::new(text, line);
    let mut fields = Map::new();
    let mut words = text.split_whitespace().map(|word| word.trim_start_matches(':'));
    if words.next() == Some("nemesis") {
        return Ok((text, line, true));
    }
    // The value of a failed operation is not needed, and some tests print an exception in its place.
    let is_error = matches!(words.next(), Some("fail" | "info"));
    for name in &["process", "type", "f", "value"][..if is_error { 3 } else { 4 }] {
        if reader.peek()?.is_none() || reader.line != line {
            return Err(not_an_event(line));
        }
        fields.insert((*name).to_owned(), reader.form()?);
    }
    if reader.is_abbreviated {
        return Err(ReadError::new(line, "the log abbreviates the value with `...`: check `history.edn` instead"));
    }
    let is_cut = |word| ["nil", "true", "false"].iter().any(|whole| *whole != word && whole.starts_with(word));
    if reader.rest().is_empty() && text.split_whitespace().last().is_some_and(is_cut) {
        return Err(ReadError::new(line, "the file is cut off within a value: remove its last line"));
    }
    events.add(line, Value::Object(fields))?;
    Ok((reader.rest(), reader.line, is_error || !first_line(reader.rest()).trim().is_empty()))
}
