//! Runs the command as people type it, with a stand-in for cargo: a script that prints the answers of cargo and of the
//! test harness.
#![cfg(unix)]

#[path = "common/script.rs"]
mod script;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// A token of the test `tests::linearizable` in the package `kv`.
const TOKEN: &str = "tm1:KgUwLjEuMBtrdjo6a3Y6OnRlc3RzOjpsaW5lYXJpemFibGU6H-1eAAAAAKqtjlA";

/// The script. `cargo test` notes its arguments and prints the text in `harness`, or the list of its tests. If the script
/// `tests` exists, it stands for them.
const CARGO: &str = r#"#!/bin/sh
here=$(dirname "$0")
case "$1" in
  locate-project) echo "$here/Cargo.toml" ;;
  metadata) cat "$here/metadata.json" ;;
  test)
    case "$*" in *--list) sed -n 's/^test \([^ ]*\) .*/\1: test/p' "$here/harness"; exit ;; esac
    echo '{"reason":"build-finished","success":true}'
    shift 2
    echo "$@" >> "$here/asked"
    echo "$TUMULT_REPLAY" >> "$here/replayed"
    if [ -n "$TUMULT_TRACE" ]; then printf '0.001s  a starts\n0.002s  a exits\n' > "$TUMULT_TRACE"; fi
    cat "$here/harness"
    if [ -f "$here/tests" ]; then sh "$here/tests"; fi ;;
esac
"#;

/// A folder with the stand-in for cargo and a package with one failure mode, deleted when this value is dropped.
struct Folder(PathBuf);

impl Folder {
    fn new(name: &str, tests: &str) -> Self {
        let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("commands-{name}-{}", std::process::id()));
        let _ = fs::remove_dir_all(&path);
        fs::create_dir_all(path.join("src")).unwrap();
        let metadata = format!(
            r#"{{ "packages": [{{ "id": "kv#1", "name": "kv", "version": "1.0.0", "manifest_path": "{0}/Cargo.toml",
                "dependencies": [{{ "name": "tumult-sim", "kind": "dev", "req": "*", "optional": false,
                    "uses_default_features": true, "features": [] }}],
                "features": {{}}, "targets": [{{ "name": "kv", "kind": ["lib"], "src_path": "{0}/src/lib.rs" }}] }}],
                "workspace_members": ["kv#1"], "workspace_default_members": ["kv#1"], "workspace_root": "{0}",
                "target_directory": "{0}/target", "version": 1 }}"#,
            path.display()
        );
        let count = tests.lines().count();
        let harness = format!(
            "     Running unittests src/lib.rs (target/debug/build/kv/0/out/kv-0)\n\nrunning {count} tests\n{tests}\n"
        );
        let mode = "#[failure_mode(id = \"FM_001\", seeds = 1)]\nfn double_add(x: &mut Experiment<'_>) {}\n";
        for (file, text) in [("metadata.json", &*metadata), ("harness", &harness), ("src/lib.rs", mode)] {
            fs::write(path.join(file), text).unwrap();
        }
        script::write(&path.join("cargo"), CARGO);
        Self(path)
    }

    fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_cargo-tumult"));
        for (name, _) in std::env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("TUMULT_")) {
            command.env_remove(name);
        }
        command.arg("tumult").args(arguments).current_dir(&self.0).env("CARGO", self.0.join("cargo"));
        command
    }

    /// Returns the exit code, the standard output and the standard error.
    fn run(&self, arguments: &[&str]) -> (Option<i32>, String, String) {
        let output = self.command(arguments).output().unwrap();
        let text = |bytes: Vec<u8>| String::from_utf8(bytes).unwrap();
        (output.status.code(), text(output.stdout), text(output.stderr))
    }

    fn read(&self, file: &str) -> String {
        fs::read_to_string(self.0.join(file)).unwrap()
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}

#[test]
fn unknown_name_is_an_error_and_no_success() {
    let folder = Folder::new("unknown", "");
    let (code, out, err) = folder.run(&["run", "FM_002"]);
    assert_eq!((code, &*out), (Some(1), ""), "{err}");
    assert!(
        err.ends_with("nothing in kv has `FM_002` in its name; the failure modes are FM_001 double add\n"),
        "{err}"
    );
}

#[test]
fn failure_mode_is_found_by_the_name_in_the_table() {
    let folder = Folder::new("named", "test fm_001::repro ... ok\n");
    for name in ["double add", "FM_001 double add"] {
        let (code, out, err) = folder.run(&["run", name, "--features", "slow"]);
        assert_eq!(code, Some(0), "{err}");
        assert!(out.contains("1 other test: all passed"), "{out}");
    }
    let asked = folder.read("asked");
    assert!(asked.lines().all(|line| line.contains("--features slow") && line.ends_with(" fm_001::")), "{asked}");
}

