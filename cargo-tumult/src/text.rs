//! Escapes the text of users, such as names and messages of tests, for terminals, XML, Markdown and shells.
//!
//! *Must never* let such text act as a command or as markup.

pub(crate) use tumult_runner::text::{shell_words, visible};

/// Like [`visible`], but the sequences that only choose colours stay.
pub(crate) fn visible_in_colour(text: &str) -> String {
    const START: &str = "\u{1b}[";
    let mut parts = text.split(START);
    let first = visible(parts.next().unwrap_or_default());
    parts.fold(first, |shown, part| {
        let is_colour = tumult_base::after_colour(part).is_some();
        shown + &if is_colour { START.to_owned() } else { visible(START) } + &visible(part)
    })
}

/// Returns the words of a line of [`shell_words`].
pub(crate) fn printed_words(line: &str) -> Vec<String> {
    split_words(&tumult_runner::text::without_substitutions(line))
}

/// Like [`visible`], for text that must not begin another line.
pub(crate) fn one_line(text: &str) -> String {
    visible(&text.replace("\r\n", " ").replace(['\n', '\t'], " "))
}

/// Escapes text inside a line of Markdown, also in the cell of a table.
pub(crate) fn markdown(text: &str) -> String {
    let all: Vec<char> = one_line(text).chars().collect();
    let is_in_word =
        |at: usize| [at.wrapping_sub(1), at + 1].iter().all(|n| all.get(*n).is_some_and(|c| c.is_alphanumeric()));
    let mut escaped = String::with_capacity(text.len());
    for (at, c) in all.iter().enumerate() {
        // An underscore inside a word is no markup.
        if "\\|<>[]*`&~$#".contains(*c) || (*c == '_' && !is_in_word(at)) {
            escaped.push('\\');
        }
        escaped.push(*c);
    }
    escaped
}

/// Splits a line as a POSIX shell does, or at its spaces if a quotation mark is not closed.
pub(crate) fn split_words(line: &str) -> Vec<String> {
    shlex::split(line).unwrap_or_else(|| line.split_whitespace().map(str::to_owned).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn control_characters_become_escapes_and_other_text_stays() {
        assert_eq!(visible("a\u{1b}[2J\u{7}\r\u{9b}\u{202e}\u{ffff}"), r"a\u001b[2J\u0007\u000d\u009b\u202e\uffff");
        assert_eq!(visible("größe\t名前\n"), "größe\t名前\n");
        assert_eq!(one_line("a\r\nb\nREPLAY"), "a b REPLAY");
        assert_eq!(visible_in_colour("\u{1b}[1;31mred\u{1b}[2J"), "\u{1b}[1;31mred\\u001b[2J");
    }

    #[test]
    fn escaped_json_has_the_same_value() {
        let text = "a\u{7f}\u{9b}\u{202e}\u{1b}";
        let json = visible(&serde_json::to_string(text).unwrap());
        assert_eq!((json.is_ascii(), &*serde_json::from_str::<String>(&json).unwrap()), (true, text));
    }

    #[test]
    fn markup_is_escaped_in_markdown() {
        assert_eq!(markdown("Vec<u8> ![i](x) a|b\n# `c` &amp;"), r"Vec\<u8\> !\[i\](x) a\|b \# \`c\` \&amp;");
        assert_eq!(markdown("kv/fm_001-repro _it_ *b* \\"), r"kv/fm_001-repro \_it\_ \*b\* \\");
    }

    #[cfg(unix)]
    #[test]
    fn shell_reads_the_same_words() {
        let plain = ["tm1:A-_", "x; echo two", "it's $(echo a) `echo b`", "", "*", "~", r#""$(printf 'a')" $'\n'"#];
        let special = ["-a\tb\n1%s'\\n", "\u{1b}[2J größe\u{202e}\r"];
        for (shell, words) in [("sh", &plain[..]), ("sh", &special), ("bash", &["key\n\n", "\n"])] {
            let line = shell_words(words);
            assert!(line == one_line(&line) && printed_words(&line) == words, "{line}");
            let output = std::process::Command::new(shell).args(["-c", &format!("printf '%s\\0' {line}")]).output();
            assert_eq!(String::from_utf8(output.unwrap().stdout).unwrap(), words.join("\0") + "\0");
        }
        assert!(shell_words(plain).starts_with("tm1:A-_ '"));
    }
}
