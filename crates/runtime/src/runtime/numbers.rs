//! Compares the texts of failures, whose numbers differ between runs.

/// Replaces every number by `#`: sequences of digits, and words of hexadecimal digits such as addresses and hashes.
pub(super) fn normalised(text: &str) -> String {
    /// Minimum length of a hexadecimal word. Shorter ones may be names, such as `b12`.
    const HEX_WORD_LEN_MIN: usize = 6;
    let mut out = String::with_capacity(text.len());
    for word in text.split_inclusive(|c: char| !c.is_ascii_alphanumeric()) {
        let digits = word.trim_end_matches(|c: char| !c.is_ascii_alphanumeric());
        let hex = digits.strip_prefix("0x").unwrap_or(digits);
        let is_hex = hex.bytes().all(|b| b.is_ascii_hexdigit()) && hex.bytes().any(|b| b.is_ascii_digit());
        let rest = if is_hex && (hex.len() >= HEX_WORD_LEN_MIN || hex.len() < digits.len()) {
            out.push('#');
            &word[digits.len()..]
        } else {
            word
        };
        for c in rest.chars() {
            if !c.is_ascii_digit() {
                out.push(c);
            } else if !out.ends_with('#') {
                out.push('#');
            }
        }
    }
    out
}

/// Returns whether a text contains a `pattern`, in which `#` is any number and digits are a whole number.
pub(super) fn contains(text: &str, pattern: &str) -> bool {
    let is_within_number = |at: usize| text[..at].ends_with(is_digit) && text[at..].starts_with(is_digit);
    let is_match =
        |at: usize| after(&text[at..], pattern).is_some_and(|rest| !is_within_number(text.len() - rest.len()));
    normalised(text).contains(pattern) || text.char_indices().any(|(at, _)| !is_within_number(at) && is_match(at))
}

/// Returns the rest of a text that begins with the pattern.
fn after<'a>(text: &'a str, pattern: &str) -> Option<&'a str> {
    pattern.chars().try_fold(text, |rest, wanted| match rest.strip_prefix(wanted) {
        None if wanted == '#' => {
            Some(rest.trim_start_matches('-').strip_prefix(is_digit)?.trim_start_matches(is_digit))
        }
        rest => rest,
    })
}

const fn is_digit(c: char) -> bool {
    c.is_ascii_digit()
}

#[cfg(test)]
mod tests {
    #[test]
    fn numbers_of_a_pattern_match_as_a_whole() {
        let matches = |pattern| super::contains("job 17 left -3 € in #4 at 0x7f", pattern);
        assert_eq!(["job 17", "job # left # €", "17 left #", "in #4", "in # at #"].map(matches), [true; 5]);
        assert_eq!(["job 1", "7 left", "job # # -3", "job 18 left #"].map(matches), [false; 4]);
    }
}
