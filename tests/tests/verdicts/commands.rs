//! The subjects of sabotage that the command `tumult` runs. `cargo test` at the root builds that command.

use std::fs;
use std::path::Path;
use std::process::Command;

use crate::sabotage::Case;

pub(crate) const FILE: &str = "tumult run store.toml";
/// The shards print nothing, so each problem must reach the merged result.
pub(crate) const MERGE: &str = "for n in 1 2; do TUMULT_SHARD=$n/2 TUMULT_OUT=shards/$n tumult run store.toml >log 2>&1; done; \
                                tumult merge shards";
pub(crate) const PLAIN: &str = "tumult test --seeds 2 --allow $ALLOW";
pub(crate) const EXEC: &str = "tumult exec --seeds 2 --allow $ALLOW -- sh save.sh";
pub(crate) const CRASH: &str = "tumult crash --allow $ALLOW --check 'test ! -e out || test -s out' -- sh save.sh";

/// Runs one of these lines in a new folder with the files of a case. Returns whether it passed, and its output.
pub(crate) fn run(line: &str, case: Case) -> (bool, String) {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("sabotage");
    _ = fs::remove_dir_all(&folder);
    fs::create_dir_all(folder.join("tumult-regressions")).unwrap();
    for (kind, test) in [("experiment", "store"), ("ordinary-test__plain", "works")] {
        let test = case.choose("orphaned pin", "gone", test);
        fs::write(folder.join(format!("tumult-regressions/{kind}__{test}.txt")), "").unwrap();
    }
    for (name, text) in [
        ("store.toml", case.experiment_file()),
        ("store.pl", include_str!("store.pl").to_owned()),
        ("save.sh", case.script()),
        ("Cargo.toml", case.manifest()),
        ("lib.rs", case.plain_tests()),
    ] {
        fs::write(folder.join(name), text).unwrap();
    }
    // This test is `build/PACKAGE/HASH/out/NAME` in the folder of the commands.
    let commands = std::env::current_exe().unwrap().with_file_name("../../../..");
    let mut shell = Command::new("sh");
    for (name, _) in std::env::vars().filter(|(name, _)| name.starts_with("TUMULT_") || name == "CARGO_TARGET_DIR") {
        shell.env_remove(name);
    }
    shell.env("PATH", format!("{}:{}", commands.display(), std::env::var("PATH").unwrap())).env("ALLOW", case.allowed);
    shell.env("TUMULT_EXPLAIN", "off").env("TUMULT_STRICT", if case.is_strict { "1" } else { "0" });
    let output = shell.args(["-c", line]).current_dir(folder).output().unwrap();
    (output.status.success(), String::from_utf8([output.stderr, output.stdout].concat()).unwrap())
}

impl Case {
    fn choose(self, sabotage: &str, broken: &'static str, intact: &'static str) -> &'static str {
        if self.sabotage == sabotage { broken } else { intact }
    }

    fn experiment_file(self) -> String {
        let Self { sabotage, delay_ms, allowed, .. } = self;
        let upgrade = self.choose("no upgrade", "", "'at 3s upgrade db for 100ms', 'at 6s rollback db for 100ms'");
        let target = self.choose("wrong server", "spare", "db");
        let key = self.choose("unchecked", "1", "{n}");
        format!(
            "title = 'store'
            seeds = 2
            allow = ['{allowed}']
            faults = ['at {delay_ms}ms shutdown {target} grace 500ms for 1s', {upgrade}]
            phases = {{ warmup = '0s', baseline = '3s', during = '7s' }}
            [[machines]]
            name = 'db'
            command = ['perl', '/store.pl', 'old', '{sabotage}']
            upgrade = ['perl', '/store.pl', 'new', '{sabotage}']
            files = {{ '/store.pl' = 'store.pl' }}
            ready.port = 80
            [[machines]]
            name = 'spare'
            command = ['perl', '/store.pl', 'spare', '{sabotage}']
            files = {{ '/store.pl' = 'store.pl' }}
            ready.port = 80
            [[workload]]
            name = 'writer'
            every = '500ms'
            request.http = 'http://db/add/{{n}}'
            verify.http = 'http://db/get/{key}'"
        )
    }

    fn script(self) -> String {
        let steps = [
            &format!("seq {} >new", self.delay_ms),
            self.choose("misspelled command", "grpe -q 1 new", "grep -q 1 new"),
            self.choose("crashing child", "sh -c 'kill -SEGV $$'", "sh -c 'exit 1'"),
            self.choose("lost data", "", "sync new"),
            self.choose("empty suite", "echo 'Ran 0 tests in 0.0s'", "echo 'Ran 10 tests in 0.1s'"),
            self.choose("failed test", "echo not ok 1", "echo 'not ok 1 # SKIP'"),
            self.choose("missing script", "perl missing.pl", ""),
            self.choose("uncaught exception", "echo 'Exception in thread Thread-1:' >&2", ""),
            self.choose("other state", "mv new other", "mv new out"),
        ];
        steps.join("\n")
    }

    fn manifest(self) -> String {
        let filter = self.choose("misspelled filter", "wroks", "works");
        format!(
            "package = {{ name = 'plain', edition = '2024', metadata.tumult.test.overrides = [{{ filter = '{filter}' }}] }}
            lib.path = 'lib.rs'
            [workspace]"
        )
    }

    fn plain_tests(self) -> String {
        let (delay, holds) = (self.delay_ms, self.sabotage != "panicking task");
        let exit = self.choose("unchecked", "std::process::exit(0)", "");
        format!(
            "#![cfg(test)]
            use std::{{panic::catch_unwind, thread, time::Duration}};
            #[test] fn works() {{ thread::spawn(|| assert!({holds})); thread::sleep(Duration::from_millis({delay})); {exit} }}
            #[test] fn catches() {{ thread::spawn(|| catch_unwind(|| panic!()).is_err()).join().unwrap(); }}
            #[test] #[should_panic] fn refuses() {{ thread::spawn(|| panic!()).join().unwrap() }}"
        )
    }
}
