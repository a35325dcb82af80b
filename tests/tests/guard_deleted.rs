//! Removes the guard of a failure mode from the model, in a copy of the source tree. The prevent test then fails with a
//! report, and the command in its REPLAY line fails in the same way in a new process.
//!
//! The copy and its build stay in the target folder, so only the first run is slow.

#[path = "common/built.rs"]
mod built;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

const PATCH: &str = "failure_modes/patches/fm_001-without-guard.patch";
const TEST: &str = "fm_001::prevent";

fn run(command: &mut Command) -> Output {
    command.output().unwrap_or_else(|e| panic!("failed to run {command:?}: {e}"))
}

fn stdout(output: &Output) -> String {
    String::from_utf8_lossy(&output.stdout).into_owned()
}

/// Returns all files of the source tree that git does not ignore, committed or not.
fn files() -> Vec<PathBuf> {
    let mut git = Command::new("git");
    git.current_dir(built::checkout()).args(["ls-files", "-z", "--cached", "--others", "--exclude-standard"]);
    let output = run(&mut git);
    assert!(output.status.success(), "{output:?}");
    let names = stdout(&output);
    let files = names.split('\0').filter(|name| !name.is_empty()).map(PathBuf::from);
    files.filter(|file| built::checkout().join(file).is_file()).collect()
}

/// Copies the source tree to `tree`. Unchanged files are not written again, because cargo compares modification times.
fn copy(tree: &Path) {
    let files = files();
    // This comes first, because a former file may have the name of a new folder.
    fs::create_dir_all(tree).expect("the target folder can be written");
    remove_others(tree, tree, &files.iter().cloned().collect());
    for file in &files {
        let content = fs::read(built::checkout().join(file)).expect("just listed");
        let to = tree.join(file);
        if fs::read(&to).is_ok_and(|there| there == content) {
            continue;
        }
        fs::create_dir_all(to.parent().expect("it is in the tree")).expect("the target folder can be written");
        fs::write(to, content).expect("the target folder can be written");
    }
}

fn remove_others(tree: &Path, folder: &Path, files: &std::collections::BTreeSet<PathBuf>) {
    for entry in fs::read_dir(folder).expect("the copy can be read") {
        let path = entry.expect("just listed").path();
        let name = path.strip_prefix(tree).expect("it is in the tree");
        if path.is_dir() {
            remove_others(tree, &path, files);
        } else if !files.contains(name) && name != Path::new("Cargo.lock") {
            fs::remove_file(&path).expect("the copy can be written");
        }
    }
}

fn apply(patch: &str, tree: &Path) {
    let mut git = Command::new("git");
    // Without this, git may take the enclosing repository, not `tree`, as the root of the patch.
    git.env("GIT_CEILING_DIRECTORIES", tree.parent().expect("it is in the target folder"));
    git.env_remove("GIT_DIR").env_remove("GIT_WORK_TREE").current_dir(tree).args(["apply", "--verbose", patch]);
    let output = run(&mut git);
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(
        output.status.success() && !said.contains("Skipped"),
        "{patch} does not apply: delete the guard and create the patch again with `git diff`\n{said}"
    );
}

fn cargo() -> std::ffi::OsString {
    std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into())
}

/// Returns the text after `label` in a report.
fn line<'a>(report: &'a str, label: &str) -> &'a str {
    let line = report.lines().find_map(|line| line.trim_start().strip_prefix(label));
    line.unwrap_or_else(|| panic!("no line `{label}` in\n{report}")).trim()
}

/// Returns the trace hash in a report.
fn trace(report: &str) -> &str {
    let sound = line(report, "SOUND");
    let hash = sound.split_once("trace ").and_then(|(_, rest)| rest.split_whitespace().next());
    hash.unwrap_or_else(|| panic!("no trace hash in `{sound}`"))
}

/// Runs a command line of the form `NAME=value cargo test …`.
fn replay(line: &str, tree: &Path) -> Output {
    let mut words = line.split_whitespace();
    let (name, token) = words.next().and_then(|w| w.split_once('=')).expect("it begins with the token");
    assert_eq!((name, words.next()), ("TUMULT_REPLAY", Some("cargo")), "{line}");
    run(built::command(cargo(), tree).env(name, token).args(words))
}

#[test]
#[cfg_attr(not(feature = "slow"), ignore = "takes a minute")]
fn prevent_test_without_its_guard_fails_and_replays() {
    let tree = built::folder().join("tree");
    fs::create_dir_all(&tree).expect("the target folder can be written");
    copy(&tree);
    apply(PATCH, &tree);

    let output = run(built::command(cargo(), &tree).args(["test", "-p", "tumult-failure-modes", "--lib", TEST]));
    let report = stdout(&output);
    assert!(!output.status.success(), "{TEST} passes without the guard:\n{report}");
    assert!(
        report.contains("test result: FAILED. 0 passed; 1 failed"),
        "{report}\n{}",
        String::from_utf8_lossy(&output.stderr)
    );
    assert!(line(&report, "FOUND").contains("of 64"), "{report}");
    let what = line(&report, "WHAT");
    assert!(what.starts_with("INV_001 "), "{what}");

    let output = replay(line(&report, "REPLAY"), &tree);
    let replayed = stdout(&output);
    assert!(!output.status.success(), "the replay passes:\n{replayed}");
    assert_eq!(line(&replayed, "WHAT"), what);
    assert_eq!(trace(&replayed), trace(&report));
    assert_eq!(line(&replayed, "REPLAY"), line(&report, "REPLAY"));
}
