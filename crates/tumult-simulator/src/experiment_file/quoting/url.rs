//! Captured values in URLs and in the bodies of forms.

use percent_encoding::percent_encode_byte;

use super::{Slot, has_only};

/// The punctuation that stands for itself in a parameter, in a segment of a path, and in a path.
const OF_PARAMETER: &str = "-._~!$'()*,:@/?=";
const OF_SEGMENT: &str = "-._~!$'()*,:@=&+";
const OF_PATH: &str = "-._~!$'()*,:@=&+;/[]|";
/// The punctuation of a whole URL.
const OF_URL: &str = "-._~!$'()*,:@=&+;/[]|?#%";

pub(super) fn in_url(slot: Slot<'_>) -> String {
    if let Some((_, query)) = slot.before.split_once('?') {
        return in_query(Slot { before: query, ..slot });
    }
    let text = &slot.value.text;
    if !slot.allows_syntax {
        return escape(text, OF_SEGMENT);
    }
    let is_in_path = slot.before.split_once("://").is_some_and(|(_, rest)| rest.contains('/'));
    let is_link = text.contains(['/', '=']) && is_well_formed(text);
    escape(text, if !is_in_path || is_link || is_encoded(slot) { OF_URL } else { OF_PATH })
}

/// Encodes a value for a list such as `a=1&b=2`.
pub(super) fn in_query(slot: Slot<'_>) -> String {
    let text = &slot.value.text;
    let is_in_name = !slot.before.rsplit('&').next().is_some_and(|pair| pair.contains('='));
    let has_pairs = is_in_name && !slot.after.starts_with('=') && text.contains('=') && is_well_formed(text);
    // A whole URL has escapes of its own, which the server must get back.
    let is_nested_url = text.contains("://") && !slot.value.is_from_link;
    if slot.allows_syntax && (has_pairs || is_encoded(slot) && !is_nested_url) {
        escape(text, OF_URL)
    } else if is_in_name {
        escape(text, &OF_PARAMETER.replace('=', ""))
    } else {
        escape(text, OF_PARAMETER)
    }
}

/// Returns whether the last word of a text is the beginning of a URL, a path or a query.
pub(super) fn ends_in_link(text: &str) -> bool {
    let word = text.rsplit(|c: char| c.is_whitespace() || "\"'<>".contains(c)).next().unwrap_or_default();
    word.starts_with('/') || word.contains("://") || word.contains('?') && word.ends_with('=')
}

/// Returns whether the server has already encoded the value for a URL.
fn is_encoded(Slot { value, .. }: Slot<'_>) -> bool {
    (value.is_from_link || value.text.contains('%')) && is_well_formed(&value.text)
}

fn is_well_formed(text: &str) -> bool {
    let is_escape = |rest: &str| rest.get(..2).is_some_and(|digits| digits.chars().all(|c| c.is_ascii_hexdigit()));
    has_only(text, OF_URL) && text.split('%').skip(1).all(is_escape)
}

/// Escapes each byte that is neither a letter, a digit nor `kept`.
fn escape(text: &str, kept: &str) -> String {
    let mut escaped = String::new();
    for byte in text.bytes() {
        if byte.is_ascii_alphanumeric() || kept.as_bytes().contains(&byte) {
            escaped.push(byte.into());
        } else {
            escaped.push_str(percent_encode_byte(byte));
        }
    }
    escaped
}
