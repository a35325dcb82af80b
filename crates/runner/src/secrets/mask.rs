//! [`Mask`]: recognises known secrets by their values, in the ways in which programs and reports write them.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::ops::Range;

/// Shorter secrets are masked only behind their names, because they also occur as unrelated words and numbers.
const LEN_MIN: usize = 4;
/// Shorter secrets are not looked for inside longer words.
const INSIDE_WORDS_LEN_MIN: usize = 6;
/// Shorter parts of a secret are masked only together.
const PART_LEN_MIN: usize = 8;
/// The characters that quoting adds to a text, and that parsing removes from it.
const QUOTING: [char; 3] = ['\\', '"', '\''];
/// Quoting a text three times makes it at most so many times longer.
const QUOTED_LEN_FACTOR_MAX: usize = 8;
/// These values are masked only behind their names too. Gaps in all other text would reveal them.
const COMMON_WORDS: [&str; 14] = [
    "true", "false", "none", "null", "test", "pass", "password", "secret", "token", "root", "admin", "user", "trust",
    "default",
];

/// The ways in which some secrets can be written.
#[derive(Debug)]
pub struct Mask {
    spellings: Vec<String>,
    /// For each byte, whether a spelling begins with it.
    is_first: [bool; 256],
}

impl Mask {
    /// Creates the mask of some secrets. Output is recorded line by line, so each line of a key counts separately. So does
    /// each long part that a program may split off: a word of a passphrase, or what follows the first `=` or `:`.
    pub fn of(secrets: &[String]) -> Self {
        let is_distinct = |line: &&str| line.len() >= LEN_MIN && !COMMON_WORDS.contains(&&*line.to_ascii_lowercase());
        let lines = secrets.iter().flat_map(|secret| secret.lines()).filter(is_distinct);
        let tails = lines.clone().flat_map(|line| ['=', ':'].map(|mark| Some(line.split_once(mark)?.1))).flatten();
        let parts = lines.clone().flat_map(str::split_whitespace).chain(tails);
        let parts = parts.filter(|part| part.len() >= PART_LEN_MIN).filter(is_distinct);
        let spellings: BTreeSet<String> = lines.chain(parts).flat_map(spellings).collect();
        let mut is_first = [false; 256];
        for spelling in &spellings {
            is_first[usize::from(spelling.as_bytes()[0])] = true;
        }
        Self { spellings: spellings.into_iter().collect(), is_first }
    }

    /// Returns the places of the secrets in a text, and of their parts that an ellipsis cuts off. They can overlap.
    pub fn places(&self, text: &str) -> Vec<Range<usize>> {
        let (bytes, mut all, mut at) = (text.as_bytes(), vec![], 0);
        if self.spellings.is_empty() {
            return all;
        }
        while at < bytes.len() {
            if self.is_first[usize::from(bytes[at])] {
                all.extend(self.spellings.iter().filter_map(|secret| beginning(text, at, secret)));
            }
            at += 1;
        }
        for start in text.match_indices('…').map(|(at, ellipsis)| at + ellipsis.len()) {
            let end_of = |secret: &String| {
                let mut ends = secret.char_indices().map(|(at, _)| &secret[at..]);
                let complete = |end| common_start(&text[start..], end).filter(|(_, is_complete)| *is_complete);
                ends.find_map(complete).map(|(len, _)| start..start + len)
            };
            all.extend(self.spellings.iter().filter_map(end_of));
        }
        all
    }
}

/// Returns the place of a `secret` that begins at `start`, if it is complete or cut off.
fn beginning(text: &str, start: usize, secret: &str) -> Option<Range<usize>> {
    let (len, is_complete) = common_start(&text[start..], secret)?;
    let (before, after) = (&text[..start], &text[start + len..]);
    let is_found = is_complete || after.trim_start_matches(QUOTING).starts_with('…');
    let is_word = ends_word(before) && !after.starts_with(|c: char| c.is_ascii_alphanumeric());
    (is_found && (is_word || len >= INSIDE_WORDS_LEN_MIN)).then_some(start..start + len)
}

