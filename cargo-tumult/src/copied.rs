//! Accepts a token as people copy it: with line breaks, or as the whole REPLAY or PIN line of a report.

use std::ffi::{OsStr, OsString};

/// Joins the words of a copied line into one argument of `replay` and `pin`. Options that the command has, such as
/// `--features`, stay separate, so a copied `--features slow` takes effect. Other options belong to the copied command if
/// they follow the word `cargo`; without it, they stay separate too and are rejected.
pub(crate) fn joined(arguments: impl IntoIterator<Item = OsString>) -> Vec<OsString> {
    let mut rest = arguments.into_iter();
    let mut all: Vec<OsString> = rest.by_ref().take(2).collect();
    if !all.get(1).is_some_and(|command| command == "replay" || command == "pin") {
        all.extend(rest);
        return all;
    }
    let mut rest = rest.flat_map(words);
    let mut text = OsString::new();
    let mut is_copied = false;
    while let Some(word) = rest.next() {
        let is = |options: &[&str]| options.iter().any(|option| word == *option);
        if is(&["--features", "-F", "--file"]) {
            all.push(word);
            all.extend(rest.next());
        } else if is(&["--trace", "--all-features", "--no-default-features", "--help", "-h"])
            || begins(&word, &["--features=", "-F", "--file="])
            || !is_copied && begins(&word, &["-"]) && word != "--"
        {
            all.push(word);
        } else {
            is_copied |= word == "cargo";
            text.push(if text.is_empty() { "" } else { " " });
            text.push(word);
        }
    }
    if !text.is_empty() {
        all.extend(["--".into(), text]);
    }
    all
}

/// Returns the words of an argument that contains a token, which may be a whole line in quotation marks.
fn words(argument: OsString) -> Vec<OsString> {
    match argument.to_str().filter(|text| text.contains("tm1:")) {
        Some(text) => text.split_whitespace().map(OsString::from).collect(),
        None => vec![argument],
    }
}

fn begins(word: &OsStr, options: &[&str]) -> bool {
    word.to_str().is_some_and(|word| options.iter().any(|option| word.starts_with(option)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn line(text: &str) -> Vec<String> {
        let words = text.split(' ').map(OsString::from);
        joined(words).into_iter().map(|word| word.into_string().unwrap()).collect()
    }

    #[test]
    fn words_of_a_copied_line_become_one_argument() {
        let copied = "TUMULT_REPLAY=tm1:AAEC cargo test -p kv --test log -- --exact survives";
        assert_eq!(line(&format!("cargo-tumult replay {copied}")), ["cargo-tumult", "replay", "--", copied]);
        assert_eq!(
            line("cargo-tumult replay tm1:AA EC --trace"),
            ["cargo-tumult", "replay", "--trace", "--", "tm1:AA EC"]
        );
        let pin = line("cargo-tumult pin cargo tumult pin tm1:AAEC --features slow (writes it)");
        let expected = ["cargo-tumult", "pin", "--features", "slow", "--", "cargo tumult pin tm1:AAEC (writes it)"];
        assert_eq!(pin, expected);
    }

    #[test]
    fn features_of_a_line_in_quotation_marks_take_effect() {
        let copied = "REPLAY  TUMULT_REPLAY=tm1:AAEC cargo test -p kv --features slow -- --exact survives";
        let all = joined(["cargo-tumult", "replay", copied, "-Ffast"].map(OsString::from));
        let text = "REPLAY TUMULT_REPLAY=tm1:AAEC cargo test -p kv -- --exact survives";
        assert_eq!(all, ["cargo-tumult", "replay", "--features", "slow", "-Ffast", "--", text]);
    }

    #[test]
    fn options_that_no_copied_command_contains_stay_separate() {
        assert_eq!(
            line("cargo-tumult replay tm1:AAEC --seeds 5"),
            ["cargo-tumult", "replay", "--seeds", "--", "tm1:AAEC 5"]
        );
    }

    #[test]
    fn other_commands_and_missing_tokens_stay_unchanged() {
        for text in
            ["cargo-tumult run FM_001 --seeds 5", "cargo-tumult", "cargo-tumult replay", "cargo-tumult pin --help"]
        {
            assert_eq!(line(text).join(" "), text);
        }
    }
}
