//! Documents: the commands in them exist, the code of the README and of the user guide is compiled, the links between
//! them resolve, and the manual is complete and short.

use std::path::Path;

use super::source::Tree;

/// Returns the lines of a document's `sh` blocks that call cargo, in their order.
pub(crate) fn commands(page: &str) -> Vec<String> {
    let blocks = page.split("```sh\n").skip(1).filter_map(|rest| rest.split("```").next());
    let lines = blocks.flat_map(|block| block.lines().map(str::trim));
    lines.filter(|l| l.starts_with("cargo ")).map(|l| l.split(" #").next().unwrap_or(l).trim().to_owned()).collect()
}

/// Returns commands with an unknown package, test target or subcommand.
pub(crate) fn wrong_commands(tree: &Tree) -> Vec<String> {
    const CARGO: &[&str] =
        &["test", "bench", "clippy", "doc", "fmt", "run", "nextest", "deny", "new", "add", "install"];
    let mut found = vec![];
    for (path, text) in tree.ending(&[".md"]) {
        for command in commands(text) {
            let words: Vec<&str> = command.split_whitespace().collect();
            let value = |flags: &[&str]| words.windows(2).find(|w| flags.contains(&w[0])).map(|w| w[1]);
            let subcommand = words.get(1).copied().unwrap_or_default();
            let alias = format!("\n{subcommand} = ");
            if !CARGO.contains(&subcommand) && !tree.text(".cargo/config.toml").contains(&alias) {
                found.push(format!("{path}: `{command}`: unknown subcommand `{subcommand}`"));
            }
            if let Some(name) = value(&["-p", "--package"]) {
                let named = |(_, text): (&str, &str)| text.contains(&format!("\nname = \"{name}\""));
                if !tree.ending(&["Cargo.toml"]).any(named) {
                    found.push(format!("{path}: `{command}`: unknown package `{name}`"));
                }
            }
            if let Some(name) = value(&["--test"]) {
                let places = [format!("/tests/{name}.rs"), format!("/tests/{name}/main.rs")];
                if !tree.0.keys().any(|p| places.iter().any(|place| p.ends_with(place))) {
                    found.push(format!("{path}: `{command}`: unknown test target `{name}`"));
                }
            }
        }
    }
    found
}

/// The page with code for other frameworks, which cannot be compiled here. It marks this code with `rust,ignore`.
const WITH_FOREIGN_CODE: &str = "docs/migrating.md";

/// Returns the Rust blocks of the README and of the user guide that are not part of a source file, whitespace aside. Code
/// in source files is compiled and run. The imports at the start of a block can be anywhere in the same file. The user
/// guide consists of the pages directly in `docs/`.
pub(crate) fn uncompiled_code(tree: &Tree) -> Vec<String> {
    let dense = |text: &str| text.split_whitespace().collect::<String>();
    let sources: Vec<String> = tree.rust().map(|(_, text)| dense(text)).collect();
    let mut found = vec![];
    for (path, text) in tree.ending(&[".md"]).filter(|(path, _)| *path == "README.md" || in_guide(path)) {
        for block in text.split("```rust").skip(1).filter_map(|rest| rest.split("```").next()) {
            let (options, code) = block.split_once('\n').unwrap_or((block, ""));
            let is_foreign = path == WITH_FOREIGN_CODE && options == ",ignore";
            let (imported, rest) = split_imports(code);
            let sought = dense(rest);
            let has_it =
                |source: &String| source.contains(&sought) && imported.iter().all(|item| imports(source, item));
            if !is_foreign && !sources.iter().any(has_it) {
                found.push(format!("{path}: this code is in no source file:\n{code}"));
            }
        }
    }
    found
}

/// Returns the full paths of the items that `code` imports at its start, and the rest of the code.
fn split_imports(mut code: &str) -> (Vec<String>, &str) {
    let mut items = vec![];
    while let Some((import, rest)) = code.trim_start().strip_prefix("use ").and_then(|code| code.split_once(';')) {
        items.extend(paths(&import.split_whitespace().collect::<String>()));
        code = rest;
    }
    (items, code)
}

/// Returns whether a source file, without its whitespace, imports the item.
fn imports(source: &str, item: &str) -> bool {
    let after_use = source.match_indices("use").filter_map(|(at, word)| source[at + word.len()..].split_once(';'));
    after_use.flat_map(|(import, _)| paths(import)).any(|path| path == item)
}

/// Expands `a::{b,c}` to `a::b` and `a::c`. An import with nested braces stays as it is.
fn paths(import: &str) -> Vec<String> {
    match import.strip_suffix('}').and_then(|import| import.split_once('{')) {
        Some((prefix, names)) if !names.contains('{') => {
            names.split_terminator(',').map(|name| format!("{prefix}{name}")).collect()
        }
        _ => vec![import.to_owned()],
    }
}

