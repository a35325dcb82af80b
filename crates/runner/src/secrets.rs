//! Masks passwords and tokens in the text and the files that this process writes.
//!
//! A secret is overwritten with asterisks, so columns and packets keep their length.
//!
//! *Must never* change a run or its verdict, so recordings and failures keep their secrets until they are written.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::sync::{Arc, PoisonError, RwLock};

use serde_json::Value;
use tumult_runtime::runtime::Failure;

/// Shorter secrets are not masked, because they would also match unrelated words and numbers.
pub const LEN_MIN: usize = 6;

static OF_PROCESS: RwLock<Option<Arc<Mask>>> = RwLock::new(None);

/// Masks these secrets from now on, instead of any earlier ones.
///
/// A secret that is a part of a `public` name stays: results are found by those names, and so must contain them.
pub fn hide(secrets: &[String], public: &[&str]) {
    let mut mask = Mask::of(secrets);
    mask.spellings.retain(|secret| !public.iter().any(|name| name.contains(secret)));
    *OF_PROCESS.write().unwrap_or_else(PoisonError::into_inner) = (!mask.spellings.is_empty()).then(|| mask.into());
}

fn of_process() -> Option<Arc<Mask>> {
    OF_PROCESS.read().unwrap_or_else(PoisonError::into_inner).clone()
}

/// Returns whether this process has secrets.
pub(crate) fn exist() -> bool {
    of_process().is_some()
}

/// Returns a text without the secrets of this process.
pub(crate) fn masked(text: &str) -> String {
    of_process().map_or_else(|| text.to_owned(), |mask| mask.text(text))
}

/// Returns binary data without the secrets of this process.
pub(crate) fn masked_bytes(bytes: &[u8]) -> Cow<'_, [u8]> {
    if !exist() {
        return bytes.into();
    }
    bytes.utf8_chunks().flat_map(|chunk| [masked(chunk.valid()).as_bytes(), chunk.invalid()].concat()).collect()
}

/// Returns a JSON document that we have serialized, without the secrets of this process.
pub(crate) fn masked_json(json: String) -> String {
    let Some(mask) = of_process() else { return json };
    let value = mask.value(serde_json::from_str(&json).expect("the document is our own"));
    if json.starts_with("{\n") { format!("{value:#}") } else { value.to_string() }
}

/// Returns the signature of a failure without secrets. It replaces digits, after which no mask would match.
pub(crate) fn masked_signature(failure: &Failure) -> String {
    masked_failure(failure).signature()
}

/// Returns a failure without secrets.
pub(crate) fn masked_failure(failure: &Failure) -> Cow<'_, Failure> {
    if !exist() {
        return Cow::Borrowed(failure);
    }
    let bytes = postcard::to_allocvec(failure).expect("a failure is serializable");
    postcard::from_bytes::<Failure>(&masked_bytes(&bytes)).map_or(Cow::Borrowed(failure), Cow::Owned)
}

/// The ways in which some secrets can be written.
#[derive(Debug)]
pub struct Mask {
    spellings: BTreeSet<String>,
}

impl Mask {
    /// Creates the mask of some secrets. Output is recorded line by line, so each line of a key counts separately.
    pub fn of(secrets: &[String]) -> Self {
        let lines = secrets.iter().flat_map(|secret| secret.lines()).filter(|line| line.len() >= LEN_MIN);
        Self { spellings: lines.flat_map(spellings).collect() }
    }

    /// Masks each secret in a text, and the beginning of one that an ellipsis cuts off.
    pub fn text(&self, text: &str) -> String {
        let mut masked = text.to_owned();
        for secret in &self.spellings {
            let head_len =
                (LEN_MIN..=secret.len()).find(|len| secret.is_char_boundary(*len)).expect("the end is a boundary");
            for (start, _) in text.match_indices(&secret[..head_len]) {
                let equal = text[start..].chars().zip(secret.chars()).take_while(|(this, that)| this == that);
                let len: usize = equal.map(|(c, _)| c.len_utf8()).sum();
                if len == secret.len() || text[start + len..].trim_start_matches(['"', '\'']).starts_with('…') {
                    masked.replace_range(start..start + len, &"*".repeat(len));
                }
            }
        }
        masked
    }

    /// Masks the strings of a document, except for the names of fields and variants, which its readers need.
    fn value(&self, value: Value) -> Value {
        let unless_name = |text: String| {
            if text.chars().all(|c| c.is_ascii_lowercase() || "-_.".contains(c)) { text } else { self.text(&text) }
        };
        match value {
            Value::String(text) => self.text(&text).into(),
            Value::Array(items) => items.into_iter().map(|item| self.value(item)).collect(),
            Value::Object(fields) => fields
                .into_iter()
                .map(|(name, value)| match value {
                    Value::String(text) => (unless_name(name), unless_name(text).into()),
                    other => (unless_name(name), self.value(other)),
                })
                .collect(),
            other => other,
        }
    }
}

/// Returns a secret as programs and reports write it: plain, in a string literal, in a URL and in a hex dump.
fn spellings(secret: &str) -> [String; 6] {
    let (quoted, mut in_url, mut hex) = (format!("{secret:?}"), String::new(), String::new());
    for byte in secret.bytes() {
        _ = write!(hex, "{byte:02x}");
        if byte.is_ascii_alphanumeric() || b"-_.".contains(&byte) {
            in_url.push(byte.into());
        } else {
            _ = write!(in_url, "%{byte:02X}");
        }
    }
    let (in_rust, in_sql) = (quoted[1..quoted.len() - 1].to_owned(), secret.replace('\'', "''"));
    [secret.to_owned(), in_rust, secret.as_bytes().escape_ascii().to_string(), in_sql, in_url, hex]
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn mask(secrets: &[&str]) -> Mask {
        Mask::of(&secrets.iter().map(|it| (*it).to_owned()).collect::<Vec<_>>())
    }

    #[test]
    fn secret_is_masked_in_each_spelling() {
        let mask = mask(&["it's \"né\"", "first line\nsecond line"]);
        for text in [r#"it's "né""#, r#"it's \"né\""#, r#"it''s "né""#, "it%27s%20%22n%C3%A9%22", "second line"] {
            assert_eq!(mask.text(&format!("<{text}>")), format!("<{}>", "*".repeat(text.len())));
        }
    }

    #[test]
    fn beginning_of_a_secret_is_masked_only_if_it_was_cut_off() {
        let mask = mask(&["postgres-4711", "short"]);
        assert_eq!(mask.text(r#"postgres is short, "postgres-47"…"#), r#"postgres is short, "***********"…"#);
    }

    #[test]
    fn overlapping_secrets_leave_nothing() {
        assert_eq!(mask(&["mädeup", "mädeup2", "up2345"]).text("mädeup2345"), "*".repeat(11));
    }

    #[test]
    fn document_keeps_its_names_and_numbers() {
        let document = json!({ "failed": 123_456, "status": "failed", "lines": ["failed"], "text": "AUTH 123456" });
        assert_eq!(
            mask(&["failed", "123456"]).value(document),
            json!({ "failed": 123_456, "status": "failed", "lines": ["******"], "text": "AUTH ******" })
        );
    }
}
