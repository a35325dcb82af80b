//! The reference of Linux support: each refused libc function and each property of the host machine is on its page, and
//! the tests of all functions and properties exist.

use toml::{Table, Value};

use super::faults::TestFiles;
use super::source::Tree;

const CALLS: &str = "docs/reference/calls.md";
const PAGE: &str = "docs/reference/isolation.md";
const SECTION: &str = "\n## Properties of the host machine\n";
const DATA: &str = "tests/tests/tidy/data/linux.toml";
/// The tests that exist only for the properties of the host machine.
const TESTS: &str = "tests/tests/hosted/leaks/mod.rs";

/// Returns each function and property that is missing on the page or in the data, and each test that does not exist.
pub(crate) fn violations(tree: &Tree) -> Vec<String> {
    let data: Table = tree.text(DATA).parse().unwrap_or_else(|e| panic!("{DATA}: {e}"));
    let table = |name: &str| data.get(name).and_then(Value::as_table).cloned().unwrap_or_default();
    let (functions, refused, leaks) = (table("functions"), table("refused"), table("leaks"));
    let page = tree.text(PAGE);
    let names: Vec<&str> = tree.text(CALLS).split('`').skip(1).step_by(2).collect();
    // `exec*` lists all functions with that prefix.
    let is_listed = |function: &str| {
        names.iter().any(|name| name.strip_suffix('*').map_or(*name == function, |prefix| function.starts_with(prefix)))
    };
    let mut found = vec![];
    let missing =
        strings(refused.get("functions")).filter(|name| !is_listed(name) && !is_listed(&name.replace("64", "")));
    found.extend(missing.map(|function| format!("{CALLS}: `{function}` is missing")));

    let section = page.split_once(SECTION).map_or("", |(_, rest)| rest.split("\n#").next().unwrap_or(rest));
    let rows = section.lines().filter(|l| l.starts_with("| ") && !l.starts_with("| properties "));
    let rows: Vec<Vec<&str>> = rows.map(|l| l.trim_matches('|').split('|').map(str::trim).collect()).collect();
    for row in &rows {
        if row.len() != 2 || row.iter().any(|cell| cell.is_empty()) {
            found.push(format!("{PAGE}: the row of {} must have two cells with text", row[0]));
        }
    }
    let properties: Vec<&str> = rows.iter().flat_map(|row| row[0].split("; ")).collect();
    let untested = properties.iter().filter(|property| !leaks.contains_key(**property));
    found.extend(untested.map(|property| format!("{DATA}: {property} has no tests")));
    let missing = leaks.keys().filter(|leak| !properties.contains(&leak.as_str()));
    found.extend(missing.map(|leak| format!("{PAGE}: {leak} has no row")));

    let files = TestFiles::of(tree);
    for (name, value) in functions.iter().chain(&leaks).chain(refused.get_key_value("tests")) {
        let tests: Vec<&str> = strings(Some(value)).collect();
        if tests.is_empty() {
            found.push(format!("{DATA}: {name} has no tests"));
        }
        let gone = tests.iter().filter(|test| !files.has(test));
        found.extend(gone.map(|test| format!("{DATA}: {name}: unknown test `{test}`")));
    }
    let tests = tree.text(TESTS).split("#[test]\nfn ").skip(1).filter_map(|rest| rest.split('(').next());
    let named: Vec<&str> = leaks.values().flat_map(|tests| strings(Some(tests))).collect();
    let unnamed = tests.filter(|test| !named.contains(&&*format!("hosted::leaks::{test}")));
    found.extend(unnamed.map(|test| format!("{DATA}: no property names the test `hosted::leaks::{test}`")));
    found
}

/// Returns the strings of an array.
fn strings(array: Option<&Value>) -> impl Iterator<Item = &str> {
    array.and_then(Value::as_array).into_iter().flatten().filter_map(Value::as_str)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn planted(path: &str, from: &str, to: &str) -> Vec<String> {
        let mut tree = super::super::source::tree();
        let text = tree.text(path).replace(from, to);
        tree.0.insert(path.to_owned(), text);
        violations(&tree)
    }

    #[test]
    fn missing_functions_properties_and_tests_are_reported() {
        assert!(planted(PAGE, "", "").is_empty());
        assert_eq!(planted(CALLS, "`popen`", ""), [format!("{CALLS}: `popen` is missing")]);
        assert_eq!(planted(PAGE, "| clocks; ", "| watches; ").len(), 2);
        assert!(planted(PAGE, SECTION, "\n## Properties\n")[0].contains("has no row"));
        let gone = planted(DATA, "\"hosted::leaks::clocks_", "\"hosted::leaks::no_clocks_");
        assert_eq!(gone.len(), 2, "{gone:?}");
        assert!(gone[0].contains("unknown test") && gone[1].contains("no property names the test"), "{gone:?}");
    }
}
