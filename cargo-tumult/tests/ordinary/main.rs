//! Runs `cargo tumult test` and `exec` in a package that knows nothing of tumult, whose tests are in `suite/lib.rs`.

#![cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]

mod crash;
mod deployments;
mod endings;
mod file_tests;
mod instrumented;
mod kinds;
mod lookup;
mod migrations;
mod noticed_retries;
mod options;
mod planted_secrets;
mod programs;
mod races;
mod requests;
mod retries;
mod secrets;
mod servers;
mod starts;
mod stress;
mod tokens;
mod under_faults;
mod verdicts;
mod warnings;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

const COMMAND: &str = env!("CARGO_BIN_EXE_cargo-tumult");
const FLAKY: &str = "shop::planted::orders_arrive_in_order";

/// The folder of the package, whose name has a space.
static PACKAGE: LazyLock<PathBuf> = LazyLock::new(|| {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("ordinary shop");
    let _ = fs::remove_dir_all(&folder);
    let manifest = "[package]\nname = 'shop'\nedition = '2024'\n[workspace]\nmembers = ['macros']\n[features]\nmore = []\n\
                    [[test]]\nname = 'bare'\nharness = false\n[[test]]\nname = 'custom'\nharness = false\n";
    for (path, text) in [
        ("Cargo.toml", manifest),
        (".cargo/config.toml", "[env]\nFROM_CONFIG = 'yes'\n"),
        ("src/lib.rs", include_str!("suite/lib.rs")),
        ("macros/Cargo.toml", "[package]\nname = 'macros'\nedition = '2024'\n[lib]\nproc-macro = true\n"),
        ("macros/src/lib.rs", "#[test] fn needs_the_libraries_of_the_compiler() {}"),
        ("tests/bare.rs", "fn main() {}"),
        ("tests/counters.rs", include_str!("suite/counters.rs")),
        ("tests/custom.rs", include_str!("suite/custom.rs")),
        ("tests/outcomes.rs", include_str!("suite/outcomes.rs")),
        ("tests/daemon.rs", include_str!("suite/daemon.rs")),
        ("tests/signals.rs", include_str!("suite/signals.rs")),
        ("kinds/Cargo.toml", "[package]\nname = 'kinds'\nedition = '2024'\n[workspace]\n"),
        ("kinds/tests/kinds.rs", kinds::SOURCE),
        ("cache/Cargo.toml", servers::MANIFEST),
        ("cache/tests/cache.rs", include_str!("suite/cache.rs")),
        ("visits/Cargo.toml", races::MANIFEST),
        ("visits/tests/visits.rs", include_str!("suite/visits.rs")),
        ("api/Cargo.toml", deployments::MANIFEST),
        ("api/stack.toml", deployments::STACK),
        ("api/tests/api.rs", include_str!("suite/api.rs")),
        ("early/Cargo.toml", "[package]\nname = 'early'\nedition = '2024'\n[workspace]\n"),
        ("early/tests/early.rs", include_str!("suite/early.rs")),
        ("early/early.c", include_str!("suite/early.c")),
        ("tests/other.rs", "mod planted { #[test] fn is_broken() {} }"),
    ] {
        fs::create_dir_all(folder.join(path).parent().unwrap()).unwrap();
        fs::write(folder.join(path), text).unwrap();
    }
    folder
});

/// A user of the package, with its own results and pinned runs.
struct User(PathBuf);

/// The result of a command.
struct Ran {
    code: i32,
    stdout: String,
    /// Both streams, with single spaces.
    text: String,
}

impl User {
    fn new(name: &str) -> Self {
        Self(PACKAGE.join("target/users").join(name))
    }

    /// Returns a shell that runs a line. `$OWN` is the folder of this user.
    fn shell(&self, line: &str) -> Command {
        let commands = Path::new(COMMAND).parent().unwrap();
        let mut shell = Command::new("sh");
        let is_inherited =
            |name: &str| name.starts_with("TUMULT_") || name.starts_with("CARGO_") && name.ends_with("_DIR");
        for (name, _) in std::env::vars().filter(|(name, _)| is_inherited(name)) {
            shell.env_remove(name);
        }
        // In this repository, `cargo tumult` is an alias that builds the command.
        shell.args(["-c", &line.replace("cargo tumult", "cargo-tumult")]).current_dir(&*PACKAGE);
        shell.env("PATH", format!("{}:{}", commands.display(), std::env::var("PATH").unwrap()));
        shell.env("TUMULT_OUT", self.0.join("out")).env("TUMULT_REGRESSIONS", self.0.join("pinned"));
        shell.env("TUMULT_EXPLAIN", "off").env("TUMULT_PROGRESS", "off").env("FROM_SHELL", "1").env("OWN", &self.0);
        shell.env("XDG_STATE_HOME", self.0.join("state")).env("TUMULT_CACHE", env!("TUMULT_CACHE"));
        shell
    }

