//! A file gives the same definition in all forms in which people save it, or a message that names the cause.

use std::time::Duration;

use super::{BOTH, TOML, TOON, read};

fn utf16(text: &str, unit: fn(u16) -> [u8; 2]) -> Vec<u8> {
    text.encode_utf16().flat_map(unit).collect()
}

#[test]
fn toml_and_toon_give_the_same_definition() {
    let definition = read("x.toml", TOML).unwrap();
    assert_eq!(definition.title, "the café stays open");
    assert_eq!(definition.machines[0].command.0, ["redis-server", "--save", "", "--protected-mode", "no"]);
    assert_eq!(definition.probes[0].every.0, Duration::from_millis(1500));
    assert_eq!(definition.probes[0].request.0[0].send.as_deref(), Some("PING\r\n"));
    assert_eq!(read("x.toon", TOON).unwrap(), definition);
}

#[test]
fn encodings_line_ends_and_spacing_change_nothing() {
    for (name, text) in BOTH {
        let windows = format!("\u{feff}{}", text.replace('\n', "\r\n"));
        let forms = [
            ("CRLF", text.replace('\n', "\r\n").into_bytes()),
            ("CR", text.replace('\n', "\r").into_bytes()),
            ("mixed line ends", text.replacen('\n', "\r\n", 3).into_bytes()),
            ("byte order mark", windows.clone().into_bytes()),
            ("UTF-16 LE", utf16(&windows, u16::to_le_bytes)),
            ("UTF-16 BE", utf16(&windows, u16::to_be_bytes)),
            ("separate accents", text.replace('é', "e\u{301}").into_bytes()),
            ("special space in the title", text.replace("the café", "the\u{a0}café").into_bytes()),
            ("no last line end", text.trim_end().into()),
            ("empty lines", format!("\n{}", text.replace('\n', "\n \n")).into_bytes()),
            ("spaces at line ends", text.replace('\n', "  \n").into_bytes()),
            ("tabs at line ends", text.replace('\n', "\t\n").into_bytes()),
            ("comments", format!("# a, b: [1]\n{}", text.replace('\n', "\n # c\n")).into_bytes()),
        ];
        for (form, bytes) in forms {
            assert_eq!(read(name, bytes), read(name, text), "{name}, {form}");
        }
        assert_eq!(read(&name.to_uppercase(), text), read(name, text));
    }
}

#[test]
fn whole_number_in_toon_may_have_a_decimal_point_or_an_exponent() {
    for seeds in ["seeds: 2.0", "seeds: 0.2e1"] {
        assert_eq!(read("x.toon", TOON.replace("seeds: 2", seeds)), read("x.toon", TOON));
    }
    assert!(read("x.toon", TOON.replace("seeds: 2", "seeds: 2.5")).unwrap_err().contains("a whole number"));
}

#[test]
fn toon_may_be_indented_by_four_spaces() {
    let wide = TOON.lines().map(|line| " ".repeat(line.len() - line.trim_start().len()) + line).collect::<Vec<_>>();
    assert_eq!(read("x.toon", wide.join("\n")), read("x.toon", TOON));
}

#[test]
fn unreadable_forms_are_reported_with_their_line_and_cause() {
    for (name, text) in BOTH {
        let latin1: Vec<u8> = format!("\n{text}").chars().map(|c| c as u8).collect();
        let cut = utf16("\u{feff}\ntitle", u16::to_le_bytes).split_last().unwrap().1.to_vec();
        for (bytes, line) in [(latin1, 2), (utf16(text, u16::to_le_bytes), 1), (cut, 2)] {
            let expected = format!("{name}:{line}: the file is not valid UTF-8; save it as UTF-8");
            assert_eq!(read(name, bytes).unwrap_err(), expected);
        }
        assert!(read(name, "").unwrap_err().ends_with(":1: the key `title` is missing; add it"));
        assert!(read(&format!("{name}.txt"), text).unwrap_err().contains("ends with `.toml` or `.toon`"));
    }
    for (name, text, expected) in [
        ("x.toml", TOML.replace("\"degraded\"", "“degraded”"), [":6: ", "typographic quotation marks"]),
        ("x.toml", TOML.replace("seeds = 2", "seeds\u{a0}= 2"), [":2: ", "a special space"]),
        ("x.toml", TOML.replace("--save", "–save"), [":11: ", "a typographic dash"]),
        ("x.toml", TOON.into(), [":1: ", "invalid TOML"]),
        ("x.toon", TOML.into(), [":1: ", "expected `key: value`"]),
        ("x.toon", TOON.replace("  confidence", "\tconfidence"), [":8: ", "tabs not allowed"]),
        ("x.toon", format!("---\n{TOON}"), [":1: ", "looks like YAML"]),
        ("x.toon", TOON.replace("0.7", "0,7"), [":8: ", "a number such as 0.5"]),
        ("x.toon", TOON.replace("\"db1:6379\"", "“db1:6379”"), [":16: ", "typographic quotation marks"]),
        ("x.toon", TOON.replace("\"PING\\r\\n\"", "“PING”"), [":17: ", "typographic quotation marks"]),
        ("x.toon", TOON.replace("open", "open # all day"), [":1: ", "comments need their own lines"]),
    ] {
        let message = read(name, &text).unwrap_err();
        assert!(expected.iter().all(|part| message.contains(part)), "{message}\n\n{text}");
    }
}
