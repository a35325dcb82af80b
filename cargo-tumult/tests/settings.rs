//! Runs `replay` and `run` with the real cargo, under settings that change its output and that of the test harness.

use std::fs;
use std::path::Path;
use std::process::Command;

/// A token of the test `tests::linearizable` in the package `kv`.
const TOKEN: &str = "tm1:KgUwLjEuMBtrdjo6a3Y6OnRlc3RzOjpsaW5lYXJpemFibGU6H-1eAAAAAKqtjlA";

const MANIFEST: &str = "[package]\nname = \"kv\"\nversion = \"0.1.0\"\nedition = \"2024\"\n[workspace]\n";
const LIBRARY: &str = r#"mod tests {
    #[test]
    fn linearizable() {
        print!("output without a line break");
        assert!(std::env::var_os("DEFECT").is_none());
    }
}"#;

#[test]
fn verdicts_do_not_depend_on_the_form_of_the_output() {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("settings-{}", std::process::id()));
    fs::create_dir_all(folder.join("src")).unwrap();
    fs::write(folder.join("Cargo.toml"), MANIFEST).unwrap();
    let says = |arguments: &[&str], vars: &[(&str, &str)], code: i32, expected: &str| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_cargo-tumult"));
        command.arg("tumult").args(arguments).current_dir(&folder).env_remove("TUMULT_OUT");
        let output =
            command.env("CARGO_TARGET_DIR", folder.join("target")).envs(vars.iter().copied()).output().unwrap();
        let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        assert!(output.status.code() == Some(code) && text.contains(expected), "{arguments:?} {vars:?}: {text}");
        assert!(!text.contains("\"reason\""), "the messages of cargo are hidden: {text}");
    };
    let library = |text: &str| fs::write(folder.join("src/lib.rs"), text).unwrap();
    let (replay, run) = (["replay", TOKEN], ["run", "-p", "kv"]);
    let quiet = ("CARGO_TERM_QUIET", "true");

    library(LIBRARY);
    for setting in [quiet, ("RUST_TEST_NOCAPTURE", "1"), ("CARGO_TERM_VERBOSE", "true"), ("CARGO_TERM_COLOR", "always")]
    {
        let passing = [setting, ("RUST_TEST_THREADS", "1")];
        let failing = [passing[0], passing[1], ("DEFECT", "1")];
        says(&replay, &passing, 0, "tests::linearizable passes with seed");
        says(&replay, &failing, 1, "tests::linearizable fails with seed");
        says(&run, &passing, 0, "1 other test: all passed");
        says(&run, &failing, 1, "1 other test: 1 failed");
    }
    library(&LIBRARY.replace("#[test]", "#[test] #[ignore]"));
    says(&replay, &[("DEFECT", "1")], 1, "tests::linearizable fails with seed");
    library(&LIBRARY.replace("linearizable", "renamed"));
    says(&replay, &[quiet], 1, "the test `tests::linearizable` no longer exists");
    says(&["run", "-p", "kv", "linearizable"], &[quiet], 1, "nothing in kv has `linearizable` in its name");
    library("fn broken(");
    says(&replay, &[quiet], 1, "failed to build the test");
    says(&run, &[quiet], 1, "unclosed delimiter");
    fs::remove_dir_all(folder).unwrap();
}
