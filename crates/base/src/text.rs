//! Words for reports: counts, and shortened texts.

/// Returns a number with its noun, such as `1 run` or `2 runs`.
pub fn counted(count: impl std::fmt::Display, noun: &str) -> String {
    let count = count.to_string();
    format!("{count} {noun}{}", if count == "1" { "" } else { "s" })
}

/// Returns the first `chars_max` characters of a text, followed by `…` if it has more.
pub fn shortened(text: &str, chars_max: usize) -> String {
    match text.char_indices().nth(chars_max) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}

/// Returns whether a line of output is a frame of a stack, as Java, JavaScript and .NET print it, after `frames_max` others.
/// Such frames would displace the message above them from the last lines. `earlier` are the lines that were kept, in order.
pub fn is_outer_frame<'a>(line: &str, earlier: impl DoubleEndedIterator<Item = &'a str>, frames_max: usize) -> bool {
    let is_frame = |line: &str| line.starts_with([' ', '\t']) && line.trim_start().starts_with("at ");
    is_frame(line) && earlier.rev().take_while(|line| is_frame(line)).nth(frames_max - 1).is_some()
}
