//! [`Message`]: a request, a reply or a line of output, with its values and its fate.

use std::ops::Range;

use crate::secrets::masked;
use tumult_base::message::Meaning;
pub(super) use tumult_base::message::Message as Part;
use tumult_base::{Time, shortened};
pub(super) use tumult_base::{fixed_words, is_value, words};

/// Number of characters that an excerpt shows of the beginning of a message, of a line of output, and around a value.
const START_MAX: usize = 72;
const OUTPUT_MAX: usize = 160;
const CONTEXT: usize = 16;
/// Number of words that tell kinds of messages apart, and kinds of output.
pub(super) const KIND_WORDS: usize = 5;
pub(super) const KIND_WORDS_OF_OUTPUT: usize = 10;

#[derive(Debug)]
pub(super) struct Message {
    pub(super) event: usize,
    pub(super) at: Time,
    pub(super) from: u32,
    /// `None` for a line of output.
    pub(super) link: Option<Link>,
    /// The messages of the protocol that were sent together; at least one.
    pub(super) parts: Vec<Part>,
    /// The event at which each of them was sent.
    pub(super) sends: Vec<usize>,
    /// The events of all its segments, including those that only continue a part.
    pub(super) segments: Vec<usize>,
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
    pub(super) partner: Option<usize>,
    /// The event of its arrival, or else of its first loss.
    pub(super) end: Option<usize>,
    pub(super) is_lost: bool,
}

impl Message {
    pub(super) fn is_request(&self) -> bool {
        self.link.as_ref().is_some_and(|it| it.is_from_client)
    }

    pub(super) fn is_decoded(&self) -> bool {
        self.link.as_ref().is_some_and(|it| it.is_decoded)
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

    /// Returns whether a word has this value, even with leading zeros.
    pub(super) fn has_number(&self, number: u64) -> bool {
        self.words().any(|word| word.parse() == Ok(number))
    }

    pub(super) fn texts(&self) -> impl Iterator<Item = &str> {
        self.parts.iter().map(|part| &*part.text)
    }

    pub(super) fn words(&self) -> impl Iterator<Item = &str> {
        self.texts().flat_map(|part| words(part).map(move |word| &part[word]))
    }

    /// Returns the part that reports an error.
    pub(super) fn error(&self) -> Option<&str> {
        let is_error = |part: &&Part| {
            let is_alarm = |word: &str| ["error", "exception", "fatal"].iter().any(|it| word.ends_with(it));
            match &self.link {
                None => {
                    self.place.is_some() || fixed_words(&shortened(&part.text, OUTPUT_MAX).to_lowercase()).any(is_alarm)
                }
                Some(_) => part.meaning == Meaning::Error,
            }
        };
        self.parts.iter().find(is_error).map(|part| &*part.text)
    }

    /// Returns the part that says most: an error, the longest part of a request, or the first reply with a value.
    pub(super) fn main_part(&self) -> &str {
        let part = if self.is_request() {
            // The execution of a statement follows its definition, and wins among long parts.
            self.texts().max_by_key(|it| it.split(' ').take(2 * KIND_WORDS).count())
        } else {
            self.texts().find(|it| it.contains(' '))
        };
        self.error().unwrap_or_else(|| part.unwrap_or(&self.parts[0].text))
    }

    /// Returns a reply without its data: its first words or its first character, and whether it has found or changed nothing.
    pub(super) fn kind_of_reply(&self) -> String {
        let text = self.main_part();
        let start: String = if text.starts_with(char::is_alphabetic) {
            let is_row = fixed_words(text).next().is_some_and(|it| it.ends_with("Row"));
            fixed_words(text).take(if is_row { 1 } else { 2 }).collect()
        } else {
            text.chars().take(1).filter(|c| !c.is_ascii_digit()).collect()
        };
        if matches!(text.rsplit(' ').next(), Some("0" | "[]")) { start + " 0" } else { start }
    }

    /// Returns the parts that have one of these values, or else the main part, in brief.
    pub(super) fn excerpt(&self, values: &[&str]) -> String {
        if self.link.is_none() || self.error().is_some() {
            return shortened(self.main_part(), OUTPUT_MAX);
        }
        let excerpt =
            |part: &str| Some(around(&masked(part), words(part).find(|it| values.contains(&&part[it.clone()]))?));
        let mut with_values = self.texts().filter_map(excerpt);
        let Some(first) = with_values.next() else { return self.overview() };
        with_values.take(2).fold(first, |all, next| format!("{all}; {}", shortened(&next, 2 * CONTEXT)))
    }

    /// Returns the main part, and the beginnings of the first other requests that were sent with it.
    fn overview(&self) -> String {
        const OTHERS_MAX: usize = 2;
        let main = self.main_part();
        let position = self.texts().position(|it| it == main).unwrap_or(0);
        // The execution of a statement repeats its definition.
        let is_other =
            |part: &&Part| self.is_request() && part.text.contains(' ') && part.meaning != Meaning::Preparation;
        let brief = |parts: &[Part]| {
            parts.iter().filter(is_other).take(OTHERS_MAX).map(|it| shortened(&it.text, 2 * CONTEXT)).collect()
        };
        [brief(&self.parts[..position]), vec![shortened(main, START_MAX)], brief(&self.parts[position + 1..])]
            .concat()
            .join("; ")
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

#[cfg(test)]
mod tests {
    use super::*;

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
