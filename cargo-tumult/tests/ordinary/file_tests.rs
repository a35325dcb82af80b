//! An experiment file as a test of `cargo test`, with a binary of its crate.

use std::fs;

use crate::User;

const FILE: &str = "title = 'notes'
    faults = ['at 3s power-loss app for 1s']
    machines = [{ name = 'app', command = 'cargo:notes', ready.port = 7000 }]
    [[workload]]
    name = 'writer'
    request = { tcp = 'app:7000', send = \"note{n};\\n\", expect = 'note{n};' }
    verify = { tcp = 'app:7000', send = \"\\n\", expect = 'note{n};' }";

/// Appends each line to a file, and replies with all of them.
const SERVER: &str = r#"use std::io::{BufRead, BufReader, Write};
    fn main() -> std::io::Result<()> {
        let mut notes = std::fs::File::options().create(true).append(true).open("/notes")?;
        std::fs::File::open("/")?.sync_all()?;
        for mut stream in std::net::TcpListener::bind("0.0.0.0:7000")?.incoming().flatten() {
            let Some(Ok(line)) = BufReader::new(&stream).lines().next() else { continue };
            notes.write_all(line.as_bytes())?;
            // sync
            stream.write_all(&std::fs::read("/notes")?).ok();
        }
        Ok(())
    }"#;

/// The source of the function stands in for the library, which would take a minute to build.
const TEST: &str = concat!(
    "#[path = \"",
    env!("CARGO_MANIFEST_DIR"),
    "/../tumult-sim/src/experiment_file.rs\"] mod tumult_sim;
    #[test] fn notes_survive() { tumult_sim::run_file(\"experiments/notes.toml\"); }"
);

#[test]
fn file_fails_its_test_and_its_replay_builds_the_fix() {
    // Within this repository, `cargo tumult` is an alias.
    let package = tempfile::tempdir().unwrap();
    let write = |path: &str, text: &str| {
        let path = package.path().join(path);
        fs::create_dir_all(path.parent().unwrap()).and_then(|()| fs::write(path, text)).unwrap();
    };
    write("Cargo.toml", "[package]\nname = 'notes'\nedition = '2024'\n");
    write("src/main.rs", SERVER);
    write("tests/notes.rs", TEST);
    write("experiments/notes.toml", FILE);
    let user = User::new("file as a test");
    let run = |line: &str| user.run(&format!("cd '{}' && TUMULT_SEEDS=5 {line}", package.path().display()));

    let failed = run("cargo test");
    failed.has(101, &["`verify` fails", "experiments/notes.toml has failed"]);
    let trace = failed.line("SOUND ").split_once(", trace").unwrap().1;
    let replay = |code| {
        user.run(&format!("cd '{}' && {}", package.path().display(), failed.line("REPLAY ")))
            .has(code, &[])
            .text
            .clone()
    };
    assert!(replay(1).contains(trace));
    write("src/main.rs", &SERVER.replace("// sync", "notes.sync_all()?;"));
    replay(0);
    run("cargo test").has(0, &["notes_survive ... ok"]);

    write("experiments/notes.toml", &FILE.replace("cargo:notes", "cargo:note"));
    run("cargo test").has(101, &["no bin target named `note`", "notes.toml:3:", "cannot build the binary `note`"]);
    run("PATH=$(rustc --print sysroot)/bin:/usr/bin CARGO_HOME=\"$OWN/cargo\" cargo test")
        .has(101, &["`cargo tumult` is not installed"]);
}
