//! The reference of faults: every kind has a row on the page, and tests of its effect and of its limit.

use std::collections::BTreeMap;

use tumult_sim::fault::FaultKind;

use super::source::Tree;
use super::source::module;

const PAGE: &str = "docs/reference/faults.md";
const DATA: &str = "tests/tests/tidy/data/faults.toml";

/// Returns each difference between the kinds of fault, the rows of the page and the entries of the data, each empty
/// cell, and each test that does not exist.
pub(crate) fn violations(tree: &Tree) -> Vec<String> {
    let rows = rows(tree.text(PAGE));
    let tests: toml::Table = tree.text(DATA).parse().unwrap_or_else(|e| panic!("{DATA}: {e}"));
    let mut found = vec![];
    for kind in FaultKind::ALL {
        match rows.iter().filter(|r| r[0] == kind.verb()).count() {
            1 => {}
            n => found.push(format!("{PAGE}: `{kind}` has {n} rows, expected one")),
        }
        if !tests.contains_key(kind.verb()) {
            found.push(format!("{DATA}: `{kind}` has no entry"));
        }
    }
    for row in &rows {
        if FaultKind::of_verb(row[0]).is_none() {
            found.push(format!("{PAGE}: `{}` is not a fault kind", row[0]));
        }
        if row.len() != 2 || row.iter().any(|cell| cell.is_empty()) {
            found.push(format!("{PAGE}: the row of `{}` must have two cells with text", row[0]));
        }
    }
    let files = TestFiles::of(tree);
    for (kind, entry) in &tests {
        if FaultKind::of_verb(kind).is_none() {
            found.push(format!("{DATA}: `{kind}` is not a fault kind"));
        }
        let text = |key: &str| entry.get(key).and_then(toml::Value::as_str).unwrap_or_default();
        if text("never").is_empty() {
            found.push(format!("{DATA}: `{kind}` must state its limit as `never`"));
        }
        if text("effect") == text("limit") {
            found.push(format!("{DATA}: `{kind}` needs two tests, one of its effect and one of its limit"));
        }
        for test in [text("effect"), text("limit")].into_iter().filter(|test| !files.has(test)) {
            found.push(format!("{DATA}: `{kind}`: unknown test `{test}`"));
        }
    }
    found
}

/// Returns the cells of each row of the page's tables, without their headings.
fn rows(page: &str) -> Vec<Vec<&str>> {
    let lines = page.lines().filter(|l| l.starts_with("| ") && !l.starts_with("| fault "));
    lines.map(|l| l.trim_matches('|').split('|').map(str::trim).collect()).collect()
}

/// The texts of the files that can contain tests, by the modules under which the data names their tests.
pub(crate) struct TestFiles<'a>(BTreeMap<String, Vec<&'a str>>);

impl<'a> TestFiles<'a> {
    /// A module is in `tests/tests`, or in `crates` or `tests` if it begins with the name of a folder there. Its tests may be
    /// in the `tests` module of its file, or in a file of the folder `tests` beside it.
    pub(crate) fn of(tree: &'a Tree) -> Self {
        let mut files: BTreeMap<String, Vec<&str>> = BTreeMap::new();
        for (file, text) in tree.rust() {
            let Some(file) = ["crates/", "tests/tests/", "tests/"].iter().find_map(|root| file.strip_prefix(root))
            else {
                continue;
            };
            let file = file.replacen("executables/tests/", "executables/", 1);
            let here = module(&file.replacen("/src/", "/", 1).replacen("/tests/simulated/", "/", 1)).join("::");
            let beside = here.rsplit_once("::tests::").map(|(above, name)| format!("{above}::{name}::tests"));
            for place in [format!("{here}::tests"), here].into_iter().chain(beside) {
                files.entry(place).or_default().push(text);
            }
        }
        Self(files)
    }

    /// Returns whether `path` names a test function.
    pub(crate) fn has(&self, path: &str) -> bool {
        let Some((place, name)) = path.rsplit_once("::") else { return false };
        let declared = format!("fn {name}(");
        let declares = |text: &str| text.match_indices(&declared).any(|(at, _)| is_test(&text[..at]));
        self.0.get(place).is_some_and(|texts| texts.iter().any(|text| declares(text) || is_case(text, name)))
    }
}

/// Returns whether the attributes and comments at the end of `before` make a test of the function that follows.
fn is_test(before: &str) -> bool {
    let above = before.lines().rev().skip(usize::from(!before.ends_with('\n')));
    above
        .take_while(|l| !l.trim().is_empty() && !l.trim().ends_with('}'))
        .any(|l| l.trim().starts_with("#[test]") || l.trim().starts_with("#[tumult_sim::test"))
}

/// Returns whether `name` stands in a list of `cases![…]`, which makes a test of each function.
fn is_case(text: &str, name: &str) -> bool {
    let mut lists = text.split("cases![").skip(1).filter_map(|rest| rest.split(']').next());
    lists.any(|list| list.split(',').any(|case| case.trim() == name))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the violations after `change` of the file at `path`.
    fn planted(path: &str, change: impl Fn(&str) -> String) -> Vec<String> {
        let mut tree = super::super::source::tree();
        let text = change(tree.text(path));
        tree.0.insert(path.to_owned(), text);
        violations(&tree)
    }

    #[test]
    fn missing_rows_entries_and_tests_are_reported() {
        assert!(planted(PAGE, str::to_owned).is_empty());
        let without =
            planted(PAGE, |page| page.lines().filter(|l| !l.starts_with("| kill ")).collect::<Vec<_>>().join("\n"));
        assert_eq!(without, [format!("{PAGE}: `kill` has 0 rows, expected one")]);
        let unknown = planted(PAGE, |page| page.replace("| kill |", "| explode |"));
        assert!(unknown.contains(&format!("{PAGE}: `explode` is not a fault kind")), "{unknown:?}");
        let untested = planted(DATA, |data| data.replace("[kill]", "[explode]"));
        assert!(untested.contains(&format!("{DATA}: `kill` has no entry")), "{untested:?}");
        for name in ["::no_such_test", "::run"] {
            let gone = planted(DATA, |data| data.replace("::kill_never_loses_written_data", name));
            assert!(gone.len() == 1 && gone[0].contains("unknown test"), "{gone:?}");
        }
    }
}
