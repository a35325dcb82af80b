//! Captured values in JSON.

use serde::de::IgnoredAny;
use serde_json::{Deserializer, Value};

use super::Slot;

pub(super) fn encode(slot: Slot<'_>) -> String {
    let text = &slot.value.text;
    if ends_in_string(slot.before) {
        return in_string(slot);
    }
    let continues_number =
        slot.before.ends_with(|c: char| c.is_ascii_digit() || c == '.') && text.chars().all(|c| c.is_ascii_digit());
    let is_missing_value = text.trim().is_empty() && slot.before.trim_end().ends_with(':');
    let is_list = !is_missing_value && (is_valid(&format!("[{text}]")) || is_valid(&format!("{{{text}}}")));
    if slot.allows_syntax && (is_list || continues_number) { text.clone() } else { format!("\"{}\"", in_string(slot)) }
}

/// Returns the value as the contents of a string.
pub(super) fn in_string(Slot { value, allows_syntax, .. }: Slot<'_>) -> String {
    if allows_syntax && value.is_from_json_string && is_valid(&format!("\"{}\"", value.text)) {
        return value.text.clone();
    }
    let quoted = Value::from(&*value.text).to_string();
    quoted[1..quoted.len() - 1].to_owned()
}

/// Returns whether a text consists of objects or arrays. Without a string, as in `[1]`, the likeness may be an accident.
pub(super) fn is_document(text: &str) -> bool {
    text.trim_start().starts_with(['{', '['])
        && text.contains('"')
        && Deserializer::from_str(text).into_iter::<IgnoredAny>().all(|it| it.is_ok())
}

pub(super) fn ends_in_string(text: &str) -> bool {
    let (mut is_open, mut chars) = (false, text.chars());
    while let Some(c) = chars.next() {
        match c {
            '"' => is_open = !is_open,
            '\\' => _ = chars.next(),
            _ => {}
        }
    }
    is_open
}

fn is_valid(text: &str) -> bool {
    serde_json::from_str::<IgnoredAny>(text).is_ok()
}
