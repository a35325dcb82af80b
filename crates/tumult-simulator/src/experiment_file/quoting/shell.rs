//! Captured values in the script of `sh -c`.

use std::collections::VecDeque;

use super::{Refusal, Slot, has_only};

const SHELLS: [&str; 6] = ["sh", "ash", "bash", "dash", "ksh", "zsh"];
/// The punctuation that needs no quotes.
const PLAIN: &str = "-_.,:/@%+=";
/// The characters that end a word.
const SEPARATORS: [char; 10] = [' ', '\t', '\n', ';', '&', '|', '(', ')', '<', '>'];
const UNQUOTABLE: Refusal =
    "the shell would interpret it in this part of the script; assign it to a variable first, and use the variable here";

/// A construct that a script has opened.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Open {
    /// A subshell, or `$(…)`.
    Parentheses,
    /// `case`, whose patterns end with a parenthesis that closes nothing.
    Case,
    Backticks,
    SingleQuotes,
    DoubleQuotes,
    /// `$'…'`, which only some shells know.
    DollarQuotes,
    /// `${…}`.
    Parameter,
    /// One of the parentheses of `((…))`.
    Arithmetic,
    Comment,
    HereDocument {
        end: String,
        expands: bool,
        strips_tabs: bool,
    },
}

/// Returns the index of the script in a command such as `timeout 5 bash -eo pipefail -c SCRIPT`.
pub(super) fn script_index(words: &[String]) -> Option<usize> {
    let shell = words.iter().position(|word| word.rsplit('/').next().is_some_and(|name| SHELLS.contains(&name)))?;
    let (mut has_script, mut rest) = (false, words.iter().enumerate().skip(shell + 1));
    while let Some((index, word)) = rest.next() {
        if !word.starts_with(['-', '+']) {
            return has_script.then_some(index);
        }
        if !word.starts_with("--") {
            has_script |= word.contains('c');
            if word.contains(['o', 'O']) {
                rest.next();
            }
        }
    }
    None
}

pub(super) fn encode(slot: Slot<'_>) -> Result<String, Refusal> {
    let (text, open) = (&slot.value.text, Scanner::open_after(slot.before));
    let is_plain = has_only(text, PLAIN);
    let are_words = slot.allows_syntax && text.split(' ').all(|word| has_only(word, PLAIN));
    let mut encoded = match open.last() {
        _ if is_plain && !text.is_empty() || are_words => text.clone(),
        None | Some(Open::Parentheses | Open::Case | Open::Backticks) => format!("'{}'", text.replace('\'', r"'\''")),
        Some(Open::SingleQuotes) => text.replace('\'', r"'\''"),
        Some(Open::DoubleQuotes) => with_backslashes(text, "\\$`\""),
        Some(Open::Comment) => String::new(),
        Some(Open::HereDocument { expands: true, .. }) => with_backslashes(text, "\\$`"),
        Some(_) => text.clone(),
    };
    for construct in open.iter().rev() {
        let is_interpreted = match construct {
            Open::Backticks => {
                encoded = with_backslashes(&encoded, "\\`");
                // Shells differ in how they read this quote.
                text.contains('"') && open.first() != Some(&Open::Backticks)
            }
            Open::DollarQuotes | Open::Parameter | Open::Arithmetic => !is_plain && !are_words,
            Open::HereDocument { end, strips_tabs, .. } => {
                encoded.split('\n').any(|line| line == end || *strips_tabs && line.starts_with('\t'))
            }
            _ => false,
        };
        if is_interpreted {
            return Err(UNQUOTABLE);
        }
    }
    Ok(encoded)
}

fn with_backslashes(text: &str, special: &str) -> String {
    text.chars().flat_map(|c| special.contains(c).then_some('\\').into_iter().chain([c])).collect()
}

/// Follows the quotes of a script.
#[derive(Default)]
struct Scanner {
    open: Vec<Open>,
    /// The here-documents that begin after the current line.
    pending: VecDeque<Open>,
}

impl Scanner {
    /// Returns the constructs that are open at the end of `script`, the outermost first.
    fn open_after(script: &str) -> Vec<Open> {
        let (mut scanner, mut at) = (Self::default(), 0);
        while at < script.len() {
            at += if script.is_char_boundary(at) { scanner.step(&script[..at], &script[at..]) } else { 1 };
        }
        scanner.open
    }

