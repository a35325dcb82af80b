//! Each command works with each kind of run, or refuses it with the reason that `docs/debugging.md` states.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use super::{assert_in_order, output};

const LEDGER: &str = env!("CARGO_BIN_EXE_ledger");
const TOO_HIGH: &str = "assert!(balance < 50";
const EXPERIMENT: &str = "title = 'idle'\nseeds = 1\nphases = { warmup = '0s', baseline = '1s' }\n\
    machines = [{ name = 'db', command = ['sh', '-c', 'echo ready; sleep 99'] }]\nprobes = [{ name = 'ping', request.tcp = 'db:1' }]\n\
    hypotheses = [{ title = 'it listens', of = 'ping', min = 1 }]\n";

/// A kind of run.
struct Kind {
    name: &'static str,
    /// The line that finds its failure.
    search: String,
    has_executable: bool,
    /// A text that gdb shows only if it has stopped at the right place.
    place: &'static str,
}

impl Kind {
    fn folder(&self) -> PathBuf {
        Path::new(env!("CARGO_TARGET_TMPDIR")).join("kinds").join(self.name)
    }

    /// Runs a line, which must have this result and print this text. `$OWN` is the folder of the kind.
    #[track_caller]
    fn run(&self, line: &str, succeeds: bool, expected: &str) -> String {
        let mut shell = Command::new("sh");
        for (name, _) in std::env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("TUMULT_")) {
            shell.env_remove(name);
        }
        shell.args(["-c", &line.replace("cargo tumult", "\"$COMMAND\"")]).env("OWN", self.folder());
        shell.env("COMMAND", Path::new(LEDGER).with_file_name("cargo-tumult")).env("TUMULT_EXPLAIN", "off");
        shell.env("TUMULT_OUT", self.folder().join("out")).env("TUMULT_REGRESSIONS", self.folder().join("pinned"));
        let (has_succeeded, text) = output(&mut shell);
        let is_right = has_succeeded == succeeds && text.contains(expected) && !text.contains("this run differs");
        assert!(is_right, "{}: expected `{expected}` from `{line}`", self.name);
        text
    }

    fn read(&self, file: &str) -> String {
        String::from_utf8_lossy(&fs::read(self.folder().join(file)).unwrap()).into_owned()
    }

    fn cross(&self) {
        let _ = fs::remove_dir_all(self.folder());
        fs::create_dir_all(self.folder()).unwrap();
        for (file, text) in [
            ("idle.toml", EXPERIMENT),
            ("Cargo.toml", "[package]\nname = 'plain'\nedition = '2024'\n[lib]\npath = 'lib.rs'\n[workspace]\n"),
            ("lib.rs", "#[test] fn adds() { assert_eq!(1 + 1, 3); }"),
        ] {
            fs::write(self.folder().join(file), text).unwrap();
        }
        let report = self.run(&self.search, false, " REPLAY ");
        let trace = report.split_once(", trace ").unwrap().1.lines().next().unwrap();

        let merged = self.run(r#"cargo tumult merge "$OWN/out" --output "$OWN/merged""#, false, "1 failed");
        let run = merged.lines().find_map(|line| line.strip_prefix("REPLAY  cargo tumult replay ")).unwrap();
        let token = run.split(' ').next().unwrap();
        assert_in_order(&self.read("merged/junit.xml"), &["<failure ", token]);
        self.run("cargo tumult report", true, "report.html");
        assert_in_order(&self.read("out/report.html"), &["1 of 1 tests failed", token]);

        self.run(&format!(r#"cargo tumult replay {run} --pcap "$OWN/packets""#), false, trace);
        assert!(self.read("packets").starts_with("\n\r\r\n"), "{}", self.name);
        self.run(&format!("cargo tumult pin {run}"), true, "pinned in ");
        self.run(&self.search, false, ", pinned in ");

        let debug = format!("cargo tumult debug {run}");
        self.run(&format!("{debug} --gdb 'gdb -batch -nx'"), true, self.place);
        self.run(&format!(r#"{debug} --disk "$OWN/disk" && test -d "$OWN/disk""#), true, "wrote the disk of");
        let core = format!(r#"{debug} --core "$OWN/core" && test -s "$OWN/core""#);
        self.run(
            &core,
            self.has_executable,
            if self.has_executable { "stopped at" } else { "only an executable has a core file" },
        );
        fs::remove_dir_all(self.folder()).unwrap();
    }
}

#[test]
fn each_command_works_with_each_kind_of_run() {
    let this = std::env::current_exe().unwrap();
    let planted = |test: &str| format!("'{}' --ignored --exact planted::{test}", this.display());
    let kinds = [
        ("native", planted("task_panics"), false, "assert!(attempt < 3)"),
        ("program", planted("thread_panics"), false, TOO_HIGH),
        ("command", planted("executable_panics"), true, TOO_HIGH),
        ("attribute", planted("ordinary_test_panics"), false, TOO_HIGH),
        ("crash state", planted("file_is_torn"), true, "the crash of bank"),
        (
            "test",
            r#"cargo tumult test --seeds 1 --manifest-path "$OWN/Cargo.toml""#.to_owned(),
            true,
            "assert_eq!(1 + 1, 3)",
        ),
        ("exec", format!("cargo tumult exec --seeds 1 '{LEDGER}'"), true, TOO_HIGH),
        ("file", r#"cargo tumult run "$OWN/idle.toml""#.to_owned(), true, "the last action before the failure"),
    ];
    for (name, search, has_executable, place) in kinds {
        Kind { name, search, has_executable, place }.cross();
    }
}
