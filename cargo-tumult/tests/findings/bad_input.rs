//! Unreadable and oversized files get an ordinary error, and commands that run at once lose no entry.

use std::fs::File;

use serde_json::{Value, json};

use crate::{Project, RESULTS, SEARCH, ids, line};

const KNOWN: &str = "tumult-regressions/experiment__notes.findings.json";
const PINS: &str = "tumult-regressions/experiment__notes.txt";
const CONFLICT: &str = "<<<<<<< HEAD\n=======\n>>>>>>> other\n";
const SLEEPER: &str = "title = 'sleep'\nseeds = 1\nphases = { baseline = '1s', during = '2s' }\n\
                       test.command = 'sleep 2'\n[[machines]]\nname = 'web'\ncommand = 'sleep 1000'\n";
/// Limits the address space to 2 GB.
const LIMITED: &str = "ulimit -v 2000000; export TUMULT_JOBS=1;";

impl Project {
    /// Checks that a line ends with an error, and neither panics nor aborts.
    #[track_caller]
    fn refuses(&self, line: &str, status: i32, parts: &[&str]) {
        let text = self.run(&format!("export RUST_BACKTRACE=1; {line}"), status, parts);
        assert!(["panicked", "stack backtrace", "memory allocation"].iter().all(|sign| !text.contains(sign)));
    }

    /// Creates a sparse file of 300 MB.
    fn write_large(&self, path: &str) {
        self.write(path, "");
        File::create(self.0.path().join(path)).unwrap().set_len(300_000_000).unwrap();
    }
}

#[test]
fn merge_conflict_is_named_and_its_file_is_not_overwritten() {
    let project = Project::new();
    let found = project.run(SEARCH, 1, &[]);
    let [lost, partial] = ids(&found)[..] else { panic!("expected two findings") };
    let accept = format!("tumult accept {partial} --reason 'clients retry'");
    let keep = format!("tumult new FM_001 lost --from {lost}");
    project.run(&format!("{accept}; {keep}"), 0, &[]);

    let (pin, mode) = (format!("tumult pin {lost}"), "tumult run fm_001_lost.toml");
    let keep_another = format!("tumult new FM_002 partial --from {partial}");
    project.write(PINS, "");
    for (file, commands) in [
        (KNOWN, &[SEARCH, &accept, &keep_another, mode][..]),
        (PINS, &[SEARCH, &pin]),
        ("fm_001_lost.toml", &[SEARCH, &keep_another, mode]),
    ] {
        let clean = project.read(file);
        let conflicted = format!("{CONFLICT}{clean}");
        project.write(file, &conflicted);
        for command in commands {
            project.refuses(command, 1, &[file, "unresolved merge conflict; resolve it"]);
        }
        assert_eq!(project.read(file), conflicted);
        project.write(file, &format!("\u{feff}{}", clean.replace('\n', "\r\n")));
    }
    project.run(SEARCH, 0, &["kept as FM_001", "accepted (clients retry)"]);

    let handles = format!("{RESULTS}/handles.json");
    project.write(&handles, "[{");
    project.refuses(&accept, 1, &[&handles, "remove the file"]);
    project.run(&format!("{SEARCH}; {accept}"), 0, &["renaming the file"]);
    assert_eq!(project.read(&format!("{handles}.unreadable")), "[{");
}

#[test]
fn commands_at_once_keep_all_entries() {
    const COUNT: usize = 16;
    let project = Project::new();
    let found = project.run(SEARCH, 1, &[]);
    let file = format!("{RESULTS}/handles.json");
    let handles: Vec<Value> = serde_json::from_str(&project.read(&file)).unwrap();
    let copies = (0..COUNT).map(|number| {
        let mut handle = handles[0].clone();
        handle["finding"]["id"] = format!("{number:08}").into();
        handle["finding"]["key"]["defect"]["data"] = format!("table {number}").into();
        handle
    });
    project.write(&file, &json!(copies.chain(handles.clone()).collect::<Vec<_>>()).to_string());

    let accepts = (0..COUNT).map(|number| format!("tumult accept {number:08} --reason known &"));
    let pins = ids(&found).into_iter().map(|id| format!("tumult pin {id} &"));
    let keep = format!("{} & wait", line(&found, " KEEP"));
    project.run(&accepts.chain(pins).chain([keep]).collect::<Vec<_>>().join(" "), 0, &[]);
    let known: Value = serde_json::from_str(&project.read(KNOWN)).unwrap();
    assert_eq!(known["findings"].as_array().unwrap().len(), COUNT + 1);
    assert_eq!(project.read(PINS).matches("\ntm1:").count(), 2);
    assert!(!project.run("ls -A tumult-regressions", 0, &[]).contains(".lock"));
}