    /// Reads the beginning of `rest`, and returns the number of bytes that it has consumed.
    fn step(&mut self, before: &str, rest: &str) -> usize {
        match (self.open.last(), rest.as_bytes()) {
            (Some(Open::HereDocument { end, .. }), _)
                if before.ends_with('\n') && rest.trim_start_matches('\t').starts_with(&format!("{end}\n")) =>
            {
                self.close(0)
            }
            (Some(Open::Comment), [b'\n', ..]) => self.close(0),
            (Some(Open::SingleQuotes | Open::DollarQuotes), [b'\'', ..])
            | (Some(Open::DoubleQuotes), [b'"', ..])
            | (Some(Open::Backticks), [b'`', ..])
            | (Some(Open::Parameter), [b'}', ..])
            | (Some(Open::Parentheses | Open::Arithmetic), [b')', ..]) => self.close(1),
            (Some(Open::SingleQuotes | Open::Comment | Open::HereDocument { expands: false, .. }), _) => 1,
            (_, [b'\\', ..]) => 2,
            (Some(Open::DollarQuotes), _) => 1,
            (_, [b'$', b'(', b'(', ..]) => self.begin(Open::Arithmetic, 2),
            (_, [b'$', b'(', ..]) => self.begin(Open::Parentheses, 2),
            (_, [b'$', b'{', ..]) => self.begin(Open::Parameter, 2),
            (_, [b'`', ..]) => self.begin(Open::Backticks, 1),
            (Some(Open::Arithmetic), [b'(', ..]) => self.begin(Open::Arithmetic, 1),
            (Some(Open::Parameter), [b'"', ..]) => self.begin(Open::DoubleQuotes, 1),
            (Some(Open::DoubleQuotes | Open::HereDocument { .. } | Open::Arithmetic | Open::Parameter), _) => 1,
            _ => self.step_in_command(before, rest),
        }
    }

    fn step_in_command(&mut self, before: &str, rest: &str) -> usize {
        let begins_word = before.is_empty() || before.ends_with(SEPARATORS);
        let is_keyword =
            |keyword| begins_word && rest.split(SEPARATORS).next() == Some(keyword) && begins_command(before);
        match rest.as_bytes() {
            [b'$', b'\'', ..] => self.begin(Open::DollarQuotes, 2),
            [b'\'', ..] => self.begin(Open::SingleQuotes, 1),
            [b'"', ..] => self.begin(Open::DoubleQuotes, 1),
            [b'(', b'(', ..] => self.begin(Open::Arithmetic, 1),
            [b'(', ..] => self.begin(Open::Parentheses, 1),
            [b'#', ..] if begins_word && !before.ends_with(')') => self.begin(Open::Comment, 1),
            [b'<', b'<', b'<', ..] => 3,
            [b'<', b'<', ..] => {
                self.pending.push_back(here_document(&rest[2..]));
                2
            }
            [b'\n', ..] => {
                self.open.extend(self.pending.pop_front());
                1
            }
            _ if is_keyword("case") => self.begin(Open::Case, 1),
            _ if is_keyword("esac") && self.open.last() == Some(&Open::Case) => self.close(1),
            _ => 1,
        }
    }

    fn begin(&mut self, construct: Open, len: usize) -> usize {
        self.open.push(construct);
        len
    }

    fn close(&mut self, len: usize) -> usize {
        self.open.pop();
        len
    }
}

/// Returns whether the word after this text is the first of a command.
fn begins_command(before: &str) -> bool {
    let last_word = before.trim_end_matches([' ', '\t']).rsplit(SEPARATORS).next();
    matches!(last_word, Some("" | "{" | "!" | "do" | "if" | "then" | "else"))
}

/// Reads the text after `<<`.
fn here_document(rest: &str) -> Open {
    let word = rest.trim_start_matches('-').trim_start().split(SEPARATORS).next().unwrap_or_default();
    let end = word.replace(['\'', '"', '\\'], "");
    Open::HereDocument { expands: end == word, strips_tabs: rest.starts_with('-'), end }
}