/// Returns a script for a test that writes `file` without a run, and fails.
fn fails_with(file: &str) -> String {
    let summary = r#"{ "version": 1, "kind": "test", "package": "kv", "test": "tests::linearizable", "name": "linearizable",
        "status": "failed", "seeds": 0, "failures": 0, "violated": {}, "virtual_ns": 0, "wall_ms": 0, "tumult": "0.1.0" }"#;
    format!(
        "cd \"$TUMULT_OUT\"; mkdir -p kv/tests-linearizable; echo '{summary}' > kv/tests-linearizable/{file}; exit 101"
    )
}

#[test]
fn run_names_the_test_that_did_not_finish() {
    let folder = Folder::new("unfinished", "");
    fs::write(folder.0.join("tests"), fails_with("started-kv.json")).unwrap();
    let (code, out, err) = folder.run(&["run"]);
    assert!(code == Some(1) && out.contains("FAILED  tests::linearizable (kv) did not finish"), "{out} {err}");
    assert!(out.contains("1 simulation test: 1 did not finish in"), "{out}");
}

#[test]
fn replay_has_no_verdict_if_the_test_fails_before_its_run() {
    let folder = Folder::new("outside", "test tests::linearizable ... FAILED\n");
    fs::write(folder.0.join("tests"), fails_with("summary.json")).unwrap();
    let (code, out, err) = folder.run(&["replay", TOKEN]);
    assert!(code == Some(1) && out.is_empty() && err.contains("failed outside its run"), "{out} {err}");
    fs::write(folder.0.join("tests"), fails_with("started-kv.json")).unwrap();
    let (code, out, err) = folder.run(&["replay", TOKEN]);
    assert!(code == Some(1) && out.contains("fails with seed"), "the run ends the process: {out} {err}");
}

#[test]
fn trace_goes_to_standard_output_alone() {
    let folder = Folder::new("trace", "test tests::linearizable ... ok\n");
    let (code, out, err) = folder.run(&["replay", "--trace", TOKEN]);
    assert_eq!((code, &*out), (Some(0), "0.001s  a starts\n0.002s  a exits\n"), "{err}");
    assert!(err.contains("tests::linearizable passes with seed 0x5eed1f3a"), "{err}");
    assert_eq!(fs::read_dir(folder.0.join("target/tumult")).unwrap().count(), 0, "the temporary file is deleted");
}

#[test]
fn token_is_accepted_as_people_copy_it() {
    let folder = Folder::new("copied", "test tests::linearizable ... ok\n");
    let (start, end) = TOKEN.split_at(30);
    let broken = format!("{start}\n  {end}");
    let line =
        format!(" REPLAY  TUMULT_REPLAY={TOKEN} cargo test -p kv --features slow -- --exact tests::linearizable");
    let words: Vec<&str> = line.split_whitespace().collect();
    for arguments in [&[TOKEN][..], &[&*format!(" {TOKEN} ")], &[&*broken], &[start, end], &[&*line], &words] {
        let (code, out, err) = folder.run(&[&["replay"], arguments].concat());
        assert_eq!(
            (code, &*out),
            (Some(0), "tests::linearizable passes with seed 0x5eed1f3a\n"),
            "{arguments:?} {err}"
        );
    }
    assert!(folder.read("replayed").lines().all(|line| line == TOKEN));
    assert!(folder.read("asked").lines().last().unwrap().starts_with("--features slow -p kv --lib"));
}

#[test]
fn new_rejects_a_test_that_a_macro_wrote_before_any_build() {
    let folder = Folder::new("macro", "");
    let tests = "macro_rules! tests { ($name:ident) => { #[tumult_sim::test] fn $name(sim: &mut Sim) {} } }\n\
                 mod tests { tests!(linearizable); }\n";
    fs::write(folder.0.join("src/lib.rs"), tests).unwrap();
    let (code, _, err) = folder.run(&["new", "FM_002", "stale read", "--from", TOKEN]);
    assert!(code == Some(1) && err.contains("a macro has written this test"), "{err}");
    assert!(!folder.0.join("asked").exists());
}

#[test]
fn closed_pipes_and_full_disks_cause_no_panic() {
    let folder = Folder::new("pipe", "test fm_001::repro ... ok\n");
    let history = "{\"process\":0,\"type\":\"invoke\",\"f\":\"read\",\"value\":null}\n{\"process\":0,\"type\":\"ok\",\"f\":\"read\",\"value\":null}\n";
    fs::write(folder.0.join("history.jsonl"), history).unwrap();
    // `pin` then says that the run is pinned already.
    fs::create_dir(folder.0.join("tumult-regressions")).unwrap();
    fs::write(folder.0.join("tumult-regressions/kv__tests__linearizable.txt"), TOKEN).unwrap();
    for arguments in [
        &["run"][..],
        &["replay", TOKEN],
        &["replay", "--trace", TOKEN],
        &["pin", TOKEN],
        &["check", "--model", "register", "history.jsonl"],
        &["new", "FM_002", "lost wake-up"],
    ] {
        let run = |out: Stdio| {
            let child = folder.command(arguments).stdout(out).stderr(Stdio::piped()).spawn().unwrap();
            let output = child.wait_with_output().unwrap();
            let _ = fs::remove_dir_all(folder.0.join("src/fm_002_lost_wake_up"));
            fs::write(folder.0.join("src/lib.rs"), "#[failure_mode(id = \"FM_001\")]\nfn double_add(").unwrap();
            (output.status.code(), String::from_utf8_lossy(&output.stderr).into_owned())
        };
        let (reader, writer) = std::io::pipe().unwrap();
        drop(reader);
        let (code, said) = run(writer.into());
        assert!(code == Some(0) && !said.contains("panicked"), "{arguments:?}: {code:?} {said}");
        let (code, said) = run(fs::OpenOptions::new().write(true).open("/dev/full").unwrap().into());
        let expected = "error: failed to write to standard output: No space left on device";
        // The status 1 of `check` means that a history is wrong.
        let status = if arguments[0] == "check" { 2 } else { 1 };
        assert!(code == Some(status) && said.contains(expected), "{arguments:?}: {code:?} {said}");
    }
}

