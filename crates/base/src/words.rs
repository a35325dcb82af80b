//! Splits the description of a message into words, and tells values from the words that stay the same.

use std::ops::Range;

/// A longer word is an ID, even without a digit.
const WORD_MAX: usize = 19;

/// Returns the places of the words and the values in a text. A time of day, a decimal and a UUID count as one.
pub fn words(text: &str) -> impl Iterator<Item = Range<usize>> {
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
pub fn is_value(word: &str) -> bool {
    word.len() > WORD_MAX || word.contains(|c: char| c.is_ascii_digit())
}

/// Returns the words of a text that are no values.
pub fn fixed_words(text: &str) -> impl Iterator<Item = &str> {
    words(text).map(|word| &text[word]).filter(|word| !is_value(word))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parts_of_times_and_uuids_are_no_values_of_their_own() {
        let text = r"00:00:13.5 q:13 é\n7 ab-13-cd";
        assert_eq!(words(text).map(|it| &text[it]).collect::<Vec<_>>(), ["00:00:13.5", "q", "13", "7", "ab-13-cd"]);
    }
}
