//! The placeholders in the texts of an experiment file: their values, and their misspellings.

use strsim::osa_distance;

use super::definition::Request;
pub(super) use super::quoting::Capture;
use super::quoting::{Dialect, Place, Slot};
use super::request::{Failed, Reason, quoted};

/// The values of the placeholders in a text.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Placeholders<'a> {
    pub(super) machine: Option<&'a str>,
    /// The number of a request.
    pub(super) number: Option<u64>,
    pub(super) captures: &'a [Capture],
}

/// Returns the words that a text has in braces, without their formats.
pub(super) fn names_in(text: &str) -> impl Iterator<Item = &str> {
    text.split('{').skip(1).filter_map(|rest| rest.split_once('}')?.0.split(':').next())
}

impl Placeholders<'_> {
    pub(super) const MACHINE: &'static str = "{machine}";

    /// Replaces `{machine}`, `{n}`, `{n:08}` and the captures, as far as they have values, and encodes nothing.
    pub(super) fn fill(self, text: &str) -> String {
        self.encode(text, Place::Plain).expect("a plain text can carry any value")
    }

    /// Fills a text in the language of `place`. The values are not searched for further placeholders.
    pub(super) fn encode(self, text: &str, place: Place) -> Result<String, Failed> {
        let (mut filled, mut rest) = (String::new(), text);
        while let Some((literal, inside)) = rest.split_once('{') {
            filled.push_str(literal);
            let (word, after) = inside.split_once('}').unwrap_or_default();
            // `${n}` is a variable of a shell, whereas `$$` is a quote of PostgreSQL.
            let is_variable = literal.ends_with('$') && !(literal.ends_with("$$") && after.contains("$$"));
            let value = if is_variable { None } else { self.value_of(word, place, (&filled, after))? };
            filled.push_str(value.as_deref().unwrap_or("{"));
            rest = if value.is_some() { after } else { inside };
        }
        Ok(filled + rest)
    }

    /// Fills a body, or an argument of Redis.
    pub(super) fn data(self, text: &str, content_type: Option<&str>) -> Result<String, Failed> {
        self.encode(text, Place::of_data(&self.sample(text), content_type))
    }

    /// Fills the words of a command.
    pub(super) fn command(self, words: &[String]) -> Result<Vec<String>, Failed> {
        let is_used = |capture: &Capture| words.iter().any(|word| has_any(word, std::slice::from_ref(capture)));
        if let Some(capture) = self.captures.iter().find(|it| it.text.contains('\0') && is_used(it)) {
            return Err(refused(capture, "a command cannot contain a zero byte; exclude it from the group"));
        }
        let places = words.iter().enumerate().map(|(index, word)| Place::of_word(words, index, &self.sample(word)));
        words.iter().zip(places).map(|(word, place)| self.encode(word, place)).collect()
    }

    /// Fills a statement. If the result depends on how the server reads backslashes, a `query` asks the server.
    pub(super) fn sql<E: Into<Failed>>(
        self,
        text: &str,
        is_postgres: bool,
        query: impl FnOnce(&str) -> Result<Vec<Vec<String>>, E>,
    ) -> Result<String, Failed> {
        let filled = |has_escapes| self.encode(text, Place::Sql(Dialect { is_postgres, has_escapes }));
        let (escaped, literal) = (filled(true)?, filled(false)?);
        let needs_escapes = escaped != literal && query(r"SELECT length('\\')").map_err(Into::into)? == [["1"]];
        Ok(if needs_escapes { escaped } else { literal })
    }

    /// Returns the replacement for a word in braces, if it is a placeholder.
    fn value_of(self, word: &str, place: Place, (before, after): (&str, &str)) -> Result<Option<String>, Failed> {
        let own = match word {
            "machine" => self.machine.map(str::to_owned),
            "n" => self.number.map(|n| n.to_string()),
            "n:08" => self.number.map(|n| format!("{n:08}")),
            _ => None,
        };
        let (name, place, allows_syntax) = match word.split_once(':') {
            Some((name, "raw")) => (name, Place::Plain, true),
            Some((name, "text")) => (name, place, false),
            _ => (word, place, true),
        };
        let (None, Some(value)) = (&own, self.captures.iter().find(|it| it.name == name)) else { return Ok(own) };
        place.encode(Slot { before, after, value, allows_syntax }).map(Some).map_err(|why| refused(value, why))
    }

    /// Returns a text with a number for each capture, so that its language does not depend on their values.
    fn sample(self, text: &str) -> String {
        let captures: Vec<Capture> = self.captures.iter().map(|it| Capture::new(&it.name, "1")).collect();
        Placeholders { captures: &captures, ..self }.fill(text)
    }
}

impl Request {
    /// Returns whether a text has the placeholder of one of these captures.
    pub(super) fn uses(&self, captures: &[Capture]) -> bool {
        self.texts().any(|(_, text)| has_any(text, captures))
    }
}

pub(super) fn has_any(text: &str, captures: &[Capture]) -> bool {
    Placeholders { captures, ..Placeholders::default() }.sample(text) != text
}

fn refused(Capture { name, text, .. }: &Capture, why: &str) -> Failed {
    let value = quoted(&format!("{text:?}"));
    Failed { reason: Reason::Unsendable, text: format!("cannot send {value} as `{{{name}}}`: {why}") }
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
