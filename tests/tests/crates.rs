//! Limits the effects of tumult on a build: the crates on which `tumult-sim` depends, the features that it enables in them,
//! and the crates that are built twice.
#![forbid(unsafe_code)]

use std::collections::{BTreeMap, BTreeSet};
use std::process::Command;

/// Maximum number of crates of other projects that `tumult-sim` with its default features depends on.
const LIMIT: usize = 40;

/// Crates, each with the sets of features that it is built with.
type Crates = BTreeMap<String, BTreeSet<String>>;

/// Returns the crates that `cargo tree` lists with these options.
fn built(options: &str) -> Crates {
    let cargo = std::env::var_os("CARGO").expect("run by cargo");
    let output = Command::new(cargo)
        .args(["tree", "--prefix", "none", "--format", "{p}|{f}"])
        .args(options.split(' '))
        .current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/.."))
        .output()
        .expect("cargo runs");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let text = String::from_utf8(output.stdout).expect("text");
    let mut all = Crates::new();
    for (name, features) in text.lines().filter_map(|line| line.split_once('|')) {
        let name = name.split_whitespace().take(2).collect::<Vec<_>>().join(" ");
        all.entry(name).or_default().insert(features.trim_end_matches(" (*)").to_owned());
    }
    all
}

/// Returns the crates that `part` needs with other features than `whole`.
fn built_twice(part: &Crates, whole: &Crates) -> BTreeSet<String> {
    let differs = |(name, features): &(&String, &BTreeSet<String>)| !features.is_subset(&whole[*name]);
    part.iter().filter(differs).map(|(name, _)| name.clone()).collect()
}

/// Returns the features of other projects' crates that are not in `crates.txt`, as `crate/feature`.
fn unreviewed_features(crates: &Crates) -> BTreeSet<String> {
    let reviewed: BTreeMap<&str, &str> =
        include_str!("crates.txt").lines().filter_map(|l| l.split_once(": ")).collect();
    let mut found = BTreeSet::new();
    for (package, sets) in crates.iter().filter(|(package, _)| !package.contains("tumult")) {
        let name = package.split(' ').next().expect("a package has a name");
        let known: Vec<&str> =
            reviewed.get(name).unwrap_or(&"").split(' ').chain(["", "default", "std", "alloc"]).collect();
        let features = sets.iter().flat_map(|set| set.split(','));
        found.extend(features.filter(|feature| !known.contains(feature)).map(|feature| format!("{name}/{feature}")));
    }
    found
}

#[test]
fn default_features_stay_within_the_dependency_limit() {
    let crates = |features: &[&str]| {
        let mut all = built(&format!("-p tumult-sim --edges normal,build --features={}", features.join(",")));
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
fn no_feature_changes_how_a_dependency_behaves() {
    let libraries = "-p tumult-sim -p tumult-marks -p tumult-check -p tumult-servers -p tumult-s3";
    let found = unreviewed_features(&built(&format!("{libraries} --all-features --edges normal,no-proc-macro")));
    assert!(found.is_empty(), "disable these features, or add them to tests/tests/crates.txt: {found:?}");

    // The command is no part of a user's test, so it may have such features.
    let command = unreviewed_features(&built("-p cargo-tumult --edges normal,no-proc-macro"));
    assert!(command.contains("serde_json/preserve_order"), "such a feature is found: {command:?}");
}

#[test]
fn first_run_builds_no_crate_twice() {
    let tests = built("--edges normal,build,dev");
    for package in ["cargo-tumult", "tumult-failure-modes"] {
        let part = built(&format!("-p {package} --edges normal,build,dev"));
        assert!(part.keys().any(|c| c.starts_with("tumult-runner ")), "{part:?}");
        let twice = built_twice(&part, &tests);
        assert!(twice.is_empty(), "give these crates the same features in {package} as in `cargo test`: {twice:?}");
    }

    let other = built("-p tumult-sim --edges normal,build --features tokio");
    assert!(built_twice(&other, &tests).iter().any(|c| c.starts_with("tumult-scenario ")), "a difference is found");
}