#[test]
fn large_and_endless_files_are_refused_in_each_role() {
    let project = Project::new();
    project.write("sql.toml", "title = 'sql'\nsearch = 'auto'\ntest.command = 'true'\n[[servers]]\nname = 'db'\nkind = 'postgres'\nmigrations = 'db'");
    for (file, command, status, limit) in [
        ("large.toml", "tumult run large.toml", 1, "4 MiB"),
        ("db/1_a.sql", "tumult run sql.toml", 1, "64 MiB"),
        (PINS, SEARCH, 1, "64 MiB"),
        (KNOWN, SEARCH, 1, "16 MiB"),
        ("history.edn", "tumult check history.edn --model register", 2, "256 MiB"),
        (&format!("{RESULTS}/handles.json"), "tumult replay 0123abcd", 1, "256 MiB"),
        (&format!("{RESULTS}/runs/1/journal.json"), "tumult report", 0, "256 MiB"),
        ("target/tumult/kv/puts/summary.json", "tumult merge target/tumult", 1, "256 MiB"),
    ] {
        let (name, command) = (file.rsplit('/').next().unwrap(), format!("{LIMITED} {command}"));
        project.write_large(file);
        project.refuses(&command, status, &[name, &format!("larger than {limit}; ")]);
        let cause = if name == "history.edn" { "larger than" } else { "not a regular file" };
        project.refuses(&format!("ln -sf /dev/zero {file}; {command}"), status, &[name, cause]);
        project.run(&format!("rm {file}"), 0, &[]);
    }
}

#[test]
fn deep_nesting_is_refused() {
    let project = Project::new();
    let brackets = "[".repeat(200_000);
    for (file, text, command, status) in [
        ("deep.toml", format!("title = {brackets}"), "tumult run deep.toml", 1),
        (KNOWN, format!("{{\"findings\": {brackets}"), SEARCH, 1),
        ("history.edn", format!("{{:value {brackets}"), "tumult check history.edn --model register", 2),
        ("history.json", format!("{{\"value\": {brackets}"), "tumult check history.json --model register", 2),
    ] {
        project.write(file, &text);
        project.refuses(command, status, &[file]);
    }
}

#[test]
fn large_file_of_a_machine_is_copied_if_memory_suffices() {
    let project = Project::new();
    project.write_large("data");
    project.write("sleep.toml", &format!("{SLEEPER}files = {{ '/data' = 'data' }}"));
    let run = format!("{LIMITED} tumult run sleep.toml");
    project.run(&run, 0, &["all passed"]);
    let text = project.run(&format!("truncate -s 1G data; {run}"), 1, &["needs 3072 MiB of memory", "`read_only`"]);
    assert!(!text.contains("memory allocation"));
    project.refuses(&format!("truncate -s 3G data; {run}"), 1, &["sleep.toml:8", "larger than 2048 MiB"]);
    project.refuses(&format!("ln -sf /dev/zero data; {run}"), 1, &["sleep.toml:8", "not a regular file"]);
}

#[test]
fn many_faults_run_up_to_their_limit() {
    let project = Project::new();
    let write = |count: u32| {
        let faults: Vec<String> = (1..=count).map(|n| format!("'at {}us pause web for 5us'", 15 * n)).collect();
        project.write("sleep.toml", &format!("faults = [{}]\n{SLEEPER}", faults.join(",")));
    };
    write(50_000);
    project.run(&format!("{LIMITED} tumult run sleep.toml >log 2>&1; tail log"), 0, &["all passed"]);
    write(100_001);
    project.refuses(&format!("{LIMITED} tumult run sleep.toml"), 1, &["100001 faults: expected at most 100000"]);
}
