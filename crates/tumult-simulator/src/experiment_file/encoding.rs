//! Decodes the bytes of a file as editors and shells save them.

/// Returns the text of a file in UTF-8 or, after a byte order mark, UTF-16. Its lines end with `\n`.
///
/// # Errors
/// Returns the line, and the reason with the fix.
pub(super) fn decode(bytes: &[u8]) -> Result<String, (usize, &'static str)> {
    let (text, is_whole) = match bytes {
        [0xff, 0xfe, rest @ ..] => utf16(rest, u16::from_le_bytes),
        [0xfe, 0xff, rest @ ..] => utf16(rest, u16::from_be_bytes),
        [0xef, 0xbb, 0xbf, rest @ ..] | rest => {
            let valid = rest.utf8_chunks().next().map_or("", |chunk| chunk.valid());
            (valid.to_owned(), valid.len() == rest.len())
        }
    };
    let text = text.replace("\r\n", "\n").replace('\r', "\n");
    match text.find('\0').or((!is_whole).then_some(text.len())) {
        Some(at) => Err((text[..at].matches('\n').count() + 1, "the file is not valid UTF-8; save it as UTF-8")),
        None => Ok(text),
    }
}

/// Returns the text up to the first invalid character, and whether that is all of it.
fn utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> (String, bool) {
    let units = bytes.as_chunks().0.iter().copied().map(unit);
    let text: String = char::decode_utf16(units).map_while(Result::ok).collect();
    let is_whole = 2 * text.encode_utf16().count() == bytes.len();
    (text, is_whole)
}
