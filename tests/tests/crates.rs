//! Limits what a user has to build: the crates on which `tumult-sim` depends, and the crates that are built twice.
#![forbid(unsafe_code)]

use std::collections::{BTreeMap, BTreeSet};
use std::process::Command;

/// Maximum number of crates of other projects that `tumult-sim` with its default features depends on.
const LIMIT: usize = 40;

/// Returns the crates that a package is built from, each with the features that it is built with.
fn built(package: &str, edges: &str, features: &[&str]) -> BTreeMap<String, BTreeSet<String>> {
    let cargo = std::env::var_os("CARGO").expect("run by cargo");
    let output = Command::new(cargo)
        .args(["tree", "--package", package, "--edges", edges, "--prefix", "none", "--format", "{p}|{f}"])
        .args(["--features", &features.join(",")])
        // The alias `cargo tumult` builds the command in this way.
        .args((package == "cargo-tumult").then_some("--no-default-features"))
        .current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/.."))
        .output()
        .expect("cargo runs");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let text = String::from_utf8(output.stdout).expect("text");
    let mut all: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for (name, features) in text.lines().filter_map(|line| line.split_once('|')) {
        let name = name.split_whitespace().take(2).collect::<Vec<_>>().join(" ");
        all.entry(name).or_default().insert(features.trim_end_matches(" (*)").to_owned());
    }
    all
}

/// Returns the crates that both packages need, but with different features.
fn built_twice(
    one: &BTreeMap<String, BTreeSet<String>>,
    other: &BTreeMap<String, BTreeSet<String>>,
) -> BTreeSet<String> {
    let differs = |(name, features): &(&String, &BTreeSet<String>)| other.get(*name).is_some_and(|o| o != *features);
    one.iter().filter(differs).map(|(name, _)| name.clone()).collect()
}

#[test]
fn default_features_stay_within_the_dependency_limit() {
    let crates = |features: &[&str]| {
        let mut all = built("tumult-sim", "normal,build", features);
        all.retain(|name, _| !name.starts_with("tumult-"));
        all
    };
    let all = crates(&[]);
    assert!(all.len() > 10 && all.keys().any(|c| c.starts_with("rand_chacha ")), "the list is incomplete: {all:?}");
    assert!(all.len() <= LIMIT, "{} crates exceed the limit of {LIMIT}: {all:#?}", all.len());
    for heavy in ["tokio ", "futures-io ", "proptest ", "tracing-subscriber "] {
        assert!(!all.keys().any(|c| c.starts_with(heavy)), "{heavy}is behind a feature");
    }
    let more = crates(&["tokio", "futures-io"]);
    assert!(more.keys().any(|c| c.starts_with("tokio ")) && more.len() > all.len(), "features are counted: {more:?}");
}

#[test]
fn first_run_builds_no_crate_twice() {
    let command = built("cargo-tumult", "normal,build", &[]);
    let catalogue = built("tumult-failure-modes", "normal,build,dev", &[]);
    assert!(command.keys().any(|c| c.starts_with("tumult-runner ") && catalogue.contains_key(c)), "{command:?}");
    let twice = built_twice(&command, &catalogue);
    assert!(twice.is_empty(), "give these crates the same features in both packages: {twice:?}");

    let other = built("tumult-sim", "normal,build", &["tokio"]);
    assert!(built_twice(&command, &other).iter().any(|c| c.starts_with("tumult-scenario ")), "a difference is found");
}
