//! Removes the long values from the text of a request, so that a retry is found although it has new IDs and times.

use tumult_base::{is_value, words};

/// The length from which a value may be generated, as that of a Unix time.
const LONG: usize = 10;

/// Returns a text with `#` for each long value, and for each time of day.
pub(super) fn masked(text: &str) -> String {
    let (mut kept, mut end) = (String::new(), 0);
    let is_generated = |word: &str| is_value(word) && (word.len() >= LONG || word.contains(':'));
    for word in words(text).filter(|word| is_generated(&text[word.clone()])) {
        kept.extend([&text[end..word.start], "#"]);
        end = word.end;
    }
    kept + &text[end..]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn new_ids_and_times_are_no_differences_but_counters_are() {
        for (texts, are_alike) in [
            (["at=1999-01-01 00:00:59.5+00", "at=1999-01-01 00:01:01+00"], true),
            (["{\"at\":1767225600123}", "{\"at\":1767225601456}"], true),
            (["3f2a8c1e-0b4d-4e6f-9a7b-1c2d3e4f5a6b", "aa2a8c1e-1111-4e6f-9a7b-1c2d3e4f5a00"], true),
            (["n=5", "n=6"], false),
            (["n=5", "n=-5"], false),
        ] {
            assert_eq!(masked(texts[0]) == masked(texts[1]), are_alike, "{texts:?}");
        }
    }
}
