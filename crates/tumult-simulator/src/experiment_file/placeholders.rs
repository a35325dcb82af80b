//! The placeholders in the texts of an experiment file: their values, and their misspellings.

use strsim::osa_distance;

/// The name of a group in `expect`, and the text that it has matched in an earlier answer.
pub(super) type Capture = (String, String);

/// The values of the placeholders in a text.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Placeholders<'a> {
    pub(super) machine: Option<&'a str>,
    /// The number of a request.
    pub(super) number: Option<u64>,
    pub(super) captures: &'a [Capture],
}

impl Placeholders<'_> {
    pub(super) const MACHINE: &'static str = "{machine}";

    /// Replaces `{machine}`, `{n}`, `{n:08}` and the captures, as far as they have values. A shell's `${n}` stays.
    pub(super) fn fill(self, text: &str) -> String {
        let values = [
            (Self::MACHINE, self.machine.map(str::to_owned)),
            ("{n}", self.number.map(|n| n.to_string())),
            ("{n:08}", self.number.map(|n| format!("{n:08}"))),
        ];
        let captured = self.captures.iter().map(|(name, value)| (format!("{{{name}}}"), Some(value.clone())));
        values.into_iter().map(|(name, value)| (name.to_owned(), value)).chain(captured).fold(
            text.to_owned(),
            |text, (placeholder, value)| {
                let Some(value) = value else { return text };
                let variable = format!("${placeholder}");
                text.split(&variable).map(|part| part.replace(&placeholder, &value)).collect::<Vec<_>>().join(&variable)
            },
        )
    }
}

/// Returns the words in braces. Those after `$`, `%` and `\p` belong to shells, to curl and to regular expressions.
fn words_in_braces(text: &str) -> impl Iterator<Item = &str> {
    let starts = text.match_indices('{').map(|(at, _)| text.split_at(at));
    let own = starts.filter(|(before, _)| !["$", "%", r"\p", r"\x", r"\u"].iter().any(|mark| before.ends_with(mark)));
    own.filter_map(|(_, rest)| Some(rest[1..].split_once('}')?.0)).filter(|word| {
        let name = name_of(word);
        name.starts_with(char::is_alphabetic) && name.chars().all(|c| c.is_alphanumeric() || c == '_')
    })
}

/// Returns a word without its format, such as `:04`.
fn name_of(word: &str) -> &str {
    let is_format = |format: &str| format.starts_with('0') && format.len() <= 3;
    word.split_once(':').filter(|(_, format)| is_format(format)).map_or(word, |(name, _)| name).trim()
}

/// The need of a text for the number of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Number {
    /// Its request has the number already, or it belongs to a machine.
    Unneeded,
    Missing,
    /// Without it, `verify` would check only the last request.
    MissingForVerify,
}

impl Number {
    pub(super) fn is_in(text: &str) -> bool {
        words_in_braces(text).any(|word| matches!(word, "n" | "n:08"))
    }
}

/// Returns a word in braces that is probably meant as a placeholder. Others belong to the program, like a tag of Redis.
pub(super) fn misspelt(text: &str, number: Number) -> Option<&str> {
    words_in_braces(text).filter(|word| !matches!(*word, "machine" | "n" | "n:08")).find(|word| {
        let name = name_of(word).to_lowercase();
        let is_like_number = match number {
            Number::Unneeded => name.trim_matches('n').is_empty(),
            Number::Missing => osa_distance(&name, "n") <= 1 || "number".starts_with(&name),
            Number::MissingForVerify => true,
        };
        is_like_number || osa_distance(&name, "machine") <= 2
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn misspelt_placeholders_are_distinguished_from_other_braces() {
        for word in ["N", "nn", " n ", "n:04", "machien", "Machine", "machines"] {
            assert_eq!(misspelt(&format!("SET {{n}} {{{word}}}"), Number::Unneeded), Some(word));
        }
        assert_eq!(misspelt("SET k{i}", Number::Missing), Some("i"));
        assert_eq!(misspelt("SET k{seq}", Number::MissingForVerify), Some("seq"));
        assert_eq!(misspelt("GET {user}", Number::Missing).or(misspelt("GET {a}{n}", Number::Unneeded)), None);
        let others = r#"{n} {n:08} {machine} {"n": 1} {n: 1} ${N} %{http_code} \d{3} {} {print $1}"#;
        assert_eq!(misspelt(others, Number::MissingForVerify), None);
    }
}