/// Returns links to missing files of the tree, and to missing headings of its documents. External links are not checked.
pub(crate) fn dead_links(tree: &Tree) -> Vec<String> {
    let mut found = vec![];
    for (path, text) in tree.ending(&[".md"]) {
        let folder = path.rsplit_once('/').map_or("", |(folder, _)| folder);
        for rest in text.split("](").skip(1) {
            let link = rest.split(')').next().unwrap_or_default();
            if link.contains("://") || link.contains(char::is_whitespace) {
                continue;
            }
            let (target, anchor) = link.split_once('#').unwrap_or((link, ""));
            let full = if target.is_empty() { path.to_owned() } else { join(folder, target) };
            let file = tree.0.contains_key(&full);
            let known = file || tree.0.keys().any(|p| p.starts_with(&format!("{}/", full.trim_end_matches('/'))));
            if !known && !full.starts_with("LICENSE-") {
                found.push(format!("{path}: broken link to `{target}`"));
            } else if is_page(&full) && !anchor.is_empty() && !anchors(tree.text(&full)).iter().any(|a| a == anchor) {
                found.push(format!("{path}: no heading for the link `{link}`"));
            }
        }
    }
    found
}

fn is_page(path: &str) -> bool {
    Path::new(path).extension().is_some_and(|extension| extension == "md")
}

/// Returns the anchors of a document's headings, as GitHub and mdBook form them.
fn anchors(page: &str) -> Vec<String> {
    let prose = page.split("\n```").step_by(2).flat_map(str::lines);
    let titles = prose.filter(|line| line.starts_with('#')).map(|line| line.trim_start_matches('#').trim());
    let is_kept = |c: &char| c.is_alphanumeric() || ['-', '_'].contains(c);
    titles.map(|title| title.to_lowercase().replace(' ', "-").chars().filter(is_kept).collect()).collect()
}

/// Returns the pages of `docs/` that Rust sources name, and that do not exist. The tidy tests name planted pages, so they
/// are left out.
pub(crate) fn missing_pages(tree: &Tree) -> Vec<String> {
    let ends_path = |c: char| !c.is_alphanumeric() && !['/', '-', '_', '.'].contains(&c);
    let mut found = vec![];
    for (path, text) in tree.rust().filter(|(path, _)| !path.starts_with("tests/tests/tidy/")) {
        for (at, _) in text.match_indices("docs/") {
            let page = text[at..].split(ends_path).next().unwrap_or_default().trim_end_matches('.');
            if is_page(page) && !tree.0.contains_key(page) {
                found.push(format!("{path}: `{page}` does not exist"));
            }
        }
    }
    found
}

/// The table of contents of the manual.
const SUMMARY: &str = "docs/SUMMARY.md";

/// Returns the pages of `docs/` that the table of contents does not list exactly once.
pub(crate) fn unlisted_pages(tree: &Tree) -> Vec<String> {
    let pages = tree.ending(&[".md"]).filter(|(path, _)| *path != SUMMARY);
    let pages = pages.filter_map(|(path, _)| path.strip_prefix("docs/"));
    let unlisted = pages.filter(|page| tree.text(SUMMARY).matches(&format!("]({page})")).count() != 1);
    unlisted.map(|page| format!("{SUMMARY}: list `{page}` once")).collect()
}

/// Maximum number of words of the first steps and the guides together.
pub(crate) const GUIDE_WORDS: usize = 17_000;

/// Returns a finding if the pages directly in `docs/` have more than `limit` words.
pub(crate) fn long_guide(tree: &Tree, limit: usize) -> Vec<String> {
    let pages = tree.ending(&[".md"]).filter(|(path, _)| in_guide(path) && *path != SUMMARY);
    let words: usize = pages.map(|(_, text)| text.split_whitespace().count()).sum();
    if words <= limit {
        return vec![];
    }
    vec![format!("the guides have {words} words, at most {limit} are allowed: move details to docs/reference")]
}

fn in_guide(path: &str) -> bool {
    path.strip_prefix("docs/").is_some_and(|page| !page.contains('/'))
}

