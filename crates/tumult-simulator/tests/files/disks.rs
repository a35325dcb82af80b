//! The model of a disk follows from the command line, the machine and the file, in this order.

use crate::{STORE, run};

/// Returns an experiment whose server syncs new files but not their folder, and does not start again without them.
fn experiment(top: &str, machine: &str) -> String {
    let script = "set -e; if [ -e begun ]; then cat a b c d e f g h; else touch begun; sync; \
                  touch a b c d e f g h; sync a b c d e f g h; fi; exec $0 20 forgets";
    format!(
        r#"title = "synced files"
        seeds = 2
        phases = {{ warmup = "0s", baseline = "2s", during = "2s" }}
        faults = ["at 0s power-loss db for 100ms"]
        hypotheses = [{{ title = "it answers", of = "load", min = 1, when = ["after"] }}]
        {top}
        [[machines]]
        name = "db"
        command = ["sh", "-c", {script:?}, {store:?}]
        read_only = [{store:?}]
        ready.port = 7000
        {machine}
        [[workload]]
        name = "load"
        request = {{ tcp = "db:7000", send = "SET {{n}}\n", expect = "678" }}"#,
        store = *STORE
    )
}

#[test]
fn names_of_synced_files_are_lost_only_on_posix() {
    let (ext4, posix) = ("disk = 'ext4'", "disk = 'posix'");
    for (top, machine, variable, code) in [
        ("", "", "", 0),
        (posix, "", "", 1),
        (posix, ext4, "", 0),
        ("", posix, "", 1),
        ("", posix, "ext4", 0),
        ("disk = 'xfs'", "", "", 2),
    ] {
        let ran = run("models.toml", experiment(top, machine), &[("TUMULT_DISK", variable)]);
        assert_eq!(ran.code, code, "{top}, {machine}, {variable}: {}", ran.report);
    }
}

#[test]
fn token_keeps_the_model_of_the_command_line() {
    let text = experiment("", "");
    let found = run("override.toml", &text, &[("TUMULT_DISK", "posix"), ("TUMULT_EXPLAIN", "5s")]);
    found.assert_fails_with(&["is gone", "this state only on posix"]);
    let token = found.line("REPLAY").split(' ').find(|word| word.starts_with("tm1:")).unwrap();
    assert_eq!(run("override.toml", &text, &[("TUMULT_REPLAY", token)]).line("WHAT"), found.line("WHAT"));
}
