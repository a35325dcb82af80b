//! The name of a failure mode, as text and as an identifier.

use std::str::FromStr;

/// Keywords, which cannot be the name of a function.
const KEYWORDS: &str = "abstract as async await become box break const continue crate do dyn else enum extern false \
                        final fn for gen if impl in let loop macro match mod move mut override priv pub ref return \
                        self static struct super trait true try type typeof unsafe unsized use virtual where while \
                        yield";

/// A name such as "lost wake-up", with its identifier `lost_wake_up`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Name {
    text: String,
    identifier: String,
}

impl Name {
    /// Returns the name as the user wrote it.
    pub(super) fn text(&self) -> &str {
        &self.text
    }

    /// Returns the name as an identifier.
    pub(super) fn identifier(&self) -> &str {
        &self.identifier
    }
}

impl FromStr for Name {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if let Some(letter) = text.chars().find(|c| !c.is_ascii() && c.is_alphanumeric()) {
            return Err(format!("unsupported letter `{letter}`: use only letters from a to z"));
        }
        if text.chars().any(char::is_control) {
            return Err("expected a single-line name, without control characters".to_owned());
        }
        let words = text.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
        let identifier = words.map(str::to_ascii_lowercase).collect::<Vec<_>>().join("_");
        if !identifier.starts_with(|c: char| c.is_ascii_lowercase()) {
            return Err("expected a name that begins with a letter, for example \"lost wake-up\"".to_owned());
        }
        if KEYWORDS.split_whitespace().any(|word| word == identifier) {
            return Err(format!("`{identifier}` is a Rust keyword: choose another name, or add a word"));
        }
        Ok(Self { text: text.trim().to_owned(), identifier })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_becomes_an_identifier() {
        for (text, identifier) in [
            ("lost wake-up", "lost_wake_up"),
            (" 'Split brain' (twice) ", "split_brain_twice"),
            ("loop of retries", "loop_of_retries"),
            ("HTTP 503", "http_503"),
        ] {
            let name: Name = text.parse().unwrap();
            assert_eq!((name.identifier(), name.text()), (identifier, text.trim()));
        }
    }

    #[test]
    fn names_without_a_valid_identifier_are_rejected() {
        for (text, fix) in [
            ("", "begins with a letter"),
            ("—", "begins with a letter"),
            ("2 leaders", "begins with a letter"),
            ("two\nlines", "single-line"),
            ("Größe", "unsupported letter `ö`"),
            ("Loop", "`loop` is a Rust keyword"),
        ] {
            let message = text.parse::<Name>().unwrap_err();
            assert!(message.contains(fix), "{text}: {message}");
        }
    }
}
