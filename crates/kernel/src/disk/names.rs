//! Names of any bytes. The disk and the trace have UTF-8, so each other byte becomes one of the last characters of Unicode.
//! A name that has such a character itself is converted byte by byte too, so no two names become equal.

use std::borrow::Cow;

/// The number that is added to a byte.
const ESCAPES: u32 = 0x10_ff00;

fn escaped_byte(letter: char) -> Option<u8> {
    u32::from(letter).checked_sub(ESCAPES).map(|byte| byte as u8)
}

/// Converts a path of a program to one of the simulation.
pub fn to_text(bytes: &[u8]) -> String {
    let escape = |byte: &u8| char::from_u32(ESCAPES + u32::from(*byte)).expect("it is within Unicode");
    let mut text = String::with_capacity(bytes.len());
    for chunk in bytes.utf8_chunks() {
        for letter in chunk.valid().chars() {
            match escaped_byte(letter) {
                Some(_) => text.extend(letter.encode_utf8(&mut [0; 4]).as_bytes().iter().map(escape)),
                None => text.push(letter),
            }
        }
        text.extend(chunk.invalid().iter().map(escape));
    }
    text
}

/// Reverses [`to_text`].
pub fn to_bytes(text: &str) -> Cow<'_, [u8]> {
    if text.is_ascii() {
        return text.as_bytes().into();
    }
    text.chars()
        .flat_map(|letter| escaped_byte(letter).map_or_else(|| letter.to_string().into_bytes(), |byte| vec![byte]))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_name_is_restored_and_ordinary_text_is_kept() {
        for name in [&b"a/\xe7w\xf0"[..], "\u{10ffe7}".as_bytes(), "\u{10ff2f}é".as_bytes(), b"\xe7", b""] {
            assert_eq!(to_bytes(&to_text(name)), name);
        }
        assert_eq!(to_text("größe".as_bytes()), "größe");
    }
}
