//! Shortens texts for reports.

/// Returns the first `chars_max` characters of a text, followed by `…` if it has more.
pub fn shortened(text: &str, chars_max: usize) -> String {
    match text.char_indices().nth(chars_max) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}