#[test]
fn report_leaves_out_deleted_tests() {
    let folder = Folder::new("deleted", "");
    let summary = |test: &str, status: &str| {
        let path = folder.0.join("target/tumult/kv").join(test).join("summary.json");
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        let text = format!(
            r#"{{ "version": 1, "kind": "test", "package": "kv", "test": "{test}", "name": "{test}", "id": null, "title": null,
                "status": "{status}", "seeds": 3, "failures": 0, "violated": {{}}, "met": null, "virtual_ns": 1, "wall_ms": 1,
                "score": null, "token": null, "tumult": "0.1.0" }}"#
        );
        fs::write(path, text).unwrap();
    };
    summary("survives", "passed");
    summary("shared::elsewhere", "passed");
    summary("deleted", "failed");
    fs::write(folder.0.join("target/CACHEDIR.TAG"), "").unwrap();
    let library = "#[path = \"../other/shared.rs\"]\nmod shared;\n#[tumult_sim::test]\nfn survives(sim: &mut Sim) {}\n";
    fs::write(folder.0.join("src/lib.rs"), library).unwrap();
    // The file of another package, which this one contains as a module.
    fs::create_dir(folder.0.join("other")).unwrap();
    fs::write(folder.0.join("other/Cargo.toml"), "").unwrap();
    fs::write(folder.0.join("other/shared.rs"), "#[tumult_sim::test]\nfn elsewhere(sim: &mut Sim) {}\n").unwrap();
    let (code, out, err) = folder.run(&["report"]);
    assert!(code == Some(0) && err.contains("left out kv deleted: the source code no longer contains"), "{err}");
    let page = fs::read_to_string(out.trim()).unwrap();
    assert!(
        page.contains("All 2 tests passed") && page.contains("shared::elsewhere") && !page.contains("deleted"),
        "{page}"
    );
}

/// Stands for two tests with 100 seeds, of which `growing` still reaches new places. `$BROKEN` fails with further seeds.
const TWO_TESTS: &str = r#"
last=$(tail -n 1 asked)
for test in early:1 growing:99; do
  name=${test%:*}; status=passed
  case "$last" in
    *"--exact $name") echo "$name $TUMULT_SEARCH $TUMULT_TIME" >> searched; [ "$BROKEN" = $name ] && status=failed ;;
    *--exact*) continue ;;
  esac
  mkdir -p "$TUMULT_OUT/kv/$name"
  echo '{ "version": 1, "kind": "test", "package": "kv", "test": "'$name'", "name": "'$name'", "status": "'$status'",
    "seeds": 100, "failures": 0, "violated": {}, "virtual_ns": 0, "wall_ms": 5, "tumult": "0.1.0",
    "progress": { "last_new_seed": '${test#*:}', "can_be_guided": true } }' > "$TUMULT_OUT/kv/$name/summary.json"
  [ $status = passed ] || exit 101
done"#;

#[test]
fn budget_is_divided_by_new_places_and_recent_failures() {
    let folder = Folder::new("budget", "test early ... ok\ntest growing ... ok\n");
    fs::write(folder.0.join("tests"), TWO_TESTS).unwrap();
    // The tests end at once, so each one's share is of the whole remaining time.
    let hours = |broken: &str| {
        let status = folder.command(&["run", "--total-time", "40h"]).env("BROKEN", broken).output().unwrap().status;
        let in_hours = |line: &str| {
            let (test, ms) = line.trim_end_matches("ms").split_once(" guided ").unwrap();
            format!("{test} {:.0}", ms.parse::<f64>().unwrap() / 3.6e6)
        };
        let searched: Vec<String> = folder.read("searched").lines().map(in_hours).collect();
        fs::remove_file(folder.0.join("searched")).unwrap();
        (status.success(), searched.join(", "))
    };
    assert_eq!(hours(""), (true, "early 4, growing 8, early 10, growing 40".into()));
    assert_eq!(hours("early"), (false, "early 4, growing 8, growing 40".into()));
    assert_eq!(hours(""), (true, "early 4, growing 8, early 20, growing 40".into()));
}