    fn run(&self, line: &str) -> Ran {
        let output = self.shell(line).output().unwrap();
        let [stdout, stderr] = [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
        let dense = |line: &str| line.split_whitespace().collect::<Vec<_>>().join(" ") + "\n";
        Ran {
            code: output.status.code().unwrap(),
            text: stderr.lines().chain(stdout.lines()).map(dense).collect(),
            stdout,
        }
    }

    fn read(&self, path: &str) -> String {
        fs::read_to_string(self.0.join(path)).unwrap()
    }
}

impl Ran {
    #[track_caller]
    fn has(&self, code: i32, parts: &[&str]) -> &Self {
        assert_eq!(self.code, code, "{}", self.text);
        for part in parts {
            assert!(self.text.contains(part), "`{part}` is not in\n{}", self.text);
        }
        self
    }

    /// Returns the rest of the first line with this label.
    #[track_caller]
    fn line(&self, label: &str) -> &str {
        self.text.lines().find_map(|line| line.strip_prefix(label)).expect(&self.text).trim()
    }

    /// Returns the command of the line PIN.
    fn pin(&self) -> &str {
        self.line("PIN ")
    }
}

#[test]
fn sound_tests_pass_and_change_no_real_file() {
    let user = User::new("sound");
    user.run("cargo tumult test sound main --seeds 3")
        .has(0, &["4 tests with 12 seeds: 4 passed", "bare::main: passed"]);
    assert!(!PACKAGE.join("written").exists());
    assert!(user.read("out/junit.xml").contains(r#"<testsuites name="tumult" tests="5" failures="0""#));
    user.run("cargo tumult test --lib --ignored --env FROM_SHELL --time 1h --seeds 2").has(0, &["2 seeds: 1 passed"]);
    user.run("FROM_CONFIG=yes cargo tumult test --lib uses_the --seeds 1").has(0, &["1 passed"]);
    user.run("cd macros && cargo tumult test --seeds 1").has(0, &["1 test with 1 seed: 1 passed"]);
    user.run("cargo tumult test --lib --exact sound::sleeps --time 1ms").has(0, &["1 passed"]);
}

#[test]
fn threads_that_catch_many_signals_go_on() {
    User::new("signals").run("cargo tumult test --test signals --seeds 5").has(0, &["1 passed"]);
}

#[test]
fn options_of_cargo_and_nextest_select_tests() {
    let user = User::new("selects");
    for (options, names) in [
        ("is_broken", "shop::planted::is_broken other::planted::is_broken"),
        ("--test other", "other::planted::is_broken"),
        ("-p shop --lib -- --exact is_broken sound::sleeps", "shop::sound::sleeps"),
        ("--lib --skip planted --skip sound::s --skip uses", "shop::sound::panics_as_expected"),
        ("--workspace -- --ignored", "shop::sound::is_ignored"),
        ("--run-ignored all is_ignored sleeps", "shop::sound::is_ignored shop::sound::sleeps"),
        ("--lib -F more forever", "shop::planted::waits_forever_at_times"),
    ] {
        let ran = user.run(&format!("cargo tumult test --list {options}"));
        let listed: Vec<&str> = ran.has(0, &[]).stdout.lines().map(|line| &line["shop ".len()..]).collect();
        assert_eq!(listed.join(" "), names, "{options}");
    }
}

#[test]
fn each_kind_of_problem_is_classified() {
    let user = User::new("classes");
    user.run("cargo tumult test planted").has(
        1,
        &[
            &format!("\nflaky {FLAKY} "),
            " of 20 seeds (",
            "\nalways failing shop::planted::is_broken src/lib.rs:",
            ": assertion `left == right` failed: broken everywhere",
            "NATIVE one run outside the simulation fails too",
            "\nfailing only in the simulation shop::planted::needs_the_shell",
            "\nnot supported shop::planted::needs_a_missing_call the system call `remap_file_pages`",
            "\nnot supported shop::planted::needs_a_refused_flag urgent data (MSG_OOB)",
            ": 1 flaky, 1 always failing, 1 failing only in the simulation, 1 failing with slow threads, 2 not supported, 1 passed in ",
        ],
    );
    let junit = user.read("out/junit.xml");
    assert!(junit.contains(r#"tests="8" failures="3""#) && junit.matches("<skipped ").count() == 2, "{junit}");
    user.run("cargo tumult report").has(0, &[]);
    assert!(user.read("out/report.html").contains(">flaky<"));

    user.run("cargo tumult test missing_call sleeps --seeds 1").has(0, &["1 not supported, 1 passed"]);
    user.run("cargo tumult test missing_call").has(1, &["failed to simulate any test"]);
    let first = user.run("cargo tumult test --lib needs_the_shell sleeps --seeds 1 -j 1 --fail-fast --no-native");
    first.has(1, &["1 always failing, 1 not run", "(not run outside the simulation)"]);
}

#[test]
fn flaky_test_is_explained_replayed_and_pinned() {
    let user = User::new("flaky");
    let found = user.run("TUMULT_EXPLAIN=5s cargo tumult test orders");
    found.has(1, &["WHAT panicked: assertion `left == right` failed\nleft: Ok(1)\nright: Ok(0) src/lib.rs:", "\nWHY "]);
    for _ in 0..3 {
        let replayed = user.run(&format!("OTHER_SHELL=1 {}", found.line("REPLAY ")));
        replayed.has(1, &[&format!("{FLAKY} fails with seed"), found.line("SOUND ").split_once(", trace").unwrap().1]);
    }
    let token = found.line("REPLAY ").split(' ').nth(3).unwrap();
    user.run(&format!("cargo tumult replay {token} --trace")).has(1, &["prints to stderr"]);
    user.run(&format!("cargo tumult replay {token} --exec true")).has(1, &["remove `--exec`"]);
    user.run(found.pin()).has(0, &["pinned in "]);
    user.run("cargo tumult test orders").has(1, &[", pinned in ", "1 test with 1 seed: 1 failing in a repeated run"]);
}

#[test]
fn fault_is_named_and_its_pinned_run_needs_no_option() {
    let user = User::new("faults");
    user.run("cargo tumult test hopes --no-vary slow-threads").has(0, &["1 passed"]);
    let found = user.run("TUMULT_EXPLAIN=10s cargo tumult test hopes --faults all");
    let why = found.has(1, &["the worker is late"]).text.split_once("\nWHY ").unwrap().1.split("\nHOW").next().unwrap();
    assert!(why.contains("slow-threads") && !why.contains("disk") && !why.contains("no fault"), "{}", found.text);
    user.run(found.pin()).has(0, &["pinned in "]);
    user.run("cargo tumult test hopes").has(1, &[", pinned in ", "the worker is late"]);
}

#[test]
fn hang_is_flaky_and_replays_with_the_options_of_its_search() {
    let user = User::new("hang");
    let found = user.run("cargo tumult test --lib forever --features more --timeout 10s");
    found.has(1, &["1 flaky", "time limit: test has not finished at 10"]);
    let replay = found.line("REPLAY ");
    user.run(replay).has(1, &["time limit: test has not finished at 10"]);
    user.run(&replay.replace("--features more", "")).has(1, &["use the options from the REPLAY line"]);
}

#[test]
fn shares_of_the_seeds_are_merged() {
    let user = User::new("shares");
    let test = "cargo tumult test --lib orders sleeps missing_call --seeds 30";
    let whole = user.run(test);
    for share in 1..=2 {
        user.run(&format!("TUMULT_SHARD={share}/2 TUMULT_OUT=\"$OWN/machines/{share}\" {test}"));
    }
    let merged = user.run("cargo tumult merge \"$OWN/machines\" --output \"$OWN/merged\"");
    merged.has(1, &[whole.line("flaky "), "\nnot supported ", "on 2 machines: 1 failed"]);
    user.run(merged.line("REPLAY ")).has(1, &[&format!("{FLAKY} fails with seed")]);
    user.run("cargo tumult merge \"$OWN/machines/1\" --output \"$OWN/merged\"").has(1, &["MISSING shard 2 of 2"]);
}

#[test]
fn invalid_input_is_refused_with_a_fix() {
    let user = User::new("invalid");
    for (line, code, fix) in [
        ("cargo tumult test --faults slow", 2, "[possible values: slow-threads, "),
        ("cargo tumult test --seed five", 2, "expected a 64-bit number"),
        ("cargo tumult test --seed 1 --seeds 2", 2, "cannot be used with"),
        ("cargo tumult test --timeout 5", 2, "expected a duration with its unit"),
        ("cargo tumult test -- --ignored --include-ignored", 2, "cannot be used with"),
        ("cargo tumult test --env UNSET_NAME", 1, "`--env UNSET_NAME`: environment variable not found; write"),
        ("cargo tumult test --folder nowhere", 1, "`--folder nowhere`: No such file or directory"),
        ("cargo tumult test --target wasm32-wasip1", 1, "choose x86_64-unknown-linux-gnu or"),
        ("cargo tumult test --test missing", 1, "failed to build the tests"),
        ("cargo tumult test no_such_name", 1, "the filters select none"),
        ("TUMULT_SHARD=3/2 cargo tumult test sleeps", 1, "TUMULT_SHARD=`3/2`"),
        ("cd / && cargo tumult test", 1, "could not find `Cargo.toml`"),
        ("TUMULT_WATCHDOG=5s cargo tumult exec true", 1, "TUMULT_WATCHDOG=`5s`: expected two durations"),
        ("TUMULT_CRASH_STATES=4 cargo tumult exec true", 1, "TUMULT_CRASH_STATES asks for a search that `exec`"),
        ("TUMULT_SEARCH=guided cargo tumult test --lib sleeps", 1, "TUMULT_SEARCH asks for a search"),
        (r#"cd "$OWN"; printf '#!/bin/sh\r\n' >dos; chmod +x dos; cargo tumult exec ./dos"#, 1, "carriage return"),
        ("cargo tumult exec", 2, "<PROGRAM>"),
        ("cargo tumult exec -- no-such-program", 1, "cannot find the program `no-such-program` in PATH"),
    ] {
        user.run(line).has(code, &[fix]);
    }
}
