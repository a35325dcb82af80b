//! Words for reports: counts, and shortened or cleaned texts.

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

/// Removes the sequences that choose a terminal's colours, which many loggers also write to a pipe.
pub fn without_colours(text: &str) -> String {
    const START: &str = "\u{1b}[";
    let mut parts = text.split(START);
    let first = parts.next().unwrap_or_default().to_owned();
    parts.fold(first, |plain, part| match after_colour(part) {
        Some(rest) => plain + rest,
        None => plain + START + part,
    })
}

/// Returns the text after a sequence that chooses a colour, if `part`, which follows `ESC [`, completes such a sequence.
pub fn after_colour(part: &str) -> Option<&str> {
    part.trim_start_matches(|c: char| c.is_ascii_digit() || c == ';').strip_prefix('m')
}

/// Returns whether a line of output is a frame of a stack, as Java, JavaScript and .NET print it, after `frames_max` others.
/// Such frames would displace the message above them from the last lines. `earlier` are the lines that were kept, in order.
pub fn is_outer_frame<'a>(line: &str, earlier: impl DoubleEndedIterator<Item = &'a str>, frames_max: usize) -> bool {
    let is_frame = |line: &str| line.starts_with([' ', '\t']) && line.trim_start().starts_with("at ");
    is_frame(line) && earlier.rev().take_while(|line| is_frame(line)).nth(frames_max - 1).is_some()
}