/// Returns how many bytes at the start of a text belong to a secret, and whether they are all of it. Every language quotes
/// differently, so the text may have more or fewer characters of [`QUOTING`] than the secret.
fn common_start(text: &str, secret: &str) -> Option<(usize, bool)> {
    let (mut rest, mut equal, mut len) = (secret, 0, 0);
    for (at, c) in text.char_indices().take(secret.len() * QUOTED_LEN_FACTOR_MAX) {
        if let Some(after) = rest.strip_prefix(c).or_else(|| rest.trim_start_matches(QUOTING).strip_prefix(c)) {
            (rest, equal, len) = (after, equal + c.len_utf8(), at + c.len_utf8());
        } else if at == 0 || rest.is_empty() || !QUOTING.contains(&c) {
            break;
        }
    }
    (equal >= LEN_MIN).then(|| (len, rest.trim_start_matches(QUOTING).is_empty()))
}

/// Returns whether a new word can follow a text, which may end with an escape such as `\n`, `\x04` or `%20`.
fn ends_word(text: &str) -> bool {
    match text.as_bytes() {
        // The options of a replay must stay whole.
        [.., b'-', b'-'] => false,
        [.., b'\\' | b'-', _] | [.., b'%', _, _] | [.., b'\\', b'x', _, _] | [.., b'\\', b'u', _, _, _, _] | [] => true,
        [.., last] => !last.is_ascii_alphanumeric(),
    }
}

/// Returns a secret as programs and reports write it: plain, in string literals, in URLs, in HTML and in a hex dump.
fn spellings(secret: &str) -> [String; 9] {
    let in_url = |kept: &[u8]| {
        secret.bytes().fold(String::new(), |mut text, byte| {
            let is_kept = byte.is_ascii_alphanumeric() || kept.contains(&byte);
            _ = if is_kept { text.write_char(byte.into()) } else { write!(text, "%{byte:02X}") };
            text
        })
    };
    let quoted = format!("{secret:?}");
    let in_rust = &quoted[1..quoted.len() - 1];
    let in_ascii_json = in_rust.encode_utf16().fold(String::new(), |mut text, unit| {
        _ = if unit < 0x80 { text.write_char((unit as u8).into()) } else { write!(text, "\\u{unit:04x}") };
        text
    });
    [
        secret.to_owned(),
        in_rust.to_owned(),
        in_ascii_json,
        secret.as_bytes().escape_ascii().to_string(),
        secret.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;"),
        in_url(b"-_.~"),
        in_url(b"-_.*").replace("%20", "+"),
        in_url(b"-_."),
        crate::report::hex(secret.as_bytes()),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::secrets::overwritten;

    fn masked(secrets: &[&str], text: &str) -> String {
        let secrets: Vec<String> = secrets.iter().map(|secret| (*secret).to_owned()).collect();
        overwritten(text, Mask::of(&secrets).places(text))
    }

    #[test]
    fn secret_is_masked_in_each_spelling() {
        let secrets = ["it's \"né\"", "first line\nsecond line"];
        for text in [
            r#"it's "né""#,
            r#"it's \"né\""#,
            r#"it's \"n\u00e9\""#,
            r#"it''s "né""#,
            r#"it'\''s "né""#,
            r#"it\'s\ \"né\""#,
            r#"it\\'s \\\"né\\\""#,
            r#"it's" "né""#,
            r#"it\'s \"n\xc3\xa9\""#,
            "its né",
            "it%27s%20%22n%C3%A9%22",
            "it%27s+%22n%C3%A9%22",
            "second line",
        ] {
            assert_eq!(masked(&secrets, &format!("<{text}>")), format!("<{}>", "*".repeat(text.len())));
        }
    }

    #[test]
    fn part_of_a_secret_is_masked_only_if_it_was_cut_off() {
        let text = r#"postgres 4711, "postgres-47"… `…res-4711`"#;
        assert_eq!(masked(&["postgres-4711"], text), r#"postgres 4711, "***********"… `…********`"#);
    }

    #[test]
    fn long_part_that_a_program_splits_off_is_masked() {
        let secrets = ["ann:bghjkqvw", "k=zxwvqkjh", "one QVWXZ789"];
        assert_eq!(masked(&secrets, "ann bghjkqvw k zxwvqkjh QVWXZ789 one"), "ann ******** k ******** ******** one");
    }

    #[test]
    fn short_secret_is_masked_only_as_a_word() {
        let text = r"file, files, profile, --file, -pfile, \nfile, %3Dfile; test, abc";
        let expected = r"****, files, profile, --file, -p****, \n****, %3D****; test, abc";
        assert_eq!(masked(&["file", "test", "abc"], text), expected);
    }

    #[test]
    fn overlapping_secrets_leave_nothing() {
        assert_eq!(masked(&["mädeup", "mädeup2", "up2345"], "mädeup2345"), "*".repeat(11));
    }
}