fn join(folder: &str, target: &str) -> String {
    let mut parts: Vec<&str> = folder.split('/').filter(|p| !p.is_empty()).collect();
    for part in target.split('/') {
        match part {
            "" | "." => {}
            ".." => drop(parts.pop()),
            name => parts.push(name),
        }
    }
    parts.join("/")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn page(text: &str) -> Tree {
        Tree::of(&[
            ("docs/A.md", text),
            (".cargo/config.toml", "[alias]\ntumult = \"run\"\n"),
            ("a/Cargo.toml", "[package]\nname = \"tumult-a\"\n"),
            ("a/tests/b.rs", ""),
        ])
    }

    #[test]
    fn existing_commands_pass() {
        let right =
            "```sh\ncargo tumult run   # says so\ncargo test -p tumult-a --test b\n```\n```text\ncargo fly\n```";
        assert_eq!(commands(right), ["cargo tumult run", "cargo test -p tumult-a --test b"]);
        assert!(wrong_commands(&page(right)).is_empty());
    }

    #[test]
    fn unknown_commands_are_reported() {
        for wrong in ["cargo fly", "cargo test -p tumult-z", "cargo test --test z"] {
            assert_eq!(wrong_commands(&page(&format!("```sh\n{wrong}\n```"))).len(), 1, "{wrong}");
        }
    }

    #[test]
    fn uncompiled_code_in_the_readme_and_the_guide_is_reported() {
        for path in ["README.md", "docs/a.md"] {
            let of = |page: &str| uncompiled_code(&Tree::of(&[(path, page), ("a.rs", "fn a() {}\n  fn b() {}\n")]));
            assert!(of("```rust\nfn b() {}\n```\n").is_empty());
            assert_eq!(of("```rust\nfn b() {}\n```\n```rust\nfn c() {}\n```\n").len(), 1);
            assert_eq!(of("```rust,ignore\nfn c() {}\n```\n").len(), 1);
        }
    }

    #[test]
    fn imports_of_a_block_must_be_in_the_file_of_its_code() {
        let sources = [("a.rs", "use x::{A, B};\nfn a() {}\nfn b() {}\n"), ("c.rs", "use x::C;\n")];
        let of = |page| uncompiled_code(&Tree::of(&[("docs/a.md", page), sources[0], sources[1]]));
        assert!(of("```rust\nuse x::A;\n\nfn b() {}\n```\n").is_empty());
        assert!(of("```rust\nuse x::{B, A};\nfn b() {}\n```\n").is_empty());
        assert_eq!(of("```rust\nuse x::{A, C};\n\nfn b() {}\n```\n").len(), 1);
        assert_eq!(of("```rust\nuse x::A;\n\nfn c() {}\n```\n").len(), 1);
    }

    #[test]
    fn code_for_other_frameworks_is_allowed_on_its_page() {
        let of = |options| Tree::of(&[(WITH_FOREIGN_CODE, &format!("```rust{options}\nfn c() {{}}\n```\n"))]);
        assert!(uncompiled_code(&of(",ignore")).is_empty());
        assert_eq!(uncompiled_code(&of("")).len(), 1);
    }

    #[test]
    fn links_to_missing_headings_are_reported() {
        let of = |links: &str| dead_links(&page(&format!("# A\n\n## 1. The `b`'s c\n\n```sh\n# d\n```\n\n{links}")));
        assert!(of("[a](#a) [b](A.md#1-the-bs-c) [c](../a/tests/b.rs#L1)").is_empty());
        assert_eq!(of("[a](#d) [b](A.md#e)").len(), 2);
    }

    #[test]
    fn missing_pages_in_sources_are_reported() {
        let of = |source| missing_pages(&Tree::of(&[("docs/a.md", ""), ("a.rs", source)]));
        assert!(of("// See docs/a.md. Also `docs/a.md#b` and docs/schema.").is_empty());
        assert_eq!(of("// See docs/b.md."), ["a.rs: `docs/b.md` does not exist"]);
    }

    #[test]
    fn missing_and_repeated_entries_of_the_summary_are_reported() {
        let of = |summary| unlisted_pages(&Tree::of(&[(SUMMARY, summary), ("docs/a.md", ""), ("docs/b/a.md", "")]));
        assert!(of("[a](a.md) [b](b/a.md)").is_empty());
        assert_eq!(of("[b](b/a.md) [b](b/a.md)").len(), 2);
    }

    #[test]
    fn only_guides_above_the_limit_are_reported() {
        let tree = Tree::of(&[("docs/a.md", "one two"), ("docs/b.md", "three"), ("docs/reference/c.md", "four")]);
        assert!(long_guide(&tree, 3).is_empty());
        assert_eq!(long_guide(&tree, 2).len(), 1);
    }

    #[test]
    fn broken_links_are_reported() {
        assert!(dead_links(&page("[a](A.md) [b](../a/tests/b.rs) [c](https://c.example) [e](../a/)")).is_empty());
        assert_eq!(dead_links(&page("[a](B.md) [b](../../a)")).len(), 1);
    }
}
