//! Checks the length of files, their summaries, markers of unfinished work, and the reasons of allowed lints.

use super::source::{Tree, block_end, code, line};

/// Number of lines above which a file is listed, without an error.
pub(crate) const WISHED: usize = 300;
/// Maximum number of lines of a file.
pub(crate) const LIMIT: usize = 500;

/// Returns the files with more than `limit` lines.
pub(crate) fn long(tree: &Tree, limit: usize) -> Vec<String> {
    let counted = tree.rust().map(|(path, text)| (text.lines().count(), path));
    counted.filter(|(lines, _)| *lines > limit).map(|(lines, path)| format!("{path}: {lines} lines")).collect()
}

/// Returns the files that do not begin with a summary.
pub(crate) fn without_header(tree: &Tree) -> Vec<String> {
    let silent = tree.rust().filter(|(_, text)| !text.starts_with("//! "));
    silent.map(|(path, _)| format!("{path}: begin with a `//! ` line that summarizes the file")).collect()
}

/// Markers of unfinished work, split in two because this file is checked too.
const MARKS: &[&str] = &[
    concat!("TO", "DO"),
    concat!("FIX", "ME"),
    concat!("todo", "!("),
    concat!("unimplemented", "!("),
    concat!("dbg", "!("),
    concat!("```", "ignore"),
    concat!("T", "BD"),
];

/// Returns the lines with such a marker, including comments and documents.
pub(crate) fn marks(tree: &Tree) -> Vec<String> {
    let mut found = vec![];
    for (path, text) in &tree.0 {
        for (number, text) in text.lines().enumerate() {
            for mark in MARKS.iter().filter(|m| text.contains(**m)) {
                found.push(format!("{path}:{}: `{mark}`", number + 1));
            }
        }
    }
    found
}

/// Returns lints that are allowed or expected without `reason = "…"`, except in code that macros emit, and tests that
/// are ignored without a reason.
pub(crate) fn allowed_without_reason(tree: &Tree) -> Vec<String> {
    let mut found = vec![];
    for (path, text) in tree.rust() {
        let mut code = code(text);
        for quoting in ["quote! {", "quote_spanned! {", "parse_quote! {", "macro_rules!"] {
            while let Some(at) = code.find(quoting) {
                let open = code[at..].find('{').map_or(code.len(), |i| at + i);
                let end = block_end(&code, open);
                let blank: String = code[at..end].chars().map(|c| if c == '\n' { c } else { ' ' }).collect();
                code.replace_range(at..end, &blank);
            }
        }
        for attribute in ["#[allow(", "#![allow(", "#[expect(", "#![expect("] {
            for (at, _) in code.match_indices(attribute) {
                let end = block_end(&code, at + attribute.len() - 1);
                if !code[at..end].contains("reason =") {
                    found.push(format!("{path}:{}: add `reason = \"…\"`", line(&code, at)));
                }
            }
        }
        let ignored = code.match_indices("#[ignore]");
        found.extend(ignored.map(|(at, _)| format!("{path}:{}: write `#[ignore = \"…\"]`", line(&code, at))));
    }
    found
}

/// Returns the bans of clippy.toml whose reason names no replacement.
pub(crate) fn bans_without_replacement(clippy: &str) -> Vec<String> {
    let table: toml::Table = clippy.parse().expect("clippy.toml is TOML");
    let mut found = vec![];
    for list in ["disallowed-methods", "disallowed-types"] {
        let Some(bans) = table.get(list).and_then(toml::Value::as_array).filter(|bans| !bans.is_empty()) else {
            found.push(format!("clippy.toml: no {list}"));
            continue;
        };
        for ban in bans {
            let reason = ban.get("reason").and_then(toml::Value::as_str).unwrap_or_default();
            if !["use ", "pass ", "await "].iter().any(|verb| reason.contains(verb)) {
                found.push(format!("clippy.toml: the reason of {ban} names no replacement"));
            }
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_files_above_the_limit_are_reported() {
        let tree = Tree::of(&[("a.rs", &"\n".repeat(LIMIT + 1)), ("b.rs", &"\n".repeat(LIMIT))]);
        assert_eq!(long(&tree, LIMIT), ["a.rs: 501 lines"]);
    }

    #[test]
    fn files_without_a_summary_are_reported() {
        let tree =
            Tree::of(&[("a.rs", "use b;\n"), ("b.rs", "//! A summary.\n"), ("tests/attributes/tests/ui/c.rs", "")]);
        assert_eq!(without_header(&tree).len(), 1);
    }

    #[test]
    fn every_marker_of_unfinished_work_is_reported() {
        for mark in MARKS {
            assert_eq!(marks(&Tree::of(&[("a.md", &format!("a\n{mark}b"))])).len(), 1, "{mark}");
        }
        assert!(marks(&Tree::of(&[("a.md", "what is left to do")])).is_empty());
    }

    #[test]
    fn allowed_lints_without_a_reason_are_reported() {
        let bad = "#[allow(dead_code)]\nfn f() {}\n#![expect(unused)]";
        assert_eq!(allowed_without_reason(&Tree::of(&[("a.rs", bad)])).len(), 2);
        assert_eq!(allowed_without_reason(&Tree::of(&[("a.rs", "#[test]\n#[ignore]\nfn f() {}")])).len(), 1);
        let good =
            "#[ignore = \"why\"] #[allow(dead_code, reason = \"why\")] fn f() -> T { quote! { #[allow(unused)] x } }";
        assert!(allowed_without_reason(&Tree::of(&[("a.rs", good)])).is_empty());
    }

    #[test]
    fn bans_without_a_replacement_are_reported() {
        let clippy = "disallowed-methods = [{ path = \"a\", reason = \"no\" }, { path = \"b\", reason = \"use c\" }]";
        assert_eq!(bans_without_replacement(clippy).len(), 2, "one ban, and the list of types is missing");
    }
}
