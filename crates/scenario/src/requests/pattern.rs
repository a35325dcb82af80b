//! [`Pattern`]: the words by which a condition recognizes a request.

use std::time::Duration;

use super::Exchange;
use super::accesses::FILE;
use tumult_base::message::{Meaning, Message};
use tumult_base::words;

/// Describes requests. Each text matches the messages that have its words in the same order, in any case.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Pattern {
    /// The words of the request.
    pub request: String,
    /// The words of its reply, if the condition waits for that.
    pub reply: Option<String>,
    /// The words of the previous request on the connection, followed by those of its reply.
    pub after: Option<String>,
    /// The name of the receiver.
    pub to: Option<String>,
    /// Whether it counts the requests of the startup, instead of the later ones.
    pub is_of_startup: bool,
    /// The time from the match to the fault.
    pub delay: Option<Duration>,
}

impl Pattern {
    /// Returns the position of the write for which it would wait in an exchange.
    pub fn position(&self, exchange: &Exchange) -> Option<u64> {
        if self.reply.is_some() { exchange.reply.as_ref().map(|it| it.position) } else { Some(exchange.position) }
    }

    /// Returns whether one of `all` exchanges has the words. The caller compares the processes.
    pub fn matches(&self, exchange: &Exchange, all: &[Exchange]) -> bool {
        let follows = |text: &String| {
            exchange.earlier(all).next().is_some_and(|it| has_words(text, it.request.iter().chain(it.reply_parts())))
        };
        (exchange.access.is_none() || self.request.split(' ').next() == Some(FILE))
            && (self.reply.as_ref())
                .is_none_or(|text| exchange.reply.is_some() && has_words(text, exchange.reply_parts()))
            && has_words(&self.request, &exchange.request)
            && self.after.as_ref().is_none_or(follows)
    }
}

/// Returns whether some `messages` have the words of a text. A statement counts when it is executed.
fn has_words<'a>(text: &str, messages: impl IntoIterator<Item = &'a Message>) -> bool {
    let wants_preparation = matches!(text.split(' ').next(), Some("Parse" | "Prepare"));
    let counted = messages.into_iter().filter(|it| it.meaning != Meaning::Preparation || wants_preparation);
    let mut present = counted.flat_map(|message| words(&message.text).map(|word| &message.text[word]));
    words(text).all(|wanted| present.any(|word| word.eq_ignore_ascii_case(&text[wanted.clone()])))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_match_in_their_order_and_only_as_a_whole() {
        let messages =
            ["Bind UPDATE \"jobs\" SET committed = 10", "Sync"].map(|it| Message::new(1, it, Meaning::Other));
        let matches = |text| has_words(text, &messages);
        assert!(["", "update jobs", "UPDATE … = 10", "jobs sync"].into_iter().all(matches));
        assert!(!["jobs UPDATE", "COMMIT", "= 1", "jobs jobs"].into_iter().any(matches));
    }

    #[test]
    fn preparation_matches_only_by_its_name() {
        let parse = [Message::new(1, "Parse s1 COMMIT", Meaning::Preparation)];
        assert!(!has_words("COMMIT", &parse) && has_words("Parse COMMIT", &parse));
    }
}
